import { EXIT } from '../../base/exit.ts';
import { runsOnInstance } from '../../model/aws-controller.ts';
import { runsOnManagers } from '../../model/installed/layout.ts';
import type { DeployPlan } from '../../operations/deploy/deploy-plan.ts';
import { releaseAdvice } from '../../operations/deploy/release/advice.ts';
import { startControllerAdvice } from '../../report/start-controller.ts';
import { isAlive, readController } from '../../report/status-files.ts';
import { UnseenPush } from '../../spec-files/delivery/overwrite-check.ts';
import { entryPart } from '../../spec-files/delivery/parts/spec-parts.ts';
import { printStderr } from '../command.ts';
import { pushCluster } from '../commands/push.ts';
import type { CliContext } from '../context.ts';

/** Brings the written files to the controller. Returns false, after it has reported why, if none will deploy them. */
export async function deliverFiles(
  { request: { cluster }, paths, spec, release, project, located, controller: files }: DeployPlan,
  context: CliContext,
): Promise<boolean> {
  if (runsOnManagers(spec) || runsOnInstance(spec)) {
    if (release) return true;
    const options = { settings: { files: {}, descriptions: [] }, force: false, needed: [entryPart(project.name)] };
    const code = await pushCluster(cluster, options, paths, context).catch((error) => {
      if (error instanceof UnseenPush) error.message += releaseAdvice(project.name, located, files);
      throw error;
    });
    return code === EXIT.success;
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
