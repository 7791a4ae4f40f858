import type { Duplex } from 'node:stream';
import type { TimedCaller } from '../../base/caller.ts';
import { CliError } from '../../base/exit.ts';
import type { Result } from '../../base/result.ts';
import { createEngine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { describeProblem, detailOf, type Problem } from '../../model/problem.ts';

/** Time limit for one request, including a new ssh login. */
const REQUEST_TIMEOUT_MS = 20_000;

/** The ID of the exec instance to which this request attaches, if any. A detached exec does not upgrade its connection. */
export function attachedExecOf(head: Buffer): readonly string[] {
  const request = /^POST \S*\/exec\/(\w+)\/start\b.*\r\nUpgrade: tcp\r\n/s;
  return request.exec(head.toString('latin1'))?.slice(1) ?? [];
}

/**
 * Rejects unless the engine reports that the command exited with 0. The docker client reads only the exit code, which is 0 while the
 * command is still running.
 */
export async function verifyExecExited(
  id: string,
  { name, dial }: { readonly name: string; readonly dial: (signal: AbortSignal) => Promise<Result<Duplex, Problem>> },
  { clock, signal }: TimedCaller,
): Promise<void> {
  const engine = createEngine({
    clock,
    poolSize: 1,
    limitMs: REQUEST_TIMEOUT_MS,
    async connect(inner) {
      const stream = await dial(inner);
      if (stream.ok) return stream.value;
      throw new Error(detailOf(stream.problem));
    },
  });
  const inspect = () =>
    engine.call<{ Running: boolean; ExitCode: number | null }>({ method: 'GET', path: `/exec/${id}/json` }, signal);
  const state = await tryEngineCall(name, signal, inspect).finally(engine.close);
  if (!state.ok) throw new CliError(`Cannot verify that the command finished: ${describeProblem(state.problem)}.`);
  const { Running, ExitCode } = state.value;
  if (Running || ExitCode !== 0)
    throw new CliError(
      `The stream from ${name} closed before the command exited. The output is incomplete, and the command may still be running there.`,
    );
}
