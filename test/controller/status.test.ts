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
import { createKeeper } from '../support/planner/keeper.ts';

type Keeper = ReturnType<typeof createKeeper>;

const SILENCE: Problem = { kind: 'unreachable', what: 'the engine', detail: 'no answer' };
const NO_LEADER: Problem = { kind: 'no-leader', detail: 'no quorum' };
const GONE: Declared = {
  kind: 'absent',
  absence: { firstMissedAt: 1, settled: true, settlesAt: null, suspicion: null },
};

async function aReadyCluster(): Promise<Keeper> {
  const keeper = createKeeper();
  keeper.declare({ workers: { web: 2 } });
  await keeper.keep();
  await keeper.acts.deployService(keeper.cluster, { name: 'hello', replicas: 2 });
  await keeper.clock.step(60_000);
  await keeper.pass();
  return keeper;
}

/** From now on looks of this port are answered with `problem`; null: they succeed again. */
function blind(keeper: Keeper, port: Call['port'], problem: Problem | null): void {
  const faulty = createSimulatedProvider({
    owner: 'me',
    clock: keeper.clock,
    worlds: keeper.worlds,
    random: seededRandom(2),
    failpoint: noFailpoint,
    faults: { before: (call) => (problem && call.port === port ? { kind: 'refuse', problem } : null) },
  });
  keeper.ports.providers = perKind(() => faulty);
}

const seen = ({ status }: ReturnType<Keeper['status']>) => {
  const { pools, nodes, managers, swarm, servicesBelowStrength, pendingTasks } = status;
  return { pools, nodes, managers, swarm, servicesBelowStrength, pendingTasks };
};

describe('the status during a reconciliation', () => {
  /** Goes on with the pass for `ms`, and returns what people read then. The pass goes on. */
  async function readAfter(keeper: Keeper, ms: number, plan = planCluster) {
    const passing = reconcile(keeper.cluster, keeper.ports, { plan, forecast: () => null });
    await keeper.clock.step(ms);
    return { because: keeper.status().status.because, passing };
  }
  const upgrade = { kind: 'remake-machine', machine: 'w1' as MachineId, why: 'its engine is old' } as const;
  const upgrading: typeof planCluster = (...ask) => ({ ...planCluster(...ask), asDeclared: false, batch: [upgrade] });
  /** Each step of this kind takes a minute. */
  function slow(keeper: Keeper, answer: Result<void, Problem>): void {
    const { simulated } = keeper.ports.providers;
    const upgradeInPlace = async () => {
      await keeper.clock.sleep(60_000);
      return answer;
    };
    const infrastructure = { ...simulated.infrastructure, upgradeInPlace };
    keeper.ports.providers = perKind(() => ({ ...simulated, infrastructure }));
  }

  it('reports the current step, not the previous state', async () => {
    const keeper = await aReadyCluster();
    slow(keeper, ok(undefined));
    const { because, passing } = await readAfter(keeper, 5_000, upgrading);
    expect(because).toMatch(/^upgrades w1 in place; /);
    await keeper.clock.step(60_000);
    await passing;
  });

  it('is still written at the end if the disk was full earlier', async () => {
    const keeper = await aReadyCluster();
    slow(keeper, ok(undefined));
    const { write } = keeper.ports.statuses;
    const known: (string | undefined)[] = [];
    keeper.ports.statuses.write = async (name, file, ...rest: unknown[]) => {
      known.push((rest[0] as StatusFile | null)?.status.because);
      if (known.length === 1) throw new Error('ENOSPC: no space left on device');
      return write(name, file);
    };
    const { passing } = await readAfter(keeper, 60_000, upgrading);
    await passing;
    expect(known).toEqual(['everything is as declared.', 'everything is as declared.']);
  });

  it('keeps reporting why a step failed while skep retries it', async () => {
    const keeper = await aReadyCluster();
    slow(keeper, { ok: false, problem: SILENCE });
    const { passing } = await readAfter(keeper, 60_000, upgrading);
    await passing;
    const failed = keeper.status().status.because;
    expect(failed).toMatch(/^could not upgrade w1 in place: /);
    const again = await readAfter(keeper, 30_000, upgrading);
    expect(again.because).toBe(failed);
    await keeper.clock.step(60_000);
    await again.passing;
  });

  it('reports since when an observation has been waiting for a response', async () => {
    const keeper = await aReadyCluster();
    const { simulated } = keeper.ports.providers;
    const observe: typeof simulated.infrastructure.observe = async (...asked) => {
      await keeper.clock.sleep(40_000);
      return simulated.infrastructure.observe(...asked);
    };
    keeper.ports.providers = perKind(() => ({
      ...simulated,
      infrastructure: { ...simulated.infrastructure, observe },
    }));
    const since = formatUtcTime(keeper.clock.now());
    const { because, passing } = await readAfter(keeper, 15_000);
    expect(because).toBe(`everything is as declared; the observation that started at ${since} has not finished yet.`);
    await keeper.clock.step(60_000);
    await passing;
    expect(keeper.status().status.because).toBe('everything is as declared.');
  });
});

it('a local cluster without an engine shows a remediation, also in skep explain', async () => {
  const keeper = createKeeper();
  keeper.declare({ workers: { web: 1 }, spec: { provider: 'local' } });
  blind(keeper, 'records', SILENCE);
  await keeper.pass();
  expect(keeper.status().status.because).toContain('to check Docker on this host: skep doctor');
  const explained = explainText(keeper.status(), { now: keeper.clock.now(), alive: true }, 200, noPaint).join('\n');
  expect(explained).toContain(
    'What you can do:\n  * check whether Docker is stopped or overloaded on this host: skep doctor',
  );
});

it('the status reports the cost of the machines, even when a later observation fails', async () => {
  const keeper = await aReadyCluster();
  expect(keeper.status().status.cost).toBeUndefined();
  const { simulated } = keeper.ports.providers;
  const observe: typeof simulated.infrastructure.observe = async (...asked) => {
    const looked = await simulated.infrastructure.observe(...asked);
    if (!looked.ok) return looked;
    const machines = Object.fromEntries(looked.value.machines.map(({ id }) => [id, 5]));
    return ok({ ...looked.value, prices: { currency: 'EUR', sizeIn: 'type', sizes: {}, machines } });
  };
  keeper.ports.providers = perKind(() => ({ ...simulated, infrastructure: { ...simulated.infrastructure, observe } }));
  await keeper.pass();
  expect(keeper.status().status.cost).toEqual({ perMonth: 15, currency: 'EUR' });
  blind(keeper, 'infrastructure', SILENCE);
  await keeper.pass();
  expect(keeper.status().status.cost).toEqual({ perMonth: 15, currency: 'EUR' });
});

describe('the status after a failed observation', () => {
  it.each(['infrastructure', 'swarm'] as const)('shows the last known state and its age: %s', async (port) => {
    const keeper = await aReadyCluster();
    const before = seen(keeper.status());
    expect(before.pools.map(({ ready }) => ready)).toEqual([1, 2]);
    expect(keeper.status().status.staleSince).toBeUndefined();
    blind(keeper, port, SILENCE);
    await keeper.pass();
    const since = isoTime(keeper.clock.now());
    await keeper.clock.step(60_000);
    await keeper.pass();
    expect(seen(keeper.status())).toEqual(before);
    expect(keeper.status().status.staleSince).toBe(since);
    blind(keeper, port, null);
    await keeper.pass();
    expect(keeper.status().status.staleSince).toBeUndefined();
  });

  it('omits manager reachability while there is no leader', async () => {
    const keeper = await aReadyCluster();
    blind(keeper, 'swarm', NO_LEADER);
    await keeper.pass();
    const { managers, nodes } = keeper.status().status;
    expect(managers).toBeNull();
    expect(nodes.map(({ role, state }) => [role, state])).toEqual([
      ['manager', 'unknown'],
      ['worker', 'ready'],
      ['worker', 'ready'],
    ]);
  });

  it('counts no tasks on a node that is gone, and keeps the other counts', async () => {
    const keeper = await aReadyCluster();
    const { nodes, services } = keeper.status().status;
    expect(services).toMatchObject([{ name: 'hello', running: 2 }]);
    const gone = nodes.find(({ tasks }) => tasks > 0);
    blind(keeper, 'swarm', NO_LEADER);
    await keeper.pass();
    expect(keeper.status().status.services).toMatchObject([{ running: 2 }]);
    await keeper.acts.removeMachine(keeper.cluster, gone?.name as MachineId);
    await keeper.pass();
    const { status } = keeper.status();
    const left = { name: 'hello', running: 2 - (gone?.tasks ?? 0), declared: 2 };
    expect([status.services, status.servicesBelowStrength]).toMatchObject([[left], [left]]);
    expect(status.nodes.reduce((sum, { tasks }) => sum + tasks, 0)).toBe(left.running);
  });

  it('counts against the current spec', async () => {
    const keeper = await aReadyCluster();
    keeper.declare({ workers: { web: 5 } });
    blind(keeper, 'infrastructure', SILENCE);
    await keeper.pass();
    expect(keeper.status().status.pools[1]).toMatchObject({ name: 'web', declared: 5, ready: 2 });
  });

  it('keeps the provider and source, even without a spec and with an unreachable record', async () => {
    const keeper = await aReadyCluster();
    const { status } = keeper.status();
    keeper.say(GONE);
    blind(keeper, 'records', SILENCE);
    await keeper.pass();
    const after = keeper.status();
    expect(after.status).toMatchObject({ provider: 'simulated', simulated: true, source: status.source });
    expect(after.status.observedSpecHash).toBe(status.observedSpecHash);
    expect(seen(after)).toEqual(seen({ ...after, status }));
  });

  it('shows when the backoff ends', async () => {
    const keeper = await aReadyCluster();
    blind(keeper, 'infrastructure', SILENCE);
    expect(await keeper.pass()).toMatchObject({ failed: true, nextMs: null });
    const { because, nextLookAt } = keeper.status().status;
    expect(because).toContain(`next check at ${formatUtcTime(fromIsoTime(nextLookAt ?? ''))}.`);
    expect(fromIsoTime(nextLookAt ?? '') - keeper.clock.now()).toBe(keeper.ports.retryMs);
  });
});

it('the status reports manual changes on an otherwise converged cluster, with a remediation that runs as printed', async () => {
  const keeper = await aReadyCluster();
  const worker = (await keeper.world()).machines.find(({ pool }) => pool === 'web')?.id as MachineId;
  await keeper.acts.drainByHand(keeper.cluster, worker);
  await keeper.pass();
  const { because, drift } = keeper.status().status;
  expect(because).toContain(`node ${worker} has drifted: availability was manually set to drain`);
  expect(drift[0]?.answer).toContain(`skep docker ${keeper.cluster} -- node update --availability active ${worker}`);
});

it('the status stays the same across observations while a machine boots', async () => {
  const keeper = createKeeper();
  keeper.declare({ workers: { web: 1 } });
  const said: string[] = [];
  while (new Set(said).size === said.length) {
    const { nextMs } = await keeper.pass();
    said.push(keeper.status().status.because);
    await keeper.clock.step(nextMs ?? 1_000);
  }
  expect(said.at(-1)).toMatch(/ is booting.*; next check in a moment\.$/);
});

describe('metadata.generation', () => {
  it('never decreases, even when a rejected spec is reverted', async () => {
    const keeper = await aReadyCluster();
    const seenSoFar: number[] = [];
    for (const options of [
      { workers: { web: 2 }, spec: { swarm: { subnetSize: 25 } } },
      { workers: { web: 2 } },
      { workers: { web: 3 } },
    ]) {
      keeper.declare(options);
      await keeper.pass();
      seenSoFar.push(keeper.status().metadata.generation);
    }
    expect(seenSoFar).toEqual([...seenSoFar].sort((a, b) => a - b));
    expect(seenSoFar[0]).toBe(2);
    await keeper.keep();
    const { metadata, status } = keeper.status();
    expect(status.observedGeneration).toBe(metadata.generation);
  });
});
