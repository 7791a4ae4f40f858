import { sha256 } from '../../model/hash.ts';
import type { LogEntry, TaskDetail, TaskUsage } from '../../model/service/inspection.ts';

/** Invented logs and resource usage of simulated tasks. The same task and time always give the same output. */

/** A running task logs one request in this interval. */
export const LOG_INTERVAL_MS = 2_000;
const PATHS = ['/', '/healthz', '/api/products', '/api/cart', '/api/orders', '/assets/app.css'];
const TABLES = ['products', 'carts', 'orders'];

const numberFor = (seed: string, below: number): number => Number.parseInt(sha256(seed).slice(0, 8), 16) % below;

/** The last `tail` entries after `since`, up to `now`. */
export function simulatedLog(task: TaskDetail, since: number, now: number, tail: number): readonly LogEntry[] {
  const start = task.changedAt;
  const entry = (at: number, text: string): LogEntry => ({
    at,
    stream: /^(FATAL|WARN)/.test(text) ? 'stderr' : 'stdout',
    text,
  });
  const opening = [`INFO starting ${task.name} (simulated log)`, ...linesAfterStart(task)];
  const count = task.state === 'running' ? Math.floor((now - start) / LOG_INTERVAL_MS) : 0;
  const requests = Array.from({ length: Math.max(0, Math.min(count, tail)) }, (_, back) => {
    const index = count - back;
    const lineFor = isDatabase(task) ? queryLine : requestLine;
    return entry(start + index * LOG_INTERVAL_MS, lineFor(`${task.id} ${index}`));
  }).reverse();
  const entries = [...opening.map((text) => entry(start, text)), ...requests].filter(({ at }) => at > since);
  return entries.slice(Math.max(0, entries.length - tail));
}

const isDatabase = ({ image }: TaskDetail): boolean => /(^|\/)(postgres|mysql|mariadb)(:|$)/.test(image);

function requestLine(seed: string): string {
  const request = `GET ${PATHS[numberFor(seed, PATHS.length)]}`;
  return numberFor(seed, 23) === 0
    ? `WARN ${request} 200 1204ms slow query`
    : `INFO ${request} 200 ${2 + numberFor(seed, 47)}ms`;
}

const queryLine = (seed: string): string =>
  `INFO ${2 + numberFor(seed, 17)}ms SELECT * FROM ${TABLES[numberFor(seed, TABLES.length)]} WHERE id = $1`;

function linesAfterStart(task: TaskDetail): readonly string[] {
  const { oomKilled, unhealthy, exitCode } = task;
  if (oomKilled) return ['INFO loading the catalog into memory', 'WARN heap usage is at 251 MiB'];
  if (unhealthy) return ['INFO listening on port 8080', 'WARN GET /healthz 503 1ms'];
  if (exitCode !== 1) return [isDatabase(task) ? 'INFO ready to accept connections' : 'INFO listening on port 8080'];
  return ['INFO connecting to db:5432', 'FATAL: password authentication failed for user "shop"'];
}

export function simulatedUsage({ id, name }: TaskDetail, now: number): TaskUsage {
  const sample = `${id} ${Math.floor(now / LOG_INTERVAL_MS)}`;
  const service = name.split('.')[0] ?? '';
  return {
    cpuPercent: (numberFor(service, 120) + numberFor(sample, 40)) / 10,
    memoryBytes: (24 + numberFor(service, 160) + numberFor(sample, 8)) * 2 ** 20,
  };
}
