import { SKEP } from '../../model/commands.ts';
import { specHashOf } from '../../model/desired.ts';
import { newestFirst } from '../../model/service/inspection.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { concealSecretsOf } from '../../operations/deploy/private-files.ts';
import type { Redactor } from '../../operations/deploy/redaction.ts';
import { editsLocalSpec } from '../../operations/deploy/release/publish.ts';
import { readFailureOutput, readStartingOutput } from '../../operations/services/logs.ts';
import { printable } from '../../report/printable.ts';
import { readStatus } from '../../report/status-files.ts';
import { printStderr } from '../command.ts';
import type { CliContext } from '../context.ts';
import { withService } from '../services/with-service.ts';

/** The last lines of a run whose stack is not deployed: the service that failed, its output, and one next step. */
export async function reportFailure(plan: DeployPlan, redactor: Redactor, context: CliContext): Promise<void> {
  const { request, paths, stack } = plan;
  const { cluster } = request;
  const say = (line: string): void => printStderr(context, printable(line));
  if (context.signal.aborted)
    return say(
      `Interrupted, but the release continues. To follow it: ${followAdviceOf(plan)}. To undo it: ${SKEP.rollback(cluster, stack.name)}`,
    );
  const { stacks = [], staleSince } = (await readStatus(paths.status, cluster))?.status ?? {};
  const { deployment, rollback, hash, state } = stacks.find(({ name }) => name === stack.name) ?? {};
  const failed = [
    ...(deployment?.services ?? []).flatMap(({ name, failure }) => (failure ? name : [])),
    ...(rollback?.cancelSteps ?? []).flatMap(({ service, hasFailed }) => (hasFailed ? service : [])),
  ];
  // With another hash, those failures belong to other files.
  const services = hash === plan.rendered.desired.hash ? [...new Set(failed)] : [];
  const [first] = services;
  const isUnfinished = hash === plan.rendered.desired.hash && (state === 'Deploying' || state === 'Waiting');
  const outlook =
    isUnfinished || staleSince ? 'Only the wait has ended: the controller deploys this version when it can. ' : '';
  if (first === undefined) return say(`${outlook}For details: ${SKEP.explain(cluster)}`);

  concealSecretsOf(plan, redactor);
  let hasLog = false;
  for (const service of services)
    await withService({ cluster, service, paths }, context, async (details, access) => {
      const output = await readStartingOutput(access, details, context.signal);
      if (output !== null) say(`Last output of the health check of ${service}: ${redactor.redact(output)}`);
      // A pipeline stores its output, and a log can have more secrets than skep knows.
      if (!context.stderr.isTTY || service !== first) return 0;
      const task = details.failingTask ?? newestFirst(details.tasks).find(({ exitCode }) => exitCode);
      const { lines = [] } = task ? await readFailureOutput(access, task, context.signal) : {};
      hasLog = lines.length > 0;
      if (hasLog) say(`Last lines of the log of ${service}:`);
      for (const { text } of lines) say(`  ${redactor.redact(text)}`);
      return 0;
    }).catch(() => {}); // the last line names a command that shows the output
  // After a rollback, the running task is that of the old version.
  const logs = `${SKEP.logs(cluster, first)}${rollback ? ' --previous' : ''}`;
  const next = hasLog ? `For details: ${SKEP.explain(cluster, first)}` : `For its log: ${logs}`;
  say(`${first} has failed. ${next}`);
}

/** `skep wait` waits for the local spec, which the controller never gets from a clone that has an older one. */
function followAdviceOf(plan: DeployPlan): string {
  const { release, request, spec } = plan;
  const local = release && !editsLocalSpec(plan, release) ? release.spec.local.document.spec : spec;
  const isSame = local !== null && specHashOf(local) === specHashOf(spec);
  return isSame ? SKEP.waitUntilDeployed(request.cluster) : SKEP.status(request.cluster);
}
