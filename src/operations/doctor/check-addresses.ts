import { type Network, overlap, parseNetwork } from '../../model/cluster-spec/network.ts';
import type { DoctorFinding } from '../../model/finding.ts';
import type { EngineFacts } from '../../model/hosts/host-facts.ts';
import { errorFinding, type LocalCluster, ok, warning } from './local-cluster.ts';

interface UsedRange {
  readonly text: string;
  readonly network: Network;
  readonly description: string;
}

/**
 * Checks each cluster's subnets for overlap with the engine's networks, the host's routes and the other cluster specs.
 */
export function checkAddresses(facts: EngineFacts, clusters: readonly LocalCluster[]): readonly DoctorFinding[] {
  return clusters.map((localCluster) => {
    const inUse = [...usedRanges(facts, localCluster), ...otherSubnets(localCluster, clusters)];
    return (
      checkSubnet(localCluster, inUse) ??
      checkAddressPools(localCluster, inUse) ??
      noOverlapFinding(facts, localCluster)
    );
  });
}

/**
 * Checks the node network. Docker rejects a subnet that overlaps another of its networks, and overlapping host routes
 * would become unreachable.
 */
function checkSubnet({ cluster, local }: LocalCluster, inUse: readonly UsedRange[]): DoctorFinding | null {
  const conflict = local.subnet === null ? null : firstOverlap(local.subnet, inUse);
  if (conflict === null) return null;
  const remediation = 'choose another spec.local.subnet, or omit it to let skep find a free subnet';
  return errorFinding(
    'addresses',
    `spec.local.subnet ${local.subnet} overlaps ${conflict.description} (${conflict.text})`,
    remediation,
    cluster,
  );
}

/** Checks the overlay address pools. Tasks cannot reach an external network that overlaps their overlay network. */
function checkAddressPools({ cluster, addressPools }: LocalCluster, inUse: readonly UsedRange[]): DoctorFinding | null {
  for (const pool of addressPools) {
    const conflict = firstOverlap(pool, inUse);
    if (conflict === null) continue;
    const message = `overlay networks are allocated from ${pool}, which overlaps with ${conflict.description} (${conflict.text}): tasks may be unable to reach that network`;
    return warning('addresses', message, 'set spec.swarm.addressPools to a network that is not in use', cluster);
  }
  return null;
}

function noOverlapFinding({ host }: EngineFacts, { cluster }: LocalCluster): DoctorFinding {
  if (host?.routes) return ok('addresses', "no overlap with this engine's networks or the host's routes", cluster);
  const message = "no overlap with networks of this engine; the host's routes are not known";
  return warning('addresses', message, "compare the subnets with the output of ip route on the engine's host", cluster);
}

/** The ranges in use, excluding the cluster's own network and the host's route to it. */
function usedRanges({ networks, host }: EngineFacts, { cluster }: LocalCluster): readonly UsedRange[] {
  const ownSubnets = new Set(
    networks.filter((network) => cluster !== null && network.cluster === cluster).flatMap(({ subnets }) => subnets),
  );
  const engineRanges = networks
    .filter((network) => cluster === null || network.cluster !== cluster)
    .flatMap(({ name, subnets }) => subnets.flatMap((text) => toUsedRange(text, `the engine's network ${name}`)));
  const engineSubnets = new Set(engineRanges.map(({ text }) => text));
  const routes = (host?.routes ?? [])
    .filter(({ network }) => !ownSubnets.has(network) && !engineSubnets.has(network))
    .flatMap(({ device, network }) => toUsedRange(network, `a host route via ${device}`));
  return [...engineRanges, ...routes];
}

function otherSubnets(localCluster: LocalCluster, clusters: readonly LocalCluster[]): readonly UsedRange[] {
  return clusters
    .filter((other) => other !== localCluster)
    .flatMap(({ cluster, local }) =>
      local.subnet === null ? [] : toUsedRange(local.subnet, `the subnet of ${cluster}`),
    );
}

function toUsedRange(text: string, description: string): UsedRange[] {
  const network = parseNetwork(text);
  return network === null ? [] : [{ text, network, description }];
}

function firstOverlap(text: string, inUse: readonly UsedRange[]): UsedRange | null {
  const network = parseNetwork(text);
  return (network && inUse.find((other) => overlap(network, other.network))) ?? null;
}
