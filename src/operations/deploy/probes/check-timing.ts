import type { StackFile } from '../../../compose/stack-file.ts';
import { isDeclaredDatabase } from '../../../compose/translate/update-order.ts';
import { isReplicatingImage } from '../../../model/data/database-image.ts';
import { splitImage } from '../../../model/image-reference.ts';
import type { StartProbe } from '../../../model/start-probes.ts';
import { LABEL } from '../../../model/swarm/labels.ts';

/** When Docker probes a starting task, and the timing that skep supplies. Pure. */

/** Named as in a Compose file, with durations in ms. */
export interface CheckTiming {
  readonly test?: readonly string[] | undefined;
  readonly interval?: number | undefined;
  readonly start_period?: number | undefined;
  readonly start_interval?: number | undefined;
}

/** Docker's defaults. */
const INTERVAL_MS = 30_000;
export const START_INTERVAL_MS = 5_000;

/**
 * Docker pauses for the start interval between two probes. A check that starts an interpreter competes with the application
 * for the CPU, so it gets a longer pause, and a long start period gets no more probes than one of 30 s.
 */
const LIGHT_CHECK = { intervalMs: 250, maxProbes: 120 };
const OTHER_CHECK = { intervalMs: 1_000, maxProbes: 30 };
const LIGHT_COMMAND = /^\s*(\S*\/)?(busybox\s+)?(curl|wget|nc|test|\[|cat|grep|true|exit)(\s|$)/;

const commandsOf = (test: readonly string[]): readonly string[] =>
  test
    .slice(1)
    .join(' ')
    .split(/&&|\|\|?|;/);

const isLight = (test: readonly string[]): boolean => commandsOf(test).every((command) => LIGHT_COMMAND.test(command));

const PROCESS_COMMAND =
  /^\s*(\S*sh -c\s+)?(\S*\/)?(true|exit|echo|pgrep|pidof|ps|kill\s+-0|(nginx|php-fpm\S*)\s+-t|\S+\s+--version)(\s|$)/;

/** Whether the check passes as soon as the process exists, whether or not that listens. */
export const checksOnlyProcess = ({ test = [] }: CheckTiming): boolean =>
  commandsOf(test).every(
    (command, index) =>
      !command.includes('/dev/tcp/') && (PROCESS_COMMAND.test(command) || (index > 0 && /^\s*grep\s/.test(command))),
  );

/**
 * The values that the check lacks. The start period is one interval: no failure counted before then anyway, so a task has no
 * less time to start, and at most one interval more.
 */
export function suppliedProbeOf(check: CheckTiming): StartProbe | undefined {
  const { test = [], interval = INTERVAL_MS, start_period: periodMs = interval } = check;
  const limits = isLight(test) ? LIGHT_CHECK : OTHER_CHECK;
  const intervalMs = Math.max(limits.intervalMs, Math.ceil(periodMs / limits.maxProbes));
  const period = check.start_period === undefined ? { periodMs } : undefined;
  if (check.start_interval !== undefined) return period;
  if (periodMs === 0 || intervalMs >= firstProbeMsOf(check)) return undefined;
  return { intervalMs: Math.min(intervalMs, START_INTERVAL_MS), ...period };
}

/** How long after a task's start Docker first probes it. */
export const firstProbeMsOf = ({
  interval = INTERVAL_MS,
  start_period: period,
  start_interval: start,
}: CheckTiming): number => (period ? start || START_INTERVAL_MS : interval);

const OTHER_STORE_IMAGE =
  /(^|\/)(memcached|dragonfly|(eclipse-)?mosquitto|emqx|activemq[\w-]*|pulsar|couchdb|couchbase|influxdb|neo4j|arangodb|percona[\w-]*|mysql-server|mssql\/server|timescaledb-ha)$/;
/** Recognizes a store whose image was built or renamed. */
const STORE_CLIENT =
  /\b(pg_isready|psql|mysql(admin)?|mariadb|innodb_initialized|mongo(sh)?|(redis|valkey|keydb)-cli|rabbitmq(ctl)?|sqlcmd|cqlsh)\b/;

/** A database, cache or broker. An early probe can pass on the temporary server that initializes its data. */
export function isDataStore(key: string, file: StackFile, { test = [] }: CheckTiming): boolean {
  const service = file.services[key] ?? {};
  const { image = '' } = service;
  // An application with SQLite has a database's backup method, but no temporary server.
  const { [LABEL.backup]: backup, ...labels } = service.deploy?.labels ?? {};
  return (
    isDeclaredDatabase(backup === 'freeze' || backup === 'stop' ? { ...service, deploy: { labels } } : service, file) ||
    isReplicatingImage(image) ||
    OTHER_STORE_IMAGE.test(splitImage(image).name) ||
    STORE_CLIENT.test(test.join(' '))
  );
}
