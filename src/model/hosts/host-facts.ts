/**
 * Facts about a host, as skep learns them before it makes a local cluster there. `null` and `unknown` mean that a fact
 * is not known. Sizes are in bytes, times in ms since the epoch.
 */

export type EngineAnswer =
  | { readonly answers: true; readonly facts: EngineFacts }
  | {
      readonly answers: false;
      readonly why: string;
      /** True: the engine is there and refuses every API version that skep speaks. */
      readonly refusesOurVersion: boolean;
    };

export interface EngineFacts {
  /** Where the engine listens, and how skep found it, for people. */
  readonly place: string;
  /** The path of its socket. */
  readonly socket: string;
  readonly version: string;
  /** The API versions that the engine speaks. */
  readonly api: ApiRange;
  /** The API versions that skep speaks. */
  readonly ourApi: ApiRange;
  readonly operatingSystem: string;
  readonly rootless: boolean;
  readonly cgroupVersion: 1 | 2 | null;
  readonly cgroupDriver: string;
  readonly dataRoot: string;
  readonly memoryTotal: number;
  /**
   * How far the engine's clock is ahead of skep's. The time that the question itself took may add up to `clockErrorMs`.
   * Null: the engine gave no time.
   */
  readonly clockAheadMs: number | null;
  readonly clockErrorMs: number;
  readonly networks: readonly EngineNetwork[];
  readonly published: readonly PublishedPort[];
  /** The swarm that the engine is in. Null: none. Only managers know how many nodes it has. */
  readonly swarm: { readonly nodes: number | null } | null;
  /**
   * Facts that skep read outside of the engine. Null: the engine runs under another kernel than skep (Docker Desktop, a
   * VM).
   */
  readonly host: HostFacts | null;
}

/** Both ends inclusive, e.g. 1.24 to 1.47. */
interface ApiRange {
  readonly lowest: string;
  readonly highest: string;
}

export interface EngineNetwork {
  readonly name: string;
  /** The cluster whose network it is. Null: none of skep's. */
  readonly cluster: string | null;
  readonly subnets: readonly string[];
}

export interface PublishedPort {
  readonly container: string;
  readonly cluster: string | null;
  readonly address: string;
  readonly port: number;
}

/** `present`: the module is loaded or built in. `loadable`: its file is there. */
export type ModuleState = 'present' | 'loadable' | 'unknown';
export const KERNEL_MODULES = ['overlay', 'vxlan', 'ip_vs'] as const;
export type KernelModule = (typeof KERNEL_MODULES)[number];

export interface HostFacts {
  readonly modules: Readonly<Record<KernelModule, ModuleState>>;
  /** Limits for one user. All nodes share them. */
  readonly inotify: { readonly watches: number; readonly instances: number } | null;
  /** The disk with the engine's data, or the fuller one of two. `at`: what of it lies there. */
  readonly disk: { readonly free: number; readonly total: number; readonly at?: string } | null;
  readonly memoryAvailable: number | null;
  /** Networks that the host already has routes to, without the default route. Null: they could not be read. */
  readonly routes: readonly { readonly device: string; readonly network: string }[] | null;
  /** TCP ports that programs listen on. Null: they cannot be read. `0.0.0.0` means every address. */
  readonly listening: readonly { readonly address: string; readonly port: number }[] | null;
}

/** The result of a trial run of a node. `further`: fields of `spec.local` that it needs on this host in addition. */
export type NodeTrial =
  | { readonly kind: 'runs'; readonly imageOrigin: string; readonly further: Readonly<Record<string, unknown>> }
  | { readonly kind: 'fails'; readonly why: string }
  /** A request to the engine failed or timed out, so the trial says nothing about nodes. */
  | { readonly kind: 'unknown'; readonly why: string }
  /** `why`: why the image could not be pulled. Null: it was not to be pulled. */
  | { readonly kind: 'no-image'; readonly why: string | null };

/** The facts that skep checks again while clusters live. */
export type HostRoom = Pick<HostFacts, 'disk' | 'inotify'>;
