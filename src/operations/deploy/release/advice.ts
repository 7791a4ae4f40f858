import { SKEP } from '../../../model/commands.ts';
import type { ControllerFiles } from '../../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../../spec-files/delivery/releases.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';
import type { DeployDraft } from '../deploy-plan.ts';

/** One more line for a refusal that `released: true` avoids. Empty if the controller has nothing to start from. */
export function releaseAdvice(stack: string, located: LocatedSpec, controller: ControllerFiles): string {
  if (controller.set === null || !entryIn(controller.located, stack)) return '';
  const then = controller.git ? `push that to the branch ${controller.git.branch}, ` : '';
  return `\nTo deploy from any clone, with the controller's secrets and without committing anything, add released: true to the entry of ${stack} in ${located.file.shown}, ${then}and run this command again. The field restarts nothing.`;
}

/** One more line for a stack that has no release yet, and whose secrets may be stored under its earlier name. */
export function leftoverAdvice(draft: Pick<DeployDraft, 'request' | 'located' | 'controller' | 'running'>): string {
  const { request, located, controller, running } = draft;
  const stacks = running ? [] : [...controller.releases.keys()].filter((stack) => !entryIn(located, stack));
  if (stacks.length === 0) return '';
  return `\nA renamed entry is a new stack. The controller still has the secrets of ${stacks.join(', ')}. To get them: ${SKEP.saveSecrets(request.cluster)}`;
}
