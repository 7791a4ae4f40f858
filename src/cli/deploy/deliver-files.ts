import { EXIT } from '../../base/exit.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { isAlive, readController } from '../../report/status-files.ts';
import { printStderr } from '../command.ts';
import { pushCluster } from '../commands/push.ts';
import type { CliContext } from '../context.ts';

/** Brings the written files to the controller. Returns false, after it has reported why, if none will deploy them. */
export async function deliverFiles(
  { request: { cluster }, paths, spec }: DeployPlan,
  context: CliContext,
): Promise<boolean> {
  if (runsOnManagers(spec) || runsOnInstance(spec)) {
    const options = { settings: { files: {}, descriptions: [] }, force: false };
    return (await pushCluster(cluster, options, paths, context)) === EXIT.success;
  }
  const controller = await readController(paths.status);
  if (isAlive(controller, context.clock.now())) return true;
  const elsewhere = controller
    ? ''
    : `\nIf a controller on another computer manages ${cluster}, bring the files there instead, including those that stay out of git.`;
  printStderr(
    context,
    `The files are written, but no controller is running here to deploy them. ${startControllerAdvice(controller)}${elsewhere}`,
  );
  return false;
}
