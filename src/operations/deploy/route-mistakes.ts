import { badInput } from '../../base/exit.ts';
import type { ResolveHost } from '../../base/resolve-host.ts';
import { LETS_ENCRYPT } from '../../model/cluster-spec/routes-schema.ts';
import type { ClusterSpec } from '../../model/cluster-spec/schema.ts';
import { parseDestination } from '../../model/cluster-spec/ssh-destination.ts';
import { routesOf } from '../../model/sites/route.ts';

/** Mistakes in a first route that the controller would find only when it orders the certificate. */

/** @param email the value of `--acme-email`. An address that a spec already has is not checked */
export function assertRealAddress(email: string | undefined, spec: ClusterSpec | null): void {
  const directory = spec?.spec.https?.acme?.directory ?? LETS_ENCRYPT;
  if (email && /@example\.(com|net|org)$/i.test(email) && directory.includes('.letsencrypt.org/'))
    throw badInput(
      `--acme-email ${email} is an example address, which Let's Encrypt refuses: pass your own. Nothing was written.`,
    );
}

/**
 * Warns about each new route whose domain leads to none of the servers. Only servers that the spec lists have their address
 * before the first deployment, and skep knows only their IPv4 addresses.
 */
export async function describeStrayDomains(
  { spec, current }: { readonly spec: ClusterSpec; readonly current: ClusterSpec },
  resolveHost: ResolveHost,
): Promise<readonly string[]> {
  const { hosts, https } = spec.spec;
  const known = routesOf(current).map(({ host }) => host);
  const domains = [
    ...new Set(routesOf(spec).flatMap(({ host, certificate }) => (certificate || known.includes(host) ? [] : host))),
  ];
  if (!hosts || !https?.acme?.selfCheck || domains.length === 0) return [];
  const resolve = (host: string) => resolveHost(host, https.acme?.nameserver);
  // A name without a dot is an alias in the SSH configuration.
  const names = hosts.machines
    .flatMap(({ ssh, address }) => [parseDestination(ssh).host, address ?? ''])
    .filter((name) => name.includes('.'));
  const [ofServers, ofDomains] = await Promise.all([
    Promise.all(names.map(resolve)),
    Promise.all(domains.map(resolve)),
  ]);
  const servers = [...new Set(ofServers.flatMap((addresses) => addresses ?? []))];
  return domains.flatMap((domain, index) => {
    const addresses = ofDomains[index];
    if (!addresses) return `Whether ${domain} leads to a server is unknown, because its DNS lookup failed.`;
    if (addresses.length === 0)
      return `Warning: ${domain} has no A record in DNS. It gets no certificate until it leads to a server.`;
    if (addresses.some((address) => servers.includes(address))) return [];
    return `Warning: ${domain} leads to ${addresses.join(', ')}, which is not among the servers' addresses in the spec (${servers.join(', ') || 'none'}). Unless that address reaches a server, as that of a load balancer or CDN does, correct the DNS record, or the domain gets no certificate.`;
  });
}
