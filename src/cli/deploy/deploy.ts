import { relative } from 'node:path';
import { EXIT } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import { buildImages } from '../../operations/deploy/build/build-images.ts';
import { pushImages } from '../../operations/deploy/build/push-images.ts';
import { sendImages } from '../../operations/deploy/build/send-images.ts';
import { confirmPlan } from '../../operations/deploy/confirm-plan.ts';
import type { DeployContext } from '../../operations/deploy/deploy-context.ts';
import type { DeployRequest } from '../../operations/deploy/deploy-plan.ts';
import { draftDeployment } from '../../operations/deploy/draft-deployment.ts';
import { gitAddOf } from '../../operations/deploy/git-add.ts';
import { inspectProject } from '../../operations/deploy/inspect/inspect-project.ts';
import { confirmEmptiedVolumes } from '../../operations/deploy/inspect/new-volumes.ts';
import { keepComposeData } from '../../operations/deploy/keep-compose-data.ts';
import { planDeployment } from '../../operations/deploy/plan-deployment.ts';
import { previewStack } from '../../operations/deploy/preview.ts';
import { reportPorts } from '../../operations/deploy/report-ports.ts';
import { writeDeployment } from '../../operations/deploy/write-deployment.ts';
import type { CliContext } from '../context.ts';
import { awaitStack } from './await-stack.ts';
import { deliverFiles } from './deliver-files.ts';
import { withDeployContext } from './deploy-context.ts';
import { describePlan } from './describe-plan.ts';
import { describeResult } from './describe-result.ts';

export interface DeployOptions {
  /** Do not ask. */
  readonly yes: boolean;
  readonly timeoutMs: number;
}

/** The steps of `skep deploy`. Returns the exit code. */
export const deploy = (request: DeployRequest, options: DeployOptions, paths: Paths, cli: CliContext) =>
  withDeployContext(request.cluster, paths, cli, (context) => runSteps(request, options, paths, context, cli));

async function runSteps(
  request: DeployRequest,
  options: DeployOptions,
  paths: Paths,
  context: DeployContext,
  cli: CliContext,
): Promise<number> {
  const show = (path: string): string => relative(context.cwd, path) || '.';
  const drafted = await keepComposeData(await draftDeployment(request, paths, context), options.yes, context);
  const { draft, images } = await buildImages(drafted, context);
  const proposal = await planDeployment(await inspectProject(draft, images, context), context);
  const preview = await previewStack(proposal, context);
  context.print(describePlan(proposal, preview, show));
  await confirmEmptiedVolumes(proposal, context);
  await confirmPlan(proposal, preview, options.yes, context);
  await sendImages(images, proposal, context);
  const plan = await pushImages(images, proposal, context);

  await writeDeployment(plan, context);
  context.print(`skep commits nothing. To keep this version: ${gitAddOf(plan, context.cwd)}`);
  if (!(await deliverFiles(plan, cli))) return EXIT.failure;

  const isDeployed = await awaitStack(plan, options.timeoutMs, cli);
  if (isDeployed) context.print(await describeResult(plan));
  await reportPorts(plan, isDeployed, context);
  return isDeployed ? EXIT.success : EXIT.failure;
}
