import { networkInterfaces } from 'node:os';
import { fail, ok, type Result } from '../../base/result.ts';
import type { Engine } from '../../docker/engine.ts';
import { isSubnetTaken, tryEngineCall } from '../../docker/problems.ts';
import { type Network, networkText, overlap, parseNetwork } from '../../model/cluster-spec/network.ts';
import { type Problem, refused } from '../../model/problem.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ClusterRef } from '../refs.ts';
import { belongsToCluster, labelsOf, networkName } from './names.ts';
import { listContainers, type NetworkRow } from './resources.ts';
import { routedNetworks } from './routes.ts';

/**
 * The ranges that are searched for a free subnet: the last of Docker's default pools in 172.16.0.0/12 (moby,
 * libnetwork/ipamutils). A /24 holds 240 nodes.
 */
const SUBNET_SEARCH_RANGES: readonly string[] = ['172.30.0.0/16', '172.31.0.0/16'];
const PREFIX = 24;

/** Ensures that the cluster's network exists, and returns its subnet. Never modifies a network that is not skep's. */
export async function ensureNetwork(
  host: Engine,
  owner: string,
  ref: ClusterRef,
  signal: AbortSignal,
): Promise<Result<string, Problem>> {
  const name = networkName(ref.cluster);
  const networks = await tryEngineCall("the host's Docker engine", signal, () =>
    host.call<readonly NetworkRow[]>({ method: 'GET', path: '/networks' }, signal),
  );
  if (!networks.ok) return networks;
  const existing = networks.value.find((row) => row.Name === name);
  if (existing) return subnetOf(existing, owner, ref);
  const declared = ref.spec.spec.local.subnet ?? (await subnetOfMachines(host, owner, ref, signal));
  const candidates = declared === null ? candidateSubnets(takenNetworks(networks.value, ref)) : [declared];
  for (const subnet of candidates) {
    let overlaps = false;
    const created = await tryEngineCall(
      name,
      signal,
      () => create(host, owner, ref, subnet, signal),
      (error) => {
        overlaps = isSubnetTaken(error);
        const detail = `${subnet} overlaps another network of this Docker engine`;
        return overlaps ? { kind: 'refused', field: 'spec.local.subnet', detail } : null;
      },
    );
    if (created.ok) return ok(subnet);
    if (!overlaps || declared !== null) return created;
  }
  return fail({
    kind: 'no-capacity',
    what: `no free /${PREFIX} in ${SUBNET_SEARCH_RANGES.join(' or ')}: set spec.local.subnet`,
  });
}

/**
 * The subnet of a network that an operator removed, derived from the machines, which keep their addresses. Null if the
 * cluster has no machines.
 */
async function subnetOfMachines(host: Engine, owner: string, { cluster }: ClusterRef, signal: AbortSignal) {
  const [machine] = await listContainers(host, labelsOf(owner, cluster, 'machine'), signal);
  const network = parseNetwork(`${machine?.Labels?.[LABEL.address]}/${PREFIX}`);
  return network && networkText(network);
}

function subnetOf(row: NetworkRow, owner: string, { cluster }: ClusterRef): Result<string, Problem> {
  const subnet = row.Labels?.[LABEL.subnet];
  if (belongsToCluster(row.Labels, owner, cluster, 'network') && subnet !== undefined) return ok(subnet);
  return refused(`the name ${row.Name} is used by a network that does not belong to this cluster`);
}

async function create(
  host: Engine,
  owner: string,
  ref: ClusterRef,
  subnet: string,
  signal: AbortSignal,
): Promise<void> {
  const body = {
    Name: networkName(ref.cluster),
    CheckDuplicate: true, // before API 1.44, duplicate network names were possible; ignored since
    Driver: 'bridge',
    IPAM: { Config: [{ Subnet: subnet }] },
    Labels: labelsOf(owner, ref.cluster, 'network', { [LABEL.subnet]: subnet }),
  };
  await host.call({ method: 'POST', path: '/networks/create', body, limitMs: 15_000 }, signal);
}

/**
 * The networks of this engine, those of the host (which may include another engine's), and the swarm's address pools.
 */
function takenNetworks(rows: readonly NetworkRow[], ref: ClusterRef): readonly Network[] {
  const engine = rows.flatMap((row) => row.IPAM?.Config?.map(({ Subnet }) => Subnet ?? '') ?? []);
  const host = Object.values(networkInterfaces()).flatMap((list) => list?.map(({ cidr }) => cidr ?? '') ?? []);
  return [...engine, ...host, ...ref.spec.spec.swarm.addressPools].flatMap((text) => parseNetwork(text) ?? []);
}

/** Prefers subnets that the host has no route to, because another engine or a VPN may be using the others. */
function candidateSubnets(taken: readonly Network[]): readonly string[] {
  const routed = routedNetworks().flatMap((text) => parseNetwork(text) ?? []);
  return [...new Set([...freeSubnets([...taken, ...routed]), ...freeSubnets(taken)])];
}

/** Every /24 of the search space that overlaps with none of `taken`, lowest first. */
export function freeSubnets(taken: readonly Network[]): readonly string[] {
  const size = 2 ** (32 - PREFIX);
  return SUBNET_SEARCH_RANGES.flatMap((text) => {
    const space = parseNetwork(text);
    if (space === null) return [];
    return Array.from({ length: (space.last - space.first + 1) / size }, (_, i): Network => {
      const first = space.first + i * size;
      return { first, last: first + size - 1, prefix: PREFIX };
    });
  })
    .filter((candidate) => !taken.some((network) => overlap(network, candidate)))
    .map(networkText);
}
