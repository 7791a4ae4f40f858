import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { type CloudBlock, choicesOf } from '../../model/cluster-spec/cloud-schema.ts';
import { SKEP } from '../../model/commands.ts';
import { expand } from '../../model/desired.ts';
import { commandStep, type Diagnosis, diagnosed } from '../../model/diagnosis.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import { type AsyncResult, type Problem, refused } from '../../model/problem.ts';
import type { MachineRequest } from '../../model/step.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { ClusterRef } from '../refs.ts';
import type { EnsureEngine } from '../remote/engine/ensure-engine.ts';
import { unlessAborted } from '../remote/ssh/unless-aborted.ts';
import {
  type ClaimStore,
  withClaims,
  withDeleting,
  withEmptySince,
  withId,
  withoutClaim,
  withRetryTime,
  withZone,
} from './claim-store.ts';
import type { Cloud } from './cloud.ts';
import { newHostKey } from './host-key.ts';
import { isDeletionSettled, type MachineClaim } from './machine-claim.ts';
import { tagsFor } from './tags.ts';
import { deletable, type TrackedMachine } from './track-machines.ts';
import type { MachineOperation, Tracker } from './tracker.ts';
import { userDataOf } from './user-data.ts';

/** How long a reconciliation waits for the cloud. A later observation picks up the result. */
const MAX_WAIT_MS = 5_000;
/** Headroom above the pools' maximum: one machine that is being replaced, and one that is partially created. */
const EXTRA_MACHINES = 2;

export interface CloudMachinesOptions {
  readonly owner: string;
  readonly cloud: Cloud;
  readonly tracker: Tracker;
  readonly claimStore: ClaimStore;
  /** The public keys with which skep logs in. */
  readonly loginKeys: (ref: ClusterRef, signal: AbortSignal) => Promise<Result<readonly string[], Problem>>;
  /** Starts an engine that skep stopped. */
  readonly startEngine: Infrastructure['startMachine'];
  /** Installs the engine that the spec declares, if the image has none or a different version. */
  readonly ensureEngine: EnsureEngine;
  readonly isEngineOff: (cluster: ClusterName, machine: MachineId, signal: AbortSignal) => Promise<boolean>;
  readonly clock: Clock;
  readonly failpoint: Failpoint;
  /** Aborts on shutdown. */
  readonly closed: AbortSignal;
}

const FIELD = 'spec.cloud';
/**
 * A cloud may accept a start and leave the machine off, as during the outage of a zone. Each finished request triggers a
 * reconciliation, so a recovery would repeat it without a pause.
 */
const START_LIMIT = { count: 3, withinMs: 10_000 };

interface MachineInListing extends TrackedMachine {
  /** Machines absent from the listing that contains this one. */
  readonly missing: readonly MachineId[];
  /** The account of that listing. Null if the machine is unlisted or the account is not reported. */
  readonly account: string | null;
}
type Machines = Pick<Infrastructure, 'resize' | 'startMachine' | 'removeMachine'>;

/** Creates, starts and deletes machines. Each claim is persisted before the request is sent to the cloud. */
export function createMachines(options: CloudMachinesOptions): Machines {
  const { owner, cloud, tracker, claimStore, loginKeys, startEngine, ensureEngine, isEngineOff } = options;
  const { clock, failpoint, closed } = options;

  /**
   * Requests that failed after their reconciliation stopped waiting. The next one gets the error, and still retries the
   * request.
   */
  const failedLate = new Map<string, Result<void, Problem>>();
  let recentStarts: readonly { readonly id: string; readonly at: number }[] = [];

  async function runOperation(
    ref: ClusterRef,
    name: MachineId,
    operation: MachineOperation,
    work: () => AsyncResult,
    signal: AbortSignal,
  ): AsyncResult {
    const key = `${ref.cluster}/${name}/${operation}`;
    const lateFailure = failedLate.get(key);
    failedLate.delete(key);
    const running = tracker.runExclusive(ref.cluster, name, operation, work);
    const recordFailure = (result: Result<void, Problem>): void => void (result.ok || failedLate.set(key, result));
    running.then(recordFailure, () => {}); // the caller gets the error
    if (lateFailure) return lateFailure;
    const result = await waitBriefly(running, signal);
    if (!result.ok) failedLate.delete(key);
    return result;
  }

  /** Resolves as successful after a short wait if the cloud takes longer. */
  async function waitBriefly(work: AsyncResult, signal: AbortSignal): AsyncResult {
    const timer = new AbortController();
    const timeout = clock.sleep(MAX_WAIT_MS, timer.signal).then(() => ok(undefined));
    timeout.catch(() => {}); // aborted when the work finishes
    try {
      return await unlessAborted(Promise.race([work, timeout]), signal);
    } finally {
      timer.abort(new Error('it exited'));
    }
  }

  /** Creates a machine. If there is no capacity, falls back to the pool's other machine types and zones. */
  async function createMachine(
    ref: ClusterRef,
    { name, pool, zone, hash }: MachineClaim,
    signal: AbortSignal,
  ): AsyncResult {
    const { cluster, spec } = ref;
    const block = spec.spec.cloud as CloudBlock;
    const authorizedKeys = await loginKeys(ref, signal);
    if (!authorizedKeys.ok) return authorizedKeys;
    const create = async (): AsyncResult => {
      const zones = [zone, ...zonesOf(ref, pool).filter((other) => other !== zone)];
      // Try other types in the same zone first, because pools are spread across zones to survive a zone failure.
      const candidates = zones.flatMap((candidateZone) =>
        choicesOf(block, pool).map((settings) => ({ at: candidateZone, settings })),
      );
      const capacityErrors = new Set<string>();
      const claimZone = (next: string) => claimStore.change(cluster, (stored) => withZone(stored, name, next));
      for (const { at, settings } of candidates) {
        // The node may join, and get the label of its zone, before the cloud lists it.
        if (at !== zone) await claimZone(at);
        const key = newHostKey();
        const userData = userDataOf({
          name,
          authorizedKeys: authorizedKeys.value,
          hostKey: key.privateKey,
          engineConfig: spec.spec.engine.config,
        });
        const tags = tagsFor(owner, cluster, { pool, zone: at, hash }, key.tag);
        const machine = { name, zone: at || null, userData, tags };
        const result = await cloud.mutate(block, { do: 'create', machine }, settings);
        if (result.ok) {
          const { id } = result.value;
          if (id !== null) await claimStore.change(cluster, (stored) => withId(stored, name, id));
          return ok(undefined);
        }
        if (result.problem.kind !== 'no-capacity') return result;
        capacityErrors.add(result.problem.what);
      }
      // The next attempt starts in the preferred zone again.
      if (zones.length > 1) await claimZone(zone);
      return fail({ kind: 'no-capacity', what: [...capacityErrors].join('; ') });
    };
    return runOperation(ref, name, 'create', create, signal);
  }

  /**
   * Returns a problem if creating `count` machines would exceed the limit, or null.
   *
   * @param leaving the number of machines in pools that were removed from the spec, which remain until their
   *   replacements exist
   */
  function limitProblem({ spec }: ClusterRef, count: number, existing: number, leaving: number): Problem | null {
    const limit = spec.spec.cloud?.limit ?? peakMachineCount(spec) + EXTRA_MACHINES + leaving;
    if (existing + count <= limit) return null;
    const detail = `${existing} machines exist, and spec.cloud.limit allows ${limit}`;
    return { kind: 'no-capacity', what: detail };
  }

  async function resize(ref: ClusterRef, requests: readonly MachineRequest[], signal: AbortSignal): AsyncResult {
    const { cluster } = ref;
    const observed = await tracker.read(ref, signal, true);
    if (!observed.ok) return observed;
    const { machines, doubt, others, listedCount } = observed.value.tracked;
    const [other] = others;
    if (doubt !== null) return refused(doubt, FIELD);
    if (other !== undefined && machines.length === 0) return refused(nameTakenInAccount(cluster, other), FIELD);
    const existing = new Set(machines.filter(({ listed }) => listed).map((tracked) => tracked.claim.name));
    const missing = requests.filter(({ id }) => !existing.has(id));
    if (missing.some(({ address }) => address !== undefined))
      return refused('machine addresses are assigned by the cloud provider');
    const names = new Set(missing.map(({ id }) => id));
    // A stale listing may not include all of them yet.
    const awaited = machines.filter(({ listed, claim }) => listed === null && !names.has(claim.name)).length;
    const pools = new Set(poolsOf(ref.spec).map(({ name }) => name));
    const leaving = machines.filter(({ claim }) => !pools.has(claim.pool)).length;
    const problem = limitProblem(ref, missing.length, listedCount + awaited, leaving);
    if (problem) return fail(problem);
    const at = clock.now();
    const claims = missing.map(({ id, pool, zone, hash }): MachineClaim => ({ name: id, pool, zone, hash, at }));
    if (claims.length > 0) await claimStore.change(cluster, (stored) => withClaims(stored, claims));
    failpoint('grow-pool:during');
    const results = await Promise.all(claims.map((claim) => createMachine(ref, claim, signal)));
    // The previous machine with this name is being deleted, and a stale listing would not show the new one yet.
    const isReplaced = observed.value.stored?.claims.some(({ name, isGoing }) => isGoing && names.has(name));
    if (isReplaced) await clock.sleep(MAX_WAIT_MS, signal);
    return results.find((result) => !result.ok) ?? ok(undefined);
  }

  async function start(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult {
    const found = await find(ref, machine);
    if (!found.ok) return found;
    if (found.value === null) return fail({ kind: 'gone', what: machine });
    const { listed, claim: known } = found.value;
    if (listed === null && known.id === undefined) {
      await claimStore.change(ref.cluster, (stored) => withRetryTime(stored, machine, clock.now()));
      return createMachine(ref, known, signal);
    }
    if (listed?.state !== 'stopped' && listed?.state !== 'failed') {
      if (await isEngineOff(ref.cluster, machine, signal)) return startEngine(ref, machine, signal);
      if (listed === null) return fail({ kind: 'gone', what: machine });
      const install = (): AsyncResult => ensureEngine(ref.cluster, ref.spec, machine, closed);
      return runOperation(ref, machine, 'install', install, signal);
    }
    failpoint('start-machine:during');
    const block = ref.spec.spec.cloud as CloudBlock;
    const { id, name } = listed;
    recentStarts = recentStarts.filter(({ at }) => clock.monotonic() - at < START_LIMIT.withinMs);
    if (recentStarts.filter((recent) => recent.id === id).length >= START_LIMIT.count)
      return fail({ kind: 'throttled', retryAfterMs: START_LIMIT.withinMs, what: `the cloud has not started ${name}` });
    recentStarts = [...recentStarts, { id, at: clock.monotonic() }];
    const work = async (): AsyncResult => {
      const result = await cloud.mutate(block, { do: 'start', machine: { id, name } });
      return result.ok ? ok(undefined) : result;
    };
    return runOperation(ref, machine, 'start', work, signal);
  }

  async function remove(ref: ClusterRef, machine: MachineId, signal: AbortSignal): AsyncResult {
    const { cluster } = ref;
    signal.throwIfAborted();
    const run = async (): AsyncResult => {
      const found = await find(ref, machine);
      if (!found.ok || found.value === null) return found.ok ? ok(undefined) : found;
      const { claim, missing, account } = found.value;
      const target = deletable(found.value);
      await claimStore.change(cluster, (stored) => withDeleting(stored, machine, missing, account));
      const deleted = target === null ? ok(undefined) : await tracker.discard(ref, target);
      failpoint('remove-machine:during');
      // Retain the claim while the machine may still appear, because nothing else tracks it.
      if (deleted.ok && isDeletionSettled({ ...claim, isGoing: true }, clock.now()))
        await claimStore.change(cluster, (stored) => withoutClaim(stored, machine));
      return deleted;
    };
    return runOperation(ref, machine, 'delete', run, signal);
  }

  async function find(ref: ClusterRef, machine: MachineId): Promise<Result<MachineInListing | null, Problem>> {
    const observed = await tracker.read(ref, closed, true);
    if (!observed.ok) return observed;
    const { machines, doubt } = observed.value.tracked;
    if (doubt !== null) {
      await claimStore.change(ref.cluster, (stored) => withEmptySince(stored, clock.now()));
      return refused(doubt, FIELD);
    }
    const found = machines.find((tracked) => tracked.claim.name === machine);
    if (!found) return ok(null);
    if (found.listed === null) return ok({ ...found, missing: [], account: null });
    const missing = machines.flatMap(({ listed, claim }) => (listed ? [] : claim.name));
    return ok({ ...found, missing, account: observed.value.listing.account });
  }

  /** Reports a failure to read or write the claims as an ordinary problem. */
  const withStoreErrors = async (cluster: ClusterName, signal: AbortSignal, work: () => AsyncResult): AsyncResult => {
    const result = await tryEngineCall(`the persisted machine state of ${cluster}`, signal, work);
    return result.ok ? result.value : result;
  };

  return {
    resize: (ref, { machines }, signal) => withStoreErrors(ref.cluster, signal, () => resize(ref, machines, signal)),
    startMachine: (ref, machine, signal) => withStoreErrors(ref.cluster, signal, () => start(ref, machine, signal)),
    removeMachine: (ref, machine, signal) => withStoreErrors(ref.cluster, signal, () => remove(ref, machine, signal)),
  };
}

const poolsOf = (spec: ClusterRef['spec']) => expand(spec, { path: '', line: 1, commit: null }).pools;

const zonesOf = ({ spec }: ClusterRef, name: string): readonly string[] =>
  poolsOf(spec).find((pool) => pool.name === name)?.zones ?? [];

/** The cluster's maximum number of machines while all its pools are being rolled out. */
const peakMachineCount = (spec: ClusterRef['spec']): number =>
  poolsOf(spec).reduce((sum, { count, range, rollout }) => sum + (range?.max ?? count) + rollout.maxSurge, 0);

export const nameTakenInAccount = (cluster: ClusterName, owner: string): Diagnosis =>
  diagnosed(
    `${owner} already has machines for a cluster named ${cluster} in this account`,
    commandStep('continue with ', SKEP.runAs(owner), ', or choose another name'),
  );
