import type { Caller } from '../../base/caller.ts';
import { describeError } from '../../base/events.ts';
import { badInput } from '../../base/exit.ts';
import { missingBackupsError } from '../../compose/refusals/migration-rules.ts';
import { hasPathsOrRedirects } from '../../model/sites/route.ts';
import { explainOlderController } from '../../report/older-controller.ts';
import { encodeFile } from '../../spec-files/delivery/cluster-files.ts';
import { assertUnfiltered } from '../../spec-files/delivery/git/filters.ts';
import { withText } from '../../spec-files/delivery/parts/spec-parts.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { sourcePathOf } from './locate-project.ts';
import { assertPortsFree } from './port-conflicts.ts';
import { fieldsChanged } from './release/choose-spec.ts';
import { assertNewRoutesMatch } from './route-checks.ts';
import { assertRoutable } from './routes.ts';
import { assertNoOutsideLink } from './write-deployment.ts';

/** Throws if the controller would refuse the plan's files, or would misread them. Runs before the first write. */
export async function checkPlan(plan: DeployPlan, caller: Caller): Promise<void> {
  assertNewRoutesMatch(plan);
  assertRoutable(plan.stack.routes ?? [], plan.rendered.file);
  await assertControllerReadsRoutes(plan);
  assertNoClusterSpec(plan);
  assertNoOutsideLink(plan);
  assertReleasable(plan);
  const backupsError = plan.spec.spec.backups ? null : missingBackupsError(plan.rendered.desired);
  if (backupsError !== null) throw badInput(`${backupsError}. Nothing was written.`);
  await assertPortsFree(plan, caller);
}

async function assertControllerReadsRoutes({ spec, request, paths }: DeployPlan): Promise<void> {
  const older = hasPathsOrRedirects(spec) && (await explainOlderController('0.13', request.cluster, paths.status));
  if (older) throw badInput(`A route with a path or a redirect needs skep 0.13. ${older} Nothing was written.`);
}

function assertReleasable({ release, text, located, project, controller, git }: DeployPlan): void {
  if (!release) return;
  if (release.spec.kind === 'git' && text !== located.file.text) {
    const fields = fieldsChanged(located, withText(located, text));
    throw badInput(
      [
        `The controller takes its spec from the branch ${controller.git?.branch}, where the entry of ${project.name} lacks what this run needs:`,
        ...fields,
        `Make that change in ${located.file.shown}, commit it, and push it. Nothing was written.`,
      ].join('\n'),
    );
  }
  try {
    assertUnfiltered(
      Object.fromEntries(git.files.map(({ path, bytes }) => [sourcePathOf(project, path), encodeFile(bytes)])),
    );
  } catch (error) {
    throw badInput(`${describeError(error)}. Run git-crypt unlock or git lfs pull first. Nothing was written.`);
  }
}

function assertNoClusterSpec({ project, copy }: DeployPlan): void {
  const file = copy?.write.find(({ path, bytes }) => /\.(ya?ml|json)$/.test(path) && bytes.includes('ClusterSpec'));
  if (file)
    throw badInput(
      `${sourcePathOf(project, file.path)} mentions ClusterSpec, so the controller would read its copy as a cluster spec. Give the file another extension, or copy it into an image. Nothing was written.`,
    );
}
