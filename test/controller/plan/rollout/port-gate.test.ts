import { describe, expect, it } from 'vitest';
import { networkBlockingRollout } from '../../../../src/controller/plan/rollout/network-gate.ts';
import { portsBlockingReturn, portsBlockingRollout } from '../../../../src/controller/plan/rollout/port-gate.ts';
import { planRollout } from '../../../../src/controller/plan/rollout/rollout.ts';
import type { MachineId, NodeId } from '../../../../src/model/ids.ts';
import type { TrackedFault } from '../../../../src/model/network/watch.ts';
import type { PortStatus } from '../../../../src/model/network.ts';
import { readRecord } from '../../../../src/model/read-record.ts';
import type { ExpectedPort, Rollout } from '../../../../src/model/record.ts';
import type { ServiceView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aFault, YOUNG } from '../../../support/network/faults.ts';
import { anInfrastructure, aService, aTask, START } from '../../../support/planner/builders.ts';
import { outdatedIn, plannersView } from '../../../support/planner/rollout-worlds.ts';
import { aSituation, FACTS } from '../../../support/planner/worlds.ts';

/** A pool of two workers, in which NEW has replaced a node and OLD is next. */
const [MANAGER, OLD, NEW] = ['demo-managers-0001', 'demo-web-0001', 'demo-web-0002'] as const;
const nodeOf = (machine: string) => `n-${machine}` as NodeId;
const MINUTE = 60_000;
const EXPECTED: ExpectedPort = { pool: 'web', service: 'service-shop', port: 80, except: [] };
const FILTERED: TrackedFault = {
  ...{ kind: 'PortFiltered', key: 'filtered', servers: [nodeOf(NEW)], saw: 'a firewall blocks it', effect: '' },
  ...{ fixes: [{ description: 'allow TCP 80' }], since: START - MINUTE, looks: 3 },
};

interface Scenario {
  /** By machine. `filtered` has a confirmed cause. */
  readonly results?: Readonly<Record<string, 'answers' | 'fails' | 'filtered'>>;
  readonly asked?: readonly string[];
  readonly faults?: readonly TrackedFault[];
  readonly rollout?: Partial<Rollout>;
  readonly service?: Partial<ServiceView>;
  readonly tasks?: readonly TaskView[];
  readonly specHash?: string;
  readonly engineVersion?: string;
  readonly isForecast?: true;
}

function situationOf(scenario: Scenario) {
  const { results = { [OLD]: 'answers', [NEW]: 'filtered' }, asked = [MANAGER, OLD, NEW], specHash } = scenario;
  const since = START - 10 * MINUTE;
  const rollout: Rollout = { startedAt: since, state: 'well', since, weak: [], ports: [EXPECTED], ...scenario.rollout };
  const record = { rollout, ...(specHash && { specHash }) };
  const world = outdatedIn(aSituation({ managers: 1, web: 2 }, { managers: 1, workers: { web: 2 } }, record), OLD);
  const ports = Object.entries(results).map(
    ([machine, result]): PortStatus => ({
      ...{ port: 80, mode: 'ingress', service: { id: 'service-shop', name: 'shop' }, server: nodeOf(machine) },
      ...{ isAnswering: result === 'answers', ...(result === 'filtered' && { cause: FILTERED.key }) },
    }),
  );
  const network = { asked: asked as readonly MachineId[], faults: scenario.faults ?? [FILTERED], ports };
  const services = [aService('shop', { mode: 'global', replicas: null, ports: ['80/tcp'], ...scenario.service })];
  const members = world.swarm.members.map((member) => ({
    ...member,
    engineVersion: scenario.engineVersion ?? member.engineVersion,
  }));
  return plannersView(
    { ...world, swarm: { ...world.swarm, members, services, tasks: scenario.tasks ?? [aTask('shop', nodeOf(OLD))] } },
    {
      infrastructure: anInfrastructure(world.machines, { network }),
      facts: { ...FACTS, ...(scenario.isForecast && { isForecast: true }) },
    },
  );
}

function planOf(scenario: Scenario) {
  const situation = situationOf(scenario);
  const { surge, holds, waits, rollout } = planRollout(situation, situation.nodes, [], () => ({}));
  return { continues: surge.get('web') === 1, holds, waits: waits.map(({ what }) => what), rollout };
}

const missingFor = (minutes: number) => ({ portsMissingSince: START - minutes * MINUTE });
const CONTINUES = { continues: true, holds: [], waits: [] };
const WAITS = { continues: false, holds: [], waits: [expect.stringContaining('port 80 (shop) answered before')] };

describe('the next replacement', () => {
  it('starts once the new node answers on the ports of its pool', () => {
    const plan = planOf({ results: { [OLD]: 'answers', [NEW]: 'answers' }, rollout: missingFor(9) });
    expect(plan).toMatchObject(CONTINUES);
    expect(plan.rollout).not.toHaveProperty('portsMissingSince');
  });

  it('waits for a port with a confirmed fault, and is held after a minute with its cause and fix', () => {
    expect(planOf({})).toMatchObject({ ...WAITS, rollout: missingFor(0) });
    expect(planOf({ rollout: missingFor(1) })).toMatchObject({
      continues: false,
      holds: [
        {
          reason: 'CanaryFailed',
          why: `port 80 (shop) answered before and does not answer on ${NEW}: a firewall blocks it`,
          release: 'allow TCP 80; or, to continue anyway: skep rollout demo --now',
        },
      ],
    });
  });

  it.each([
    ['does not answer', { [NEW]: 'fails' }],
    ['has no probe result', {}],
  ] as const)('waits five minutes for a port that %s without a known cause', (state, result) => {
    const results = { [OLD]: 'answers', ...result } as const;
    expect(planOf({ results, rollout: missingFor(4) })).toMatchObject(WAITS);
    expect(planOf({ results, rollout: missingFor(5) }).holds).toMatchObject([{ why: expect.stringContaining(state) }]);
  });

  it('does not wait for a result on the only remaining node, which no other node can probe', () => {
    const situation = situationOf({ results: {}, rollout: missingFor(9) });
    const members = situation.swarm.members.filter(({ id }) => id === nodeOf(NEW));
    expect(portsBlockingRollout(situation)).toMatchObject({ reason: 'CanaryFailed' });
    expect(portsBlockingRollout({ ...situation, swarm: { ...situation.swarm, members } })).toBeNull();
  });

  it('waits only for a port that fails, if the engine is newer than the recordings', () => {
    const engineVersion = '99.0.0';
    expect(planOf({ engineVersion, results: { [OLD]: 'answers' } })).toMatchObject(CONTINUES);
    expect(planOf({ engineVersion, results: { [OLD]: 'answers', [NEW]: 'fails' } })).toMatchObject(WAITS);
  });

  it('waits for a port in host mode whose task fails to start', () => {
    const tasks = [aTask('shop', nodeOf(NEW), { desired: 'ready', state: 'ready' })];
    expect(planOf({ results: {}, service: { hostPorts: ['80/tcp'] }, tasks })).toMatchObject(WAITS);
  });

  it('waits for the first probes of a new controller, and retains the expected ports', () => {
    expect(planOf({ results: {}, asked: [MANAGER] })).toMatchObject({
      continues: false,
      waits: [`probing the published ports of ${OLD} and ${NEW}`],
      rollout: { ports: [EXPECTED] },
    });
  });

  it.each<[string, Scenario]>([
    ['the service no longer publishes', { service: { ports: ['81/tcp'] } }],
    ['is no longer probed', { service: { labels: { 'skep.probe': 'off' } } }],
    ['has no running task', { tasks: [] }],
    ['is in host mode on another node', { service: { hostPorts: ['80/tcp'] } }],
    ['never answered on that node', { rollout: { ports: [{ ...EXPECTED, except: [nodeOf(NEW)] }] } }],
    [
      'answered only in another pool',
      { rollout: { ports: [{ ...EXPECTED, pool: 'managers' }] }, results: { [MANAGER]: 'answers' } },
    ],
    ['a forecast cannot probe', { results: {}, asked: [], isForecast: true }],
  ])('ignores a port that %s', (_, scenario) => {
    expect(planOf(scenario)).toMatchObject(CONTINUES);
  });
});

describe('the expected ports of a rollout', () => {
  const withoutNew = [{ ...EXPECTED, except: [nodeOf(NEW)] }];

  it('are those that answer, and survive a write and a read of the record', () => {
    const { rollout } = planOf({ rollout: { ports: [] } });
    expect(rollout?.ports).toEqual(withoutNew);
    const record = { ...situationOf({}).record, rollout: { ...rollout, ...missingFor(1) } };
    expect(readRecord(record.cluster, JSON.stringify(record))).toMatchObject({ value: { rollout: record.rollout } });
  });

  it('exclude a confirmed failure before the first node, but not one lost probe', () => {
    expect(planOf({ rollout: { state: 'fresh' } })).toMatchObject({ ...CONTINUES, rollout: { ports: withoutNew } });
    expect(planOf({ rollout: { state: 'fresh' }, results: { [NEW]: 'fails' } }).rollout?.ports).toEqual([EXPECTED]);
  });

  it('exclude only failing ports when the spec changes, so that a bad node can be replaced', () => {
    expect(planOf({ specHash: 'other' }).rollout?.ports).toEqual(withoutNew);
    expect(planOf({ specHash: 'other', results: {} }).rollout?.ports).toEqual([EXPECTED]);
  });
});

describe('a returning node', () => {
  function blockerOf(results: NonNullable<Scenario['results']>) {
    const situation = situationOf({ results });
    const [node] = situation.nodes.filter(({ machine }) => machine.id === NEW);
    return node && portsBlockingReturn(node, situation);
  }

  it('stays drained while only its own port fails, or nothing is known', () => {
    expect(blockerOf({ [OLD]: 'answers', [NEW]: 'fails' })?.what).toContain(`does not answer on ${NEW}`);
    expect(blockerOf({})?.what).toContain(`has no probe result on ${NEW}`);
  });

  it('returns if the port fails everywhere, or only elsewhere', () => {
    expect(blockerOf({ [OLD]: 'fails', [NEW]: 'fails' })).toBeNull();
    expect(blockerOf({ [OLD]: 'fails', [NEW]: 'answers' })).toBeNull();
  });
});

describe('an unconfirmed packet loss', () => {
  it.each([
    ['is named while its nodes are in the swarm', NEW, true],
    ['delays the rollout, but is not named, once one of its nodes has left', 'demo-web-0000', false],
  ])('%s', (_, machine, isNamed) => {
    const fault = aFault('PacketsLost', [MANAGER, machine], YOUNG);
    const situation = situationOf({ results: { [OLD]: 'answers', [NEW]: 'answers' }, faults: [fault] });
    const blocker = networkBlockingRollout(situation, { ...(situation.record.rollout as Rollout), since: START });
    expect(blocker?.what.includes(fault.saw)).toBe(isNamed);
  });
});
