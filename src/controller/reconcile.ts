import { describeError } from '../base/events.ts';
import type { Declared } from '../model/declared.ts';
import type { Desired } from '../model/desired.ts';
import { lostManagersIn } from '../model/hosts/lost.ts';
import type { ClusterName } from '../model/ids.ts';
import { fromIsoTime } from '../model/iso-time.ts';
import type { Observed } from '../model/observed.ts';
import type { Forecast, Plan } from '../model/plan.ts';
import type { ClusterRecord } from '../model/record.ts';
import type { StatusFile } from '../model/status/status.ts';
import { isSameStep } from '../model/step.ts';
import type { Provider } from '../providers/provider.ts';
import { execute, type StepResult } from './execute.ts';
import { gatherInputs } from './gather-inputs.ts';
import { delayOf, type Outcome } from './loop/workers.ts';
import { scheduleNextReconcile } from './next-reconcile.ts';
import { FORECAST_WORK, makeForecast } from './plan/forecast/forecast.ts';
import { confirmation } from './plan/lifecycle/deletion-due.ts';
import { planCluster } from './plan/plan-cluster.ts';
import type { PlanFacts } from './plan/situation.ts';
import { withProgressReport } from './progress-report.ts';
import type { Reconciliation } from './reconcile-context.ts';
import { emitReconcileEvents } from './reconcile-events.ts';
import { stackAuthorsOf } from './stack-authors.ts';
import { statusWhileObserving } from './status/slow-observation.ts';
import { makeStatus } from './status/status.ts';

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
const PROGRESS_AFTER_MS = { look: 10_000, batch: 2_000 } as const;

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
  const { clock, sink, signal } = context;
  const startedAt = clock.now();
  const previousStatus = await context.statuses.read(cluster);
  /** The currently published status. */
  let published = previousStatus;
  async function publishInterimStatus(status: StatusFile): Promise<void> {
    if (signal.aborted || !context.mayStart()) return;
    if ((await writeStatus(cluster, status, published, context)) === null) published = status;
  }
  const { provider, record, declared, desired, observed } = await withProgressReport(
    () => gatherInputs(cluster, previousStatus, context),
    async () => (previousStatus ? publishInterimStatus(statusWhileObserving(previousStatus, startedAt)) : undefined),
    PROGRESS_AFTER_MS.look,
    clock,
  );
  const facts = factsFor(cluster, context, observed.now, previousStatus);
  const plan = claimDeletion(planner.plan, declared, observed, facts, context);
  const controller = { owner: context.owner, id: context.id, term: context.term };
  const lastOutageAt = context.statuses.lastOutageAt?.() ?? null;
  const statusInput = {
    declared,
    observed,
    plan,
    desired,
    controller,
    controllerNotices: context.notices,
    controllers: context.controllers,
    lastPush: context.lastPush,
    lastOutageAt,
  };
  // A rollout that is settling or draining has a forecast but no batch. A forecast costs many plans, so compute it once
  // after each batch.
  function computeForecast(): Forecast | 'told' | null {
    const activeRollout = observed.record.ok && observed.record.value?.rollout;
    if (plan.batch.length === 0 && !activeRollout) return null;
    if (plan.batch.length === 0 && previousStatus?.status.plan?.nextBatch.length === 0) return 'told';
    return planner.forecast(declared, observed, facts, FORECAST_WORK.glance);
  }
  /** The forecast is informational, so the batch does not wait for it. */
  let forecast: ReturnType<typeof computeForecast> = null;
  const executeBatch = async (): Promise<readonly StepResult[]> =>
    provider && desired ? execute(plan.batch, effectsOf(observed, desired, provider, context), signal) : [];
  async function publishBatchProgress(): Promise<void> {
    // While a step is retried, keep showing its last error.
    if (plan.batch.some((step) => isSameStep(previousStatus?.status.lastFailure?.step, step))) return;
    forecast = computeForecast();
    const currentRecord = record.ok ? record.value : null;
    await publishInterimStatus(
      makeStatus({
        ...statusInput,
        before: published,
        forecast,
        failed: [],
        record: currentRecord,
        nextLookAt: clock.now(),
      }),
    );
  }
  const results =
    plan.batch.length === 0
      ? []
      : await withProgressReport(executeBatch, publishBatchProgress, PROGRESS_AFTER_MS.batch, clock);

  const failed = results.flatMap(({ step, result }) => (result.ok ? [] : [{ step, problem: result.problem }]));
  const done = results.flatMap(({ step, result }) => (result.ok ? [step] : []));
  const outcome = scheduleNextReconcile(plan, observed, failed, previousStatus, results.length);
  const delayMs = delayOf(outcome, context.retryMs);
  const resultingRecord = recordAfter(observed, results);
  if (record.ok) context.onRecordResult(resultingRecord);
  const nextLookAt = delayMs === null ? null : clock.now() + delayMs;
  forecast ??= computeForecast();
  const lastHash = observed.record.ok ? observed.record.value?.specHash : resultingRecord?.specHash;
  const author =
    resultingRecord && resultingRecord.specHash !== lastHash
      ? await context.authorOf?.(resultingRecord.source.path)
      : null;
  const authors = {
    author,
    stackAuthors: await stackAuthorsOf(done, desired, published?.status.deployments ?? [], context),
  };
  const nextStatus = makeStatus({
    ...statusInput,
    before: published,
    forecast,
    failed,
    done,
    record: resultingRecord,
    nextLookAt,
    ...authors,
  });
  const isUntracked = declared.kind === 'absent' && previousStatus === null && !(record.ok && record.value);
  if (isUntracked) return outcome;
  const writeError = await writeStatus(cluster, nextStatus, published, context);
  emitReconcileEvents(sink, previousStatus, nextStatus, { results, author });
  return writeError === null ? outcome : afterFailedStatusWrite(outcome, writeError);
}

/** Returns the error message, or null if the status was written. */
async function writeStatus(
  cluster: ClusterName,
  nextStatus: StatusFile,
  previousStatus: StatusFile | null,
  { statuses, failpoint, sink, signal }: Reconciliation,
): Promise<string | null> {
  failpoint('write-status:before');
  try {
    await statuses.write(cluster, nextStatus, previousStatus);
  } catch (error) {
    if (signal.aborted) throw error;
    const message = describeError(error);
    sink.emit('SKP415', { what: message });
    return message;
  }
  failpoint('write-status:after');
  return null;
}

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

function factsFor(
  cluster: ClusterName,
  context: Reconciliation,
  now: number,
  previousStatus: StatusFile | null,
): PlanFacts {
  return {
    owner: context.owner,
    term: context.term,
    ...(context.keeper && { keeper: context.keeper }),
    takesOver: context.takesOver ?? false,
    writer: context.writer,
    listedAt: context.listedAt,
    deletionsLastHour: context.ledger.countOthers(cluster, now),
    maxDeletions: context.maxDeletions,
    unreachableSince: unreachableSinceOf(previousStatus, context),
    announced: {
      graceMs: context.deletionGraceMs,
      deletesAt: announcedDeletionTime(previousStatus, context.term, now),
    },
  };
}

/**
 * Returns the time since which every observation has failed. Time before this term does not count, because after a
 * power outage the managers need time to elect a leader.
 */
function unreachableSinceOf(previousStatus: StatusFile | null, { leadsSince = 0 }: Reconciliation): number | null {
  return previousStatus?.status.staleSince ? Math.max(fromIsoTime(previousStatus.status.staleSince), leadsSince) : null;
}

/**
 * Ignores a deadline that passed while no controller was running: an operator may have stopped the controller to save
 * the cluster.
 */
function announcedDeletionTime(previousStatus: StatusFile | null, term: number, now: number): number | null {
  if (!previousStatus?.status.deletesAt) return null;
  const deletesAt = fromIsoTime(previousStatus.status.deletesAt);
  return deletesAt > now || previousStatus.status.controller?.term === term ? deletesAt : null;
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
    onStart: (step) => context.sink.emit('SKP301', { what: step.kind }),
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
