import type { Clock } from '../base/clock.ts';
import { NETWORK_CHECKS, type SkippedCheck, skipAll } from '../model/hosts/skipped-check.ts';
import type { MachineId, NodeId } from '../model/ids.ts';
import type { LowNetwork } from '../model/network/low-networks.ts';
import { isFaultConfirmed, type NetworkView, type TrackedFault } from '../model/network/watch.ts';
import {
  NETWORK_FAULTS,
  type NetworkFindings,
  type NetworkProbeRequest,
  type PortStatus,
  type SwarmNetworks,
} from '../model/network.ts';
import type { Machine } from '../model/observed.ts';

/**
 * After this many probes without a result, skep stops waiting for a server. A just-restarted server may not respond at
 * once, and without an ingress network a drained one has no path to probe.
 */
const MAX_MISSED_PROBES = 3;

export type ProbeResults = ReadonlyMap<
  MachineId,
  { readonly node: NodeId; readonly request: NetworkProbeRequest; readonly findings: NetworkFindings }
>;

/** What the network watch remembers about one cluster. */
export interface WatchState {
  results: ProbeResults;
  probed: ReadonlySet<MachineId>;
  faults: readonly TrackedFault[];
  lowNetworks: readonly LowNetwork[];
  exposure?: NetworkView['exposure'];
  ports: readonly PortStatus[];
  answeredPorts: readonly string[];
  /** By server that skep has drained: how many rounds must still probe it once it is active again. */
  drained: ReadonlyMap<NodeId, number>;
  /** The number of consecutive rounds for which the managers could not be queried. */
  failedRounds: number;
  /** The machines of the last reconciliation, and its time by the monotonic clock. */
  machines: readonly Machine[];
  observedAt: number;
  /** Cancels the wait for the next probe between reconciliations. */
  timer?: AbortController;
  quickCpuMs: number;
  /**
   * By machine: the checks that the last probe skipped, and how many consecutive probes skipped some for a transient
   * reason.
   */
  skips: ReadonlyMap<MachineId, { readonly checks: readonly SkippedCheck[]; readonly probeCount: number }>;
  view: NetworkView;
  /** By the monotonic clock. */
  dueAt: number;
  isProbing: boolean;
  /** Members whose engines respond, but which the swarm did not report as ready in the last probe. */
  awaited: string;
  /** No server is probed before this time, unless another becomes ready. */
  pausedUntil: number;
  /** Each machine's last engine state, from `engineStateKey`. */
  engineStates: ReadonlyMap<MachineId, string>;
  /** By machine: the number of consecutive probes without path results. */
  readonly missedProbes: Map<MachineId, number>;
  /** Machines that restarted since the last probe started. Their results from it are discarded. */
  readonly restarted: Set<MachineId>;
}

/** Changes when an engine stops, is upgraded, or returns from a reboot that skep requested. */
const engineStateKey = ({ engine, restart }: Machine): string =>
  engine === null ? 'away' : `${engine.version} ${restart && restart.is !== 'over' ? restart.is : ''}`;

/** @param now by the monotonic clock */
const initialState = (now: number): WatchState => ({
  results: new Map(),
  probed: new Set(),
  faults: [],
  lowNetworks: [],
  ports: [],
  answeredPorts: [],
  drained: new Map(),
  failedRounds: 0,
  machines: [],
  observedAt: now,
  quickCpuMs: 0,
  skips: new Map(),
  view: { asked: [], faults: [] },
  dueAt: now,
  isProbing: false,
  awaited: '',
  pausedUntil: 0,
  engineStates: new Map(),
  missedProbes: new Map(),
  restarted: new Set(),
});

/**
 * Continues from the view of an earlier controller, so that a restart resolves no fault. Until a probe has found a fault
 * again, it is not repaired.
 */
export function resumedState(last: NetworkView | undefined, clock: Pick<Clock, 'now' | 'monotonic'>): WatchState {
  const { faults = [], answeredPorts = [] } = last ?? {};
  const confirmed = faults.filter(
    (fault) => NETWORK_FAULTS.includes(fault.kind) && isFaultConfirmed(fault, clock.now()),
  );
  const state: WatchState = {
    ...initialState(clock.monotonic()),
    faults: confirmed.map((fault) => ({ ...fault, isUnheard: true })),
    answeredPorts,
    exposure: last?.exposure,
  };
  return { ...state, view: viewOf(state) };
}

export function viewOf(state: WatchState): NetworkView {
  const { probed, faults, lowNetworks, answeredPorts } = state;
  const skipped = [...state.skips].flatMap(([id, { checks, probeCount }]) => {
    const persistent = checks.filter((check) => probeCount >= MAX_MISSED_PROBES || !isTransient(check));
    return persistent.length > 0 ? [[id, persistent] as const] : [];
  });
  const ports = currentPorts(state);
  return {
    asked: [...probed].sort(),
    faults,
    ...(ports.length > 0 && { ports }),
    ...(answeredPorts.length > 0 && { answeredPorts }),
    ...(state.drained.size > 0 && { drained: [...state.drained.keys()].sort() }),
    ...(isRetrying(state) && { isRetrying: true }),
    ...(lowNetworks.length > 0 && { low: lowNetworks }),
    ...(state.exposure && { exposure: state.exposure }),
    ...(skipped.length > 0 && { skipped: Object.fromEntries(skipped) }),
  };
}

/** Discards an engine's results from before it restarted. */
export function forgetChanged(state: WatchState, machines: readonly Machine[], now: number): void {
  const engineStates = new Map(machines.map((machine) => [machine.id, engineStateKey(machine)]));
  const changed = [...engineStates].flatMap(([id, engineState]) =>
    state.engineStates.has(id) && state.engineStates.get(id) !== engineState ? [id] : [],
  );
  state.engineStates = engineStates;
  if (changed.length === 0) return;
  for (const id of changed) {
    state.restarted.add(id);
    state.missedProbes.delete(id);
  }
  state.probed = new Set([...state.probed].filter((id) => !state.restarted.has(id)));
  const { ports: _, ...view } = state.view;
  const ports = currentPorts(state);
  state.view = { ...view, asked: [...state.probed].sort(), ...(ports.length > 0 && { ports }) };
  state.dueAt = now;
}

/** Omits the results from before a server's engine restarted. */
function currentPorts({ ports, machines, probed }: WatchState): readonly PortStatus[] {
  const nodes = new Set(machines.flatMap(({ id, engine }) => (probed.has(id) ? (engine?.nodeId ?? []) : [])));
  return ports.filter(({ server }) => nodes.has(server));
}

export const isTransient = ({ reason }: SkippedCheck): boolean => reason === 'no-result' || reason === 'busy';

/** A machine without an answer has skipped every check. */
export function skipsAfter(
  { skips }: WatchState,
  machines: readonly Pick<Machine, 'id'>[],
  results: ProbeResults,
): WatchState['skips'] {
  return new Map(
    machines.map(({ id }) => {
      const result = results.get(id);
      const checks = result ? (result.findings.unknown ?? []) : skipAll(NETWORK_CHECKS, 'no-result');
      return [id, { checks, probeCount: checks.some(isTransient) ? (skips.get(id)?.probeCount ?? 0) + 1 : 0 }];
    }),
  );
}

/** Whether a server was too busy for a check, but not yet often enough for a notice. */
export const hasUnconfirmedSkip = ({ skips }: WatchState): boolean =>
  [...skips.values()].some(
    ({ checks, probeCount }) => probeCount < MAX_MISSED_PROBES && checks.some(({ reason }) => reason === 'busy'),
  );

/** Counts a probe without a result from this machine. Returns true if skep should stop waiting for it. */
export function recordMissedProbe({ missedProbes }: WatchState, id: MachineId): boolean {
  const count = (missedProbes.get(id) ?? 0) + 1;
  missedProbes.set(id, count);
  return count >= MAX_MISSED_PROBES;
}

export const isRetrying = ({ failedRounds }: WatchState): boolean =>
  failedRounds > 0 && failedRounds < MAX_MISSED_PROBES;

/** Counts a round that probed nothing, because the managers could not be queried. */
export function recordFailedRound(state: WatchState): void {
  Object.assign(state, { failedRounds: state.failedRounds + 1, ports: [], pausedUntil: 0 });
  if (!isRetrying(state)) state.drained = new Map();
}

/** With an encrypted network a reactivated server gets a second round, because the first may precede its tasks. */
export function drainedAfter(
  { drained }: WatchState,
  { servers, networks }: SwarmNetworks,
  findings: ReadonlyMap<NodeId, NetworkFindings>,
): WatchState['drained'] {
  const rounds = networks.some(({ isEncrypted }) => isEncrypted) ? 2 : 1;
  return new Map(
    servers.flatMap(({ id, isDrainedBySkep }) => {
      const remaining = isDrainedBySkep ? rounds : (drained.get(id) ?? 0) - 1;
      const cannotProbe = findings.get(id)?.unknown?.some((skip) => skip.check === 'data-plane' && !isTransient(skip));
      return remaining > 0 && findings.has(id) && !cannotProbe ? [[id, remaining] as const] : [];
    }),
  );
}

export const byNode = (results: ProbeResults): ReadonlyMap<NodeId, NetworkFindings> =>
  new Map([...results.values()].map(({ node, findings }) => [node, findings]));
