import { describe, expect, it } from 'vitest';
import { fail, ok } from '../../src/base/result.ts';
import { proposeNewSwarm } from '../../src/controller/plan/recovery/propose.ts';
import { commandStep } from '../../src/model/diagnosis.ts';
import type { SwarmId } from '../../src/model/ids.ts';
import type { InfrastructureView, SharedInfrastructure } from '../../src/model/observed.ts';
import { problemsOf } from '../../src/model/problems/collect.ts';
import type { ResourceDrift } from '../../src/model/resource-drift.ts';
import { indexProblemsOf } from '../../src/model/status/index-problems.ts';
import { isPending, type Planned } from '../../src/operations/preview/planned.ts';
import { anInfrastructure } from '../support/planner/builders.ts';
import { expectConverged, namesOf, reconcileFor, recordOf } from '../support/planner/healing.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

/** A ready cluster whose provider also reports what the test puts into `extra`. */
async function readyCluster() {
  const extra = { view: {} as Partial<InfrastructureView>, shared: {} as Partial<SharedInfrastructure>, fails: false };
  const requests: object[] = [];
  const sim = createSimulatedController(1, {
    over: (world) => ({
      ...world,
      infrastructure: {
        ...world.infrastructure,
        async observe(ref, signal) {
          if (extra.fails) return fail({ kind: 'unreachable', what: 'AWS', detail: 'no route' });
          const view = await world.infrastructure.observe(ref, signal);
          return view.ok
            ? ok({ ...view.value, ...extra.view, shared: { ...view.value.shared, ...extra.shared } })
            : view;
        },
        ensure(ref, request, signal) {
          requests.push(request);
          return world.infrastructure.ensure(ref, request, signal);
        },
      },
    }),
  });
  sim.declare({ managers: 1, workers: { web: 1 } });
  await sim.keep();
  const conditions = () => Object.fromEntries(sim.status().status.conditions.map(({ type, status }) => [type, status]));
  function alerts(): readonly string[] {
    const { simulated: _, ...status } = sim.status().status;
    return indexProblemsOf(status, problemsOf(status), 'demo').flatMap(({ id, alert }) => (alert ? id : []));
  }
  return { sim, extra, requests, conditions, alerts };
}

const rule = (port: number): ResourceDrift => ({
  stack: 'skep-demo-Base',
  what: 'security group sg-1',
  difference: `it allows ${port}/tcp`,
  nextSteps: [commandStep('to remove it: ', 'revoke')],
});

describe('reported drift', () => {
  it('makes a Ready cluster unhealthy, is in a plan that has nothing pending, and blocks no healing or scaling', async () => {
    const { sim, extra, conditions, alerts } = await readyCluster();
    extra.view = { drift: [rule(22)] };
    await sim.keep();
    expect(conditions()).toMatchObject({ Ready: 'True', Healthy: 'False' });
    expect([sim.status().status.drift, alerts()]).toMatchObject([[rule(22)], []]);
    const forecast = sim.lastForecast();
    expect([forecast?.meanwhile, isPending({ forecast } as Planned)]).toEqual([
      [expect.stringContaining('revoke')],
      false,
    ]);
    for (const id of await namesOf(sim, 'web')) await sim.acts.removeMachine(sim.cluster, id);
    sim.declare({ managers: 1, workers: { web: 2 } });
    await sim.keep();
    expect([conditions().Ready, (await sim.world()).swarm?.members.length]).toEqual(['True', 3]);
  });

  it('has one alert for each port that is open to the world, through a pause and a failed observation', async () => {
    const { sim, extra, alerts } = await readyCluster();
    extra.view = { drift: [22, 5432].map((port) => ({ ...rule(port), reason: 'OpenToWorld' })) };
    await sim.keep();
    const first = alerts();
    expect(new Set(first).size).toBe(2);
    sim.declare({ managers: 1, workers: { web: 1 }, spec: { paused: true } });
    await sim.keep();
    expect(alerts()).toEqual(first);
    extra.fails = true;
    await sim.pass();
    expect(alerts()).toEqual(expect.arrayContaining([...first]));
  });
});

it('a cluster whose resources could not be read stays healthy, with a notice', async () => {
  const { sim, extra, conditions, alerts } = await readyCluster();
  extra.view = { notCompared: [{ what: 'lifecycle hooks', error: null }] };
  await sim.keep();
  expect([conditions().Healthy, alerts()]).toEqual(['True', []]);
  expect(sim.status().status.notices).toContainEqual(expect.objectContaining({ kind: 'NotCompared' }));
});

const blocker = { why: 'its group does not exist', release: 'delete the stack' };

it('held stacks are each reported, and skipped while the others are corrected', async () => {
  const { sim, extra, requests } = await readyCluster();
  const correctable = { differences: ['port'], heldStacks: ['web'] };
  extra.shared = {
    state: 'partial',
    differences: ['port', 'type'],
    stuck: blocker,
    alsoStuck: { db: blocker },
    correctable,
  };
  await sim.pass();
  expect(requests.at(-1)).toMatchObject({ heldStacks: ['web'] });
  expect(sim.status().status).toMatchObject({
    holds: { length: 2 },
    drift: [{ answer: 'corrected' }, { answer: expect.stringContaining('held') }],
  });
  expect(sim.lastForecast()?.batches).toHaveLength(1);
});

it("starting over changes no node while the managers' pool cannot grow", async () => {
  const { sim, extra } = await readyCluster();
  for (const id of await namesOf(sim, 'managers')) await sim.acts.removeMachine(sim.cluster, id);
  extra.shared = { managersBlocked: blocker };
  const [record, empty] = [await recordOf(sim), anInfrastructure([])];
  const infrastructure = { ...empty, shared: { ...empty.shared, ...extra.shared } };
  expect(proposeNewSwarm({ record, infrastructure, swarm: ok(null) })).toEqual({
    refusal: expect.stringContaining(blocker.release),
  });

  // An older command has no such check.
  const recovery = { how: 'start-over', swarmId: record.swarmId as SwarmId, removes: [] } as const;
  const at = sim.clock.now();
  sim.intents.push({ id: 'r1', kind: 'recover', by: 'ann', at, reason: null, until: at + 900_000, recovery });
  await reconcileFor(sim, 60_000);
  expect((await recordOf(sim)).swarmId).toBe(record.swarmId);
  expect((await sim.world()).machines.map(({ engine }) => engine?.swarm)).toEqual(['active']);
  extra.shared = {};
  await sim.keep();
  await expectConverged(sim, 1, 1);
});
