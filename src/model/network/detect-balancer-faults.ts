import { ON_SERVER } from '../commands.ts';
import type { NodeId } from '../ids.ts';
import type { NetworkFault, NetworkRemediation, NetworkService } from '../network.ts';
import type { LoadBalancer } from './data-plane.ts';
import { formatList } from './detect-faults.ts';
import {
  conflictingPortOf,
  type InspectedServer,
  ingressOf,
  inspectedServers,
  type ProbeRound,
  settledTasks,
  virtualServiceOf,
} from './server-state.ts';

/** Whether a server has another fault that keeps it from learning of a task. */
type IsExplained = (server: NodeId, service: string | null, taskServer: NodeId) => boolean;

/** Compares each server's IPVS load balancers with the running tasks. Pure. */
export function detectBalancerFaults(round: ProbeRound, isExplained: IsExplained): readonly NetworkFault[] {
  const servers = inspectedServers(round);
  const needsIpvs = (server: InspectedServer): boolean => balancedServices(server, round).length > 0;
  // A drained server balances nothing yet, but it will as soon as it gets a task.
  const willNeedIpvs = (server: InspectedServer): boolean =>
    !server.dataPlane.hasIpvs &&
    (server.dataPlane.canLoadIpvs ? needsIpvs(server) : servicesWithVirtualIps(round).length > 0);
  const usesMesh = round.swarm.services.some(({ ports = [] }) => ports.some(({ mode }) => mode === 'ingress'));
  if (!usesMesh && servers.every(({ dataPlane }) => !dataPlane.hasIpvs))
    return [
      ...virtualIpsUnsupported(servers.filter(needsIpvs)),
      ...servers.flatMap((s) => hostNotForwarding(s, round)),
    ];
  return servers.flatMap((server) => {
    // Without gossip, Docker does not learn of any backend.
    const knowsTasks = isResponsive(server.id, round) && !isExplained(server.id, null, server.id);
    const lacksIpvs =
      knowsTasks &&
      isIpvsUnused(server) &&
      balancedServices(server, round).some((entry) => !portConflictOf(server, entry, round));
    return [
      ...hostNotForwarding(server, round),
      ...(willNeedIpvs(server) || lacksIpvs
        ? [ipvsUnavailable(server, round)]
        : [...namespacesNotForwarding(server, round), ...backendFaults(server, round, isExplained)]),
    ];
  });
}

interface BalancedService {
  readonly balancer: LoadBalancer;
  readonly service: NetworkService;
}

/** The services that the server's load balancers should distribute connections to. */
const balancedServices = ({ dataPlane }: InspectedServer, { swarm, now }: ProbeRound): readonly BalancedService[] =>
  dataPlane.loadBalancers.flatMap((balancer) =>
    swarm.services
      .filter((service) => service.virtualIps?.[balancer.network] && settledTasks(service, now).length > 0)
      .map((service) => ({ balancer, service })),
  );

const servicesWithVirtualIps = ({ swarm, now }: ProbeRound): readonly NetworkService[] =>
  swarm.services.filter((service) => service.virtualIps && settledTasks(service, now).length > 0);

/** Docker looks for IPVS only when it starts. If the module is loaded later, every load balancer stays empty. */
const isIpvsUnused = ({ dataPlane: { loadBalancers } }: InspectedServer): boolean =>
  loadBalancers.every(({ hasRules, services }) => hasRules && services.length === 0);

const portsOf = (services: readonly NetworkService[], mode?: 'ingress'): readonly number[] =>
  services.flatMap(({ ports = [] }) => ports.flatMap((port) => (!mode || port.mode === mode ? port.port : [])));

/** The routing mesh ports that depend on this load balancer. */
const meshPortsOf = ({ network }: LoadBalancer, services: readonly NetworkService[], { swarm }: ProbeRound) =>
  swarm.networks.some(({ id, isIngress }) => id === network && isIngress) ? portsOf(services, 'ingress') : [];

const networkName = ({ network }: LoadBalancer, { swarm }: ProbeRound): string =>
  swarm.networks.find(({ id }) => id === network)?.name ?? network;

const serviceNames = (services: readonly NetworkService[]): string =>
  formatList([...new Set(services.map(({ name }) => name))].sort());

/** Some hosts cannot have IPVS, such as LXC containers. Their operators use DNS round robin, so this is no outage. */
function virtualIpsUnsupported(servers: readonly InspectedServer[]): readonly NetworkFault[] {
  if (servers.length === 0) return [];
  return [
    {
      kind: 'VirtualIpsUnsupported',
      key: 'VirtualIpsUnsupported',
      servers: servers.map(({ id }) => id).sort(),
      saw: 'no server has loaded the kernel module ip_vs (IPVS), so the virtual IPs of services do not work',
      effect: 'Connections to a service by its name are refused. The name tasks.SERVICE still works.',
      fixes: [
        { description: 'load ip_vs and restart Docker on each server, or set endpoint_mode: dnsrr on the services' },
      ],
    },
  ];
}

function ipvsUnavailable(server: InspectedServer, round: ProbeRound): NetworkFault {
  const { id, name, dataPlane } = server;
  const services = servicesWithVirtualIps(round);
  const ports = [...new Set(portsOf(services, 'ingress'))].sort((a, b) => a - b);
  const cause = dataPlane.hasIpvs ? 'Docker has created no IPVS service' : 'the kernel module ip_vs is not loaded';
  const affected =
    ports.length === 0 ? '' : `${ports.length === 1 ? 'port' : 'ports'} ${formatList(ports.map(String))} and `;
  return {
    kind: 'IpvsUnavailable',
    key: `IpvsUnavailable ${id}`,
    servers: [id],
    ports,
    saw: `${name} has no load balancer for ${affected}the virtual IPs of ${serviceNames(services)}: ${cause}`,
    effect: `${name} refuses connections to the routing mesh, and its containers cannot reach services by name.`,
    fixes: [
      ...dataPlane.ipvsBlockedBy.map((file) => ({
        description: 'stop blocking the module',
        command: ON_SERVER.unblockIpvs(file),
        on: id,
      })),
      ...(dataPlane.hasIpvs
        ? []
        : [{ description: 'load the module', command: ON_SERVER.loadModule('ip_vs'), on: id }]),
      {
        description: "restart Docker and this server's tasks, one server at a time",
        command: ON_SERVER.restartEngine(),
        on: id,
      },
    ],
  };
}

/** Never repaired automatically: an operator may have disabled forwarding, and it affects more than Docker. */
function hostNotForwarding({ id, name, dataPlane }: InspectedServer, { swarm }: ProbeRound): readonly NetworkFault[] {
  const local = swarm.services.filter(({ tasks }) => tasks.some(({ server }) => server === id));
  const running = swarm.services.filter(({ tasks }) => tasks.length > 0);
  const ports = [...new Set([...portsOf(running, 'ingress'), ...portsOf(local)])].sort((a, b) => a - b);
  if (dataPlane.isForwarding || ports.length === 0) return [];
  return [
    {
      kind: 'ForwardingDisabled',
      key: `ForwardingDisabled ${id}`,
      servers: [id],
      ports,
      saw: `${name} does not forward packets to the published ${ports.length === 1 ? 'port' : 'ports'} ${formatList(ports.map(String))}: net.ipv4.ip_forward is 0`,
      effect: `Connections from other machines to ${name} time out. Connections from ${name} itself succeed.`,
      fixes: [
        { description: 'enable IP forwarding', command: ON_SERVER.enableForwarding(), on: id },
        { description: 'then remove any setting in /etc/sysctl.conf or /etc/sysctl.d that disables it' },
      ],
    },
  ];
}

function namespacesNotForwarding(server: InspectedServer, round: ProbeRound): readonly NetworkFault[] {
  const balanced = balancedServices(server, round);
  return server.dataPlane.loadBalancers.flatMap((balancer): readonly NetworkFault[] => {
    const services = balanced.flatMap((entry) => (entry.balancer === balancer ? entry.service : []));
    if (balancer.isForwarding || services.length === 0) return [];
    const command = ON_SERVER.enableForwarding(balancer.namespace);
    return [
      {
        kind: 'ForwardingDisabled',
        key: `ForwardingDisabled ${server.id} ${balancer.network}`,
        servers: [server.id],
        ports: meshPortsOf(balancer, services, round),
        saw: `the load balancer of the network ${networkName(balancer, round)} on ${server.name} does not forward packets for ${serviceNames(services)}: net.ipv4.ip_forward is 0 in the namespace ${balancer.namespace}`,
        effect: `Connections through ${server.name} time out.`,
        fixes: [{ description: 'enable IP forwarding (no downtime)', command: command, on: server.id }],
        repair: [command],
      },
    ];
  });
}

function backendFaults(server: InspectedServer, round: ProbeRound, isExplained: IsExplained): readonly NetworkFault[] {
  const { id, dataPlane } = server;
  // A busy server processes gossip late.
  if (round.findings.get(id)?.isBusy) return [];
  return balancedServices(server, round).flatMap(({ balancer, service }): readonly NetworkFault[] => {
    const { network, namespace, hasRules } = balancer;
    if (!hasRules) return [];
    const virtualService = virtualServiceOf(dataPlane, network, service);
    const backends = virtualService?.backends ?? [];
    const active = backends.flatMap(({ address, weight }) => (weight > 0 ? address : []));
    const known = [...service.tasks.map(({ addresses }) => addresses), ...(service.startingAddresses ?? [])];
    const stale = active.filter((address) => !known.some((addresses) => addresses[network] === address)).sort();
    // Gossip removes the tasks of a dead server before the managers notice.
    const missing = settledTasks(service, round.now)
      .filter((task) => isResponsive(task.server, round) && !isExplained(id, service.id, task.server))
      .flatMap(({ addresses }) => addresses[network] ?? [])
      .filter((address) => !active.includes(address))
      .sort();

    const subject = `the load balancer (IPVS) on ${server.name}`;
    const target = `${service.name} on the network ${networkName(balancer, round)}`;
    const fault = (
      kind: NetworkFault['kind'],
      addresses: readonly string[],
      commands: readonly string[],
      description: string,
    ) => ({
      kind,
      // Each set of addresses is confirmed on its own, so that a repair changes no backend at its first sighting.
      key: [kind, id, service.id, network, ...addresses].join(' '),
      servers: [id],
      service: { id: service.id, name: service.name },
      ports: meshPortsOf(balancer, [service], round),
      ...(commands.length > 0 && { fixes: ipvsadmFixes(server, description, commands) }),
      ...(commands.length > 0 && dataPlane.hasIpvsadm && kind !== 'BackendsIncomplete' && { repair: commands }),
    });
    const faults: NetworkFault[] = [];
    if (virtualService && stale.length > 0) {
      const commands = stale.map((address) => ON_SERVER.removeBackend(namespace, virtualService.mark, address));
      faults.push({
        ...fault('StaleBackend', stale, commands, 'remove the backend (no downtime)'),
        saw: `${subject} sends connections for ${target} to ${formatList(stale)}, where no task of that service runs`,
        effect: `Some connections to ${service.name} through ${server.name} fail or reach another service.`,
      });
    }
    if (missing.length > 0) {
      const commands = missing.flatMap((address) => {
        const exists = backends.some((backend) => backend.address === address);
        return virtualService ? ON_SERVER.addBackend(namespace, virtualService.mark, address, exists) : [];
      });
      // Docker may never remove a backend that it did not add, so skep adds one only if no client gets through.
      const hasOtherTasks = active.length > stale.length;
      faults.push({
        ...fault(
          hasOtherTasks ? 'BackendsIncomplete' : 'MissingBackend',
          missing,
          commands,
          'add the backend (no downtime)',
        ),
        saw: `${subject} lacks the running ${missing.length === 1 ? 'task' : 'tasks'} at ${formatList(missing)} of ${target}`,
        effect: hasOtherTasks
          ? 'The other tasks get all connections through this server, which fail if those tasks stop.'
          : `All connections to ${service.name} through ${server.name} fail.`,
        ...portConflictOf(server, { balancer, service }, round),
      });
    }
    return faults;
  });
}

/** The cause and the fix if a port in use keeps the service out of this load balancer. Restarting Docker does not help. */
function portConflictOf(
  server: InspectedServer,
  { balancer, service }: BalancedService,
  round: ProbeRound,
): Pick<NetworkFault, 'saw' | 'effect' | 'fixes'> | undefined {
  const port = conflictingPortOf(server, service, round);
  if (port === undefined || balancer.network !== ingressOf(round.swarm)) return undefined;
  return {
    saw: `a process on ${server.name} listens on port ${port}, so Docker has not published ${service.name} there`,
    effect: `Clients of that port reach the process, and no port of the routing mesh on ${server.name} leads to ${service.name}.`,
    fixes: [
      { description: `publish another port for ${service.name}, or stop that process and then restart the service` },
    ],
  };
}

function isResponsive(server: NodeId, { findings }: ProbeRound): boolean {
  const result = findings.get(server);
  return result?.dataPlane !== undefined && !result.isBusy;
}

const ipvsadmFixes = (
  { id, name, dataPlane }: InspectedServer,
  description: string,
  commands: readonly string[],
): readonly NetworkRemediation[] => [
  ...(dataPlane.hasIpvsadm ? [] : [{ description: `install the package ipvsadm on ${name}` }]),
  ...commands.map((command, index) => ({ description: index === 0 ? description : '', command, on: id })),
];
