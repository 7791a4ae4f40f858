import { EXIT } from '../../base/exit.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { OpenCluster } from '../../operations/containers/open-cluster.ts';
import {
  listContainers,
  serviceOf,
  type TaskContainer,
  type TaskSelector,
} from '../../operations/containers/task-containers.ts';
import { printable } from '../../report/printable.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { interruptionError } from '../swarm/run-docker.ts';

/** Each search asks every node. A container is read from its first line, so a later search loses nothing. */
export const SEARCH_INTERVAL_MS = 2_000;
/** Each read of the status may ask a manager. */
const STATUS_INTERVAL_MS = 30_000;
/** The status has no restart policy, so only time shows that a failed task gets no successor. Docker's default delay is 5 s. */
const MAX_RESTART_WAIT_MS = 60_000;

export interface Following {
  readonly selector: TaskSelector;
  /** The containers that existed when the command started. */
  readonly known: readonly TaskContainer[];
  /** The docker clients that follow the current tasks, with their exit codes. */
  readonly clients: readonly Promise<readonly number[]>[];
  follow(task: TaskContainer): Promise<number>;
  /** Null if the status cannot be read. */
  readStatus(): Promise<StatusFile | null>;
}

/**
 * Follows each task that starts later too, as in a release, and returns the exit codes of all clients. Stops searching
 * once a client fails, or no task runs and none is expected.
 */
export async function followNewTasks(
  { selector, known, clients, follow, readStatus }: Following,
  connection: OpenCluster,
  context: CliContext,
): Promise<readonly number[]> {
  const { clock } = context;
  const seen = new Set(known.map(({ container }) => container));
  const newest = Math.max(...known.map(({ created }) => created));
  const all: Promise<readonly number[]>[] = [];
  const open = new Set<Promise<unknown>>();
  const failure = new AbortController();
  const signal = AbortSignal.any([context.signal, context.stdout.closed, failure.signal]);
  function track(client: Promise<readonly number[]>): void {
    all.push(client);
    open.add(client);
    void client
      .catch(() => [EXIT.failure])
      .then((codes) => {
        open.delete(client);
        if (codes.some((code) => code !== EXIT.success)) failure.abort();
      });
  }
  const report = (text: string): void => printStderr(context, printable(text));

  async function search(): Promise<void> {
    let { file } = connection;
    let readAt = clock.monotonic();
    for (let idleSearches = 0; ;) {
      await clock.sleep(SEARCH_INTERVAL_MS, signal);
      if (open.size === 0 || clock.monotonic() - readAt >= STATUS_INTERVAL_MS) {
        file = (await readStatus()) ?? file;
        readAt = clock.monotonic();
      }
      const wasIdle = open.size === 0;
      const containers = await listStarted(selector, { ...connection, file }, { ...context, signal });
      // A node that was unreachable at first has old containers too.
      const added = containers.filter(
        ({ container, state, created }) => !seen.has(container) && (state === 'running' || created >= newest),
      );
      for (const task of added) {
        seen.add(task.container);
        report(`Following the new task ${task.container} on ${task.machine}.`);
        track(follow(task).then((code) => [code]));
      }
      idleSearches = wasIdle && added.length === 0 ? idleSearches + 1 : 0;
      if (idleSearches === 0) continue;
      const isRunning = containers.some(({ state }) => state === 'running');
      // Docker closes the log of a container shortly before it lists that container as exited.
      if (isRunning && idleSearches === 1) continue;
      const idleMs = idleSearches * SEARCH_INTERVAL_MS;
      const end = isRunning ? 'still runs, but Docker has closed its log' : whyNoTaskStarts(selector, file, idleMs);
      if (end !== null) return report(`${selector.task} ${end}.`);
      if (idleSearches === 1) report(`No task of ${selector.task} is running. Waiting for a new one.`);
    }
  }

  clients.forEach(track);
  const error = await search().catch((cause: unknown) => (signal.aborted ? undefined : cause));
  await Promise.allSettled(all);
  const codes = (await Promise.all(all)).flat();
  if (context.signal.aborted) throw interruptionError(context.signal.reason);
  if (error !== undefined) throw error;
  return codes;
}

/** Oldest first. Skips a node that does not respond, because the next search asks it again. */
async function listStarted(selector: TaskSelector, connection: OpenCluster, context: CliContext) {
  const nodes = connection.file.status.nodes.filter(
    ({ name, state }) => state !== 'down' && name === (selector.node ?? name),
  );
  const lists = await Promise.all(nodes.map((node) => listContainers(selector, node, connection, context)));
  return lists
    .flatMap((list) => (list.ok ? list.value : []))
    .filter(({ state }) => state !== 'other')
    .sort((a, b) => a.created - b.created);
}

/** Completes a sentence about the service. Null if it should have a task, or if the status does not show that. */
function whyNoTaskStarts(selector: TaskSelector, { status }: StatusFile, idleMs: number): string | null {
  const { services, stacks = [] } = status;
  if (!services) return null;
  const service = services.find(({ name }) => name === serviceOf(selector));
  if (!service) return 'was removed';
  // The status does not count a replica that has finished.
  if (service.job || service.declared === 0) return 'has finished, or has no replicas';
  const isDeploying = stacks.some(({ name, state }) => name === service.stack && state === 'Deploying');
  const hasFailed = service.cause !== undefined && service.running === 0 && service.update !== 'updating';
  return hasFailed && !isDeploying && idleMs >= MAX_RESTART_WAIT_MS
    ? 'has failed, and no new task has started for a minute'
    : null;
}
