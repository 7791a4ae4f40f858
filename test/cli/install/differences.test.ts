import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { changeDigestOf, removalSubjectOf } from '../../../src/controller/plan/confirmation.ts';
import { routeFiles } from '../../../src/install/managers/routes.ts';
import { SKEP } from '../../../src/model/commands.ts';
import { specHashOf } from '../../../src/model/desired.ts';
import { layerDigest } from '../../../src/model/installed/file-set.ts';
import { PUSHED_PATHS } from '../../../src/model/installed/routes.ts';
import type { ClusterStatus } from '../../../src/model/status/status.ts';
import { encodeFile, specIn } from '../../../src/spec-files/delivery/cluster-files.ts';
import { createSimulatedController } from '../../support/planner/simulated-controller.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { aRoute, createInstalledHarness, MANAGERS } from '../support/fake-managers.ts';
import { aStatus, put } from '../support/status-builder.ts';

const FILE = 'clusters/stacks/mon.yaml';

/** A cluster on three managers that has the stack file `mon`. */
async function withStackFile(settings = '') {
  const harness = await createInstalledHarness(`${settings}  stacks: [{name: mon, compose: [stacks/mon.yaml]}]\n`);
  const { run, dir, managers, output, stderr } = harness;
  const files = routeFiles(MANAGERS.map((name) => aRoute(name)));
  managers.fileSet = {
    sequence: 1,
    git: null,
    pushed: { files, digest: layerDigest(files), commit: null, by: 'ada', at: 0 },
  };
  await put(dir, FILE, 'services: {web: {image: "mon:1"}}\n');
  expect(await run('push'), output()).toBe(0);
  function reconcile(more: Partial<ClusterStatus> = {}): void {
    const spec = specIn(managers.fileSet?.pushed?.files ?? {}, 'prod', dir)?.document.spec;
    const specHash = spec ? specHashOf(spec) : null;
    managers.status = aStatus('prod', { specHash, observedSpecHash: specHash, ...more });
  }
  reconcile();
  /** Returns the exit code, and only this run's warnings. */
  async function type(line: string): Promise<[number, string]> {
    const start = stderr.text().length;
    return [await run(...line.split(' ').slice(1)), stderr.text().slice(start)];
  }
  return { ...harness, reconcile, type };
}

describe('a stack file that the controller does not have', () => {
  it.each(['skep status', 'skep status -o json', 'skep plan'])(
    'is named by %s until it is pushed, with the same exit code',
    async (command) => {
      const { type, dir, context } = await withStackFile();
      const { provider } = createSimulatedController();
      Object.assign(context, { provider: async () => ({ ...provider, close: async () => {} }) });
      const unchanged = await type(command);
      expect(unchanged[1]).not.toContain('mon.yaml (');
      await put(dir, FILE, 'services: {web: {image: "mon:2"}}\n');
      const [code, warnings] = await type(command);
      expect([code, warnings]).toEqual([unchanged[0], expect.stringMatching(/^prod: .* stacks\/mon.yaml \(sent by /m)]);
      expect(warnings).not.toContain('::warning');
      Object.assign(context.env, { GITHUB_ACTIONS: 'true' });
      expect((await type(command))[1]).toMatch(/^::warning title=.*::prod: .* stacks\/mon.yaml/m);
      await runAdvice(warnings, 'skep push prod', type);
      expect(await type(command)).toEqual(unchanged);
    },
  );

  it('is named once by skep status --watch', async () => {
    const { type, dir, context, stdout } = await withStackFile();
    await put(dir, FILE, 'services: {web: {image: "mon:2"}}\n');
    const stop = new AbortController();
    Object.assign(context, { signal: stop.signal });
    const before = stdout.text().length;
    const watch = type('skep status --watch');
    await expect.poll(() => stdout.text().slice(before)).toContain('prod');
    stop.abort();
    const [code, warnings] = await watch;
    expect([code, warnings.match(/^prod: .* stacks\/mon.yaml \(sent by /gm)?.length]).toEqual([0, 1]);
  });

  it('is not compared by skep plan --observed, which says so', async () => {
    const { type, dir } = await withStackFile();
    await put(dir, FILE, 'services: {web: {image: "mon:2"}}\n');
    await put(dir, 'saved/.keep', '');
    const [code, warnings] = await type('skep plan --observed saved');
    expect([code, warnings]).toEqual([0, expect.stringMatching(/^prod: .* not compared/m)]);
    expect((await runAdvice(warnings, 'skep status prod', type))[1]).toContain('stacks/mon.yaml (sent by ');
  });

  it('is not compared if the manager does not send its files in time', async () => {
    const { type, servers, clock } = await withStackFile();
    const { run } = servers;
    let isAsked = false;
    const hang: typeof run = (machine, request, signal) => {
      if (!request.script.includes('files/current') || request.script.includes('_copy.json'))
        return run(machine, request, signal);
      isAsked = true;
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    };
    Object.assign(servers, { run: hang });
    const status = type('skep status');
    await expect.poll(() => isAsked).toBe(true);
    await clock.step(10_000);
    expect(await status).toEqual([0, expect.stringMatching(/not compared .*more than 10 seconds/)]);
  });
});

it('names a committed env file of the backups, although the spec is the same and has no stack file', async () => {
  const { type, dir, reconcile } = await withStackFile();
  const spec = await readFile(join(dir, 'clusters/prod.yaml'), 'utf8');
  await put(
    dir,
    'clusters/prod.yaml',
    spec.replace(/stacks: .*/, 'backups: {to: "s3:https://s3.example.com/b", env: backup.env}'),
  );
  await put(dir, 'clusters/backup.env', 'RESTIC_PASSWORD=1\n');
  const git = (line: string) =>
    execFileSync('git', `-c user.name=dev -c user.email=dev@example.test ${line}`.split(' '), {
      cwd: dir,
      stdio: 'pipe',
    });
  for (const line of ['init', 'add clusters', 'commit -m Start']) git(line);
  expect(await type('skep push')).toEqual([0, expect.anything()]);
  reconcile();
  await put(dir, 'clusters/backup.env', 'RESTIC_PASSWORD=2\n');
  expect((await type('skep status'))[1]).toContain('backup.env (sent by ');
});

describe('skep push --remove-stack, on the managers', () => {
  const STACK = {
    name: 'mon',
    because: '',
    running: 1,
    declared: 1,
    hash: 'h',
    commit: null,
    since: '2027-01-01T00:00:00Z',
  };
  const change = changeDigestOf('prod', removalSubjectOf('mon'));
  const SERVICE = { name: 'mon_web', stack: 'mon', image: 'mon:1', running: 1, declared: 1 };

  it.each([
    ['Confirm', { stacks: [{ ...STACK, state: 'Held', change }] }, `confirm prod --change=${change}`],
    ['Retain', { services: [SERVICE] }, 'docker prod -- stack rm mon'],
  ])('takes the step of deletionPolicy %s on the leader', async (policy, status, command) => {
    const { type, managers, clock, reconcile, dir, output } = await withStackFile(`  deletionPolicy: ${policy}\n`);
    const removal = type('skep push --remove-stack mon --yes-i-know prod');
    await expect.poll(output).toContain('has not accepted');
    expect(output()).toContain('including any secrets in them: stacks/mon.yaml');
    reconcile(status as Partial<ClusterStatus>);
    await expect.poll(() => clock.step(1_000).then(() => managers.sessions.length)).toBe(1);
    expect(managers.sessions[0]?.script.replaceAll("'", '').replace('--change ', '--change=')).toContain(command);
    reconcile();
    await expect.poll(() => clock.step(1_000).then(output)).toContain('removed stack mon');
    expect([(await removal)[0], managers.sessions.length]).toEqual([0, 1]);
    expect(await readFile(join(dir, 'clusters/prod.yaml'), 'utf8')).not.toContain('mon');
    expect((await runAdvice(output(), SKEP.listVolumes('prod'), type))[0]).toBe(0);
  });

  it("waits, also when it is repeated, while the status is from before the stack's entry was sent", async () => {
    const { type, managers, clock, reconcile, dir, output } = await withStackFile();
    const lastPushOf = () => {
      const { digest = '', at = 0 } = managers.fileSet?.pushed ?? {};
      return { digest, at: new Date(at).toISOString() };
    };
    const spec = await readFile(join(dir, 'clusters/prod.yaml'), 'utf8');
    reconcile({ lastPush: lastPushOf() });
    await clock.step(1_000);
    await put(dir, 'clusters/prod.yaml', spec.replace('}]', '}, {name: new, compose: [stacks/mon.yaml]}]'));
    await type('skep push');
    const waits = () => output().match(/has not accepted|removed stack new|nothing was removed/g);
    const first = type('skep push --remove-stack new --yes-i-know prod');
    await expect.poll(waits).not.toBeNull();
    const second = type('skep push --remove-stack new --yes-i-know prod');
    await expect.poll(waits).toHaveLength(2);
    expect(waits()).toEqual(['has not accepted', 'has not accepted']);
    reconcile({ lastPush: lastPushOf() });
    await expect.poll(() => clock.step(1_000).then(waits)).toHaveLength(4);
    expect([(await first)[0], (await second)[0]]).toEqual([0, 0]);
  });

  it('runs the step that a plain push advises for a retained stack', async () => {
    const { type, dir, managers, clock, reconcile } = await withStackFile('  deletionPolicy: Retain\n');
    const spec = await readFile(join(dir, 'clusters/prod.yaml'), 'utf8');
    await put(dir, 'clusters/prod.yaml', spec.replace(/stacks: .*/, 'stacks: []'));
    const [, warnings] = await type('skep push');
    expect(warnings).toMatch(/volumes stay.*no longer in the spec: skep docker prod -- stack rm mon$/m);
    reconcile({ services: [SERVICE] } as Partial<ClusterStatus>);
    const removal = type('skep push --remove-stack mon --yes-i-know prod');
    await expect.poll(() => managers.sessions[0]?.script.replaceAll("'", '')).toContain('docker prod -- stack rm mon');
    reconcile();
    await expect.poll(() => Promise.race([removal, clock.step(1_000)])).toEqual([0, expect.anything()]);
  });

  it('is refused for a stack that skep did not deploy, with other options, and if the controller follows git', async () => {
    const { type, managers, reconcile } = await withStackFile();
    reconcile({ services: [{ ...SERVICE, stack: 'other' }] } as Partial<ClusterStatus>);
    const remove = (stack: string) => type(`skep push --remove-stack ${stack} --yes-i-know prod`);
    expect(await remove('other')).toEqual([2, expect.stringContaining('no record of deploying it')]);
    expect([(await remove('mon --force'))[0], (await type('skep push --yes-i-know prod'))[0]]).toEqual([2, 2]);
    const git = { url: 'https://git.example.com/ops.git', branch: 'live', path: 'clusters', knownHosts: '' };
    Object.assign(managers.fileSet?.pushed?.files ?? {}, { [PUSHED_PATHS.git]: encodeFile(JSON.stringify(git)) });
    expect(await remove('mon')).toEqual([2, expect.stringContaining('from the branch live')]);
    expect(managers.fileSet?.sequence).toBe(2);
  });
});
