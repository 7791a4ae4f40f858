import { describe, expect, it } from 'vitest';
import { planGoneMembers } from '../../../../src/controller/plan/members/gone-members.ts';
import { situationOf } from '../../../../src/controller/plan/situation.ts';
import type { LeftDisk, Machine } from '../../../../src/model/observed.ts';
import type { Member, ServiceView } from '../../../../src/model/swarm/swarm-view.ts';
import {
  aDesired,
  anInfrastructure,
  aService,
  asManager,
  aTask,
  type SpecOptions,
  START,
} from '../../../support/planner/builders.ts';
import {
  ADMITTED,
  aSituation,
  FACTS,
  type Situation,
  withMachine,
  withMember,
} from '../../../support/planner/worlds.ts';

const W1 = 'demo-web-0001';
const W2 = 'demo-web-0002';

interface Case {
  readonly gone?: readonly string[];
  readonly spec?: SpecOptions['spec'];
  readonly leftDisks?: readonly LeftDisk[];
  readonly isDocumented?: boolean;
  /** The second worker's machine is there, and its engine is in no swarm. */
  readonly isBack?: boolean;
  /** How the first worker looks. */
  readonly other?: Partial<Member>;
}

/** What is planned for members whose machines are gone, of which the second worker looks like `member`. */
function planned(
  member: Partial<Member>,
  { gone = [W2], spec = {}, leftDisks, isDocumented = true, isBack = false, other = {} }: Case = {},
) {
  const overrides = { managers: 1, workers: { web: 3 }, spec: { provider: 'local', ...spec } } as const;
  const at = withMember(withMember(aSituation({ managers: 1, web: 3 }, overrides), W1, other), W2, member);
  const infrastructure = anInfrastructure(
    at.machines.flatMap((machine) => {
      if (!gone.includes(machine.id)) return [machine];
      return isBack ? [{ ...machine, engine: null }] : [];
    }),
    leftDisks ? { leftDisks } : {},
  );
  const seen = { swarm: { ok: true, value: at.swarm }, now: START } as const;
  return planGoneMembers(
    situationOf(aDesired(overrides), at.record, infrastructure, seen, FACTS, isDocumented),
  ).steps.map((step) => [step.kind, W2, 'force' in step && step.force, ...('drained' in step ? ['drained'] : [])]);
}

describe('a worker whose machine is gone', () => {
  it('is drained and removed by force, before the swarm notices the loss', () => {
    expect(planned({ state: 'ready' })).toEqual([['remove-member', W2, true, 'drained']]);
    expect(planned({ state: 'ready', availability: 'drain' })).toEqual([['remove-member', W2, true]]);
  });

  it('is removed by force when only the disk of another machine has data', () => {
    const leftDisks = [{ ...aDisk([{ kind: 'volume', name: 'db' }]), machine: W1 } as LeftDisk];
    expect(planned({ state: 'ready' }, { leftDisks })).toEqual([['remove-member', W2, true, 'drained']]);
  });

  it('is removed without force once the swarm reports it as down', () => {
    expect(planned({ state: 'down' })).toEqual([['remove-member', W2, false]]);
  });

  it.each<[string, Partial<Member>, Case]>([
    ['it has skep.hold', { labels: { 'skep.pool': 'web', 'skep.hold': 'mine' } }, {}],
    ['its disk remains and has data', {}, { leftDisks: [aDisk([{ kind: 'volume', name: 'db' }])] }],
    ['its disk remains and was not inspected', {}, { leftDisks: [aDisk(null)] }],
    ['more are gone at once than the circuit breaker allows', {}, { gone: [W1, W2] }],
    ['its provider may only have failed to list it', {}, { spec: { provider: 'hosts' } }],
    ['the spec is missing', {}, { isDocumented: false }],
    ['its machine exists', {}, { isBack: true }],
    ['another unhealthy node trips the circuit breaker', {}, { other: { state: 'down' } }],
    ['it is a manager', asManager(), {}],
    ['it was demoted, and is still in Raft', { ...asManager(), role: 'worker' }, {}],
  ])('is not removed until the swarm reports it as down when %s', (_, member, at) => {
    expect(planned({ state: 'ready', ...member }, at)).toEqual([]);
  });
});

/** What is planned for workers of a cloud that are off, of which the second one looks like `member`. */
function plannedOff(
  member: Partial<Member> = {},
  machine: Partial<Machine> = {},
  off: readonly string[] = [W2],
  change = (at: Situation) => at,
) {
  const overrides = {
    managers: 1,
    workers: { web: 3 },
    spec: { provider: 'cloud', cloud: { program: 'paper' } },
  } as const;
  const at = change(withMember(aSituation({ managers: 1, web: 3 }, overrides), W2, member));
  const isOff = { state: 'stopped', engine: null, isDead: true, localData: [], ...machine } as const;
  const infrastructure = anInfrastructure(
    at.machines.map((one) => (off.includes(one.id) ? { ...one, ...isOff } : one)),
  );
  const seen = { swarm: { ok: true, value: at.swarm }, now: START } as const;
  return planGoneMembers(situationOf(aDesired(overrides), at.record, infrastructure, seen, FACTS, true)).steps;
}

describe('an unreachable worker that its cloud reports as powered off', () => {
  const marked = { ...ADMITTED('web'), 'skep.intent': 'replace:1' };

  it('is drained and then removed by force, with a label that lets skep undo the drain if it returns', () => {
    expect(plannedOff()).toEqual([
      expect.objectContaining({
        kind: 'remove-member',
        hostname: W2,
        force: true,
        drained: { version: expect.any(Number), labels: marked },
      }),
    ]);
    expect(plannedOff({ availability: 'drain', labels: marked })).toEqual([
      expect.objectContaining({ kind: 'remove-member', hostname: W2, force: true }),
    ]);
  });

  it.each<[string, Partial<Member>, Partial<Machine>, (readonly string[])?]>([
    ['the only evidence is that it is unreachable', {}, { isDead: undefined as never }],
    ['its disk has data', {}, { localData: [{ kind: 'volume', name: 'db' }] }],
    ['its disk contents are unknown', {}, { localData: null }],
    ['more are off at once than the circuit breaker allows', {}, {}, [W1, W2]],
    ['it has user labels', { labels: { ...ADMITTED('web'), ssd: 'yes' } }, {}],
    ['it was drained manually', { availability: 'drain' }, {}],
    ['it has skep.hold', { labels: { ...ADMITTED('web'), 'skep.hold': 'mine' } }, {}],
    ['the swarm reports it as down', { state: 'down' }, {}],
    ['it is a manager', asManager(), {}],
  ])('is left to the swarm when %s', (_, member, machine, off) => {
    expect(plannedOff(member, machine, off)).toEqual([]);
  });

  const running = (service: Partial<ServiceView>) => (at: Situation) => ({
    ...at,
    swarm: { ...at.swarm, services: [aService('db', service)], tasks: [aTask('db', `n-${W2}`)] },
  });
  const takenOutBefore = (at: Situation): Situation => ({
    ...withMachine(at, W1, { state: 'stopped', engine: null, isDead: true }),
    swarm: { ...at.swarm, members: at.swarm.members.filter(({ hostname }) => hostname !== W1) },
  });
  it.each<[string, (at: Situation) => Situation]>([
    ['a task with data started there after its disk was inspected', running({ localData: ['db'] })],
    ['a service is pinned to its node ID, which it would lose', running({ constraints: [`node.id==n-${W2}`] })],
    ['another unhealthy node trips the circuit breaker', (at) => withMember(at, W1, { state: 'down' })],
    ['another node was just removed, which trips the circuit breaker', takenOutBefore],
  ])('is left to the swarm when %s', (_, change) => {
    expect(plannedOff({}, {}, [W2], change)).toEqual([]);
  });

  it('is left to the swarm when more are off than maxUnhealthy allows, even if surplus nodes keep the pool complete', () => {
    const withSurplus = (at: Situation): Situation => ({
      ...aSituation({ managers: 1, web: 5 }, {}),
      record: at.record,
    });
    expect(plannedOff({}, {}, [W2], withSurplus)).toHaveLength(1);
    expect(plannedOff({}, {}, [W1, W2], withSurplus)).toEqual([]);
  });

  it('is removed even if a service is pinned to its hostname, which it retains', () => {
    expect(plannedOff({}, {}, [W2], running({ constraints: [`node.hostname==${W2}`] }))).toHaveLength(1);
  });
});

function aDisk(localData: LeftDisk['localData']): LeftDisk {
  return { machine: W2, localData } as LeftDisk;
}
