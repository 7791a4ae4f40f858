import { groupedBy } from '../../base/grouped-by.ts';
import { type NextStep, safestFirst, sentenceOf } from '../../model/diagnosis.ts';
import { causingDeployment, rootOf } from '../../model/problems/blame.ts';
import { catalogRowOf } from '../../model/problems/catalog.ts';
import type { ClusterProblem } from '../../model/problems/cluster-problem.ts';
import { problemsOf } from '../../model/problems/collect.ts';
import { isUnhealthy } from '../../model/service/health.ts';
import { outageStepOf } from '../../model/status/failed-release.ts';
import type { ServiceChange } from '../../model/status/service-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { ReportedDeployment } from '../../model/status/trends.ts';
import type { Branch } from '../../report/branch.ts';
import { reconcileErrorBranches } from '../../report/cluster-branch.ts';
import { headlineOf, SEVERITY_STYLE } from '../../report/headline.ts';
import { describeLostQuorum } from '../../report/lost-quorum.ts';
import { isFailing, type StackStatus } from '../../report/releases.ts';
import type { ServiceRow } from '../../report/services.ts';
import { isPartOfStack, narrowToStack } from '../../report/stack-parts.ts';
import { bySeverity } from '../../report/words.ts';
import { type StateProps, toWords } from '../table.tsx';

/** Lays out a cluster's problems, which the page shows first, and its recommendations, which it collapses. */

export interface ProblemItem {
  readonly state: StateProps;
  readonly subject: string;
  /** The service whose page has the details. */
  readonly service?: string;
  readonly cause: string;
  readonly nextSteps?: readonly NextStep[] | undefined;
  readonly isSite?: true;
  /** The last change to the service, if its deployment may have caused the problem. */
  readonly change?: ServiceChange | null;
  readonly isMuted?: boolean | undefined;
}

export interface AdviceGroup {
  readonly title: string;
  readonly items: readonly { readonly text: string; readonly nextSteps?: readonly NextStep[] | undefined }[];
}

export interface FailedRelease {
  readonly stack: StackStatus;
  readonly deployment: ReportedDeployment;
  /** True: its step ends an outage, so it precedes the problems that the outage causes. */
  readonly hasOutage: boolean;
}

/** The failing stacks whose latest deployment is blamed for a problem. */
export function failedReleasesOf(status: ClusterStatus, problems = problemsOf(status)): readonly FailedRelease[] {
  const failing =
    status.stacks?.filter((stack) => isFailing(stack) && stack.state !== 'Held' && stack.state !== 'Healthy') ?? [];
  if (failing.length === 0) return [];
  const blamed = problems.flatMap((problem) => causingDeployment(status, problem, rootOf(problem, problems)) ?? []);
  return failing.flatMap((stack) => {
    const deployment = blamed.find((candidate) => candidate.stack === stack.name);
    return deployment?.result === 'Failed' || deployment?.result === 'RolledBack'
      ? { stack, deployment, hasOutage: outageStepOf(stack, status) !== undefined }
      : [];
  });
}

/**
 * Worst first, and a cause before its effects. Holds, failed releases and the phase are excluded, because they have
 * their own places on the page.
 * @param onlyStack lists only the problems of this stack, and their causes
 */
export function problemItemsOf(
  status: ClusterStatus,
  rows: readonly ServiceRow[],
  onlyStack?: string,
): readonly ProblemItem[] {
  const problems = problemsOf(status);
  const failed = failedReleasesOf(status, problems);
  const isShownElsewhere = ({ reason, source, subject }: ClusterProblem): boolean =>
    reason === 'StackHeld' ||
    (source === 'stack' && failed.some(({ stack }) => stack.name === subject?.name)) ||
    (reason === 'DataNodeLost' &&
      problems.some((other) => other.awaitsDataNode && other.subject?.name === subject?.name));
  /** A stack that its service explains has no row, so the service gets its steps. A lost node already has them. */
  function stepsOf({ id, nextSteps = [], awaitsDataNode }: ClusterProblem): readonly NextStep[] {
    const stack = problems.find((other) => other.source === 'stack' && other.explainedBy === id);
    const isOfLostNode = awaitsDataNode || stack?.nextSteps?.some(({ losesData }) => losesData);
    return !stack || isOfLostNode || isShownElsewhere(stack)
      ? nextSteps
      : safestFirst(...nextSteps, ...(stack.nextSteps ?? []));
  }
  const selected = problems.filter(({ subject }) => !onlyStack || isPartOfStack(subject, status, onlyStack));
  const items = [...new Set(selected.flatMap((problem) => [rootOf(problem, problems), problem]))]
    .filter((problem) => !isShownElsewhere(problem))
    .filter(({ severity }) => severity === 'error' || severity === 'warning')
    .filter(({ source, isSummary }) => source !== 'hold' && source !== 'cluster' && !isSummary)
    .map((problem): ProblemItem => {
      const { label, change = null, ...heading } = headingOf(problem, status, rows);
      const { severity, cause, details, isMuted } = problem;
      const blame = change && causingDeployment(status, problem, rootOf(problem, problems)) && { change };
      return {
        state: { ...SEVERITY_STYLE[severity], label },
        cause: sentenceOf({ cause, details }),
        nextSteps: stepsOf(problem),
        isMuted,
        ...heading,
        ...blame,
      };
    });
  return [...items, ...(onlyStack ? [] : reconcileErrors(status))].sort((a, b) =>
    bySeverity(a.state.tone, b.state.tone),
  );
}

type Heading = Pick<ProblemItem, 'subject' | 'service' | 'isSite' | 'change'> & { readonly label: string };

function headingOf(problem: ClusterProblem, status: ClusterStatus, rows: readonly ServiceRow[]): Heading {
  const { reason, severity, source, subject } = problem;
  const name = subject?.name ?? '';
  const label = severity === 'error' ? 'Error' : 'Warning';
  switch (source) {
    case 'service': {
      const row = rows.find((candidate) => candidate.name === name);
      const health = row && isUnhealthy(row.health) ? row.health : reason === 'ServiceDown' ? 'Down' : 'Degraded';
      return { label: health, subject: name, service: name, change: row?.change ?? null };
    }
    case 'stack':
      return { label: status.stacks?.find((stack) => stack.name === name)?.state ?? label, subject: `Stack ${name}` };
    case 'node': {
      const node = status.nodes.find((candidate) => candidate.name === name);
      return {
        label: node?.down ? 'down' : (node?.state ?? label),
        subject: `${toWords(node?.role ?? 'node')} ${name}`,
      };
    }
    case 'network':
      return {
        label: reason === 'TrafficUnencrypted' ? 'Security fault' : 'Outage',
        subject: subject ? `Network ${subject.kind === 'Node' ? 'on' : 'of'} ${name}` : 'Network',
      };
    case 'job':
      return { label: reason === 'JobMissed' ? 'Missed' : 'Failed', subject: `Job ${name}`, service: name };
    case 'backup':
      if (reason === 'AwaitingRestore' || reason === 'NotRestored')
        return { label: 'No data', subject: name, service: name };
      return {
        label: reason.endsWith('Failed') ? 'Failed' : label,
        subject: `${reason === 'RestoreTestFailed' ? 'Restore test' : 'Backup'} of ${name}`,
        service: name,
      };
    case 'site':
      return { label: reason === 'SiteDown' ? 'Down' : label, subject: name, isSite: true };
    case 'drift':
      return { label, subject: 'Drift' };
    default:
      return { label, subject: catalogRowOf(reason).title };
  }
}

/** Validation errors and failed steps, as `skep status` words them. They explain the headline, and take its severity. */
function reconcileErrors(status: ClusterStatus): readonly ProblemItem[] {
  const hasLostQuorum = describeLostQuorum(status) !== null;
  const isShownElsewhere = ({ head, topic }: Branch): boolean =>
    hasLostQuorum ? topic === 'last-problem' : status.holds.some(({ why }) => why.includes(head));
  const headline = headlineOf(status);
  return reconcileErrorBranches(status)
    .filter((branch) => !isShownElsewhere(branch))
    .map(({ head, tail, children, ...own }) => {
      const { sign, tone } = bySeverity(own.tone, headline.tone) < 0 ? headline : own;
      const label = tone === 'bad' ? 'Error' : tone === 'warn' ? 'Warning' : 'Pending';
      return { state: { sign, tone, label }, subject: head, cause: tail, nextSteps: safestFirst(children[0]?.tail) };
    });
}

/** One group per reason. Dismissed recommendations are left out. */
export function adviceOf(status: ClusterStatus, onlyStack?: string): readonly AdviceGroup[] {
  const { strangers, stacks = [] } = onlyStack ? { ...narrowToStack(status, onlyStack), strangers: [] } : status;
  const advice = problemsOf(status)
    .filter(({ severity, isMuted }) => severity === 'advice' && !isMuted)
    .filter(({ subject }) => !onlyStack || isPartOfStack(subject, status, onlyStack));
  const groups = [
    ...[...groupedBy(advice, ({ reason }) => reason)].map(([reason, group]) => ({
      title: catalogRowOf(reason).title,
      items: group.map(({ message, nextSteps }) => ({ text: message, nextSteps })),
    })),
    {
      title: 'Compose file warnings',
      items: stacks.flatMap(({ name, notices: texts = [] }) =>
        texts.map((text) => ({ text: `Stack ${name}: ${text}` })),
      ),
    },
    { title: 'Unmanaged resources', items: strangers.map(({ what, why }) => ({ text: `${what}: ${why}` })) },
  ];
  return groups.filter(({ items }) => items.length > 0);
}
