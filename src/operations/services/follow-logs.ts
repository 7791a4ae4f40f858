import { setMaxListeners } from 'node:events';
import { type AsyncResult, describeProblem } from '../../model/problem.ts';
import { hasExited, type LogEntry, type ServiceInspection, type TaskDetail } from '../../model/service/inspection.ts';
import { clusterOf, type ServiceAccess } from './access.ts';
import { containerOf } from './inspect.ts';
import {
  hasLog,
  type LogLine,
  type LogRequest,
  loggedTasksOf,
  MAX_LOGGED_TASKS,
  matchesFilter,
  OVERLAP_LINES,
  readTails,
  toLogLine,
} from './logs.ts';

/** How often the service is inspected for new tasks. A stream that was cut is reopened then. */
const POLL_MS = 2_000;
/** What one follower reads between two polls, shared equally by the running tasks. Nobody reads more, and the controller has other work. */
const MAX_LINES_PER_POLL = 2_000;
const MAX_CHARACTERS_PER_POLL = 512 * 1_024;

interface FollowedTask {
  /** The time of the last line that was read, and the number of lines with that time. */
  cursor: { at: number; count: number };
  state: 'idle' | 'open' | 'finished';
  /** The last note, so that it is not repeated at each poll. */
  note?: string | undefined;
}

/**
 * Passes the last lines to `onLines`, then new lines of all replicas, including tasks that start later. Reads on only
 * when `onLines` resolves, so nothing is buffered for a slow reader. A task that floods its log is skipped ahead, with a
 * note. Runs until `signal` aborts, and then rejects. Resolves only if the service is or becomes unavailable.
 */
export async function followLogs(
  access: ServiceAccess,
  service: string,
  request: LogRequest,
  onLines: (lines: readonly LogLine[]) => Promise<void> | void,
  outer: AbortSignal,
): AsyncResult<never> {
  const { services, clock } = access;
  const cluster = clusterOf(access);
  const stop = new AbortController();
  const signal = AbortSignal.any([outer, stop.signal]);
  setMaxListeners(0, signal); // one for each stream
  const followed = new Map<string, FollowedTask>();
  const streams = new Set<Promise<void>>();
  /** By task ID: the lines and characters that may still be read before the next poll. */
  const budgets = new Map<string, { lines: number; characters: number }>();

  /** Serializes the calls of `onLines`. */
  let delivery: Promise<void> = Promise.resolve();
  function deliver(lines: readonly LogLine[]): Promise<void> {
    if (lines.length > 0) delivery = delivery.then(() => (signal.aborted ? undefined : onLines(lines)));
    // A reader that has gone away may never resolve.
    return new Promise((resolve, reject) => {
      const onAbort = (): void => reject(signal.reason);
      if (signal.aborted) onAbort();
      signal.addEventListener('abort', onAbort, { once: true });
      delivery.then(resolve, reject).finally(() => signal.removeEventListener('abort', onAbort));
    });
  }

  async function addNote(task: TaskDetail, progress: FollowedTask, text: string): Promise<void> {
    if (progress.note !== text) await deliver([toLogLine(task, { at: clock.now(), stream: 'skep', text })]);
    progress.note = text;
  }

  async function stream(task: TaskDetail, inspection: ServiceInspection, progress: FollowedTask): Promise<void> {
    const container = containerOf(task, inspection);
    if (!container) return addNote(task, progress, 'cannot read this log: the node is down');
    const flood = new AbortController();
    const { at: lastAt, count: lastCount } = progress.cursor;
    let repeated = 0;
    let overlap = 0;
    let hasGap = progress.note !== FLOOD_NOTE;
    async function receive(entries: readonly LogEntry[]): Promise<void> {
      const fresh = entries.filter(({ at }) => at > lastAt || (at === lastAt && ++repeated > lastCount));
      // If a full overlap has no line that was read before, there were more lines in between.
      hasGap &&= fresh.length === entries.length;
      overlap += entries.length;
      if (hasGap && overlap >= OVERLAP_LINES && (entries[0]?.at ?? 0) < openedAt) {
        hasGap = false;
        await addNote(task, progress, 'earlier lines may have been skipped');
      }
      if (entries.length > 0 && progress.note !== FLOOD_NOTE) progress.note = undefined;
      const budget = budgets.get(task.id) ?? { lines: 0, characters: 0 };
      const accepted = fresh.filter(({ text }) => {
        budget.lines -= 1;
        budget.characters -= text.length;
        return budget.lines >= 0 && budget.characters >= 0;
      });
      for (const entry of accepted) advance(progress, entry);
      await deliver(accepted.map((entry) => toLogLine(task, entry)).filter((l) => matchesFilter(l, request.filter)));
      if (accepted.length < fresh.length) flood.abort();
    }
    const openedAt = clock.now();
    progress.state = 'open';
    const query = { tail: OVERLAP_LINES, follow: true };
    const read = await services
      .logs(cluster, container, query, receive, AbortSignal.any([signal, flood.signal]))
      .catch((error: unknown) => {
        if (!flood.signal.aborted || signal.aborted) throw error;
        return null;
      });
    const isOver = read !== null && (read.ok ? hasExited(task) : read.problem.kind === 'gone');
    progress.state = isOver ? 'finished' : 'idle';
    if (read === null) {
      progress.note = undefined;
      await addNote(task, progress, FLOOD_NOTE);
    } else if (!read.ok) await addNote(task, progress, `cannot read this log: ${describeProblem(read.problem)}`);
  }

  function openStreams(inspection: ServiceInspection): void {
    const tasks = inspection.tasks.filter((task) => hasLog(task) && (request.taskId ?? task.id) === task.id);
    for (const id of followed.keys()) if (!tasks.some((task) => task.id === id)) followed.delete(id);
    const share = 1 / Math.min(MAX_LOGGED_TASKS, tasks.filter((task) => !hasExited(task)).length || 1);
    budgets.clear();
    for (const task of tasks) {
      budgets.set(task.id, { lines: MAX_LINES_PER_POLL * share, characters: MAX_CHARACTERS_PER_POLL * share });
      const progress = followed.get(task.id) ?? { cursor: { at: -1, count: 0 }, state: 'idle' };
      followed.set(task.id, progress);
      if (progress.state !== 'idle' || streams.size >= MAX_LOGGED_TASKS) continue;
      const running: Promise<void> = stream(task, inspection, progress)
        .catch((error: unknown) => stop.abort(error))
        .finally(() => streams.delete(running));
      streams.add(running);
    }
  }

  try {
    const first = await services.inspect(cluster, service, signal);
    if (!first.ok) return first;
    const shown = loggedTasksOf(first.value, request.taskId);
    for (const task of first.value.tasks.filter(hasLog)) {
      const isFollowed = shown.includes(task) && !hasExited(task);
      followed.set(task.id, { cursor: { at: -1, count: 0 }, state: isFollowed ? 'idle' : 'finished' });
    }
    const trackCursor = (task: TaskDetail, entry: LogEntry): void => {
      const progress = followed.get(task.id);
      if (progress) advance(progress, entry);
    };
    await deliver(await readTails(access, first.value, shown, request, signal, trackCursor));
    for (let inspection = first.value; ;) {
      openStreams(inspection);
      await clock.sleep(POLL_MS, signal);
      const next = await services.inspect(cluster, service, signal);
      if (next.ok) inspection = next.value;
      else if (next.problem.kind === 'gone') return next;
    }
  } catch (error) {
    throw stop.signal.aborted && !outer.aborted ? stop.signal.reason : error;
  } finally {
    stop.abort();
    await Promise.all(streams);
  }
}

const FLOOD_NOTE = 'this task logs faster than it can be shown: lines are skipped';

function advance(progress: FollowedTask, { at }: LogEntry): void {
  const { cursor } = progress;
  if (at >= cursor.at) progress.cursor = { at, count: at === cursor.at ? cursor.count + 1 : 1 };
}
