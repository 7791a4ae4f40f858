/** The fields that skep reads of the Engine API's answers about a swarm (reference of 1.41 to 1.52). */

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

/** Durations are in ns. The API has more fields; an update sends back all that was read. */
export interface ApiSwarmSpec {
  readonly Orchestration?: { readonly TaskHistoryRetentionLimit?: number };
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
  readonly VolumeOptions?: { readonly DriverConfig?: ApiDriver | null };
}

interface ApiDriver {
  readonly Name?: string;
  readonly Options?: Readonly<Record<string, string>> | null;
}

/** The API has more fields. skep compares them unchanged. */
export interface ApiTaskSpec {
  readonly ContainerSpec?: {
    readonly Image?: string;
    readonly Mounts?: readonly ApiMount[] | null;
    /** `NAME=value` */
    readonly Env?: readonly string[] | null;
    readonly Healthcheck?: { readonly Test?: readonly string[] | null } | null;
  };
  /** By id or name. */
  readonly Networks?: readonly { readonly Target?: string }[] | null;
  /** A service names it, and its tasks do not. */
  readonly Runtime?: string;
  readonly Resources?: { readonly Reservations?: ApiResources | null } | null;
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

/** The API has more fields; an update sends back all that was read. */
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
  readonly EndpointSpec?: { readonly Ports?: readonly ApiPort[] | null } | null;
}

interface ApiPort {
  readonly Protocol?: string;
  readonly PublishedPort?: number;
  readonly PublishMode?: string;
}

export interface ApiService {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: ApiServiceSpec;
  /** What a rollback returns to. */
  readonly PreviousSpec?: ApiServiceSpec | null;
  readonly Endpoint?: {
    readonly Ports?: readonly ApiPort[] | null;
    readonly VirtualIPs?: readonly { readonly NetworkID: string }[] | null;
  };
  readonly UpdateStatus?: { readonly State?: string; readonly Message?: string } | null;
}

export interface ApiTask {
  readonly ID: string;
  readonly ServiceID: string;
  readonly NodeID?: string;
  /** Number of the replica; missing for global services. */
  readonly Slot?: number;
  readonly CreatedAt: string;
  /** The spec of its service when the task was made. */
  readonly Spec?: ApiTaskSpec;
  readonly DesiredState: string;
  readonly Status: {
    readonly State: string;
    readonly Timestamp: string;
    readonly Message?: string;
    readonly Err?: string;
    readonly ContainerStatus?: { readonly ContainerID?: string } | null;
  };
  /** Its addresses, with the length of the prefix. */
  readonly NetworksAttachments?:
    | readonly { readonly Network: { readonly ID: string }; readonly Addresses?: readonly string[] | null }[]
    | null;
}
