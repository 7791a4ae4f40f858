import { CliError } from '../../base/exit.ts';
import type { DeployContext } from './deploy-context.ts';
import type { DeployPlan } from './deploy-plan.ts';
import { portsOpenedByPrompt } from './open-ports.ts';
import type { StackPreview } from './preview.ts';

/** Throws unless the operator agrees. @param yes do not ask */
export async function confirmPlan(
  plan: DeployPlan,
  preview: StackPreview | null,
  yes: boolean,
  context: DeployContext,
): Promise<void> {
  const { request, project, copy } = plan;
  const needsForce = (copy?.edited.length ?? 0) > 0 && !request.isForced;
  if (yes && !needsForce) return;
  const ports = portsOpenedByPrompt(plan);
  const opening = ports.length > 0 ? `, and open port ${ports.join(' and ')} of every node to the internet` : '';
  const held = preview?.holds.length ? ', although the controller will hold it' : '';
  const question = `${needsForce ? 'Replace the changed files, and deploy' : 'Deploy'} ${project.name} to ${request.cluster}${opening}${held}? [y/N] `;
  const answer = yes ? null : await context.ask(question);
  if (/^y(es)?$/i.test(answer?.trim() ?? '')) return;
  const hint = needsForce
    ? ' To replace the changed files without a question, pass --yes --force.'
    : ' In a script, pass --yes.';
  throw new CliError(`Nothing was written.${answer === null ? hint : ''}`);
}
