import type { Clock } from '../base/clock.ts';
import { mapLimit } from '../base/concurrency.ts';
import type { Hints } from '../base/hints.ts';
import { NETWORK_CHECKS, type SkippedCheck, skipAll } from '../model/hosts/skipped-check.ts';
import type { ClusterName, MachineId, NodeId } from '../model/ids.ts';
import { detectNetworkFaults } from '../model/network/detect-faults.ts';
import { type LowNetwork, lowNetworks } from '../model/network/low-networks.ts';
import { probeRequestFor, suspectServers } from '../model/network/probe-requests.ts';
import { type NetworkView, nextProbeDelay, type TrackedFault, updateTrackedFaults } from '../model/network/watch.ts';
import type { NetworkFindings, NetworkProbeRequest, SwarmNetworks } from '../model/network.ts';
import type { Machine } from '../model/observed.ts';
import { isSameJson } from '../model/same-json.ts';

/** How many of a cluster's servers are probed concurrently. */
const PROBE_CONCURRENCY = 8;
/** The first round may only discover addresses, and the second only the suspects. */
const MAX_ROUNDS = 3;
/**
 * After this many probes without a result, skep stops waiting for a server. A just-restarted server may not respond at
 * once, and without an ingress network a drained one has no path to probe.
 */
const MAX_MISSED_PROBES = 3;

/** How often the managers are polled while a server comes back. It takes no tasks until it has been probed. */
const READINESS_POLL_MS = 1_000;

export interface NetworkWatchDependencies {
  /** The networks according to the managers among these machines. Null if none is reachable. */
  networksOf(cluster: ClusterName, machines: readonly Machine[]): Promise<SwarmNetworks | null>;
  /** Rejects if the server does not respond. */
  ask(cluster: ClusterName, machine: MachineId, question: NetworkProbeRequest): Promise<NetworkFindings>;
  /** Notified when a probe's result differs from the previous one. */
  readonly hints: Pick<Hints<ClusterName>, 'give' | 'areHeard'>;
  readonly clock: Clock;
}

/** Probes swarm networks in the background, and tracks faults across probes. */
export interface NetworkWatch {
  /**
   * Returns the current view without waiting, and starts the next probe if it is due. Undefined if nothing listens for
   * the result, as in a one-shot command.
   */
  of(cluster: ClusterName, machines: readonly Machine[]): NetworkView | undefined;
  /** Each server's result from the last probe. */
  findingsOf(cluster: ClusterName): ReadonlyMap<NodeId, NetworkFindings>;
  /** Makes the next probe due immediately, after a repair. */
  askAgain(cluster: ClusterName): void;
}

type ProbeResults = ReadonlyMap<MachineId, { readonly node: NodeId; readonly findings: NetworkFindings }>;

interface Watched {
  answers: ProbeResults;
  asked: ReadonlySet<MachineId>;
  faults: readonly TrackedFault[];
  low: readonly LowNetwork[];
  /**
   * By machine: the checks that the last probe skipped, and how many consecutive probes skipped some for a transient
   * reason.
   */
  skips: ReadonlyMap<MachineId, { readonly checks: readonly SkippedCheck[]; readonly looks: number }>;
  view: NetworkView;
  /** By the monotonic clock. */
  dueAt: number;
  isLooking: boolean;
  /** Members whose engines respond, but which the swarm did not report as ready in the last probe. */
  awaited: string;
  /** No server is probed before this time, unless another becomes ready. */
  restsUntil: number;
  /** Each machine's last engine state, from `engineStateKey`. */
  lives: ReadonlyMap<MachineId, string>;
  /** By machine: the number of consecutive probes without path results. */
  readonly silences: Map<MachineId, number>;
  /** Machines that restarted since the last probe started. Their results from it are discarded. */
  readonly anew: Set<MachineId>;
}

/** Changes when an engine stops, is upgraded, or returns from a reboot that skep requested. */
const engineStateKey = ({ engine, restart }: Machine): string =>
  engine === null ? 'away' : `${engine.version} ${restart && restart.is !== 'over' ? restart.is : ''}`;

export function createNetworkWatch({ networksOf, ask, hints, clock }: NetworkWatchDependencies): NetworkWatch {
  const all = new Map<ClusterName, Watched>();

  function knownOf(cluster: ClusterName): Watched {
    const known = all.get(cluster) ?? {
      answers: new Map(),
      asked: new Set(),
      faults: [],
      low: [],
      skips: new Map(),
      view: { asked: [], faults: [] },
      dueAt: clock.monotonic(),
      isLooking: false,
      awaited: '',
      restsUntil: 0,
      lives: new Map(),
      silences: new Map(),
      anew: new Set(),
    };
    all.set(cluster, known);
    return known;
  }

  /** Probes all servers once. Returns the delay before the next probe. */
  async function look(cluster: ClusterName, known: Watched, machines: readonly Machine[]): Promise<number> {
    const networks = await networksOf(cluster, machines);
    if (networks === null) return nextProbeDelay([], 0, clock.now(), true);
    const ready = new Set(networks.servers.flatMap(({ id, isReady }) => (isReady ? id : [])));
    const members = machines.flatMap(({ id, engine }) => (engine?.nodeId ? [{ id, node: engine.nodeId }] : []));
    const there = members.filter(({ node }) => ready.has(node));
    const awaited = members.flatMap(({ id, node }) => (ready.has(node) ? [] : [id])).join(' ');
    if (awaited !== '' && awaited === known.awaited && clock.monotonic() < known.restsUntil) return READINESS_POLL_MS;
    const asked = new Set<MachineId>();
    let answers = known.answers;
    let cpuMs = 0;
    for (let round = 0; round < MAX_ROUNDS; round += 1) {
      const findings = byNode(answers);
      const doubts = suspectServers(findings);
      const said = await mapLimit(there, PROBE_CONCURRENCY, async ({ id, node }) => {
        const question = probeRequestFor(node, networks, { findings, doubts, now: clock.now() });
        const found = await ask(cluster, id, question).catch(() => null);
        const cannotProbe = found?.unknown?.some((skipped) => skipped.check === 'ways' && !isTransient(skipped));
        if (found && !found.isEarly && (cannotProbe || found.ways.length > 0 || there.length === 1)) asked.add(id);
        cpuMs = Math.max(cpuMs, found?.cpuMs ?? 0);
        return found ? [[id, { node, findings: found }] as const] : [];
      });
      answers = new Map(said.flat());
      if (!needsAnotherRound(findings, byNode(answers))) break;
    }
    for (const { id } of there) {
      if (asked.has(id)) known.silences.delete(id);
      else if (recordMissedProbe(known, id)) asked.add(id);
    }
    const now = clock.now();
    const left = known.faults.filter(({ servers }) => servers.some((server) => ready.has(server)));
    const heard = byNode(answers);
    known.faults = updateTrackedFaults(left, detectNetworkFaults(heard, networks), new Set(heard.keys()), now);
    Object.assign(known, { answers, asked, low: lowNetworks(networks), skips: skipsAfter(known, there, answers) });
    const isPartial = machines.some(({ id, engine }) => engine !== null && !asked.has(id));
    const pauseMs = nextProbeDelay(known.faults, cpuMs, now, isPartial);
    Object.assign(known, { awaited, restsUntil: clock.monotonic() + pauseMs });
    return awaited === '' ? pauseMs : Math.min(pauseMs, READINESS_POLL_MS);
  }

  async function begin(cluster: ClusterName, known: Watched, machines: readonly Machine[]): Promise<void> {
    known.isLooking = true;
    known.anew.clear();
    const pauseMs = await look(cluster, known, machines).catch(() => {
      // The managers did not provide the networks to probe. No server is at fault.
      known.faults = updateTrackedFaults(known.faults, [], new Set(), clock.now());
      const over = machines.filter(({ id }) => known.asked.has(id) || recordMissedProbe(known, id));
      known.asked = new Set(over.map(({ id }) => id));
      known.skips = skipsAfter(known, machines, new Map());
      return nextProbeDelay([], 0, clock.now(), over.length < machines.length);
    });
    known.asked = new Set([...known.asked].filter((id) => !known.anew.has(id)));
    known.dueAt = clock.monotonic() + (known.anew.size === 0 ? pauseMs : 0);
    known.isLooking = false;
    const { asked, faults, low } = known;
    const skipped = [...known.skips].flatMap(([id, { checks, looks }]) => {
      const lasting = checks.filter((check) => looks >= MAX_MISSED_PROBES || !isTransient(check));
      return lasting.length > 0 ? [[id, lasting] as const] : [];
    });
    const view = {
      asked: [...asked].sort(),
      faults,
      ...(low.length > 0 && { low }),
      ...(skipped.length > 0 && { skipped: Object.fromEntries(skipped) }),
    };
    const isNews = !isSameJson(view, known.view);
    known.view = view;
    if (isNews) hints.give(cluster);
  }

  /** Discards an engine's results from before it restarted. */
  function forgetChanged(known: Watched, machines: readonly Machine[]): void {
    const lives = new Map(machines.map((machine) => [machine.id, engineStateKey(machine)]));
    const changed = [...lives].flatMap(([id, life]) =>
      known.lives.has(id) && known.lives.get(id) !== life ? [id] : [],
    );
    known.lives = lives;
    if (changed.length === 0) return;
    for (const id of changed) {
      known.anew.add(id);
      known.silences.delete(id);
    }
    known.asked = new Set([...known.asked].filter((id) => !known.anew.has(id)));
    known.view = { ...known.view, asked: [...known.asked].sort() };
    known.dueAt = clock.monotonic();
  }

  return {
    of(cluster, machines) {
      if (!hints.areHeard()) return undefined;
      const known = knownOf(cluster);
      forgetChanged(known, machines);
      if (!known.isLooking && clock.monotonic() >= known.dueAt) void begin(cluster, known, machines);
      return known.view;
    },
    findingsOf: (cluster) => byNode(knownOf(cluster).answers),
    askAgain(cluster) {
      knownOf(cluster).dueAt = clock.monotonic();
    },
  };
}

const isTransient = ({ reason }: SkippedCheck): boolean => reason === 'no-result';

/** A machine without an answer has skipped every check. */
function skipsAfter(
  { skips }: Watched,
  machines: readonly Pick<Machine, 'id'>[],
  answers: ProbeResults,
): Watched['skips'] {
  return new Map(
    machines.map(({ id }) => {
      const answer = answers.get(id);
      const checks = answer ? (answer.findings.unknown ?? []) : skipAll(NETWORK_CHECKS, 'no-result');
      return [id, { checks, looks: checks.some(isTransient) ? (skips.get(id)?.looks ?? 0) + 1 : 0 }];
    }),
  );
}

/** Counts a probe without a result from this machine. Returns true if skep should stop waiting for it. */
function recordMissedProbe({ silences }: Watched, id: MachineId): boolean {
  const looks = (silences.get(id) ?? 0) + 1;
  silences.set(id, looks);
  return looks >= MAX_MISSED_PROBES;
}

const byNode = (answers: ProbeResults): ReadonlyMap<NodeId, NetworkFindings> =>
  new Map([...answers.values()].map(({ node, findings }) => [node, findings]));

/** Whether the results reveal addresses or suspects that the probes did not include. */
function needsAnotherRound(
  before: ReadonlyMap<NodeId, NetworkFindings>,
  after: ReadonlyMap<NodeId, NetworkFindings>,
): boolean {
  const known = suspectServers(before);
  const isNew = (node: NodeId, { addresses }: NetworkFindings): boolean =>
    Object.entries(addresses).some(([network, address]) => before.get(node)?.addresses[network] !== address);
  return (
    [...suspectServers(after)].some((node) => !known.has(node)) ||
    [...after].some(([node, findings]) => isNew(node, findings))
  );
}
