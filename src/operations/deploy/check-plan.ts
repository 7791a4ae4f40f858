import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import { missingBackupsError } from '../../compose/refusals/migration-rules.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { sourcePathOf } from './locate-project.ts';
import { assertPortsFree } from './port-conflicts.ts';
import { assertRoutable } from './routes.ts';
import { assertNoOutsideLink } from './write-deployment.ts';

/** Throws if the controller would refuse the plan's files, or would misread them. Runs before the first write. */
export async function checkPlan(plan: DeployPlan, caller: Caller): Promise<void> {
  assertRoutable(plan.stack.routes ?? [], plan.rendered.file);
  assertNoClusterSpec(plan);
  assertNoOutsideLink(plan);
  const backupsError = plan.spec.spec.backups ? null : missingBackupsError(plan.rendered.desired);
  if (backupsError !== null) throw badInput(`${backupsError}. Nothing was written.`);
  await assertPortsFree(plan, caller);
}

function assertNoClusterSpec({ project, copy }: DeployPlan): void {
  const file = copy?.write.find(({ path, bytes }) => /\.(ya?ml|json)$/.test(path) && bytes.includes('ClusterSpec'));
  if (file)
    throw badInput(
      `${sourcePathOf(project, file.path)} mentions ClusterSpec, so the controller would read its copy as a cluster spec. Nothing was written.`,
    );
}
