import type { Declared } from '../model/declared.ts';
import type { Desired } from '../model/desired.ts';
import { lostManagersIn } from '../model/hosts/lost.ts';
import type { ClusterName } from '../model/ids.ts';
import type { Observed } from '../model/observed.ts';
import type { Forecast, Plan } from '../model/plan.ts';
import type { ClusterRecord } from '../model/record.ts';
import { isSameStep, publishedKindOf } from '../model/step.ts';
import type { Provider } from '../providers/provider.ts';
import { execute, type StepResult } from './execute.ts';
import { emitFirewallReminder } from './firewall-event.ts';
import { gatherInputs } from './gather-inputs.ts';
import { delayOf, type Outcome } from './loop/workers.ts';
import { scheduleNextReconcile } from './next-reconcile.ts';
import { FORECAST_WORK, makeForecast } from './plan/forecast/forecast.ts';
import { confirmation } from './plan/lifecycle/deletion-due.ts';
import { planCluster } from './plan/plan-cluster.ts';
import type { PlanFacts } from './plan/situation.ts';
import { factsFor } from './plan-facts.ts';
import { withProgressReport } from './progress-report.ts';
import type { Reconciliation } from './reconcile-context.ts';
import { emitReconcileEvents } from './reconcile-events.ts';
import { syncSites } from './sites/observe-sites.ts';
import { stackAuthorsOf } from './stack-authors.ts';
import { linkedImagesOf } from './status/linked-images.ts';
import { statusWhileObserving } from './status/slow-observation.ts';
import { makeStatus } from './status/status.ts';
import type { StatusInput } from './status/status-input.ts';
import { openStatusPublisher, type StatusPublisher } from './status-publisher.ts';

/** The two decision functions. Tests replace them. */
export interface Planner {
  readonly plan: typeof planCluster;
  /** Returns null if the status needs no forecast. */
  readonly forecast: (...args: Parameters<typeof makeForecast>) => Forecast | null;
}
export const PLANNER: Planner = { plan: planCluster, forecast: makeForecast };

/**
 * An interim status is written when observation or the batch takes longer than this. An observation of a few seconds is
 * normal on a busy machine.
 */
const INTERIM_STATUS_AFTER_MS = { observation: 10_000, batch: 2_000 } as const;

type Inputs = Awaited<ReturnType<typeof gatherInputs>>;

/** A plan, with the inputs that it was made from. */
interface Planned extends Inputs {
  readonly plan: Plan;
  /** The part of the status input that executing the batch does not change. */
  readonly statusInput: Omit<StatusInput, 'before' | 'forecast' | 'failed' | 'record' | 'nextReconcileAt'>;
  /** Computed on first use, so that the batch does not wait for it. */
  forecast(): StatusInput['forecast'];
}

/**
 * Reconciles one cluster: observes, plans, executes the first safe batch and writes the status. Throws only on a bug or
 * during shutdown.
 * @param planner lets a simulation inspect the plans, inject faults into them and usually skip the forecast
 */
export async function reconcile(
  cluster: ClusterName,
  context: Reconciliation,
  planner: Planner = PLANNER,
): Promise<Outcome> {
  const startedAt = context.clock.now();
  const statuses = await openStatusPublisher(cluster, context);
  const inputs = await observeCluster(cluster, startedAt, statuses, context);
  const planned = planBatch(inputs, planner, statuses, context);
  const results = await executeBatch(planned, statuses, context);
  syncSites(planned, context);
  const outcome = scheduleNextReconcile(
    planned.plan,
    inputs.observed,
    failuresOf(results),
    statuses.previous,
    results.length,
  );
  const writeError = await reportStatus(planned, results, outcome, statuses, context);
  return writeError === null ? outcome : afterFailedStatusWrite(outcome, writeError);
}

function observeCluster(
  cluster: ClusterName,
  startedAt: number,
  { previous, publishInterim }: StatusPublisher,
  context: Reconciliation,
): Promise<Inputs> {
  return withProgressReport(
    () => gatherInputs(cluster, previous, context),
    async () => (previous ? publishInterim(statusWhileObserving(previous, startedAt)) : undefined),
    INTERIM_STATUS_AFTER_MS.observation,
    context.clock,
  );
}

function planBatch(inputs: Inputs, planner: Planner, { previous }: StatusPublisher, context: Reconciliation): Planned {
  const { declared, desired, observed } = inputs;
  const facts = factsFor(observed.cluster, context, observed.now, previous);
  const plan = claimDeletion(planner.plan, declared, observed, facts, context);
  const statusInput = {
    declared,
    observed,
    plan,
    desired,
    controller: { owner: context.owner, id: context.id, term: context.term, writer: context.writer },
    controllerNotices: context.notices,
    controllers: context.controllers,
    lastPush: context.lastPush,
    lastOutageAt: context.statuses.lastOutageAt?.() ?? null,
  };
  // A rollout that is settling or draining has a forecast but no batch. A forecast costs many plans, so compute it once
  // after each batch.
  function computeForecast(): StatusInput['forecast'] {
    const activeRollout = observed.record.ok && observed.record.value?.rollout;
    if (plan.batch.length === 0 && !activeRollout) return null;
    if (plan.batch.length === 0 && previous?.status.plan?.nextBatch.length === 0) return 'unchanged';
    return planner.forecast(declared, observed, facts, FORECAST_WORK.forStatus);
  }
  let forecast: StatusInput['forecast'] = null;
  return { ...inputs, plan, statusInput, forecast: () => (forecast ??= computeForecast()) };
}

async function executeBatch(
  { plan, provider, record, desired, observed, statusInput, forecast }: Planned,
  statuses: StatusPublisher,
  context: Reconciliation,
): Promise<readonly StepResult[]> {
  if (plan.batch.length === 0 || !provider || !desired) return [];
  async function reportProgress(): Promise<void> {
    // While a step is retried, keep showing its last error.
    if (plan.batch.some((step) => isSameStep(statuses.previous?.status.lastFailure?.step, step))) return;
    await statuses.publishInterim(
      makeStatus({
        ...statusInput,
        before: statuses.published(),
        forecast: forecast(),
        failed: [],
        record: record.ok ? record.value : null,
        nextReconcileAt: context.clock.now(),
      }),
    );
  }
  return withProgressReport(
    () => execute(plan.batch, effectsOf(observed, desired, provider, context), context.signal),
    reportProgress,
    INTERIM_STATUS_AFTER_MS.batch,
    context.clock,
  );
}

/** Writes the status and emits the events. Returns the error message if the status could not be written. */
async function reportStatus(
  { record, declared, desired, observed, statusInput, forecast }: Planned,
  results: readonly StepResult[],
  outcome: Outcome,
  statuses: StatusPublisher,
  context: Reconciliation,
): Promise<string | null> {
  const done = results.flatMap(({ step, result }) => (result.ok ? [step] : []));
  const delayMs = delayOf(outcome, context.retryMs);
  const nextRecord = recordAfter(observed, results);
  if (record.ok) context.onRecordResult(nextRecord);
  const nextReconcileAt = delayMs === null ? null : context.clock.now() + delayMs;
  const lastHash = observed.record.ok ? observed.record.value?.specHash : nextRecord?.specHash;
  const isNewSpec = nextRecord !== null && nextRecord.specHash !== lastHash;
  const author = isNewSpec ? await context.authorOf?.(nextRecord.source.path) : null;
  const before = statuses.published();
  const status = makeStatus({
    ...statusInput,
    before,
    forecast: forecast(),
    failed: failuresOf(results),
    done,
    record: nextRecord,
    nextReconcileAt,
    author,
    stackAuthors: await stackAuthorsOf(done, desired, before?.status, context, observed.stacks),
  });
  const isUntracked = declared.kind === 'absent' && statuses.previous === null && !(record.ok && record.value);
  if (isUntracked) return null;
  const writeError = await statuses.publish(status);
  context.httpChecks?.refresh(observed.cluster, status.status);
  const linkedImages = linkedImagesOf(observed, before);
  emitReconcileEvents(context.sink, statuses.previous, status, { results, author, linkedImages });
  emitFirewallReminder(context.sink, done, observed, desired);
  return writeError;
}

const failuresOf = (results: readonly StepResult[]): StatusInput['failed'] =>
  results.flatMap(({ step, result }) => (result.ok ? [] : [{ step, problem: result.problem }]));

/**
 * Minimum requeue delay after a failed status write. `scheduleNextReconcile` detects repeats by comparing with the previous status,
 * so the loop would otherwise spin.
 */
const STATUS_WRITE_RETRY_MS = 1_000;

/**
 * Adjusts the outcome after a failed status write. A changing cluster continues, and a settled cluster is retried with
 * backoff.
 */
function afterFailedStatusWrite(outcome: Outcome, reason: string): Outcome {
  const rest = outcome.rest && { ok: false, because: `the cluster status could not be written: ${reason}` };
  if (outcome.nextMs === null) return { nextMs: null, failed: true, rest };
  return { ...outcome, nextMs: Math.max(outcome.nextMs, STATUS_WRITE_RETRY_MS), rest };
}

/**
 * Two reconciliations may both see room for one more deletion. The first to claim it in the ledger wins, and the other
 * plans again.
 */
function claimDeletion(
  makePlan: Planner['plan'],
  declared: Declared,
  observed: Observed,
  facts: PlanFacts,
  context: Reconciliation,
): Plan {
  const plan = makePlan(declared, observed, facts);
  const marksForDeletion = plan.batch.some(
    (step) =>
      step.kind === 'write-record' &&
      step.next.deletion !== null &&
      observed.record.ok &&
      !observed.record.value?.deletion,
  );
  if (!marksForDeletion) return plan;
  const confirmed = observed.record.ok && observed.record.value && confirmation(observed.record.value);
  const max = confirmed ? Number.POSITIVE_INFINITY : facts.maxDeletions;
  if (context.ledger.claim(observed.cluster, observed.now, max)) return plan;
  return makePlan(declared, observed, { ...facts, deletionsLastHour: facts.maxDeletions });
}

function effectsOf(
  observed: Observed,
  desired: Desired,
  provider: Provider,
  context: Reconciliation,
): Parameters<typeof execute>[1] {
  const record = observed.record.ok ? observed.record.value : null;
  const { spec, source } = desired;
  const recordFields = {
    images: record?.images ?? {},
    swarm: record?.swarmId ?? null,
    isGoing: record?.deletion != null,
    lost: record ? lostManagersIn(record) : [],
  };
  return {
    ref: { cluster: observed.cluster, spec, path: source.path, term: context.term, ...recordFields },
    provider,
    via: observed.swarm.ok ? (observed.swarm.value?.through ?? null) : null,
    stacks: context.stacks,
    stores: context.stores,
    listings: context.listings,
    clock: context.clock,
    failpoint: context.failpoint,
    mayStart: context.mayStart,
    onStart: (step) => context.sink.emit('SKP301', { what: publishedKindOf(step) }),
  };
}

/** The record after this reconciliation: the one written, or else the one read. */
function recordAfter(observed: Observed, results: readonly StepResult[]): ClusterRecord | null {
  for (const { step, result } of results) {
    if (step.kind === 'write-record' && result.ok) return step.next;
    if (step.kind === 'forget-record' && result.ok) return null;
  }
  return observed.record.ok ? observed.record.value : null;
}
