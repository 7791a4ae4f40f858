import { SKEP } from '../model/commands.ts';
import { clusterUrl, type FleetName } from '../model/fleet-name.ts';
import { catalogRowOf, STACKS_NOT_READY } from '../model/problems/catalog.ts';
import { AWAITING_CONFIRMATION } from '../model/problems/node-problems.ts';
import type { Subject } from '../model/problems/subject.ts';
import { nameInMessages } from '../model/status/alert-wording.ts';
import type { AlertWording } from '../model/status/fleet-status.ts';
import { printable } from '../report/printable.ts';
import { nameList } from '../report/words.ts';
import { idOf, type TrackedAlert } from './tracked-alerts.ts';

/** Words the firing alerts of one cluster. */

/** A problem in the body of a webhook. */
export interface ReportedProblem {
  readonly reason: string;
  readonly because: string;
  readonly subject?: Subject;
}

/** Generous, because a message ends with the command to run and should rarely be truncated. */
const MAX_DETAIL_LENGTH = 600;
/** The loss of a node may affect hundreds of services. The others are only named. */
const MAX_DETAILED_PROBLEMS = 10;
const MAX_NAMED_SUBJECTS = 50;
const MAX_TITLE_SUBJECTS = 2;
/** From this many subjects on, they are named first, because a receiver's size limit may cut off their details. */
const MIN_LISTED_SUBJECTS = 3;

export const truncate = (text: string): string =>
  text.length <= MAX_DETAIL_LENGTH ? text : `${text.slice(0, MAX_DETAIL_LENGTH)}…`;

/** The cause of an incident comes first, then a site that is down, then other errors. */
function causeFirst(firing: readonly TrackedAlert[]): readonly TrackedAlert[] {
  const causes = new Set(firing.map(({ policy }) => policy?.group));
  const rank = (alert: TrackedAlert): number =>
    [causes.has(idOf(alert)), alert.reason === 'SiteDown', alert.errorSince !== undefined, true].indexOf(true);
  return [...firing].sort((a, b) => rank(a) - rank(b));
}

export const reportedProblemsOf = (firing: readonly TrackedAlert[]): readonly ReportedProblem[] =>
  causeFirst(firing).map(({ reason, subject, policy }) => ({
    reason,
    because: truncate(printable(policy?.because ?? '')),
    ...(subject && { subject }),
  }));

/** The index of an earlier version has no wording. */
const wordingOf = ({ cluster, reason, policy }: TrackedAlert): AlertWording =>
  policy?.wording ?? {
    title: `${cluster} is unhealthy`,
    detail: `${reason === AWAITING_CONFIRMATION ? '' : `${reason}. `}${policy?.because ?? ''}`,
  };

/** Leaves out the problems that only restate another, unless that one was reported earlier. */
function shownAlertsOf(firing: readonly TrackedAlert[]): readonly TrackedAlert[] {
  const shown = causeFirst(firing.filter((alert) => !alert.policy?.summary && wordingOf(alert).detail !== undefined));
  return shown.length > 0 ? shown : firing;
}

const unique = (values: readonly (string | undefined)[]): readonly string[] => [
  ...new Set(values.flatMap((value) => (value === undefined ? [] : printable(value)))),
];

const subjectNamesOf = (alerts: readonly TrackedAlert[]) => unique(alerts.map(({ subject }) => subject?.name));

/** Says what is broken, because a locked phone shows nothing else. */
export function problemTitle(firing: readonly TrackedAlert[]): string {
  const [first, ...rest] = shownAlertsOf(firing);
  if (!first) return '';
  const name = first.subject?.name;
  // The stack of a service is not affected in addition to it.
  const isOwn = ({ subject }: TrackedAlert): boolean =>
    subject?.name === name || (subject?.kind === 'Stack' && name?.startsWith(`${subject.name}_`) === true);
  const others = subjectNamesOf(rest.filter((alert) => !isOwn(alert)));
  const title = printable(wordingOf(first).title);
  return others.length === 0 ? title : `${title} (also affected: ${nameList(others, MAX_TITLE_SUBJECTS)})`;
}

/** @param isInTitle the title is that of these alerts, so the only line need not repeat it */
export function problemLines(firing: readonly TrackedAlert[], isInTitle: boolean): readonly string[] {
  const alerts = shownAlertsOf(firing);
  const subjects = subjectNamesOf(alerts);
  const omitted = alerts.length - MAX_DETAILED_PROBLEMS;
  const lineOf = (alert: TrackedAlert): string => {
    const { label, detail = alert.policy?.because ?? '' } = wordingOf(alert);
    return truncate(
      printable(label === undefined || (isInTitle && alerts.length === 1) ? detail : `${label}: ${detail}`),
    );
  };
  return [
    ...(subjects.length >= MIN_LISTED_SUBJECTS ? [`affected: ${nameList(subjects, MAX_NAMED_SUBJECTS)}`] : []),
    ...alerts.slice(0, MAX_DETAILED_PROBLEMS).map(lineOf),
    ...(omitted > 0 ? [`and ${omitted} more`] : []),
    ...unique(alerts.map((alert) => wordingOf(alert).commit)).map((commit) => truncate(`Deployed from ${commit}`)),
  ];
}

/** The command to run next, and a link to the page of the only affected service, or else of the cluster. */
export function nextStepLines(cluster: string, firing: readonly TrackedAlert[], fleet: FleetName): readonly string[] {
  const alerts = shownAlertsOf(firing);
  const [command, ...otherCommands] = unique(alerts.map((alert) => wordingOf(alert).command));
  const [service, ...otherServices] = subjectNamesOf(alerts.filter(({ subject }) => subject?.kind === 'Service'));
  const url = clusterUrl(fleet, cluster);
  const page = service !== undefined && otherServices.length === 0 ? `/services/${encodeURIComponent(service)}` : '';
  return [
    ...(command ? [`Details: ${otherCommands.length === 0 ? command : SKEP.explain(cluster)}`] : []),
    ...(url ? [url + page] : []),
  ];
}

/** The problems whose end means that their subject works again. */
const OUTAGES: readonly string[] = [
  'ServiceDown',
  'ServiceDegraded',
  'RecurringCrashes',
  'NodeDown',
  'SiteDown',
  STACKS_NOT_READY,
];

export function describeRecovery({ cluster, reason, subject }: TrackedAlert): string {
  const place = `${subject ? printable(nameInMessages(subject)) : ''} in ${cluster}`;
  return OUTAGES.includes(reason) ? `${place} has recovered` : `Resolved for ${place}: ${catalogRowOf(reason).title}`;
}
