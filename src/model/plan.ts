import type { BackupState } from './data/backups.ts';
import type { Diagnosis, NextStep } from './diagnosis.ts';
import type { Hold } from './hold.ts';
import type { JobState } from './jobs/job.ts';
import type { NetworkFault } from './network.ts';
import type { ResourceDrift } from './resource-drift.ts';
import type { StackState } from './stack.ts';
import type { Step } from './step.ts';

/** The planner's result. The steps in `batch` are safe to run together now. */
export interface Plan {
  readonly batch: readonly Step[];
  readonly holds: readonly Hold[];
  /** What skep is waiting for. Empty if nothing is in progress. */
  readonly waits: readonly Wait[];
  /** True if nothing is pending, held or in progress, apart from updating the record. */
  readonly asDeclared: boolean;
  /** True if `asDeclared` would be true without the changes that wait for a future maintenance window. */
  readonly awaitsOnlyWindow?: true;
  /** The differences between the desired and actual state that this plan addresses, for the diff. */
  readonly differences: readonly Difference[];
  /** Differences that neither the spec nor skep caused. */
  readonly drift: readonly Drift[];
  /** Connectivity failures, which can occur even when everything matches the spec. */
  readonly unreached?: readonly ConnectivityFailure[];
  /** True: the proxy and its certificates may be brought in line with the spec. */
  readonly mayChangeRoutes?: boolean;
  /** The state of the Compose stacks. Omitted if this plan does not evaluate them. */
  readonly stacks?: readonly StackState[];
  /** The state of the scheduled jobs. Omitted if this plan does not evaluate them. */
  readonly jobs?: readonly JobState[];
  /** The state of the service backups. Omitted if this plan does not evaluate them. */
  readonly backups?: readonly BackupState[];
  /** For each autoscaled pool, by name: its size and the reason. */
  readonly sizes?: Readonly<Record<string, string>>;
  /** Delay before reconciling again when nothing is in progress, in ms. If omitted, waits for the next resync. */
  readonly requeueAfterMs?: number;
}

/** Services that some nodes cannot reach, grouped by cause. */
export interface ConnectivityFailure {
  readonly kind: NetworkFault['kind'];
  /** The nodes that cannot reach the services, or that cause the fault. */
  readonly nodes: readonly string[];
  /** Null if the fault is not specific to one service. */
  readonly service: string | null;
  /** Human-readable, e.g. `w1 does not resolve shop_api (DNS record missing), although its 2 tasks are running`. */
  readonly what: string;
  /** What skep does about it, or what the operator can do. */
  readonly answer: string;
  /** The parts of `answer`. */
  readonly nextSteps?: readonly NextStep[];
  /** True if only manual action resolves the fault, or resolves it quickly. */
  readonly isByHand?: boolean;
  /** In ms since the epoch. */
  readonly since: number;
}

export interface Drift extends Partial<Pick<ResourceDrift, 'stack' | 'reason'>> {
  /** What drifted, e.g. `node demo-web-x1y2`. */
  readonly what: string;
  /** How, e.g. `tier is db, declared web`. */
  readonly difference: string;
  /** What skep does about it, or what the operator can do. */
  readonly answer: string;
  /** The parts of `answer`. */
  readonly nextSteps?: readonly NextStep[];
  /** The number of consecutive earlier corrections. */
  readonly count: number;
}

export interface Wait {
  readonly what: string;
  /** Delay before skep reconciles again without an event, in ms. */
  readonly recheckMs: number;
  /** Set if the cluster is deleted after this wait: the time, in ms since the epoch. */
  readonly deletesAt?: number;
  /** The parts of `what`, if it has advice. */
  readonly diagnosis?: Diagnosis;
}

export interface Difference {
  /** `+`: create. `-`: remove. `~`: change. `!`: cannot be changed. */
  readonly sign: '+' | '-' | '~' | '!';
  /** E.g. `pool web`. */
  readonly subject: string;
  /** The old and new values, e.g. `2 → 3 nodes`. */
  readonly change: string;
  /** For a service that is created or run again: `change` without the words that say so. Not published. */
  readonly detail?: string;
}

export type ForecastStep = Step & { readonly impact: StepImpact };

/** The expected impact of a step, shown to operators in advance. */
export interface StepImpact {
  /** Manager fault tolerance after the step's batch. Null if there is no swarm then. */
  readonly marginAfter: number | null;
  /** Services that have a brief outage, because all their tasks stop before the replacements run. */
  readonly blinks: readonly string[];
  /** Delay before the step's batch, in ms, for a rollout to settle or a maintenance window to open. */
  readonly waitMs: number;
  /** The step's duration after that delay, in ms. 0 if negligible. */
  readonly takesMs: number;
}

export interface ForecastEstimate {
  readonly totalMs: number;
  /** Time during which losing one manager would break the quorum, from the first manager change to the last. */
  readonly withoutToleranceMs: number;
  /** `seen`: estimated from this cluster's own startups or drains. `defaults`: none were measured yet. */
  readonly basis: 'seen' | 'defaults';
}

export interface ForecastStop {
  /** What skep waits for after the last predicted batch. */
  readonly waits: readonly string[];
  /** The machines that are then still to be replaced or upgraded. */
  readonly remainingNodes: readonly string[];
}

/** All predicted steps, batch by batch. */
export interface Forecast {
  readonly batches: readonly (readonly ForecastStep[])[];
  /** True if the forecast was truncated or stops at a wait. The estimate covers only the included part. */
  readonly isCut: boolean;
  /** Set if the forecast stops at a wait whose end it cannot predict. */
  readonly stop?: ForecastStop;
  readonly estimate: ForecastEstimate;
  readonly holds: readonly ForecastHold[];
  readonly differences: readonly Difference[];
  /**
   * Current waits and manual drift. Either means that the cluster does not match the spec, even with no step to run.
   */
  readonly meanwhile: readonly string[];
  /** SHA-256 of the kinds and subjects of all steps. Equal plans have equal digests. */
  readonly digest: string;
}

/** A deployment that waits for the confirmation of a major upgrade is a held stack in the status, and a hold in a forecast. */
export const MAJOR_UPGRADE_HOLD = 'MajorUpgrade';
/** The same for a deployment that could lose data. */
export const DATA_HOLD = 'DataAtRisk';
export type ForecastHold = Omit<Hold, 'reason'> & {
  readonly reason: Hold['reason'] | typeof MAJOR_UPGRADE_HOLD | typeof DATA_HOLD;
};
