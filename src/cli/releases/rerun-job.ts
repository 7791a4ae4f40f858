import { CliError, EXIT } from '../../base/exit.ts';
import { runProgram } from '../../base/run-program.ts';
import { createRenderer } from '../../compose/render.ts';
import { createSopsDecryptor } from '../../compose/sops.ts';
import { withoutClient } from '../../compose/without-client.ts';
import { releaseFileOf } from '../../controller/store/release-files.ts';
import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { composeKeyOf } from '../../model/compose-key.ts';
import { describeImage } from '../../model/image-names.ts';
import type { JobRunStatus } from '../../model/jobs/job-runs.ts';
import type { Paths } from '../../model/paths.ts';
import { rerunSubjectOf } from '../../model/retry.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import { explainOlderController } from '../../report/older-controller.ts';
import { printable } from '../../report/printable.ts';
import type { StackStatus } from '../../report/releases.ts';
import { activeRestoreOf } from '../../report/service-backup.ts';
import { timeOfDay } from '../../report/time.ts';
import { readSpecDirectory, specsNamed } from '../../spec-files/spec-files.ts';
import { print, printStderr } from '../command.ts';
import { confirmSteps } from '../confirm-steps.ts';
import type { CliContext } from '../context.ts';
import { queueIntent } from '../intents/submit-intent.ts';
import { followStatus } from '../wait/follow-status.ts';
import { warnIfNoController } from '../wait/wait-for.ts';

/** A request that no controller has accepted by then is dropped, because the data may have changed since the confirmation. */
const ACCEPT_WITHIN_MS = 120_000;

export interface RerunOptions {
  /** The value of `--yes-i-know`. */
  readonly confirmation: string | undefined;
  readonly timeoutMs: number;
}

/** Runs a completed one-shot job again, and succeeds once the status shows that this run has completed. */
export async function rerunJob(
  { cluster, job, status }: { readonly cluster: string; readonly job: string; readonly status: ClusterStatus },
  { confirmation, timeoutMs }: RerunOptions,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const older = await explainOlderController('0.9', cluster, paths.status);
  if (older !== null) throw new CliError(`Running a completed job again needs skep 0.9. ${older} Nothing was done.`);
  const service = status.services?.find(({ name }) => name === job);
  const stack = status.stacks?.find(({ name }) => name === service?.stack);
  const run = stack?.jobs?.find(({ name }) => name === job);
  const refusal = stack && run ? refusalOf(cluster, stack, status) : 'skep has not deployed it';
  if (refusal !== null || !stack || !run) throw new CliError(printable(`Cannot run ${job} again: ${refusal}.`));
  const command = await describeCommand(cluster, stack.name, run, paths, context);
  const steps = [
    `Run the job ${job} again, with the image ${describeImage(service?.image ?? '', status.imageLabels)} and ${command}. It may change your data`,
  ];
  await confirmSteps({ name: cluster, steps, confirmation }, context);
  const until = context.clock.now() + ACCEPT_WITHIN_MS;
  const intent = {
    kind: 'retry',
    reason: null,
    until,
    subject: rerunSubjectOf(job),
    change: stack.hash ?? '',
  } as const;
  const id = await queueIntent(cluster, intent, paths, context);
  await follow({ cluster, stack: stack.name, job, id, until, timeoutMs }, paths, context);
  print(context, printable(`${cluster}: job ${job} has run again, and completed.`));
  return EXIT.success;
}

/** Spares the operator a confirmation that the controller would refuse. */
function refusalOf(cluster: string, { name, state, rollback }: StackStatus, status: ClusterStatus): string | null {
  const isInStack = (service: string) => status.services?.some((each) => each.name === service && each.stack === name);
  const restored = status.backups?.find(
    (backup) => isInStack(backup.service) && (backup.state === 'AwaitingRestore' || activeRestoreOf(backup, status)),
  );
  if (status.phase === 'Paused') return `${cluster} is paused. First run ${SKEP.resume(cluster)}`;
  if (rollback) return `stack ${name} is rolled back, so the job belongs to another version than its services`;
  if (restored) return `${restored.service} is being restored, or waits for a restore`;
  return state === 'Deploying' ? `stack ${name} is being deployed` : null;
}

/** Quotes the files instead of the running service, whose command has the values of variables, such as passwords. */
async function describeCommand(
  cluster: string,
  stack: string,
  job: JobRunStatus,
  { specs, state }: Paths,
  { env, signal }: CliContext,
): Promise<string> {
  const [located] = specsNamed(await readSpecDirectory(specs), cluster);
  const entry = located?.document.spec?.spec.stacks?.find(({ name }) => name === stack);
  const renderer = createRenderer(specs, withoutClient(runProgram), createSopsDecryptor(runProgram, env));
  const rendered =
    located &&
    entry &&
    (await renderer.render(stack, entry, located.file.path, signal, releaseFileOf({ specs, state }, cluster, stack)));
  if (
    !rendered?.ok ||
    !rendered.value.desired.services.some(({ name, hash }) => name === job.name && hash === job.hash)
  )
    return 'its deployed command, which the files on this computer do not have';
  const written = rendered.value.written?.[composeKeyOf(job.name, stack)] ?? [];
  const words = ['entrypoint', 'command'].flatMap((key) => written.findLast((fields) => fields[key])?.[key] ?? []);
  return words.length > 0 ? `the command: ${words.join(' ')}` : "that image's own command";
}

interface Request {
  readonly cluster: string;
  readonly stack: string;
  readonly job: string;
  readonly id: string;
  readonly until: number;
  readonly timeoutMs: number;
}

/** Resolves when the run has completed. */
async function follow(request: Request, paths: Paths, context: CliContext): Promise<void> {
  const { cluster, job, id, until, timeoutMs } = request;
  const { clock } = context;
  const failure = (message: string) => new CliError(printable(message));
  let lastProgress = '';
  const onNoController = () => warnIfNoController(paths.status, context);
  const { end } = await followStatus(
    { cluster, statusDir: paths.status, timeoutMs, onNoController },
    context,
    (file) => {
      const stack = file?.status.stacks?.find(({ name }) => name === request.stack);
      const rerun = stack?.jobs?.find(({ name }) => name === job)?.rerun;
      if (!stack || rerun?.id !== id) {
        if (lastProgress !== '') throw failure(`The result of ${job} is unknown: see ${SKEP.status(cluster)}`);
        if (clock.now() <= until) return undefined;
        throw failure(`No controller was seen to accept the request for ${job}, and it has now expired.`);
      }
      if (rerun.state === 'Completed') return true;
      if (rerun.state === 'Refused') throw failure(`${job} was not run: ${rerun.because}.`);
      if (rerun.state === 'Failed') throw failure(`${job} failed: ${rerun.because}. See ${SKEP.explain(cluster, job)}`);
      if (stack.state === 'Held' || stack.state === 'Failed')
        throw failure(
          `${job} is still ${rerun.state.toLowerCase()}, and ${stack.name} is ${stack.state}: ${stack.because}`,
        );
      if (stack.because !== lastProgress)
        printStderr(context, `${timeOfDay(clock.now())} ${printable(`${stack.name}  ${stack.because}`)}`);
      lastProgress = stack.because;
      return undefined;
    },
  );
  if (end === 'done') return;
  const waited = end === 'interrupted' ? 'yet' : `after ${describeDuration(timeoutMs)}`;
  throw failure(`${job} has not completed ${waited}. The request remains. To follow it: ${SKEP.status(cluster)}`);
}
