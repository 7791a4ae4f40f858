import { SKEP } from '../model/commands.ts';
import { clusterUrl, type FleetName } from '../model/fleet-name.ts';
import { catalogRowOf, labelOf, STACKS_NOT_READY } from '../model/problems/catalog.ts';
import { AWAITING_CONFIRMATION } from '../model/problems/node-problems.ts';
import { MAX_DETAIL_LENGTH } from '../model/problems/steps-that-fit.ts';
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

/** The loss of a node may affect hundreds of services. The others are only named. */
const MAX_DETAILED_PROBLEMS = 10;
const MAX_NAMED_SUBJECTS = 50;
const MAX_TITLE_SUBJECTS = 2;
/** From this many subjects on, they are named first, because a receiver's size limit may cut off their details. */
const MIN_LISTED_SUBJECTS = 4;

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

const subjectNamesOf = (alerts: readonly TrackedAlert[]) =>
  unique(alerts.map(({ subject }) => (subject?.kind === 'Site' ? nameInMessages(subject) : subject?.name)));

const isSiteDown = ({ reason }: TrackedAlert): boolean => reason === 'SiteDown';
const groupOf = (alert: TrackedAlert): string => alert.policy?.group ?? idOf(alert);

/** Leaves out the problems that another one in the same message explains completely. */
function withoutEffects(shown: readonly TrackedAlert[]): readonly TrackedAlert[] {
  const ids = new Set(shown.map(idOf));
  return shown.filter((alert) => !(wordingOf(alert).isEffect && ids.has(groupOf(alert))));
}

/** A site that is down matters most, and its title names the cause. */
function leadingAlertOf(shown: readonly TrackedAlert[]): TrackedAlert | undefined {
  return shown.find(isSiteDown) ?? shown[0];
}

/** Says what is broken, because a locked phone shows nothing else. */
export function problemTitle(firing: readonly TrackedAlert[]): string {
  const shown = shownAlertsOf(firing);
  const first = leadingAlertOf(shown);
  if (!first) return '';
  const name = first.subject?.name;
  // The stack of a service or site is not affected in addition to it.
  const isOwn = (alert: TrackedAlert): boolean => {
    const { subject } = alert;
    if (subject?.name === name) return true;
    if (!isSiteDown(first)) return subject?.kind === 'Stack' && name?.startsWith(`${subject.name}_`) === true;
    return subject?.kind === 'Stack' || (!isSiteDown(alert) && groupOf(alert) === groupOf(first));
  };
  const others = subjectNamesOf(shown.filter((alert) => !isOwn(alert)));
  const title = printable(wordingOf(first).title);
  return others.length === 0 ? title : `${title} (also affected: ${nameList(others, MAX_TITLE_SUBJECTS)})`;
}

/** @param isInTitle the title is that of these alerts, so the lines need not repeat it */
export function problemLines(firing: readonly TrackedAlert[], isInTitle: boolean): readonly string[] {
  const shown = shownAlertsOf(firing);
  const titled = isInTitle ? leadingAlertOf(shown) : undefined;
  const alerts = withoutEffects(shown);
  const effects = shown.filter((alert) => !alerts.includes(alert));
  const subjects = subjectNamesOf(alerts);
  const omitted = alerts.length - MAX_DETAILED_PROBLEMS;
  const lineOf = (alert: TrackedAlert): string => {
    const { label, detail = alert.policy?.because ?? '' } = wordingOf(alert);
    const isNamed = label === undefined || (alert === titled && shown.length === 1);
    return truncate(printable(isNamed ? detail : `${label}: ${detail}`));
  };
  const results = unique(effects.map((alert) => (alert === titled ? undefined : wordingOf(alert).label)));
  return [
    ...(subjects.length >= MIN_LISTED_SUBJECTS ? [`affected: ${nameList(subjects, MAX_NAMED_SUBJECTS)}`] : []),
    ...alerts.slice(0, MAX_DETAILED_PROBLEMS).map(lineOf),
    ...(omitted > 0 ? [`and ${omitted} more`] : []),
    ...(results.length > 0 ? [`As a result: ${nameList(results, MAX_NAMED_SUBJECTS)}`] : []),
    ...unique(shown.map((alert) => wordingOf(alert).commit)).map((commit) => truncate(`Deployed from ${commit}`)),
  ];
}

/** The command to run next, and a link to the page of the only affected service, or else of the cluster. */
export function nextStepLines(cluster: string, firing: readonly TrackedAlert[], fleet: FleetName): readonly string[] {
  const alerts = withoutEffects(shownAlertsOf(firing));
  const [command, ...otherCommands] = unique(alerts.map((alert) => wordingOf(alert).command));
  const [service, ...otherServices] = subjectNamesOf(alerts.filter(({ subject }) => subject?.kind === 'Service'));
  const url = clusterUrl(fleet, cluster);
  const page = service !== undefined && otherServices.length === 0 ? `/services/${encodeURIComponent(service)}` : '';
  const hasCommand = shownAlertsOf(firing).some((alert) => wordingOf(alert).command || alert.reason === 'NodeDown');
  return [
    ...(hasCommand ? [`Details: ${command && otherCommands.length === 0 ? command : SKEP.explain(cluster)}`] : []),
    ...(url ? [url + page] : []),
  ];
}

/** The problems whose end means that their subject works again. */
const OUTAGES: readonly string[] = [
  'ServiceDown',
  'ServiceDegraded',
  'RecurringCrashes',
  'JobFailed',
  'NodeDown',
  'SiteDown',
  STACKS_NOT_READY,
];

/** One sentence for each subject that works again, sites first, and one for each problem of another subject. */
export function describeRecoveries(recovered: readonly TrackedAlert[]): readonly string[] {
  const placeOf = ({ cluster, subject }: TrackedAlert): string =>
    subject ? `${printable(nameInMessages(subject))} in ${cluster}` : cluster;
  const working = recovered.filter(({ reason }) => OUTAGES.includes(reason));
  const places = unique([...working.filter(isSiteDown), ...working].map(placeOf));
  return unique([
    ...places.map((place) => `${place} has recovered`),
    ...recovered
      .filter((alert) => !places.includes(placeOf(alert)))
      .map((alert) => `Resolved for ${placeOf(alert)}: ${catalogRowOf(alert.reason).title}`),
  ]);
}

/** Names what the last alerts of a cluster were about, sites first. A subject may have been removed, so it is not called healthy. */
export function resolvedTitle(cluster: string, ended: readonly TrackedAlert[]): string {
  const specific = ended.filter(({ isSummary }) => !isSummary);
  const names = (specific.length > 0 ? [...specific.filter(isSiteDown), ...specific] : ended).map(
    ({ subject, reason }) => (subject ? nameInMessages(subject) : labelOf(reason)),
  );
  return `Resolved in ${cluster}: ${nameList(unique(names), MAX_TITLE_SUBJECTS)}`;
}

/** Completes the title of a message about something else, which must not read as if these sites worked. */
export function downSitesClause(alerts: readonly TrackedAlert[]): string {
  const sites = subjectNamesOf(alerts.filter((alert) => isSiteDown(alert) && alert.stands));
  const still = alerts.some((alert) => isSiteDown(alert) && alert.toldAt !== null) ? 'still ' : '';
  if (sites.length === 0) return '';
  return `; ${nameList(sites, MAX_TITLE_SUBJECTS)} ${sites.length === 1 ? 'is' : 'are'} ${still}down`;
}
