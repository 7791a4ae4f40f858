import { relative } from 'node:path';
import { realPathOf, repositoryOf } from '../../../base/ask-git.ts';
import type { Caller } from '../../../base/caller.ts';
import { parseJson } from '../../../base/parse-json.ts';
import type { Files } from '../../../model/installed/file-set.ts';
import { isReleased, type StackSource, stackSourceSchema } from '../../../model/stack-source.ts';
import { placeDigestOf, repositoryDigestsOf } from '../../git-remote.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { decodeFile } from '../cluster-files.ts';
import { releasePath } from '../releases.ts';
import type { PartOrigin } from './origins.ts';
import { stackOf } from './spec-parts.ts';

/** Tells the parts that came from this repository from those of another one. */

const releaseHeadSchema = stackSourceSchema.pick({ origin: true, commit: true, releasedAt: true });
/** By stack. */
export type ReleaseHeads = ReadonlyMap<string, Pick<StackSource, 'origin' | 'commit' | 'releasedAt'>>;

/** Of the stacks that the controller's spec lists as released. */
export const releaseHeadsIn = (files: Files, remote: LocatedSpec): ReleaseHeads =>
  new Map(
    (remote.document.spec?.spec.stacks ?? []).filter(isReleased).flatMap(({ name }) => {
      const head = parseJson(releaseHeadSchema, decodeFile(files[releasePath(name)]));
      return head ? [[name, head] as const] : [];
    }),
  );

type Project = StackSource['origin'];

const addressesOf = ({ repository, aliases }: Project): readonly string[] =>
  repository ? [repository, ...(aliases?.split(' ') ?? [])] : [];
const overlaps = (a: readonly string[], b: readonly string[]): boolean => a.some((one) => b.includes(one));

/** Whether a stack is one of a project's several, and does not have the project's name, as one for staging. */
export const isSecondStack = (stack: string, project: Project, releases: ReleaseHeads): boolean =>
  stack !== project.name &&
  [...releases].some(([name, { origin }]) => name !== stack && overlaps(addressesOf(origin), addressesOf(project)));

/** `unknown`: skep 0.11 sent the part, or its sender has no git remote. */
export type Relation = 'own' | 'other' | 'unknown';

/** @param hasCommit recognizes this repository after a rename */
export async function ownershipOf(
  releases: ReleaseHeads,
  hasCommit: (commit: string) => Promise<boolean>,
  specs: string,
  caller: Caller,
) {
  const remote = await repositoryDigestsOf(specs, caller);
  const projects = [...releases.values()].map(({ origin }) => addressesOf(origin));
  const ownProjects = projects.filter((addresses) => overlaps(addresses, remote));
  const own = [...remote, ...ownProjects.flat()];
  const real = realPathOf(specs);
  const rootDirectory = placeDigestOf(relative(real, repositoryOf(real) ?? real));

  async function relationOf(addresses: readonly string[], commit: string | null | undefined): Promise<Relation> {
    if (overlaps(addresses, own) || (commit && (await hasCommit(commit)))) return 'own';
    return addresses.length > 0 ? 'other' : 'unknown';
  }

  /** A fork has the commits of its original, so they do not count for a stack whose release records a rename. */
  async function ownerOf(part: string, { owner, repository, commit }: PartOrigin): Promise<Relation> {
    const release = releases.get(stackOf(part) ?? '');
    if (owner?.length) return relationOf(owner, !release && overlaps(owner, repository) ? commit : null);
    // skep 0.11 recorded no owner, so the repository that last changed the entry counts.
    if (!release) return relationOf(stackOf(part) === null ? [] : repository, commit);
    if (release.origin.directory === rootDirectory) return relationOf(addressesOf(release.origin), null);
    const relation = await relationOf(addressesOf(release.origin), release.commit?.commit);
    // A repository that releases nothing may have the specs of all projects.
    return relation === 'other' && ownProjects.length === 0 ? 'unknown' : relation;
  }

  const senderOf = (part: string, origin: PartOrigin): Promise<Relation> =>
    origin.repository.length > 0 ? relationOf(origin.repository, origin.commit) : ownerOf(part, origin);

  /** Unlike `ownerOf`, this accepts only the remote's address: a fork has the commits, and any repository may edit an entry. */
  function hasOwnAddress(part: string, { owner }: PartOrigin): boolean {
    const release = releases.get(stackOf(part) ?? '');
    return overlaps(owner?.length ? owner : release ? addressesOf(release.origin) : [], own);
  }

  /**
   * Whether a part came from another address that has one of these entries. Having the sender's commit then proves nothing: a repository
   * that began as its clone, or that merges its branch, has that too.
   */
  const isFromOtherOwner = ({ repository }: PartOrigin, entries: readonly PartOrigin[]): boolean =>
    !overlaps(repository, own) && entries.some(({ owner = [] }) => overlaps(owner, repository));

  return { ownerOf, senderOf, hasOwnAddress, isFromOtherOwner };
}
