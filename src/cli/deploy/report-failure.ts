import { describeDuration } from '../../model/cluster-spec/duration.ts';
import { SKEP } from '../../model/commands.ts';
import { specHashOf } from '../../model/desired.ts';
import type { Cause } from '../../model/service/diagnosis.ts';
import type { StatusFile } from '../../model/status/status.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { concealSecretsOf } from '../../operations/deploy/private-files.ts';
import type { Redactor } from '../../operations/deploy/redaction.ts';
import { changedSecretsOf, editsLocalSpec } from '../../operations/deploy/release/publish.ts';
import { readFailureOutput, readStartingOutput } from '../../operations/services/logs.ts';
import { readOomKill, suspectTaskOf } from '../../operations/services/suspect-task.ts';
import type { WaitResult } from '../../operations/wait/evaluate-wait.ts';
import { printable } from '../../report/printable.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { withService } from '../services/with-service.ts';
import { describeOtherOptions, nextStepAfter } from './next-step.ts';
import { describeServiceResults, type ServiceResult } from './service-results.ts';

interface FailedWait {
  readonly result: Exclude<WaitResult, { kind: 'done' }>;
  readonly file: StatusFile | null;
  readonly services: readonly ServiceResult[];
  readonly timeoutMs: number;
}

/** The last lines of a run whose stack is not deployed: the failed service's log, the cause, what runs, and one next step. */
export async function reportFailure(
  plan: DeployPlan,
  wait: FailedWait,
  redactor: Redactor,
  context: CliContext,
): Promise<void> {
  const { cluster } = plan.request;
  const { name } = plan.stack;
  const { result, file, services, timeoutMs } = wait;
  if (context.signal.aborted) {
    const undo = plan.running || plan.project.existing ? `. To undo it: ${SKEP.rollback(cluster, name)}` : '';
    return printStderr(context, `Interrupted, but the release continues. To follow it: ${followAdviceOf(plan)}${undo}`);
  }
  const { stacks = [], staleSince } = file?.status ?? {};
  const stack = stacks.find((other) => other.name === name && other.hash === plan.rendered.desired.hash);
  const diagnosis = result.stack === name ? stack : undefined;
  const failed = services.filter(({ hasFailed }) => hasFailed);
  const { log, checks, kills } = await readOutputs(plan, failed, redactor, context);

  const isTimeout = result.kind === 'waiting';
  const isUnfinished =
    failed.length === 0 && (stack?.state === 'Deploying' || stack?.state === 'Waiting' || staleSince);
  const isInMaintenance =
    stack?.state === 'Healthy' &&
    file?.status.httpChecks?.some((one) => one.stack === name && one.verdict === 'Maintenance');
  const undeployed = `is not deployed${isTimeout ? ` after ${describeDuration(timeoutMs)}` : ''}`;
  const verdict =
    diagnosis?.state === 'Held' ? 'is held' : isInMaintenance ? 'runs this release, but its site is down' : undeployed;
  function nextStep(): string {
    if (isUnfinished && isTimeout) return `to follow it, run ${followAdviceOf(plan)}`;
    if (!file || !stack || (!diagnosis && failed.length === 0 && !stack.lateFailure && stack.state !== 'Held'))
      return `for details, run ${SKEP.explain(cluster)}`;
    const hasNewSecrets = plan.release !== null && changedSecretsOf(plan, plan.release).length > 0;
    const hasLog = log.length > 0;
    return nextStepAfter({ cluster, status: file.status, stack, services, hasLog, hasNewSecrets, kill: kills[0] });
  }
  const summary = diagnosis?.cause ?? diagnosis?.because ?? result.reason;
  const lines = [
    ...log,
    `Stack ${name} ${verdict}: ${summary}`,
    ...((failed.length > 0 ? stack : diagnosis)?.details ?? []).map((detail) => `Note: ${detail}`),
    ...kills.flatMap(({ service, message }) => (summary.includes(message) ? [] : `Cause in ${service}: ${message}`)),
    ...checks,
    ...(isUnfinished ? ['Only the wait has ended: the controller deploys this version when it can.'] : []),
    ...(staleSince ? [`Which versions run is unknown: skep has not observed the cluster since ${staleSince}.`] : []),
    ...describeServiceResults(services),
    ...(staleSince ? [] : describeSites(name, file, diagnosis ? '' : summary)),
    `Next: ${nextStep()}`,
    ...(stack ? describeOtherOptions(stack) : []),
  ];
  printStderr(context, lines.map(printable));
}

/** Omits a failing site that the summary already names. */
const describeSites = (stack: string, file: StatusFile | null, summary: string): readonly string[] =>
  (file?.status.httpChecks ?? [])
    .filter((check) => check.stack === stack && check.state !== 'Pending')
    .filter(({ url, state }) => state === 'Passing' || !summary.includes(`${url} `))
    .map(({ url, state, verdict }) =>
      verdict === 'Stopped'
        ? `  ${url} is stopped`
        : `  ${url} ${state === 'Passing' ? 'passed' : 'failed'} its last check`,
    );

/** The end of each service's log, the last output of its health check, and any out-of-memory kill. Omits what cannot be read. */
async function readOutputs(
  plan: DeployPlan,
  failed: readonly ServiceResult[],
  redactor: Redactor,
  context: CliContext,
) {
  const { request, paths } = plan;
  const log: string[] = [];
  const checks: string[] = [];
  const kills: (Cause & { readonly service: string })[] = [];
  for (const { name: service } of failed)
    await withService({ cluster: request.cluster, service, paths }, context, async (details, access) => {
      await concealSecretsOf(plan, redactor);
      const output = await readStartingOutput(access, details, context.signal);
      if (output !== null) checks.push(`Last output of the health check of ${service}: ${redactor.redact(output)}`);
      const kill = await readOomKill(access, details, context.signal);
      if (kill) kills.push({ service, ...kill });
      // A pipeline stores its output, and a log can have more secrets than skep knows.
      if (!context.stderr.isTTY) return 0;
      const task = suspectTaskOf(details);
      const { lines = [] } = task ? await readFailureOutput(access, task, context.signal) : {};
      if (lines.length > 0)
        log.push(`Last lines of the log of ${service}:`, ...lines.map(({ text }) => `  ${redactor.redact(text)}`));
      return 0;
    }).catch(() => {}); // the next step names a command that shows the log
  return { log, checks, kills };
}

/** `skep wait` waits for the local spec, which the controller never gets from a clone that has an older one. */
function followAdviceOf(plan: DeployPlan): string {
  const { release, request, spec, stack } = plan;
  const local = release && !editsLocalSpec(plan, release) ? release.spec.local.document.spec : spec;
  const isSame = local !== null && specHashOf(local) === specHashOf(spec);
  return isSame ? SKEP.waitUntilDeployed(request.cluster, stack.name) : SKEP.status(request.cluster);
}
