import type { ControllerFiles } from '../../../spec-files/delivery/release-store.ts';
import { entryIn } from '../../../spec-files/delivery/releases.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';

/** One more line for a refusal that `released: true` avoids. Empty if the controller has nothing to start from. */
export function releaseAdvice(stack: string, located: LocatedSpec, controller: ControllerFiles): string {
  if (controller.set === null || !entryIn(controller.located, stack)) return '';
  const then = controller.git ? `push that to the branch ${controller.git.branch}, ` : '';
  return `\nTo deploy from any clone, with the controller's secrets and without committing anything, add released: true to the entry of ${stack} in ${located.file.shown}, ${then}and run this command again. The field restarts nothing.`;
}
