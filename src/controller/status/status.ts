import { ok } from '../../base/result.ts';
import { clusterWithNonPlainData } from '../../model/data/non-plain-data.ts';
import { exposureNotices } from '../../model/exposure/notices.ts';
import { fromIsoTime, isoTime } from '../../model/iso-time.ts';
import type { Plan } from '../../model/plan.ts';
import { DELETIONS_WITHIN_MS } from '../../model/policy/deletion-limit.ts';
import { costOf } from '../../model/prices.ts';
import { describeProblem } from '../../model/problem.ts';
import { isSimulated } from '../../model/provider-traits.ts';
import { healthProblemsOf } from '../../model/status/health.ts';
import { lastDiskContentsIn } from '../../model/status/last-disk-contents.ts';
import type { ClusterStatus, StatusFile } from '../../model/status/status.ts';
import { toStoredInfrastructure } from '../../model/status/stored-infrastructure.ts';
import { describeStep, describeStepPresent, publishedKindOf, type Step, stepKeyOf } from '../../model/step.ts';
import { nodeLossesOf } from '../../model/swarm/node-loss.ts';
import { formatValidationError } from '../../model/validation-error.ts';
import { confirmation } from '../plan/lifecycle/deletion-due.ts';
import { backupHistoryOf } from './backup-history.ts';
import { backupRequestsOf } from './backup-requests.ts';
import { anonymousVolumeNotices, backupNotices, backupsOf, missingRepositoryNotices } from './backups.ts';
import { withBlockers, withoutStartupCrashes } from './blocked-services.ts';
import { changeOf } from './change.ts';
import { httpChecksOf, stoppedSiteNotices } from './check-verdicts.ts';
import { conditionsOf, messagesOf } from './conditions.ts';
import { deploymentsOf } from './deployments.ts';
import { divergedMoveNotices } from './diverged-moves.ts';
import { recentActionsOf } from './done.ts';
import { alertSettingsOf, withDowntime } from './downtime.ts';
import { withDriftStarts } from './drift-starts.ts';
import { balancerChangeOf, endpointsOf } from './endpoints.ts';
import { generationsOf } from './generation.ts';
import { historyOf } from './history.ts';
import { withLabelledImages } from './image-labels.ts';
import { lostImageNotices } from './image-notices.ts';
import { infrastructureStatusOf } from './infrastructure.ts';
import { jobNotices, jobsOf } from './jobs.ts';
import { observedCountsOf, type StatusCounts } from './last-known.ts';
import { withoutLinkedImages } from './linked-images.ts';
import { moveOf } from './move.ts';
import { withMovedTasks } from './moved-tasks.ts';
import { noticesOf } from './notices.ts';
import { portsStatusOf } from './ports.ts';
import { withoutLoaderFaults } from './proxy-notices.ts';
import { withRetainedCauses } from './services.ts';
import { stacksOf, withFirstSteps } from './stacks.ts';
import type { StatusInput } from './status-input.ts';
import { taskHistoryOf } from './task-history.ts';
import { statusWhileThrottled } from './throttled.ts';
import { upcomingOf } from './upcoming.ts';
import { type ClusterVerdict, evaluateCluster } from './verdict.ts';
import { volumesStatusOf } from './volumes.ts';
import { withoutSecrets } from './without-secrets.ts';

/** Maximum number of forecast steps in a status. */
const MAX_FORECAST_STEPS = 200;

/** Builds the status from the spec, the observed state, the plan, the step results and the previous status. */
export function makeStatus(input: StatusInput): StatusFile {
  const file = statusFileOf(input);
  const status = withoutLinkedImages(withLabelledImages(file.status, input), input);
  return { ...file, status: withDriftStarts(status, input.before) };
}

function statusFileOf(input: StatusInput): StatusFile {
  const { declared, observed, record, desired, before } = input;
  const planned = stacksOf(input);
  const backups = backupsOf(input);
  const jobs = jobsOf(input);
  const observedCounts = observedCountsOf(desired, observed, before?.status ?? null);
  const diagnosed = withRetainedCauses(withoutStartupCrashes(observedCounts, input), planned, input);
  const counts = withoutLoaderFaults(withDowntime(withBlockers(diagnosed, input), planned, input));
  const stacks = withMovedTasks(withFirstSteps(planned, counts, input), counts, input);
  const driftEntries = driftOf(input);
  const ports = portsStatusOf(observed);
  const infrastructure = observed.infrastructure.ok ? observed.infrastructure.value : null;
  const swarm = observed.swarm.ok ? observed.swarm.value : null;
  const notices = [
    ...noticesOf(observed, desired, record),
    ...missingRepositoryNotices(observed, desired),
    ...backupNotices(
      observed.cluster,
      backups,
      observed.swarm,
      observed.infrastructure.ok && record ? { infrastructure: observed.infrastructure.value, record } : undefined,
    ),
    ...anonymousVolumeNotices(observed, backups),
    ...divergedMoveNotices(input),
    ...jobNotices(observed.cluster, jobs),
    ...lostImageNotices(input),
    ...stoppedSiteNotices(input),
    ...(desired && swarm
      ? exposureNotices(desired.spec, swarm, infrastructure?.network?.exposure, observed.stacks)
      : []),
    ...(input.controllerNotices ?? []),
  ];
  const httpChecks = httpChecksOf(stacks, input);
  const sites = {
    ...(httpChecks && { httpChecks }),
    ...(observed.routes && { routes: [...observed.routes] }),
  };
  const volumes = volumesStatusOf(input);
  const answered = clusterWithNonPlainData(swarm, observed.stacks ?? [], desired?.spec.spec.stacks).swarm;
  const nodeLoss = answered && nodeLossesOf(answered, volumes.volumes ?? []);
  const problems = healthProblemsOf({
    ...counts,
    ...volumes,
    ...sites,
    stacks,
    backups,
    jobs,
    notices,
    drift: driftEntries,
  });
  const verdict = evaluateCluster(input, before?.status ?? null, problems);
  const declaredSpec = declared.kind === 'document' ? declared.desired : null;
  // Without a spec, the provider and the spec's location come from the record. Without a readable record, they come
  // from the previous status.
  const fallback = observed.record.ok ? null : (before?.status ?? null);
  const provider = desired?.spec.spec.provider ?? fallback?.provider ?? null;
  const { generation, observedGeneration } = generationsOf(input, verdict.stalled);
  const deletedAt = deletionTime(input, verdict.phase === 'Deleted');
  return {
    apiVersion: 'skep/v1alpha1',
    kind: 'ClusterStatus',
    metadata: {
      name: observed.cluster,
      generation,
      ...(deletedAt ? { deletionTimestamp: deletedAt } : earlierDeletion(input)),
      ...(desired ? { labels: desired.spec.metadata.labels, annotations: desired.spec.metadata.annotations } : {}),
    },
    status: {
      observedGeneration,
      specHash: declaredSpec?.specHash ?? null,
      observedSpecHash: record?.specHash ?? fallback?.observedSpecHash ?? null,
      // While the spec is invalid, the last valid commit still runs. The record has the one that last changed the spec.
      source:
        declaredSpec?.source ??
        (declared.kind === 'broken' && record ? before?.status.source : null) ??
        record?.source ??
        fallback?.source ??
        null,
      provider,
      ...(isSimulated(provider) ? { simulated: true as const } : {}),
      phase: verdict.phase,
      ...messagesOf(verdict, notices, input),
      ...(verdict.diagnosis && { cause: verdict.diagnosis.cause, nextSteps: verdict.diagnosis.nextSteps }),
      ...(verdict.released && { released: true as const }),
      conditions: conditionsOf(verdict, stacks, problems, notices, input),
      holds: holdsOf(input),
      ...apartFromWindowOf(verdict),
      warnings: [...(desired?.warnings ?? [])],
      ...(notices.length > 0 ? { notices } : {}),
      ...alertSettingsOf(input),
      complaints: declared.kind === 'broken' ? declared.errors.map(formatValidationError) : [],
      ...withSizes(counts, input.plan.sizes),
      ...observedCostOf(input),
      endpoints: endpointsOf(desired, observed),
      ...balancerChangeOf(input),
      ...(ports.length > 0 ? { ports } : {}),
      drift: driftEntries,
      ...(stacks.length > 0 ? { stacks } : {}),
      ...sites,
      ...(jobs.length > 0 ? { jobs } : {}),
      ...(backups.length > 0 ? { backups } : {}),
      ...volumes,
      ...(nodeLoss && { nodeLoss }),
      ...backupRequestsOf(input),
      ...moveOf(input),
      ...outagesOf(input),
      plan: planStatus(input),
      ...pendingDeletionOf(input),
      ...statusWhileThrottled(input),
      infrastructure: infrastructureStatusOf(infrastructure, before?.status.infrastructure),
      ...changeOf(input),
      history: historyOf(verdict, input),
      ...recentActionsOf(input),
      ...deploymentsOf(stacks, input),
      ...taskHistoryOf({ ...counts, stacks }, input),
      ...backupHistoryOf(backups, input),
      ...upcomingOf(input),
      nextLookAt: input.nextReconcileAt === null ? null : isoTime(input.nextReconcileAt),
      ...lastFailureOf(input),
      observation: {
        now: observed.now,
        // A cluster that is as declared is not observed again after its record is written, until the next resync.
        record: withoutSecrets(input.plan.asDeclared && record ? ok(record) : observed.record),
        infrastructure: observed.infrastructure.ok
          ? ok(toStoredInfrastructure(observed.infrastructure.value))
          : observed.infrastructure,
        swarm: observed.swarm,
        // Preserve the known disk contents when the observation fails, because a node may be unreachable next time.
        ...(observed.infrastructure.ok ? {} : { diskWords: lastDiskContentsIn(before) }),
      },
      controller: input.controller,
      ...(input.lastPush && { lastPush: input.lastPush }),
      ...(input.controllers && { controllers: input.controllers }),
    },
  };
}

const apartFromWindowOf = ({ apartFromWindow: other }: ClusterVerdict): Pick<ClusterStatus, 'apartFromWindow'> =>
  other ? { apartFromWindow: { phase: other.phase, reason: other.reason, because: other.message } } : {};

/** Retains the previous cost if the observation failed. */
function observedCostOf({ observed: { infrastructure }, before }: StatusInput): Pick<ClusterStatus, 'cost'> {
  const { prices, machines } = infrastructure.ok ? infrastructure.value : { machines: [] };
  const ids = machines.map(({ id }) => id);
  const cost = infrastructure.ok ? costOf(prices, ids) : before?.status.cost;
  return cost ? { cost } : {};
}

function withSizes(counts: StatusCounts, sizes: Plan['sizes'] = {}): StatusCounts {
  const pools = counts.pools.map((pool) => {
    const scaling = sizes[pool.name];
    return scaling === undefined ? pool : { ...pool, scaling };
  });
  return { ...counts, pools };
}

/**
 * The start of the deletion in ISO 8601, or undefined if the cluster is not being deleted. The time is retained in a
 * tombstone, and while the record is unreadable.
 */
function deletionTime({ record, observed, before }: StatusInput, isDeleted: boolean): string | undefined {
  if (record?.deletion) return isoTime(record.deletion.markedAt);
  return isDeleted || !observed.record.ok ? before?.metadata.deletionTimestamp : undefined;
}

/** The deletion ledger is rebuilt from the statuses, so a recreated cluster must still report when it was deleted. */
function earlierDeletion({ observed, before }: StatusInput): { lastDeletionTimestamp?: string } {
  const timestamp = before?.metadata.deletionTimestamp ?? before?.metadata.lastDeletionTimestamp;
  return timestamp && observed.now - fromIsoTime(timestamp) < DELETIONS_WITHIN_MS
    ? { lastDeletionTimestamp: timestamp }
    : {};
}

/** An announced deletion time stays valid while observation fails. */
function pendingDeletionOf({
  plan,
  record,
  observed,
  before,
}: StatusInput): Pick<ClusterStatus, 'deletesAt' | 'deletionConfirmed'> {
  const timestamp = plan.waits.find(({ deletesAt }) => deletesAt !== undefined)?.deletesAt;
  const isConfirmed = record ? confirmation(record) !== null : before?.status.deletionConfirmed;
  const confirmed = isConfirmed && { deletionConfirmed: true as const };
  if (timestamp !== undefined) return { deletesAt: isoTime(timestamp), ...confirmed };
  const hasObservationFailed = !observed.record.ok || !observed.infrastructure.ok;
  const announced = before?.status.deletesAt;
  return hasObservationFailed && !record?.deletion && plan.holds.length === 0 && announced
    ? { deletesAt: announced, ...confirmed }
    : {};
}

function holdsOf({ plan, before, observed }: StatusInput): ClusterStatus['holds'] {
  return plan.holds.map(({ purpose: _, ...hold }) => {
    const previous = before?.status.holds.find(
      (candidate) => candidate.reason === hold.reason && candidate.what === hold.what,
    );
    return { ...hold, since: previous?.since ?? isoTime(observed.now) };
  });
}

function driftOf({ plan, before, observed }: StatusInput): ClusterStatus['drift'] {
  // A failed observation closes no port, and must not resolve its alert.
  if (!observed.infrastructure.ok || !observed.record.ok)
    return before?.status.drift.filter(({ stack }) => stack) ?? [];
  return plan.drift.map((entry) => ({ ...entry, since: isoTime(observed.now) }));
}

function outagesOf({ plan: { unreached = [] } }: StatusInput): Pick<ClusterStatus, 'unreached'> {
  if (unreached.length === 0) return {};
  return {
    unreached: unreached.map(({ isByHand: _, ...outage }) => ({
      ...outage,
      nodes: [...outage.nodes],
      since: isoTime(outage.since),
    })),
  };
}

function planStatus({ plan, forecast, before }: StatusInput): ClusterStatus['plan'] {
  if (forecast === 'unchanged') return before?.status.plan ?? null;
  if (forecast === null || forecast.batches.length === 0) return null;
  const summarize = (step: Step) => ({ kind: publishedKindOf(step), what: describeStepPresent(step), why: step.why });
  const steps = forecast.batches.flat().slice(0, MAX_FORECAST_STEPS);
  return {
    digest: forecast.digest,
    nextBatch: plan.batch.map((step) => ({ ...summarize(step), ...stepKeyOf(step) })),
    road: steps.map((step) => ({ ...summarize(step), ...step.impact, blinks: [...step.impact.blinks] })),
    estimate: { ...forecast.estimate, isCut: forecast.isCut },
  };
}

function lastFailureOf({ failed, observed }: StatusInput): Pick<ClusterStatus, 'lastProblem' | 'lastFailure'> {
  const [first] = failed;
  if (first) {
    const { step, problem } = first;
    return {
      lastProblem: `${describeStep(step)}: ${describeProblem(problem)}`,
      lastFailure: { problem: problem.kind, step: stepKeyOf(step) },
    };
  }
  const failedObservation = [observed.record, observed.infrastructure, observed.swarm].find((result) => !result.ok);
  if (!failedObservation || failedObservation.ok) return { lastProblem: null };
  return {
    lastProblem: describeProblem(failedObservation.problem),
    lastFailure: { problem: failedObservation.problem.kind },
  };
}
