import { orderOf, type StackDeclaration } from '../../../model/cluster-spec/stacks-schema.ts';
import type { DataHold } from '../../../model/data/data-hold.ts';
import type { DeploymentRecord, FailureReason } from '../../../model/deployment.ts';
import type { Diagnosis } from '../../../model/diagnosis.ts';
import type { Drift } from '../../../model/plan.ts';
import { retriedAt } from '../../../model/retry.ts';
import type { DeclaredStack, DesiredService, ObservedStack, StackState } from '../../../model/stack.ts';
import type { StackRecord } from '../../../model/stack-record.ts';
import type { StackStep } from '../../../model/step.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { dueAt } from '../drift-correction.ts';
import type { LiveSituation, Situation } from '../situation.ts';

/** Types and helpers shared by the stack planners. */

/** The plan for one stack. A null `nextRecord` is removed from the record, and an omitted one is left unchanged. */
export interface StackPlan
  extends Diagnosis,
    Pick<StackState, 'lastHealthy' | 'rollback' | 'rollbackTargets' | 'lateFailure' | 'isRetryable' | 'awaitsTasks'> {
  /** The deployment waits for a listing of the backup repository. */
  readonly needsListing?: true;
  readonly state: StackState['state'] | null;
  readonly recheckMs?: number;
  readonly change?: string;
  /** The findings about data that `change` confirms. */
  readonly covers?: readonly string[];
  readonly alternativeChange?: string;
  readonly dataHold?: DataHold;
  readonly waitsFor?: NonNullable<StackState['waitsFor']>;
  readonly isUnseen?: true;
  readonly steps?: readonly StackStep[];
  /** True if the steps increase the backoff, as a retry or a drift correction does. */
  readonly isAgain?: boolean;
  readonly nextRecord?: StackRecord | null;
  readonly drift?: Drift;
  readonly notices?: readonly string[];
  /** Set if services failed before the stack was healthy. */
  readonly failure?: {
    readonly reason: FailureReason;
    /** Set if only these services have run out of time. */
    readonly services?: readonly string[];
  };
  /** The outage that explains why the stack is failing. */
  readonly outage?: string;
  /** True: skep waits to see whether an outage explains why the stack is failing. */
  readonly isUndecided?: true;
  /** True: a failed service is going to be withdrawn, which comes before a rollback of the others. */
  readonly awaitsWithdrawal?: true;
}

/** A plan within one phase of a deployment. */
export interface DeploymentPlan extends StackPlan {
  readonly deployment: DeploymentRecord;
}

/** One declared stack in a reachable swarm. */
export interface StackSituation {
  readonly observed: ObservedStack;
  readonly declared: StackDeclaration;
  readonly desired: DeclaredStack;
  /** Its live services, including those that are no longer declared. */
  readonly liveServices: readonly ServiceView[];
  readonly situation: LiveSituation;
}

/** Whether the stack uses edition 2, which enables safeguards such as the withdrawal of a failed version. */
export const hasSafeDefaults = ({ declared }: Pick<StackSituation, 'declared'>): boolean => declared.edition === 2;

/** Whether the stack's services are deployed in the order of their `depends_on`, instead of all at once. */
export const isOrdered = ({ declared }: StackSituation): boolean => orderOf(declared) === 'DependsOn';

/** Whether the live service was deployed from the stack's current files. */
export const hasDesiredVersion = (
  { name, labels }: ServiceView,
  { desired }: Pick<StackSituation, 'desired'>,
): boolean => desired.services.some((declared) => declared.name === name && declared.hash === labels[LABEL.deployed]);

/** The services on which the named one depends, directly or indirectly. */
export function dependenciesOf(name: string, services: readonly DesiredService[]): readonly DesiredService[] {
  const found = new Set([name]);
  for (const next of found)
    for (const dependency of services.find((service) => service.name === next)?.dependsOn ?? []) found.add(dependency);
  return services.filter((service) => service.name !== name && found.has(service.name));
}

/** `dependenciesOf` by names alone. */
export const dependencyNamesIn =
  ({ desired }: Pick<StackSituation, 'desired'>) =>
  (name: string): readonly string[] =>
    dependenciesOf(name, desired.services).map((dependency) => dependency.name);

/** The names of the services that a request to this route may need: the routed service and its dependencies. */
export function servicesBehind(
  { service }: { readonly service: string },
  { declared, desired }: Pick<StackSituation, 'declared' | 'desired'>,
): readonly string[] {
  const routed = `${declared.name}_${service}`;
  return [routed, ...dependencyNamesIn({ desired })(routed)];
}

/** Fallback polling interval for work that sends a hint when it finishes. */
export const STACK_RECHECK_MS = 5_000;
/** Delay for an immediate requeue. */
export const REQUEUE_MS = 50;

export const deploying = (cause: string): StackPlan => ({ state: 'Deploying', cause, recheckMs: STACK_RECHECK_MS });

/** A plan that only writes the record, from which the next reconciliation continues at once. */
export const requeued = (cause: string, nextRecord: StackRecord): StackPlan => ({
  ...deploying(cause),
  recheckMs: REQUEUE_MS,
  nextRecord,
});

type Subject = Pick<StackSituation, 'observed' | 'situation'>;

/** When `skep retry` was last run for the stack, or 0. */
export const retryRequestedAt = ({ observed, situation }: Subject): number =>
  retriedAt(situation.record.intents, `stack/${observed.name}`);

/** Whether a `skep retry`, which redeploys unhealthy services, is still unhandled. */
export const isRetryRequested = (stackRecord: StackRecord, stack: Subject): boolean =>
  retryRequestedAt(stack) > Math.max(stackRecord.at, stackRecord.askedAt ?? 0);

/** The backoff key on the record. It includes the hash, so changed files reset the backoff. */
export const backoffKeyOf = ({ stack, hash }: Pick<StackStep, 'stack' | 'hash'>): string =>
  `stack ${stack} ${hash.slice(0, 8)}`.trim();

/** The remaining backoff in ms. An operator's retry clears it. */
export function remainingBackoffMs(stack: string, hash: string, situation: Situation): number {
  const lastCorrection = situation.record.corrections[backoffKeyOf({ stack, hash })];
  return lastCorrection && retriedAt(situation.record.intents, `stack/${stack}`) > lastCorrection.at
    ? 0
    : dueAt(lastCorrection, situation.now) - situation.now;
}
