import type { ClusterSpec } from '../cluster-spec/schema.ts';
import { ON_SERVER } from '../commands.ts';
import { commandStep, remediedBy } from '../diagnosis.ts';
import { formatList } from '../network/detect-faults.ts';
import { serviceSubject } from '../problems/subject.ts';
import type { Notice } from '../status/status.ts';
import { LABEL } from '../swarm/labels.ts';
import type { ServiceView, SwarmView } from '../swarm/swarm-view.ts';
import { exposureMuteOf, isExposureMuted } from './mutes.ts';
import { type ExposedPort, isDatabasePort, isOpenDatabase, reachOf, type StackExposure } from './port-reach.ts';
import { crossesPublicNetwork, type SwarmExposure } from './swarm-exposure.ts';

/** The notices about what other networks can reach or read: for the status, `skep doctor`, `skep validate` and `skep plan`. */

type Stacks = readonly { readonly exposure?: StackExposure }[];

/** The exposure of a running cluster. */
export function exposureNotices(
  cluster: ClusterSpec,
  swarm: SwarmView,
  probed: SwarmExposure | undefined,
  stacks: Stacks = [],
): readonly Notice[] {
  const declared = stacks.flatMap(({ exposure }) => exposure?.ports ?? []);
  const ports = swarm.services.flatMap((service) => livePortsOf(service, declared));
  return [
    // On machines that skep creates, the provider controls the firewall.
    ...(cluster.spec.hosts && probed ? swarmPortNotices(cluster, swarm, probed) : []),
    ...databaseNotices(cluster, ports),
    ...cleartextNotices(probed?.unencryptedNetworks ?? []),
  ];
}

/** What the spec and the stacks' files alone reveal, one line each, without what the spec mutes. */
export function declaredExposureWarnings(cluster: ClusterSpec, stacks: Stacks): readonly string[] {
  const exposures = stacks.flatMap(({ exposure }) => exposure ?? []);
  const addresses = cluster.spec.hosts?.machines.flatMap(({ address }) => address ?? []) ?? [];
  const ports = exposures.flatMap((exposure) => exposure.ports);
  const networks = exposures.flatMap((exposure) => exposure.unencryptedNetworks);
  return [...databaseNotices(cluster, ports), ...cleartextNotices(crossesPublicNetwork(addresses) ? networks : [])]
    .filter(({ kind, subject }) => !isExposureMuted(kind, subject?.name, cluster.spec.alerts?.mute))
    .map(({ what, cure }) => `${what}: ${cure}`);
}

/** Docker's view has only the published side of a port, so the files say whether it leads to a database's port. */
const livePortsOf = (
  { name: service, image, ports = [], hostPorts }: ServiceView,
  declared: readonly ExposedPort[],
): readonly ExposedPort[] =>
  [...new Set([...ports, ...hostPorts])].map((text) => {
    const [number, protocol = 'tcp'] = text.split('/');
    const port = Number(number);
    const known = declared.find((other) => other.service === service && other.port === port);
    const isDatabase = known?.isDatabase ?? isDatabasePort(port, image);
    return { service, port, protocol, isHostMode: hostPorts.includes(text), isDatabase };
  });

function databaseNotices(cluster: ClusterSpec, ports: readonly ExposedPort[]): readonly Notice[] {
  const open = ports.filter((port) => isOpenDatabase(port, cluster));
  return [...new Set(open.map(({ service }) => service))].map((name) => {
    const reaches = open
      .filter(({ service }) => service === name)
      .map((port) => `${port.port === 0 ? 'a port' : `port ${port.port}`}, ${reachOf(port, cluster.spec).text}`);
    return {
      kind: 'DatabasePublished',
      subject: serviceSubject(name),
      what: `the database ${name} publishes ${reaches.join(', and ')}`,
      ...remediedBy(
        'remove the port, which other services do not need',
        `if it is meant to be open, ${exposureMuteOf('DatabasePublished', name)}`,
      ),
    };
  });
}

function swarmPortNotices(
  { spec }: ClusterSpec,
  { members, init }: SwarmView,
  { openServers, admitted = {} }: SwarmExposure,
): readonly Notice[] {
  const declared = spec.hosts?.machines ?? [];
  // A lost server remains a node until its data is restored, and its address may have another owner by now.
  const staying = members.filter(
    ({ state, labels, hostname }) =>
      state !== 'down' || !(LABEL.pool in labels) || declared.some(({ name }) => name === hostname),
  );
  // Rules without a declared server, such as a new or a spare one, would block its join.
  const addresses = [...new Set([...staying, ...declared].flatMap(({ address }) => address ?? []))];
  const names = staying
    .filter(({ id }) => openServers.includes(id) && !admitted[id]?.every((source) => addresses.includes(source)))
    .map(({ hostname }) => hostname);
  if (names.length === 0) return [];
  const port = init.dataPathPort || 4789;
  return [
    {
      kind: 'SwarmPortsOpen',
      what: `the swarm listens on a public address on ${formatList(names.sort())}, and skep sees no rule that limits its ports to its servers. UDP ${port} is unauthenticated, and leads to your containers`,
      ...remediedBy(
        commandStep('run as root on each of them: ', ON_SERVER.limitSwarmPorts(addresses, port)),
        `if another firewall limits these ports, ${exposureMuteOf('SwarmPortsOpen')}`,
      ),
    },
  ];
}

function cleartextNotices(networks: readonly string[]): readonly Notice[] {
  if (networks.length === 0) return [];
  return [
    {
      kind: 'OverlayUnencrypted',
      what: `requests and database traffic on ${formatList(networks)} travel unencrypted between the public addresses of the servers`,
      ...remediedBy(
        'move the services to an encrypted network: see docs/security.md#ports-and-traffic',
        `if you trust the network between the servers, ${exposureMuteOf('OverlayUnencrypted')}`,
      ),
    },
  ];
}
