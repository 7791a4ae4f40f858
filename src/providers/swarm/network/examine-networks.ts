import type { Clock } from '../../../base/clock.ts';
import { describeError } from '../../../base/events.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { MachineId, NodeId } from '../../../model/ids.ts';
import { withDataAddresses } from '../../../model/network/data-addresses.ts';
import { diagnoseNetwork } from '../../../model/network/diagnose.ts';
import { probeRequestFor, suspectServers } from '../../../model/network/probe-requests.ts';
import {
  type ExaminedNetworks,
  hasBusyTimeouts,
  isPathFault,
  type NetworkFault,
  type NetworkFindings,
  type NetworkProbeRequest,
  noFindings,
  type SwarmNetworks,
} from '../../../model/network.ts';
import type { Machine } from '../../../model/observed.ts';
import { readNetworks } from '../networks-view.ts';

/** Delay before suspected faults are probed again. Measured: DNS records can lag behind tasks by seconds. */
const RECHECK_DELAY_MS = 3_000;
/** The same for load balancers, which keep a stopped task until gossip reports it. Measured: under 12 s. */
const GOSSIP_DELAY_MS = 15_000;
const MAX_RECHECKS = 2;
/** Rounds that are repeated because probes timed out on an overloaded server. */
const MAX_BUSY_RETRIES = 2;

export interface NetworksOptions {
  /** Reads the networks from a manager. */
  read(): Promise<SwarmNetworks>;
  /** Returns null if the server is unreachable. */
  probe(server: NodeId, request: NetworkProbeRequest): Promise<NetworkFindings | null>;
  /** The current time on the swarm's servers, in ms since the epoch. */
  now(): number;
}

/** Probes the overlay networks from every server. A suspected fault is reported only if a second probe confirms it. */
export async function probeNetworks(
  { read, probe, now }: NetworksOptions,
  clock: Clock,
  signal: AbortSignal,
): Promise<ExaminedNetworks> {
  async function probeAll(
    networks: SwarmNetworks,
    findings: ReadonlyMap<NodeId, NetworkFindings>,
  ): Promise<ReadonlyMap<NodeId, NetworkFindings>> {
    const context = { findings, suspects: suspectServers(findings), now: now() };
    const ready = networks.servers.filter(({ isReady }) => isReady);
    const results = await Promise.all(ready.map(({ id }) => probe(id, probeRequestFor(id, networks, context))));
    return new Map(ready.flatMap(({ id }, i) => (results[i] ? [[id, results[i]] as const] : [])));
  }

  let busyRetries = 0;
  async function probeUntilConclusive(...[networks, earlier]: Parameters<typeof probeAll>) {
    let findings = await probeAll(networks, earlier);
    while ([...findings.values()].some(hasBusyTimeouts) && busyRetries < MAX_BUSY_RETRIES) {
      busyRetries += 1;
      await clock.sleep(RECHECK_DELAY_MS, signal);
      findings = await probeAll(networks, findings);
    }
    return findings;
  }

  let networks = await read();
  // The first round discovers the addresses at which the servers probe each other.
  let findings = await probeUntilConclusive(networks, await probeAll(networks, new Map()));
  let diagnosis = diagnoseNetwork({ swarm: networks, findings, now: now() });
  let confirmed: readonly NetworkFault[] = [];
  // A failed path is attributed to a server only once all servers have probed it, so confirming it takes a round more.
  for (let recheck = 0; recheck < MAX_RECHECKS && confirmed.length < diagnosis.faults.length; recheck += 1) {
    const suspected = diagnosis.faults;
    const awaitsGossip = suspected.some(({ kind }) => kind.includes('Backend'));
    await clock.sleep(awaitsGossip ? GOSSIP_DELAY_MS : RECHECK_DELAY_MS, signal);
    networks = await read();
    findings = await probeUntilConclusive(networks, findings);
    diagnosis = diagnoseNetwork({ swarm: networks, findings, now: now() });
    const isLast = recheck === MAX_RECHECKS - 1;
    confirmed = diagnosis.faults.filter((fault) =>
      suspected.some((earlier) => earlier.key === fault.key || (isLast && isSamePathFault(earlier, fault))),
    );
  }
  return { networks: withDataAddresses(networks, findings), findings, ports: diagnosis.ports, faults: confirmed };
}

/** The servers that a failed path is attributed to change with the load of others, and with them the fault's key. */
const isSamePathFault = (a: NetworkFault, b: NetworkFault): boolean =>
  a.kind === b.kind && isPathFault(a) && a.servers.some((server) => b.servers.includes(server));

/** Runs `probeNetworks` on a cluster's machines. Returns null if no manager responds. */
export async function examineMachines(
  machines: readonly Machine[],
  engineOf: (machine: MachineId) => Engine,
  probeMachine: (machine: MachineId, request: NetworkProbeRequest) => Promise<NetworkFindings>,
  clock: Clock,
  signal: AbortSignal,
): Promise<ExaminedNetworks | null> {
  const manager = machines.find(({ engine }) => engine?.isManager === true && engine.error === null);
  if (!manager) return null;
  const ids = new Map(machines.flatMap(({ id, engine }) => (engine?.nodeId ? [[engine.nodeId, id] as const] : [])));
  return probeNetworks(
    {
      read: () => readNetworks(engineOf(manager.id), signal),
      now: clock.now,
      async probe(server, request) {
        const id = ids.get(server);
        if (id === undefined) return noFindings('no-result', "the node's engine does not respond");
        return probeMachine(id, request).catch((error: unknown) => noFindings('no-result', describeError(error)));
      },
    },
    clock,
    signal,
  );
}
