import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { createBench, createOutput } from './support/cli-context.ts';
import { aStatus, putController, putStatus } from './support/status-builder.ts';

async function atTerminal() {
  const stdout = createOutput({ columns: 100, rows: 40 });
  const bench = await createBench({ stdout, env: { USER: 'ada', NO_COLOR: '1' } });
  return { ...bench, stdout };
}

async function declare(dir: string, ...names: readonly string[]): Promise<void> {
  await mkdir(join(dir, 'clusters'));
  for (const name of names) await writeFile(join(dir, `clusters/${name}.yaml`), `metadata: {name: ${name}}\n`);
}

describe('skep without a command, at a terminal', () => {
  it('shows the first steps where there is no cluster yet', async () => {
    const bench = await atTerminal();
    expect(await bench.run()).toBe(0);
    expect(bench.stdout.text().replace(bench.dir, '/home/ada')).toMatchInlineSnapshot(`
      "No clusters in /home/ada/clusters yet.
      skep doctor root@SERVER  says how a swarm is that you have, and changes nothing
      skep run --demo          makes a small one to try
      skep help                all commands
      "
    `);
  });

  it('says how the clusters are, trouble first, and what helps', async () => {
    const bench = await atTerminal();
    await putStatus(bench.dir, aStatus('mail'));
    await putStatus(bench.dir, aStatus('shop', { phase: 'Held' }));
    await putStatus(bench.dir, aStatus('old', { phase: 'Deleted' }));
    await declare(bench.dir, 'new', 'mail', 'shop');
    await putController(bench.dir);
    expect(await bench.run()).toBe(0);
    expect(bench.stdout.text()).toMatchInlineSnapshot(`
      "! shop  Held  3 of 3 nodes ready  local
      ✓ mail  Ready  3 of 3 nodes ready  local
      ◌ declared, and not looked at yet: new
      skep explain shop  says why, and what you can do
      skep help          all commands
      "
    `);
  });

  it('says that nobody keeps them, and how that ends', async () => {
    const bench = await atTerminal();
    await putStatus(bench.dir, aStatus('mail'));
    await declare(bench.dir, 'mail');
    expect(await bench.run()).toBe(0);
    expect(bench.stdout.text()).toMatchInlineSnapshot(`
      "! no controller is running  never seen here; below is the last known state
      ✓ mail  Ready  3 of 3 nodes ready  local
      skep run     keeps them from now on
      skep status  shows its nodes
      skep help    all commands
      "
    `);
  });

  it('says of a pause whose it is, and how it ends', async () => {
    const bench = await atTerminal();
    const hold = { reason: 'Paused' as const, what: 'every change', since: '2026-12-21T10:00:00.000Z' };
    const holds = [{ ...hold, why: 'paused by ada: moving disks', release: 'skep resume prod' }];
    await putStatus(bench.dir, aStatus('prod', { phase: 'Paused', holds }));
    await putController(bench.dir);
    await declare(bench.dir, 'prod');
    expect(await bench.run()).toBe(0);
    expect(bench.stdout.text()).toMatchInlineSnapshot(`
      "‖ prod  Paused  3 of 3 nodes ready  local
      └─ paused by ada: moving disks
      skep resume prod  ends the pause
      skep help         all commands
      "
    `);
  });

  it('offers nothing for a cluster that skep has just given back', async () => {
    const bench = await atTerminal();
    await putStatus(bench.dir, aStatus('prod'));
    await putController(bench.dir);
    expect(await bench.run()).toBe(0);
    expect(bench.stdout.text()).toMatchInlineSnapshot(`
      "✓ prod  Ready  3 of 3 nodes ready  local
      └─ this is how it was: no file declares it any more
      skep help  all commands
      "
    `);
  });

  it('says first that a cluster will be deleted, and what helps', async () => {
    const bench = await atTerminal();
    const message = 'no file declares it: skep deletes it at 2026-12-21 10:00:30 UTC';
    const lastTransitionTime = '2026-12-21T10:00:00.000Z';
    const conditions = [
      { type: 'Ready' as const, status: 'False' as const, reason: 'DocumentMissing', message, lastTransitionTime },
    ];
    await putStatus(bench.dir, aStatus('prod', { phase: 'Deleting', conditions }));
    await putController(bench.dir);
    expect(await bench.run()).toBe(0);
    expect(bench.stdout.text()).toContain(`\n└─ ${message}\nskep explain prod  says why`);
  });

  it('says of a lost quorum whether anybody notices', async () => {
    const bench = await atTerminal();
    const hold = { reason: 'QuorumLost' as const, what: 'every change', since: '2026-12-21T10:00:00.000Z' };
    const holds = [{ ...hold, why: '1 of 3 managers answers', release: 'skep recover prod' }];
    const managers = { members: 3, reachable: 1, quorum: 2, margin: -1, leader: null };
    const services = [{ name: 'web', running: 3, declared: 3 }];
    await putStatus(bench.dir, aStatus('prod', { phase: 'Held', holds, managers, services }));
    await putController(bench.dir);
    await declare(bench.dir, 'prod');
    expect(await bench.run()).toBe(0);
    expect(bench.stdout.text()).toMatchInlineSnapshot(`
      "! prod  Held  3 of 3 nodes ready  local
      └─ All services run. Nothing can be changed until one manager is back.
      skep explain prod  says why, and what you can do
      skep help          all commands
      "
    `);
  });
});

describe('skep help', () => {
  it('shows what people use in groups, and names every other command', async () => {
    const bench = await createBench();
    expect(await bench.run('help')).toBe(0);
    expect(bench.stdout.text()).toMatchInlineSnapshot(`
      "Keeps Docker Swarm clusters as their files declare. Usage: skep COMMAND

      Keep:
        run      keep all declared clusters as their files say
        adopt    let skep keep a swarm that you have
        release  give it back: skep leaves, the swarm goes on

      See:
        status   how clusters are, trouble first
        explain  how one is, why, and what you can do
        events   what happened
        plan     what skep would do
        docker   run docker on any manager that answers
        exec     run a command in a task, wherever it runs
        logs     what the tasks of a service print
        forward  reach a port of a task from here

      Change:
        up       declare a cluster of this size
        scale    change the number of nodes in a pool
        rm       delete a cluster
        reboot   restart servers one after the other, drained

      Decide:
        confirm  agree to what is held
        pause    change nothing in a cluster for a while
        resume   end the pause
        retry    try again at once what failed

      When it burns:
        doctor   what is wrong with this host or with servers
        backup   save the keys and the state of a swarm, or the data of a service
        backups  list the backups of services
        restore  restore a service's database or files from a backup
        replaced list or remove the data that restores and moves have left
        recover  bring back a swarm that lost most managers

      For pipelines, programs and rare cases:
        validate schema simulate wait ls create trust update abort rollout rebalance
        connect move cloudformation provider agent

      skep help COMMAND says more about one, and skep --help about all.
      "
    `);
    const all = await createBench();
    await all.run('--help');
    const names = [...all.stdout.text().matchAll(/^ {2}([a-z]+)\b/gm)].map(([, name]) => name);
    expect(names.length).toBeGreaterThan(30);
    for (const name of names) expect(bench.stdout.text()).toMatch(new RegExp(`\\b${name}\\b`));
  });
});
