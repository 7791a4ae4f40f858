import { formatUtcTime, fromIsoTime, isoTime } from '../../model/iso-time.ts';
import { AS_DECLARED, describeHealth, type HealthProblem } from '../../model/status/health.ts';
import { describeScheduled } from '../../model/status/scheduled-changes.ts';
import type { ClusterStatus, Condition, Notice } from '../../model/status/status.ts';
import { readinessOf } from './stacks.ts';
import type { StatusInput } from './status-input.ts';
import type { ClusterVerdict } from './verdict.ts';

/** `Ready`, `SpecValid` and `Healthy` are always present. `Reconciling` and `Stalled` are present only while True, as kstatus expects. */
export function conditionsOf(
  verdict: ClusterVerdict,
  stacks: NonNullable<ClusterStatus['stacks']>,
  problems: readonly HealthProblem[],
  notices: readonly Notice[],
  input: StatusInput,
): Condition[] {
  const { reason, message } = verdict;
  // The problems of workloads belong to Healthy.
  const hasOnlyWorkloadProblems = verdict.reason === 'AsDeclared' && problems.length > 0;
  const nodesMessage = otherEngineOf(notices) ?? 'the nodes match the spec';
  const conditions = [readyCondition(hasOnlyWorkloadProblems ? { ...verdict, message: nodesMessage } : verdict, input)];
  if (verdict.reconciling)
    conditions.push(withTransitionTime({ type: 'Reconciling', status: 'True', reason, message }, input));
  const judged = verdict.apartFromWindow ?? verdict;
  if (judged.stalled)
    conditions.push(
      withTransitionTime({ type: 'Stalled', status: 'True', reason: judged.reason, message: judged.message }, input),
    );
  if (reason === 'Unhealthy')
    conditions.push(withTransitionTime({ type: 'Remediating', status: 'True', reason, message }, input));
  // The verdict has only one reason, and a pause or a recovery takes precedence over a refused spec.
  const holds = input.plan.holds.map((hold) => ({ reason: hold.reason, message: hold.why }));
  const invalid = [{ reason, message }, ...holds].find((each) => ['SpecInvalid', 'NameConflict'].includes(each.reason));
  const accepted = { status: 'True', reason: 'Accepted', message: 'the cluster spec is valid' } as const;
  conditions.push(
    withTransitionTime({ type: 'SpecValid', ...(invalid ? { status: 'False', ...invalid } : accepted) }, input),
  );
  const readiness = readinessOf(stacks);
  if (readiness) conditions.push(withTransitionTime(readiness, input));
  const healthy = healthyCondition(judged, problems);
  const scheduled = verdict.apartFromWindow ? [describeScheduled(input.plan.holds)] : [];
  conditions.push(withTransitionTime({ ...healthy, message: [healthy.message, ...scheduled].join('; ') }, input));
  return conditions.map((condition) => ({ ...condition, message: withCaveats(condition.message, notices) }));
}

const otherEngineOf = (notices: readonly Notice[]): string | undefined =>
  notices.find(({ kind }) => kind === 'OtherEngine')?.what;

/** Another engine version or an unread resource changes no condition, but not everything is then known to be as declared. */
function withCaveats(message: string, notices: readonly Notice[]): string {
  const hasGaps = notices.some(({ kind }) => kind === 'NotCompared');
  const claim = hasGaps ? 'everything that skep could compare is as declared' : AS_DECLARED;
  return message.replace(AS_DECLARED, () => otherEngineOf(notices) ?? claim);
}

/** True only when the nodes are ready and no stack, service, backup or job has a problem. */
function healthyCondition(
  { phase, reason, message }: ClusterVerdict,
  problems: readonly HealthProblem[],
): Omit<Condition, 'lastTransitionTime'> {
  const type = 'Healthy';
  if (phase === 'Orphaned' || reason === 'LookFailed') return { type, status: 'Unknown', reason, message };
  if (phase !== 'Ready') return { type, status: 'False', reason, message };
  const [worst] = problems;
  return { type, status: worst ? 'False' : 'True', reason: worst?.reason ?? reason, message: describeHealth(problems) };
}

/**
 * A reconciliation due within this time is described without a timestamp, which would change the status file every
 * time.
 */
const SOON_MS = 2_000;

/**
 * The one-sentence summary that every command shows for a cluster: what skep is doing or waiting for, since when, and
 * when it reconciles next.
 */
export function messagesOf(
  verdict: ClusterVerdict,
  notices: readonly Notice[],
  input: StatusInput,
): Pick<ClusterStatus, 'because' | 'summary'> {
  if (verdict.ready) return { because: `${withCaveats(verdict.message, notices)}.` };
  const since = formatUtcTime(fromIsoTime(readyCondition(verdict, input).lastTransitionTime));
  const isPlanned = verdict.reconciling && ['Creating', 'Updating', 'Deleting'].includes(verdict.phase);
  const next = isDueSoon(input) ? '' : `; next check ${describeNextReconcile(input)}`;
  const because = `${verdict.message}; ${isPlanned ? 'in progress' : 'not Ready'} since ${since}${next}.`;
  return { because, summary: verdict.message };
}

const isDueSoon = ({ nextReconcileAt, observed }: StatusInput): boolean =>
  nextReconcileAt !== null && nextReconcileAt - observed.now <= SOON_MS;

export function describeNextReconcile(input: StatusInput): string {
  const { nextReconcileAt } = input;
  if (nextReconcileAt === null) return 'when something changes';
  return isDueSoon(input) ? 'in a moment' : `at ${formatUtcTime(nextReconcileAt)}`;
}

function readyCondition({ ready, reason, message }: ClusterVerdict, input: StatusInput): Condition {
  return withTransitionTime({ type: 'Ready', status: ready ? 'True' : 'False', reason, message }, input);
}

/** Adds `lastTransitionTime`, which changes only when the condition's status does. */
function withTransitionTime(
  condition: Omit<Condition, 'lastTransitionTime'>,
  { before, observed }: StatusInput,
): Condition {
  const previous = before?.status.conditions.find((candidate) => candidate.type === condition.type);
  const lastTransitionTime =
    previous && previous.status === condition.status ? previous.lastTransitionTime : isoTime(observed.now);
  return { ...condition, lastTransitionTime };
}
