import type { Engine } from '../../docker/engine.ts';
import type { NodeId } from '../../model/ids.ts';
import type { NetworkService, OverlayNetwork, PublishedPort, SwarmNetworks } from '../../model/network.ts';
import { LABEL } from '../../model/swarm/labels.ts';
import type { ApiNode, ApiService, ApiSwarm, ApiTask } from './api.ts';
import { type ApiNetwork, addressUsageOf, subnetsOf } from './full-networks.ts';
import { parseService } from './service-view.ts';
import { parseMember } from './swarm-view.ts';

/** Reads the swarm's overlay networks from a manager. */
export async function readNetworks(engine: Engine, signal: AbortSignal): Promise<SwarmNetworks> {
  const get = <T>(path: string, filters: object = {}): Promise<T> =>
    engine.call({ method: 'GET', path, query: { filters } }, signal);
  const [nodes, services, tasks, networks, { DataPathPort }] = await Promise.all([
    get<readonly ApiNode[]>('/nodes'),
    get<readonly ApiService[]>('/services'),
    get<readonly ApiTask[]>('/tasks', { 'desired-state': ['running'] }),
    get<readonly ApiNetwork[]>('/networks', { scope: ['swarm'], driver: ['overlay'] }),
    get<ApiSwarm>('/swarm'),
  ]);
  const view = viewNetworks(nodes, services, tasks, networks);
  return DataPathPort ? { ...view, dataPort: DataPathPort } : view;
}

/** Converts Docker's responses to skep's model. Pure. */
export function viewNetworks(
  nodes: readonly ApiNode[],
  services: readonly ApiService[],
  tasks: readonly ApiTask[],
  networks: readonly ApiNetwork[],
): SwarmNetworks {
  return {
    servers: nodes.map(parseMember).map(({ id, hostname, address, state, availability, labels, engineVersion }) => {
      const isDrainedBySkep = availability === 'drain' && LABEL.intent in labels;
      return {
        id,
        name: hostname,
        address,
        isReady: state === 'ready',
        ...(engineVersion && { engineVersion }),
        ...(isDrainedBySkep && { isDrainedBySkep }),
      };
    }),
    networks: networks.map((network): OverlayNetwork => {
      const { size, used } = addressUsageOf(network, tasks, services);
      return {
        id: network.Id,
        name: network.Name,
        subnets: subnetsOf(network),
        size,
        used: network.Ingress ? { ...used, servers: nodes.length } : used,
        ...(network.Ingress && { isIngress: true }),
        ...(network.Options?.encrypted !== undefined && { isEncrypted: true, vxlanIds: vxlanIdsOf(network) }),
      };
    }),
    services: services.map((service): NetworkService => {
      const { id, name, updating, labels } = parseService(service);
      const serviceTasks = tasks.filter(({ ServiceID }) => ServiceID === id);
      const running = serviceTasks.filter(({ Status }) => Status.State === 'running');
      const starting = serviceTasks.filter(
        ({ Status }) => !['running', 'complete', 'shutdown', 'failed', 'rejected'].includes(Status.State),
      );
      const virtualIps = virtualIpsOf(service, networks);
      const ports = tcpPortsOf(service);
      const keepalive = service.Spec.TaskTemplate?.ContainerSpec?.Sysctls?.['net.ipv4.tcp_keepalive_time'];
      return {
        id,
        name,
        isUpdating: updating,
        tasks: running.map(parseTask),
        ...(starting.length > 0 && { startingAddresses: starting.map((task) => parseTask(task).addresses) }),
        ...(virtualIps.length > 0 && { virtualIps: Object.fromEntries(virtualIps) }),
        ...(ports.length > 0 && { ports }),
        ...(keepalive !== undefined && { keepaliveSeconds: Number(keepalive) }),
        ...(labels[LABEL.probe] === 'off' && { isProbeDisabled: true }),
      };
    }),
  };
}

const vxlanIdsOf = ({ Options }: ApiNetwork): readonly number[] =>
  (Options?.['com.docker.network.driver.overlay.vxlanid_list']?.match(/\d+/g) ?? []).map(Number);

/** Omits networks with direct server return, whose load balancers work differently. */
function virtualIpsOf(
  { Endpoint }: ApiService,
  networks: readonly ApiNetwork[],
): readonly (readonly [string, string])[] {
  return (Endpoint?.VirtualIPs ?? []).flatMap(({ NetworkID, Addr }) => {
    const isDirect = networks.some(({ Id, Options }) => Id === NetworkID && Options?.dsr !== undefined);
    return Addr && !isDirect ? [[NetworkID, Addr.replace(/\/\d+$/, '')] as const] : [];
  });
}

/** A host-mode port without a fixed number differs for each task, and is omitted. */
function tcpPortsOf({ Endpoint }: ApiService): readonly PublishedPort[] {
  return (Endpoint?.Ports ?? [])
    .flatMap(({ PublishedPort: port, TargetPort, PublishMode, Protocol = 'tcp' }): readonly PublishedPort[] => {
      if (!port || Protocol !== 'tcp') return [];
      return [
        PublishMode === 'host' ? { port, mode: 'host', targetPort: TargetPort ?? port } : { port, mode: 'ingress' },
      ];
    })
    .sort((a, b) => a.port - b.port);
}

function parseTask({ ID, NodeID = '', Status, NetworksAttachments }: ApiTask): NetworkService['tasks'][number] {
  const addresses = (NetworksAttachments ?? []).flatMap(({ Network, Addresses }) => {
    const [address] = (Addresses ?? []).filter((cidr) => !cidr.includes(':'));
    return address === undefined ? [] : [[Network.ID, address.replace(/\/\d+$/, '')]];
  });
  return {
    id: ID,
    server: NodeID as NodeId,
    since: Date.parse(Status.Timestamp),
    addresses: Object.fromEntries(addresses),
  };
}
