import type { Desired } from '../../model/desired.ts';
import type { Machine, Observed } from '../../model/observed.ts';
import { describeProblem } from '../../model/problem.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { type PortPublication, publicationsOf } from '../../model/swarm/published-ports.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';
import { portsStatusOf } from './ports.ts';
import type { StatusInput } from './status-input.ts';

/** Readiness does not depend on the load balancer, so `skep deploy` waits for this field. */
export function balancerChangeOf({
  desired,
  observed,
  plan,
  failed,
}: StatusInput): Pick<ClusterStatus, 'balancerChange'> {
  const ports = observed.infrastructure.ok ? observed.infrastructure.value.ports : undefined;
  if (!ports || !desired?.spec.spec.aws?.balancer) return {};
  const problem = failed.find(({ step }) => step.kind === 'follow-ports')?.problem;
  if (problem) return { balancerChange: { because: describeProblem(problem), hasFailed: problem.kind === 'refused' } };
  const because = ports.underWay ?? ports.difference ?? plan.batch.find(({ kind }) => kind === 'follow-ports')?.why;
  return because ? { balancerChange: { because, hasFailed: false } } : {};
}

/** The endpoints of the cluster's services, one string per port. */
export function endpointsOf(desired: Desired | null, observed: Observed): string[] {
  if (desired === null) return [];
  const { infrastructure, swarm: swarmResult } = observed;
  const probed = portsStatusOf(observed);
  const swarm = swarmResult.ok ? swarmResult.value : null;
  const published = publicationsOf(swarm?.services ?? []);
  const machines = infrastructure.ok ? infrastructure.value.machines : [];
  const ports = infrastructure.ok && !infrastructure.value.ports?.isDeleted ? infrastructure.value.ports : undefined;
  const followed = (ports?.open ?? []).map((text) => {
    const [port = ''] = text.split('@');
    const publication = published.find((candidate) => candidate.port === port);
    return `${ports?.at}:${formatPort(port)} -> ${formatPort(port)}${publication ? servicesOf(publication) : ''}`;
  });
  return [
    ...traitsOf(desired.spec).publishedPorts(desired.spec).map(formatDeclaredPort),
    ...(ports?.declared ?? []).map((text) => `${ports?.at}:${text}`),
    ...followed,
    ...(swarm
      ? published
          .flatMap(perService)
          .flatMap((publication) => nodeEndpointsOf(publication, swarm, desired, probed, machines))
      : []),
  ];
}

/** Services that publish one port do so in host mode, each on its own nodes. */
const perService = ({ port, services }: PortPublication): readonly PortPublication[] =>
  services.map((service) => ({ port, services: [service] }));

const formatPort = (port: string): string => port.replace('/tcp', '');
const servicesOf = ({ services }: PortPublication): string => ` (${services.join(', ')})`;

/** `8080:80` binds all host addresses, as in Docker. The status makes that explicit. */
function formatDeclaredPort(publish: string): string {
  const parts = publish.split(':');
  const [host, from, to] = parts.length === 3 ? parts : ['0.0.0.0', ...parts];
  return `${host}:${from} -> ${to}`;
}

/** The addresses of the nodes that serve a port, grouped by probe result, for providers whose nodes are reached directly. */
function nodeEndpointsOf(
  publication: PortPublication,
  { members, services, tasks }: SwarmView,
  { spec }: Desired,
  probed: NonNullable<ClusterStatus['ports']>,
  machines: readonly Machine[],
): readonly string[] {
  const { directAddress } = traitsOf(spec);
  // In host mode, only nodes with a task serve the port. Otherwise all nodes do.
  const inHostMode = services.filter(
    ({ name, hostPorts }) => publication.services.includes(name) && hostPorts.includes(publication.port),
  );
  const hosts = new Set(
    tasks.flatMap(({ serviceId, state, nodeId }) =>
      state === 'running' && inHostMode.some(({ id }) => id === serviceId) ? (nodeId ?? []) : [],
    ),
  );
  const serving = members.filter(({ id, state }) => state === 'ready' && (inHostMode.length === 0 || hosts.has(id)));
  const results = probed.filter(({ port }) => `${port}/tcp` === publication.port);
  const resultOf = (node: string): 'answering' | 'failing' | 'unknown' => {
    if (results.some(({ answering }) => answering.includes(node))) return 'answering';
    return results.some(({ failing }) => failing.some((entry) => entry.node === node)) ? 'failing' : 'unknown';
  };
  const isOpen = spec.spec.aws?.network.allow.some(({ port, protocol }) => `${port}/${protocol}` === publication.port);
  const endpoints = serving.flatMap(({ hostname, address }) => {
    const result = resultOf(hostname);
    const direct = directAddress(spec, hostname, address);
    if (direct !== null) return [{ address: direct, result }];
    const publicAddress = isOpen ? machines.find(({ id }) => id === hostname)?.publicAddress : undefined;
    // Probes use the private address, so their success does not verify the public one.
    return publicAddress ? [{ address: publicAddress, result: result === 'failing' ? result : 'unknown' }] : [];
  });
  const [answering, failing, unknown] = (['answering', 'failing', 'unknown'] as const).map((wanted) =>
    endpoints
      .flatMap(({ address, result }) => (result === wanted ? address : []))
      .sort()
      .join(', '),
  );
  const parts = [
    answering && `on ${answering}`,
    unknown && `on ${unknown} (not verified)`,
    failing && `not answering on ${failing}`,
  ].filter(Boolean);
  return parts.length === 0 ? [] : [`${formatPort(publication.port)}${servicesOf(publication)} ${parts.join('; ')}`];
}
