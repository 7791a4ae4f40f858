import { describe, expect, it } from 'vitest';
import { aService, aTask } from '../../../support/planner/builders.ts';
import { ADMITTED, aSituation, type Situation, withMachine, withMember } from '../../../support/planner/worlds.ts';
import { BACKUPS, decide, W1, W2, withDatabase, withSwarm } from './move-world.ts';

const M1 = 'demo-managers-0001';
const outdated = (world: Situation, ...ids: readonly string[]) =>
  ids.reduce((changed, id) => withMachine(changed, id, { hash: 'v1:old' }), world);
const commandsOf = (world: Situation) =>
  decide(world).holds.flatMap(({ nextSteps }) => nextSteps.flatMap(({ command }) => command ?? []));
const discard = (node: string) => `skep docker demo -- node update --label-add skep.data=discard ${node}`;

describe('an outdated node with a pinned service', () => {
  const world = outdated(withDatabase(aSituation({ managers: 1, web: 3 }, { workers: { web: 2 } }), W1), W1, W2);
  const availabilityIn = (changed: Situation) =>
    decide(changed).steps.flatMap((step) =>
      step.kind === 'set-node' && step.hostname === W1 ? step.availability : [],
    );

  it('S17: is not paused while another node is replaced, and is reactivated if it was', () => {
    expect(availabilityIn(world)).toEqual([]);
    const labels = { ...ADMITTED('web'), 'skep.intent': 'hold-back:1' };
    expect(availabilityIn(withMember(world, W1, { availability: 'pause', labels }))).toEqual(['active']);
  });
});

it.each([1, 2, 3])('three managers become the one that has the data: %d', (number) => {
  const node = `demo-managers-000${number}`;
  const { steps, holds } = decide(withDatabase(aSituation({ managers: 3 }, { managers: 1 }), node));
  expect(holds).toEqual([]);
  expect(steps).toMatchObject([{ kind: 'demote', hostname: expect.not.stringMatching(node) }]);
});

describe('the hold on an outdated node with data', () => {
  it('names an up-to-date destination, and one way to discard', () => {
    const world = withDatabase(aSituation({ managers: 1, web: 3 }, { workers: { web: 3 }, spec: BACKUPS }), W1);
    expect(commandsOf(outdated(world, W1, W2))).toEqual(['skep move demo shop_db demo-web-0003', discard(W1)]);
  });

  it('has a step for each move that can be read alone', () => {
    const one = withDatabase(aSituation({ managers: 1, web: 2 }, { workers: { web: 2 }, spec: BACKUPS }), W1);
    const localData = ['rows', 'uploads'].map((name) => ({ kind: 'volume', name }) as const);
    const two = withSwarm(withMachine(one, W1, { localData }), {
      services: [...one.swarm.services, aService('shop_web', { localData: ['uploads'] })],
      tasks: [...one.swarm.tasks, aTask('shop_web', `n-${W1}`)],
    });
    expect(decide(outdated(two, W1)).holds[0]?.release).toContain('; also move the data of shop_web: skep move');
  });

  it('advises backups and a higher count if there is no destination', () => {
    expect(commandsOf(outdated(withDatabase(aSituation({ managers: 1 }, {}), M1), M1))).toEqual([
      'skep backup demo --to REPOSITORY',
      'skep update demo --set spec.managers.count=3',
      discard(M1),
    ]);
  });

  it('names no node that a constraint excludes', () => {
    const cluster = aSituation({ managers: 1, web: 1 }, { workers: { web: 1 }, spec: BACKUPS });
    const world = outdated(withDatabase(cluster, W1, { constraints: ['node.role==worker'] }), W1);
    expect(commandsOf(world)).toEqual(['skep update demo --set spec.workers.web.count=2', discard(W1)]);
  });
});
