import type { EventCode, EventData } from '../base/events.ts';
import type { Declared } from '../model/declared.ts';
import type { ClusterName } from '../model/ids.ts';
import type { Observed } from '../model/observed.ts';
import type { Plan } from '../model/plan.ts';
import type { StatusFile } from '../model/status/status.ts';
import type { StepKind } from '../model/step.ts';
import type { World, WorldMachine } from '../providers/simulated/world.ts';

/** The events of one schedule, in order, for the invariants and for people. `at` is ms of virtual time. */
export type Entry = Look | Change | Act | Harm | Followed | OldForm | Call | Said | Status | Life | Files;

/** What one pass saw and planned. */
export interface Look {
  readonly kind: 'look';
  readonly at: number;
  readonly by: string;
  readonly term: number;
  readonly pass: string;
  readonly cluster: ClusterName;
  readonly declared: Declared;
  readonly observed: Observed;
  readonly plan: Plan;
  readonly listedAt: number;
  /** Faults that the looks of this pass met. */
  readonly lies: readonly string[];
  /** The true state when the observation started and when it ended. Missing: not recorded. */
  readonly worlds?: { readonly before: World | null; readonly after: World | null };
  /** What the plan takes away and would not if skep did not look at networks. Missing: nothing. */
  readonly forNetwork?: readonly string[];
}

/** An effect of skep took place. */
export interface Change {
  readonly kind: 'change';
  readonly at: number;
  readonly by: string;
  readonly term: number;
  readonly cause: StepKind;
  readonly cluster: ClusterName;
  /** The world right before and right after the effect. */
  readonly before: World | null;
  readonly after: World | null;
  /**
   * All servers that were there before skep, right before and right after the effect. `before` and `after` show only
   * those that serve. Missing: there are none.
   */
  readonly hosts?: { readonly before: readonly WorldMachine[]; readonly after: readonly WorldMachine[] };
  /**
   * The look of the pass that began the effect; null: no plan began it (intents are put onto the record without one).
   */
  readonly look: Look | null;
}

/** Nature or people did something. */
interface Act {
  readonly kind: 'act';
  readonly at: number;
  readonly what: string;
}

/** Somebody did what skep advised, and harmed a swarm that lived. */
interface Harm {
  readonly kind: 'harm';
  readonly at: number;
  readonly what: string;
}

/** Somebody typed a command that skep had named. */
export interface Followed {
  readonly kind: 'followed';
  readonly at: number;
  readonly command: string;
  /** Why it was refused; null: it was not. */
  readonly refusal: string | null;
  /** The refusal names another command. */
  readonly goesOn: boolean;
}

/** The page took a form that was opened some time before. */
interface OldForm {
  readonly kind: 'old-form';
  readonly at: number;
  readonly cluster: ClusterName;
  /** What the form said would happen. */
  readonly named: string;
  /** What the same form says now. */
  readonly means: string;
}

/** A process began a call of a port that changes something. */
export interface Call {
  readonly kind: 'call';
  readonly at: number;
  readonly by: string;
  readonly term: number;
  readonly cluster: ClusterName | null;
  readonly method: string;
  /** The target of the call, e.g. a machine. */
  readonly about: string;
  /** The fault that the call met; null: none. */
  readonly fault: string | null;
}

/** An event of the log. */
interface Said {
  readonly kind: 'said';
  readonly at: number;
  readonly by: string;
  readonly code: EventCode;
  readonly data: EventData;
}

/** A text was written to the status directory. */
export interface Status {
  readonly kind: 'status';
  readonly at: number;
  readonly by: string;
  readonly path: string;
  readonly text: string;
}

/** A controller process started, died, was suspended or went on. */
interface Life {
  readonly kind: 'life';
  readonly at: number;
  readonly by: string;
  readonly what: string;
}

/** The state of the specs directory from now on. */
export interface Files {
  readonly kind: 'files';
  readonly at: number;
  /** Names that have a document, valid or not. */
  readonly names: readonly ClusterName[];
  /** Clusters whose document a person removed. Anything else that hides a document is not a removal. */
  readonly removed: readonly ClusterName[];
  readonly vanished: boolean;
}

/** The final state, long after the faults have stopped. */
export interface End {
  readonly at: number;
  /** The spec hash of each declared cluster, by name; null: its document is wrong, or the name is declared twice. */
  readonly declared: ReadonlyMap<ClusterName, string | null>;
  readonly statuses: ReadonlyMap<ClusterName, StatusFile>;
  readonly worlds: readonly World[];
}

export interface Trace {
  readonly entries: readonly Entry[];
  readonly owner: string;
  readonly secrets: readonly string[];
  readonly graceMs: number;
  readonly maxDeletions: number;
  /** Null: the run was stopped before its end. */
  readonly end: End | null;
}

/** An invariant did not hold. */
export interface Broken {
  /** The name of the rule, e.g. S1. */
  readonly invariant: string;
  readonly at: number;
  readonly why: string;
}

/** Judges a whole trace. */
export type Invariant = (trace: Trace) => readonly Broken[];

export const changesOf = ({ entries }: Trace, ...causes: readonly StepKind[]): readonly Change[] =>
  entries.filter((e): e is Change => e.kind === 'change' && (causes.length === 0 || causes.includes(e.cause)));

export const looksOf = ({ entries }: Trace): readonly Look[] => entries.filter((e): e is Look => e.kind === 'look');

/** Once a deletion is marked on the record, S1, S2, S4, S5, S13, S16 and S18 no longer bind the cluster. */
export const isBeingDeleted = ({ before }: Change): boolean => before?.record?.deletion != null;

/** While an operator's request to recover is on the record, S1–S3, S13, S16 and S18 do not bind the cluster. */
export const isBeingRecovered = ({ before }: Change): boolean =>
  before?.record?.intents.some(({ kind }) => kind === 'recover') === true;
