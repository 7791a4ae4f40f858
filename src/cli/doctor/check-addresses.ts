import { type Network, overlap, parseNetwork } from '../../model/cluster-spec/network.ts';
import type { Finding } from '../../model/finding.ts';
import type { EngineFacts } from '../../model/hosts/host-facts.ts';
import { type LocalCluster, ok, trouble, warning } from './local-cluster.ts';

interface UsedRange {
  readonly text: string;
  readonly network: Network;
  readonly what: string;
}

/**
 * Checks each cluster's subnets for overlap with the engine's networks, the host's routes and the other cluster specs.
 */
export function checkAddresses(facts: EngineFacts, wanted: readonly LocalCluster[]): readonly Finding[] {
  return wanted.map((one) => {
    const taken = [...usedRanges(facts, one), ...otherSubnets(one, wanted)];
    return checkSubnet(one, taken) ?? checkAddressPools(one, taken) ?? noOverlapFinding(facts, one);
  });
}

/**
 * Checks the node network. Docker rejects a subnet that overlaps another of its networks, and overlapping host routes
 * would become unreachable.
 */
function checkSubnet({ cluster, local }: LocalCluster, taken: readonly UsedRange[]): Finding | null {
  const met = local.subnet === null ? null : firstOverlap(local.subnet, taken);
  if (met === null) return null;
  const cure = 'choose another spec.local.subnet, or omit it to let skep find a free subnet';
  return trouble('addresses', `spec.local.subnet ${local.subnet} overlaps ${met.what} (${met.text})`, cure, cluster);
}

/** Checks the overlay address pools. Tasks cannot reach an external network that overlaps their overlay network. */
function checkAddressPools({ cluster, addressPools }: LocalCluster, taken: readonly UsedRange[]): Finding | null {
  for (const pool of addressPools) {
    const met = firstOverlap(pool, taken);
    if (met === null) continue;
    const saw = `overlay networks are allocated from ${pool}, which overlaps with ${met.what} (${met.text}): tasks may be unable to reach that network`;
    return warning('addresses', saw, 'set spec.swarm.addressPools to a network that is not in use', cluster);
  }
  return null;
}

function noOverlapFinding({ host }: EngineFacts, { cluster }: LocalCluster): Finding {
  if (host?.routes) return ok('addresses', "no overlap with this engine's networks or the host's routes", cluster);
  const saw = "no overlap with networks of this engine; the host's routes are not known";
  return warning('addresses', saw, "compare the subnets with the output of ip route on the engine's host", cluster);
}

/** The ranges in use, excluding the cluster's own network and the host's route to it. */
function usedRanges({ networks, host }: EngineFacts, { cluster }: LocalCluster): readonly UsedRange[] {
  const own = new Set(
    networks.filter((network) => cluster !== null && network.cluster === cluster).flatMap(({ subnets }) => subnets),
  );
  const byEngine = networks
    .filter((network) => cluster === null || network.cluster !== cluster)
    .flatMap(({ name, subnets }) => subnets.flatMap((text) => entry(text, `the engine's network ${name}`)));
  const known = new Set(byEngine.map(({ text }) => text));
  const routes = (host?.routes ?? [])
    .filter(({ network }) => !own.has(network) && !known.has(network))
    .flatMap(({ device, network }) => entry(network, `a host route via ${device}`));
  return [...byEngine, ...routes];
}

function otherSubnets(one: LocalCluster, wanted: readonly LocalCluster[]): readonly UsedRange[] {
  return wanted
    .filter((other) => other !== one)
    .flatMap(({ cluster, local }) => (local.subnet === null ? [] : entry(local.subnet, `the subnet of ${cluster}`)));
}

function entry(text: string, what: string): UsedRange[] {
  const network = parseNetwork(text);
  return network === null ? [] : [{ text, network, what }];
}

function firstOverlap(text: string, taken: readonly UsedRange[]): UsedRange | null {
  const network = parseNetwork(text);
  return (network && taken.find((other) => overlap(network, other.network))) ?? null;
}
