import type { EventData, EventSink } from '../base/events.ts';
import type { Authorship } from '../model/authorship.ts';
import { describeDuration } from '../model/cluster-spec/duration.ts';
import { describeSourceCommit, withImageLabels } from '../model/image-names.ts';
import { imageHiderOf } from '../model/linked-images.ts';
import type { Observed } from '../model/observed.ts';
import { describeProblem } from '../model/problem.ts';
import type { StackState } from '../model/stack.ts';
import { healthProblemsOf } from '../model/status/health.ts';
import { parseConvergence } from '../model/status/history-change.ts';
import { pendingDeletionMessage } from '../model/status/pending-deletion.ts';
import type { StatusFile } from '../model/status/status.ts';
import { phaseLabelOf, untimedMessageOf } from '../model/status/summary.ts';
import { describeStep } from '../model/step.ts';
import type { StepResult } from './execute.ts';
import { isRepeatedFailure } from './next-reconcile.ts';
import { REBUILT } from './plan/record.ts';
import { emitUpgradeEvents } from './upgrade-events.ts';

/** Drift that recurs this many times is unlikely to be accidental. */
const RECURRING_DRIFT_COUNT = 3;

interface ReconcileSummary {
  readonly results: readonly StepResult[];
  /** The author of the spec that this reconciliation accepted. */
  readonly author?: Authorship | null | undefined;
  /** The images that no event may name. */
  readonly linkedImages?: readonly string[];
}

/** Emits the events of a reconciliation: step results, state changes, and new or cleared holds. */
export function emitReconcileEvents(
  events: EventSink,
  before: StatusFile | null,
  after: StatusFile,
  { results, author, linkedImages = [] }: ReconcileSummary,
): void {
  const labels = { ...before?.status.imageLabels, ...after.status.imageLabels };
  const hide = imageHiderOf(linkedImages);
  const sink: EventSink = {
    emit: (code, data) =>
      events.emit(
        code,
        typeof data?.what === 'string' ? { ...data, what: hide(withImageLabels(data.what, labels)) } : data,
      ),
  };
  for (const { step, result, durationMs } of results) {
    const description = `${describeStep(step)} (${step.why})`;
    if (result.ok) sink.emit(step.kind === 'write-record' ? 'SKP301' : 'SKP302', { what: description, durationMs });
    // Docker updates its own objects all the time, so only a conflict that repeats is a fault.
    else if (result.problem.kind === 'conflict' && !isRepeatedFailure({ step, problem: result.problem }, before))
      sink.emit('SKP308', { what: describeStep(step) });
    else
      sink.emit('SKP303', {
        what: `${describeStep(step)}: ${describeProblem(result.problem)}`,
        problem: result.problem.kind,
      });
    if (!result.ok || step.kind !== 'write-record') continue;
    if (step.why === REBUILT)
      sink.emit('SKP214', {
        what: `${REBUILT}; any pause, rollback, pending request or confirmation was lost with it`,
      });
    if (step.next.deletion && !before?.metadata.deletionTimestamp)
      sink.emit('SKP206', { what: step.next.deletion.because });
    else if (step.next.specHash !== before?.status.observedSpecHash)
      sink.emit('SKP205', specAcceptedEvent(before, after, step.next.generation, author));
  }
  const pendingDeletion = pendingDeletionMessage(after);
  if (pendingDeletion !== null && pendingDeletion !== pendingDeletionMessage(before))
    sink.emit('SKP210', { what: pendingDeletion });
  const { lastProblem } = after.status;
  const isNewProblem = results.every((entry) => entry.result.ok) && lastProblem !== before?.status.lastProblem;
  if (lastProblem && isNewProblem && !isElectionAfterDemotion(before, after))
    sink.emit('SKP304', { what: lastProblem });
  // A forecast that only became shorter is not worth an event.
  if (after.status.plan && !before?.status.plan) {
    const { road, digest } = after.status.plan;
    sink.emit('SKP201', { what: `${road.length} step${road.length === 1 ? '' : 's'}`, digest });
  }
  for (const drift of after.status.drift) {
    const previous = before?.status.drift.find(
      (candidate) => candidate.what === drift.what && candidate.difference === drift.difference,
    );
    const description = `${drift.what}: ${drift.difference}; ${drift.answer}`;
    if (!previous || drift.count > previous.count)
      sink.emit(drift.count < RECURRING_DRIFT_COUNT ? 'SKP208' : 'SKP209', { what: description, count: drift.count });
  }
  for (const { reason, what: description, why } of holdsOnlyIn(after, before))
    sink.emit('SKP203', { what: `${reason}: ${description}; ${why}` });
  for (const { reason, what: description } of holdsOnlyIn(before, after))
    sink.emit('SKP204', { what: `${reason}: ${description}` });
  if (after.status.phase !== before?.status.phase) {
    // The phase describes only the nodes.
    const hasProblem = after.status.phase === 'Ready' && healthProblemsOf(after.status).length > 0;
    const message = `${hasProblem ? 'the nodes are ready, but ' : ''}${untimedMessageOf(after.status)}`;
    sink.emit('SKP202', {
      what: `${before ? phaseLabelOf(before.status) : 'nothing'} → ${phaseLabelOf(after.status)}: ${message}`,
    });
  }
  const finished = after.status.history.at(-1);
  if (finished && finished.at !== before?.status.history.at(-1)?.at) {
    const { change, durationMs, result } = finished;
    // A duration of 0 means that the cluster existed before this controller.
    const description =
      durationMs === 0
        ? 'now managed'
        : `${parseConvergence(change) ? 'reconciled' : change} in ${describeDuration(durationMs)}`;
    sink.emit('SKP207', { what: description, durationMs, result });
  }
  emitUpgradeEvents(sink, before?.status, after.status);
  const previousActions = before?.status.done;
  for (const { at, what: description, why, request } of before ? (after.status.done ?? []) : []) {
    if (request === undefined || previousActions?.some((action) => action.at === at && action.what === description))
      continue;
    sink.emit('SKP212', { what: why === '' ? description : `${description}: ${why}` });
  }
  for (const node of lostDataNodesOf(after).filter((lost) => !lostDataNodesOf(before).includes(lost)))
    sink.emit('SKP216', { what: node });
  for (const stack of after.status.stacks ?? []) {
    const { name, state, because, rolledBack = [] } = stack;
    const previous = before?.status.stacks?.find((other) => other.name === name);
    for (const service of rolledBack.filter((serviceName) => !previous?.rolledBack?.includes(serviceName)))
      sink.emit('SKP213', {
        what: `Docker rolled back an update of ${service}; stack ${name} is ${state}: ${because}`,
      });
    if (!previous || !STATES_BEFORE_DEPLOY.includes(previous.state) || !STATES_AFTER_DEPLOY.includes(state)) continue;
    sink.emit('SKP211', { what: `${name} is ${state}${describeSource(stack, after)}: ${because}` });
  }
}

const lostDataNodesOf = (file: StatusFile | null): readonly string[] => [
  ...new Set(file?.status.volumes?.flatMap(({ state, node }) => (state === 'Unreachable' && node ? node : []))),
];

/** After a failure, the stack's own commit is the one that still serves, so the event names that of the deployment. */
function describeSource(stack: NonNullable<StatusFile['status']['stacks']>[number], { status }: StatusFile): string {
  const { name, state, hash, commit, release, rollback } = stack;
  const hasFailed = state !== 'Healthy' && !rollback?.by;
  const failed = status.deployments?.find((deployment) => deployment.stack === name && deployment.hash === hash);
  const source = hasFailed ? failed : release?.commit === commit ? release : undefined;
  if (!source?.commit) return hasFailed && rollback ? '' : commitOf(commit);
  const by = source.releasedBy ? `, released by ${source.releasedBy}` : '';
  return ` (commit ${describeSourceCommit({ ...source, commit: source.commit })}${by})`;
}

/** Demoting the leader leaves the swarm without one for about a second. */
function isElectionAfterDemotion(before: StatusFile | null, after: StatusFile): boolean {
  if (before === null || after.status.lastFailure?.problem !== 'no-leader') return false;
  if (before.status.plan?.nextBatch.some(({ kind }) => kind === 'demote')) return true;
  const { swarm } = (before.status.observation ?? {}) as Partial<Observed>;
  const members = swarm?.ok ? (swarm.value?.members ?? []) : [];
  return members.some(({ role, manager }) => role === 'worker' && manager !== null);
}

const holdsOnlyIn = (file: StatusFile | null, other: StatusFile | null): StatusFile['status']['holds'] =>
  (file?.status.holds ?? []).filter(
    ({ reason, what: description }) =>
      !other?.status.holds.some((hold) => hold.reason === reason && hold.what === description),
  );

/** Stack states before and after a deployment. A stack that briefly lacks tasks does not count as deployed. */
const STATES_BEFORE_DEPLOY: readonly StackState['state'][] = ['Waiting', 'Deploying'];
const STATES_AFTER_DEPLOY: readonly StackState['state'][] = ['Healthy', 'Failed', 'RolledBack'];

const commitOf = (commit: string | null): string => (commit ? ` (commit ${commit.slice(0, 8)})` : '');

/** Describes what this version of the spec changed, and its author. */
function specAcceptedEvent(
  before: StatusFile | null,
  after: StatusFile,
  generation: number,
  author: ReconcileSummary['author'],
): EventData {
  const { change, source } = after.status;
  const isNewChange = change !== undefined && change.at !== before?.status.change?.at;
  const lines = isNewChange && change.lines.length > 0 ? `: ${change.lines.join('; ')}` : '';
  const origin =
    author === 'by hand'
      ? 'edited manually, not committed'
      : author
        ? `“${author.subject}” by ${author.author}${commitOf(author.commit)}`
        : `generation ${generation}${commitOf(source?.commit ?? null)}`;
  return { what: `${origin}${lines}`, generation };
}
