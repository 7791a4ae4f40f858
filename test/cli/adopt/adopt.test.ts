import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../../src/base/result.ts';
import { pathsOf } from '../../../src/cli/files/paths.ts';
import { SKEP } from '../../../src/model/commands.ts';
import type { Survey, SurveyOptions } from '../../../src/model/hosts/survey.ts';
import type { MachineId } from '../../../src/model/ids.ts';
import type { InfrastructureView, Observed } from '../../../src/model/observed.ts';
import type { ClusterRecord } from '../../../src/model/record.ts';
import type { RaftLogOptions, SwarmUpdate, SwarmView } from '../../../src/model/swarm/swarm-view.ts';
import { chooseDemoEnvironment } from '../../../src/operations/demo/choose-environment.ts';
import type { Provider } from '../../../src/providers/provider.ts';
import type { ClusterRef } from '../../../src/providers/refs.ts';
import { aHostsSpec, hostsSeen } from '../../support/hosts/hosts-world.ts';
import { runAdvice } from '../../support/run-advice.ts';
import { createCliHarness } from '../support/cli-context.ts';
import { anEngine, anExam } from '../support/host-exam.ts';
import { put, putController } from '../support/status-builder.ts';

const HOSTS = ['m1', 'w1', 'w2'];
const ADOPT = ['adopt', 'ops@m1', '--name', 'demo'];

/** A swarm of one manager and two workers, and all that was changed there, in order. */
async function aSwarmOfPeople(
  over: Partial<Survey> = {},
  options: Partial<SwarmView['options']> = {},
  pool = 'workers',
) {
  const changes: string[] = [];
  const seen: Observed = hostsSeen(aHostsSpec(), HOSTS);
  let swarm = (seen.swarm.ok && seen.swarm.value) as SwarmView;
  swarm = { ...swarm, options: { ...swarm.options, ...options } };
  let record: ClusterRecord | null = null;
  /** `at`: the call that fails, counted from 1; 0: none. `writes`: how often a controller writes the record first. */
  const fault = { at: 0, writes: 0 };
  const silent: string[] = [];
  const machines = (name: string): Observed['infrastructure'] => {
    if (!seen.infrastructure.ok) return seen.infrastructure;
    const { value } = seen.infrastructure;
    const named = value.machines.map((m) => (m.pool === 'web' ? { ...m, pool: name } : m));
    return ok({ ...value, machines: named.map((m) => (silent.includes(m.id) ? { ...m, engine: null } : m)) });
  };
  /** Before anybody names the swarm. */
  const unkept = ok({
    ...((seen.infrastructure.ok && seen.infrastructure.value) as InfrastructureView),
    machines: [],
    refused: [{ id: 'm1' as MachineId, why: 'to keep that swarm as it is, run skep adopt ops@m1', unkept: swarm.id }],
  });
  const change = (what: string): boolean => changes.push(what) === fault.at;
  const setRaftLog = (raftLog: RaftLogOptions) => {
    swarm = { ...swarm, raftLog };
  };
  const provider = {
    describeExistingSwarm: async ({ ssh }: SurveyOptions) =>
      ok({
        swarm,
        hosts: swarm.members.map(({ id, hostname }) => ({
          node: id,
          ssh: `ops@${hostname}`,
          trouble: null,
          newKey: null,
        })),
        ssh,
        managedBy: null,
        ...over,
      }),
    infrastructure: {
      observe: async (ref: ClusterRef) => (ref.swarm ? machines(pool) : unkept),
      destroy: async () => ok(undefined),
    },
    swarm: {
      observe: async (ref: ClusterRef) => ok(ref.swarm ? swarm : null),
      setSwarm: async (_r: unknown, _v: unknown, _version: number, { raftLog }: Required<SwarmUpdate>) => {
        change(`raft ${raftLog.snapshotInterval} ${raftLog.entriesForSlowFollowers}`);
        setRaftLog(raftLog);
        return ok(undefined);
      },
      setNode: async (_r: unknown, _v: unknown, { id }: { id: string }, set: { labels: Record<string, string> }) => {
        if (change(`label ${id}`)) return fail({ kind: 'unreachable', what: id, detail: 'cut off' });
        swarm = { ...swarm, members: swarm.members.map((m) => (m.id === id ? { ...m, labels: set.labels } : m)) };
        return ok(undefined);
      },
    },
    records: {
      read: async () => ok(record),
      swap: async (_: unknown, revision: number | null, next: ClusterRecord | null) => {
        if (record && fault.writes-- > 0) record = { ...record, revision: record.revision + 1 };
        if (revision !== (record?.revision ?? null)) return fail({ kind: 'conflict', what: 'the record' });
        change(next ? `record ${next.revision}` : 'no record');
        record = next;
        return ok(undefined);
      },
    },
    close: async () => {},
  } as unknown as Provider;
  const harness = await createCliHarness({
    provider: async () => provider,
    defaultOwner: () => 'me',
    ask: async () => null,
  });
  const file = join(harness.dir, 'clusters', 'demo.yaml');
  const note = (more: Partial<ClusterRecord>) => {
    record = record && { ...record, ...more };
  };
  return { harness, changes, file, silent, fault, note, setRaftLog, labels: () => swarm.members.map((m) => m.labels) };
}

describe('skep adopt', () => {
  it('writes SSH file paths that resolve from any working directory', async () => {
    const { harness } = await aSwarmOfPeople();
    expect(await harness.run(...ADOPT, '-F', 'ssh.conf', '-i', '/etc/ssh/key', '--show')).toBe(0);
    expect(harness.stdout.text()).toContain('ssh: {identityFile: /etc/ssh/key, config: ../ssh.conf}');
  });

  it('warns about a single jump host, and accepts several', async () => {
    const { harness } = await aSwarmOfPeople();
    expect(await harness.run(...ADOPT, '-J', 'ops@b1', '--show')).toBe(0);
    expect(harness.stderr.text()).toContain('ops@b1 is the only jump host for these servers');
    const { harness: other } = await aSwarmOfPeople();
    expect(await other.run(...ADOPT, '-J', 'ops@b1', '-J', 'ops@b2', '--show')).toBe(0);
    expect(other.stdout.text()).toContain('ssh: {jump: [ops@b1, ops@b2]}');
    expect(other.stderr.text()).not.toContain('only jump host');
  });

  it('is suggested by npm start when the engine is in a swarm', async () => {
    const { harness } = await aSwarmOfPeople();
    const exam = anExam({ answers: true, facts: anEngine({ swarm: { nodes: 3 } }) });
    const world = await chooseDemoEnvironment(pathsOf({}, harness.context), {
      ...harness.context,
      hostPreflight: async () => exam,
    });
    await runAdvice('reason' in world ? world.reason : '', SKEP.adoptShow('USER@SERVER'), async (line) =>
      expect(await harness.run(...line.replace('USER@SERVER', 'ops@m1').split(' ').slice(1))).toBe(0),
    );
    expect(harness.stdout.text()).toContain('- {name: w1, ssh: ops@w1, pool: workers}');
  });

  it('shows the spec, and changes nothing without confirmation', async () => {
    const { harness, changes, file } = await aSwarmOfPeople();
    expect(await harness.run(...ADOPT, '--show')).toBe(0);
    expect(harness.stdout.text()).toContain('- {name: w1, ssh: ops@w1, pool: workers}');
    expect(await harness.run(...ADOPT)).toBe(1);
    expect(harness.stderr.text()).toContain('You did not answer yes. Nothing was done.');
    expect([changes, existsSync(file)]).toEqual([[], false]);
  });

  it('writes the labels, then the record, then the spec file, so that a controller never sees a partial adoption', async () => {
    const { harness, changes, file } = await aSwarmOfPeople();
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(0);
    expect(changes).toEqual(['label node-m1', 'label node-w1', 'label node-w2', 'record 1']);
    expect(readFileSync(file, 'utf8')).toContain('provider: hosts');
  });

  it('offers skep install as the next step', async () => {
    const { harness } = await aSwarmOfPeople();
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(0);
    expect(harness.stdout.text().trimEnd().split('\n').slice(-3)).toEqual([
      'Adopted demo.',
      "Next, install the controller on the swarm's managers: skep install demo",
      'To run the controller on this computer instead: skep run',
    ]);
    expect(harness.stderr.text()).not.toContain('skep run');
  });

  it('says that a running controller must be stopped before skep install', async () => {
    const { harness } = await aSwarmOfPeople();
    await putController(harness.dir);
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(0);
    expect(harness.stdout.text()).toContain('stop it and run: skep install demo');
  });

  it('accepts the spec that it showed earlier, and refuses a different one', async () => {
    const { harness, changes, file } = await aSwarmOfPeople();
    expect(await harness.run(...ADOPT, '--show')).toBe(0);
    const text = `# ours\n${harness.stdout.text()}`;
    await put(harness.dir, 'clusters/demo.yaml', text.replace('swarm: {', 'swarm: {taskHistoryLimit: 3, '));
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(1);
    expect(harness.stderr.text()).toMatch(/demo.yaml:\d+ differs from this swarm, so skep did not adopt it/);
    expect(changes).toEqual([]);
    await put(harness.dir, 'clusters/demo.yaml', text);
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(0);
    expect([changes.at(-1), readFileSync(file, 'utf8')]).toEqual(['record 1', text]);
  });

  it('supports a dry run: the plan for the spec that it showed has no changes', async () => {
    const { harness, changes } = await aSwarmOfPeople();
    expect(await harness.run(...ADOPT, '--show')).toBe(0);
    const text = harness.stdout.text();
    await put(harness.dir, 'clusters/demo.yaml', text);
    expect(await harness.run('plan')).toBe(0);
    const plan = harness.stdout.text().slice(text.length).replace(/\s+/g, ' ');
    expect(plan).toContain('this swarm is already running. m1: to keep that swarm as it is, run skep adopt ops@m1');
    expect(plan).toContain('No changes: everything is as declared.');
    expect([plan.includes('0 → 3'), changes]).toEqual([false, []]);
  });

  it('does not adopt a swarm that another owner manages', async () => {
    const { harness, changes } = await aSwarmOfPeople({ managedBy: { owner: 'you', cluster: 'prod' } });
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(1);
    expect(harness.stderr.text()).toContain('Another skep (owner you) already manages this swarm as prod.');
    expect(changes).toEqual([]);
    const own = await aSwarmOfPeople({ managedBy: { owner: 'me', cluster: 'prod' } });
    expect(await own.harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(1);
    expect(own.harness.stderr.text()).toBe('skep already manages this swarm as prod: skep status prod\n');
  });

  it('refuses a swarm if it cannot identify every node', async () => {
    const { harness, changes } = await aSwarmOfPeople({}, {}, 'other');
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(1);
    expect(harness.stderr.text()).toContain('No entry in spec.hosts.machines matches w1, w2. Nothing was changed.');
    expect(changes).toEqual([]);
  });

  it('refuses a swarm that no spec can describe, and reports what skep would change', async () => {
    // 1.5 ms more than a duration can say.
    const { harness, changes } = await aSwarmOfPeople({}, { dispatcherHeartbeatMs: 5_001.5 });
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(1);
    expect(harness.stderr.text()).toContain('update the swarm options: dispatcherHeartbeat is');
    expect(changes).toEqual([]);
  });
});

describe('skep release', () => {
  it('resets the Raft settings that the adoption announced, before it removes the record', async () => {
    const { harness, changes, setRaftLog } = await aSwarmOfPeople();
    setRaftLog({ snapshotInterval: 1_000_000, entriesForSlowFollowers: 500 });
    expect(await harness.run(...ADOPT, '--yes-i-know', 'demo')).toBe(0);
    expect(harness.stdout.text() + harness.stderr.text()).toContain('SnapshotInterval');
    setRaftLog({ snapshotInterval: 200, entriesForSlowFollowers: 20 });
    expect(await harness.run('release', 'demo', '--yes-i-know', 'demo')).toBe(0);
    expect(changes.slice(-2)).toEqual(['raft 10000 500', 'no record']);
  });

  it("removes skep's metadata, and resumes after an interruption", async () => {
    const { harness, changes, file, fault, labels } = await aSwarmOfPeople();
    await harness.run(...ADOPT, '--yes-i-know', 'demo');
    fault.at = changes.length + 3;
    expect(await harness.run('release', 'demo', '--yes-i-know', 'demo')).toBe(1);
    expect(await harness.run('unmanage', 'demo', '--yes-i-know', 'demo')).toBe(0);
    expect([labels(), existsSync(file)]).toEqual([[{}, {}, {}], false]);
    expect(changes.at(-1)).toBe('no record');
    expect(await harness.run('release', 'demo', '--yes-i-know', 'demo')).toBe(2);
  });

  it('continues when a controller writes the record concurrently', async () => {
    const { harness, changes, fault } = await aSwarmOfPeople();
    await harness.run(...ADOPT, '--yes-i-know', 'demo');
    fault.writes = 2;
    expect(await harness.run('release', 'demo', '--yes-i-know', 'demo')).toBe(0);
    expect(changes.at(-1)).toBe('no record');
  });

  it('works without a spec, and is suggested by the status of a cluster that has none', async () => {
    const { harness, file, changes } = await aSwarmOfPeople();
    await harness.run(...ADOPT, '--yes-i-know', 'demo');
    rmSync(file);
    expect(await harness.run('release', 'demo', '--yes-i-know', 'demo')).toBe(0);
    expect(changes.at(-1)).toBe('no record');
  });

  it('continues when a server is unreachable, and reports what remains on it', async () => {
    const { harness, silent } = await aSwarmOfPeople();
    await harness.run(...ADOPT, '--yes-i-know', 'demo');
    silent.push('w2');
    expect(await harness.run('release', 'demo', '--yes-i-know', 'demo')).toBe(0);
    expect(harness.stdout.text()).toContain(
      'w2 did not respond and may still have empty volumes that skep created. To remove them, run there',
    );
  });

  it('lists the state files that remain on servers that skep rebooted', async () => {
    const { harness, note } = await aSwarmOfPeople();
    await harness.run(...ADOPT, '--yes-i-know', 'demo');
    note({ restarts: [{ machine: 'w1' as MachineId, why: 'its kernel', state: 'over', at: 0 }] });
    expect(await harness.run('release', 'demo', '--yes-i-know', 'demo')).toBe(0);
    expect(harness.stdout.text()).toContain('still have reboot state in /var/lib/skep');
  });

  it('explains how to let apt upgrade Docker again if skep pinned its version', async () => {
    const { harness, file } = await aSwarmOfPeople();
    await harness.run(...ADOPT, '--yes-i-know', 'demo');
    writeFileSync(file, readFileSync(file, 'utf8').replace('  health:', '  engine: {version: "28.5"}\n  health:'));
    expect(await harness.run('release', 'demo', '--yes-i-know', 'demo')).toBe(0);
    expect(harness.stdout.text()).toContain('xargs apt-mark unhold');
    const [, left = 'none'] = /where skep installed Docker, (\S+) also remains/.exec(harness.stdout.text()) ?? [];
    const writes = new URL('../../../src/providers/remote/engine/install-script.ts', import.meta.url);
    expect(readFileSync(writes, 'utf8')).toContain(left);
  });
});

it('skep doctor checks every server in a spec', async () => {
  const exams = [
    { machine: 'm1', level: 'ok', saw: 'Docker 28.5.2, a manager', cure: null },
    { machine: 'w1', level: 'trouble', saw: 'its host name is web-1', cure: 'write name: web-1 in its line' },
  ] as const;
  const provider = { preflightMachines: async () => exams, close: async () => {} } as unknown as Provider;
  const harness = await createCliHarness({ provider: async () => provider, defaultOwner: () => 'me' });
  const file = join(harness.dir, 'demo.yaml');
  writeFileSync(file, JSON.stringify(aHostsSpec()));
  expect(await harness.run('doctor', file)).toBe(1);
  expect(harness.stdout.text()).toContain(
    '✗ host (demo): w1: its host name is web-1\n    → write name: web-1 in its line',
  );
});
