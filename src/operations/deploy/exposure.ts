import type { StackFile } from '../../compose/stack-file.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { declaredMethod } from '../../model/data/backup-method.ts';
import { isSimulated, TRAITS } from '../../model/provider-traits.ts';

/** Who can reach the ports that a stack publishes. Pure. */

export interface ExposedPort {
  readonly service: string;
  readonly port: number;
  readonly protocol: string;
  readonly isDatabase: boolean;
  /** True: only the nodes with a task of the service answer, without the routing mesh. */
  readonly isHostMode: boolean;
}

/** MySQL, PostgreSQL, SQL Server, Redis, MongoDB, Elasticsearch, Memcached, CouchDB, ClickHouse and Cassandra. */
const DATABASE_PORTS = [3306, 5432, 1433, 6379, 27_017, 9200, 11_211, 5984, 8123, 9042];

export const publishedPortsOf = ({ services }: StackFile): readonly ExposedPort[] =>
  Object.entries(services).flatMap(([service, { ports = [], image }]) =>
    ports.map(({ published: port = 0, target = 0, protocol = 'tcp', mode }) => ({
      service,
      port,
      protocol,
      isHostMode: mode === 'host',
      isDatabase: DATABASE_PORTS.includes(target) || declaredMethod({}, image) !== null,
    })),
  );

/** The ports of the proxy that serves these routes. */
export const proxyPortsOf = (routes: readonly unknown[] = []): readonly ExposedPort[] =>
  (routes.length > 0 ? [80, 443] : []).map((port) => ({
    service: 'the proxy of the routes',
    port,
    protocol: 'tcp',
    isDatabase: false,
    isHostMode: false,
  }));

/** Only on AWS does skep decide who reaches the proxy's ports. */
export function describeRouteExposure(routes: readonly unknown[] | undefined, cluster: ClusterSpec): readonly string[] {
  const { aws } = cluster.spec;
  const ports = proxyPortsOf(routes);
  if (!aws || ports.length === 0) return [];
  const closed = ports.filter((port) => !reachOf(port, cluster.spec).isOpen);
  return [
    ...describeExposure(ports, cluster),
    ...(closed.length > 0
      ? ['  Warning: the routes cannot work, or get a certificate, until both ports are open.']
      : []),
    ...(aws.balancer || aws.template !== null
      ? []
      : [
          "  Warning: a node's address changes whenever it is stopped or replaced, and your DNS records must follow.",
          '  For an address that stays, set spec.aws.balancer.follow to true.',
        ]),
  ];
}

export const isOpenDatabase = (port: ExposedPort, { spec }: ClusterSpec): boolean =>
  port.isDatabase && reachOf(port, spec).isOpen;

/** One line for each port, and a warning for each database that other networks can reach. */
export function describeExposure(ports: readonly ExposedPort[], { spec }: ClusterSpec): readonly string[] {
  return ports.flatMap((published) => {
    const { text, isOpen, bypassesBalancer } = reachOf(published, spec);
    const line = `${published.port}/${published.protocol} (${published.service}): ${text}`;
    const warning = '  Warning: this is a database. To keep it private, publish it on 127.0.0.1, or remove the port.';
    const note = '  The load balancer needs no --open or spec.aws.network.allow. Direct connections bypass it.';
    return [line, ...(bypassesBalancer ? [note] : []), ...(isOpen && published.isDatabase ? [warning] : [])];
  });
}

interface Reach {
  readonly text: string;
  readonly isOpen: boolean;
  readonly bypassesBalancer?: boolean;
}

function reachOf(
  { port, protocol, isHostMode }: ExposedPort,
  { provider, aws, cloud, local }: ClusterSpec['spec'],
): Reach {
  const open = (text: string) => ({ text, isOpen: true });
  const closed = (text: string) => ({ text, isOpen: false });
  const nodes = isHostMode ? 'each node that runs the service' : 'every node';
  if (isSimulated(provider)) return closed('simulated');
  if (TRAITS[provider].usesLocalEngine) {
    const isShared = local?.publish.some((mapping) => mapping.endsWith(`:${port}`));
    return isShared ? open('as spec.local.publish says') : closed('reachable only from this computer');
  }
  if (cloud)
    return open(`open on ${nodes}, to all that the cloud's firewall lets in; skep does not change that firewall`);
  if (!aws) return open(`open on all addresses of ${nodes}, even if ufw or firewalld denies it`);
  if (aws.template !== null) return open('open to all that the security groups of your template let in');
  const { balancer, network } = aws;
  const isBalanced =
    balancer?.follow || balancer?.listeners.some((listener) => (listener.to ?? listener.port) === port);
  const direct = network.allow.flatMap((rule) => (rule.port === port && rule.protocol === protocol ? rule.from : []));
  const routes = [
    ...(balancer && isBalanced ? [`to ${balancer.from.join(', ')} through the load balancer`] : []),
    ...(direct.length > 0 ? [`to ${direct.join(', ')} on ${nodes}`] : []),
  ];
  return routes.length > 0
    ? { ...open(`open ${routes.join(', and ')}`), bypassesBalancer: routes.length > 1 }
    : closed(`closed to other networks; --open ${port} opens it to all`);
}
