import { CliError, EXIT } from '../../base/exit.ts';
import { describeProblem } from '../../model/problem.ts';
import type { ServiceAccess } from '../../operations/services/access.ts';
import { followLogs } from '../../operations/services/follow-logs.ts';
import { type LogLine, MAX_LOG_LINES, readLogs } from '../../operations/services/logs.ts';
import { print } from '../command.ts';
import type { CliContext } from '../context.ts';

/** `skep logs` for a simulated cluster, which has no engine for the docker client to connect to. */
export async function showSimulatedLogs(
  access: ServiceAccess,
  service: string,
  flags: { readonly tail?: string; readonly follow?: true; readonly timestamps?: true },
  context: CliContext,
): Promise<number> {
  const request = { tail: /^\d+$/.test(flags.tail ?? '') ? Number(flags.tail) : MAX_LOG_LINES };
  const format = ({ task, node, at, text }: LogLine): string =>
    `${task}@${node} | ${flags.timestamps ? `${new Date(at).toISOString()} ` : ''}${text}`;
  const show = (lines: readonly LogLine[]): void => print(context, lines.map(format));
  const signal = AbortSignal.any([context.signal, context.stdout.closed]);
  const read = flags.follow
    ? await followLogs(access, service, request, show, signal).catch((error: unknown) => {
        if (!context.stdout.closed.aborted) throw error;
        return null;
      })
    : await readLogs(access, service, request, signal);
  if (read?.ok === false) throw new CliError(`Cannot read the logs of ${service}: ${describeProblem(read.problem)}.`);
  if (read) show(read.value);
  return EXIT.success;
}
