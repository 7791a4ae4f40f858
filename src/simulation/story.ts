import type { Leaving } from '../model/swarm/leaving.ts';
import type { Availability, NewSwarmOptions } from '../model/swarm/swarm-view.ts';
import type { NewService } from '../providers/simulated/acts.ts';
import type { Side } from './process.ts';

/** A server as it is before skep has anything to do with it. */
export interface NewHost {
  readonly name: string;
  readonly zone: string;
  readonly engineVersion: string;
  /** The cluster that uses it. Missing: it is unused. `runs`: containers that people started by hand. */
  readonly of?: 'another-swarm' | 'another-owner' | 'runs';
}

/** A swarm that people made of some of these servers. */
export interface PeoplesSwarm {
  readonly managers: readonly string[];
  readonly workers: readonly string[];
  readonly options: NewSwarmOptions;
}

/** A spec as a person writes it, without the defaults. */
type SpecText = string;

/** Everything that happens in one schedule, drawn from its seed. It is plain data, so that parts can be left out. */
export interface Story {
  readonly seed: number;
  /** The documents at the beginning, by path below the specs directory. */
  readonly files: Readonly<Record<string, SpecText>>;
  /** The documents' directory below the specs directory; missing: the specs directory itself. */
  readonly folder?: string;
  readonly events: readonly TimedEvent[];
  /** When faults stop, ms after the beginning. */
  readonly quietAt: number;
  /**
   * The shortest time after which a controller looks again at something that it waits for, ms; missing: as planned.
   * Hints still come at any time.
   */
  readonly leastRecheckMs?: number;
  /** Servers that were there before skep, for documents with `provider: hosts`; missing: skep makes the machines. */
  readonly hosts?: readonly NewHost[];
  /** Machines are made by a program, for documents with `provider: cloud`; missing: they are not. */
  readonly isRented?: true;
  /** A swarm that people made of some of these servers. */
  readonly peoplesSwarm?: { readonly managers: readonly string[]; readonly workers: readonly string[] };
  /** Somebody who does what skep says. Missing: nobody looks. */
  readonly operator?: OperatorOptions;
  /** How long the run waits for rest at most, ms; missing: as long as drawn specs can take. */
  readonly patienceMs?: number;
}

export interface OperatorOptions {
  /** Where the operator reads and acts. */
  readonly at: 'terminal' | 'page';
  /** How long the operator does something else between two looks, ms. */
  readonly everyMs: number;
}

/** The name of a cluster by its number. Each cluster has one document, in the order of `files`. */
export const clusterOf = ({ files }: Story, n: number): string =>
  (Object.keys(files)[n] ?? Object.keys(files)[0] ?? '').replace(/\.yaml$/, '');

export interface TimedEvent {
  /** ms after the beginning. */
  readonly at: number;
  readonly what: StoryEvent;
}

/**
 * `roll`, in [0, 1), chooses among the targets that exist at that time. `ms` is how long the event lasts. `cluster` is
 * the cluster's number.
 */
export type StoryEvent = { readonly cluster: number } & (
  | { readonly kind: 'kill' | 'stop' | 'destroy'; readonly roll: number; readonly role: Victim }
  | { readonly kind: 'freeze' | 'cut'; readonly roll: number; readonly role: Victim; readonly ms: number }
  /** A server that was there before skep is off for this time, and then on again. */
  | { readonly kind: 'outage'; readonly roll: number; readonly role: Victim; readonly ms: number }
  /** The server is reinstalled, which takes this time. */
  | { readonly kind: 'reinstall'; readonly roll: number; readonly role: Victim; readonly ms: number }
  /** Servers need a restart. `again`: they say so after it too. */
  | { readonly kind: 'needs-restart'; readonly roll: number; readonly of: 'one' | 'all'; readonly again: boolean }
  /** The next restart of a server takes this time, or it stays off until somebody switches it on after this time. */
  | { readonly kind: 'reboots'; readonly roll: number; readonly how: 'slowly' | 'never'; readonly ms: number }
  /** `skep reboot` for one server. */
  | { readonly kind: 'reboot'; readonly roll: number }
  /** A server is full of images, those of services among them. No container there has them. */
  | { readonly kind: 'left-images'; readonly roll: number }
  /**
   * The networks of the swarm, while Docker shows all green. `closed`: UDP 4789, on one server. `gone`, `astray`: the way
   * from one server to a task is lost, or leads to another server. `names`: the names of tasks stay away after their server
   * was away for a moment. `full`: no address is free. `lie`: a server says that it finds no service, and finds all. Only
   * `closed`, `full` and `lie` end after `ms`.
   */
  | { readonly kind: 'network'; readonly how: NetworkFaultKind; readonly roll: number; readonly ms: number }
  /** Something prevents an upgrade there for this time. */
  | { readonly kind: 'hinder'; readonly roll: number; readonly ms: number }
  /**
   * skep cannot log in for this time, and the servers run on. `key`: they refuse its key. `agent`: ssh does not start.
   * `bastion`: the way to them is closed. `one`: the key of one server is another.
   */
  | {
      readonly kind: 'no-login';
      readonly how: 'key' | 'agent' | 'bastion' | 'one';
      readonly roll: number;
      readonly ms: number;
    }
  /** The way to all servers leads through one of them, which is off for this time. */
  | { readonly kind: 'way-off'; readonly roll: number; readonly ms: number }
  /** `skep adopt`: skep begins to keep the swarm that people made, as the document describes it. */
  | { readonly kind: 'adopt' }
  | { readonly kind: 'zone'; readonly roll: number; readonly how: 'dark' | 'cut'; readonly ms: number }
  | { readonly kind: 'restart-all' }
  /** The provider announces that it will take the machine away. A spot instance goes two minutes later. */
  | { readonly kind: 'announce'; readonly roll: number; readonly role: Victim; readonly cause: Leaving['cause'] }
  | { readonly kind: 'boots'; readonly how: 'slowly' | 'never'; readonly machines: number }
  /** The next joins never finish. `named`: their machines know the node ids that they would get. */
  | { readonly kind: 'joins'; readonly machines: number; readonly named: boolean }
  | { readonly kind: 'lock'; readonly roll: number; readonly ms: number }
  | { readonly kind: 'expire'; readonly roll: number }
  | { readonly kind: 'infrastructure' }
  | { readonly kind: 'availability'; readonly roll: number; readonly set: Availability; readonly undoMs: number | null }
  | { readonly kind: 'role'; readonly roll: number; readonly how: 'promote' | 'demote' }
  | { readonly kind: 'remove-member'; readonly roll: number }
  | { readonly kind: 'ghost'; readonly roll: number }
  | { readonly kind: 'label'; readonly roll: number; readonly label: string; readonly value: string }
  /** A container that the swarm does not know. */
  | { readonly kind: 'run-container'; readonly roll: number; readonly undoMs: number | null }
  | { readonly kind: 'hold-label'; readonly roll: number; readonly undoMs: number | null }
  | { readonly kind: 'options' }
  | { readonly kind: 'change-leader' }
  | { readonly kind: 'rotate-root'; readonly ms: number }
  | { readonly kind: 'stranger-joins' }
  | { readonly kind: 'other-hashes' }
  | { readonly kind: 'deploy'; readonly service: NewService }
  | { readonly kind: 'remove-service'; readonly roll: number }
  | { readonly kind: 'scale-service'; readonly roll: number; readonly replicas: number }
  /** `skep move`: a service with data is to run on another node. */
  | { readonly kind: 'move-service'; readonly roll: number }
  /** `skep restore`: a service with data is to be as its last backup. */
  | { readonly kind: 'restore-service'; readonly roll: number }
  /** `skep restore NAME`: every service that awaits a restore gets its data, or starts without it. */
  | { readonly kind: 'restore-waiting'; readonly empty: boolean }
  /** The repository has weeks of daily backups of these services, taken by this swarm or by one that was lost. */
  | { readonly kind: 'old-backups'; readonly services: readonly string[]; readonly of: 'this swarm' | 'a lost swarm' }
  /** Backups that are made from now on have so little, until this time is over. */
  | { readonly kind: 'small-backups'; readonly bytes: number; readonly undoMs: number }
  /** Somebody takes out what keeps a service where its data is. */
  | { readonly kind: 'unbind-service'; readonly roll: number }
  /** Somebody agrees to what a stack waits for. */
  | { readonly kind: 'agree' }
  /** The programs of a service end with an error. */
  | { readonly kind: 'end-tasks'; readonly roll: number }
  /** The service is updated to tasks that do not start. */
  | { readonly kind: 'bad-update'; readonly roll: number; readonly undoMs: number | null }
  /** `forMs`: the pause ends by itself after this time. */
  | { readonly kind: 'pause-intent'; readonly undoMs: number | null; readonly forMs?: number }
  /** Somebody opens the form of this button, and sends it after this time, whatever has changed meanwhile. */
  | { readonly kind: 'old-form'; readonly button: 'resume' | 'confirm'; readonly ms: number }
  /** skep ends, and starts in another folder: there its owner has another name. */
  | { readonly kind: 'move-folder' }
  | { readonly kind: 'confirm' | 'retry' | 'abort' | 'rollout' | 'rebalance' | 'recover' }
  | { readonly kind: 'backup'; readonly roll: number; readonly ms: number }
  | { readonly kind: 'clone'; readonly roll: number; readonly undoMs: number | null }
  | { readonly kind: 'newer-skep'; readonly undoMs: number | null }
  | { readonly kind: 'edit'; readonly text: SpecText }
  | { readonly kind: 'write-slowly'; readonly text: SpecText; readonly ms: number }
  | { readonly kind: 'delete-file'; readonly undoMs: number | null }
  | { readonly kind: 'rename'; readonly undoMs: number | null }
  | { readonly kind: 'break' | 'duplicate'; readonly undoMs: number | null }
  | { readonly kind: 'undo' }
  /** `inside`: only the directory that holds the documents, not the whole specs directory. */
  | {
      readonly kind: 'directory';
      readonly how: 'vanishes' | 'denied' | 'empty' | 'unmounted';
      readonly inside?: true;
      readonly ms: number;
    }
  | { readonly kind: 'checkout-old' | 'checkout-branch' | 'wipe'; readonly ms: number }
  | {
      readonly kind: 'die';
      readonly calls: number;
      readonly side: Side;
      /** `port.method`: counts only such calls; missing: counts all calls. */
      readonly on?: string;
      readonly downMs: number;
      readonly roll: number;
    }
  | { readonly kind: 'suspend'; readonly ms: number; readonly roll: number }
  | { readonly kind: 'second-controller' }
  | { readonly kind: 'lease-gone' }
  | { readonly kind: 'fault'; readonly fault: CallFault }
  /** Something is wrong with the cloud for this time. */
  | { readonly kind: 'cloud'; readonly how: CloudFault; readonly roll: number; readonly ms: number }
);

/**
 * What can be wrong with a cloud. Its list is refused, does not come, is empty, is of another account, lacks a machine, or
 * is old. A machine is not made, made after nobody waits any more, made without an answer, half made, made twice, or has
 * no room. A machine is not deleted.
 */
export const CLOUD_FAULTS = [
  ...(['denied', 'silent', 'empty', 'elsewhere', 'lacks-one', 'late-list'] as const),
  ...(['not-made', 'made-late', 'lost', 'half', 'twice', 'full', 'not-deleted'] as const),
  /** The cloud says yes, and then does nothing. */
  ...(['only-accepted', 'still-there'] as const),
] as const;
type CloudFault = (typeof CLOUD_FAULTS)[number];

export const NETWORK_FAULT_KINDS = ['closed', 'gone', 'astray', 'names', 'full', 'lie'] as const;
type NetworkFaultKind = (typeof NETWORK_FAULT_KINDS)[number];

/** An act without its cluster. */
export type EventKind = StoryEvent extends infer W ? (W extends StoryEvent ? Omit<W, 'cluster'> : never) : never;

export type Victim = 'any' | 'manager' | 'worker' | 'leader';

/** A fault that the next calls of one kind meet. */
export interface CallFault {
  /** `port.method`; `*`: any call that changes something. */
  readonly on: string;
  readonly how: FaultKind;
  /** How many calls meet the fault at most. */
  readonly calls: number;
  /** How late each call is, or the waiting time that its answer names. */
  readonly ms: number;
}

export const FAULT_KINDS = [
  'refuse',
  'unreachable',
  'throttle',
  'conflict',
  'late',
  'lose',
  'twice',
  'stale',
  'partial',
] as const;
export type FaultKind = (typeof FAULT_KINDS)[number];
