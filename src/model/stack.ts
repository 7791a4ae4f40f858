import type { Result } from '../base/result.ts';
import type { Schedule } from './jobs/schedule.ts';

/** Compose stacks that skep keeps deployed. "Stack" alone means CloudFormation's in this code. */

/** Docker puts it on everything of a compose stack. */
export const STACK_LABEL = 'com.docker.stack.namespace';
/** Where `docker stack deploy` notes the image of a service as the file names it. */
export const STACK_IMAGE_LABEL = 'com.docker.stack.image';

/** How a complaint begins about a stack whose `env` file is not where skep runs: git may have left it out. */
export const NO_VALUES = 'its values are missing: ';

/** What the files of one stack declare. */
export interface DeclaredStack {
  /** The hash of everything that is deployed. */
  readonly hash: string;
  readonly services: readonly DesiredService[];
  /** With `images: Follow`. */
  readonly followed?: {
    /** The hash of what the files alone declare: it stays when a tag leads to another image. */
    readonly filesHash: string;
    /** Image, as the files name it → the digest to which its tag leads. */
    readonly images: Readonly<Record<string, string>>;
  };
}

/** Of what the files alone declare, whatever image a tag leads to: so it can be compared with a checkout. */
export const filesHashOf = ({ hash, followed }: DeclaredStack): string => followed?.filesHash ?? hash;

export interface DesiredService {
  /** As Docker names it, e.g. `shop_web`. */
  readonly name: string;
  readonly hash: string;
  /** Ports that it publishes, e.g. `8080/tcp`. */
  readonly ports: readonly string[];
  /** The number of its replicas is left to others. */
  readonly isLive: boolean;
  /** As its files name it. */
  readonly image?: string;
  /** Left out: it runs all the time. */
  readonly job?: Pick<Schedule, 'text' | 'isCronjobs'>;
  /** Left out: it keeps none, or its data may go. */
  readonly data?: DeclaredData;
  /** Left out: nothing is known of its files. */
  readonly fields?: WrittenFields;
  /** Configs and secrets that get names of skep's when others deployed the service: for these Docker begins its tasks anew. */
  readonly renamed?: readonly string[];
  /** The fields in which its tasks would differ from those that others deployed. Left out: they were not compared. */
  readonly otherwise?: readonly string[];
}

/** A service as the docker client translates it from its files. See `spec-fields.ts`. */
export interface DeclaredSpec {
  /** Field → a digest of its value. */
  readonly fields: Readonly<Record<string, string>>;
  readonly constraints: readonly string[];
  /** Only those that operators may also add to the running service. */
  readonly labels: Readonly<Record<string, string>>;
}

/** What the files leave open about a service, as it was when the service last matched them. */
export interface VerifiedService {
  /** A hash of the declared image to which `digest` belongs. */
  readonly of: string;
  /** Of the image. Empty: it has none. Left out: not known yet. */
  readonly digest?: string;
  /** A hash of its networks' IDs. Left out: not known yet. */
  readonly networks?: string;
}

/** What a service keeps on the nodes where it runs. */
export interface DeclaredData {
  /** Volumes and folders, as Docker names them. */
  readonly sources: readonly string[];
  /** As Docker writes them, e.g. `node.hostname==w1`. */
  readonly constraints: readonly string[];
  /** True: the service is to start only where its data is. */
  readonly hasHome?: true;
  /** True: the service has a backup method, by its label or its image. */
  readonly isBackedUp?: true;
  /** Left out: 1. */
  readonly replicas?: number;
  /** True: Docker rolls a failed update back. */
  readonly rollsBack?: true;
  /** True: an update starts the new task first, and a host port or a limit per node keeps it off the old task's node. */
  readonly needsSpareNode?: true;
}

/** Field of a compose service → what its files say there, or a short digest of that. Never a value that was filled in. */
export type WrittenFields = Readonly<Record<string, string>>;

/** What a service keeps of what it has now when it is deployed, by the service's name in Docker. */
export type LiveSettings = Readonly<
  Record<
    string,
    {
      /** Left out: the number in the file counts. */
      readonly replicas?: number;
      /** skep's own constraints and label, while a node is drained. */
      readonly constraints: readonly string[];
      readonly labels: Readonly<Record<string, string>>;
    }
  >
>;

/** What is done with a stack beside the passes. `hash`: of the desired deployment that it is done for. */
export interface StackWork {
  readonly kind: 'deploy' | 'clean-deployment' | 'renew-login' | 'unpin-services' | 'remove-deployment';
  readonly hash: string;
  /** The services that it concerns. Left out: all of the stack. */
  readonly services?: readonly string[];
}

/** What a pass knows of one stack besides the swarm. */
export interface ObservedStack {
  readonly name: string;
  /** Null: the document does not name it any more. A failure says what is wrong with its files. */
  readonly desired: Result<DeclaredStack, string> | null;
  /** What a swarm does otherwise than the files say, for people. Left out: nothing. */
  readonly notices?: readonly string[];
  /** What in the files makes requests fail at each update, and what ends it: a line each, for `skep validate`. */
  readonly updateGaps?: readonly string[];
  /** By service. Left out, or without a service: the docker client did not translate it. */
  readonly specs?: Readonly<Record<string, DeclaredSpec>>;
  /** Null: nothing is under way. */
  readonly doing: StackWork | null;
  /** What this controller did last with the stack. Null: nothing yet. */
  readonly last: (StackWork & WorkResult) | null;
}

export interface WorkResult {
  /** Why it failed. Null: it did not. */
  readonly problem: string | null;
  /** What docker remarked though all went well, for people. Left out: nothing. */
  readonly notices?: readonly string[];
}

/** What the record knows of a stack that was deployed. */
export interface StackRecord {
  /** The hash of the desired deployment that was deployed last. */
  readonly hash: string;
  /** Since when, in ms since the epoch. */
  readonly at: number;
  readonly commit: string | null;
  /** Service → the hash of its spec as Docker stored it. Another one later is drift. */
  readonly services: Readonly<Record<string, string>>;
  /** By service. Left out, or without a service: only an earlier version of skep deployed it, which verified nothing. */
  readonly verified?: Readonly<Record<string, VerifiedService>>;
  /** Service that differs from its files → how many deployments in a row did not correct that. Left out: none. */
  readonly mismatches?: Readonly<Record<string, number>>;
  /** True: all services were healthy, and what the stack no longer needs was removed. */
  readonly isClean: boolean;
  /** When its services got the docker login without a deployment. Left out: never since the last one. */
  readonly loginAt?: number;
  /**
   * Service → why Docker rolled it back from `hash`. Each later update of a service makes Docker forget that. Left out:
   * that did not happen.
   */
  readonly rolledBack?: Readonly<Record<string, string>>;
  /** When the last `skep retry` was given that found the stack healthy. Left out: there was none. */
  readonly askedAt?: number;
  /** With `images: Follow`: image → the digest that was deployed last. */
  readonly images?: Readonly<Record<string, string>>;
  /** What docker remarked when it deployed it. Left out: nothing. */
  readonly notices?: readonly string[];
  /** The digest of data that a person agreed to leave behind with this deployment. Left out: of none. */
  readonly agreed?: string;
}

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

/** How a stack fares, as the planner judges it. */
export interface StackState {
  readonly name: string;
  readonly state: (typeof STACK_STATES)[number];
  readonly because: string;
  /** What people should know of the stack, whatever its state. Left out: nothing. */
  readonly notices?: string[];
  /** Services whose last update Docker rolled back. Left out: none. */
  readonly rolledBack?: string[];
  /** Tasks of its services that run, and that should. */
  readonly running: number;
  readonly declared: number;
  /** Of the desired deployment. Null: the files cannot be read, or declare nothing any more. */
  readonly hash: string | null;
  readonly commit: string | null;
  /** When skep looks again without a hint, in ms. Null: only a hint or the next resync matters. */
  readonly recheckMs: number | null;
  /** The digest that `skep confirm NAME --change` takes. Left out: nothing is to be confirmed. */
  readonly change?: string;
  /** True: the swarm did not answer, so the stack is as it was last seen. */
  readonly isUnseen?: true;
}
