import { gitOutput, hasCommit, realPathOf, repositoryOf } from '../../base/ask-git.ts';
import type { Caller } from '../../base/caller.ts';
import { badInput } from '../../base/exit.ts';
import type { StackSource } from '../../model/stack-source.ts';
import { fetchCommit, searchHistory } from '../../spec-files/git-history.ts';
import { type Remote, repositoryDigestOf, resolveSshAlias } from '../../spec-files/git-remote.ts';
import { type CopiedStack, chooseName, declaredNameOf, type NameInputs } from './choose-name.ts';
import type { ProjectRequest } from './locate-project.ts';
import { digestsOf, isSameProject, type ProjectOrigin, withAlias } from './project-origin.ts';

/** Recognizes a project whose git remote has another address than the one from which its stack was deployed. */

export interface DeployedProject extends CopiedStack {
  /** The directory of the stack's copy. */
  readonly home: string;
  readonly release: StackSource | null;
}

interface Checkout extends NameInputs {
  readonly remote: Remote | null;
  readonly copies: readonly DeployedProject[];
}

/**
 * Chooses the stack. A fork has the same history and files as a renamed repository, so only a flag gives a checkout at a new
 * address the stack of the old one. Throws if it could be either.
 */
export async function recognizeProject(
  checkout: Checkout,
  { name: requested, isForced }: Pick<ProjectRequest, 'name' | 'isForced'>,
  caller: Caller,
): Promise<{ readonly name: string; readonly origin: ProjectOrigin; readonly isRenamed: boolean }> {
  const { remote, copies, named } = checkout;
  const origin = await withKnownAddress(
    checkout.origin,
    remote,
    copies.map((stack) => stack.origin),
    caller,
  );
  const name = requested ?? chooseName({ ...checkout, origin });
  const unchanged = { name, origin, isRenamed: false };
  if (copies.some((stack) => isSameProject(origin, stack.origin))) return unchanged;
  const namesake = copies.find((stack) => stack.name === name);
  if (namesake) {
    if (!(await sharesHistory(origin, remote, namesake, caller))) return unchanged;
    if (requested === undefined && !isForced) throw renameOrFork(name, 'pass another name');
    const renamed = withAlias(origin, namesake.origin);
    return { name: requested ?? chooseName({ ...checkout, origin: renamed }), origin: renamed, isRenamed: true };
  }
  if (requested !== undefined) return unchanged;
  for (const stack of copies) {
    const declared = declaredNameOf({ ...stack, ...named }, stack.read);
    const isOwnName = (declaredNameOf(checkout.found, checkout.read) ?? declared) !== stack.origin.name;
    if (isOwnName || (await sharesHistory(origin, remote, stack, caller)) === false) continue;
    throw renameOrFork(stack.name, `add --name ${name}`);
  }
  return unchanged;
}

const renameOrFork = (stack: string, toSeparate: string) =>
  badInput(
    `Stack ${stack} was deployed from another git address, and skep cannot tell whether this is the same project or a fork. If the repository was renamed, run this command once with --name ${stack}. For a separate stack with empty volumes, ${toSeparate}. Nothing was written.`,
  );

/** Gives a checkout the identity of the stack that knows its address as an alias, or that its SSH alias leads to. */
export async function withKnownAddress(
  origin: ProjectOrigin,
  remote: Remote | null,
  deployed: readonly ProjectOrigin[],
  caller: Caller,
): Promise<ProjectOrigin> {
  const origins = deployed.filter(({ repository }) => repository);
  if (remote === null || origins.length === 0) return origin;
  const find = (url: string) =>
    origins.find((other) => digestsOf(other).includes(repositoryDigestOf({ ...remote, url })));
  const known = find(remote.url) ?? find(await resolveSshAlias(remote.url, caller));
  // Only the stack that was first released from a new address has recorded it.
  return origins.filter((other) => known && isSameProject(known, other)).reduce(withAlias, origin);
}

/**
 * Whether a stack from another address came from this directory of a repository with this history. The checkout is then
 * either that repository after a rename, or a fork of it. Undefined if a shallow clone cannot fetch its history.
 */
async function sharesHistory(
  origin: ProjectOrigin,
  remote: Remote | null,
  stack: DeployedProject,
  caller: Caller,
): Promise<boolean | undefined> {
  if (remote === null || isSameProject(origin, stack.origin) !== false) return false;
  const { root, directory } = remote;
  const isSamePlace = origin.directory === stack.origin.directory;
  const { commit, branch } = stack.release ?? {};
  if (!isSamePlace && (directory !== '' || !commit)) return false;
  if (await isOtherDirectory(remote, stack.origin, caller)) return false;
  // A copy records no commit, but may itself be committed in this repository.
  if (!commit) return stack.release === null && repositoryOf(realPathOf(stack.home)) === root;
  const shared = branch?.base ?? commit.commit;
  const search = async () => (await hasCommit(root, shared, caller)) || null;
  const { found, isIncomplete } = await searchHistory(root, search, caller);
  return isIncomplete ? undefined : (found ?? fetchCommit(root, shared, caller));
}

/** The projects of a monorepo share their history too. */
async function isOtherDirectory(remote: Remote, other: ProjectOrigin, caller: Caller): Promise<boolean> {
  const listing = await gitOutput(remote.root, ['ls-tree', '-r', '-d', '-z', '--name-only', 'HEAD'], caller);
  const digests = digestsOf(other);
  // The last field is empty, and stands for the root.
  const directories = (listing?.toString() ?? '').split('\0');
  return directories.some((directory) => digests.includes(repositoryDigestOf({ ...remote, directory })));
}
