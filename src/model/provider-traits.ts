import { durationMs } from './cluster-spec/duration.ts';
import type { ClusterSpec } from './cluster-spec/schema.ts';
import { parseDestination } from './cluster-spec/ssh-destination.ts';
import { MANAGERS, type MachineId, type ProviderKind } from './ids.ts';

/**
 * Everything that the planner, the status and commands need to know of a provider without talking to it. Its ports are
 * in `providers/provider.ts`. No code compares names of providers. Code that needs to know more adds a trait, and the
 * compiler then asks every provider for it.
 */
export interface ProviderTraits {
  /** True: its clusters are simulated. Every command says so, and there is no engine to talk to. */
  readonly isSimulated: boolean;
  /** True: its nodes run in the Docker engine of the host that skep is on, so `skep doctor` checks that engine. */
  readonly needsOwnEngine: boolean;
  /** The default of `deletionPolicy`. */
  readonly deletionPolicy: 'Confirm' | 'Delete';
  /**
   * What names a machine. skep names it before it is made. A provider such as EC2 names it itself, and skep knows the
   * name only after that. The document names machines that were there before skep.
   */
  readonly namedBy: 'skep' | 'provider' | 'document';
  /** The machines that the document lists for this pool, in the order in which the pool takes them. */
  listed(document: ClusterSpec, pool: string): readonly ListedMachine[];
  /** Whether a machine of this cluster can have this host name. A member with another one is a stranger. */
  isHostname(hostname: string, document: ClusterSpec): boolean;
  /** True: a machine that it does not list is gone for certain, and skep hears of it at once. */
  readonly seesLosses: boolean;
  /** True: its machines cost money as long as they run, by their instance type. */
  readonly isPaidFor: boolean;
  /** The zones of pools that name none. Empty: the provider chooses. */
  zones(document: ClusterSpec): readonly string[];
  /** The image that decides which engine a node has. Null: skep gives it the declared version. */
  engineOf(document: ClusterSpec): string | null;
  /** Images that are copied into each new engine. */
  preloads(document: ClusterSpec): readonly string[];
  /** The ports that are forwarded to the nodes, as `[ip:]hostPort:nodePort`. */
  publishes(document: ClusterSpec): readonly string[];
  /** How ports that services publish lead to the nodes from outside. Null: they do not. */
  follows(document: ClusterSpec): Following | null;
  /**
   * Where people reach a member directly, by its host name and its address in the swarm. Null: not at all, as far as skep
   * knows.
   */
  reachedAt(document: ClusterSpec, hostname: string, address: string | null): string | null;
  /** How many ms a machine takes from its request until it is ready, before one was seen. Null: as a container. */
  startupMs(document: ClusterSpec): number | null;
  /** Fields of this provider that cannot change on a living cluster. Those of `spec.swarm` never can. */
  fixed(document: ClusterSpec): readonly FixedField[];
  /**
   * True: skep can read and change files on a machine's disk without its engine. A recovery from locked keys needs
   * that.
   */
  readonly reachesDisks: boolean;
  /** True: skep sees what fills the disks of its machines, and may remove images there. */
  readonly seesDisks: boolean;
  /** True: `skep doctor` has the provider look whether a document can be kept, e.g. at its servers. */
  readonly isExamined: boolean;
  /** How an operator gives a command to the Docker engine of one machine. */
  onMachine(machine: string, command: string): string;
  /**
   * The notice when an image name leads to another image than when the cluster first used it: what that means for its
   * nodes, and what to do.
   */
  newerImage(name: string, ids: { readonly then: string; readonly now: string }, document: ClusterSpec): Advice;
}

export interface ListedMachine {
  readonly id: MachineId;
  readonly zone: string;
}

interface Following {
  /** Why a port such as `8080/tcp` is left out. Null: it is not. */
  refuses(port: string): string | null;
  /** Whether it ends TLS for ports whose service names a certificate. */
  readonly endsTls: boolean;
}

interface FixedField {
  readonly field: string;
  readonly value: unknown;
  /** The part of the value that must not change. Left out: the whole value. */
  readonly counts?: unknown;
}

interface Advice {
  readonly what: string;
  readonly cure: string;
}

/** From the request for a machine until it answers, on most clouds: half a minute to a few minutes. Our choice. */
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
          // Another role of the same account changes nothing. In another account skep would make the cluster a second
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
    what: `${name} names another image now, ${now}; skep still makes nodes from ${then}, the image when this cluster first used the name`,
    cure: `to take the newer one: spec.aws.image {id: ${now}}`,
  }),
};

/** The account in `arn:aws:iam::<account>:role/…`. Null: the role of skep itself. */
const accountOf = (role: string | null): string | null => role?.split(':')[4] ?? null;

/** What only nodes and operators may reach: ssh, and the swarm's own ports. */
const byBalancer = (listeners: readonly { readonly port: number }[], dataPathPort: number): Following => ({
  refuses(port) {
    const number = Number.parseInt(port, 10);
    if ([22, 2377, 7946, dataPathPort].includes(number)) return 'skep never opens that port to the world';
    if (port.endsWith('/sctp')) return 'the balancer carries TCP and UDP only';
    return listeners.some((each) => each.port === number) ? 'spec.aws.balancer.listeners has that port' : null;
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
    // An alias of ssh has no dot. Behind a bastion, the address for ssh is as private as the other one.
    return host?.includes('.') ? host : address;
  },
  startupMs: () => null,
  fixed: () => [],
  reachesDisks: true,
  seesDisks: true,
  isExamined: true,
  onMachine: aws.onMachine,
  // No machine is made of an image, so none is ever asked about.
  newerImage: aws.newerImage,
};

const cloud: ProviderTraits = {
  isSimulated: false,
  needsOwnEngine: false,
  deletionPolicy: 'Confirm',
  namedBy: 'skep',
  listed: () => [],
  isHostname: isNameOfOurMaking,
  seesLosses: false,
  isPaidFor: true,
  zones: ({ spec }) => spec.cloud?.zones ?? [],
  engineOf: () => null,
  preloads: () => [],
  publishes: () => [],
  follows: () => null,
  reachedAt: (_, __, address) => address,
  startupMs: () => CLOUD_STARTUP_MS,
  // Another program does not know the machines of this one.
  fixed: ({ spec }) => [{ field: 'spec.cloud.program', value: spec.cloud?.program }],
  reachesDisks: true,
  seesDisks: true,
  isExamined: true,
  onMachine: aws.onMachine,
  // skep names no image: that is what the program makes of its settings.
  newerImage: aws.newerImage,
};

const local: ProviderTraits = {
  isSimulated: false,
  needsOwnEngine: true,
  deletionPolicy: 'Delete',
  namedBy: 'skep',
  listed: () => [],
  isHostname: isNameOfOurMaking,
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
    what: `${name} names another image on this engine than when this cluster first used it; new nodes get the present one`,
    // A node that got an image by copying does not know its digest, so a service that names the digest pulls the image.
    cure: spec.local.preloadImages.includes(name)
      ? 'give each build of it a tag of its own'
      : `name it so that it cannot move: ${name.replace(/[:@][^/]*$/, '')}@sha256:…`,
  }),
};

const ON_LOCALHOST: Following = {
  refuses: (port) => (port.endsWith('/tcp') ? null : 'only TCP is forwarded'),
  endsTls: false,
};

const simulated: ProviderTraits = {
  isSimulated: true,
  needsOwnEngine: false,
  deletionPolicy: 'Delete',
  namedBy: 'skep',
  listed: () => [],
  isHostname: isNameOfOurMaking,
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

/** `<cluster>-<pool>-<4 chars>`, as `controller/plan/pools/machines.ts` makes them. */
function isNameOfOurMaking(hostname: string, { metadata: { name } }: ClusterSpec): boolean {
  return hostname.startsWith(`${name}-`) && /^[a-z0-9-]+-[a-z0-9]{4}$/.test(hostname.slice(name.length + 1));
}

export const TRAITS: Readonly<Record<ProviderKind, ProviderTraits>> = { aws, cloud, hosts, local, simulated };

export const traitsOf = ({ spec }: ClusterSpec): ProviderTraits => TRAITS[spec.provider];

/** Whether the provider's machines were there before skep. They stay when skep is done with them. */
export const areTheirs = (kind: string | null): boolean =>
  kind !== null && Object.hasOwn(TRAITS, kind) && TRAITS[kind as ProviderKind].namedBy === 'document';

/** Also works for statuses: a newer skep may have written one with a provider that this one does not know. */
export const isSimulated = (kind: string | null): boolean =>
  kind !== null && Object.hasOwn(TRAITS, kind) && TRAITS[kind as ProviderKind].isSimulated;
