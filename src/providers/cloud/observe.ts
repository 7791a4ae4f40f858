import type { Clock } from '../../base/clock.ts';
import { ok, type Result } from '../../base/result.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { InfrastructureView, Machine, UnmanagedResource } from '../../model/observed.ts';
import type { Problem } from '../../model/problem.ts';
import type { LocalDataItem } from '../../model/swarm/local-data-item.ts';
import type { ClusterRef } from '../provider.ts';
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

export interface ObserveOptions {
  readonly owner: string;
  /** The names of all cloud clusters that skep manages. */
  readonly clusters: () => Promise<readonly string[]>;
  readonly tracker: Tracker;
  readonly sshList: SshList;
  /** Called at every observation. */
  readonly watch: Watch;
  readonly pulse: LivenessProbe;
  /** Queries the machines directly. */
  readonly visit: (
    ref: ClusterRef,
    signal: AbortSignal,
    patience: HostTimeouts,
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
export function createObserve(options: ObserveOptions): Observe {
  const { owner, clusters, tracker, sshList, watch, pulse, visit, clock } = options;
  /** Since when each machine has been unlisted and unreachable (monotonic clock). */
  const away = new Map<string, number>();
  /** Machines that were listed as running since skep's last operation on them. */
  const ran = new Set<string>();
  /** Machines whose engines responded at the last observation. */
  const heard = new Set<string>();
  /** The local data that each machine's engine last reported. */
  const held = new Map<string, readonly LocalDataItem[]>();
  const keyOf = (cluster: ClusterName, { claim }: TrackedMachine): string => `${cluster}/${claim.name}`;

  function isAway(cluster: ClusterName, tracked: TrackedMachine): boolean {
    if (tracked.listed !== null) return false;
    const since = away.get(keyOf(cluster, tracked));
    return since !== undefined && clock.monotonic() - since >= GONE_AFTER_MS;
  }

  /** A machine that never was a node is removed only by the planner, which counts failed machines. */
  const isGone = (cluster: ClusterName, tracked: TrackedMachine): boolean =>
    mayBeNode(tracked.claim) && isAway(cluster, tracked);

  const isStaying = (cluster: ClusterName, tracked: TrackedMachine): boolean =>
    tracked.claim.isGoing === true &&
    tracked.listed?.state === 'running' &&
    tracker.operationOn(cluster, tracked.claim.name) === null &&
    heard.has(keyOf(cluster, tracked));

  /** Whether the machine is so new that a listing may lack it. */
  const isYoung = (cluster: ClusterName, { claim: { name, at } }: TrackedMachine): boolean =>
    tracker.operationOn(cluster, name) !== null ||
    tracker.isNew(cluster, name) ||
    clock.now() - at < MAX_LISTING_LAG_MS;

  /** Whether the cloud reports the machine as stopped or deleted. False if the listing may be wrong or stale. */
  function isCalledOff(cluster: ClusterName, tracked: TrackedMachine, doubt: string | null): boolean {
    const { claim, listed, isAmbiguous } = tracked;
    // Until the machine has been listed as running, a listing may predate its creation or start.
    const isLate = isYoung(cluster, tracked) && !ran.has(keyOf(cluster, tracked));
    if (doubt !== null || isAmbiguous || isLate) return false;
    return listed === null ? claim.id !== undefined : listed.state === 'stopped';
  }

  function noteRunning(cluster: ClusterName, tracked: TrackedMachine): void {
    if (tracker.operationOn(cluster, tracked.claim.name) !== null) ran.delete(keyOf(cluster, tracked));
    else if (tracked.listed?.state === 'running') ran.add(keyOf(cluster, tracked));
  }

  function noteSilence(cluster: ClusterName, tracked: TrackedMachine, isSilent: boolean): void {
    const key = keyOf(cluster, tracked);
    if (!isSilent) away.delete(key);
    else if (!away.has(key)) away.set(key, clock.monotonic());
  }

  async function strangersBeside(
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

  /** @param isAgain true if the previous attempt was aborted because a machine became unreachable */
  async function observe(
    ref: ClusterRef,
    signal: AbortSignal,
    isAgain = false,
  ): Promise<Result<InfrastructureView, Problem>> {
    const { cluster } = ref;
    const seen = await tracker.look(ref, signal);
    if (!seen.ok) return seen;
    const news = watch.areHeard() ? watch.follow(ref, seen.value.fingerprint) : null;
    const { tracked, listing } = seen.value;
    const { doubt } = tracked;
    sshList.set(ref, tracked.machines);
    for (const machine of tracked.machines) noteRunning(cluster, machine);
    const calledOff = tracked.machines.flatMap((each) => (isCalledOff(cluster, each, doubt) ? each.claim.name : []));
    const patience = new Map(calledOff.map((id) => [id, pulse.isSilent(cluster, id) ? 0 : STOPPED_MACHINE_TIMEOUT_MS]));
    const until = news && !isAgain ? AbortSignal.any([signal, news]) : signal;
    const visited = await visit(ref, until, patience).catch((error: unknown) => {
      if (signal.aborted || !until.aborted) throw error;
      return null;
    });
    if (visited === null) return observe(ref, signal, true);
    if (!visited.ok) return visited;
    const { machines: visits, strangers, shared: _, ...more } = visited.value;
    const answers = new Map<MachineId, Machine>(visits.map((machine) => [machine.id, machine]));
    for (const machine of tracked.machines) {
      const { claim, listed, isAmbiguous } = machine;
      const isMissing = listed === null && claim.id !== undefined && doubt === null;
      const engine = answers.get(claim.name)?.engine ?? null;
      noteSilence(cluster, machine, isMissing && engine === null && !isYoung(cluster, machine));
      if (engine === null) heard.delete(keyOf(cluster, machine));
      else heard.add(keyOf(cluster, machine));
      const things = answers.get(claim.name)?.things;
      if (engine !== null && things) held.set(keyOf(cluster, machine), things);
      if (isAmbiguous && listed)
        tracker.noteAnswer(listed.id, engine === null ? 'silent' : engine.nodeId === null ? 'no node' : 'node');
    }
    const isHeard = ({ claim }: TrackedMachine): boolean => (answers.get(claim.name)?.engine ?? null) !== null;
    if (watch.areHeard())
      pulse.follow(
        cluster,
        tracked.machines.flatMap(({ claim: { name } }) => (answers.get(name)?.engine?.nodeId ? name : [])),
      );
    const contextOf = (machine: TrackedMachine): MachineContext => {
      const { name } = machine.claim;
      return {
        doubt,
        operation: tracker.operationOn(cluster, name),
        isNew: tracker.isNew(cluster, name),
        isUnlisted: isAway(cluster, machine) && !isGone(cluster, machine),
        isDead: calledOff.includes(name) && !isHeard(machine),
        held: held.get(keyOf(cluster, machine)) ?? null,
        ...tracker.troubleOf(cluster, name),
        now: clock.now(),
      };
    };
    const there = tracked.machines.filter((machine) => !isGone(cluster, machine));
    const prices = pricesOf(listing.about, ref.spec, there);
    return ok({
      ...more,
      machines: there
        .map((machine) => machineOf(ref, machine, answers.get(machine.claim.name), contextOf(machine)))
        .sort((a, b) => (a.id < b.id ? -1 : 1)),
      shared: sharedInfrastructureOf(ref, seen.value, {
        isGone: (machine) => isGone(cluster, machine),
        isStaying: (machine) => isStaying(cluster, machine),
        isAsked: (name) => tracker.operationOn(cluster, name) !== null,
        now: clock.now(),
      }),
      strangers: [...strangers, ...(await strangersBeside(ref, seen.value))],
      ...(prices && { prices }),
    });
  }

  return Object.assign(observe, { isGone, isStaying });
}
