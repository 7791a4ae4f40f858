import { describe, expect, it } from 'vitest';
import { SKEP } from '../../src/model/commands.ts';
import type { EventKind } from '../../src/simulation/scenario.ts';
import { changesOf, reconcileEntriesOf } from '../../src/simulation/trace.ts';
import { anInitSpec } from '../support/hosts/init-spec.ts';
import { checkScenario } from './search/run-schedule.ts';

const BACKED_UP = { labels: { 'skep.data': 'home', 'skep.backup': 'files' } };
const constrainedTo = (constraint: string) => ({ placement: { constraints: [constraint] } });

/** @param deploy of the service `shop_db`, which has a volume */
function specOf(managers: string, workers = '', deploy: object = BACKED_UP, service = {}): string {
  const { spec, ...header } = anInitSpec('alpha', managers.split(' '), workers.split(' ').filter(Boolean));
  const volumes = [{ type: 'volume', source: 'db', target: '/data' }];
  const compose = JSON.stringify({
    services: { db: { image: 'db:1', volumes, deploy: { replicas: 1, ...deploy }, ...service } },
  });
  const more = {
    health: { ...spec.health, unhealthyAfter: '20s' },
    backups: { to: 'rest:http://store/', env: 'backup.env' },
    stacks: [{ name: 'shop', compose: [compose] }],
  };
  return JSON.stringify({ ...header, spec: { ...spec, ...more } });
}

const edit = (...args: Parameters<typeof specOf>): EventKind => ({ kind: 'edit', text: specOf(...args) });

/** @param events by second */
async function run(first: string, events: Readonly<Record<number, EventKind>>) {
  const timed = Object.entries(events).map(([at, what]) => ({ at: Number(at) * 1_000, what: { cluster: 0, ...what } }));
  const { broken, trace } = await checkScenario({
    seed: 1,
    files: { 'alpha.yaml': first },
    hosts: ['s1', 's2', 's3', 's4'].map((name) => ({ name, zone: 'default', engineVersion: '29.8.1' })),
    events: timed,
    quietAt: (timed.at(-1)?.at ?? 0) + 90_000,
    leastRecheckMs: 5_000,
  });
  expect(broken).toEqual([]);
  const status = [...(trace.end?.statuses.values() ?? [])][0]?.status;
  const members = trace.end?.worlds[0]?.swarms[0]?.members ?? [];
  return {
    trace,
    status,
    phase: status?.phase,
    holds: status?.holds.map(({ reason, what }) => `${reason}: ${what}`).sort(),
    managers: members.flatMap(({ hostname, role }) => (role === 'manager' ? hostname : [])).sort(),
    databaseOn: status?.nodes.flatMap(({ name, services, state }) =>
      services?.shop_db && state !== 'unknown' ? name : [],
    ),
  };
}

describe('a dead manager whose entry is exchanged', () => {
  const s1 = { roll: 0, role: 'any' } as const;
  const lost = { 60: edit('s1 s2 s3'), 240: { kind: 'kill', ...s1 } } as const;
  const restore = { kind: 'restore-service', roll: 0 } as const;
  const exchange = edit('s2 s3 s4');
  const managers = ['s2', 's3', 's4'];

  it.each<[string, Record<number, EventKind>]>([
    ['after the restore', { 270: restore, 330: exchange }],
    ['before the restore', { 270: exchange, 330: restore }],
    ['although it returns later', { 240: { kind: 'outage', ...s1, ms: 150_000 }, 270: restore, 330: exchange }],
    ['although its partition heals', { 240: { kind: 'cut', ...s1, ms: 150_000 }, 270: restore, 330: exchange }],
  ])('is replaced %s', async (_, events) => {
    const result = await run(specOf('s1'), { ...lost, ...events });
    expect(result).toMatchObject({ holds: [], phase: 'Ready', managers });
    expect(result.status?.stacks).toMatchObject([{ state: 'Healthy' }]);
    const roleChanges = changesOf(result.trace, 'promote', 'demote').map(({ cause }) => cause);
    expect(roleChanges.slice(-2)).toEqual(['demote', 'promote']);
  });

  it('gives up its seat, and only its removal waits for data that was not restored', async () => {
    const result = await run(specOf('s1'), { ...lost, 270: exchange });
    expect(result).toMatchObject({ holds: ['LocalDataHeld: replace s1'], managers, databaseOn: [] });
    expect(result.status?.holds[0]?.nextSteps?.[1]?.command).toBe(SKEP.restoreLostNode('alpha', 's1'));
    expect(result.status?.holds[0]?.release).toContain('in your firewall');
  });

  it('rejoins with its data if its partition heals before any restore, and is then advised to move', async () => {
    const result = await run(specOf('s1'), { ...lost, 240: { kind: 'cut', ...s1, ms: 150_000 }, 270: exchange });
    expect(result).toMatchObject({ holds: ['LocalDataHeld: replace s1'], managers, databaseOn: ['s1'] });
    expect(result.status?.holds[0]?.nextSteps?.[0]?.command).toMatch(/^skep move alpha shop_db s[234]$/);
  });

  it('is still held for a volume that the restored dump does not contain', async () => {
    const targets = { db: '/var/lib/postgresql/data', exports: '/exports' };
    const volumes = Object.entries(targets).map(([source, target]) => ({ type: 'volume', source, target }));
    const database = ['', { labels: { 'skep.data': 'home' } }, { image: 'postgres:17', volumes }] as const;
    const events = { ...lost, 60: edit('s1 s2 s3', ...database), 270: restore, 330: edit('s2 s3 s4', ...database) };
    const result = await run(specOf('s1', ...database), events);
    expect(result).toMatchObject({ holds: ['LocalDataHeld: replace s1'], managers, databaseOn: ['s2'] });
    expect(result.status?.holds[0]?.why).toMatch(/: volume shop_exports of service shop_db$/);
  });

  it('keeps a pinned service from starting on a reinstalled server with its name', async () => {
    const result = await run(specOf('s1'), { ...lost, 240: { kind: 'reinstall', ...s1, ms: 30_000 } });
    expect(result).toMatchObject({ managers: ['s1', 's2', 's3'], databaseOn: [] });
    expect(result.status?.backups).toMatchObject([{ state: 'AwaitingRestore' }]);
  });
});

describe('a dead worker whose entry is exchanged', () => {
  const kill = { kind: 'kill', roll: 0.3, role: 'any' } as const;

  it('keeps a service that is neither pinned nor backed up from starting on the new server', async () => {
    const deploy = constrainedTo('node.role==worker');
    const result = await run(specOf('s1', 's2', deploy), { 90: kill, 120: edit('s1', 's3', deploy) });
    expect(result).toMatchObject({
      databaseOn: [],
      holds: ['DataMissing: start shop_db', 'LocalDataHeld: replace s2'],
    });
  });
});

describe('a worker that is reinstalled under its name', () => {
  it('does not start a service that is neither pinned nor backed up', async () => {
    const reinstall = { kind: 'reinstall', roll: 0.3, role: 'any', ms: 60_000 } as const;
    const result = await run(specOf('s1', 's2', constrainedTo('node.role==worker')), { 90: reinstall });
    expect(result).toMatchObject({ databaseOn: [], holds: ['DataMissing: start shop_db'] });
    expect(result.status?.nodes).toMatchObject([{ state: 'leader' }, { state: 'ready' }]);
  });
});

describe('a manager whose entry is exchanged during its reboot', () => {
  it('leaves no hold for that reboot once it has returned', async () => {
    const stateless = ['', {}, { volumes: [] }] as const;
    const events = { 50: { kind: 'reboot', roll: 0 }, 60: edit('s2 s3 s4', ...stateless) } as const;
    const patient = <T>(value: T): T => JSON.parse(JSON.stringify(value).replaceAll('20s', '5m'));
    const result = await run(patient(specOf('s1 s2 s3', ...stateless)), patient(events));
    expect(changesOf(result.trace, 'restart-machine')).not.toEqual([]);
    expect(result).toMatchObject({ holds: [], phase: 'Ready', managers: ['s2', 's3', 's4'] });
  });

  it('is not awaited if it was lost in that reboot, and the advised command ends the hold', async () => {
    const stateless = ['', {}, { volumes: [] }] as const;
    const result = await run(specOf('s1 s2 s3', ...stateless), {
      40: { kind: 'reboots', roll: 0.3, how: 'never', ms: 800_000 },
      50: { kind: 'reboot', roll: 0.3 },
      90: edit('s1 s3 s4', ...stateless),
      700: { kind: 'retry' },
    });
    const holds = reconcileEntriesOf(result.trace).flatMap(({ plan }) => plan.holds);
    expect(holds.at(-1)?.nextSteps).toMatchObject([{ command: SKEP.retry('alpha', 'reboot') }]);
    expect(result).toMatchObject({ holds: [], phase: 'Ready', managers: ['s1', 's3', 's4'] });
  });
});

describe('a server whose join is blocked', () => {
  it('is reported with the port', async () => {
    const fault = { on: 'swarm.join', how: 'unreachable', calls: 8, ms: 60_000 } as const;
    const { trace } = await run(specOf('s1'), { 30: { kind: 'fault', fault }, 31: edit('s1', 's2') });
    const waits = reconcileEntriesOf(trace).flatMap(({ plan }) => plan.waits.map(({ what }) => what));
    expect(waits).toContainEqual(expect.stringMatching(/^s2 has not joined.* TCP port 2377$/));
  });
});

describe('a worker whose entry moves to the manager pool', () => {
  const grow = (deploy: object, more = {}) =>
    run(specOf('s1', 's2', deploy), { 60: edit('s1 s2 s3', '', deploy), ...more });
  const onWorker = constrainedTo('node.hostname==s2');

  it('is promoted with its running tasks', async () => {
    const result = await grow(onWorker);
    expect(result).toMatchObject({ holds: [], phase: 'Ready', managers: ['s1', 's2', 's3'], databaseOn: ['s2'] });
    const [before, after] = [changesOf(result.trace, 'promote')[0]?.before, result.trace.end?.worlds[0]];
    expect(after?.swarms[0]?.tasks.map(({ id }) => id)).toEqual(before?.swarms[0]?.tasks.map(({ id }) => id));
  });

  it.each([
    ['that it can keep', {}],
    ['that must run on a worker', { ...constrainedTo('node.role==worker'), replicas: 0 }],
  ])('is promoted after the reboot that was under way, with a service %s', async (_, deploy) => {
    const stateless = [deploy, { volumes: [] }] as const;
    const events = { 50: { kind: 'reboot', roll: 0.3 }, 60: edit('s1 s2 s3', '', ...stateless) } as const;
    const result = await run(specOf('s1', 's2', ...stateless), events);
    const steps = reconcileEntriesOf(result.trace).flatMap(({ plan }) => plan.batch);
    expect(steps.find(({ kind }) => kind === 'restart-machine')).toMatchObject({ machine: 's2' });
    expect(result).toMatchObject({ holds: [], phase: 'Ready', managers: ['s1', 's2', 's3'] });
  });

  it('stays a worker until the third server has joined', async () => {
    const result = await grow(onWorker, { 50: { kind: 'kill', roll: 0.6, role: 'any' } });
    expect(result).toMatchObject({ managers: ['s1'], databaseOn: ['s2'] });
  });

  it('is not promoted while that would stop one of its tasks', async () => {
    const result = await grow(constrainedTo('node.role==worker'));
    expect([result.managers.includes('s2'), result.databaseOn]).toEqual([false, ['s2']]);
  });
});
