import type { Clock } from '../../base/clock.ts';
import { ok, type Result } from '../../base/result.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { InfrastructureView, Machine, UnmanagedResource } from '../../model/observed.ts';
import type { Problem } from '../../model/problem.ts';
import type { LocalDataItem } from '../../model/swarm/local-data-item.ts';
import type { ClusterRef } from '../refs.ts';
import type { HostTimeouts } from '../remote/observe.ts';
import type { LivenessProbe } from './liveness-probe.ts';
import { MAX_LISTING_LAG_MS, mayBeNode } from './machine-claim.ts';
import { type MachineContext, machineOf } from './machine-of.ts';
import { pricesOf } from './prices.ts';
import { sharedInfrastructureOf } from './shared-infrastructure.ts';
import type { SshList } from './ssh-list.ts';
import type { TrackedMachine } from './track-machines.ts';
import type { ClusterMachines, Tracker } from './tracker.ts';
import { foreignMachinesIn, orphansIn } from './unmanaged-machines.ts';
import type { Watch } from './watch.ts';

/** How long an unreachable machine must be unlisted before it counts as gone. */
const GONE_AFTER_MS = 30_000;
/** Timeout for a machine that the cloud reports as stopped or deleted. A running engine responds in a tenth of this. */
const STOPPED_MACHINE_TIMEOUT_MS = 1_000;

export interface CloudObserveOptions {
  readonly owner: string;
  /** The names of all cloud clusters that skep manages. */
  readonly clusters: () => Promise<readonly string[]>;
  readonly tracker: Tracker;
  readonly sshList: SshList;
  /** Called at every observation. */
  readonly watch: Watch;
  readonly livenessProbe: LivenessProbe;
  /** Queries the machines directly. */
  readonly visit: (
    ref: ClusterRef,
    signal: AbortSignal,
    timeouts: HostTimeouts,
  ) => Promise<Result<InfrastructureView, Problem>>;
  readonly clock: Clock;
}

export interface Observe {
  (ref: ClusterRef, signal: AbortSignal): Promise<Result<InfrastructureView, Problem>>;
  /** Whether the node has been both unlisted and unreachable for a while. */
  isGone(cluster: ClusterName, tracked: TrackedMachine): boolean;
  /** Whether a machine that was marked for deletion still responds, and no deletion is in progress. */
  isStaying(cluster: ClusterName, tracked: TrackedMachine): boolean;
}

/** Merges the cloud's listing with the machines' own responses. */
export function createObserve(options: CloudObserveOptions): Observe {
  const { owner, clusters, tracker, sshList, watch, livenessProbe, visit, clock } = options;
  /** Since when each machine has been unlisted and unreachable (monotonic clock). */
  const missingSince = new Map<string, number>();
  /** Machines that were listed as running since skep's last operation on them. */
  const seenRunning = new Set<string>();
  /** Machines whose engines responded at the last observation. */
  const responded = new Set<string>();
  /** The local data that each machine's engine last reported. */
  const lastLocalData = new Map<string, readonly LocalDataItem[]>();
  const keyOf = (cluster: ClusterName, { claim }: TrackedMachine): string => `${cluster}/${claim.name}`;

  function isLongMissing(cluster: ClusterName, tracked: TrackedMachine): boolean {
    if (tracked.listed !== null) return false;
    const since = missingSince.get(keyOf(cluster, tracked));
    return since !== undefined && clock.monotonic() - since >= GONE_AFTER_MS;
  }

  /** A machine that never was a node is removed only by the planner, which counts failed machines. */
  const isGone = (cluster: ClusterName, tracked: TrackedMachine): boolean =>
    mayBeNode(tracked.claim) && isLongMissing(cluster, tracked);

  const isStaying = (cluster: ClusterName, tracked: TrackedMachine): boolean =>
    tracked.claim.isGoing === true &&
    tracked.listed?.state === 'running' &&
    tracker.operationOn(cluster, tracked.claim.name) === null &&
    responded.has(keyOf(cluster, tracked));

  /** Whether the machine is so new that a listing may lack it. */
  const isRecent = (cluster: ClusterName, { claim: { name, at } }: TrackedMachine): boolean =>
    tracker.operationOn(cluster, name) !== null ||
    tracker.isNew(cluster, name) ||
    clock.now() - at < MAX_LISTING_LAG_MS;

  /** Whether the cloud reports the machine as stopped or deleted. False if the listing may be wrong or stale. */
  function isReportedDown(cluster: ClusterName, tracked: TrackedMachine, doubt: string | null): boolean {
    const { claim, listed, isAmbiguous } = tracked;
    // Until the machine has been listed as running, a listing may predate its creation or start.
    const mayBeStale = isRecent(cluster, tracked) && !seenRunning.has(keyOf(cluster, tracked));
    if (doubt !== null || isAmbiguous || mayBeStale) return false;
    return listed === null ? claim.id !== undefined : listed.state === 'stopped';
  }

  function recordRunning(cluster: ClusterName, tracked: TrackedMachine): void {
    if (tracker.operationOn(cluster, tracked.claim.name) !== null) seenRunning.delete(keyOf(cluster, tracked));
    else if (tracked.listed?.state === 'running') seenRunning.add(keyOf(cluster, tracked));
  }

  function recordMissing(cluster: ClusterName, tracked: TrackedMachine, isMissing: boolean): void {
    const key = keyOf(cluster, tracked);
    if (!isMissing) missingSince.delete(key);
    else if (!missingSince.has(key)) missingSince.set(key, clock.monotonic());
  }

  async function unmanagedMachinesOf(
    { cluster }: ClusterRef,
    { listing }: ClusterMachines,
  ): Promise<readonly UnmanagedResource[]> {
    const { machines } = listing;
    const others = foreignMachinesIn(machines, owner, cluster);
    // Most accounts have one cluster, so skip loading the cluster names.
    if (orphansIn(machines, owner, (name) => name === cluster).length === 0) return others;
    const known = new Set<string>([cluster, ...(await clusters())]);
    return [...others, ...orphansIn(machines, owner, (name) => known.has(name))];
  }

  /** @param isRetry true if the previous attempt was aborted because a machine became unreachable */
  async function observe(
    ref: ClusterRef,
    signal: AbortSignal,
    isRetry = false,
  ): Promise<Result<InfrastructureView, Problem>> {
    const { cluster } = ref;
    const snapshot = await tracker.read(ref, signal);
    if (!snapshot.ok) return snapshot;
    const changeSignal = watch.hasSubscribers() ? watch.follow(ref, snapshot.value.fingerprint) : null;
    const { tracked, listing } = snapshot.value;
    const { doubt } = tracked;
    sshList.set(ref, tracked.machines);
    for (const machine of tracked.machines) recordRunning(cluster, machine);
    const reportedDown = tracked.machines.flatMap((machine) =>
      isReportedDown(cluster, machine, doubt) ? machine.claim.name : [],
    );
    const timeouts = new Map(
      reportedDown.map((id) => [id, livenessProbe.isUnreachable(cluster, id) ? 0 : STOPPED_MACHINE_TIMEOUT_MS]),
    );
    const probeSignal = changeSignal && !isRetry ? AbortSignal.any([signal, changeSignal]) : signal;
    const probed = await visit(ref, probeSignal, timeouts).catch((error: unknown) => {
      if (signal.aborted || !probeSignal.aborted) throw error;
      return null;
    });
    if (probed === null) return observe(ref, signal, true);
    if (!probed.ok) return probed;
    const { machines: probedMachines, unmanaged, shared: _, ...rest } = probed.value;
    const responses = new Map<MachineId, Machine>(probedMachines.map((machine) => [machine.id, machine]));
    for (const machine of tracked.machines) {
      const { claim, listed, isAmbiguous } = machine;
      const isMissing = listed === null && claim.id !== undefined && doubt === null;
      const engine = responses.get(claim.name)?.engine ?? null;
      recordMissing(cluster, machine, isMissing && engine === null && !isRecent(cluster, machine));
      if (engine === null) responded.delete(keyOf(cluster, machine));
      else responded.add(keyOf(cluster, machine));
      const localData = responses.get(claim.name)?.localData;
      if (engine !== null && localData) lastLocalData.set(keyOf(cluster, machine), localData);
      if (isAmbiguous && listed)
        tracker.recordMembership(listed.id, engine === null ? 'silent' : engine.nodeId === null ? 'no node' : 'node');
    }
    const hasResponded = ({ claim }: TrackedMachine): boolean => (responses.get(claim.name)?.engine ?? null) !== null;
    if (watch.hasSubscribers())
      livenessProbe.follow(
        cluster,
        tracked.machines.flatMap(({ claim: { name } }) => (responses.get(name)?.engine?.nodeId ? name : [])),
      );
    const contextOf = (machine: TrackedMachine): MachineContext => {
      const { name } = machine.claim;
      return {
        doubt,
        operation: tracker.operationOn(cluster, name),
        isNew: tracker.isNew(cluster, name),
        isUnlisted: isLongMissing(cluster, machine) && !isGone(cluster, machine),
        isDead: reportedDown.includes(name) && !hasResponded(machine),
        lastLocalData: lastLocalData.get(keyOf(cluster, machine)) ?? null,
        ...tracker.lastFailureOf(cluster, name),
        now: clock.now(),
      };
    };
    const existing = tracked.machines.filter((machine) => !isGone(cluster, machine));
    const prices = pricesOf(listing.about, ref.spec, existing);
    return ok({
      ...rest,
      machines: existing
        .map((machine) => machineOf(ref, machine, responses.get(machine.claim.name), contextOf(machine)))
        .sort((a, b) => (a.id < b.id ? -1 : 1)),
      shared: sharedInfrastructureOf(ref, snapshot.value, {
        isGone: (machine) => isGone(cluster, machine),
        isStaying: (machine) => isStaying(cluster, machine),
        hasPendingRequest: (name) => tracker.operationOn(cluster, name) !== null,
        now: clock.now(),
      }),
      unmanaged: [...unmanaged, ...(await unmanagedMachinesOf(ref, snapshot.value))],
      ...(prices && { prices }),
    });
  }

  return Object.assign(observe, { isGone, isStaying });
}
