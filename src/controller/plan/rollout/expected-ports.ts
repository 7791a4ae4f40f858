import type { NodeId } from '../../../model/ids.ts';
import { causeOf, type NetworkView, type TrackedFault } from '../../../model/network/watch.ts';
import type { PortStatus } from '../../../model/network.ts';
import type { ExpectedPort, Rollout } from '../../../model/record.ts';
import { hasUnknownInternals } from '../../../model/swarm/engine-releases.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView, SwarmView } from '../../../model/swarm/swarm-view.ts';
import { intentOf, isJoining, type Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';

/**
 * The published ports that have answered during a rollout, and so must answer again after each node. They are recorded
 * by pool, so that a replacement node inherits them.
 */

/** An expected port that did not answer on a node in the last round of probes. */
export interface MissingPort {
  readonly expected: ExpectedPort;
  readonly service: ServiceView;
  readonly node: NodeId;
  readonly hostname: string;
  /** False if the probes have no result for the port. */
  readonly hasFailed: boolean;
  /** The confirmed fault that explains the failure, if there is one. */
  readonly cause: TrackedFault | undefined;
}

/**
 * The nodes whose network a rollout checks: the admitted, ready and reachable nodes of declared pools. Nodes that skep
 * is draining or holding back are excluded, except for servers listed in the spec, which return to service.
 */
export const nodesToProbe = ({ nodes }: LiveSituation): readonly Node[] =>
  nodes.filter(
    ({ machine, member, pool }) =>
      pool !== null &&
      machine.engine !== null &&
      member?.state === 'ready' &&
      !isJoining(member) &&
      (intentOf(member) === null || pool.listed.length > 0),
  );

/**
 * The service that publishes the port. Undefined if the service was removed, no longer publishes the port, or has opted
 * out of probes.
 */
const publisherOf = ({ service, port }: ExpectedPort, { services }: SwarmView): ServiceView | undefined =>
  services.find(
    ({ id, ports = [], hostPorts, labels }) =>
      id === service && [...ports, ...hostPorts].includes(`${port}/tcp`) && labels[LABEL.probe] !== 'off',
  );

/**
 * Whether the service has a task that should make the port answer on this node. A port in the routing mesh needs a
 * running task anywhere. One in host mode counts wherever a task is assigned, even if that fails to start, for example
 * because another process took the port at boot.
 */
function hasTaskFor({ port }: ExpectedPort, service: ServiceView, node: NodeId, { tasks }: SwarmView): boolean {
  const wanted = tasks.filter(({ serviceId, desired }) => serviceId === service.id && WANTED_STATES.includes(desired));
  return service.hostPorts.includes(`${port}/tcp`)
    ? wanted.some(({ nodeId }) => nodeId === node)
    : wanted.some(({ state }) => state === 'running');
}

/** A task's desired state is `ready` during its restart delay. */
const WANTED_STATES: readonly string[] = ['ready', 'running'];

/** The last results for a port, by node. */
export const resultsFor = ({ service, port }: ExpectedPort, network?: NetworkView): ReadonlyMap<NodeId, PortStatus> =>
  new Map(
    (network?.ports ?? []).flatMap((result) =>
      result.service.id === service && result.port === port ? [[result.server, result] as const] : [],
    ),
  );

/**
 * The expected ports that should answer on a node but did not, with one entry for each port and node. Ignores nodes
 * that have not been probed since their engines started.
 */
export function missingPorts(ports: readonly ExpectedPort[], situation: LiveSituation): readonly MissingPort[] {
  const { swarm, infrastructure, now, facts } = situation;
  const { network } = infrastructure;
  if (network === undefined) return [];
  const probed = nodesToProbe(situation).filter(({ machine }) => network.asked.includes(machine.id));
  return ports.flatMap((expected) => {
    const service = publisherOf(expected, swarm);
    if (!service) return [];
    const results = resultsFor(expected, network);
    return probed.flatMap(({ member, pool }): readonly MissingPort[] => {
      if (!member || pool?.name !== expected.pool || expected.except.includes(member.id)) return [];
      const result = results.get(member.id);
      if (result?.isAnswering || !hasTaskFor(expected, service, member.id, swarm)) return [];
      // A reply counts only if its TTL fits Docker's namespaces, so on such an engine only a failure is conclusive.
      if (!result && hasUnknownInternals(member.engineVersion)) return [];
      // Nodes probe each other's ports, so the replacement of a single node has no results once the old one has left.
      if (!result && swarm.members.length === 1) return [];
      const cause = result && causeOf(result, network.faults, now);
      // A forecast runs no probes.
      if (facts.isForecast && !cause) return [];
      const { id: node, hostname } = member;
      return [{ expected, service, node, hostname, hasFailed: result !== undefined, cause }];
    });
  });
}

/**
 * Returns the `known` expected ports plus those that answer now, without those that are no longer published or probed.
 * A node on which a port answers is removed from that port's exceptions.
 */
function withAnsweringPorts(known: readonly ExpectedPort[], situation: LiveSituation): readonly ExpectedPort[] {
  const { nodes, swarm, infrastructure } = situation;
  const poolByNode = new Map(nodes.flatMap(({ member, pool }) => (member && pool ? [[member.id, pool.name]] : [])));
  const keyOf = ({ pool, service, port }: Omit<ExpectedPort, 'except'>): string => `${pool} ${service} ${port}`;
  const ports = new Map(known.map((expected) => [keyOf(expected), expected]));
  for (const { server, service, port, isAnswering } of infrastructure.network?.ports ?? []) {
    const pool = poolByNode.get(server);
    if (!isAnswering || pool === undefined) continue;
    const identity = { pool, service: service.id, port };
    // A new port is expected only on the nodes where it has answered, so the pool's other nodes start as exceptions.
    const except =
      ports.get(keyOf(identity))?.except ?? [...poolByNode].flatMap(([node, name]) => (name === pool ? [node] : []));
    ports.set(keyOf(identity), { ...identity, except: except.filter((node) => node !== server) });
  }
  return [...ports.values()].filter((expected) => publisherOf(expected, swarm));
}

/** What makes a missing port acceptable. */
interface Exemptions {
  readonly isSpecChanged: boolean;
  /** When an operator ran `skep rollout --now`, in ms since the epoch. Null if nobody has. */
  readonly forcedAt: number | null;
}

/**
 * Returns the rollout with its expected ports updated, and with the time since which any has been missing. A missing
 * port is no longer expected on its node if it fails when the spec changes, had a confirmed fault before the first node
 * was touched, or an operator ran `skep rollout --now`. That command accepts only the ports that were already missing,
 * so that skipping a maintenance window does not let a bad kernel reach every node.
 */
export function withExpectedPorts(
  { ports: _, portsMissingSince: _since, ...rollout }: Rollout,
  situation: LiveSituation,
  { isSpecChanged, forcedAt }: Exemptions,
): Rollout {
  const { ports: known = [], portsMissingSince } = situation.record.rollout ?? {};
  const candidates = withAnsweringPorts(known, situation);
  const missing = missingPorts(candidates, situation);
  const isOverridden = forcedAt !== null && portsMissingSince !== undefined && forcedAt >= portsMissingSince;
  // A port that fails before the first node is touched is not the rollout's doing.
  const accepted = missing.filter(
    ({ hasFailed, cause }) => isOverridden || (isSpecChanged && hasFailed) || (rollout.state === 'fresh' && cause),
  );
  const ports = candidates.map((port) => ({
    ...port,
    except: [...port.except, ...accepted.flatMap(({ expected, node }) => (expected === port ? [node] : []))],
  }));
  return {
    ...rollout,
    ...(ports.length > 0 && { ports }),
    ...(missing.length > accepted.length && { portsMissingSince: portsMissingSince ?? situation.now }),
  };
}
