/** The fields that skep reads from the Engine API's swarm responses (API reference 1.41 to 1.52). */

export interface ApiSwarm {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly RootRotationInProgress: boolean;
  readonly DefaultAddrPool: readonly string[] | null;
  readonly SubnetSize: number;
  readonly DataPathPort: number;
  readonly Spec: ApiSwarmSpec;
  readonly TLSInfo?: { readonly TrustRoot?: string };
}

/** Durations are in ns. The API has more fields, which an update sends back unchanged. */
export interface ApiSwarmSpec {
  readonly Orchestration?: { readonly TaskHistoryRetentionLimit?: number };
  readonly Raft?: { readonly SnapshotInterval?: number; readonly LogEntriesForSlowFollowers?: number };
  readonly Dispatcher?: { readonly HeartbeatPeriod?: number };
  readonly CAConfig?: { readonly NodeCertExpiry?: number; readonly ForceRotate?: number };
  readonly EncryptionConfig?: { readonly AutoLockManagers?: boolean };
}

export interface ApiNodeSpec {
  readonly Name?: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly Role: 'worker' | 'manager';
  readonly Availability: 'active' | 'pause' | 'drain';
}

export interface ApiNode {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly UpdatedAt?: string;
  readonly Spec: ApiNodeSpec;
  readonly Description: {
    readonly Hostname?: string;
    readonly Platform?: { readonly OS?: string; readonly Architecture?: string };
    readonly Resources?: ApiResources;
    readonly Engine?: {
      readonly EngineVersion?: string;
      readonly Labels?: Readonly<Record<string, string>> | null;
    };
  };
  readonly Status: { readonly State: string; readonly Addr?: string };
  readonly ManagerStatus?: { readonly Leader?: boolean; readonly Reachability?: string; readonly Addr: string };
}

/** Billionths of a CPU, and bytes. */
export interface ApiResources {
  readonly NanoCPUs?: number;
  readonly MemoryBytes?: number;
  readonly GenericResources?: readonly unknown[] | null;
}

export interface ApiMount {
  readonly Type: string;
  readonly Source?: string;
  readonly Target: string;
  readonly ReadOnly?: boolean;
  readonly VolumeOptions?: {
    readonly DriverConfig?: ApiDriver | null;
    readonly Labels?: Readonly<Record<string, string>> | null;
  };
}

interface ApiDriver {
  readonly Name?: string;
  readonly Options?: Readonly<Record<string, string>> | null;
}

/** The API has more fields. skep compares them unchanged. */
export interface ApiTaskSpec {
  readonly ContainerSpec?: {
    /** In nanoseconds. */
    readonly StopGracePeriod?: number;
    readonly Image?: string;
    readonly Mounts?: readonly ApiMount[] | null;
    readonly Configs?: readonly { readonly ConfigID: string }[] | null;
    readonly Secrets?: readonly object[] | null;
    /** `NAME=value` */
    readonly Env?: readonly string[] | null;
    readonly Sysctls?: Readonly<Record<string, string>> | null;
    readonly Healthcheck?: {
      readonly Test?: readonly string[] | null;
      readonly Retries?: number;
      /** In ns. */
      readonly Interval?: number;
    } | null;
  };
  /** `Target` is an ID or a name. */
  readonly Networks?: readonly { readonly Target?: string }[] | null;
  /** Set in a service's spec, but not in the specs of its tasks. */
  readonly Runtime?: string;
  readonly Resources?: { readonly Reservations?: ApiResources | null; readonly Limits?: ApiResources | null } | null;
  readonly Placement?: {
    readonly Constraints?: readonly string[] | null;
    readonly MaxReplicas?: number;
    readonly Platforms?: readonly { readonly Architecture?: string; readonly OS?: string }[] | null;
  } | null;
  /** `Window` in ns. */
  readonly RestartPolicy?: {
    readonly Condition?: string;
    readonly MaxAttempts?: number;
    readonly Window?: number;
  } | null;
  readonly ForceUpdate?: number;
}

/** The API has more fields, which an update sends back unchanged. */
export interface ApiServiceSpec {
  readonly Name: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly TaskTemplate?: ApiTaskSpec;
  readonly Mode: {
    readonly Replicated?: { readonly Replicas?: number };
    readonly Global?: object;
    readonly ReplicatedJob?: { readonly TotalCompletions?: number; readonly MaxConcurrent?: number };
    readonly GlobalJob?: object;
  };
  /** `Monitor` in ns. */
  readonly UpdateConfig?: { readonly Order?: string; readonly Monitor?: number } | null;
  readonly RollbackConfig?: { readonly Order?: string } | null;
  readonly EndpointSpec?: { readonly Ports?: readonly ApiPort[] | null } | null;
}

interface ApiPort {
  readonly Protocol?: string;
  readonly PublishedPort?: number;
  readonly TargetPort?: number;
  readonly PublishMode?: string;
}

export interface ApiService {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly UpdatedAt?: string;
  readonly Spec: ApiServiceSpec;
  /** The spec that a rollback restores. */
  readonly PreviousSpec?: ApiServiceSpec | null;
  readonly Endpoint?: {
    readonly Ports?: readonly ApiPort[] | null;
    readonly VirtualIPs?: readonly { readonly NetworkID: string; readonly Addr?: string }[] | null;
  };
  /** Every update of a Docker job increments the iteration, and runs the job again. Docker omits an index of 0. */
  readonly JobStatus?: { readonly JobIteration?: { readonly Index?: number } } | null;
  readonly UpdateStatus?: { readonly State?: string; readonly Message?: string; readonly CompletedAt?: string } | null;
  readonly CreatedAt?: string;
}

export interface ApiTask {
  readonly ID: string;
  readonly ServiceID: string;
  readonly NodeID?: string;
  /** The replica number. Undefined for global services. */
  readonly Slot?: number;
  readonly JobIteration?: { readonly Index?: number } | null;
  readonly CreatedAt: string;
  /** The service's task spec when the task was created. */
  readonly Spec?: ApiTaskSpec;
  readonly DesiredState: string;
  readonly Status: {
    readonly State: string;
    readonly Timestamp: string;
    readonly Message?: string;
    readonly Err?: string;
    readonly ContainerStatus?: { readonly ContainerID?: string; readonly ExitCode?: number } | null;
  };
  /** Addresses are in CIDR notation. */
  readonly NetworksAttachments?:
    | readonly { readonly Network: { readonly ID: string }; readonly Addresses?: readonly string[] | null }[]
    | null;
}

export interface ApiContainer {
  /** `Healthcheck` includes what the container inherits from its image. */
  readonly Config?: { readonly Tty?: boolean; readonly Healthcheck?: { readonly Retries?: number } | null };
  readonly State: {
    readonly OOMKilled?: boolean;
    /** In the year 1 if the container has never started. */
    readonly StartedAt?: string;
    readonly FinishedAt?: string;
    readonly Health?: {
      /** `unhealthy` for every stopped container. Use `healthCheckResultOf`. */
      readonly Status: 'none' | 'starting' | 'healthy' | 'unhealthy';
      readonly FailingStreak?: number;
      readonly Log?: readonly { readonly ExitCode: number; readonly Output: string }[] | null;
    } | null;
  };
}
