import { durationMs } from './cluster-spec/duration.ts';
import type { ClusterSpec } from './cluster-spec/schema.ts';
import { parseDestination } from './cluster-spec/ssh-destination.ts';
import { MANAGERS, type MachineId, type ProviderKind } from './ids.ts';

/**
 * What the planner, status and commands need to know about a provider without calling it. Its interfaces are in
 * `providers/provider.ts`. Never compare provider names: add a trait instead, and the compiler requires it of every
 * provider.
 */
export interface ProviderTraits {
  /** True if clusters are simulated. Every command says so, and there is no engine to connect to. */
  readonly isSimulated: boolean;
  /** True if nodes run in the Docker engine on the controller's host, so `skep doctor` checks that engine. */
  readonly needsOwnEngine: boolean;
  /** The default of `deletionPolicy`. */
  readonly deletionPolicy: 'Confirm' | 'Delete';
  /**
   * Who names a machine. `skep`: skep does, before creating it. `provider`: the provider (e.g. EC2) does, and skep
   * learns the name afterwards. `document`: the spec names existing machines.
   */
  readonly namedBy: 'skep' | 'provider' | 'document';
  /** The machines that the spec lists for this pool, in the order in which they are used. */
  listed(document: ClusterSpec, pool: string): readonly ListedMachine[];
  /** Whether a machine of this cluster can have this hostname. Members with other hostnames are unmanaged. */
  isHostname(hostname: string, document: ClusterSpec): boolean;
  /** True if an unlisted machine is certainly gone, and skep is notified immediately. */
  readonly seesLosses: boolean;
  /** True if running machines are billed by instance type. */
  readonly isPaidFor: boolean;
  /** The default zones for pools. Empty lets the provider choose. */
  zones(document: ClusterSpec): readonly string[];
  /** The image that determines a node's engine. Null if skep installs the declared version. */
  engineOf(document: ClusterSpec): string | null;
  /** Images that are copied into each new engine. */
  preloads(document: ClusterSpec): readonly string[];
  /** The ports that are forwarded to the nodes, as `[ip:]hostPort:nodePort`. */
  publishes(document: ClusterSpec): readonly string[];
  /** How published service ports are forwarded to the nodes from outside. Null if they are not. */
  follows(document: ClusterSpec): PortForwardingRules | null;
  /**
   * The address at which users reach a member directly, given its hostname and swarm address. Null if none is known.
   */
  reachedAt(document: ClusterSpec, hostname: string, address: string | null): string | null;
  /**
   * Estimated time from requesting a machine until it is ready, in ms, used until one is measured. Null: the same as a
   * container.
   */
  startupMs(document: ClusterSpec): number | null;
  /** This provider's fields that are immutable on an existing cluster. Those of `spec.swarm` always are. */
  fixed(document: ClusterSpec): readonly FixedField[];
  /** True if skep can read and write a machine's files without its engine. Recovery from locked keys requires this. */
  readonly reachesDisks: boolean;
  /** True if skep can observe disk usage on the machines and remove images there. */
  readonly seesDisks: boolean;
  /** True if `skep doctor` asks the provider for preflight checks of a spec, e.g. of its servers. */
  readonly isExamined: boolean;
  /** The command with which an operator runs a Docker command on one machine. */
  onMachine(machine: string, command: string): string;
  /**
   * The notice for an image name that resolves differently than when the cluster first used it: the effect on nodes,
   * and what to do.
   */
  newerImage(name: string, ids: { readonly then: string; readonly now: string }, document: ClusterSpec): Advice;
}

export interface ListedMachine {
  readonly id: MachineId;
  readonly zone: string;
}

interface PortForwardingRules {
  /** Why a port such as `8080/tcp` is not forwarded. Null if it is. */
  refuses(port: string): string | null;
  /** Whether TLS is terminated for ports whose service names a certificate. */
  readonly endsTls: boolean;
}

interface FixedField {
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
  needsOwnEngine: false,
  deletionPolicy: 'Confirm',
  namedBy: 'provider',
  listed: () => [],
  isHostname: (hostname) => /^i-[0-9a-f]{8,17}$/.test(hostname),
  seesLosses: false,
  isPaidFor: true,
  zones: () => [],
  engineOf: () => null,
  preloads: () => [],
  publishes: () => [],
  follows: ({ spec: { aws: block, swarm } }) =>
    block?.balancer?.follow ? byBalancer(block.balancer.listeners, swarm.dataPathPort) : null,
  reachedAt: () => null,
  startupMs: () => CLOUD_STARTUP_MS,
  fixed: ({ spec: { aws: block } }) =>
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
  reachesDisks: false,
  seesDisks: false,
  isExamined: false,
  onMachine: (machine, command) => `docker ${command} on ${machine}`,
  newerImage: (name, { then, now }) => ({
    what: `${name} now resolves to another image, ${now}; skep still creates nodes from ${then}, which it resolved to when this cluster first used it`,
    cure: `to use the newer image, set spec.aws.image {id: ${now}}`,
  }),
};

/** The account in `arn:aws:iam::<account>:role/…`. Null for skep's own role. */
const accountOf = (role: string | null): string | null => role?.split(':')[4] ?? null;

/** Never exposes SSH or the swarm's own ports, which only nodes and operators may reach. */
const byBalancer = (listeners: readonly { readonly port: number }[], dataPathPort: number): PortForwardingRules => ({
  refuses(port) {
    const number = Number.parseInt(port, 10);
    if ([22, 2377, 7946, dataPathPort].includes(number)) return 'skep never exposes that port publicly';
    if (port.endsWith('/sctp')) return 'the load balancer supports only TCP and UDP';
    return listeners.some((each) => each.port === number) ? 'spec.aws.balancer.listeners already uses that port' : null;
  },
  endsTls: true,
});

const hosts: ProviderTraits = {
  isSimulated: false,
  needsOwnEngine: false,
  deletionPolicy: 'Confirm',
  namedBy: 'document',
  listed: ({ spec }, pool) => {
    const lines = spec.hosts?.machines ?? [];
    const spares = pool === MANAGERS ? [] : lines.filter((line) => line.pool === null);
    return [...lines.filter((line) => line.pool === pool), ...spares].map(({ name, zone }) => ({
      id: name as MachineId,
      zone,
    }));
  },
  isHostname: (hostname, { spec }) => spec.hosts?.machines.some(({ name }) => name === hostname) ?? false,
  seesLosses: false,
  isPaidFor: false,
  zones: () => [],
  engineOf: () => null,
  preloads: () => [],
  publishes: () => [],
  follows: () => null,
  reachedAt: ({ spec }, hostname, address) => {
    const line = spec.hosts?.machines.find(({ name }) => name === hostname);
    const host = line && parseDestination(line.ssh).host;
    // An SSH alias has no dot. Behind a bastion, the SSH address is as private as the swarm address.
    return host?.includes('.') ? host : address;
  },
  startupMs: () => null,
  fixed: () => [],
  reachesDisks: true,
  seesDisks: true,
  isExamined: true,
  onMachine: aws.onMachine,
  // Never called: hosts are not created from images.
  newerImage: aws.newerImage,
};

const cloud: ProviderTraits = {
  isSimulated: false,
  needsOwnEngine: false,
  deletionPolicy: 'Confirm',
  namedBy: 'skep',
  listed: () => [],
  isHostname: isGeneratedName,
  seesLosses: false,
  isPaidFor: true,
  zones: ({ spec }) => spec.cloud?.zones ?? [],
  engineOf: () => null,
  preloads: () => [],
  publishes: () => [],
  follows: () => null,
  reachedAt: (_, __, address) => address,
  startupMs: () => CLOUD_STARTUP_MS,
  // A different plugin would not know this plugin's machines.
  fixed: ({ spec }) => [{ field: 'spec.cloud.program', value: spec.cloud?.program }],
  reachesDisks: true,
  seesDisks: true,
  isExamined: true,
  onMachine: aws.onMachine,
  // skep names no image: the plugin derives it from its settings.
  newerImage: aws.newerImage,
};

const local: ProviderTraits = {
  isSimulated: false,
  needsOwnEngine: true,
  deletionPolicy: 'Delete',
  namedBy: 'skep',
  listed: () => [],
  isHostname: isGeneratedName,
  seesLosses: true,
  isPaidFor: false,
  zones: ({ spec }) => spec.local.zones,
  engineOf: ({ spec }) => spec.local.image,
  preloads: ({ spec }) => spec.local.preloadImages,
  publishes: ({ spec }) => spec.local.publish,
  follows: ({ spec }) => (spec.local.follow === false ? null : ON_LOCALHOST),
  reachedAt: () => null,
  startupMs: () => null,
  fixed: ({ spec }) => [{ field: 'spec.local.subnet', value: spec.local.subnet }],
  reachesDisks: true,
  seesDisks: false,
  isExamined: false,
  onMachine: (machine, command) => `docker exec -it ${machine} docker ${command}`,
  newerImage: (name, _, { spec }) => ({
    what: `${name} resolves to a different image on this engine than when this cluster first used it; new nodes get the current image`,
    // A node that received an image by copy does not know its digest, so a service that pins the digest pulls the
    // image.
    cure: spec.local.preloadImages.includes(name)
      ? 'give each build of the image a unique tag'
      : `pin the image by digest: ${name.replace(/[:@][^/]*$/, '')}@sha256:…`,
  }),
};

const ON_LOCALHOST: PortForwardingRules = {
  refuses: (port) => (port.endsWith('/tcp') ? null : 'only TCP is forwarded'),
  endsTls: false,
};

const simulated: ProviderTraits = {
  isSimulated: true,
  needsOwnEngine: false,
  deletionPolicy: 'Delete',
  namedBy: 'skep',
  listed: () => [],
  isHostname: isGeneratedName,
  seesLosses: true,
  isPaidFor: false,
  zones: ({ spec }) => spec.simulated.zones,
  engineOf: () => null,
  preloads: () => [],
  publishes: () => [],
  follows: () => null,
  reachedAt: () => null,
  startupMs: ({ spec }) => durationMs(spec.simulated.bootTime),
  fixed: () => [],
  reachesDisks: true,
  seesDisks: false,
  isExamined: false,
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
