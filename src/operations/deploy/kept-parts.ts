import type { Caller } from '../../base/caller.ts';
import type { Paths } from '../../model/paths.ts';
import { mergeForPush } from '../../spec-files/delivery/parts/merge-spec.ts';
import { differingParts, entryPart, mergeParts, withText } from '../../spec-files/delivery/parts/spec-parts.ts';
import type { ControllerFiles } from '../../spec-files/delivery/release-store.ts';
import type { LocatedSpec } from '../../spec-files/spec-files.ts';
import type { DeployDraft } from './deploy-plan.ts';

/** A copied stack is written to the local spec and then pushed, so its plan must include the parts that the push leaves alone. */

/** The parts for which the controller keeps its own version, such as the entries of other repositories. */
export async function keptPartsOf(
  local: LocatedSpec,
  stack: string,
  { located: remote, set, git }: ControllerFiles,
  paths: Paths,
  caller: Caller,
): Promise<readonly string[]> {
  if (git || !set?.pushed || !remote?.document.spec) return [];
  const { kept } = await mergeForPush({ local, remote, pushed: set.pushed }, [entryPart(stack)], paths, caller);
  return kept.filter((part) => part !== entryPart(stack));
}

/**
 * The controller's spec after a push of `text`. Null if it keeps no part, or if the result is invalid, which the push explains.
 * @param text the local spec, with the run's entry and flags
 */
export function specWithKeptParts(
  { located, controller, keptParts }: Pick<DeployDraft, 'located' | 'controller' | 'keptParts'>,
  text = located.file.text,
) {
  if (keptParts.length === 0 || !controller.located) return null;
  const edited = withText(located, text);
  const changed = differingParts(located, edited);
  const kept = keptParts.filter((part) => !changed.includes(part));
  return mergeParts(edited, controller.located, kept).document.spec;
}
