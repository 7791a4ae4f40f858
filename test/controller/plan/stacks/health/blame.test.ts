import { describe, expect, it } from 'vitest';
import { ok } from '../../../../../src/base/result.ts';
import { situationOf } from '../../../../../src/controller/plan/situation.ts';
import { planStacks } from '../../../../../src/controller/plan/stacks/stacks.ts';
import { type StackRecord, stackRecordSchema } from '../../../../../src/model/stack-record.ts';
import type { StackFacts, TaskView } from '../../../../../src/model/swarm/swarm-view.ts';
import { aDesired, anInfrastructure, aService, aTask, START } from '../../../../support/planner/builders.ts';
import { aSituation, FACTS } from '../../../../support/planner/worlds.ts';

const release = (hash: string, web: string, at: number) => ({
  hash,
  at,
  commit: null,
  services: { shop_web: web, shop_db: 'd1' },
  verified: {},
  jobs: [],
});
const PREVIOUS = release('h1', 'w1', 0);
const SUBMITTED = { hash: 'h2', at: START - 10_000, commit: null, services: { shop_web: 's', shop_db: 's' } };
const HEALTHY: StackRecord = { ...SUBMITTED, isClean: true, releases: [release('h2', 'w2', START), PREVIOUS] };
const SETTLING: StackRecord = { ...SUBMITTED, isClean: false, releases: [PREVIOUS] };

interface Moment {
  /** The seconds at which tasks of web crashed. */
  readonly crashes?: readonly number[];
  readonly crashedOn?: 'web' | 'spare';
  readonly web?: Partial<StackFacts>;
  readonly isWebDown?: boolean;
  readonly db?: 'down' | 'hanging' | { readonly startedAt: number };
  readonly downNode?: 'db' | 'spare';
}

/** A stack with `onFailure: Rollback` whose release changed web. Returns a function that plans it at a given second. */
function aRelease(first: StackRecord, { dependsOn = ['shop_db'], localData = [] as string[] } = {}) {
  const stacks = [{ name: 'shop', compose: ['shop.yaml'], onFailure: 'Rollback', timeout: '2m' }];
  const desired = aDesired({ spec: { provider: 'local', stacks } });
  const declared = { ports: [], isLive: false };
  const services = [
    { ...declared, name: 'shop_db', hash: 'd1' },
    { ...declared, name: 'shop_web', hash: 'w2', dependsOn },
  ];
  let stackRecord = first;
  return (second: number, moment: Moment = {}) => {
    const { crashes = [], crashedOn = 'web', db, downNode } = moment;
    const record = { spec: desired.spec, specHash: desired.specHash, deployments: { shop: stackRecord } };
    const world = aSituation({ managers: 3 }, {}, record);
    const [web = '', dbNode = '', spare = ''] = world.swarm.members.map(({ id }) => id);
    const nodes = { web, db: dbNode, spare };
    const members = world.swarm.members.map((member) =>
      downNode && member.id === nodes[downNode] ? { ...member, hostname: 'w9', state: 'down' as const } : member,
    );
    const live = (name: string, hash: string, facts: Partial<StackFacts>) =>
      aService(name, {
        labels: { 'com.docker.stack.namespace': 'shop', 'skep.deployed': hash },
        ...(name === 'shop_db' && { localData }),
        deployment: { specHash: 's', monitorMs: 5_000, startedAt: START - 3_600_000, ...facts },
      });
    const crashFacts = {
      crashedAt: crashes.map((at) => START + at * 1_000),
      crashedOn: crashes.map(() => nodes[crashedOn]),
    };
    const pending = (name: string): TaskView => ({ ...aTask(name, web), nodeId: null, state: 'pending' });
    const tasks = [
      moment.isWebDown ? { ...aTask('shop_web', web), state: 'starting' } : aTask('shop_web', web),
      db === 'down' ? pending('shop_db') : aTask('shop_db', dbNode),
    ];
    const restart = typeof db === 'object' ? { startedAt: START + db.startedAt * 1_000 } : {};
    const liveServices = [
      { ...live('shop_db', 'd1', restart), ...(db === 'hanging' && { isHanging: true as const }) },
      live('shop_web', 'w2', { ...crashFacts, ...moment.web }),
    ];
    const seen = {
      swarm: ok({ ...world.swarm, members, services: liveServices, tasks }),
      now: START + second * 1_000,
      stacks: [{ name: 'shop', desired: ok({ hash: 'h2', services }), inProgress: null, last: null }],
    };
    const situation = situationOf(desired, world.record, anInfrastructure(world.machines), seen, FACTS, true);
    const { states, records } = planStacks(situation, true);
    // Each reconciliation may be that of a new controller, which has only the stored record.
    stackRecord = stackRecordSchema.parse(JSON.parse(JSON.stringify(records.shop)));
    return { ...states[0], isRolledBack: stackRecord.rollback !== undefined };
  };
}

describe('crashes within the watch', () => {
  it('fail a release after 20 s if the service depends on nothing', () => {
    const at = aRelease(HEALTHY, { dependsOn: [] });
    expect(at(20, { crashes: [10] }).isRolledBack).toBe(false);
    expect(at(21, { crashes: [10, 20] }).isRolledBack).toBe(false);
    expect(at(31, { crashes: [10, 20, 30] })).toMatchObject({
      isRolledBack: true,
      deployment: { result: 'Failed', services: [{ name: 'shop_web', failure: 'Crashed' }] },
    });
  });

  it('fail it once Docker would have noticed the loss of the node of a dependency', () => {
    const at = aRelease(HEALTHY);
    expect(at(21, { crashes: [10, 20] })).toMatchObject({ state: 'Degraded', isRolledBack: false });
    expect(at(40, { crashes: [10, 20, 35] }).isRolledBack).toBe(false);
    expect(at(47, { crashes: [10, 20, 35] }).isRolledBack).toBe(true);
  });

  it('do not fail it if an outage that is too short for Docker to notice can explain them, until they recur', () => {
    const at = aRelease(HEALTHY);
    at(12, { crashes: [10, 11] });
    expect(at(47, { crashes: [10, 11] }).isRolledBack).toBe(false);
    expect(at(71, { crashes: [10, 11] })).toMatchObject({ state: 'Healthy', isRolledBack: false });
    expect(at(101, { crashes: [10, 11, 100] }).isRolledBack).toBe(false);
    expect(at(127, { crashes: [10, 11, 100] }).isRolledBack).toBe(true);
  });

  it.each([
    [[250, 270, 290], true],
    [[310, 330, 350], false],
    [[-8, -4, 290], false],
  ])('at the seconds %j, which skep sees only after the watch, fail it: %s', (crashes, hasFailed) => {
    const at = aRelease(HEALTHY, { dependsOn: [] });
    at(5);
    expect(at(351, { crashes }).deployment?.result).toBe(hasFailed ? 'Failed' : 'Succeeded');
  });

  it('fail it in a fast crash loop, of which Docker retains only a few seconds', () => {
    const at = aRelease(HEALTHY);
    at(16, { crashes: [10, 15] });
    expect(at(42, { crashes: [35, 40] }).isRolledBack).toBe(true);
  });

  it('do not count while a dependency hangs, which also explains an outage after the watch', () => {
    const outage = 'shop_db fails its health check';
    const during = aRelease(HEALTHY);
    during(21, { crashes: [10, 20] });
    const moment = { crashes: [10, 20, 35], db: 'hanging', isWebDown: true } as const;
    expect(during(47, moment)).toMatchObject({ isRolledBack: false, deployment: { outage } });
    const later = aRelease(HEALTHY);
    for (const second of [5, 400]) later(second);
    expect(later(500, { isWebDown: true, db: 'hanging' }).deployment).toMatchObject({ phase: 'done', outage });
  });

  it('do not count if a dependency restarted, and the stack is planned again only after the watch', () => {
    const at = aRelease(HEALTHY);
    at(5);
    const moment = { crashes: [200, 210], db: { startedAt: 390 } };
    at(400, moment);
    expect(at(440, moment)).toMatchObject({ isRolledBack: false, deployment: { result: 'Succeeded' } });
  });

  it.each([
    ['in depends_on', {}],
    ['that has data', { dependsOn: [], localData: ['shop_data'] }],
  ])('do not count while a service %s has lost its node, even before Docker knows that', (_, options) => {
    const at = aRelease(HEALTHY, options);
    at(21, { crashes: [10, 20] });
    const outage = { crashes: [10, 20, 30, 60], db: 'down', downNode: 'db' } as const;
    at(31, outage);
    const stack = at(200, outage);
    expect(stack).toMatchObject({
      state: 'Degraded',
      isRolledBack: false,
      deployment: { result: 'Succeeded', outage: 'shop_db lost its node w9' },
    });
    expect(stack.because).toMatch(/^shop_db lost its node w9/);
    expect(stack.because).not.toContain('skep rollback');
    expect(at(210, { crashes: [60, 195, 205] })).toMatchObject({ state: 'Healthy', isRolledBack: false });
    expect(at(400).deployment?.phase, 'the watch starts again').toBe('watch');
    expect(at(511).deployment).toMatchObject({ phase: 'done', result: 'Succeeded' });
  });

  it('count again after the outage, beyond the first end of the watch', () => {
    const at = aRelease(HEALTHY);
    at(100, { db: 'down' });
    at(290);
    at(421, { crashes: [410, 420] });
    expect(at(450, { crashes: [410, 420, 440] }).isRolledBack).toBe(true);
  });

  it('do not count if a dependency restarted between two observations', () => {
    const at = aRelease(HEALTHY);
    const moment = { crashes: [10, 20], db: { startedAt: 22 } };
    at(30, moment);
    expect(at(90, moment)).toMatchObject({ state: 'Healthy', isRolledBack: false });
  });

  it.each([
    ['spare', false],
    ['web', true],
  ] as const)('count only if they were not on a node that was down (%s)', (crashedOn, isRolledBack) => {
    const at = aRelease(HEALTHY, { dependsOn: [] });
    at(10, { downNode: 'spare' });
    expect(at(60, { crashes: [20, 41], crashedOn }).isRolledBack).toBe(isRolledBack);
  });

  it('leave the result unknown if the outage outlasts the extension', () => {
    const at = aRelease(HEALTHY);
    at(10, { db: 'down' });
    expect(at(2_000, { db: 'down' }).deployment?.phase).toBe('watch');
    expect(at(2_101, { db: 'down' }).deployment).toMatchObject({ phase: 'done', result: 'Unknown' });
    expect(at(3_000, { crashes: [2_900, 2_950] })).toMatchObject({
      isRolledBack: false,
      deployment: { result: 'Unknown' },
    });
  });
});

describe('a failure before the stack is healthy', () => {
  const paused = { web: { stopped: 'paused', error: { why: 'exit 1', at: START } } } as const;

  it('rolls the release back at once if its update stopped', () => {
    expect(aRelease(SETTLING)(1, paused).isRolledBack).toBe(true);
  });

  it('does not if a dependency was down at that time, also after its return', () => {
    const at = aRelease(SETTLING);
    at(1, { ...paused, db: 'down' });
    at(10, paused);
    const stack = at(600, paused);
    expect(stack).toMatchObject({ state: 'Failed', isRolledBack: false, deployment: { outage: 'shop_db went down' } });
    expect(stack.because).not.toContain('skep rollback');
  });

  it('is a timeout of the release only if a service that it changed is unhealthy by itself', () => {
    expect(aRelease(SETTLING)(200, { isWebDown: true }).isRolledBack).toBe(true);
    for (const isWebDown of [true, false])
      expect(aRelease(SETTLING)(200, { isWebDown, db: 'down' })).toMatchObject({
        state: 'Failed',
        isRolledBack: false,
      });
  });
});
