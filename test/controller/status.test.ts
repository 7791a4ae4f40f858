import { describe, expect, it } from 'vitest';
import { noFailpoint } from '../../src/base/failpoint.ts';
import { seededRandom } from '../../src/base/random.ts';
import { ok, type Result } from '../../src/base/result.ts';
import { explainText } from '../../src/cli/render/explain.ts';
import { planCluster } from '../../src/controller/plan/plan-cluster.ts';
import { reconcile } from '../../src/controller/reconcile.ts';
import type { Declared } from '../../src/model/declared.ts';
import { type MachineId, perKind } from '../../src/model/ids.ts';
import { formatUtcTime, fromIsoTime, isoTime } from '../../src/model/iso-time.ts';
import type { Problem } from '../../src/model/problem.ts';
import type { StatusFile } from '../../src/model/status/status.ts';
import type { Call } from '../../src/providers/simulated/faults.ts';
import { createSimulatedProvider } from '../../src/providers/simulated/provider.ts';
import { noPaint } from '../../src/report/paint.ts';
import { createSimulatedController } from '../support/planner/simulated-controller.ts';

type SimulatedController = ReturnType<typeof createSimulatedController>;

const SILENCE: Problem = { kind: 'unreachable', what: 'the engine', detail: 'no answer' };
const NO_LEADER: Problem = { kind: 'no-leader', detail: 'no quorum' };
const GONE: Declared = {
  kind: 'absent',
  absence: { firstMissedAt: 1, settled: true, settlesAt: null, suspicion: null },
};

async function aReadyCluster(): Promise<SimulatedController> {
  const sim = createSimulatedController();
  sim.declare({ workers: { web: 2 } });
  await sim.keep();
  await sim.acts.deployService(sim.cluster, { name: 'hello', replicas: 2 });
  await sim.clock.step(60_000);
  await sim.pass();
  return sim;
}

/** From now on looks of this port are answered with `problem`; null: they succeed again. */
function blind(sim: SimulatedController, port: Call['port'], problem: Problem | null): void {
  const faulty = createSimulatedProvider({
    owner: 'me',
    clock: sim.clock,
    worlds: sim.worlds,
    random: seededRandom(2),
    failpoint: noFailpoint,
    faults: { before: (call) => (problem && call.port === port ? { kind: 'refuse', problem } : null) },
  });
  sim.ports.providers = perKind(() => faulty);
}

const seen = ({ status }: ReturnType<SimulatedController['status']>) => {
  const { pools, nodes, managers, swarm, servicesBelowStrength, pendingTasks } = status;
  return { pools, nodes, managers, swarm, servicesBelowStrength, pendingTasks };
};

describe('the status during a reconciliation', () => {
  /** Goes on with the pass for `ms`, and returns what people read then. The pass goes on. */
  async function readAfter(sim: SimulatedController, ms: number, plan = planCluster) {
    const passing = reconcile(sim.cluster, sim.ports, { plan, forecast: () => null });
    await sim.clock.step(ms);
    return { because: sim.status().status.because, passing };
  }
  const upgrade = { kind: 'remake-machine', machine: 'w1' as MachineId, why: 'its engine is old' } as const;
  const upgrading: typeof planCluster = (...ask) => ({ ...planCluster(...ask), asDeclared: false, batch: [upgrade] });
  /** Each step of this kind takes a minute. */
  function slow(sim: SimulatedController, answer: Result<void, Problem>): void {
    const { simulated } = sim.ports.providers;
    const upgradeInPlace = async () => {
      await sim.clock.sleep(60_000);
      return answer;
    };
    const infrastructure = { ...simulated.infrastructure, upgradeInPlace };
    sim.ports.providers = perKind(() => ({ ...simulated, infrastructure }));
  }

  it('reports the current step, not the previous state', async () => {
    const sim = await aReadyCluster();
    slow(sim, ok(undefined));
    const { because, passing } = await readAfter(sim, 5_000, upgrading);
    expect(because).toMatch(/^upgrading w1 in place; /);
    await sim.clock.step(60_000);
    await passing;
  });

  it('is still written at the end if the disk was full earlier', async () => {
    const sim = await aReadyCluster();
    slow(sim, ok(undefined));
    const { write } = sim.ports.statuses;
    const known: (string | undefined)[] = [];
    sim.ports.statuses.write = async (name, file, ...rest: unknown[]) => {
      known.push((rest[0] as StatusFile | null)?.status.because);
      if (known.length === 1) throw new Error('ENOSPC: no space left on device');
      return write(name, file);
    };
    const { passing } = await readAfter(sim, 60_000, upgrading);
    await passing;
    expect(known).toEqual(['everything is as declared.', 'everything is as declared.']);
  });

  it('keeps reporting why a step failed while skep retries it', async () => {
    const sim = await aReadyCluster();
    slow(sim, { ok: false, problem: SILENCE });
    const { passing } = await readAfter(sim, 60_000, upgrading);
    await passing;
    const failed = sim.status().status.because;
    expect(failed).toMatch(/^could not upgrade w1 in place: /);
    const again = await readAfter(sim, 30_000, upgrading);
    expect(again.because).toBe(failed);
    await sim.clock.step(60_000);
    await again.passing;
  });

  it('reports since when an observation has been waiting for a response', async () => {
    const sim = await aReadyCluster();
    const { simulated } = sim.ports.providers;
    const observe: typeof simulated.infrastructure.observe = async (...asked) => {
      await sim.clock.sleep(40_000);
      return simulated.infrastructure.observe(...asked);
    };
    sim.ports.providers = perKind(() => ({
      ...simulated,
      infrastructure: { ...simulated.infrastructure, observe },
    }));
    const since = formatUtcTime(sim.clock.now());
    const { because, passing } = await readAfter(sim, 15_000);
    expect(because).toBe(`everything is as declared; the observation that started at ${since} has not finished yet.`);
    await sim.clock.step(60_000);
    await passing;
    expect(sim.status().status.because).toBe('everything is as declared.');
  });
});

it('a local cluster without an engine shows a remediation, also in skep explain', async () => {
  const sim = createSimulatedController();
  sim.declare({ workers: { web: 1 }, spec: { provider: 'local' } });
  blind(sim, 'records', SILENCE);
  await sim.pass();
  expect(sim.status().status.because).toContain('to check Docker on this host: skep doctor');
  const explained = explainText(sim.status(), { now: sim.clock.now(), alive: true }, 200, noPaint).join('\n');
  expect(explained).toContain(
    'What you can do:\n  * check whether Docker is stopped or overloaded on this host: skep doctor',
  );
});

it('the status reports the cost of the machines, even when a later observation fails', async () => {
  const sim = await aReadyCluster();
  expect(sim.status().status.cost).toBeUndefined();
  const { simulated } = sim.ports.providers;
  const observe: typeof simulated.infrastructure.observe = async (...asked) => {
    const looked = await simulated.infrastructure.observe(...asked);
    if (!looked.ok) return looked;
    const machines = Object.fromEntries(looked.value.machines.map(({ id }) => [id, 5]));
    return ok({ ...looked.value, prices: { currency: 'EUR', sizeIn: 'type', sizes: {}, machines } });
  };
  sim.ports.providers = perKind(() => ({ ...simulated, infrastructure: { ...simulated.infrastructure, observe } }));
  await sim.pass();
  expect(sim.status().status.cost).toEqual({ perMonth: 15, currency: 'EUR' });
  blind(sim, 'infrastructure', SILENCE);
  await sim.pass();
  expect(sim.status().status.cost).toEqual({ perMonth: 15, currency: 'EUR' });
});

describe('the status after a failed observation', () => {
  it.each(['infrastructure', 'swarm'] as const)('shows the last known state and its age: %s', async (port) => {
    const sim = await aReadyCluster();
    const before = seen(sim.status());
    expect(before.pools.map(({ ready }) => ready)).toEqual([1, 2]);
    expect(sim.status().status.staleSince).toBeUndefined();
    blind(sim, port, SILENCE);
    await sim.pass();
    const since = isoTime(sim.clock.now());
    await sim.clock.step(60_000);
    await sim.pass();
    expect(seen(sim.status())).toEqual(before);
    expect(sim.status().status.staleSince).toBe(since);
    blind(sim, port, null);
    await sim.pass();
    expect(sim.status().status.staleSince).toBeUndefined();
  });

  it('omits manager reachability while there is no leader', async () => {
    const sim = await aReadyCluster();
    blind(sim, 'swarm', NO_LEADER);
    await sim.pass();
    const { managers, nodes } = sim.status().status;
    expect(managers).toBeNull();
    expect(nodes.map(({ role, state }) => [role, state])).toEqual([
      ['manager', 'unknown'],
      ['worker', 'ready'],
      ['worker', 'ready'],
    ]);
  });

  it('counts no tasks on a node that is gone, and keeps the other counts', async () => {
    const sim = await aReadyCluster();
    const { nodes, services } = sim.status().status;
    expect(services).toMatchObject([{ name: 'hello', running: 2 }]);
    const gone = nodes.find(({ tasks }) => tasks > 0);
    blind(sim, 'swarm', NO_LEADER);
    await sim.pass();
    expect(sim.status().status.services).toMatchObject([{ running: 2 }]);
    await sim.acts.removeMachine(sim.cluster, gone?.name as MachineId);
    await sim.pass();
    const { status } = sim.status();
    const left = { name: 'hello', running: 2 - (gone?.tasks ?? 0), declared: 2 };
    expect([status.services, status.servicesBelowStrength]).toMatchObject([[left], [left]]);
    expect(status.nodes.reduce((sum, { tasks }) => sum + tasks, 0)).toBe(left.running);
  });

  it('counts against the current spec', async () => {
    const sim = await aReadyCluster();
    sim.declare({ workers: { web: 5 } });
    blind(sim, 'infrastructure', SILENCE);
    await sim.pass();
    expect(sim.status().status.pools[1]).toMatchObject({ name: 'web', declared: 5, ready: 2 });
  });

  it('keeps the provider and source, even without a spec and with an unreachable record', async () => {
    const sim = await aReadyCluster();
    const { status } = sim.status();
    sim.say(GONE);
    blind(sim, 'records', SILENCE);
    await sim.pass();
    const after = sim.status();
    expect(after.status).toMatchObject({ provider: 'simulated', simulated: true, source: status.source });
    expect(after.status.observedSpecHash).toBe(status.observedSpecHash);
    expect(seen(after)).toEqual(seen({ ...after, status }));
  });

  it('shows when the backoff ends', async () => {
    const sim = await aReadyCluster();
    blind(sim, 'infrastructure', SILENCE);
    expect(await sim.pass()).toMatchObject({ failed: true, nextMs: null });
    const { because, nextLookAt } = sim.status().status;
    expect(because).toContain(`next check at ${formatUtcTime(fromIsoTime(nextLookAt ?? ''))}.`);
    expect(fromIsoTime(nextLookAt ?? '') - sim.clock.now()).toBe(sim.ports.retryMs);
  });
});

it('the status reports manual changes on an otherwise converged cluster, with a remediation that runs as printed', async () => {
  const sim = await aReadyCluster();
  const worker = (await sim.world()).machines.find(({ pool }) => pool === 'web')?.id as MachineId;
  await sim.acts.drainByHand(sim.cluster, worker);
  await sim.pass();
  const { because, drift } = sim.status().status;
  expect(because).toContain(`node ${worker} has drifted: availability was manually set to drain`);
  expect(drift[0]?.answer).toContain(`skep docker ${sim.cluster} -- node update --availability active ${worker}`);
});

it('the status stays the same across observations while a machine boots', async () => {
  const sim = createSimulatedController();
  sim.declare({ workers: { web: 1 } });
  const said: string[] = [];
  while (new Set(said).size === said.length) {
    const { nextMs } = await sim.pass();
    said.push(sim.status().status.because);
    await sim.clock.step(nextMs ?? 1_000);
  }
  expect(said.at(-1)).toMatch(/ is booting.*; in progress since [^;]+UTC\.$/);
});

describe('metadata.generation', () => {
  it('never decreases, even when a rejected spec is reverted', async () => {
    const sim = await aReadyCluster();
    const seenSoFar: number[] = [];
    for (const options of [
      { workers: { web: 2 }, spec: { swarm: { subnetSize: 25 } } },
      { workers: { web: 2 } },
      { workers: { web: 3 } },
    ]) {
      sim.declare(options);
      await sim.pass();
      seenSoFar.push(sim.status().metadata.generation);
    }
    expect(seenSoFar).toEqual([...seenSoFar].sort((a, b) => a - b));
    expect(seenSoFar[0]).toBe(2);
    await sim.keep();
    const { metadata, status } = sim.status();
    expect(status.observedGeneration).toBe(metadata.generation);
  });
});
