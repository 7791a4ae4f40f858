import { confirm } from '../../base/confirm.ts';
import { CliError } from '../../base/exit.ts';
import type { DeployContext } from './deploy-context.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { portsOpenedByPrompt } from './open-ports.ts';
import type { StackPreview } from './preview.ts';
import { repeatsRelease, sendsSpec } from './release/publish.ts';

/** Whether the stack is healthy, and the run would change neither its services, its files, the spec nor a registry. */
export function changesNothing(plan: DeployPlan, preview: StackPreview | null): boolean {
  const { status, stack, rendered, release, copy, controller, builds } = plan;
  const { state, hash } = status?.status.stacks?.find(({ name }) => name === stack.name) ?? {};
  const isRunning = state === 'Healthy' && hash === rendered.desired.hash;
  if (!isRunning || !preview || preview.changes.length + preview.holds.length > 0) return false;
  if (plan.text !== plan.located.file.text || builds.targets.some(({ pushTo }) => pushTo)) return false;
  // Without a release, a push also sends the files of other stacks.
  if (!release) return controller.set === null && !copy?.write.length && !copy?.remove.length;
  // A new address of the repository is recorded, so that the next run needs no --name.
  if (plan.project.origin.aliases !== release.current?.origin.aliases) return false;
  // So is its first remote, without which other repositories cannot tell whose entry this is.
  if (plan.project.origin.repository && !release.current?.origin.repository) return false;
  return !sendsSpec(plan, release) && repeatsRelease(plan, release);
}

/** Throws unless the operator agrees. @param yes do not ask */
export async function confirmPlan(
  plan: DeployPlan,
  preview: StackPreview | null,
  yes: boolean,
  context: DeployContext,
): Promise<void> {
  const { request, project, copy } = plan;
  const needsForce = (copy?.edited.length ?? 0) > 0 && !request.isForced;
  if ((yes && !needsForce) || changesNothing(plan, preview)) return;
  const ports = portsOpenedByPrompt(plan);
  const opening = ports.length > 0 ? `, and open port ${ports.join(' and ')} of every node to the internet` : '';
  const held = preview?.holds.length ? ', although the controller will hold it' : '';
  const question = `${needsForce ? 'Replace the changed files, and deploy' : 'Deploy'} ${project.name} to ${request.cluster}${opening}${held}?`;
  const answer = yes ? null : await confirm(context, question);
  if (answer === 'confirmed') return;
  const hint = needsForce
    ? ' To replace the changed files without a question, pass --yes --force.'
    : ' In a script, pass --yes.';
  throw new CliError(`Nothing was written.${answer === 'declined' ? '' : hint}`);
}
