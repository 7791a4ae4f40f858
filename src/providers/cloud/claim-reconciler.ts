import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import { ok } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { CloudBlock } from '../../model/cluster-spec/cloud-schema.ts';
import { type AsyncResult, refused } from '../../model/problem.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { ClusterRef } from '../refs.ts';
import type { ClaimStore } from './claim-store.ts';
import type { Cloud } from './cloud.ts';
import { isDeletionSettled } from './machine-claim.ts';
import { nameTakenInAccount } from './machines.ts';
import type { Observe } from './observe.ts';
import { deletable, type TrackedMachine, updatedClaims } from './track-machines.ts';
import type { Tracker } from './tracker.ts';

/** How long a reconciliation waits for pending deletions before the next observation. */
const DELETION_WAIT_MS = 5_000;

export interface ClaimReconcilerOptions {
  readonly cloud: Cloud;
  readonly tracker: Tracker;
  readonly claimStore: ClaimStore;
  readonly observer: Pick<Observe, 'isGone' | 'isStaying'>;
  readonly clock: Clock;
  readonly failpoint: Failpoint;
}

/** Persists which machines the cloud created, and deletes leftover ones. */
export function createClaimReconciler(options: ClaimReconcilerOptions): Pick<Infrastructure, 'ensure' | 'destroy'> {
  const { cloud, tracker, claimStore, observer: last, clock, failpoint } = options;

  async function discardAll(ref: ClusterRef, machines: readonly Parameters<Tracker['discard']>[1][]): AsyncResult {
    const results = await Promise.all(machines.map((machine) => tracker.discard(ref, machine)));
    return results.find((result) => !result.ok) ?? ok(undefined);
  }

  async function ensure(ref: ClusterRef, signal: AbortSignal): AsyncResult {
    const { cluster } = ref;
    const observed = await tracker.read(ref, signal, true);
    if (!observed.ok) return observed;
    const { tracked, listing, stored } = observed.value;
    const [other] = tracked.others;
    if (stored === null && other !== undefined && tracked.machines.length === 0)
      return refused(nameTakenInAccount(cluster, other), 'spec.cloud');
    const discarded = tracked.doubt === null ? await discardAll(ref, tracked.duplicates) : ok(undefined);
    failpoint('ensure-infrastructure:during');
    const observation = {
      tracked,
      account: listing.account,
      isGone: (tracked: TrackedMachine) => last.isGone(cluster, tracked),
      isStaying: (tracked: TrackedMachine) => last.isStaying(cluster, tracked),
    };
    await claimStore.change(cluster, (current) => updatedClaims(current, observation, clock.now()));
    return discarded;
  }

  async function destroy(ref: ClusterRef, signal: AbortSignal): AsyncResult {
    const { cluster, spec } = ref;
    const observed = await tracker.read(ref, signal, true);
    if (!observed.ok) return observed;
    const { tracked, stored } = observed.value;
    if (tracked.doubt !== null) return refused(tracked.doubt, 'spec.cloud');
    const { machines, listedCount, undeleted } = tracked;
    const surplus = [...tracked.duplicates, ...tracked.impostors];
    const discarded = await discardAll(ref, [...surplus, ...machines.flatMap((machine) => deletable(machine) ?? [])]);
    if (!discarded.ok) return discarded;
    // A cloud may accept a deletion and then fail. A machine that is still being deleted may also be attached to a
    // network that is deleted next.
    const isLeaving =
      undeleted.length > 0 || listedCount > surplus.length + machines.filter(({ listed }) => listed).length;
    const mayAppear = stored?.claims.some((claim) => claim.isGoing && !isDeletionSettled(claim, clock.now()));
    if (isLeaving || mayAppear) await clock.sleep(DELETION_WAIT_MS, signal);
    if (isLeaving || mayAppear || stored === null) return ok(undefined);
    const block = spec.spec.cloud as CloudBlock;
    const result = await cloud.mutate(block, { do: 'end', cluster });
    if (!result.ok) return result;
    await claimStore.change(cluster, () => null);
    return ok(undefined);
  }

  const withStoreErrors = async (ref: ClusterRef, signal: AbortSignal, work: () => AsyncResult): AsyncResult => {
    const result = await tryEngineCall(`the persisted machine state of ${ref.cluster}`, signal, work);
    return result.ok ? result.value : result;
  };
  return {
    ensure: (ref, _, signal) => withStoreErrors(ref, signal, () => ensure(ref, signal)),
    destroy: (ref, signal) => withStoreErrors(ref, signal, () => destroy(ref, signal)),
  };
}
