import { describe, expect, it } from 'vitest';
import { predictState } from '../../../../src/controller/plan/forecast/predict.ts';
import type { NodeId } from '../../../../src/model/ids.ts';
import type { Step } from '../../../../src/model/step.ts';
import type { Availability, ServiceView, TaskView } from '../../../../src/model/swarm/swarm-view.ts';
import { aDesired, aService, aTask } from '../../../support/planner/builders.ts';
import { aSituation, type Situation, seen, withMember } from '../../../support/planner/worlds.ts';

/** Where tasks run, and how services are placed, once a step of the forecast was taken. */

const [W1, W3] = ['n-demo-web-0001', 'n-demo-web-0003'] as [NodeId, NodeId];
const base = withMember(aSituation({ managers: 1, web: 3 }, {}), 'demo-managers-0001', { availability: 'drain' });
const busy: Situation = {
  ...base,
  swarm: {
    ...base.swarm,
    services: [
      aService('shop'),
      aService('api', { constraints: ['node.labels.tier==web'] }),
      aService('agent', { mode: 'global', replicas: null }),
      aService('backup', { mode: 'replicated-job' }),
    ],
    tasks: ['shop', 'api', 'agent', 'backup'].flatMap((name) => [aTask(name, W1), aTask(name, W3)]),
  },
};

function swarmAfter(step: Step, at = busy): { services: readonly ServiceView[]; tasks: readonly TaskView[] } {
  const { swarm } = predictState(seen(at), [step], aDesired());
  return swarm.ok && swarm.value ? swarm.value : { services: [], tasks: [] };
}
/** Of `shop.W1`, where it was first, e.g. `shop 1→3`. */
const runs = (step: Step, at = busy) =>
  swarmAfter(step, at).tasks.map(({ id, nodeId }) => `${id.replace(/\.n-demo-web-000/, ' ')}→${nodeId?.at(-1)}`);
const elsewhere = ['shop 3→3', 'api 3→3', 'agent 3→3', 'backup 3→3'];

const setTo = (availability: Availability): Step => {
  const member = { version: 10, hostname: 'demo-web-0001', labels: {} };
  return { kind: 'set-node', node: W1, availability, why: '', ...member };
};

describe('the predicted tasks of a node', () => {
  it('move to the first other schedulable node on a drain, and global tasks stop', () => {
    const tasks = runs(setTo('drain'), withMember(busy, 'demo-web-0002', { state: 'down' }));
    expect(tasks.toSorted()).toEqual([...elsewhere, 'shop 1→3', 'api 1→3', 'backup 1→3'].toSorted());
    expect(runs(setTo('drain'))).toContain('shop 1→2');
  });

  it('stop on a drain when no other node is schedulable', () => {
    const full = [2, 3].reduce((at, n) => withMember(at, `demo-web-000${n}`, { availability: 'pause' }), busy);
    expect(runs(setTo('drain'), full)).toEqual(elsewhere);
  });

  it('stay when the node is paused, and its jobs finish', () => {
    expect(runs(setTo('pause')).toSorted()).toEqual([...elsewhere, 'shop 1→1', 'api 1→1', 'agent 1→1'].toSorted());
    expect(runs(setTo('active'))).toHaveLength(8);
  });
});

describe('a predicted service', () => {
  const constrain = (on: boolean, version = 10): Step => {
    return { kind: 'constrain-service', service: 'service-api', name: 'api', version, node: W1, on, why: '' };
  };
  const paused = withMember(busy, 'demo-web-0001', { availability: 'pause' });

  it('runs on another node after it is moved ahead of a drain, while other services stay', () => {
    const tasks = runs(constrain(true), paused);
    expect(tasks).toHaveLength(8);
    expect(tasks.filter((task) => / 1→/.test(task))).toEqual(['shop 1→1', 'api 1→2', 'agent 1→1', 'backup 1→1']);
  });

  it('has a constraint that excludes the node until it may run there again', () => {
    const kept = swarmAfter(constrain(true), paused);
    const own = ['node.labels.tier==web'];
    expect(kept.services.map((s) => s.constraints)).toEqual([[], [...own, `node.id!=${W1}`], [], []]);
    const free = swarmAfter(constrain(false), {
      ...paused,
      swarm: { ...paused.swarm, ...kept, tasks: busy.swarm.tasks },
    });
    expect(free).toMatchObject({ services: busy.swarm.services, tasks: busy.swarm.tasks });
  });

  it('increments its force-update counter when it is rebalanced', () => {
    const step: Step = { kind: 'rebalance-service', service: 'service-api', name: 'api', version: 10, why: '' };
    expect(swarmAfter(step).services.map((s) => s.forceUpdate)).toEqual([0, 1, 0, 0]);
  });
});
