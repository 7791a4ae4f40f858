import { declaredMethod } from '../../../model/data/backup-method.ts';
import type { SwarmInspection } from '../../../model/hosts/swarm-inspection.ts';
import { formatList } from '../../../model/network/detect-faults.ts';
import type { SwarmView } from '../../../model/swarm/swarm-view.ts';
import type { SwarmFinding } from './finding.ts';

/** Warns about setups that work now, and fail clients during a reboot or after an idle period. */
export const checkClientAccess = (inspection: SwarmInspection): readonly SwarmFinding[] => [
  ...checkSingleProxy(inspection.swarm),
  ...checkIdleTimeout(inspection),
];

const WEB_PORTS = ['80/tcp', '443/tcp'];

/** Any service that publishes HTTP or HTTPS counts as a proxy, whatever its image. */
function checkSingleProxy({ members, services, tasks }: SwarmView): readonly SwarmFinding[] {
  const proxies = services.filter(({ ports = [], hostPorts }) =>
    [...ports, ...hostPorts].some((port) => WEB_PORTS.includes(port)),
  );
  const running = tasks.filter(
    ({ serviceId, desired, state }) =>
      desired === 'running' && state === 'running' && proxies.some(({ id }) => id === serviceId),
  );
  const [node, ...otherNodes] = members.filter(({ id }) => running.some(({ nodeId }) => nodeId === id));
  if (!node || otherNodes.length > 0 || members.length === 1) return [];
  const names = proxies.flatMap(({ id, name }) => (running.some(({ serviceId }) => serviceId === id) ? [name] : []));
  return [
    {
      check: 'services',
      level: 'warning',
      saw: `port 80 or 443 is served only by ${formatList(names)} on ${node.hostname}`,
      effect: `Web clients fail when ${node.hostname} is drained, reboots or crashes.`,
      remediations: [
        {
          description:
            'run the proxy on at least two nodes, behind a load balancer with a health check: see docs/guides/ports.md#highly-available-address',
        },
      ],
    },
  ];
}

/** The default that `ipvsadm -l --timeout` shows. Docker does not change it. */
const IPVS_IDLE_TIMEOUT_SECONDS = 900;

/** Covers PostgreSQL, MySQL and MariaDB, which use the kernel's keepalive time unless configured otherwise. */
function checkIdleTimeout({ swarm, networks }: SwarmInspection): readonly SwarmFinding[] {
  const databases = swarm.services.filter(({ id, labels, image }) => {
    const { virtualIps = {}, keepaliveSeconds = Infinity } = networks.services.find((other) => other.id === id) ?? {};
    const isDatabase = [declaredMethod(labels, image), declaredMethod({}, image)].some(
      (method) => method !== null && method.way !== 'files',
    );
    return isDatabase && Object.keys(virtualIps).length > 0 && keepaliveSeconds >= IPVS_IDLE_TIMEOUT_SECONDS;
  });
  // A service without data only uses the image's client tools.
  const names = databases.flatMap(({ name, localData, networkData = [], pluginData = [] }) =>
    localData.length + networkData.length + pluginData.length > 0 ? [name] : [],
  );
  if (names.length === 0) return [];
  return [
    {
      check: 'network',
      level: 'warning',
      saw: `connections to the virtual IP of ${formatList(names)} are dropped after 15 idle minutes`,
      effect: 'A client that reuses such a connection gets "connection reset by peer".',
      remediations: [
        {
          description:
            "in the database's stack file, set sysctls: {net.ipv4.tcp_keepalive_time: 600}, or deploy.endpoint_mode: dnsrr. Both restart its tasks",
        },
      ],
    },
  ];
}
