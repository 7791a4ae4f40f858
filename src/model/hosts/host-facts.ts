/**
 * Facts that skep gathers about a host before creating a local cluster there. `null` and `unknown` mean that a fact is
 * not known. Sizes are in bytes, and times in ms since the epoch.
 */

export type EngineProbeResult =
  | { readonly answers: true; readonly facts: EngineFacts }
  | {
      readonly answers: false;
      readonly why: string;
      /** True if the engine is running but rejects every API version that skep supports. */
      readonly isApiIncompatible: boolean;
    };

export interface EngineFacts {
  /** Describes where the engine listens and how skep found it. */
  readonly location: string;
  /** The socket path. */
  readonly socket: string;
  readonly version: string;
  /** The API versions that the engine supports. */
  readonly api: ApiRange;
  /** The API versions that skep supports. */
  readonly clientApi: ApiRange;
  readonly operatingSystem: string;
  readonly rootless: boolean;
  readonly cgroupVersion: 1 | 2 | null;
  readonly cgroupDriver: string;
  readonly dataRoot: string;
  readonly memoryTotal: number;
  /**
   * How far the engine's clock is ahead of skep's. Request latency may add up to `clockErrorMs`. Null if the engine
   * reported no time.
   */
  readonly clockAheadMs: number | null;
  readonly clockErrorMs: number;
  readonly networks: readonly EngineNetwork[];
  readonly published: readonly ContainerPublishedPort[];
  /** Null if the engine is in no swarm. Only managers know the node count. */
  readonly swarm: { readonly nodes: number | null } | null;
  /** Facts read outside the engine. Null if the engine runs on a different kernel than skep (Docker Desktop, a VM). */
  readonly host: HostFacts | null;
}

/** Both ends inclusive, e.g. 1.24 to 1.47. */
interface ApiRange {
  readonly lowest: string;
  readonly highest: string;
}

export interface EngineNetwork {
  readonly name: string;
  /** The cluster that owns the network. Null if skep does not manage it. */
  readonly cluster: string | null;
  readonly subnets: readonly string[];
}

export interface ContainerPublishedPort {
  readonly container: string;
  readonly cluster: string | null;
  readonly address: string;
  readonly port: number;
}

/** `present`: the module is loaded or built in. `loadable`: its file exists. */
export type ModuleState = 'present' | 'loadable' | 'unknown';
export const KERNEL_MODULES = ['overlay', 'vxlan', 'ip_vs'] as const;
export type KernelModule = (typeof KERNEL_MODULES)[number];

export interface HostFacts {
  readonly modules: Readonly<Record<KernelModule, ModuleState>>;
  /** Per-user limits, shared by all nodes. */
  readonly inotify: { readonly watches: number; readonly instances: number } | null;
  /** The disk with the engine's data, or the fuller of two. `at` says which data is on it. */
  readonly disk: { readonly free: number; readonly total: number; readonly at?: string } | null;
  readonly memoryAvailable: number | null;
  /** The host's existing routes, except the default route. Null if unreadable. */
  readonly routes: readonly { readonly device: string; readonly network: string }[] | null;
  /** Listening TCP ports. Null if unreadable. `0.0.0.0` means every address. */
  readonly listening: readonly { readonly address: string; readonly port: number }[] | null;
}

/** The result of starting a test node. `further`: the additional `spec.local` fields that it needs on this host. */
export type NodeTestResult =
  | { readonly kind: 'runs'; readonly imageOrigin: string; readonly further: Readonly<Record<string, unknown>> }
  | { readonly kind: 'fails'; readonly why: string }
  /** An engine request failed or timed out, so the test is inconclusive. */
  | { readonly kind: 'unknown'; readonly why: string }
  /** `why`: why the image could not be pulled. Null if no pull was attempted. */
  | { readonly kind: 'no-image'; readonly why: string | null };

/** The facts that skep rechecks while clusters are running. */
export type HostCapacity = Pick<HostFacts, 'disk' | 'inotify'>;
