import { SKEP } from '../model/commands.ts';
import { clusterUrl, type FleetName } from '../model/fleet-name.ts';
import { DEFAULT_ALERT_DELAY_MS } from '../model/problems/alert-policy.ts';
import { AWAITING_CONFIRMATION } from '../model/problems/node-problems.ts';
import type { IndexFile } from '../model/status/fleet-status.ts';
import { isReleased } from '../model/status/summary.ts';
import { printable } from '../report/printable.ts';
import { nameList, plural } from '../report/words.ts';
import { type AlertChanges, alertKeyOf, isAnnounced } from './alert-changes.ts';
import {
  describeRecoveries,
  downSitesClause,
  nextStepLines,
  problemLines,
  problemTitle,
  type ReportedProblem,
  reportedProblemsOf,
  resolvedTitle,
  truncate,
} from './problem-lines.ts';
import { isDeletion, isOfCloudResource, type TrackedAlert } from './tracked-alerts.ts';

/** A notification, before it is formatted for a receiver. */
export interface Message {
  /** `over` ends the alert of a cluster. A partial recovery is a `trouble` in which nothing `began`. */
  readonly type: 'hello' | 'trouble' | 'over';
  /** The fleet's name, if it has one. */
  readonly fleet?: string;
  readonly title: string;
  /** A line that contains only a URL links to the web UI. */
  readonly lines: readonly string[];
  /** The clusters that the lines name. */
  readonly clusters: readonly NamedCluster[];
  /** All clusters whose alert starts with this message, for machine consumers. */
  readonly began: readonly string[];
  /** All clusters whose alert this message resolves. */
  readonly ended: readonly string[];
  /** The problems that this message resolves in clusters that still have other alerts. Omitted if there are none. */
  readonly recovered?: readonly Pick<TrackedAlert, 'cluster' | 'reason' | 'subject'>[];
}

interface NamedCluster {
  readonly name: string;
  readonly simulated: boolean;
  /** The cluster's page in the web UI. */
  readonly url?: string;
  readonly troubles: readonly ReportedProblem[];
}

/** Maximum clusters named in a message. One outage may affect a thousand. */
const MAX_NAMED_CLUSTERS = 10;
const MAX_NAMED_RECOVERIES = 10;

/** The fleet that a message is about. */
export interface FleetIdentity {
  readonly rows: IndexFile['clusters'];
  readonly fleet: FleetName;
}

/** The first message to a receiver, which confirms that delivery works. */
export function helloMessage({ rows, fleet }: FleetIdentity): Message {
  const managedCount = rows.filter(({ phase }) => phase !== 'Deleted').length;
  // The first message may precede the first reconciliation.
  const count = managedCount > 0 ? `Managing ${plural(managedCount, 'cluster')}. ` : '';
  const exception =
    rows.length === 0 || rows.some(({ alertDelayMs }) => alertDelayMs !== undefined)
      ? ', or as long as spec.alerts.delay says'
      : '';
  const line = `${count}Alerts are sent for problems that last ${DEFAULT_ALERT_DELAY_MS / 60_000} minutes${exception}.`;
  const lines = [line, ...(fleet.url ? [fleet.url] : [])];
  return withFleetName({ type: 'hello', title: 'skep will send alerts here', lines, ...NO_CLUSTERS }, fleet);
}

const NO_CLUSTERS = { clusters: [], began: [], ended: [] };

/** Adds the fleet's name, because two fleets may post to one channel. */
const withFleetName = (message: Message, { name }: FleetName): Message =>
  name === undefined ? message : { ...message, fleet: name, title: `${name}: ${message.title}` };

/** Builds a message with details for as many clusters as `fits` allows, at most ten. The rest are only counted. */
export function messageOf(
  changes: AlertChanges,
  alerts: readonly TrackedAlert[],
  context: FleetIdentity,
  fits: (message: Message) => boolean,
): Message {
  for (let detailCount = MAX_NAMED_CLUSTERS; ; detailCount -= 1) {
    const message = withFleetName(buildMessage(detailCount, changes, alerts, context), context.fleet);
    if (fits(message)) return message;
    if (detailCount === 1) return dropLastLines(message, fits);
  }
}

/** Drops lines from the end until the message fits, and says where to find the rest. */
function dropLastLines(message: Message, fits: (message: Message) => boolean): Message {
  for (let count = message.lines.length - 1; ; count -= 1) {
    const shortened = { ...message, lines: [...message.lines.slice(0, count), `Details: ${SKEP.status()}`] };
    if (count <= 0 || fits(shortened)) return shortened;
  }
}

function buildMessage(
  detailCount: number,
  changes: AlertChanges,
  alerts: readonly TrackedAlert[],
  { rows, fleet }: FleetIdentity,
): Message {
  const { firing, resolved } = changes;
  const names = namesOf(firing);
  const others = namesOf(alerts.filter(({ stands, toldAt }) => stands && toldAt !== null)).filter(
    (name) => !names.includes(name) && !resolved.includes(name),
  );
  const unresolvedLines =
    others.length === 0 ? [] : [`Other alerts remain active in: ${nameList(others, MAX_NAMED_CLUSTERS)}.`];
  const concerned = [...names, ...namesOf(changes.recovered)];
  const stillDown = downSitesClause(
    alerts.filter((alert) => concerned.includes(alert.cluster) && alert.policy && !firing.includes(alert)),
  );
  const recovered = [
    ...new Map(changes.recovered.filter(isAnnounced).map((alert) => [alertKeyOf(alert), alert])).values(),
  ];
  const recoveries = recovered.length > 0 && {
    recovered: recovered.map(({ cluster, reason, subject }) => ({ cluster, reason, ...(subject && { subject }) })),
  };
  const outcomes = resolutionsOf(detailCount, resolved, alerts, rows);
  const partial = recoveriesOf(recovered);
  const resolutions = [...outcomes, ...partial];
  if (names.length === 0) {
    const title = resolutions.map(({ title }) => title).join('; ') + stillDown;
    // After a partial recovery, the cluster's other alerts may be clearing, but they are not resolved yet.
    const isAllClear = unresolvedLines.length === 0 && !stillDown && partial.length === 0;
    const lines = [
      ...resolutions.flatMap(({ line }) => line),
      ...(isAllClear ? ['No cluster has an active alert.'] : unresolvedLines),
    ];
    const [only = '', ...additional] = [...resolved, ...namesOf(recovered)];
    const url = additional.length === 0 ? clusterUrl(fleet, only) : fleet.url;
    return {
      type: resolved.length > 0 ? 'over' : 'trouble',
      title,
      lines: [...lines, ...(url ? [url] : [])],
      ...NO_CLUSTERS,
      ended: resolved,
      ...recoveries,
    };
  }
  const firingIn = (name: string) => firing.filter(({ cluster }) => cluster === name);
  const clusters = names.slice(0, detailCount).map((name) => {
    const row = rows.find((candidate) => candidate.name === name);
    const url = clusterUrl(fleet, name);
    return {
      name,
      simulated: row?.simulated === true,
      ...(url && { url }),
      troubles: reportedProblemsOf(firingIn(name)),
    };
  });
  const pendingDeletion = namesOf(firing.filter(isDeletion));
  const awaitsConfirmation = (name: string): boolean =>
    firing.every(({ cluster, reason }) => cluster !== name || reason === AWAITING_CONFIRMATION);
  const awaitingConfirmation = names.filter(awaitsConfirmation);
  const unhealthy = names.filter((name) => !pendingDeletion.includes(name) && !awaitingConfirmation.includes(name));
  return {
    type: 'trouble',
    title:
      [
        ...(pendingDeletion.length > 0 ? [`${subject(pendingDeletion)} will be deleted`] : []),
        ...(unhealthy.length > 0 ? [unhealthyTitle(unhealthy, firing)] : []),
        ...(awaitingConfirmation.length > 0
          ? [
              `${subject(awaitingConfirmation)} ${awaitingConfirmation.length === 1 ? 'waits' : 'wait'} for confirmation`,
            ]
          : []),
      ].join('; ') + stillDown,
    lines: [
      ...clusters.flatMap(({ name, simulated }) => {
        const prefix = names.length === 1 && !simulated ? '' : `${name}${simulated ? ' (simulated)' : ''}: `;
        return [
          ...problemLines(firingIn(name), names.length === 1).map((line) => prefix + line),
          ...nextStepLines(name, firingIn(name), fleet),
        ];
      }),
      ...omittedLines(detailCount, names),
      ...(names.length > detailCount && fleet.url ? [fleet.url] : []),
      ...unresolvedLines,
      ...outcomes.map(({ title }) => `${title}.`),
      ...recoveryLines(describeRecoveries(recovered)),
    ],
    clusters,
    began: names,
    ended: resolved,
    ...recoveries,
  };
}

const unhealthyTitle = (clusters: readonly string[], firing: readonly TrackedAlert[]): string =>
  clusters.length === 1
    ? problemTitle(firing.filter(({ cluster }) => cluster === clusters[0]))
    : `${clusters.length} clusters are unhealthy`;

interface Resolution {
  readonly title: string;
  /** The names that the title only counts, or the state of clusters whose deletion was cancelled. */
  readonly line: readonly string[];
}

/** Names what is resolved in clusters that remain unhealthy. */
function recoveriesOf(recovered: readonly TrackedAlert[]): readonly Resolution[] {
  if (recovered.length === 0) return [];
  const [title = '', ...others] = describeRecoveries(recovered);
  return [{ title, line: recoveryLines(others) }];
}

const recoveryLines = (sentences: readonly string[]): readonly string[] => [
  ...sentences.slice(0, MAX_NAMED_RECOVERIES).map((sentence) => `${sentence}.`),
  ...(sentences.length > MAX_NAMED_RECOVERIES
    ? [`And ${sentences.length - MAX_NAMED_RECOVERIES} more are resolved.`]
    : []),
];

/** Groups resolved alerts by outcome, so that a deleted cluster is not reported as healthy. */
function resolutionsOf(
  detailCount: number,
  resolved: readonly string[],
  alerts: readonly TrackedAlert[],
  rows: IndexFile['clusters'],
): readonly Resolution[] {
  const rowOf = (name: string) => rows.find((row) => row.name === name);
  const removed = resolved.filter((name) => (rowOf(name)?.phase ?? 'Deleted') === 'Deleted');
  const released = removed.filter((name) => rows.some((row) => row.name === name && isReleased(row)));
  const deleted = removed.filter((name) => !released.includes(name));
  const existing = resolved.filter((name) => !removed.includes(name));
  const isDeletionCancelled = (name: string): boolean =>
    alerts.some((alert) => alert.cluster === name && isDeletion(alert));
  const retained = existing.filter(isDeletionCancelled);
  const recovered = existing.filter((name) => !isDeletionCancelled(name));
  const nameLines = (names: readonly string[]) =>
    names.length === 1 ? [] : [`${nameList(names, MAX_NAMED_CLUSTERS)}.`];
  const stateOf = (name: string): string => `${name}: ${truncate(printable(rowOf(name)?.because ?? ''))}`;
  const outcomes: readonly (readonly [names: readonly string[], what: string, line: readonly string[]])[] = [
    [deleted, `${wasOrWere(deleted)} deleted`, nameLines(deleted)],
    [released, `${wasOrWere(released)} released`, nameLines(released)],
    [
      retained,
      `${isOrAre(retained)} no longer pending deletion`,
      [...retained.slice(0, detailCount).map(stateOf), ...omittedLines(detailCount, retained)],
    ],
  ];
  const ended = alerts.filter(({ cluster, toldAt }) => cluster === recovered[0] && toldAt !== null);
  const resolution = () =>
    recovered.length === 1 ? resolvedTitle(subject(recovered), ended) : `Resolved: the alerts of ${subject(recovered)}`;
  const details =
    recovered.length === 1 ? recoveryLines(describeRecoveries(ended.filter(isOfCloudResource))) : nameLines(recovered);
  return [
    ...outcomes.flatMap(([names, outcome, line]) =>
      names.length === 0 ? [] : { title: `${subject(names)} ${outcome}`, line },
    ),
    ...(recovered.length === 0 ? [] : [{ title: resolution(), line: details }]),
  ];
}

/** Deletions come first, then lost quorums. */
function namesOf(alerts: readonly TrackedAlert[]): readonly string[] {
  const rank = (alert: TrackedAlert): number => (isDeletion(alert) ? 0 : alert.reason === 'QuorumLost' ? 1 : 2);
  return [...new Set([...alerts].sort((a, b) => rank(a) - rank(b)).map(({ cluster }) => cluster))];
}

/** Tells the reader where to find the clusters that the message omits. */
function omittedLines(detailCount: number, names: readonly string[]): readonly string[] {
  if (names.length <= detailCount) return [];
  return [`And ${names.length - detailCount} more: ${SKEP.status()}`];
}

const subject = (names: readonly string[]): string =>
  names.length === 1 ? String(names[0]) : `${names.length} clusters`;
const isOrAre = (names: readonly string[]): string => (names.length === 1 ? 'is' : 'are');
const wasOrWere = (names: readonly string[]): string => (names.length === 1 ? 'was' : 'were');
