import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { fail, ok } from '../../src/base/result.ts';
import { proposeNewSwarm, proposeSurvivor } from '../../src/controller/plan/recovery/propose.ts';
import { commandStep, losingData } from '../../src/model/diagnosis.ts';
import type { SwarmId } from '../../src/model/ids.ts';
import type { InfrastructureView, SharedInfrastructure } from '../../src/model/observed.ts';
import { problemsOf } from '../../src/model/problems/collect.ts';
import { DRIFT_ALERTS, type ResourceDrift } from '../../src/model/resource-drift.ts';
import { indexProblemsOf } from '../../src/model/status/index-problems.ts';
import { isPending, type Planned } from '../../src/operations/preview/planned.ts';
import { evaluateWait } from '../../src/operations/wait/evaluate-wait.ts';
import { cloudFormationRowsOf } from '../../src/report/cloudformation.ts';
import { anInfrastructure } from '../support/planner/builders.ts';
import { expectConverged, namesOf, reconcileFor, recordOf } from '../support/planner/healing.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';
import { createWebHarness } from '../web/support/web-harness.ts';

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

it('added hooks and security groups leave a cluster Healthy, and each group notifies until it is muted as advised', async () => {
  const { sim, extra, conditions, alerts } = await readyCluster();
  const groups = ['sg-2', 'sg-2', 'sg-3'].map((name) => ({ kind: 'SecurityGroupAdded', name }) as const);
  extra.view = {
    additions: [...groups, { kind: 'HookAdded', name: 'audit' } as const].map((addition) => ({
      ...rule(22),
      addition,
    })),
  };
  await sim.keep();
  expect([conditions().Healthy, alerts().length]).toEqual(['True', 2]);
  const notices = sim.status().status.notices?.filter(({ subject }) => subject?.kind === 'Resource');
  expect(notices).toHaveLength(3);
  const mute = [parse(/{.*}/.exec(notices?.[0]?.cure ?? '')?.[0] ?? '')];
  sim.declare({ managers: 1, workers: { web: 1 }, spec: { alerts: { mute } } });
  await sim.keep();
  expect(alerts()).toEqual([expect.stringContaining('sg-3')]);
});

describe('reported drift', () => {
  it('makes a Ready cluster unhealthy, is in a plan that has nothing pending, and blocks no healing or scaling', async () => {
    const { sim, extra, conditions, alerts } = await readyCluster();
    extra.view = { drift: [rule(22)] };
    await sim.keep();
    expect(conditions()).toMatchObject({ Ready: 'True', Healthy: 'False' });
    expect([sim.status().status.drift, alerts()]).toMatchObject([[rule(22)], []]);
    expect(evaluateWait(sim.status(), { for: 'Deployed', specHash: null })).toEqual({ kind: 'done' });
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

  it("is on the cluster's page, with its remedy and with what was not compared", async () => {
    const { sim, extra } = await readyCluster();
    extra.view = { drift: [rule(22), rule(5432)], notCompared: [{ what: 'lifecycle hooks', error: null }] };
    await sim.keep();
    const web = await createWebHarness();
    await web.show(sim.status());
    const page = await web.text('/clusters/demo', { as: 'eye' });
    for (const text of ['22/tcp', '5432/tcp', 'revoke', 'Not compared: lifecycle hooks']) expect(page).toContain(text);
  });

  it.each(DRIFT_ALERTS)('has one %s alert for each port, through a pause and a failed observation', async (reason) => {
    const { sim, extra, alerts } = await readyCluster();
    extra.view = { drift: [22, 5432].map((port) => ({ ...rule(port), reason })) };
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
  expect(JSON.stringify(sim.status())).not.toContain('everything is as declared');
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

it("a recovery from a survivor is refused while the managers' pool cannot grow, unless the remedy would lose data", async () => {
  const { sim } = await readyCluster();
  const [record, view] = [await recordOf(sim), anInfrastructure((await sim.world()).machines)];
  function propose(managersBlocked: NonNullable<SharedInfrastructure['managersBlocked']>) {
    const infrastructure = { ...view, shared: { ...view.shared, managersBlocked } };
    return proposeSurvivor({ record, infrastructure, swarm: ok(null) }, undefined, false);
  }
  expect(propose(blocker)).toEqual({ refusal: expect.stringContaining(blocker.release) });
  expect(propose({ ...blocker, nextSteps: [losingData('terminate the managers')] })).toMatchObject({
    steps: expect.arrayContaining([expect.stringContaining(blocker.why)]),
  });
});

it('a deleted group has an alert of its own, which outlasts the hold of another stack', async () => {
  const { sim, extra, alerts } = await readyCluster();
  const deleted = { ...blocker, group: 'skep-demo-Pool-web' };
  extra.shared = { stuck: blocker, alsoStuck: { web: deleted } };
  await sim.pass();
  const [other, own] = alerts();
  expect(own).not.toBe(other);
  extra.shared = { stuck: deleted };
  await sim.pass();
  expect(alerts()).toEqual([own]);
});

it('the stack of a deleted group has no check mark', async () => {
  const { sim, extra } = await readyCluster();
  const name = 'skep-demo-Pool-web';
  extra.shared = { stuck: { ...blocker, group: name } };
  await sim.pass();
  const { status } = sim.status();
  const stacks = [{ name, status: 'CREATE_COMPLETE', changedAt: '2026-12-20T18:00:00Z', differences: [] }];
  expect(cloudFormationRowsOf({ ...status, infrastructure: { ...status.infrastructure, stacks } })).toMatchObject([
    { sign: '!' },
  ]);
});
