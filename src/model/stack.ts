import type { Result } from '../base/result.ts';
import type { DataHold } from './data/data-hold.ts';
import type { StorageFacts } from './data/storage.ts';
import type { DatabaseSetup } from './data/version-change.ts';
import type { StoredDiagnosis } from './diagnosis.ts';
import type { StackExposure } from './exposure/port-reach.ts';
import type { MachineId } from './ids.ts';
import type { Schedule } from './jobs/schedule.ts';
import type { LostImageNotice } from './shipped-images.ts';
import type { SourceCommit } from './stack-source.ts';
import type { DeploymentStatus } from './status/deployment-status.ts';
import type { RollbackStatus, RollbackTarget } from './status/rollback-status.ts';
import type { ServiceView } from './swarm/swarm-view.ts';

/** Compose stacks that skep deploys. In the code for AWS, "stack" usually means a CloudFormation stack. */

/** Docker sets this label on every resource of a Compose stack. */
export const STACK_LABEL = 'com.docker.stack.namespace';
/** The label in which `docker stack deploy` stores a service's image as written in the file. */
export const STACK_IMAGE_LABEL = 'com.docker.stack.image';

/** The value of `skep.kind` on the Docker config that holds a saved release. */
export const RELEASE_KIND = 'release';

/**
 * The result of reading a stack's files. `isEnvMissing`: it failed because the `env` file does not exist on this host.
 * That file is often not in git. With `format: Compose`, `errors` are the parts of the problem, and `missingFiles` the
 * absolute paths that the stack needs and this host lacks.
 */
export type StackFilesResult<T> = Result<T, string> & {
  readonly isEnvMissing?: true;
  /** The entry has `released: true`, and this host has no usable release of the stack. */
  readonly isReleaseMissing?: true;
  /** Nothing is wrong with the files, but they are not used now: they may belong to another version of the spec. */
  readonly isWithheld?: true;
  readonly errors?: readonly string[];
  readonly missingFiles?: readonly string[];
};

/** What the files of one stack declare. */
export interface DeclaredStack {
  /** The hash of everything that is deployed. */
  readonly hash: string;
  readonly services: readonly DesiredService[];
  /** With `images: Follow`. */
  readonly followed?: {
    /** The hash of the files alone. Unchanged when a tag resolves to another image. */
    readonly filesHash: string;
    /** Image as written in the files → the digest that its tag resolves to. */
    readonly images: Readonly<Record<string, string>>;
  };
}

/** The hash of the files alone, regardless of how tags resolve, so that it can be compared with a checkout. */
export const filesHashOf = ({ hash, followed }: DeclaredStack): string => followed?.filesHash ?? hash;

/** Docker refuses a port in host mode too while another service has it in the routing mesh. */
export const requiredPortsOf = ({ ports, needs }: DesiredService): readonly string[] => [
  ...ports,
  ...(needs?.hostPorts ?? []),
];

export interface DesiredService {
  /** The Docker service name, e.g. `shop_web`. */
  readonly name: string;
  readonly hash: string;
  /** Ports that it publishes, e.g. `8080/tcp`. */
  readonly ports: readonly string[];
  /** True if the replica count is managed outside skep. */
  readonly isLive: boolean;
  /** As written in the files. */
  readonly image?: string;
  /** Omitted unless the service is a scheduled job. */
  readonly job?: Pick<Schedule, 'text' | 'isCronjobs'>;
  /** True: it runs to completion once per version. */
  readonly isOneShot?: true;
  /** For such a job: the Docker name of the service that is backed up before it runs. */
  readonly backupFirst?: string;
  /** True: it has no replicas and no schedule, so a deployment starts no task. */
  readonly isIdle?: true;
  /** The Docker names of the services under `depends_on`. Omitted if there are none. */
  readonly dependsOn?: readonly string[];
  /** True: its first successful health check shows that it is ready for its dependents. */
  readonly hasReadinessCheck?: true;
  /** What each task needs from its node. Omitted if any node will do. */
  readonly needs?: Pick<ServiceView, 'constraints' | 'reservations' | 'hostPorts'> & { readonly isGlobal?: true };
  /** Omitted if the service has no data, or its data may be discarded. */
  readonly data?: DeclaredData;
  /** What its live service will store. Omitted if it has no mount and is no database. */
  readonly storage?: StorageFacts;
  /** Its named volumes and binds, with their sources as Docker names them. Omitted if there are none. */
  readonly mountPoints?: readonly { readonly source: string; readonly target: string; readonly isExternal?: true }[];
  /**
   * With `format: Compose` and a health check: how long an update may take to pass that check, and the ports on which
   * its task listens once it has finished starting.
   */
  readonly startup?: { readonly patienceMs: number; readonly ports: readonly number[] };
  /** Omitted if nothing is known about the service's files. */
  readonly fields?: WrittenFields;
  /**
   * For a service deployed outside skep: the configs and secrets that skep renames, which makes Docker restart its
   * tasks.
   */
  readonly renamed?: readonly string[];
  /** The fields in which the tasks would differ from those deployed outside skep. Omitted if not compared. */
  readonly otherwise?: readonly string[];
}

/** Many files state a few seconds, which only works because Compose stops no unhealthy container. */
export const MIN_PATIENCE_MS = 30_000;

/** Setting, such as `variable DB_HOST` → what the planner knows of its value. */
export type ServiceSettings = Readonly<Record<string, Setting>>;

interface Setting {
  readonly digest: string;
  readonly isSecret: boolean;
  /** True: it may lead to a database, which need not be in the cluster. */
  readonly namesDatabase?: true;
  /** For `volumes`: another version may convert what one of them has. */
  readonly hasVersionedData?: true;
}

/** By the hash of a service's version. */
export type ServiceVersions = Readonly<Record<string, ServiceSettings>>;

/** A service as the docker client translates it from its files. See `spec-fields.ts`. */
export interface DeclaredSpec {
  /** Field → a digest of its value. */
  readonly fields: Readonly<Record<string, string>>;
  /** The digest of `healthcheck` without its start interval, if it has one. */
  readonly olderHealthcheck?: string;
  readonly constraints: readonly string[];
  /** Only those that operators may also add to the running service. */
  readonly labels: Readonly<Record<string, string>>;
}

/** The data that a service stores on its nodes. */
export interface DeclaredData {
  /** Volumes and directories, as Docker names them. */
  readonly sources: readonly string[];
  /** In Docker's format, e.g. `node.hostname==w1`. */
  readonly constraints: readonly string[];
  /** True if the service must be pinned to the node that has its data. */
  readonly hasHome?: true;
  /** True: the service has a backup method, by its label or its image. */
  readonly isBackedUp?: true;
  /** Only for PostgreSQL: what changes with its major version, besides the image. */
  readonly database?: Omit<DatabaseSetup, 'image'>;
  /** Default: 1. */
  readonly replicas?: number;
  /** True: Docker rolls a failed update back. */
  readonly rollsBack?: true;
  /** True: an update starts the new task first, and a host port or a limit per node keeps it off the old task's node. */
  readonly needsSpareNode?: true;
}

/** Compose service field → its value as written, or a short digest of it. Never an interpolated value. */
export type WrittenFields = Readonly<Record<string, string>>;

/** The entry of `WrittenFields` that only services with `format: Compose` have. */
export const FORMAT_FIELD = 'format';

/** The current settings that a deployment preserves, by Docker service name. */
export type LiveSettings = Readonly<
  Record<
    string,
    {
      /** If omitted, the count in the file applies. */
      readonly replicas?: number;
      /** skep's own constraints and label, while a node is drained. */
      readonly constraints: readonly string[];
      readonly labels: Readonly<Record<string, string>>;
      /** True: `start-first` is overridden until the deployment is over. See `policy/stop-first.ts`. */
      readonly isStopFirst?: true;
    }
  >
>;

/** A stack operation that runs in the background. `hash` identifies the desired deployment. */
export interface StackWork {
  readonly kind:
    | 'check-deployment'
    | 'deploy'
    | 'clean-deployment'
    | 'save-release'
    | 'renew-login'
    | 'unpin-services'
    | 'remove-deployment';
  readonly hash: string;
  /** The affected services. If omitted, the whole stack. */
  readonly services?: readonly string[];
}

/** The release from which a stack with `released: true` was rendered. */
export interface ObservedRelease {
  /** Changes with each release, and with `skep set-image`. */
  readonly id: string;
  /** The earlier deployments that had other secrets, and the ID that the release has without `skep set-image`. */
  readonly changedSecrets?: { readonly since: readonly string[]; readonly id: string };
  readonly commit: SourceCommit | null;
  readonly releasedBy: string;
  /** Its built images → the commit from which each was built, if that is known. */
  readonly images: Readonly<Record<string, SourceCommit | null>>;
}

/** What a reconciliation knows about one stack, apart from the swarm's state. */
export interface ObservedStack {
  readonly name: string;
  /** Null if the spec no longer lists the stack. A failure describes what is wrong with its files. */
  readonly desired: StackFilesResult<DeclaredStack> | null;
  /** Also set if its files are invalid. */
  readonly release?: ObservedRelease;
  /** Where Swarm's behavior differs from what the files specify. */
  readonly notices?: readonly string[];
  /** Settings that make requests fail during every update, with their fixes. One line each, for `skep validate`. */
  readonly updateGaps?: readonly string[];
  /** The services for which `onFailure: Rollback` cannot act. One line for each cause, for `skep validate`. */
  readonly rollbackGaps?: readonly string[];
  readonly exposure?: StackExposure;
  /** The services whose image comes from a link that leaves the checkout. Omitted without such a link. */
  readonly linkedServices?: readonly string[];
  /** Those of the files and of the saved releases, as far as they have been read. */
  readonly versions?: ServiceVersions;
  /** Keyed by service. Missing where the docker client did not translate the service. */
  readonly specs?: Readonly<Record<string, DeclaredSpec>>;
  /** Null if nothing is in progress. */
  readonly inProgress: StackWork | null;
  /** This controller's last operation on the stack. Null if there is none yet. */
  readonly last: (StackWork & WorkResult) | null;
  /** The result of this controller's last check of a deployment. Omitted while a check runs, and if there was none. */
  readonly pulled?: PulledImages & { readonly hash: string };
  /**
   * Set while the stack is rolled back from its current files. `desired` and `specs` are then those of the saved release,
   * unless there is a problem reading it. `isGone`: the swarm no longer has it. `files`: what `desired` replaces.
   */
  readonly rollback?: { readonly problem?: string; readonly isGone?: true; readonly files?: DeclaredStack };
}

/** An image that nodes pull before a service is updated to it. */
export interface ImagePull {
  readonly service: string;
  readonly image: string;
  /** The image that the service has now, if any. */
  readonly current?: string;
  /** The host paths that the service starts to mount, which a node must have too. */
  readonly binds?: readonly string[];
  /** The nodes on which the service may run. `arch` is in registry notation, e.g. `amd64`. */
  readonly nodes: readonly { readonly machine: MachineId; readonly hostname: string; readonly arch: string }[];
}

export interface PulledImages {
  /** The nodes that can run a service's image. */
  readonly successes: readonly { readonly service: string; readonly hostname: string }[];
  /** The nodes that cannot run a service's image. `isUnknown`: the node did not respond, so it may be able to. */
  readonly failures: readonly {
    readonly service: string;
    readonly hostname: string;
    readonly problem: string;
    readonly isUnknown?: true;
  }[];
  /** Service → the variables of its current and its new image that identify the software's version, e.g. `PG_MAJOR`. */
  readonly env: Readonly<Record<string, Partial<Record<'current' | 'pulled', Readonly<Record<string, string>>>>>>;
}

export interface WorkResult {
  /** The failure reason. Null on success. */
  readonly problem: string | null;
  /** Warnings that docker printed despite succeeding. */
  readonly notices?: readonly string[];
  /** After `check-deployment`. */
  readonly pulled?: PulledImages;
}

/** The `change` of a rollback request, which applies only to the files that the operator saw. */
export const rollbackRequestOf = ({ name, hash }: Pick<StackState, 'name' | 'hash'>): string => `${name}.${hash}`;

export const STACK_STATES = [
  'Waiting',
  'Deploying',
  'Healthy',
  'Degraded',
  'Failed',
  'RolledBack',
  'Drifted',
  'Removing',
  'Held',
] as const;

/** A stack's state, as evaluated by the planner. */
export interface StackState extends StoredDiagnosis {
  readonly name: string;
  readonly state: (typeof STACK_STATES)[number];
  /** Notices about the stack, regardless of its state. */
  readonly notices?: string[];
  /** The built images that it needs, and that no node has. Omitted while the nodes have not been listed. */
  readonly lostImages?: LostImageNotice[];
  /** Services whose last update Docker rolled back. */
  readonly rolledBack?: string[];
  /** The running and desired task counts. */
  readonly running: number;
  readonly declared: number;
  /** The hash of the desired deployment. Null if the files are unreadable or no longer declare anything. */
  readonly hash: string | null;
  readonly commit: string | null;
  /** Delay before reconciling again without an event, in ms. If null, waits for an event or the next resync. */
  readonly recheckMs: number | null;
  /** The digest for `skep confirm NAME --change`. Omitted if nothing needs confirmation. */
  readonly change?: string;
  /** The digest that confirms a choice which skep does not recommend, if the hold offers one. */
  readonly alternativeChange?: string;
  readonly dataHold?: DataHold;
  /** The dependency that delays the deployment. */
  readonly waitsFor?: 'Cluster' | 'Stacks';
  /** True if the swarm was unreachable, so this is the last known state. */
  readonly isUnseen?: true;
  readonly deployment?: DeploymentStatus;
  readonly isRetryable?: true;
  /** True if it is Degraded only because tasks are missing or have only just started. */
  readonly awaitsTasks?: true;
  /** See the status schema for the following fields. */
  readonly lastHealthy?: {
    at: string;
    commit: string | null;
    lastCommit?: string;
    changedJobs?: string[];
    isRunning?: true;
  };
  readonly rollback?: RollbackStatus;
  readonly rollbackTargets?: RollbackTarget[];
  readonly rollbackRequest?: { id: string; refusal?: string };
  readonly lateFailure?: string;
}
