import { durationMs } from './cluster-spec/duration.ts';
import type { ClusterSpec } from './cluster-spec/schema.ts';
import { parseDestination } from './cluster-spec/ssh-destination.ts';
import { MANAGERS, type MachineId, type ProviderKind } from './ids.ts';
import { splitImage } from './image-reference.ts';
import { type RecordStore, SWARM_CONFIG, TABLE_ITEM } from './record-size.ts';

/**
 * What the planner, status and commands need to know about a provider without calling it. Its interfaces are in
 * `providers/provider.ts`. Never compare provider names: add a trait instead, and the compiler requires it of every
 * provider.
 */
export interface ProviderTraits {
  /** True if clusters are simulated. Every command reports that, and there is no engine to connect to. */
  readonly isSimulated: boolean;
  /** True if nodes run in the Docker engine on the controller's host, so `skep doctor` checks that engine. */
  readonly usesLocalEngine: boolean;
  /** The default of `deletionPolicy`. */
  readonly deletionPolicy: 'Confirm' | 'Delete';
  /**
   * Who names a machine. `skep`: skep does, before creating it. `provider`: the provider (e.g. EC2) does, and skep
   * learns the name afterwards. `document`: the spec names existing machines.
   */
  readonly namedBy: 'skep' | 'provider' | 'document';
  /** The machines that the spec lists for this pool, in the order in which they are used. */
  listedMachines(clusterSpec: ClusterSpec, pool: string): readonly ListedMachine[];
  /** Whether a machine of this cluster can have this hostname. Members with other hostnames are unmanaged. */
  isHostname(hostname: string, clusterSpec: ClusterSpec): boolean;
  /** True if an unlisted machine is certainly gone, and skep is notified immediately. */
  readonly detectsMachineLoss: boolean;
  /** True if running machines are billed by instance type. */
  readonly isBilled: boolean;
  /** Null if the store has no limit that a cluster record can reach. */
  readonly recordStore: RecordStore | null;
  /** Where the cluster record is stored, for messages. */
  readonly recordLocation: string;
  /** The default zones for pools. Empty lets the provider choose. */
  zones(clusterSpec: ClusterSpec): readonly string[];
  /** The image that determines a node's engine. Null if skep installs the declared version. */
  engineOf(clusterSpec: ClusterSpec): string | null;
  /** Images that are copied into each new engine. */
  preloadImages(clusterSpec: ClusterSpec): readonly string[];
  /** The ports that are forwarded to the nodes, as `[ip:]hostPort:nodePort`. */
  publishedPorts(clusterSpec: ClusterSpec): readonly string[];
  /** How published service ports are forwarded to the nodes from outside. Null if they are not. */
  portForwarding(clusterSpec: ClusterSpec): PortForwardingRules | null;
  /**
   * The address at which users reach a member directly, given its hostname and swarm address. Null if none is known.
   */
  directAddress(clusterSpec: ClusterSpec, hostname: string, address: string | null): string | null;
  /**
   * Estimated time from requesting a machine until it is ready, in ms, used until one is measured. Null: the same as a
   * container.
   */
  startupMs(clusterSpec: ClusterSpec): number | null;
  /** This provider's fields that are immutable on an existing cluster. Those of `spec.swarm` always are. */
  immutableFields(clusterSpec: ClusterSpec): readonly ImmutableField[];
  /** True if skep can read and write a machine's files without its engine. Recovery from locked keys requires this. */
  readonly hasDiskAccess: boolean;
  /** True if agents report the swarm. They cannot tell a server that Docker stopped from a script that has finished. */
  readonly isObservedThroughAgents: boolean;
  /** True if skep can observe disk usage on the machines and remove images there. */
  readonly reportsDiskUsage: boolean;
  /** True if `skep doctor` asks the provider for preflight checks of a spec, e.g. of its servers. */
  readonly hasPreflightChecks: boolean;
  /** The command with which an operator runs a Docker command on one machine. */
  onMachine(machine: string, command: string): string;
  /**
   * The notice for an image name that resolves differently than when the cluster first used it: the effect on nodes,
   * and what to do.
   */
  newerImage(
    name: string,
    ids: { readonly recordedId: string; readonly latestId: string },
    clusterSpec: ClusterSpec,
  ): Advice;
}

export interface ListedMachine {
  readonly id: MachineId;
  readonly zone: string;
}

interface PortForwardingRules {
  /** Why a port such as `8080/tcp` is not forwarded. Null if it is. */
  rejectionReason(port: string): string | null;
  /** Whether TLS is terminated for ports whose service names a certificate. */
  readonly terminatesTls: boolean;
}

interface ImmutableField {
  readonly field: string;
  readonly value: unknown;
  /** The part of the value that must not change. Default: the whole value. */
  readonly counts?: unknown;
}

interface Advice {
  readonly what: string;
  readonly cure: string;
}

/** Time from requesting a machine until it is reachable. Most clouds take half a minute to a few minutes. */
const CLOUD_STARTUP_MS = 60_000;

const aws: ProviderTraits = {
  isSimulated: false,
  usesLocalEngine: false,
  deletionPolicy: 'Confirm',
  namedBy: 'provider',
  listedMachines: () => [],
  isHostname: (hostname) => /^i-[0-9a-f]{8,17}$/.test(hostname),
  detectsMachineLoss: false,
  isBilled: true,
  recordStore: TABLE_ITEM,
  recordLocation: 'the DynamoDB table',
  zones: () => [],
  engineOf: () => null,
  preloadImages: () => [],
  publishedPorts: () => [],
  portForwarding: ({ spec: { aws: block, swarm } }) =>
    block?.balancer?.follow ? balancerForwarding(block.balancer.listeners, swarm.dataPathPort) : null,
  directAddress: () => null,
  startupMs: () => CLOUD_STARTUP_MS,
  immutableFields: ({ spec: { aws: block } }) =>
    block === undefined
      ? []
      : [
          { field: 'spec.aws.region', value: block.region },
          { field: 'spec.aws.tableName', value: block.tableName },
          // Another role in the same account is harmless. In another account, skep would create the cluster a second
          // time.
          { field: 'spec.aws.roleArn', value: block.roleArn, counts: accountOf(block.roleArn) },
          { field: 'spec.aws.network.cidr', value: block.network.cidr },
          { field: 'spec.aws.network.vpcId', value: block.network.vpcId },
        ],
  hasDiskAccess: false,
  isObservedThroughAgents: true,
  reportsDiskUsage: false,
  hasPreflightChecks: false,
  onMachine: (machine, command) => `docker ${command} on ${machine}`,
  newerImage: (name, { recordedId, latestId }) => ({
    what: `${name} now resolves to another image, ${latestId}; skep still creates nodes from ${recordedId}`,
    cure: `to use the newer image, set spec.aws.image {id: ${latestId}}`,
  }),
};

/** The account in `arn:aws:iam::<account>:role/…`. Null for skep's own role. */
const accountOf = (role: string | null): string | null => role?.split(':')[4] ?? null;

/** Never exposes SSH or the swarm's own ports, which only nodes and operators may reach. */
const balancerForwarding = (
  listeners: readonly { readonly port: number }[],
  dataPathPort: number,
): PortForwardingRules => ({
  rejectionReason(port) {
    const number = Number.parseInt(port, 10);
    if ([22, 2377, 7946, dataPathPort].includes(number)) return 'skep never exposes that port publicly';
    if (port.endsWith('/sctp')) return 'the load balancer supports only TCP and UDP';
    return listeners.some((listener) => listener.port === number)
      ? 'spec.aws.balancer.listeners already uses that port'
      : null;
  },
  terminatesTls: true,
});

const hosts: ProviderTraits = {
  isSimulated: false,
  usesLocalEngine: false,
  deletionPolicy: 'Confirm',
  namedBy: 'document',
  listedMachines: ({ spec }, pool) => {
    const entries = spec.hosts?.machines ?? [];
    const spares = pool === MANAGERS ? [] : entries.filter((entry) => entry.pool === null);
    return [...entries.filter((entry) => entry.pool === pool), ...spares].map(({ name, zone }) => ({
      id: name as MachineId,
      zone,
    }));
  },
  isHostname: (hostname, { spec }) => spec.hosts?.machines.some(({ name }) => name === hostname) ?? false,
  detectsMachineLoss: false,
  isBilled: false,
  recordStore: SWARM_CONFIG,
  recordLocation: "the managers and skep's state directory",
  zones: () => [],
  engineOf: () => null,
  preloadImages: () => [],
  publishedPorts: () => [],
  portForwarding: () => null,
  directAddress: ({ spec }, hostname, address) => {
    const entry = spec.hosts?.machines.find(({ name }) => name === hostname);
    const host = entry && parseDestination(entry.ssh).host;
    // An SSH alias has no dot. Behind a bastion, the SSH address is as private as the swarm address.
    return host?.includes('.') ? host : address;
  },
  startupMs: () => null,
  immutableFields: () => [],
  hasDiskAccess: true,
  isObservedThroughAgents: false,
  reportsDiskUsage: true,
  hasPreflightChecks: true,
  onMachine: aws.onMachine,
  // Never called: hosts are not created from images.
  newerImage: aws.newerImage,
};

const cloud: ProviderTraits = {
  isSimulated: false,
  usesLocalEngine: false,
  deletionPolicy: 'Confirm',
  namedBy: 'skep',
  listedMachines: () => [],
  isHostname: isGeneratedName,
  detectsMachineLoss: false,
  isBilled: true,
  recordStore: SWARM_CONFIG,
  recordLocation: hosts.recordLocation,
  zones: ({ spec }) => spec.cloud?.zones ?? [],
  engineOf: () => null,
  preloadImages: () => [],
  publishedPorts: () => [],
  portForwarding: () => null,
  directAddress: (_, __, address) => address,
  startupMs: () => CLOUD_STARTUP_MS,
  // A different plugin would not know this plugin's machines.
  immutableFields: ({ spec }) => [{ field: 'spec.cloud.program', value: spec.cloud?.program }],
  hasDiskAccess: true,
  isObservedThroughAgents: false,
  reportsDiskUsage: true,
  hasPreflightChecks: true,
  onMachine: aws.onMachine,
  // skep names no image: the plugin derives it from its settings.
  newerImage: aws.newerImage,
};

const local: ProviderTraits = {
  isSimulated: false,
  usesLocalEngine: true,
  deletionPolicy: 'Delete',
  namedBy: 'skep',
  listedMachines: () => [],
  isHostname: isGeneratedName,
  detectsMachineLoss: true,
  isBilled: false,
  recordStore: null,
  recordLocation: "the volumes of this host's Docker engine",
  zones: ({ spec }) => spec.local.zones,
  engineOf: ({ spec }) => spec.local.image,
  preloadImages: ({ spec }) => spec.local.preloadImages,
  publishedPorts: ({ spec }) => spec.local.publish,
  portForwarding: ({ spec }) => (spec.local.follow === false ? null : LOCALHOST_FORWARDING),
  directAddress: () => null,
  startupMs: () => null,
  immutableFields: ({ spec }) => [{ field: 'spec.local.subnet', value: spec.local.subnet }],
  hasDiskAccess: true,
  isObservedThroughAgents: false,
  reportsDiskUsage: false,
  hasPreflightChecks: false,
  onMachine: (machine, command) => `docker exec -it ${machine} docker ${command}`,
  newerImage: (name, _, { spec }) => ({
    what: `${name} resolves to a different image on this engine than when this cluster first used it; new nodes get the current image`,
    // A node that received an image by copy does not know its digest, so a service that pins the digest pulls the
    // image.
    cure: spec.local.preloadImages.includes(name)
      ? 'give each build of the image a unique tag'
      : `pin the image by digest: ${splitImage(name).name}@sha256:…`,
  }),
};

const LOCALHOST_FORWARDING: PortForwardingRules = {
  rejectionReason: (port) => (port.endsWith('/tcp') ? null : 'only TCP is forwarded'),
  terminatesTls: false,
};

const simulated: ProviderTraits = {
  isSimulated: true,
  usesLocalEngine: false,
  deletionPolicy: 'Delete',
  namedBy: 'skep',
  listedMachines: () => [],
  isHostname: isGeneratedName,
  detectsMachineLoss: true,
  isBilled: false,
  recordStore: null,
  recordLocation: 'the simulation',
  zones: ({ spec }) => spec.simulated.zones,
  engineOf: () => null,
  preloadImages: () => [],
  publishedPorts: () => [],
  portForwarding: () => null,
  directAddress: () => null,
  startupMs: ({ spec }) => durationMs(spec.simulated.bootTime),
  immutableFields: () => [],
  hasDiskAccess: true,
  isObservedThroughAgents: false,
  reportsDiskUsage: false,
  hasPreflightChecks: false,
  onMachine: local.onMachine,
  newerImage: local.newerImage,
};

/** Matches `<cluster>-<pool>-<4 chars>`, as generated by `controller/plan/pools/machines.ts`. */
function isGeneratedName(hostname: string, { metadata: { name } }: ClusterSpec): boolean {
  return hostname.startsWith(`${name}-`) && /^[a-z0-9-]+-[a-z0-9]{4}$/.test(hostname.slice(name.length + 1));
}

export const TRAITS: Readonly<Record<ProviderKind, ProviderTraits>> = { aws, cloud, hosts, local, simulated };

export const traitsOf = ({ spec }: ClusterSpec): ProviderTraits => TRAITS[spec.provider];

/** Whether the provider's machines existed before skep. They are not deleted when skep releases them. */
export const usesExistingMachines = (kind: string | null): boolean =>
  kind !== null && Object.hasOwn(TRAITS, kind) && TRAITS[kind as ProviderKind].namedBy === 'document';

/** Accepts unknown providers, which a newer skep may have written to a status. */
export const isSimulated = (kind: string | null): boolean =>
  kind !== null && Object.hasOwn(TRAITS, kind) && TRAITS[kind as ProviderKind].isSimulated;
