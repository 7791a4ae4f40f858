import { CliError, EXIT } from '../../base/exit.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import type { Paths } from '../../model/paths.ts';
import { clusterOf, type ServiceAccess } from '../../operations/services/access.ts';
import type { ServiceDetails } from '../../operations/services/details.ts';
import { readFailureOutput } from '../../operations/services/logs.ts';
import {
  awaitRestart,
  type RestartProgress,
  startRestart,
  TEMPORARY_SETTINGS_REMAIN,
} from '../../operations/services/restart.ts';
import { paintFor, widthOf } from '../../report/paint.ts';
import { printable } from '../../report/printable.ts';
import { nameList, plural } from '../../report/words.ts';
import { print, printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { explainFailure } from './explain-service.ts';

/** Restarts a service, and succeeds only after it has observed all new tasks running. */
export async function runRestart(
  access: ServiceAccess,
  details: ServiceDetails,
  timeoutMs: number,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const { signal, stdout, env, clock } = context;
  const service = details.name;
  const started = await startRestart(access, service, signal);
  if (!started.ok) throw new CliError(`Cannot restart ${service}: ${started.problem}.`);
  const { dataNodes, mustStopFirst, hasTemporarySettings } = started.value;
  const order = mustStopFirst ? ' and stops first' : '';
  const data = dataNodes.length > 0 ? ` It has local data, so it stays on ${nameList(dataNodes)}${order}.` : '';
  printStderr(context, printable(`Restarting ${service}.${data}`));
  const onProgress = ({ restarted, total }: RestartProgress): void => {
    if (restarted > 0) printStderr(context, `${restarted} of ${plural(total, 'new task')} running`);
  };
  const remainder = hasTemporarySettings ? ` ${TEMPORARY_SETTINGS_REMAIN}.` : '';
  const follow = `Docker continues the restart.${remainder} To see its tasks: ${SKEP.ps(clusterOf(access), service)}`;
  const outcome = await awaitRestart(access, started.value, { timeoutMs, onProgress }, signal).catch((error) => {
    throw signal.aborted ? new CliError(`Interrupted. ${follow}`) : error;
  });
  if (outcome.kind === 'unknown')
    throw new CliError(
      `${service} has not restarted after ${describeDuration(timeoutMs)}: ${outcome.message}. ${follow}`,
    );
  if (outcome.kind === 'restarted') {
    const nodes = [...new Set(outcome.tasks.flatMap(({ node }) => node ?? []))].sort();
    print(context, printable(`Restarted ${service}: ${plural(outcome.tasks.length, 'task')} on ${nameList(nodes)}.`));
    if (!outcome.isCleanedUp) printStderr(context, remainder.trim());
    return EXIT.success;
  }
  const { message, cause, task } = outcome;
  printStderr(context, printable(`The restart of ${service} failed: ${message}.${remainder}`));
  if (cause && task) {
    const layout = { now: clock.now(), width: widthOf(stdout, env), paint: paintFor(stdout, env) };
    const { redactOutput } = await import('./redact-output.ts');
    const raw = await readFailureOutput(access, task, signal);
    const output = await redactOutput(raw, { cluster: clusterOf(access), service: details, paths }, context);
    print(context, explainFailure(cause, task, output, layout));
  }
  return EXIT.failure;
}
