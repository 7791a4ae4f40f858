import { badInput, CliError, EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { unpassedCheckOf } from '../../model/sites/http-check.ts';
import { rollbackRequestOf } from '../../model/stack.ts';
import { printable } from '../../report/printable.ts';
import { describeLastHealthy, isFailing, revertAdvice, type StackStatus } from '../../report/releases.ts';
import { timeOfDay } from '../../report/time.ts';
import { commitsToRevert } from '../../spec-files/stack-commits.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { submitIntent } from '../intents/submit-intent.ts';
import { expectStatus } from '../swarm/open-cluster.ts';

/** Status files change at most a few times a second. */
const POLL_MS = 250;

interface RollbackRequest {
  readonly cluster: string;
  readonly stack: string | undefined;
  readonly timeoutMs: number;
}

/** Requests a rollback unless the stack has one, and succeeds once the status shows that it is complete. */
export async function runRollback(
  { cluster, stack: name, timeoutMs }: RollbackRequest,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { clock, signal } = context;
  const { status: before } = await expectStatus(cluster, paths);
  const chosen = chooseStack(cluster, before.stacks ?? [], name);
  if (!chosen.lastHealthy)
    throw new CliError(
      printable(
        `${chosen.name} has no earlier healthy deployment to return to. It is ${chosen.state}: ${chosen.because}`,
      ),
    );
  if (before.phase === 'Paused')
    throw new CliError(`${cluster} is paused, so skep cannot roll back. First run: ${SKEP.resume(cluster)}`);
  if (!chosen.rollback) {
    const change = rollbackRequestOf(chosen);
    await submitIntent(cluster, { kind: 'rollback', reason: null, until: null, change }, paths, context);
  }
  const deadline = clock.monotonic() + timeoutMs;
  let lastProgress = '';
  while (!signal.aborted && clock.monotonic() < deadline) {
    const file = await expectStatus(cluster, paths);
    const { status } = file;
    const stack = status.stacks?.find((other) => other.name === chosen.name);
    if (stack?.hash !== chosen.hash)
      throw new CliError(`The files of ${chosen.name} changed, which cancels the rollback.`);
    const check = stack.rollback?.isComplete ? unpassedCheckOf(status.httpChecks, [stack]) : undefined;
    if (check?.hasFailed) throw new CliError(printable(`${stack.name} was rolled back, but ${check.message}`));
    if (stack.rollback?.isComplete && !status.staleSince && !check) {
      const summary = `${cluster}: ${stack.name} runs ${describeLastHealthy(stack)}, and stays there until its files change.`;
      const commits = await commitsToRevert(paths.specs, file, stack, context);
      print(context, [summary, ...revertAdvice(status, stack, commits)].map(printable));
      return EXIT.success;
    }
    const isAbandoned = !stack.rollback && (lastProgress !== '' || stack.lastHealthy?.at !== chosen.lastHealthy.at);
    if (isAbandoned)
      throw new CliError(printable(`${stack.name} was not rolled back: ${stack.notices?.at(-1) ?? stack.because}`));
    if (stack.rollback && (stack.state === 'Held' || stack.state === 'Failed'))
      throw new CliError(printable(`${stack.name} is ${stack.state}: ${stack.because}`));
    if (stack.rollback && (check?.message ?? stack.because) !== lastProgress) {
      lastProgress = check?.message ?? stack.because;
      printStderr(context, `${timeOfDay(clock.now())} ${printable(`${stack.name}  ${lastProgress}`)}`);
    }
    await clock.sleep(POLL_MS, signal).catch(() => {});
  }
  const waited = signal.aborted ? 'yet' : `after ${describeDuration(timeoutMs)}`;
  throw new CliError(`The rollback of ${chosen.name} is not complete ${waited}. To follow it: ${SKEP.status(cluster)}`);
}

function chooseStack(cluster: string, stacks: readonly StackStatus[], name: string | undefined): StackStatus {
  const named = stacks.filter((stack) =>
    name === undefined ? stacks.length === 1 || isFailing(stack) : stack.name === name,
  );
  const [stack, ...others] = named;
  if (stack && others.length === 0) return stack;
  const known = printable(stacks.map((each) => each.name).join(', '));
  if (known === '') throw badInput(`${cluster} has no stacks`);
  throw badInput(
    name === undefined
      ? `specify one of the stacks of ${cluster}: ${known}`
      : `${cluster} has no stack ${name} (stacks: ${known})`,
  );
}
