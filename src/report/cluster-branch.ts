import { stepsOrText } from '../model/diagnosis.ts';
import { holdPage } from '../model/hold.ts';
import { formatUtcTime } from '../model/iso-time.ts';
import { costText } from '../model/prices.ts';
import { catalogRowOf } from '../model/problems/catalog.ts';
import { problemsOf, withoutDismissedAdvice } from '../model/problems/collect.ts';
import { isSimulated } from '../model/provider-traits.ts';
import { countReadyNodes } from '../model/status/count-ready-nodes.ts';
import type { ClusterStatus, StatusFile } from '../model/status/status.ts';
import { describeInvalidSpec, summaryOf } from '../model/status/summary.ts';
import { activityBranches } from './activity.ts';
import { type Branch, branch } from './branch.ts';
import { cloudFormationBranches } from './cloudformation.ts';
import { controllerBranches } from './controller-branch.ts';
import { headlineOf, SEVERITY_STYLE } from './headline.ts';
import { describeLostQuorum } from './lost-quorum.ts';
import { nodeLossBranches } from './node-loss.ts';
import { poolBranches } from './pool-branches.ts';
import { rolloutOf } from './rollout.ts';
import { isBookkeepingStep } from './shown-forecast.ts';
import { stepBranches } from './step-branches.ts';
import { ago, span } from './time.ts';
import { describeDrift, nameList, plural, progressBar, styleOfMove } from './words.ts';
import { workloadBranches } from './workload-branches.ts';

/** The marker that every command shows for a simulated cluster. */
export const SIMULATED = '(simulated)';

/** The full tree of one cluster, problems first. `now` is in ms since the epoch. All text must already be escaped. */
export function clusterBranch(file: StatusFile, now: number, isFull = false): Branch {
  const { status } = file;
  const { sign, tone } = headlineOf(status);
  if (status.phase === 'Deleted') return branch(sign, ...headOf(file), tone);
  const reason =
    describeLostQuorum(status) ?? withoutFailedReleases(withoutStackHolds(statusReasonOf(status), status), status);
  const reasonBranches = reason === '' ? [] : [branch('', reason, '', tone === 'good' ? 'dim' : tone)];
  const children = [
    ...reasonBranches,
    ...validationErrorBranches(status),
    ...holdsOf(status).map((hold) => holdBranch(hold, now)),
    ...failureBranches(status),
    ...rolloutBranch(status),
    ...staleBranch(status),
    ...controllerBranches(status),
    ...poolBranches(status),
    ...nodeLossBranches(status, now),
    ...workloadBranches(file, (timestamp) => ago(timestamp, now), isFull),
    ...moveBranches(status),
    ...cloudFormationBranches(status),
    ...remarkBranches(withoutDismissedAdvice(status)),
    ...mutedBranch(status),
    ...activityBranches(status, now),
    ...nextStepBranches(status),
    ...status.endpoints.map((endpoint) => branch('→', endpoint, '', isFailing(endpoint, status) ? 'warn' : 'good')),
  ];
  return branch(sign, ...headOf(file), tone, children);
}

/** `summary`, without any validation error or hold that is shown separately. */
export function statusReasonOf(status: ClusterStatus): string {
  const { complaints } = status;
  const summary = summaryOf(status);
  const ready = status.conditions.find(({ type }) => type === 'Ready');
  // The hold of a maintenance window says nothing about a missing node.
  if (status.apartFromWindow && status.apartFromWindow.phase !== 'Ready') return status.apartFromWindow.because;
  if (holdsOf(status).some(({ reason }) => reason === ready?.reason)) return '';
  if (complaints.length === 0 || ready?.reason !== 'SpecInvalid') return summary;
  return summary.replace(ready.message, describeInvalidSpec(complaints.length, status.phase !== 'Pending'));
}

/** The holds, except those that only repeat the spec's validation errors. */
export const holdsOf = ({ holds, complaints }: ClusterStatus): ClusterStatus['holds'] =>
  complaints.length === 0 ? holds : holds.filter(({ reason }) => reason !== 'SpecInvalid');

const validationErrorBranches = ({ complaints }: ClusterStatus): Branch[] =>
  complaints.map((error) => branch('✗', error, '', 'bad'));

/** A warning shown above stale node and service data. */
const staleBranch = ({ staleSince, nodes }: ClusterStatus): Branch[] =>
  staleSince === undefined || nodes.length === 0
    ? []
    : [
        branch(
          '?',
          `nodes and services as of ${formatUtcTime(Date.parse(staleSince))}`,
          'excluding those that have since disappeared',
          'warn',
        ),
      ];

function rolloutBranch(status: ClusterStatus): Branch[] {
  const rollout = rolloutOf(status);
  if (rollout === null) return [];
  const { updated, declared, text, changes } = rollout;
  const bar = progressBar(Math.floor((updated / declared) * 10), 10);
  return [
    branch(
      '◐',
      `${bar} ${text}`,
      '',
      'busy',
      changes.map((line) => branch('', line)),
    ),
  ];
}

const failureBranches = (status: ClusterStatus): Branch[] => [...stalledBranches(status), ...lastErrorBranches(status)];

/** Moves the warning's field prefix to the end, because it is the least informative part. */
function warningBranch(warning: string): Branch {
  const [, field = '', text = warning] = /^(spec[.\w]*): ([\s\S]*)$/.exec(warning) ?? [];
  return branch('!', text, field, 'warn');
}

const DRIFT_RECHECK = 'corrected drift stays listed until the next routine reconciliation';

/** Remarks other than nodes and holds. */
const remarkBranches = (status: ClusterStatus): Branch[] => [
  ...serviceBranches(status),
  ...outageBranches(status),
  ...infrastructureBranch(status),
  ...status.drift.map((drift) => branch('!', describeDrift(drift), '', 'warn')),
  ...(status.drift.some(({ stack }) => stack) ? [branch('·', DRIFT_RECHECK, '', 'dim')] : []),
  ...status.strangers.map(({ what, why }) => branch('?', `unmanaged: ${what}`, why, 'warn')),
  ...status.warnings.map(warningBranch),
  ...(status.notices ?? []).map(noticeBranch),
];

function noticeBranch({
  kind,
  condition,
  what,
  cure,
  nextSteps,
}: NonNullable<ClusterStatus['notices']>[number]): Branch {
  const { sign, tone } = SEVERITY_STYLE[catalogRowOf(condition ?? kind).severity === 'error' ? 'error' : 'warning'];
  return branch(sign, what, '', tone, stepBranches('fix:', stepsOrText(nextSteps, cure)));
}

function mutedBranch(status: ClusterStatus): Branch[] {
  const muted = status.alerts
    ? problemsOf(status).filter(({ isMuted, severity }) => isMuted && severity !== 'advice')
    : [];
  const names = muted.map(({ reason, subject }) => (subject ? `${reason} of ${subject.name}` : reason));
  const unknown = unknownMuteSubjects(status);
  return [
    ...(names.length === 0 ? [] : [branch('·', 'not notified (spec.alerts.mute):', nameList(names), 'dim')]),
    ...(unknown.length === 0
      ? []
      : [branch('·', 'spec.alerts.mute names no service, stack or node:', nameList(unknown), 'dim')]),
  ];
}

/** Subjects are compared literally, so a typo or a wildcard mutes nothing. */
function unknownMuteSubjects(status: ClusterStatus): readonly string[] {
  const { alerts, services, stacks = [], nodes } = status;
  if (!alerts || !services) return [];
  const subjects = problemsOf(status).flatMap(({ subject }) => subject ?? []);
  const known = new Set([...services, ...stacks, ...nodes, ...subjects].map(({ name }) => name));
  return alerts.mute.flatMap(({ reason, subject }) =>
    !subject || reason === 'SpecWarning' || known.has(subject) ? [] : subject,
  );
}

/** What keeps the reconciliation from finishing, besides holds. */
export const reconcileErrorBranches = (status: ClusterStatus): Branch[] => [
  ...validationErrorBranches(status),
  ...failureBranches(status),
  ...infrastructureBranch(status),
];

/** A one-line summary of a cluster, for lists. */
export function clusterLine(file: StatusFile): Branch {
  const { sign, tone } = headlineOf(file.status);
  return branch(sign, ...headOf(file), tone);
}

function headOf({ metadata, status }: StatusFile): [string, string] {
  const parts = [nodesReady(status)];
  if (status.phase === 'Deleted') parts[0] = '';
  parts.push(isSimulated(status.provider) ? SIMULATED : (status.provider ?? ''));
  if (status.cost) parts.push(costText(status.cost));
  return [`${metadata.name}  ${headlineOf(status).label}`, parts.filter((part) => part !== '').join('  ')];
}

/** `3 of 5 nodes ready` */
export function nodesReady({ pools }: ClusterStatus): string {
  const declared = pools.reduce((sum, pool) => sum + pool.declared, 0);
  return `${countReadyNodes(pools)} of ${plural(declared, 'node')} ready`;
}

/** For a view that shows each stack's hold in full elsewhere. */
export const withoutStackHolds = (reason: string, { stacks = [] }: ClusterStatus): string =>
  stacks.reduce((text, { state, because }) => (state === 'Held' ? text.replace(`: ${because}`, '') : text), reason);

/** The stack's own row has the cause and the steps. */
const withoutFailedReleases = (reason: string, { stacks = [] }: ClusterStatus): string =>
  stacks.reduce(
    (text, { deployment, because }) => (deployment?.cause ? text.replace(`: ${because}`, '') : text),
    reason,
  );

/** The move of a service and its data to another node. */
export const moveBranches = ({ move }: ClusterStatus): Branch[] => {
  if (!move) return [];
  const { service, with: others = [], from, to, state, because, awaySeconds } = move;
  const { sign, tone } = styleOfMove(state);
  const downtime = awaySeconds === undefined ? '' : `; downtime ${awaySeconds} s`;
  return [branch(sign, `move of ${nameList([service, ...others])}  ${from} → ${to}`, `${because}${downtime}`, tone)];
};

function holdBranch(hold: ClusterStatus['holds'][number], now: number): Branch {
  const since = Date.parse(hold.since);
  const age = Number.isNaN(since) ? '' : `for ${span(since, now)}`;
  return branch('!', `held: ${hold.what}`, `${hold.reason}${age === '' ? '' : `, ${age}`}`, 'warn', [
    branch('', `why: ${hold.why}`),
    ...stepBranches('to resolve:', stepsOrText(hold.nextSteps, hold.release)),
    branch('', `see ${holdPage(hold.reason)}`),
  ]);
}

function stalledBranches({ conditions, because }: ClusterStatus): Branch[] {
  const condition = conditions.find(({ type, status }) => type === 'Stalled' && status === 'True');
  return condition && !because.startsWith(condition.message)
    ? [branch('✗', `stalled: ${condition.reason}`, condition.message, 'bad')]
    : [];
}

function lastErrorBranches(status: ClusterStatus): Branch[] {
  const { lastProblem, because } = status;
  if (
    describeLostQuorum(status) !== null ||
    lastProblem === null ||
    lastProblem === undefined ||
    because.includes(lastProblem)
  )
    return [];
  return [{ ...branch('✗', `last error: ${lastProblem}`, '', 'bad'), topic: 'last-problem' }];
}

function serviceBranches(status: ClusterStatus): Branch[] {
  const { services: all = [], servicesBelowStrength, pendingTasks } = status;
  const problems = servicesBelowStrength.length > 0 ? problemsOf(status) : [];
  const causeOf = (name: string): Branch[] =>
    all.flatMap(({ name: other, cause }) =>
      cause && other === name ? [branch('', 'cause:', cause.message), branch('', 'next step:', cause.nextStep)] : [],
    );
  const short = servicesBelowStrength.map(({ name, declared, running }): Branch => {
    const reasons = pendingTasks.filter(({ service }) => service === name).map(({ detail }) => detail);
    const waiting = [...new Set(reasons)].map((reason) => {
      const count = reasons.filter((other) => other === reason).length;
      return branch('', `${plural(count, 'task')} waiting:`, reason);
    });
    const problem = problems.find(({ source, subject }) => source === 'service' && subject?.name === name);
    const children = problem?.awaitsDataNode ? [branch('', 'cause:', problem.cause)] : [...causeOf(name), ...waiting];
    const { sign, tone } = SEVERITY_STYLE[problem?.severity ?? 'progress'];
    return branch(sign, `service ${name}`, `${running} of ${declared} running`, tone, children);
  });
  const failing = all
    .filter(({ name, cause, job }) => cause && !job && !servicesBelowStrength.some((other) => other.name === name))
    .map(({ name }) => branch('!', `service ${name}`, 'failing', 'warn', causeOf(name)));
  return [...short, ...failing];
}

/** An endpoint on nodes starts with its port. */
const isFailing = (endpoint: string, { ports = [] }: ClusterStatus): boolean =>
  ports.some(({ port, failing }) => failing.length > 0 && endpoint.startsWith(`${port} `));

/** Omits outages that the summary already mentions. */
const outageBranches = ({ unreached: outages = [], because }: ClusterStatus): Branch[] =>
  outages
    .filter(({ what }) => !because.includes(what))
    .map(({ what, answer }) => branch('✗', what, '', 'bad', [branch('', 'fix:', answer, 'good')]));

function infrastructureBranch({ infrastructure, phase }: ClusterStatus): Branch[] {
  if (!infrastructure || infrastructure.state === 'ready' || phase === 'Pending' || phase === 'Deleted') return [];
  const { state, differences = [], stacks = [] } = infrastructure;
  // The row of a CloudFormation stack has its own differences.
  const others = differences.filter((difference) => !stacks.some((stack) => stack.differences.includes(difference)));
  if (state === 'partial' && stacks.length > 0 && others.length === 0) return [];
  return [branch('◐', `infrastructure: ${state}`, nameList(others, 4), 'busy')];
}

const MAX_NEXT_STEPS = 5;

/** A Ready cluster shows no next steps, because only bookkeeping remains. */
function nextStepBranches({ plan, phase }: ClusterStatus): Branch[] {
  const batch = plan?.nextBatch.filter((step) => !isBookkeepingStep(step)) ?? [];
  if (!plan || batch.length === 0 || phase === 'Ready') return [];
  const steps = batch.slice(0, MAX_NEXT_STEPS).map(({ what, why }) => branch('', what, why));
  const remaining = batch.length - MAX_NEXT_STEPS;
  if (remaining > 0) steps.push(branch('', `and ${plural(remaining, 'more step')}`));
  return [branch('◐', 'next', `plan ${plan.digest.slice(0, 12)}`, 'busy', steps)];
}
