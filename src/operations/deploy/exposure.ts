import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { type ExposedPort, reachOf } from '../../model/exposure/port-reach.ts';

/** Describes who can reach the ports that a stack publishes. Pure. */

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

/** One line for each port, and a warning for each database that other networks can reach. */
export function describeExposure(ports: readonly ExposedPort[], { spec }: ClusterSpec): readonly string[] {
  return ports.flatMap((published) => {
    const { text, isOpen, bypassesBalancer } = reachOf(published, spec);
    const line = `${published.port}/${published.protocol} (${published.service}): ${text}`;
    const warning = '  Warning: this is a database. To keep it private, remove the port.';
    const note = '  The load balancer needs no --open or spec.aws.network.allow. Direct connections bypass it.';
    return [line, ...(bypassesBalancer ? [note] : []), ...(isOpen && published.isDatabase ? [warning] : [])];
  });
}
