import { CliError, EXIT } from '../../base/exit.ts';
import { describeProblem } from '../../model/problem.ts';
import { findLogs, type LogsSelector } from '../../operations/containers/find-logs.ts';
import type { OpenCluster } from '../../operations/containers/open-cluster.ts';
import type { TaskContainer } from '../../operations/containers/task-containers.ts';
import { printable } from '../../report/printable.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { runDockerOnNode } from './docker-on-node.ts';

export interface LogsRequest extends LogsSelector {
  readonly follow: boolean;
  /** The options of `docker logs`. */
  readonly options: readonly string[];
}

/** Prints the logs of all matching tasks. The exit code is 0 only if none is missing or truncated. */
export async function showLogs(request: LogsRequest, connection: OpenCluster, context: CliContext): Promise<number> {
  const { tasks, unreachable } = await findLogs(request, connection, context);
  for (const problem of unreachable)
    printStderr(context, printable(`The logs of ${request.task} may be incomplete: ${describeProblem(problem)}`));
  const width = Math.max(...tasks.map((task) => labelOf(task).length));

  async function showTask(task: TaskContainer): Promise<number> {
    const { machine, container } = task;
    const args = ['logs', ...request.options, container];
    if (tasks.length === 1) return runDockerOnNode(connection, machine, args, context);
    if (context.stdout.closed.aborted) return EXIT.success;
    const prefix = `${labelOf(task).padEnd(width)} | `;
    const code = await runDockerOnNode(connection, machine, args, context, prefix).catch((error: unknown) => {
      if (!(error instanceof CliError) || context.signal.aborted) throw error;
      // The other tasks are still shown.
      printStderr(context, printable(`${prefix}${error.message}`));
      return error.exitCode;
    });
    return context.stdout.closed.aborted ? EXIT.success : code;
  }

  const codes = request.follow ? await awaitAll(tasks.map(showTask)) : await runSequentially(tasks, showTask);
  return codes.find((code) => code !== EXIT.success) ?? (unreachable.length > 0 ? EXIT.failure : EXIT.success);
}

/** The form that `docker service logs` uses: `shop_web.2.` and 12 characters of the task ID, then the node. */
const labelOf = ({ container, machine }: TaskContainer): string =>
  `${container.replace(/(\.[^.]{12})[^.]*$/, '$1')}@${machine}`;

/** Like `Promise.all`, but waits until every client has stopped before it rejects. */
async function awaitAll(running: readonly Promise<number>[]): Promise<readonly number[]> {
  await Promise.allSettled(running);
  return Promise.all(running);
}

async function runSequentially<T>(items: readonly T[], run: (item: T) => Promise<number>): Promise<readonly number[]> {
  const codes: number[] = [];
  for (const item of items) codes.push(await run(item));
  return codes;
}
