import { relative } from 'node:path';
import { EXIT } from '../../base/exit.ts';
import type { Paths } from '../../model/paths.ts';
import type { DeployRequest } from '../../operations/deploy/deploy-plan.ts';
import { draftDeployment } from '../../operations/deploy/draft-deployment.ts';
import { gitAddOf } from '../../operations/deploy/git-add.ts';
import { planDeployment } from '../../operations/deploy/plan-deployment.ts';
import { writeDeployment } from '../../operations/deploy/write-deployment.ts';
import { printable } from '../../report/printable.ts';
import { print } from '../command.ts';
import type { CliContext } from '../context.ts';
import { awaitStack } from './await-stack.ts';
import { buildImages } from './build-images.ts';
import { confirmPlan } from './confirm-plan.ts';
import { deliverFiles } from './deliver-files.ts';
import { describeGaps } from './describe-gaps.ts';
import { describePlan } from './describe-plan.ts';
import { describeResult } from './describe-result.ts';
import { keepComposeData } from './keep-compose-data.ts';
import { pushImages } from './push-images.ts';
import { recordImageVolumes } from './record-volumes.ts';
import { reportPorts } from './report-ports.ts';
import { sendImages } from './send-images.ts';

export interface DeployOptions {
  /** Do not ask. */
  readonly yes: boolean;
  readonly timeoutMs: number;
}

/** The steps of `skep deploy`. Returns the exit code. */
export async function deploy(
  request: DeployRequest,
  options: DeployOptions,
  paths: Paths,
  context: CliContext,
): Promise<number> {
  const show = (path: string): string => relative(context.cwd, path) || '.';
  const drafted = await keepComposeData(await draftDeployment(request, paths, context), options.yes, context);
  const { draft, images } = await buildImages(drafted, context);
  const proposal = await planDeployment(await recordImageVolumes(draft, images, context), context);
  print(context, [...describePlan(proposal, show), ...describeGaps(proposal)].map(printable));
  await confirmPlan(proposal, options.yes, context);
  await sendImages(images, proposal, context);
  const plan = await pushImages(images, proposal, context);

  await writeDeployment(plan, context);
  print(context, printable(`skep commits nothing. To keep this version: ${gitAddOf(plan, context.cwd)}`));
  if (!(await deliverFiles(plan, context))) return EXIT.failure;

  const isDeployed = await awaitStack(plan, options.timeoutMs, context);
  if (isDeployed) print(context, (await describeResult(plan)).map(printable));
  await reportPorts(plan, isDeployed, context);
  return isDeployed ? EXIT.success : EXIT.failure;
}
