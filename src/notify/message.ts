import { SKEP } from '../model/commands.ts';
import { clusterUrl, type FleetName } from '../model/fleet-name.ts';
import type { IndexFile } from '../model/status/fleet-status.ts';
import { isReleased } from '../model/status/summary.ts';
import { AWAITING_CONFIRMATION, DEFAULT_ALERT_DELAY_MS } from '../model/status/troubles.ts';
import { printable } from '../report/printable.ts';
import { nameList, plural } from '../report/words.ts';
import { type AlertChanges, isDeletion, type Trouble } from './troubles.ts';

/** A notification, before it is formatted for a receiver. */
export interface Message {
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
}

interface NamedCluster {
  readonly name: string;
  readonly simulated: boolean;
  /** The cluster's page in the web UI. */
  readonly url?: string;
  readonly troubles: NonNullable<IndexFile['clusters'][number]['troubles']>;
}

/** Maximum clusters named in a message. One outage may affect a thousand. */
const MAX_NAMED_CLUSTERS = 10;
/** Generous, because a message ends with the command to run and should rarely be truncated. */
const MAX_DETAIL_LENGTH = 600;

/** The fleet that a message is about. */
export interface Fleet {
  readonly rows: IndexFile['clusters'];
  readonly fleet: FleetName;
}

/** The first message to a receiver, which confirms that delivery works. */
export function hello({ rows, fleet }: Fleet): Message {
  const kept = rows.filter(({ phase }) => phase !== 'Deleted').length;
  const line = `Managing ${plural(kept, 'cluster')}. Alerts are sent for problems that last ${DEFAULT_ALERT_DELAY_MS / 60_000} minutes.`;
  const lines = [line, ...(fleet.url ? [fleet.url] : [])];
  return withFleetName({ type: 'hello', title: 'skep will send alerts here', lines, ...NO_CLUSTERS }, fleet);
}

const NO_CLUSTERS = { clusters: [], began: [], ended: [] };

/** Adds the fleet's name, because two fleets may post to one channel. */
const withFleetName = (message: Message, { name }: FleetName): Message =>
  name === undefined ? message : { ...message, fleet: name, title: `${name}: ${message.title}` };

/** Builds a message with details for as many clusters as `fits` allows, at most ten. The rest are only counted. */
export function messageOf(
  news: AlertChanges,
  troubles: readonly Trouble[],
  about: Fleet,
  fits: (message: Message) => boolean,
): Message {
  for (let detailed = MAX_NAMED_CLUSTERS; ; detailed -= 1) {
    const message = withFleetName(messageAbout(detailed, news, troubles, about), about.fleet);
    if (detailed === 0 || fits(message)) return message;
  }
}

function messageAbout(
  detailed: number,
  news: AlertChanges,
  troubles: readonly Trouble[],
  { rows, fleet }: Fleet,
): Message {
  const { begun, over } = news;
  const names = namesOf(begun);
  const others = namesOf(troubles.filter(({ stands, toldAt }) => stands && toldAt !== null)).filter(
    (name) => !names.includes(name) && !over.includes(name),
  );
  const rest =
    others.length === 0 ? [] : [`Previously reported and unresolved: ${nameList(others, MAX_NAMED_CLUSTERS)}.`];
  const ends = resolutionsOf(detailed, over, troubles, rows);
  if (names.length === 0) {
    const title = ends.map(({ title }) => title).join('; ');
    const lines = [
      ...ends.flatMap(({ line }) => line),
      ...(rest.length > 0 ? rest : ['No cluster has an active alert.']),
    ];
    const [only = '', ...more] = over;
    const url = more.length === 0 ? clusterUrl(fleet, only) : fleet.url;
    return { type: 'over', title, lines: [...lines, ...(url ? [url] : [])], ...NO_CLUSTERS, ended: over };
  }
  const clusters = names.slice(0, detailed).map((name) => {
    const row = rows.find((one) => one.name === name);
    const isNew = (reason: string): boolean => begun.some((one) => one.cluster === name && one.reason === reason);
    const said = (row?.troubles ?? []).filter(({ reason }) => isNew(reason));
    const clipped = said.map(({ reason, because }) => ({ reason, because: clip(printable(because)) }));
    const url = clusterUrl(fleet, name);
    return { name, simulated: row?.simulated === true, ...(url && { url }), troubles: clipped };
  });
  const going = namesOf(begun.filter(isDeletion));
  const isAsked = (name: string): boolean =>
    begun.every(({ cluster, reason }) => cluster !== name || reason === AWAITING_CONFIRMATION);
  const asked = names.filter(isAsked);
  const unwell = names.filter((name) => !going.includes(name) && !asked.includes(name));
  return {
    type: 'trouble',
    title: [
      ...(going.length > 0 ? [`${subject(going)} will be deleted`] : []),
      ...(unwell.length > 0 ? [`${subject(unwell)} ${are(unwell)} unhealthy`] : []),
      ...(asked.length > 0 ? [`${subject(asked)} ${asked.length === 1 ? 'waits' : 'wait'} for confirmation`] : []),
    ].join('; '),
    lines: [
      ...clusters.flatMap(({ name, simulated, url, troubles: each }) => [
        ...each.map(({ reason, because }) => {
          const code = reason === AWAITING_CONFIRMATION ? '' : `${reason}. `;
          return `${name}${simulated ? ' (simulated)' : ''}: ${code}${because}`;
        }),
        ...(url ? [url] : []),
      ]),
      ...othersThan(detailed, names),
      ...(names.length > detailed && fleet.url ? [fleet.url] : []),
      ...rest,
      ...ends.map(({ title }) => `${title}.`),
    ],
    clusters,
    began: names,
    ended: over,
  };
}

interface Resolution {
  readonly title: string;
  /** The names that the title only counts, or the state of clusters whose deletion was cancelled. */
  readonly line: readonly string[];
}

/** Groups resolved alerts by outcome, so that a deleted cluster is not reported as healthy. */
function resolutionsOf(
  detailed: number,
  over: readonly string[],
  troubles: readonly Trouble[],
  rows: IndexFile['clusters'],
): readonly Resolution[] {
  const rowOf = (name: string) => rows.find((row) => row.name === name);
  const ended = over.filter((name) => (rowOf(name)?.phase ?? 'Deleted') === 'Deleted');
  const given = ended.filter((name) => rows.some((row) => row.name === name && isReleased(row)));
  const gone = ended.filter((name) => !given.includes(name));
  const there = over.filter((name) => !ended.includes(name));
  const isSaved = (name: string): boolean => troubles.some((one) => one.cluster === name && isDeletion(one));
  const [saved, well] = [there.filter(isSaved), there.filter((name) => !isSaved(name))];
  const listed = (names: readonly string[]) => (names.length === 1 ? [] : [`${nameList(names, MAX_NAMED_CLUSTERS)}.`]);
  const stateOf = (name: string): string => `${name}: ${clip(printable(rowOf(name)?.because ?? ''))}`;
  const ends: readonly (readonly [names: readonly string[], what: string, line: readonly string[]])[] = [
    [gone, `${were(gone)} deleted`, listed(gone)],
    [given, `${were(given)} released`, listed(given)],
    [
      saved,
      `${are(saved)} no longer pending deletion`,
      [...saved.slice(0, detailed).map(stateOf), ...othersThan(detailed, saved)],
    ],
    [well, `${are(well)} no longer unhealthy`, listed(well)],
  ];
  return ends.flatMap(([names, what, line]) =>
    names.length === 0 ? [] : { title: `${subject(names)} ${what}`, line },
  );
}

/** Deletions come first, then lost quorums. */
function namesOf(troubles: readonly Trouble[]): readonly string[] {
  const rank = (one: Trouble): number => (isDeletion(one) ? 0 : one.reason === 'QuorumLost' ? 1 : 2);
  return [...new Set([...troubles].sort((a, b) => rank(a) - rank(b)).map(({ cluster }) => cluster))];
}

/** Tells the reader where to find the clusters that the message omits. */
function othersThan(detailed: number, names: readonly string[]): readonly string[] {
  if (names.length <= detailed) return [];
  return [`${detailed === 0 ? 'Details' : `And ${names.length - detailed} more`}: ${SKEP.status()}`];
}

const subject = (names: readonly string[]): string =>
  names.length === 1 ? String(names[0]) : `${names.length} clusters`;
const are = (names: readonly string[]): string => (names.length === 1 ? 'is' : 'are');
const were = (names: readonly string[]): string => (names.length === 1 ? 'was' : 'were');

const clip = (text: string): string =>
  text.length <= MAX_DETAIL_LENGTH ? text : `${text.slice(0, MAX_DETAIL_LENGTH)}…`;
