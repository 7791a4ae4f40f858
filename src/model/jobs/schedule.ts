import { cronFault, type Starts, startsOf } from '../cluster-spec/cron.ts';
import { durationMs } from '../cluster-spec/duration.ts';
import { timeZoneFault } from '../cluster-spec/time-zone.ts';
import { LABEL } from '../swarm/labels.ts';

/** What the labels of a service say of the times at which it is to run. */
export interface Schedule {
  /** The expression, for people. */
  readonly text: string;
  /** Null: that of the cluster's maintenance. */
  readonly timeZone: string | null;
  /** A run whose time comes while the one before goes on takes its place. Else it is left out. */
  readonly replaces: boolean;
  /** How many tasks a run has, where the mode of the service does not say it. */
  readonly replicas: number;
  /** True: swarm-cronjob starts it, where that runs. */
  readonly isCronjobs: boolean;
}

type Labels = Readonly<Record<string, string>>;

/** As swarm-cronjob reads them. */
const isTrue = (text: string | undefined): boolean => /^(1|t|T|TRUE|true|True)$/.test(text ?? '');

/** Whether a service runs at set times, and not all the time. */
export const isScheduled = (labels: Labels): boolean =>
  labels[LABEL.schedule] !== undefined || isTrue(labels[LABEL.cronjob]);

/** Null: it has none, or none that can be read. */
export function scheduleOf(labels: Labels): Schedule | null {
  if (!isScheduled(labels) || scheduleFault(labels) !== null) return null;
  const own = labels[LABEL.schedule];
  if (own !== undefined)
    return {
      text: own,
      timeZone: null,
      replaces: labels[LABEL.overlap] === 'replace',
      replicas: Number(labels[LABEL.runReplicas] ?? 1),
      isCronjobs: false,
    };
  const [, timeZone = null, text = ''] = ZONED.exec(labels[CRONJOB.schedule] ?? '') ?? [];
  return {
    text,
    timeZone,
    replaces: !isTrue(labels[CRONJOB.skipRunning]),
    replicas: Math.max(1, Number(labels[CRONJOB.replicas]) || 1),
    isCronjobs: true,
  };
}

/** What is wrong with the schedule that these labels have. Null: nothing, or they have none. */
export function scheduleFault(labels: Labels): string | null {
  const own = labels[LABEL.schedule];
  if (own !== undefined)
    return isTrue(labels[LABEL.cronjob])
      ? `${LABEL.schedule} and ${LABEL.cronjob} would both start it: take one of them out`
      : (cronFault(own) ?? overlapFault(labels[LABEL.overlap]));
  if (!isTrue(labels[LABEL.cronjob])) return null;
  const written = labels[CRONJOB.schedule];
  if (written === undefined) return `${LABEL.cronjob} needs ${CRONJOB.schedule}`;
  const [, timeZone, text = ''] = ZONED.exec(written) ?? [];
  if (timeZone !== undefined && timeZoneFault(timeZone) !== null) return timeZoneFault(timeZone);
  return intervalOf(text) === null ? cronFault(plainly(text), [5, 6]) : null;
}

const overlapFault = (text = 'skip'): string | null =>
  text === 'skip' || text === 'replace' ? null : `${LABEL.overlap} is ${text}: write skip or replace`;

/** The times of a schedule. @param timeZone that of the cluster */
export function timesOf({ text, timeZone: own }: Schedule, timeZone: string): Starts {
  const everyMs = intervalOf(text);
  if (everyMs === null) return startsOf(plainly(text), own ?? timeZone);
  return {
    last: (at) => Math.floor(at / everyMs) * everyMs,
    next: (at) => (Math.floor(at / everyMs) + 1) * everyMs,
  };
}

/** Labels of swarm-cronjob besides the one that turns it on. */
const CRONJOB = {
  schedule: 'swarm.cronjob.schedule',
  skipRunning: 'swarm.cronjob.skip-running',
  replicas: 'swarm.cronjob.replicas',
} as const;

const ZONED = /^\s*(?:(?:CRON_)?TZ=(\S+)\s+)?(.*?)\s*$/s;
/** `@every 1h30m`, in ms. Null: it is no such text. */
function intervalOf(text: string): number | null {
  const [, interval = ''] = /^@every\s+((?:\d+[hms])+)$/.exec(text) ?? [];
  return durationMs(interval) || null;
}

const NAMED: Labels = {
  '@yearly': '0 0 1 1 *',
  '@annually': '0 0 1 1 *',
  '@monthly': '0 0 1 * *',
  '@weekly': '0 0 * * 0',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@hourly': '0 * * * *',
};
/** The last value of each field, counted from the last field. */
const LAST = [6, 12, 31, 23, 59, 59];

/** What Go's cron library reads and others do not: names, `?`, and `5/10` for "from 5 on, each 10th". */
function plainly(text: string): string {
  const fields = (NAMED[text] ?? text).split(/\s+/);
  return fields
    .map((field, i) =>
      field.replaceAll('?', '*').replace(/(^|,)(\d+)\/(\d+)/g, `$1$2-${LAST[fields.length - 1 - i] ?? 59}/$3`),
    )
    .join(' ');
}
