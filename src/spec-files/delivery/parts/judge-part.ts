import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Caller } from '../../../base/caller.ts';
import type { Paths } from '../../../model/paths.ts';
import type { LocatedSpec } from '../../spec-files.ts';
import { projectPath } from '../cluster-files.ts';
import { digestOf, readLastPush } from '../last-push.ts';
import { entryIn } from '../releases.ts';
import { specDigestOf, specOriginOf } from '../spec-origin.ts';
import { ancestryOf, historyOf, specHistoryOf } from './history.ts';
import { readLastMerge } from './last-merge.ts';
import { originsIn, type PartOrigin, type PushedLayer } from './origins.ts';
import { ownershipOf, type Relation, type ReleaseHeads } from './ownership.ts';
import { ABSENT, choicesOf, entryPart, type Parts, partsOf, stackOf, versionOf } from './spec-parts.ts';

/** Decides whether the local version of a part may replace the controller's. It fetches nothing. */

export interface TwoSpecs {
  readonly local: LocatedSpec;
  /** The spec in `pushed`. Both are valid. */
  readonly remote: LocatedSpec;
  readonly pushed: PushedLayer;
}

export interface Judgment {
  readonly part: string;
  /**
   * `foreign`: the file lacks another repository's entry. `trimmed`: the same, but it once had it. `new`: the controller
   * lacks the part, and the file has a version that is not outdated.
   */
  readonly verdict: 'foreign' | 'trimmed' | 'newer' | 'outdated' | 'new' | 'conflict';
  readonly origin: PartOrigin;
  readonly sender: Relation;
  /** Of an entry. `unknown` for a setting. */
  readonly owner: Relation;
  /**
   * Why the local version may be nobody's edit, whatever the verdict.
   * - `undoesOther`: another repository sent the part, and the file lacks it or has an earlier version, as after the revert of a copy.
   * - `removesUnowned`: the file lacks an entry that is not certainly this repository's.
   */
  readonly doubt: 'undoesOther' | 'removesUnowned' | null;
}

type Facts = Omit<Judgment, 'verdict' | 'doubt'>;

interface Rules {
  /** Compare an entry without `released` and its results. */
  readonly ignoresResults: boolean;
  /** An earlier version that git has restored replaces what this directory sent. A push means that, and a release does not. */
  readonly undoesOwn: boolean;
}

export async function createJudge(
  { local, remote, pushed }: TwoSpecs,
  releases: ReleaseHeads,
  paths: Paths,
  caller: Caller,
) {
  const cluster = local.document.name ?? '';
  const originOf = originsIn(pushed, remote);
  const history = specHistoryOf(local, caller);
  // The file may have been renamed since it was sent.
  const sentHistory = remote.file.path === local.file.path ? history : specHistoryOf(remote, caller);
  const unlisted = [...partsOf(remote).keys()].filter((part) => !partsOf(local).has(part));
  const isAncestor = ancestryOf(
    paths.specs,
    caller,
    unlisted.flatMap((part) => originOf(part).commit ?? []),
  );
  const { ownerOf, senderOf, hasOwnAddress, isFromOtherOwner } = await ownershipOf(
    releases,
    isAncestor,
    paths.specs,
    caller,
  );
  // A runner may keep its state directory between the jobs of all branches.
  const isPipeline = caller.env.SKEP_PIPELINE === 'true';
  const lastMerge = isPipeline ? null : await readLastMerge(cluster, paths);
  const lastPush = isPipeline ? null : await readLastPush(cluster, paths, pushed.files);
  const specFile = projectPath(paths.specs, remote.file.path);
  const hasSentFile = lastPush?.own[specFile] === digestOf(pushed.files[specFile] ?? '');
  const { spec } = local.document;
  const isEarlierFile = spec !== null && specOriginOf(pushed).earlier.includes(specDigestOf(spec));

  /** skep 0.11 recorded no parts, but it released only with a spec that the controller then had, or had had before. */
  async function wasReleased(matches: (parts: Parts) => boolean): Promise<boolean> {
    for (const [stack, { commit, releasedAt }] of releases) {
      const origin = originOf(entryPart(stack));
      if (!commit || origin.releasedAt === releasedAt || (await ownerOf(entryPart(stack), origin)) !== 'own') continue;
      const parts = await history.at(commit.commit);
      if (parts && matches(parts)) return true;
    }
    return false;
  }

  /** @param wasReplaced the controller had the local version before. A late commit or a rebase only makes that look like a later edit */
  async function isInHistory(
    { commit, at }: PartOrigin,
    matches: (parts: Parts) => boolean,
    wasReplaced: boolean,
  ): Promise<boolean> {
    for (const candidate of [commit, pushed.commit]) {
      if (!candidate || !(await isAncestor(candidate))) continue;
      const parts = (await history.at(candidate)) ?? (await sentHistory.at(candidate));
      if (parts && matches(parts)) return true;
    }
    return wasReplaced ? history.committedSince(at, matches) : history.hadSince(at, matches);
  }

  /**
   * skep 0.11 recorded no owner for a stack without a release, and made every repository list all entries. Only the stack's own
   * repository needed its Compose files.
   */
  async function isBorrowedEntry(part: string, { owner }: PartOrigin): Promise<boolean> {
    const entry = entryIn(remote, stackOf(part) ?? '');
    if (!entry || entry.released || owner || !(await history.at('HEAD'))) return false;
    for (const file of entry.compose) {
      const path = resolve(dirname(remote.file.path), file);
      if (existsSync(path) || lastPush?.own[projectPath(paths.specs, path)]) return false;
      if (await historyOf(path, () => true, caller).hadSince(0, () => true)) return false;
    }
    return true;
  }

  async function verdictOf(
    { part, origin, sender, owner }: Facts,
    { ignoresResults, undoesOwn }: Rules,
  ): Promise<Judgment['verdict']> {
    const compared = (version: string): string => (ignoresResults ? choicesOf(version) : version);
    const versionIn = (parts: Parts): string => compared(versionOf(parts, part));
    const [mine, theirs] = [versionIn(partsOf(local)), compared(origin.version)];
    const last = lastMerge?.agreed[part];
    const agreed = last && compared(last.version);

    async function isEdited(): Promise<boolean> {
      if (agreed === mine) return false;
      const committed = await history.at('HEAD');
      if (!committed) return agreed !== undefined;
      return versionIn(committed) !== mine || history.changedSince(origin.at, versionIn);
    }

    if (mine === ABSENT && owner === 'other')
      return (await history.hadSince(0, (parts) => parts.has(part))) ? 'trimmed' : 'foreign';
    // Only a forced push removes the entry of another repository, which may add it again.
    if (theirs === ABSENT && sender === 'other' && owner === 'own') return 'new';
    const wasReplaced = last !== undefined && agreed === mine && last.at < origin.at;
    if (await isInHistory(origin, (parts) => versionIn(parts) === theirs, wasReplaced)) return 'newer';
    const isAgreed = last !== undefined && agreed === theirs && last.at >= origin.at;
    const isSentHere = hasSentFile || (isAgreed && last.isSent);
    if (undoesOwn && sender !== 'other' && isSentHere) return 'newer';
    const isEarlier =
      mine === ABSENT ||
      isEarlierFile ||
      origin.earlier.some((version) => compared(version) === mine) ||
      (await wasReleased((parts) => versionIn(parts) === mine));
    if (isEarlier && !(await isEdited())) return 'outdated';
    // In git, a version that this directory merely had may have been discarded before the edit.
    if (isSentHere || (isAgreed && !(await history.at('HEAD')))) return 'newer';
    return theirs === ABSENT ? 'new' : 'conflict';
  }

  /** Whether this directory sent the controller's version. */
  function hasSent({ part, origin }: Facts): boolean {
    const last = lastMerge?.agreed[part];
    return last?.isSent === true && last.version === origin.version && last.at >= origin.at;
  }

  async function hasEntryOf(...relations: readonly Relation[]): Promise<boolean> {
    for (const part of partsOf(remote).keys())
      if (stackOf(part) !== null && relations.includes(await ownerOf(part, originOf(part)))) return true;
    return false;
  }

  async function doubtOf(facts: Facts): Promise<Judgment['doubt']> {
    const { part, origin, sender, owner } = facts;
    const mine = versionOf(partsOf(local), part);
    const isEntry = stackOf(part) !== null;
    if (isEntry && mine === ABSENT) {
      // Without a remote, only the state directory identifies the sender.
      const isOwn =
        hasOwnAddress(part, origin) || (!origin.owner?.length && !origin.repository.length && hasSent(facts));
      return isOwn ? null : 'removesUnowned';
    }
    if (mine !== ABSENT && !origin.earlier.includes(mine)) return null;
    const entries = isEntry ? [part] : [...partsOf(remote).keys()].filter((name) => stackOf(name) !== null);
    if (isFromOtherOwner(origin, entries.map(originOf))) return 'undoesOther';
    if (isEntry) return owner === 'other' && sender === 'other' ? 'undoesOther' : null;
    // An unknown sender may be another repository, unless all entries are this one's.
    const isOther =
      sender === 'other' || (sender === 'unknown' && !hasSent(facts) && (await hasEntryOf('unknown', 'other')));
    return isOther ? 'undoesOther' : null;
  }

  return {
    async judge(part: string, rules: Rules): Promise<Judgment> {
      const origin = originOf(part);
      const owner = stackOf(part) === null ? 'unknown' : await ownerOf(part, origin);
      const facts = { part, origin, owner, sender: await senderOf(part, origin) };
      const doubt = await doubtOf(facts);
      const verdict = await verdictOf(facts, rules);
      // A clone that is behind lacks the Compose files too, so an outdated file stays outdated.
      const isDeleted = verdict !== 'outdated' && verdict !== 'foreign' && !partsOf(local).has(part);
      return { ...facts, doubt, verdict: isDeleted && (await isBorrowedEntry(part, origin)) ? 'trimmed' : verdict };
    },
    /** Whether another repository has an entry in the controller's spec. */
    isShared: () => hasEntryOf('other'),
  };
}
