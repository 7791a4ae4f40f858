import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { declaredMethod } from '../data/backup-method.ts';
import { isSimulated, TRAITS } from '../provider-traits.ts';

/** Who can reach a published port. */

export interface ExposedPort {
  readonly service: string;
  readonly port: number;
  readonly protocol: string;
  readonly isDatabase: boolean;
  /** True: only the nodes with a task of the service answer, without the routing mesh. */
  readonly isHostMode: boolean;
}

/** What a stack's files reveal. Services and networks have their Docker names. */
export interface StackExposure {
  readonly ports: readonly ExposedPort[];
  readonly unencryptedNetworks: readonly string[];
}

/** MySQL, PostgreSQL, SQL Server, Redis, MongoDB, Elasticsearch, Memcached, CouchDB, ClickHouse and Cassandra. */
const DATABASE_PORTS = [3306, 5432, 1433, 6379, 27_017, 9200, 11_211, 5984, 8123, 9042];

export const isDatabasePort = (port: number, image: string | undefined): boolean =>
  DATABASE_PORTS.includes(port) || declaredMethod({}, image) !== null;

export const isOpenDatabase = (port: ExposedPort, { spec }: ClusterSpec): boolean =>
  port.isDatabase && reachOf(port, spec).isOpen;

interface Reach {
  readonly text: string;
  readonly isOpen: boolean;
  readonly bypassesBalancer?: boolean;
}

export function reachOf(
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
