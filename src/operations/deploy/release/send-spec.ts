import type { Caller, TimedCaller } from '../../../base/caller.ts';
import type { Paths } from '../../../model/paths.ts';
import { isSameJson } from '../../../model/same-json.ts';
import { outdatedPartsOf } from '../../../spec-files/delivery/parts/explain-merge.ts';
import { rememberMerge } from '../../../spec-files/delivery/parts/last-merge.ts';
import { partsWith } from '../../../spec-files/delivery/parts/merge-spec.ts';
import {
  differingParts,
  editParts,
  partsOf,
  pickParts,
  withText,
} from '../../../spec-files/delivery/parts/spec-parts.ts';
import type { ControllerFiles } from '../../../spec-files/delivery/release-store.ts';
import type { LocatedSpec } from '../../../spec-files/spec-files.ts';
import { isMapping } from '../../../spec-files/yaml-edit/patch-text.ts';
import { projectAfterRelease } from './choose-files.ts';
import type { SpecChoice } from './choose-spec.ts';

/** What a release does to the controller's spec and to the local one. `text` is the choice's `base`, with the run's entry and flags. */

/** The local spec gets only what the run has changed. It stays as it is if the result would be invalid, or an anchor is in the way. */
export function localSpecAfter({ base, local, merge }: SpecChoice, text: string): LocatedSpec {
  if (text === base.file.text) return local;
  const sent = withText(base, text);
  if (!merge || base === local) return sent;
  const skipped = partsWith(merge, 'skip');
  const changes = differingParts(base, sent).map((part) => {
    const [own, before, after] = [local, base, sent].map((spec) => partsOf(spec).get(part));
    return [part, skipped.includes(part) ? withChange(own, before, after) : after] as const;
  });
  const edited = editParts(local, new Map(changes));
  if (edited?.document.spec) return edited;
  // A new route may need the controller's `https`.
  const undone = merge.decisions.filter(({ outcome, doubt }) => outcome === 'protect' && doubt === 'undoesOther');
  const outdated = [...outdatedPartsOf(merge), ...undone].map(({ part }) => part);
  const updated = editParts(local, new Map([...pickParts(sent, outdated), ...changes]));
  return updated?.document.spec ? updated : local;
}

/** Applies a flag to a part that also has an unsent edit. */
function withChange(own: unknown, before: unknown, after: unknown): unknown {
  if (isSameJson(before, after)) return own;
  if (Array.isArray(own) && Array.isArray(after))
    return [...own, ...after.filter((item) => !own.concat(before).some((other) => isSameJson(item, other)))];
  if (!isMapping(own) || !isMapping(after)) return after;
  const earlier = isMapping(before) ? before : {};
  const fields = Object.keys(after).map((key) => [key, withChange(own[key], earlier[key], after[key])]);
  return { ...own, ...Object.fromEntries(fields) };
}

/** The spec and the files of its changed parts, for `ReleaseStore.publish`. */
export async function specPublicationOf(
  choice: SpecChoice,
  sent: LocatedSpec,
  { set }: ControllerFiles,
  paths: Paths,
  caller: Caller,
) {
  const { local, merge, keptFiles } = choice;
  const isFullyMerged =
    merge && partsWith(merge, 'keep', 'protect').length > 0 && partsWith(merge, 'skip').length === 0;
  return {
    merged: isFullyMerged ? localSpecAfter(choice, sent.file.text).document.spec : null,
    project: await projectAfterRelease(sent, merge, set, paths, caller),
    spec: {
      isCommitted: sent.file.text === local.file.text && !keptFiles?.differing.length,
      isOwn: !merge?.kept.length,
    },
  };
}

/**
 * Call once the controller has the release.
 * @param sent null if the controller has kept its spec
 */
export async function rememberSpec(choice: SpecChoice, sent: LocatedSpec | null, paths: Paths, { clock }: TimedCaller) {
  const { merge, local } = choice;
  if (!merge) return;
  // A part that flags have edited on top of the controller's version must not count as this directory's: git would restore an older one.
  const own = differingParts(merge.remote, sent ?? merge.remote).filter((part) => !merge.kept.includes(part));
  const after = sent ? localSpecAfter(choice, sent.file.text) : local;
  await rememberMerge({ local: after, remote: sent ?? merge.remote, sent: own, at: clock.now() }, paths);
}
