import { CliError, EXIT } from '../../base/exit.ts';
import { describeProblem } from '../../model/problem.ts';
import { findLogs, type LogsSelector, type ReplicaLogs } from '../../operations/containers/find-logs.ts';
import type { OpenCluster } from '../../operations/containers/open-cluster.ts';
import { serviceOf, type TaskContainer } from '../../operations/containers/task-containers.ts';
import { printable } from '../../report/printable.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { runDockerOnNode } from './docker-on-node.ts';
import { type Following, followNewTasks } from './follow-new-tasks.ts';
import { createLogTail } from './log-tail.ts';
import { describeLogGap, describeMissingLogs } from './missing-logs.ts';

export interface LogsRequest extends Omit<LogsSelector, 'withHistory'> {
  readonly follow: boolean;
  readonly since?: string | undefined;
  readonly until?: string | undefined;
  readonly tail?: string | undefined;
  /** The options of `docker logs`, including the four above. */
  readonly options: readonly string[];
  readStatus: Following['readStatus'];
}

/**
 * Prints the logs of all matching replicas. With a time range, each replica's containers form one stream. The exit code
 * is 0 only if no current task is missing, and no log is truncated.
 */
export async function showLogs(request: LogsRequest, connection: OpenCluster, context: CliContext): Promise<number> {
  const { follow, since, until, tail = '', options } = request;
  const withHistory = !request.previous && (since ?? until) !== undefined;
  const found = await findLogs({ ...request, withHistory }, connection, context);
  const { replicas, unreachable, unsearched } = found;
  for (const problem of [...unreachable, ...unsearched])
    printStderr(context, printable(`The logs of ${request.task} may be incomplete: ${describeProblem(problem)}`));
  const isSearchComplete = withHistory && request.node === undefined && unreachable.length + unsearched.length === 0;
  const missing = isSearchComplete && describeMissingLogs(request.task, replicas, since, context.clock.now());
  // The time between two runs of a job is no gap.
  const isJob = connection.file.status.services?.some(({ name, job }) => job && name === serviceOf(request));
  const gap = isSearchComplete && !isJob && describeLogGap(request.task, replicas, request, context.clock.now());
  for (const warning of [missing, gap]) if (warning) printStderr(context, printable(warning));
  const width = Math.max(
    ...replicas.flatMap(({ task, earlier }) => [task, ...earlier]).map((task) => labelOf(task).length),
  );
  const prefixOf = (task: TaskContainer) => (replicas.length > 1 ? `${labelOf(task).padEnd(width)} | ` : undefined);
  const optionsWithout = (...names: readonly string[]) =>
    options.filter((option) => !names.includes(option.split('=')[0] ?? ''));

  /** @param collector receives the lines, without a prefix, instead of the terminal */
  async function read(task: TaskContainer, flags: readonly string[], collector?: CliContext): Promise<number> {
    if (context.stdout.closed.aborted) return EXIT.success;
    const prefix = prefixOf(task);
    const args = ['logs', ...flags, task.container];
    const client = runDockerOnNode(connection, task.machine, args, collector ?? context, collector ? '' : prefix);
    const code = await client.catch((error: unknown) => {
      if (!(error instanceof CliError) || context.signal.aborted || prefix === undefined) throw error;
      // The other replicas are still shown.
      printStderr(context, printable(`${prefix}${error.message}`));
      return error.exitCode;
    });
    return context.stdout.closed.aborted ? EXIT.success : code;
  }

  async function showReplica({ task, earlier }: ReplicaLogs): Promise<readonly number[]> {
    // A task that outlived a failed start-first update is not the newest. Only the last container can be followed.
    const containers = follow ? [...earlier, task] : [...earlier, task].sort((a, b) => a.created - b.created);
    // Docker applies --tail to one container, and before --until.
    if (!withHistory || !/^\d+$/.test(tail) || (earlier.length === 0 && until === undefined))
      return runSequentially(containers, (each) => read(each, each === task ? options : optionsWithout('--follow')));
    const lines = createLogTail(Number(tail), context);
    const flags = [
      '--timestamps',
      ...optionsWithout('--follow', '--timestamps', ...(until === undefined ? [] : ['--tail'])),
    ];
    const codes = await runSequentially(containers, (each) => read(each, flags, lines.collectorFor(each)));
    // The client that follows the last container prints its share of the lines.
    for (const { container, stream, time, text } of lines.last())
      if (!follow || container !== task)
        context[stream].write(
          `${prefixOf(container) ?? ''}${options.includes('--timestamps') ? `${time} ` : ''}${text}\n`,
        );
    return follow ? [...codes, await read(task, options)] : codes;
  }

  async function followAll(): Promise<readonly (number | readonly number[])[]> {
    const clients = replicas.map(showReplica);
    const isOneTask = request.previous || request.task.split('.').length > 2;
    if (isJob || isOneTask || until !== undefined) return awaitAll(clients);
    const following: Following = {
      selector: { task: request.task, node: request.node },
      known: found.containers,
      clients,
      follow: (task) => read(task, optionsWithout('--tail')),
      readStatus: request.readStatus,
    };
    return followNewTasks(following, connection, context);
  }

  const codes = follow ? await followAll() : await runSequentially(replicas, showReplica);
  return codes.flat().find((code) => code !== EXIT.success) ?? (unreachable.length > 0 ? EXIT.failure : EXIT.success);
}

/** The form that `docker service logs` uses: `shop_web.2.` and 12 characters of the task ID, then the node. */
const labelOf = ({ container, machine }: TaskContainer): string =>
  `${container.replace(/(\.[^.]{12})[^.]*$/, '$1')}@${machine}`;

/** Like `Promise.all`, but waits until every client has stopped before it rejects. */
async function awaitAll<R>(running: readonly Promise<R>[]): Promise<readonly R[]> {
  await Promise.allSettled(running);
  return Promise.all(running);
}

async function runSequentially<T, R>(items: readonly T[], run: (item: T) => Promise<R>): Promise<readonly R[]> {
  const results: R[] = [];
  for (const item of items) results.push(await run(item));
  return results;
}
