import { parsePublish } from '../cluster-spec/publish.ts';
import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { traitsOf } from '../provider-traits.ts';
import type { ServiceView } from './swarm-view.ts';

/** A port that services publish. */
export interface PortPublication {
  /** With its protocol, e.g. `8080/tcp`. */
  readonly port: string;
  /** Names of the services that publish it. In host mode there may be several, on different nodes. */
  readonly services: readonly string[];
}

/** The unique published ports, sorted. */
export function publicationsOf(services: readonly ServiceView[]): readonly PortPublication[] {
  const byPort = new Map<string, string[]>();
  for (const { name, ports = [] } of services)
    for (const port of ports) byPort.set(port, [...(byPort.get(port) ?? []), name]);
  const publications = [...byPort].map(([port, names]) => ({ port, services: names.sort() }));
  return publications.sort(
    (a, b) => Number.parseInt(a.port, 10) - Number.parseInt(b.port, 10) || (a.port < b.port ? -1 : 1),
  );
}

export interface ForwardedPorts {
  /** The ports that are, or should be, forwarded to the nodes. */
  readonly open: readonly (PortPublication & {
    /** As in `PortsView.open`. */
    readonly as: string;
  })[];
  /** The ports that cannot be forwarded, with reasons. */
  readonly refused: readonly (PortPublication & { readonly why: string })[];
}

/** Which published ports the provider forwards. Null if it does not forward service ports. */
export function forwardedPortsOf(spec: ClusterSpec, services: readonly ServiceView[]): ForwardedPorts | null {
  const { portForwarding, publishedPorts } = traitsOf(spec);
  const forwarding = portForwarding(spec);
  if (forwarding === null) return null;
  // Ports declared in the spec take precedence.
  const declared = publishedPorts(spec).map((text) => `${parsePublish(text)?.hostPort}/tcp`);
  const undeclared = publicationsOf(services).filter(({ port }) => !declared.includes(port));
  const evaluated = undeclared.map((publication) => ({
    ...publication,
    why: forwarding.rejectionReason(publication.port),
  }));
  const certificates = forwarding.terminatesTls ? certificatesOf(services) : new Map<string, string>();
  const withCertificate = (port: string): string =>
    certificates.has(port) ? `${port}@${certificates.get(port)}` : port;
  return {
    open: evaluated.flatMap(({ why, ...publication }) =>
      why === null ? [{ ...publication, as: withCertificate(publication.port) }] : [],
    ),
    refused: evaluated.flatMap(({ why, ...publication }) => (why === null ? [] : [{ ...publication, why }])),
  };
}

/** The Docker for AWS label: `<certificate ARN>[@port,…]`. The port defaults to 443. */
const CERTIFICATE_LABEL = 'com.docker.aws.lb.arn';

/** By port, e.g. `443/tcp`. */
function certificatesOf(services: readonly ServiceView[]): ReadonlyMap<string, string> {
  return new Map(
    services.flatMap(({ labels }) => {
      const [arn, ports = '443'] = (labels[CERTIFICATE_LABEL] ?? '').split('@');
      return arn ? ports.split(',').map((port) => [`${port.trim()}/tcp`, arn] as const) : [];
    }),
  );
}
