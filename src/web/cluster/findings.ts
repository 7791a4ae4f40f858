import { groupedBy } from '../../base/grouped-by.ts';
import { catalogRowOf } from '../../model/problems/catalog.ts';
import { isUnhealthy } from '../../model/service/health.ts';
import type { ServiceChange } from '../../model/status/service-status.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { Branch } from '../../report/branch.ts';
import { otherBranches } from '../../report/cluster-branch.ts';
import { describeLostQuorum } from '../../report/lost-quorum.ts';
import { SERVICE_STYLE, type ServiceRow } from '../../report/services.ts';
import { bySeverity, styleOfBackup, styleOfJob, styleOfNode, styleOfStack } from '../../report/words.ts';
import { type StateProps, toWords } from '../table.tsx';

/** Divides what a status reports into problems, which the page shows first, and advice, which it collapses. */

export interface Problem {
  readonly state: StateProps;
  readonly subject: string;
  /** The service whose page has the details. */
  readonly service?: string;
  readonly cause: string;
  readonly nextStep?: string | undefined;
  /** The last change to the service, which is the first suspect. */
  readonly change?: ServiceChange | null;
}

export interface AdviceGroup {
  readonly title: string;
  readonly items: readonly { readonly text: string; readonly fix?: string }[];
}

/** Worst first. Holds are excluded, because they have their own cards. */
export function problemsOf(status: ClusterStatus, rows: readonly ServiceRow[]): readonly Problem[] {
  const unhealthy = rows.filter(({ health }) => isUnhealthy(health));
  const problems = [
    ...nodeProblems(status),
    ...outageProblems(status),
    ...unhealthy.map((row) => serviceProblem(row, status)),
    ...stackProblems(status, unhealthy),
    ...dataProblems(status, unhealthy),
    ...noticeProblems(status),
    ...clusterProblems(status),
  ];
  return problems.sort((a, b) => bySeverity(a.state.tone, b.state.tone));
}

const nodeProblems = ({ nodes }: ClusterStatus): Problem[] =>
  nodes
    .filter((node) => styleOfNode(node).tone === 'bad')
    .map((node) => ({
      state: { ...styleOfNode(node), label: node.state },
      subject: `${toWords(node.role)} ${node.name}`,
      cause: node.message ?? `the node is ${node.state}`,
    }));

const outageProblems = ({ unreached: outages = [] }: ClusterStatus): Problem[] =>
  outages.map(({ kind, nodes, what, answer }) => ({
    state: { sign: '✗', tone: 'bad', label: kind === 'TrafficUnencrypted' ? 'Security fault' : 'Outage' },
    subject: nodes.length > 0 ? `Network on ${nodes.join(', ')}` : 'Network',
    cause: what,
    nextStep: answer,
  }));

function serviceProblem(
  { name, stack, health, cause, change, running, desired }: ServiceRow,
  status: ClusterStatus,
): Problem {
  const waiting = status.pendingTasks.find(({ service }) => service === name)?.detail;
  const owner = status.stacks?.find((other) => other.name === stack && other.state !== 'Healthy');
  const tasks = `${running} of ${desired ?? running} tasks are running`;
  const observed = health === 'Missing' || health === 'Failing' ? owner?.because : waiting && `${tasks}: ${waiting}`;
  return {
    state: { ...SERVICE_STYLE[health], label: health },
    subject: name,
    service: name,
    cause: cause?.message ?? observed ?? (health === 'Missing' ? 'the service does not exist in the swarm' : tasks),
    nextStep: cause?.nextStep,
    change,
  };
}

/** A stack that only reflects the failure of its services adds nothing to them. */
const stackProblems = ({ stacks = [] }: ClusterStatus, unhealthy: readonly ServiceRow[]): Problem[] =>
  stacks.flatMap(({ name, state, because, hash }) => {
    const style = styleOfStack(state);
    const isOfServices = hash !== null && (state === 'Failed' || state === 'Degraded' || state === 'RolledBack');
    const isExplained = isOfServices && unhealthy.some(({ stack }) => stack === name);
    if (style.tone === 'good' || style.tone === 'busy' || isExplained) return [];
    return [{ state: { ...style, label: state }, subject: `Stack ${name}`, cause: because }];
  });

/** Failed jobs and backups. Those that have a notice are listed with it, since it has the fix. */
function dataProblems({ backups = [], jobs = [] }: ClusterStatus, unhealthy: readonly ServiceRow[]): Problem[] {
  const failedBackups = backups.flatMap(({ service, state, because, restoreTestFailed }): Problem[] => {
    const failed = { ...styleOfBackup('Failed'), label: 'Failed' };
    if (state === 'Failed') return [{ state: failed, subject: `Backup of ${service}`, service, cause: because }];
    if (state === 'AwaitingRestore')
      return [{ state: { sign: '✗', tone: 'bad', label: 'No data' }, subject: service, service, cause: because }];
    if (restoreTestFailed === undefined || state === 'Unproved') return [];
    return [{ state: failed, subject: `Restore test of ${service}`, service, cause: restoreTestFailed }];
  });
  const unrestored = backups.flatMap(({ service, warnings = [] }) =>
    warnings
      .filter(({ reason }) => reason === 'NotRestored')
      .map(
        ({ message }): Problem => ({
          state: { sign: '✗', tone: 'bad', label: 'No data' },
          subject: service,
          service,
          cause: message,
        }),
      ),
  );
  const failedJobs = jobs
    .filter(({ service, state }) => state === 'Failed' && !unhealthy.some(({ name }) => name === service))
    .map(({ service, state, because }) => ({
      state: { ...styleOfJob(state), label: state },
      subject: `Job ${service}`,
      service,
      cause: because,
    }));
  return [...failedBackups, ...unrestored, ...failedJobs];
}

const noticeProblems = ({ notices = [] }: ClusterStatus): Problem[] =>
  notices.flatMap(({ kind, what, cure }) => {
    const { title: subject, severity } = catalogRowOf(kind);
    return severity !== 'advice'
      ? [{ state: { sign: '!', tone: 'warn', label: 'Warning' }, subject, cause: what, nextStep: cure }]
      : [];
  });

/** Validation errors, failed steps and drift, as `skep status` words them. */
function clusterProblems(status: ClusterStatus): Problem[] {
  const stacks = new Set(status.stacks?.map(({ name, state }) => state !== 'Healthy' && `stack ${name}`));
  const drift = status.drift.filter(({ what }) => !stacks.has(what));
  const rest = { ...status, drift, unreached: [], notices: [], warnings: [], strangers: [] };
  const hasLostQuorum = describeLostQuorum(status) !== null;
  const isShownElsewhere = ({ head, topic }: Branch): boolean =>
    topic === 'service' ||
    (hasLostQuorum ? topic === 'last-problem' : status.holds.some(({ why }) => why.includes(head)));
  return otherBranches(rest)
    .filter((branch) => !isShownElsewhere(branch))
    .map(({ sign, tone, head, tail, children }) => ({
      state: { sign, tone, label: tone === 'bad' ? 'Error' : tone === 'busy' ? 'Pending' : 'Warning' },
      subject: head,
      cause: tail,
      nextStep: children[0]?.tail,
    }));
}

/** One group per kind. */
export function adviceOf({ notices = [], warnings, strangers, stacks = [] }: ClusterStatus): readonly AdviceGroup[] {
  const standing = notices.filter(({ kind }) => catalogRowOf(kind).severity === 'advice');
  const groups = [
    ...[...groupedBy(standing, ({ kind }) => kind)].map(([kind, group]) => ({
      title: catalogRowOf(kind).title,
      items: group.map(({ what, cure }) => ({ text: what, fix: cure })),
    })),
    { title: 'Discouraged spec settings', items: warnings.map((text) => ({ text })) },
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
