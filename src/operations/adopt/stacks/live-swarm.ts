import type { Clock } from '../../../base/clock.ts';
import { CliError } from '../../../base/exit.ts';
import { ignoreStatus } from '../../../docker/containers.ts';
import { createEngine, type Engine, segment } from '../../../docker/engine.ts';
import type { ClusterName } from '../../../model/ids.ts';
import { describeProblem } from '../../../model/problem.ts';
import type { Provider } from '../../../providers/provider.ts';

/**
 * The resources of a running swarm, as the Engine API lists them. The objects also carry fields that skep never writes
 * to a compose file.
 */
export interface LiveSwarm {
  /** The manager's highest API version. Clients send fewer fields to an older version. */
  readonly apiVersion?: string;
  readonly services: readonly LiveService[];
  readonly networks: readonly LiveNetwork[];
  readonly secrets: readonly LiveSecretOrConfig[];
  readonly configs: readonly LiveSecretOrConfig[];
}

type Labels = Readonly<Record<string, string>>;

export interface LiveService {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: ServiceSpec;
}

export interface ServiceSpec {
  readonly Name: string;
  readonly Labels?: Labels | null;
  readonly TaskTemplate: TaskSpec;
  readonly Mode?: {
    readonly Replicated?: { readonly Replicas?: number };
    readonly Global?: object;
    readonly ReplicatedJob?: { readonly TotalCompletions?: number };
    readonly GlobalJob?: object;
  };
  readonly UpdateConfig?: UpdateSpec | null;
  readonly RollbackConfig?: UpdateSpec | null;
  readonly EndpointSpec?: { readonly Mode?: string; readonly Ports?: readonly PortSpec[] | null } | null;
}

interface TaskSpec {
  readonly ContainerSpec?: ContainerSpec;
  readonly Resources?: {
    readonly Limits?: ResourceSpec & { readonly Pids?: number };
    readonly Reservations?: ResourceSpec & {
      readonly GenericResources?: readonly {
        readonly DiscreteResourceSpec?: { readonly Kind: string; readonly Value: number };
      }[];
    };
  };
  readonly RestartPolicy?: {
    readonly Condition?: string;
    readonly Delay?: number;
    readonly MaxAttempts?: number;
    readonly Window?: number;
  };
  readonly Placement?: {
    readonly Constraints?: readonly string[] | null;
    readonly Preferences?: readonly { readonly Spread?: { readonly SpreadDescriptor: string } }[] | null;
    readonly MaxReplicas?: number;
  };
  readonly Networks?: readonly Attachment[] | null;
  readonly LogDriver?: { readonly Name?: string; readonly Options?: Labels | null };
}

interface ContainerSpec {
  readonly Image?: string;
  readonly Command?: readonly string[] | null;
  readonly Args?: readonly string[] | null;
  readonly Env?: readonly string[] | null;
  readonly Labels?: Labels | null;
  readonly Dir?: string;
  readonly User?: string;
  readonly Hostname?: string;
  readonly Hosts?: readonly string[] | null;
  readonly TTY?: boolean;
  readonly OpenStdin?: boolean;
  readonly ReadOnly?: boolean;
  readonly Init?: boolean | null;
  readonly StopSignal?: string;
  readonly StopGracePeriod?: number;
  readonly Isolation?: string;
  readonly OomScoreAdj?: number;
  readonly Sysctls?: Labels | null;
  readonly CapabilityAdd?: readonly string[] | null;
  readonly CapabilityDrop?: readonly string[] | null;
  readonly Ulimits?: readonly { readonly Name: string; readonly Soft?: number; readonly Hard?: number }[] | null;
  readonly DNSConfig?: { readonly Nameservers?: readonly string[] | null; readonly Search?: readonly string[] | null };
  readonly Healthcheck?: {
    readonly Test?: readonly string[] | null;
    readonly Interval?: number;
    readonly Timeout?: number;
    readonly StartPeriod?: number;
    readonly StartInterval?: number;
    readonly Retries?: number;
  };
  readonly Privileges?: {
    readonly CredentialSpec?: { readonly Config?: string; readonly File?: string; readonly Registry?: string } | null;
  } | null;
  readonly Mounts?: readonly MountSpec[] | null;
  readonly Secrets?: readonly FileReference[] | null;
  readonly Configs?: readonly FileReference[] | null;
}

/** Durations are in nanoseconds, as everywhere in the Docker API. */
export interface UpdateSpec {
  readonly Parallelism?: number;
  readonly Delay?: number;
  readonly FailureAction?: string;
  readonly Monitor?: number;
  readonly MaxFailureRatio?: number;
  readonly Order?: string;
}

interface ResourceSpec {
  readonly NanoCPUs?: number;
  readonly MemoryBytes?: number;
}

export interface PortSpec {
  readonly Protocol?: string;
  readonly TargetPort?: number;
  readonly PublishedPort?: number;
  readonly PublishMode?: string;
}

interface Attachment {
  /** A network ID, or the name of a predefined network. */
  readonly Target: string;
  readonly Aliases?: readonly string[] | null;
  readonly DriverOpts?: Labels | null;
}

export interface MountSpec {
  readonly Type: string;
  readonly Source?: string;
  readonly Target: string;
  readonly ReadOnly?: boolean;
  readonly Consistency?: string;
  readonly BindOptions?: { readonly Propagation?: string };
  readonly VolumeOptions?: {
    readonly NoCopy?: boolean;
    readonly Subpath?: string;
    readonly Labels?: Labels | null;
    readonly DriverConfig?: { readonly Name?: string; readonly Options?: Labels | null };
  };
  readonly TmpfsOptions?: { readonly SizeBytes?: number };
  readonly ImageOptions?: { readonly Subpath?: string };
}

/** A service's reference to a secret or a config. */
export interface FileReference {
  readonly File?: { readonly Name: string; readonly UID: string; readonly GID: string; readonly Mode: number };
  readonly SecretName?: string;
  readonly ConfigID?: string;
  readonly ConfigName?: string;
}

export interface LiveNetwork {
  readonly Id: string;
  readonly Name: string;
  readonly Scope?: string;
  readonly Driver?: string;
  readonly Options?: Labels | null;
  readonly Internal?: boolean;
  readonly Attachable?: boolean;
  readonly Labels?: Labels | null;
  readonly IPAM?: { readonly Config?: readonly { readonly Subnet?: string }[] | null };
}

/** A secret or a config. */
export interface LiveSecretOrConfig {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: { readonly Name: string; readonly Labels?: Labels | null };
}

/** Generous, because an interactive user can wait for a busy manager. */
const REQUEST_TIMEOUT_MS = 60_000;

/** Reads the swarm's resources from a manager. */
export async function fetchLiveSwarm(
  cluster: ClusterName,
  provider: Pick<Provider, 'dial'>,
  clock: Clock,
  signal: AbortSignal,
): Promise<LiveSwarm> {
  const engine = createEngine({
    clock,
    poolSize: 1, // opening a second connection takes longer than the requests
    async connect(inner) {
      const connection = await provider.dial(cluster, inner);
      if (connection.ok) return connection.value;
      throw new CliError(describeProblem(connection.problem));
    },
  });
  return readLiveSwarm(engine, signal).finally(() => engine.close());
}

async function readLiveSwarm(engine: Engine, signal: AbortSignal): Promise<LiveSwarm> {
  const list = <T>(kind: string): Promise<readonly T[]> =>
    engine.call({ method: 'GET', path: `/${kind}`, limitMs: REQUEST_TIMEOUT_MS }, signal);
  const [{ ApiVersion: apiVersion }, services, networks, secrets, configs] = await Promise.all([
    engine.call<{ readonly ApiVersion: string }>(
      { method: 'GET', path: '/version', limitMs: REQUEST_TIMEOUT_MS },
      signal,
    ),
    list<LiveService>('services'),
    list<LiveNetwork>('networks'),
    list<LiveSecretOrConfig>('secrets'),
    list<LiveSecretOrConfig>('configs'),
  ]);
  return {
    apiVersion,
    services,
    networks: [...(await fetchUnlistedNetworks(services, networks)), ...networks],
    secrets,
    configs,
  };

  /**
   * Fetches attached networks that the list omits: the swarm-scoped counterparts of predefined networks such as `host`.
   */
  async function fetchUnlistedNetworks(
    liveServices: readonly LiveService[],
    listed: readonly LiveNetwork[],
  ): Promise<readonly LiveNetwork[]> {
    const targets = liveServices.flatMap(({ Spec }) => (Spec.TaskTemplate.Networks ?? []).map(({ Target }) => Target));
    const missing = [...new Set(targets)].filter(
      (target) => !listed.some(({ Id, Name }) => Id === target || Name === target),
    );
    const requests = missing.map((target) =>
      engine
        .call<LiveNetwork>({ method: 'GET', path: `/networks/${segment(target)}`, limitMs: REQUEST_TIMEOUT_MS }, signal)
        .catch(ignoreStatus(404)),
    );
    return (await Promise.all(requests)).filter((network) => network !== undefined);
  }
}
