import type { EventCode, EventData } from '../base/events.ts';
import type { Declared } from '../model/declared.ts';
import type { ClusterName } from '../model/ids.ts';
import type { Observed } from '../model/observed.ts';
import type { Plan } from '../model/plan.ts';
import type { StatusFile } from '../model/status/status.ts';
import type { StepKind } from '../model/step.ts';
import type { World, WorldMachine } from '../providers/simulated/world.ts';

/** An entry in a schedule's trace, used by the invariants and for display. `at` is virtual time in ms. */
export type TraceEntry =
  | ReconcileEntry
  | TracedChange
  | ActionEntry
  | Harm
  | FollowedAdvice
  | StaleFormEntry
  | TracedCall
  | LogEntry
  | Status
  | LifecycleEntry
  | TracedFiles;

/** What one reconciliation observed and planned. */
export interface ReconcileEntry {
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
  /** Faults injected into this reconciliation's reads. */
  readonly readFaults: readonly string[];
  /** The true state at the start and end of the observation, if recorded. */
  readonly worlds?: { readonly before: World | null; readonly after: World | null };
  /** Destructive steps that are planned only because of network probe results, if any. */
  readonly forNetwork?: readonly string[];
}

/** A change that skep made to the world. */
export interface TracedChange {
  readonly kind: 'change';
  readonly at: number;
  readonly by: string;
  readonly term: number;
  readonly cause: StepKind;
  readonly cluster: ClusterName;
  /** The world immediately before and after the change. */
  readonly before: World | null;
  readonly after: World | null;
  /**
   * All existing hosts, immediately before and after the change. `before` and `after` include only those that serve the
   * cluster. Undefined if there are none.
   */
  readonly hosts?: { readonly before: readonly WorldMachine[]; readonly after: readonly WorldMachine[] };
  /** The reconciliation that started the change. Null if no plan did, as when intents are written to the record. */
  readonly reconcile: ReconcileEntry | null;
}

/** An injected failure or a user action. */
interface ActionEntry {
  readonly kind: 'act';
  readonly at: number;
  /** The scenario's action. Omitted for the simulation's own remarks. */
  readonly action?: string;
  readonly what: string;
}

/** A user followed skep's advice and damaged a healthy swarm. */
interface Harm {
  readonly kind: 'harm';
  readonly at: number;
  readonly what: string;
}

/** A user ran a command that skep suggested. */
export interface FollowedAdvice {
  readonly kind: 'followed';
  readonly at: number;
  readonly command: string;
  /** Why the command was refused, or null if it was accepted. */
  readonly refusal: string | null;
  /** The refusal suggests another command. */
  readonly offersAlternative: boolean;
}

/** The web UI accepted a form that was opened earlier. */
interface StaleFormEntry {
  readonly kind: 'old-form';
  readonly at: number;
  readonly cluster: ClusterName;
  /** What the form said would happen. */
  readonly named: string;
  /** What the same form says now. */
  readonly means: string;
}

/** A process started a write through a provider interface. */
export interface TracedCall {
  readonly kind: 'call';
  readonly at: number;
  readonly by: string;
  readonly term: number;
  readonly cluster: ClusterName | null;
  readonly method: string;
  /** The target of the call, e.g. a machine. */
  readonly about: string;
  /** The injected fault, or null. */
  readonly fault: string | null;
}

/** A log event. */
interface LogEntry {
  readonly kind: 'said';
  readonly at: number;
  readonly by: string;
  readonly code: EventCode;
  readonly data: EventData;
}

/** A file was written to the status directory. */
export interface Status {
  readonly kind: 'status';
  readonly at: number;
  readonly by: string;
  readonly path: string;
  readonly text: string;
}

/** A controller process started, crashed, was suspended or resumed. */
interface LifecycleEntry {
  readonly kind: 'life';
  readonly at: number;
  readonly by: string;
  readonly what: string;
}

/** The state of the specs directory from now on. */
export interface TracedFiles {
  readonly kind: 'files';
  readonly at: number;
  /** Clusters that have a spec, valid or not. */
  readonly names: readonly ClusterName[];
  /** Clusters whose spec a user removed. A spec that is missing for any other reason does not count. */
  readonly removed: readonly ClusterName[];
  readonly vanished: boolean;
}

/** The final state, long after the faults have stopped. */
export interface EndState {
  readonly at: number;
  /** Each declared cluster's spec hash. Null if the spec is invalid or the name is declared twice. */
  readonly declared: ReadonlyMap<ClusterName, string | null>;
  readonly statuses: ReadonlyMap<ClusterName, StatusFile>;
  readonly worlds: readonly World[];
}

export interface Trace {
  readonly entries: readonly TraceEntry[];
  readonly owner: string;
  readonly secrets: readonly string[];
  readonly graceMs: number;
  readonly maxDeletions: number;
  /** Null if the run was stopped early. */
  readonly end: EndState | null;
}

/** An invariant violation. */
export interface Violation {
  /** The name of the rule, e.g. S1. */
  readonly invariant: string;
  readonly at: number;
  readonly why: string;
}

/** Checks a whole trace. */
export type Invariant = (trace: Trace) => readonly Violation[];

export const changesOf = ({ entries }: Trace, ...causes: readonly StepKind[]): readonly TracedChange[] =>
  entries.filter((e): e is TracedChange => e.kind === 'change' && (causes.length === 0 || causes.includes(e.cause)));

export const reconcileEntriesOf = ({ entries }: Trace): readonly ReconcileEntry[] =>
  entries.filter((e): e is ReconcileEntry => e.kind === 'look');

/** S1, S2, S4, S5, S13, S16 and S18 do not apply once the record is marked for deletion. */
export const isBeingDeleted = ({ before }: TracedChange): boolean => before?.record?.deletion != null;

/** S1–S3, S13, S16 and S18 do not apply while the record has an operator's recovery request. */
export const isBeingRecovered = ({ before }: TracedChange): boolean =>
  before?.record?.intents.some(({ kind }) => kind === 'recover') === true;
