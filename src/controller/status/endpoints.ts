import type { Desired } from '../../model/desired.ts';
import type { Observed } from '../../model/observed.ts';
import { traitsOf } from '../../model/provider-traits.ts';
import { type Publication, publicationsOf } from '../../model/swarm/published-ports.ts';
import type { SwarmView } from '../../model/swarm/swarm-view.ts';

/** The endpoints of the cluster's services, one string per port. */
export function endpointsOf(desired: Desired | null, { infrastructure, swarm: look }: Observed): string[] {
  if (desired === null) return [];
  const swarm = look.ok ? look.value : null;
  const published = publicationsOf(swarm?.services ?? []);
  const ports = infrastructure.ok ? infrastructure.value.ports : undefined;
  const followed = (ports?.open ?? []).map((text) => {
    const [port = ''] = text.split('@');
    const one = published.find((each) => each.port === port);
    return `${ports?.at}:${shown(port)} -> ${shown(port)}${one ? servicesOf(one) : ''}`;
  });
  return [
    ...traitsOf(desired.spec).publishes(desired.spec).map(declared),
    ...(ports?.declared ?? []).map((text) => `${ports?.at}:${text}`),
    ...followed,
    ...(swarm ? published.flatMap((one) => nodeEndpointsOf(one, swarm, desired)) : []),
  ];
}

const shown = (port: string): string => port.replace('/tcp', '');
const servicesOf = ({ services }: Publication): string => ` (${services.join(', ')})`;

/** `8080:80` binds all host addresses, as in Docker. The status makes that explicit. */
function declared(publish: string): string {
  const parts = publish.split(':');
  const [host, from, to] = parts.length === 3 ? parts : ['0.0.0.0', ...parts];
  return `${host}:${from} -> ${to}`;
}

/** The addresses of the nodes that serve a port, for providers whose nodes are reached directly. */
function nodeEndpointsOf(
  one: Publication,
  { members, services, tasks }: SwarmView,
  { spec }: Desired,
): readonly string[] {
  const { reachedAt } = traitsOf(spec);
  // In host mode, only nodes with a task serve the port. Otherwise all nodes do.
  const inHostMode = services.filter(
    ({ name, hostPorts }) => one.services.includes(name) && hostPorts.includes(one.port),
  );
  const hosts = new Set(
    tasks.flatMap(({ serviceId, state, nodeId }) =>
      state === 'running' && inHostMode.some(({ id }) => id === serviceId) ? (nodeId ?? []) : [],
    ),
  );
  const answering = members.filter(({ id, state }) => state === 'ready' && (inHostMode.length === 0 || hosts.has(id)));
  const addresses = answering.flatMap(({ hostname, address }) => reachedAt(spec, hostname, address) ?? []).sort();
  return addresses.length === 0 ? [] : [`${shown(one.port)}${servicesOf(one)} on ${addresses.join(', ')}`];
}
