import { describe, expect, it } from 'vitest';
import { makeForecast } from '../../../../src/controller/plan/forecast/forecast.ts';
import { adoptedRecord, labellingSteps, withLabels } from '../../../../src/controller/plan/lifecycle/adoption.ts';
import { planCluster } from '../../../../src/controller/plan/plan-cluster.ts';
import { SKEP } from '../../../../src/model/commands.ts';
import { expand } from '../../../../src/model/desired.ts';
import type { Succession, SuccessorObstacle } from '../../../../src/model/installed/succession.ts';
import type { Machine, Observed } from '../../../../src/model/observed.ts';
import type { Plan } from '../../../../src/model/plan.ts';
import type { ClusterRecord, Intent } from '../../../../src/model/record.ts';
import { describeStep } from '../../../../src/model/step.ts';
import type { Member, SwarmView } from '../../../../src/model/swarm/swarm-view.ts';
import { hostsSeen } from '../../../support/hosts/hosts-world.ts';
import { anInfrastructure, aService, asManager, aTask, SOURCE, START } from '../../../support/planner/builders.ts';
import { FACTS } from '../../../support/planner/worlds.ts';
import { documentOf } from '../../../support/release/formats.ts';

const MINUTE = 60_000;

function specOf(managers: readonly string[], workers: readonly string[]) {
  const entries = [...managers, ...workers].map((name) => ({
    ...{ name, ssh: name },
    pool: managers.includes(name) ? 'managers' : 'web',
  }));
  return documentOf(
    JSON.stringify({
      ...{ apiVersion: 'skep/v1alpha1', kind: 'ClusterSpec', metadata: { name: 'demo' } },
      spec: {
        ...{ provider: 'hosts', controller: { runsOn: 'Managers' }, hosts: { machines: entries } },
        managers: { count: managers.length },
        backups: { to: 'rest:http://store/', env: 'backup.env' },
        workers: workers.length > 0 ? [{ name: 'web', count: workers.length }] : [],
      },
    }),
  );
}

interface Edit {
  /** Those whose names start with `m` are the managers. */
  readonly servers: readonly string[];
  readonly managers: readonly string[];
  readonly workers?: readonly string[];
  readonly promoted?: readonly string[];
  readonly members?: Readonly<Record<string, Partial<Member>>>;
  readonly machines?: Readonly<Record<string, Partial<Machine>>>;
  readonly record?: Partial<ClusterRecord>;
  readonly swarm?: Partial<SwarmView>;
}

/** A healthy swarm whose controller has accepted an edit of its servers. */
function afterEdit({ servers, managers, workers = [], promoted = [], ...changes }: Edit) {
  const isManager = (name: string): boolean => name.startsWith('m');
  const others = servers.filter((name) => !isManager(name));
  const before = expand(specOf(servers.filter(isManager), others), SOURCE);
  const desired = expand(specOf(managers, workers), SOURCE);
  const seen = hostsSeen(before.spec, servers);
  const labelled = withLabels(seen, labellingSteps(before, seen));
  const swarm = (labelled.swarm.ok && labelled.swarm.value) as SwarmView;
  const machines = (seen.infrastructure.ok ? seen.infrastructure.value.machines : []).map((machine): Machine => {
    const pool = managers.includes(machine.id) ? 'managers' : workers.includes(machine.id) ? 'web' : null;
    const engine = machine.engine && { ...machine.engine, ...(promoted.includes(machine.id) && { isManager: true }) };
    const place = pool ? { pool } : { leaving: { cause: 'undeclared', at: null } as const };
    return { ...machine, engine, ...place, ...changes.machines?.[machine.id] };
  });
  const members = swarm.members.map((member) => ({
    ...member,
    ...(promoted.includes(member.hostname) && {
      ...asManager(false),
      labels: { ...member.labels, 'skep.pool': 'managers' },
    }),
    ...changes.members?.[member.hostname],
  }));
  const observed: Observed = {
    ...labelled,
    swarm: { ok: true, value: { ...swarm, members, ...changes.swarm } },
    record: { ok: true, value: { ...adoptedRecord(desired, swarm, FACTS, START), ...changes.record } },
    infrastructure: { ok: true, value: anInfrastructure(machines) },
  };
  const declared = { kind: 'document', desired } as const;
  return {
    plan: (succession?: Succession) => planCluster(declared, observed, { ...FACTS, succession }),
    forecast: (succession?: Succession) =>
      makeForecast(declared, observed, { ...FACTS, succession })
        .batches.flat()
        .filter(({ kind }) => kind === 'promote' || kind === 'demote')
        .map(describeStep),
  };
}

const roleChanges = ({ batch }: Plan) =>
  batch.filter(({ kind }) => kind === 'promote' || kind === 'demote').map(describeStep);
const ready = (...successors: string[]): Succession => ({ successors, obstacles: {} });
const blocked = (name: string, over: Partial<SuccessorObstacle> = {}): Succession => ({
  successors: ['m1'],
  obstacles: { [name]: { reason: 'it is slow', since: START, hasInstallFailed: false, ...over } },
});

const EXCHANGE: Edit = { servers: ['m1', 's2'], managers: ['s2'], promoted: ['s2'] };

describe.each<[string, Edit]>([
  ['is deleted', EXCHANGE],
  ['moves to a worker pool', { ...EXCHANGE, workers: ['m1'] }],
])('the only manager, if its entry %s,', (_, edit) => {
  const { plan, forecast } = afterEdit(edit);

  it('stays until its successor can lead, and the cluster is not Ready', () => {
    const waiting = plan(blocked('s2'));
    expect([roleChanges(waiting), waiting.holds, waiting.asDeclared]).toEqual([[], [], false]);
    expect(waiting.waits[0]?.what).toMatch(/from m1 to s2, and both servers must stay on.*s2: it is slow/);
  });

  it.each([[['m1', 's2']], [['s2']]])('is demoted once %j can lead', (successors) =>
    expect(roleChanges(plan(ready(...successors)))).toEqual(['demote m1']),
  );

  it.each<Partial<SuccessorObstacle>>([{ since: START - 10 * MINUTE }, { hasInstallFailed: true }])(
    'is held with the cause, skep install and the revert after %j',
    (obstacle) => {
      const held = plan(blocked('s2', obstacle));
      expect(roleChanges(held)).toEqual([]);
      expect(held.holds).toMatchObject([
        {
          reason: 'MembershipUnsettled',
          why: expect.stringMatching(/s2: it is slow.*both servers must stay on/),
          nextSteps: [{ command: SKEP.install('demo') }, { text: expect.stringContaining('revert') }],
        },
      ]);
    },
  );

  it('is demoted at once by a controller elsewhere, and in a forecast', () =>
    expect([roleChanges(plan()), forecast(blocked('s2'))]).toEqual([['demote m1'], ['demote m1']]));
});

describe('a handover', () => {
  it('is not held for the time before the promotion', () => {
    const { plan } = afterEdit({ ...EXCHANGE, members: { s2: { changedAt: START - 9 * MINUTE } } });
    expect(plan(blocked('s2', { since: START - 60 * MINUTE })).holds).toEqual([]);
  });

  it('is called off by a revert, although the successor has no controller', () => {
    const { plan } = afterEdit({ ...EXCHANGE, managers: ['m1'], workers: ['s2'] });
    expect(roleChanges(plan(blocked('s2', { hasInstallFailed: true })))).toEqual(['demote s2']);
  });

  it('does not count the other retiring managers as successors', () => {
    const servers = ['m1', 'm2', 'm3', 's1', 's2', 's3'];
    const { plan } = afterEdit({ servers, managers: ['s1', 's2', 's3'], promoted: ['s1'] });
    expect(roleChanges(plan(ready('m1', 'm2', 'm3')))).toEqual([]);
    expect(roleChanges(plan(ready('m1', 'm2', 'm3', 's1')))).toHaveLength(1);
  });

  it('promotes first if one new manager replaces three', () => {
    const { plan, forecast } = afterEdit({ servers: ['m1', 'm2', 'm3', 's1'], managers: ['s1'] });
    expect(roleChanges(plan(ready('m1', 'm2', 'm3')))).toEqual(['promote s1']);
    expect(forecast().map((step) => step.split(' ')[0])).toEqual(['promote', 'demote', 'demote', 'demote']);
  });

  it('does not delay the demotion of a dead manager', () => {
    const { plan } = afterEdit({
      ...{ servers: ['m1', 'm2', 'm3', 's1'], managers: ['s1'] },
      members: { m3: { state: 'down', manager: { leader: false, reachability: 'unreachable' } } },
      machines: { m3: { engine: null } },
      record: { health: [{ kind: 'bad', machine: 'm3' as Machine['id'], pool: 'managers', at: START - 60 * MINUTE }] },
    });
    expect(roleChanges(plan(ready('m1', 'm2')))).toEqual(['demote m3']);
  });

  it('is held with every move that remains while the old manager has data', () => {
    const names = [...'abcdefg'].map((letter) => `shop_${letter}`);
    const { plan } = afterEdit({
      ...EXCHANGE,
      machines: { m1: { localData: names.map((name) => ({ kind: 'volume', name })) } },
      swarm: {
        services: names.map((name) => aService(name, { localData: [name] })),
        tasks: names.map((name) => aTask(name, 'node-m1')),
      },
    });
    const held = plan(ready('m1', 's2'));
    const commands = held.holds.flatMap(({ nextSteps }) => nextSteps.filter(({ losesData }) => !losesData));
    expect(roleChanges(held)).toEqual([]);
    expect(commands.map(({ command }) => command)).toEqual(names.map((name) => SKEP.move('demo', name, 's2')));
  });

  it('does not stop at two of three managers while one that leaves has data', () => {
    const { plan } = afterEdit({
      ...{ servers: ['m1', 'm2', 'm3'], managers: ['m1'] },
      machines: { m2: { localData: [{ kind: 'volume', name: 'db' }] } },
      swarm: { services: [aService('shop_db', { localData: ['db'] })], tasks: [aTask('shop_db', 'node-m2')] },
    });
    const held = plan(ready('m1', 'm2', 'm3'));
    expect(roleChanges(held)).toEqual([]);
    expect(held.holds.map(({ nextSteps }) => nextSteps[0]?.command)).toEqual([SKEP.move('demo', 'shop_db', 'm1')]);
  });

  it('starts no reboot', () => {
    const reboot = { id: 'r', kind: 'reboot', machines: ['w1'], by: 'ada', at: START - 1, reason: null, until: null };
    const { plan } = afterEdit({
      ...{ ...EXCHANGE, servers: ['m1', 's2', 'w1', 'w2'], workers: ['w1', 'w2'] },
      record: {
        intents: [reboot as unknown as Intent],
        rollout: { state: 'well', since: START - 60 * MINUTE } as ClusterRecord['rollout'],
      },
    });
    const restartsIn = ({ batch }: Plan) =>
      batch.flatMap((step) => (step.kind === 'write-record' ? (step.next.restarts ?? []) : []));
    expect([restartsIn(plan(blocked('s2'))).length, restartsIn(plan(ready('s2'))).length]).toEqual([0, 1]);
  });
});
