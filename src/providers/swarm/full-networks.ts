import { freeAddressesIn } from '../../model/network/addresses.ts';
import type { OverlayNetwork } from '../../model/network.ts';
import type { ApiService, ApiTask } from './api.ts';

/**
 * Detects overlay networks that have run out of IP addresses. Docker reports no error, or does not name the network.
 * Pure.
 */

/** The fields that skep reads from `GET /networks`. */
export interface ApiNetwork {
  readonly Id: string;
  readonly Name: string;
  readonly Ingress?: boolean;
  readonly Driver?: string;
  readonly Options?: Readonly<Record<string, string>> | null;
  readonly IPAM?: { readonly Config?: readonly { readonly Subnet?: string }[] | null } | null;
}

/**
 * True if the task has not been scheduled, or its node could not allocate an address (swarmkit, scheduler and agent).
 */
export const lacksAddress = ({ Status }: ApiTask): boolean =>
  Status.State === 'new' || /ip addresses may be exhausted/.test(Status.Err ?? '');

/** Sets the error of each task that is waiting for an address on an exhausted network. */
export function withFullNetworks(
  tasks: readonly ApiTask[],
  services: readonly ApiService[],
  networks: readonly ApiNetwork[],
): readonly ApiTask[] {
  const full = networks.filter((network) => freeAddressesIn(addressUsageOf(network, tasks, services)) <= 0);
  return tasks.map((task) => {
    const { Spec } = services.find(({ ID }) => ID === task.ServiceID) ?? {};
    const targets = (Spec?.TaskTemplate?.Networks ?? []).map(({ Target }) => Target);
    const usesIngress = (Spec?.EndpointSpec?.Ports ?? []).some(({ PublishMode }) => PublishMode !== 'host');
    const isAttached = ({ Id, Name, Ingress }: ApiNetwork): boolean =>
      targets.includes(Id) || targets.includes(Name) || (Ingress === true && usesIngress);
    const network = lacksAddress(task) ? full.find(isAttached) : undefined;
    if (!network) return task;
    const Err = `the network ${network.Name} (${subnetsOf(network).join(', ')}) has no free IP addresses`;
    return { ...task, Status: { ...task.Status, Err } };
  });
}

export const subnetsOf = ({ IPAM }: ApiNetwork): readonly string[] =>
  (IPAM?.Config ?? []).flatMap(({ Subnet }) => (Subnet && !Subnet.includes(':') ? Subnet : []));

/** The network, gateway and broadcast addresses. */
const RESERVED_ADDRESSES = 3;

/**
 * Counts the network's usable addresses and their users: service VIPs, tasks, and nodes that run one of those tasks.
 */
export function addressUsageOf(
  network: ApiNetwork,
  tasks: readonly ApiTask[],
  services: readonly ApiService[],
): Pick<OverlayNetwork, 'size' | 'used'> {
  const subnets = subnetsOf(network);
  const size = subnets.reduce((sum, subnet) => sum + 2 ** (32 - Number(subnet.split('/')[1])) - RESERVED_ADDRESSES, 0);
  const attachedTasks = tasks.filter((task) =>
    task.NetworksAttachments?.some((attachment) => attachment.Network.ID === network.Id),
  );
  const servicesWithVip = services.filter((service) =>
    service.Endpoint?.VirtualIPs?.some(({ NetworkID }) => NetworkID === network.Id),
  );
  const servers = new Set(attachedTasks.map(({ NodeID }) => NodeID)).size;
  return {
    size: subnets.length > 0 ? size : null,
    used: { services: servicesWithVip.length, tasks: attachedTasks.length, servers },
  };
}
