import { setMaxListeners } from 'node:events';
import { type Clock, SLEEP_CANCELLED } from '../base/clock.ts';
import { mapLimit } from '../base/concurrency.ts';
import type { Hints } from '../base/hints.ts';
import { swarmExposureOf } from '../model/exposure/swarm-exposure.ts';
import type { ClusterName, MachineId, NodeId } from '../model/ids.ts';
import { canDetect } from '../model/network/can-detect.ts';
import { diagnoseNetwork } from '../model/network/diagnose.ts';
import { lowNetworks } from '../model/network/low-networks.ts';
import { answeredPortsAfter } from '../model/network/ports.ts';
import { probeRequestFor, suspectServers } from '../model/network/probe-requests.ts';
import { hasChanged, quickRequestOf } from '../model/network/quick-probe.ts';
import {
  isFaultConfirmed,
  type NetworkView,
  nextProbeDelay,
  nextQuickProbeDelay,
  updateTrackedFaults,
} from '../model/network/watch.ts';
import type { NetworkFindings, NetworkProbeRequest, SwarmNetworks } from '../model/network.ts';
import type { Machine } from '../model/observed.ts';
import { isSameJson } from '../model/same-json.ts';
import {
  byNode,
  drainedAfter,
  forgetChanged,
  hasUnconfirmedSkip,
  isRetrying,
  isTransient,
  type ProbeResults,
  recordFailedRound,
  recordMissedProbe,
  resumedState,
  skipsAfter,
  viewOf,
  type WatchState,
} from './network-watch-state.ts';

/** How many of a cluster's servers are probed concurrently. */
const PROBE_CONCURRENCY = 8;
/** The longest delay of a server's probe after the first of its round. */
const MAX_STAGGER_MS = 10_000;
/** The first round may only discover addresses, and the second only the suspects. */
const MAX_ROUNDS = 3;

/** How often the managers are polled while a server comes back. It takes no tasks until it has been probed. */
const READINESS_POLL_MS = 1_000;
/** Quick probes stop if no reconciliation has observed the cluster for this long. Routine ones are a minute apart. */
const ABANDONED_AFTER_MS = 90_000;

export interface NetworkWatchDependencies {
  /** The networks according to the managers among these machines. Null if none is reachable. */
  networksOf(cluster: ClusterName, machines: readonly Machine[]): Promise<SwarmNetworks | null>;
  /** Rejects if the server does not respond. */
  probe(cluster: ClusterName, machine: MachineId, request: NetworkProbeRequest): Promise<NetworkFindings>;
  /** Notified when a probe's result differs from the previous one. */
  readonly hints: Pick<Hints<ClusterName>, 'notify' | 'hasSubscribers'>;
  readonly clock: Clock;
  /** If set, the watch also probes between reconciliations, until this signal aborts. */
  readonly background?: AbortSignal;
}

/** Probes swarm networks in the background, and tracks faults across probes. */
export interface NetworkWatch {
  /**
   * Returns the current view without waiting, and starts the next probe if it is due. Undefined if nothing listens for
   * the result, as in a one-shot command.
   * @param last the view in the cluster's previous status, from which a new watch continues
   */
  of(cluster: ClusterName, machines: readonly Machine[], last?: NetworkView): NetworkView | undefined;
  /** Each server's result from the last probe. */
  findingsOf(cluster: ClusterName): ReadonlyMap<NodeId, NetworkFindings>;
  /** Makes the next probe due immediately, after a repair. */
  invalidate(cluster: ClusterName): void;
  /** Stops probing a cluster, and discards its results. */
  stop(cluster: ClusterName): void;
}

export function createNetworkWatch({
  networksOf,
  probe,
  hints,
  clock,
  background,
}: NetworkWatchDependencies): NetworkWatch {
  const states = new Map<ClusterName, WatchState>();
  if (background) setMaxListeners(0, background); // there is one listener for each cluster

  function stateOf(cluster: ClusterName, last?: NetworkView): WatchState {
    const state = states.get(cluster) ?? resumedState(last, clock);
    states.set(cluster, state);
    return state;
  }

  /**
   * Runs one probe for each server. Each starts when the one before has probably used its CPU time, so that slow servers
   * are not all busy at once. Docker's gossip drops a node that does not respond in time.
   * @param cpuMs the CPU time that such a probe last used on a server
   */
  function staggered<T, R>(servers: readonly T[], cpuMs: number, run: (server: T) => Promise<R>): Promise<R[]> {
    const gapMs = Math.min(cpuMs, MAX_STAGGER_MS / Math.min(servers.length, PROBE_CONCURRENCY));
    return mapLimit([...servers.entries()], PROBE_CONCURRENCY, async ([index, server]) => {
      // Later servers wait for a free slot anyway.
      if (gapMs * index > 0 && index < PROBE_CONCURRENCY) await clock.sleep(gapMs * index, background).catch(() => {});
      return run(server);
    });
  }

  /** Probes all servers once. Returns the delay before the next probe. */
  async function probeAll(cluster: ClusterName, state: WatchState, machines: readonly Machine[]): Promise<number> {
    const networks = await networksOf(cluster, machines);
    if (networks === null) {
      recordFailedRound(state);
      return nextProbeDelay([], 0, clock.now(), true);
    }
    const ready = new Set(networks.servers.flatMap(({ id, isReady }) => (isReady ? id : [])));
    const members = machines.flatMap(({ id, engine }) => (engine?.nodeId ? [{ id, node: engine.nodeId }] : []));
    const readyMembers = members.filter(({ node }) => ready.has(node));
    const awaited = members.flatMap(({ id, node }) => (ready.has(node) ? [] : [id])).join(' ');
    if (awaited !== '' && awaited === state.awaited && clock.monotonic() < state.pausedUntil) return READINESS_POLL_MS;
    const probed = new Set<MachineId>();
    let results = state.results;
    let cpuMs = 0;
    const requestsAfter = (results: ProbeResults) => {
      const findings = byNode(results);
      const suspects = suspectServers(findings);
      return (node: NodeId) => probeRequestFor(node, networks, { findings, suspects, now: clock.now() });
    };
    for (let round = 0; round < MAX_ROUNDS; round += 1) {
      const requestFor = requestsAfter(results);
      const lastCpuMs = Math.max(0, ...[...results.values()].map(({ findings }) => findings.cpuMs ?? 0));
      const roundResults = await staggered(readyMembers, lastCpuMs, async ({ id, node }) => {
        const request = requestFor(node);
        const result = await probe(cluster, id, request).catch(() => null);
        const cannotProbe = result?.unknown?.some((skipped) => skipped.check === 'ways' && !isTransient(skipped));
        if (result && !result.isEarly && (cannotProbe || result.ways.length > 0 || readyMembers.length === 1))
          probed.add(id);
        cpuMs = Math.max(cpuMs, result?.cpuMs ?? 0);
        return result ? [[id, { node, request, findings: result }] as const] : [];
      });
      results = new Map(roundResults.flat());
      // The results may reveal addresses or suspects that this round did not probe.
      const nextRequestFor = requestsAfter(results);
      const pathsOf = ({ ways }: NetworkProbeRequest) => ways.map(({ address }) => address);
      const isComplete = [...results.values()].every(({ node, request }) =>
        pathsOf(nextRequestFor(node)).every((address) => pathsOf(request).includes(address)),
      );
      if (isComplete) break;
    }
    for (const { id } of readyMembers) {
      if (probed.has(id)) state.missedProbes.delete(id);
      else if (recordMissedProbe(state, id)) probed.add(id);
    }
    const now = clock.now();
    const remainingFaults = state.faults.filter(({ servers }) => servers.some((server) => ready.has(server)));
    const findingsByNode = byNode(results);
    const earlier = { answeredPorts: state.answeredPorts, previousFindings: byNode(state.results) };
    const probeRound = { swarm: networks, findings: findingsByNode, now, ...earlier };
    const { faults, ports } = diagnoseNetwork(probeRound);
    state.answeredPorts = answeredPortsAfter(probeRound, ports);
    state.faults = updateTrackedFaults(remainingFaults, faults, new Set(findingsByNode.keys()), now, (fault) =>
      canDetect(fault, probeRound),
    );
    Object.assign(state, {
      results,
      probed,
      ports,
      drained: drainedAfter(state, networks, findingsByNode),
      failedRounds: 0,
      lowNetworks: lowNetworks(networks),
      exposure: swarmExposureOf(networks, findingsByNode, state.exposure),
      skips: skipsAfter(state, readyMembers, results),
    });
    const isPartial = state.drained.size > 0 || machines.some(({ id, engine }) => engine !== null && !probed.has(id));
    const pauseMs = nextProbeDelay(state.faults, cpuMs, now, isPartial || hasUnconfirmedSkip(state));
    Object.assign(state, { awaited, pausedUntil: clock.monotonic() + pauseMs });
    return awaited === '' ? pauseMs : Math.min(pauseMs, READINESS_POLL_MS);
  }

  async function startProbe(cluster: ClusterName, state: WatchState, machines: readonly Machine[]): Promise<void> {
    state.isProbing = true;
    state.restarted.clear();
    const pauseMs = await probeAll(cluster, state, machines).catch(() => {
      // The managers did not provide the networks to probe. No server is at fault.
      state.faults = updateTrackedFaults(state.faults, [], new Set(), clock.now());
      const settled = machines.filter(({ id }) => state.probed.has(id) || recordMissedProbe(state, id));
      state.probed = new Set(settled.map(({ id }) => id));
      state.skips = skipsAfter(state, machines, new Map());
      recordFailedRound(state);
      return nextProbeDelay([], 0, clock.now(), isRetrying(state) || settled.length < machines.length);
    });
    state.probed = new Set([...state.probed].filter((id) => !state.restarted.has(id)));
    state.dueAt = clock.monotonic() + (state.restarted.size === 0 ? pauseMs : 0);
    state.isProbing = false;
    const view = viewOf(state);
    const isNew = !isSameJson(view, state.view);
    state.view = view;
    if (isNew) hints.notify(cluster);
    void probeInBackground(cluster, state);
  }

  /** Runs quick probes, and starts a full one when they find a change or a fault or an overload awaits confirmation. */
  async function probeInBackground(cluster: ClusterName, state: WatchState): Promise<void> {
    if (!background) return;
    state.timer?.abort(SLEEP_CANCELLED);
    const timer = new AbortController();
    state.timer = timer;
    const cancel = (): void => timer.abort(SLEEP_CANCELLED);
    background.addEventListener('abort', cancel);
    const mayProbe = (): boolean =>
      !background.aborted &&
      !timer.signal.aborted &&
      states.get(cluster) === state &&
      !state.isProbing &&
      hints.hasSubscribers() &&
      clock.monotonic() - state.observedAt < ABANDONED_AFTER_MS;
    const isConfirming =
      hasUnconfirmedSkip(state) || state.faults.some((fault) => !isFaultConfirmed(fault, clock.now()));
    let isDue = false;
    while (!isDue && mayProbe()) {
      const delayMs = isConfirming ? state.dueAt - clock.monotonic() : nextQuickProbeDelay(state.quickCpuMs);
      await clock.sleep(Math.max(0, delayMs), timer.signal).catch(() => {});
      isDue = mayProbe() && (isConfirming || (await quickProbesFindChange(cluster, state)));
    }
    background.removeEventListener('abort', cancel);
    if (isDue && mayProbe()) void startProbe(cluster, state, state.machines);
  }

  async function quickProbesFindChange(cluster: ClusterName, state: WatchState): Promise<boolean> {
    const results = await staggered([...state.results], state.quickCpuMs, async ([id, { request, findings }]) => {
      const canProbe = state.probed.has(id) && findings.ways.length + (findings.dataPlane ? 1 : 0) > 0;
      const quick = canProbe ? await probe(cluster, id, quickRequestOf(request)).catch(() => null) : null;
      return { cpuMs: quick?.cpuMs ?? 0, isChanged: quick !== null && hasChanged(findings, quick) };
    });
    state.quickCpuMs = Math.max(0, ...results.map(({ cpuMs }) => cpuMs));
    return results.some(({ isChanged }) => isChanged);
  }

  return {
    of(cluster, machines, last) {
      if (!hints.hasSubscribers()) return undefined;
      const state = stateOf(cluster, last);
      Object.assign(state, { machines, observedAt: clock.monotonic() });
      forgetChanged(state, machines, clock.monotonic());
      if (!state.isProbing && clock.monotonic() >= state.dueAt) void startProbe(cluster, state, machines);
      return state.view;
    },
    findingsOf: (cluster) => byNode(stateOf(cluster).results),
    invalidate(cluster) {
      stateOf(cluster).dueAt = clock.monotonic();
    },
    stop(cluster) {
      states.get(cluster)?.timer?.abort(SLEEP_CANCELLED);
      states.delete(cluster);
    },
  };
}
