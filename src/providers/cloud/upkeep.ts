import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import { ok } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { CloudBlock } from '../../model/cluster-spec/cloud-schema.ts';
import { type Answer, refused } from '../../model/problem.ts';
import type { ClusterRef, Infrastructure } from '../provider.ts';
import type { ClaimStore } from './claim-store.ts';
import type { Cloud } from './cloud.ts';
import { isDeletionSettled } from './machine-claim.ts';
import { otherOwnerMessage } from './machines.ts';
import type { Observe } from './observe.ts';
import { deletable, type TrackedMachine, updatedClaims } from './track-machines.ts';
import type { Tracker } from './tracker.ts';

/** How long a reconciliation waits for pending deletions before the next observation. */
const DELETION_WAIT_MS = 5_000;

export interface UpkeepOptions {
  readonly cloud: Cloud;
  readonly tracker: Tracker;
  readonly claimStore: ClaimStore;
  readonly seen: Pick<Observe, 'isGone' | 'isStaying'>;
  readonly clock: Clock;
  readonly failpoint: Failpoint;
}

/** Persists which machines the cloud created, and deletes leftover ones. */
export function createUpkeep(options: UpkeepOptions): Pick<Infrastructure, 'ensure' | 'destroy'> {
  const { cloud, tracker, claimStore, seen: last, clock, failpoint } = options;

  async function discardAll(ref: ClusterRef, machines: readonly Parameters<Tracker['discard']>[1][]): Answer {
    const done = await Promise.all(machines.map((machine) => tracker.discard(ref, machine)));
    return done.find((each) => !each.ok) ?? ok(undefined);
  }

  async function ensure(ref: ClusterRef, signal: AbortSignal): Answer {
    const { cluster } = ref;
    const seen = await tracker.look(ref, signal, true);
    if (!seen.ok) return seen;
    const { tracked, listing, stored } = seen.value;
    const [other] = tracked.others;
    if (stored === null && other !== undefined && tracked.machines.length === 0)
      return refused(otherOwnerMessage(cluster, other), 'spec.cloud');
    const discarded = tracked.doubt === null ? await discardAll(ref, tracked.duplicates) : ok(undefined);
    failpoint('ensure-carriers:during');
    const found = {
      tracked,
      account: listing.account,
      isGone: (tracked: TrackedMachine) => last.isGone(cluster, tracked),
      isStaying: (tracked: TrackedMachine) => last.isStaying(cluster, tracked),
    };
    await claimStore.change(cluster, (now) => updatedClaims(now, found, clock.now()));
    return discarded;
  }

  async function destroy(ref: ClusterRef, signal: AbortSignal): Answer {
    const { cluster, spec } = ref;
    const seen = await tracker.look(ref, signal, true);
    if (!seen.ok) return seen;
    const { tracked, stored } = seen.value;
    if (tracked.doubt !== null) return refused(tracked.doubt, 'spec.cloud');
    const { machines, listedCount, undeleted } = tracked;
    const surplus = [...tracked.duplicates, ...tracked.impostors];
    const discarded = await discardAll(ref, [...surplus, ...machines.flatMap((each) => deletable(each) ?? [])]);
    if (!discarded.ok) return discarded;
    // A cloud may accept a deletion and then fail. A machine that is still being deleted may also be attached to a
    // network that is deleted next.
    const isLeaving =
      undeleted.length > 0 || listedCount > surplus.length + machines.filter(({ listed }) => listed).length;
    const mayCome = stored?.claims.some((claim) => claim.isGoing && !isDeletionSettled(claim, clock.now()));
    if (isLeaving || mayCome) await clock.sleep(DELETION_WAIT_MS, signal);
    if (isLeaving || mayCome || stored === null) return ok(undefined);
    const block = spec.spec.cloud as CloudBlock;
    const ended = await cloud.act(block, { do: 'end', cluster });
    if (!ended.ok) return ended;
    await claimStore.change(cluster, () => null);
    return ok(undefined);
  }

  const noted = async (ref: ClusterRef, signal: AbortSignal, act: () => Answer): Answer => {
    const done = await tryEngineCall(`the persisted machine state of ${ref.cluster}`, signal, act);
    return done.ok ? done.value : done;
  };
  return {
    ensure: (ref, _, signal) => noted(ref, signal, () => ensure(ref, signal)),
    destroy: (ref, signal) => noted(ref, signal, () => destroy(ref, signal)),
  };
}
