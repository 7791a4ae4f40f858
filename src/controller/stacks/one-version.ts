import { fail } from '../../base/result.ts';
import type { Declared } from '../../model/declared.ts';
import type { Desired } from '../../model/desired.ts';
import type { ClusterRecord } from '../../model/record.ts';
import { filesHashOf, type ObservedStack } from '../../model/stack.ts';
import type { StackRecord } from '../../model/stack-record.ts';
import type { StatusFile } from '../../model/status/status.ts';

/**
 * The spec comes from a listing, and the stacks' files are read later. A push or a checkout in between would combine
 * two versions, such as a new Compose file with the previous image.
 */

interface Versions {
  readonly declared: Declared;
  /** The spec with which the stacks were rendered. */
  readonly desired: Desired;
  readonly record: ClusterRecord | null;
  readonly previousStatus: StatusFile | null;
  /** See `Reconciliation`. */
  readonly isListingCurrent: (specPath: string) => Promise<boolean>;
}

/** A rendering that an earlier reconciliation has acted on needs no check. */
function isAccepted({ desired, rollback }: ObservedStack, record: StackRecord | undefined): boolean {
  if (desired === null || rollback !== undefined) return true;
  const hashes = [record, record?.check, record?.attempt, record?.deployment].map((each) => each?.hash);
  return desired.ok && hashes.includes(desired.value.hash);
}

function withheld({ name, inProgress, last, pulled, release }: ObservedStack, problem: string): ObservedStack {
  const desired = { ...fail(problem), isWithheld: true } as const;
  return { name, desired, inProgress, last, ...(pulled && { pulled }), ...(release && { release }) };
}

/**
 * Withholds each new rendering that may not belong to the spec. The rest of the reconciliation continues, so that a
 * stale git lock cannot stop self-healing.
 */
export async function withOneVersion(
  stacks: readonly ObservedStack[],
  { declared, desired, record, previousStatus, isListingCurrent }: Versions,
): Promise<readonly ObservedStack[]> {
  const isNew = (stack: ObservedStack): boolean => !isAccepted(stack, record?.deployments?.[stack.name]);
  if (!stacks.some(isNew)) return stacks;
  if (!(await isListingCurrent(desired.source.path)))
    return stacks.map((stack) => (isNew(stack) ? withheld(stack, 'the specs directory is being updated') : stack));
  if (declared.kind === 'document' && declared.desired.specHash === desired.specHash) return stacks;
  // The last valid spec is in effect, so changed files belong to another one. A followed tag may still move.
  const hasNewFiles = ({ name, desired: files }: ObservedStack): boolean =>
    files?.ok === true &&
    previousStatus?.status.stacks?.find((stack) => stack.name === name)?.hash !== filesHashOf(files.value);
  return stacks.map((stack) =>
    isNew(stack) && hasNewFiles(stack)
      ? withheld(stack, 'its files have changed, but the cluster spec of that version is not in effect')
      : stack,
  );
}
