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
  type SpecWish,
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
  readonly spec?: SpecWish['spec'];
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
  const wish = { managers: 1, workers: { web: 3 }, spec: { provider: 'local', ...spec } } as const;
  const at = withMember(withMember(aSituation({ managers: 1, web: 3 }, wish), W1, other), W2, member);
  const infrastructure = anInfrastructure(
    at.machines.flatMap((machine) => {
      if (!gone.includes(machine.id)) return [machine];
      return isBack ? [{ ...machine, engine: null }] : [];
    }),
    leftDisks ? { leftDisks } : {},
  );
  const seen = { swarm: { ok: true, value: at.swarm }, now: START } as const;
  return planGoneMembers(situationOf(aDesired(wish), at.record, infrastructure, seen, FACTS, isDocumented)).steps.map(
    (step) => [step.kind, W2, 'force' in step && step.force, ...('drained' in step ? ['drained'] : [])],
  );
}

describe('a worker whose machine is gone', () => {
  it('is drained and removed by force, before the swarm notices the loss', () => {
    expect(planned({ state: 'ready' })).toEqual([['remove-member', W2, true, 'drained']]);
    expect(planned({ state: 'ready', availability: 'drain' })).toEqual([['remove-member', W2, true]]);
  });

  it('is removed without force once the swarm calls it down', () => {
    expect(planned({ state: 'down' })).toEqual([['remove-member', W2, false]]);
  });

  it.each<[string, Partial<Member>, Case]>([
    ['it carries skep.hold', { labels: { 'skep.pool': 'web', 'skep.hold': 'mine' } }, {}],
    ['its disk is left and has data', {}, { leftDisks: [aDisk([{ kind: 'volume', name: 'db' }])] }],
    ['its disk is left and was not looked at', {}, { leftDisks: [aDisk(null)] }],
    ['more are gone at once than the brake allows', {}, { gone: [W1, W2] }],
    ['its provider may only have failed to list it', {}, { spec: { provider: 'hosts' } }],
    ['its document is missing', {}, { isDocumented: false }],
    ['its machine is there', {}, { isBack: true }],
    ['another one looks bad, so that the brake is on', {}, { other: { state: 'down' } }],
    ['it is a manager', asManager(), {}],
    ['it was demoted, and is still in raft', { ...asManager(), role: 'worker' }, {}],
  ])('waits for the word of the swarm when %s', (_, member, at) => {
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
  const wish = { managers: 1, workers: { web: 3 }, spec: { provider: 'cloud', cloud: { program: 'paper' } } } as const;
  const at = change(withMember(aSituation({ managers: 1, web: 3 }, wish), W2, member));
  const isOff = { state: 'stopped', engine: null, isDead: true, things: [], ...machine } as const;
  const infrastructure = anInfrastructure(
    at.machines.map((one) => (off.includes(one.id) ? { ...one, ...isOff } : one)),
  );
  const seen = { swarm: { ok: true, value: at.swarm }, now: START } as const;
  return planGoneMembers(situationOf(aDesired(wish), at.record, infrastructure, seen, FACTS, true)).steps;
}

describe('a worker that its cloud calls off, and that does not answer', () => {
  const marked = { ...ADMITTED('web'), 'skep.intent': 'replace:1' };

  it('is removed by force, and drained before under a mark by which skep ends the drain if it comes back', () => {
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
    ['nothing but its silence tells that', {}, { isDead: undefined as never }],
    ['its disk has data', {}, { things: [{ kind: 'volume', name: 'db' }] }],
    ['nobody knows what its disk has', {}, { things: null }],
    ['more are off at once than the brake allows', {}, {}, [W1, W2]],
    ['people wrote labels on it', { labels: { ...ADMITTED('web'), ssd: 'yes' } }, {}],
    ['people drained it', { availability: 'drain' }, {}],
    ['it carries skep.hold', { labels: { ...ADMITTED('web'), 'skep.hold': 'mine' } }, {}],
    ['the swarm calls it down', { state: 'down' }, {}],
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
    ['a task with data began there after its disk was looked at', running({ localData: ['db'] })],
    ['a service is bound to its id, which it would lose', running({ constraints: [`node.id==n-${W2}`] })],
    ['another one looks bad, so that the brake is on', (at) => withMember(at, W1, { state: 'down' })],
    ['another one was taken out a moment ago, so that the brake is on', takenOutBefore],
  ])('is left to the swarm when %s', (_, change) => {
    expect(plannedOff({}, {}, [W2], change)).toEqual([]);
  });

  it('is removed though a service is bound to its name, which it keeps', () => {
    expect(plannedOff({}, {}, [W2], running({ constraints: [`node.hostname==${W2}`] }))).toHaveLength(1);
  });
});

function aDisk(things: LeftDisk['things']): LeftDisk {
  return { machine: W2, things } as LeftDisk;
}
