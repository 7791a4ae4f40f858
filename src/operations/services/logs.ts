import { mapLimit } from '../../base/concurrency.ts';
import { groupedBy } from '../../base/grouped-by.ts';
import { ok } from '../../base/result.ts';
import { type AsyncResult, describeProblem } from '../../model/problem.ts';
import {
  hasExited,
  type LogEntry,
  newestFirst,
  type ServiceInspection,
  type TaskDetail,
} from '../../model/service/inspection.ts';
import { type LogHint, logHintOf } from '../../model/service/log-hints.ts';
import { printable } from '../../report/printable.ts';
import { clusterOf, type ServiceAccess } from './access.ts';
import type { ServiceDetails } from './details.ts';
import { containerOf } from './inspect.ts';

/** Logs may contain secrets. Show them only to someone who may act on the cluster, and never store them. */

export interface LogLine extends Omit<LogEntry, 'stream'> {
  /** `skep`: a note from skep, e.g. that lines were skipped or a node is unreachable. */
  readonly stream: LogEntry['stream'] | 'skep';
  /** E.g. `shop_web.2`. */
  readonly task: string;
  readonly taskId: string;
  readonly node: string | null;
}

export interface LogRequest {
  /** The number of earlier lines, at most `MAX_LOG_LINES`. */
  readonly tail: number;
  /** Only lines that contain this text, in any case. The last `MAX_LOG_LINES` lines of each task are searched. */
  readonly filter?: string | undefined;
  /** Only this task, even if it has exited. Default: the running task of each replica, or else its last one. */
  readonly taskId?: string | undefined;
}

export const MAX_LOG_LINES = 1_000;
/** The number of tasks whose logs are read or followed at once. Each needs a connection. */
export const MAX_LOGGED_TASKS = 32;
/** The earlier lines that a follower reads when it opens a stream, to cover the time since it last read that task. */
export const OVERLAP_LINES = 100;
const MAX_CONCURRENT_READS = 4;
const EXCERPT_LINES = 20;
/** The lines that are searched for the cause of a crash, which a long stack trace may follow. */
const SEARCHED_LINES = 300;

/** Colors, cursor movements, keypad modes and character sets. Sequences that carry text stay visible, escaped. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it matches ANSI escape sequences
const ANSI_SEQUENCE = /\u001b(\[[0-?]*[ -/]*[@-~]|[ -/]+[0-~]|[78=>DEMc])/g;

/** A progress bar redraws its line after each carriage return, and a terminal shows only the last version. */
const asDisplayed = (text: string): string =>
  text
    .replace(ANSI_SEQUENCE, '')
    .split('\r')
    .findLast((part) => part !== '') ?? '';

/** The text has no control characters, so it is safe for a terminal. HTML must still be escaped. */
export const toLogLine = (
  { id, name, node }: TaskDetail,
  entry: Omit<LogLine, 'task' | 'taskId' | 'node'>,
): LogLine => ({
  ...entry,
  text: printable(asDisplayed(entry.text).replaceAll('\t', '    ')),
  task: name,
  taskId: id,
  node,
});

export const matchesFilter = ({ text }: LogLine, filter = ''): boolean =>
  filter === '' || text.toLowerCase().includes(filter.toLowerCase());

/** Whether the task's container has started, and so may have a log. */
export const hasLog = ({ containerId, state, exitCode }: TaskDetail): boolean =>
  containerId !== null && (state === 'running' || state === 'starting' || exitCode !== null);

export function loggedTasksOf({ tasks }: ServiceInspection, taskId: string | undefined): readonly TaskDetail[] {
  const logged = newestFirst(tasks).filter(hasLog);
  if (taskId !== undefined) return logged.filter(({ id }) => id === taskId);
  return [...groupedBy(logged, ({ name }) => name).values()].flatMap((replica) => {
    const live = replica.filter((task) => !hasExited(task) && task.desired !== 'shutdown');
    return live.length > 0 ? live : replica.slice(0, 1);
  });
}

/** The last lines of all replicas, oldest first. A task whose log cannot be read yields a note instead. */
export async function readLogs(
  access: ServiceAccess,
  service: string,
  request: LogRequest,
  signal: AbortSignal,
): AsyncResult<readonly LogLine[]> {
  const inspected = await access.services.inspect(clusterOf(access), service, signal);
  if (!inspected.ok) return inspected;
  const tasks = loggedTasksOf(inspected.value, request.taskId);
  return ok(await readTails(access, inspected.value, tasks, request, signal));
}

/** @param onEntry sees every line that is read, including those that are not returned */
export async function readTails(
  access: ServiceAccess,
  inspection: Pick<ServiceInspection, 'nodes'>,
  tasks: readonly TaskDetail[],
  { tail, filter }: LogRequest,
  signal: AbortSignal,
  onEntry: (task: TaskDetail, entry: LogEntry) => void = () => {},
): Promise<readonly LogLine[]> {
  const limit = Math.max(0, Math.min(Math.floor(tail) || 0, MAX_LOG_LINES));
  const notes: LogLine[] = [];
  const note = (task: TaskDetail, text: string) =>
    notes.push(toLogLine(task, { at: access.clock.now(), stream: 'skep', text }));
  let lines: readonly LogLine[] = [];
  await mapLimit(tasks.slice(0, MAX_LOGGED_TASKS), MAX_CONCURRENT_READS, async (task) => {
    const container = containerOf(task, inspection);
    if (!container) return void note(task, 'cannot read this log: the node is down');
    function collect(entries: readonly LogEntry[]): void {
      for (const entry of entries) onEntry(task, entry);
      const matching = entries.map((entry) => toLogLine(task, entry)).filter((line) => matchesFilter(line, filter));
      const merged = [...lines, ...matching].sort((a, b) => a.at - b.at);
      lines = merged.slice(Math.max(0, merged.length - limit));
    }
    const query = { tail: filter ? MAX_LOG_LINES : Math.max(limit, OVERLAP_LINES), follow: false };
    const read = await access.services.logs(clusterOf(access), container, query, collect, signal);
    if (!read.ok) note(task, `cannot read this log: ${describeProblem(read.problem)}`);
  });
  const omitted = tasks[MAX_LOGGED_TASKS];
  if (omitted) note(omitted, `only ${MAX_LOGGED_TASKS} of ${tasks.length} tasks are shown`);
  return [...lines, ...notes];
}

/** What a failed task last reported. */
export interface FailureOutput {
  /** Oldest first. Empty if the task never started or logged nothing. */
  readonly lines: readonly LogLine[];
  readonly healthCheckOutput: string | null;
  /** Only for a process that exited with an error. */
  readonly hint: LogHint | null;
}

/** @param task `ServiceDetails.failingTask` */
export async function readFailureOutput(
  access: ServiceAccess,
  task: TaskDetail,
  signal: AbortSignal,
): Promise<FailureOutput> {
  const { node, containerId } = task;
  if (!hasLog(task) || node === null || containerId === null) return { lines: [], healthCheckOutput: null, hint: null };
  const container = { node, containerId };
  let lines: readonly LogLine[] = [];
  const collect = (entries: readonly LogEntry[]): void => {
    lines = [...lines, ...entries.map((entry) => toLogLine(task, entry))].slice(-SEARCHED_LINES);
  };
  const [read, state] = await Promise.all([
    access.services.logs(clusterOf(access), container, { tail: SEARCHED_LINES, follow: false }, collect, signal),
    task.unhealthy && access.services.containerState(clusterOf(access), container, signal),
  ]);
  const hasCrashed = !task.oomKilled && !task.unhealthy && task.exitCode !== 0;
  const hint = hasCrashed ? logHintOf(lines.map(({ text }) => text)) : null;
  const problem = read.ok ? [] : [`cannot read this log: ${describeProblem(read.problem)}`];
  const notes = problem.map((text) => toLogLine(task, { at: access.clock.now(), stream: 'skep', text }));
  const output = state?.ok ? state.value.healthCheckOutput : null;
  const excerpt = excerptOf(task, lines, hint);
  return { lines: [...excerpt, ...notes], healthCheckOutput: output && printable(output), hint };
}

/** The last output of the health check of a new task that is still starting, or that a rollback stopped then. */
export async function readStartingOutput(
  access: ServiceAccess,
  { tasks, stack }: Pick<ServiceDetails, 'tasks' | 'stack'>,
  signal: AbortSignal,
): Promise<string | null> {
  const task = newestFirst(tasks).find(({ state, isCurrentSpec }) =>
    isCurrentSpec ? state === 'starting' : stack?.state === 'RolledBack',
  );
  if (!task?.node || !task.containerId) return null;
  const container = { node: task.node, containerId: task.containerId };
  const state = await access.services.containerState(clusterOf(access), container, signal);
  // Every task fails some probes before it listens. If it passed later, they say nothing about the failure.
  const output = state.ok && !state.value.isHealthy && state.value.healthCheckOutput;
  return output ? printable(output) : null;
}

/** The last lines. If the hinted line is older, half of the excerpt starts there. */
function excerptOf(task: TaskDetail, lines: readonly LogLine[], hint: LogHint | null): readonly LogLine[] {
  const start = lines.findLastIndex(({ text }) => text === hint?.line);
  const first = lines[start];
  const omitted = lines.length - start - EXCERPT_LINES;
  if (!first || omitted <= 0) return lines.slice(-EXCERPT_LINES);
  const half = EXCERPT_LINES / 2;
  const note = toLogLine(task, { at: first.at, stream: 'skep', text: `lines omitted: ${omitted}` });
  return [...lines.slice(start, start + half), note, ...lines.slice(-half)];
}
