import { Command } from 'commander';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { recheckFailure } from '../../operations/deploy/recheck-failure.ts';
import { waitTargetOf } from '../../operations/deploy/wait-target.ts';
import { lendTerminal } from '../../report/output.ts';
import type { CliContext } from '../context.ts';
import { requestRetry } from '../intents/request-retry.ts';
import { forwardCommand } from '../remote/forward-command.ts';
import { exportReleases } from '../wait/export-releases.ts';
import { pollTarget, type WaitOptions, type WaitOutcome } from '../wait/wait-for.ts';

/** A step of a routine release that ends sooner is not worth a line. */
const QUIET_MS = 3_000;

/** Waits until the plan's stack is deployed, whatever other stacks do. */
export async function awaitStack(
  plan: DeployPlan,
  options: Pick<WaitOptions, 'timeoutMs' | 'findReplacement'>,
  context: CliContext,
): Promise<WaitOutcome> {
  const target = await waitTargetOf(plan);
  await recheckFailure(plan, target, () => retryStack(plan, context), context);
  const outcome = await pollTarget(
    { name: plan.request.cluster, target, statusDir: plan.paths.status, quietMs: QUIET_MS, ...options },
    context,
  );
  if (outcome.result.kind === 'done')
    await exportReleases([{ name: plan.request.cluster, target, stack: plan.stack.name }], plan.paths.status, context);
  return outcome;
}

function retryStack({ request: { cluster }, paths, located, spec, stack }: DeployPlan, context: CliContext) {
  const installed = { name: cluster, document: { spec, path: located.file.path } };
  return runsOnManagers(spec)
    ? lendTerminal(context.stderr, () =>
        forwardCommand(installed, new Command('retry'), ['retry', cluster, '--stack', stack.name], paths, context),
      )
    : requestRetry(cluster, `stack/${stack.name}`, paths, context);
}
