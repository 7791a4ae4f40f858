import type { EventSink } from '../../base/events.ts';
import type { Declared } from '../../model/declared.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Ancestry } from './git-ancestry.ts';
import type { SpecSource } from './source.ts';

/** Guards against a checkout that was rewound, has diverged, or is older than another controller's. */
export interface LaggingGuard {
  /**
   * Returns `declared`, with `behind` when `commit` is older than the commit from which the recorded spec was accepted.
   */
  checkCommit(declared: Declared, record: ClusterRecord | null, commit: string | null): Promise<Declared>;
  /**
   * Returns why `commit` does not show the removal of a spec that was accepted at one commit and last seen at another.
   * Null if it does, or git cannot tell.
   */
  checkHistory(commit: string | null, accepted: string | null, lastSeen: string | null): Promise<string | null>;
}

export function createLaggingGuard(source: Pick<SpecSource, 'ancestryOf'>, sink: EventSink): LaggingGuard {
  /** Cached results by commit pair, while `commit` is checked out. History is immutable, so they stay valid. */
  let cache = { commit: '', ages: new Map<string, Ancestry>() };

  async function ancestryOf(commit: string, other: string, subject = commit): Promise<Ancestry> {
    if (cache.commit !== commit) cache = { commit, ages: new Map() };
    const { ages } = cache;
    const pair = `${subject} ${other}`;
    const cached = ages.get(pair);
    if (cached) return cached;
    const ancestry = await source.ancestryOf(subject, other);
    if (ancestry.kind === 'silent') return ancestry;
    if (ancestry.kind === 'unknown') {
      sink.emit('SKP111', {
        what: `${shortHash(subject)} and ${shortHash(other)}: ${ancestry.because}`,
        commit,
        accepted: other,
      });
    }
    ages.set(pair, ancestry);
    return ancestry;
  }

  /**
   * Returns the last commit known to contain the spec: the one where it was last seen, unless the accepted commit
   * descends from that. A controller that crashed right after accepting a spec did not persist the commit.
   */
  async function lastCommitWithSpec(commit: string, accepted: string | null, lastSeen: string): Promise<string> {
    if (accepted === null || !hasDiverged(await ancestryOf(commit, accepted))) return lastSeen;
    const { kind } = await ancestryOf(commit, lastSeen, accepted);
    // While git is not responding, treat the spec as hidden, not removed.
    return kind === 'newer' || kind === 'silent' ? accepted : lastSeen;
  }

  return {
    async checkCommit(declared, record, commit) {
      const accepted = record?.source.commit ?? null;
      if (declared.kind !== 'document' || commit === null || accepted === null || commit === accepted) return declared;
      if (declared.desired.specHash === record?.specHash) return declared;
      const reason = olderCommitReason(await ancestryOf(commit, accepted), commit, accepted);
      return reason === null ? declared : { ...declared, behind: reason };
    },
    async checkHistory(commit, accepted, lastSeen) {
      if (commit === null || commit === accepted) return null;
      const reason = accepted && olderCommitReason(await ancestryOf(commit, accepted), commit, accepted);
      if (reason) return reason;
      if (lastSeen === null || lastSeen === commit) return null;
      const last = await lastCommitWithSpec(commit, accepted, lastSeen);
      const ancestry = await ancestryOf(commit, last);
      if (!hasDiverged(ancestry)) return olderCommitReason(ancestry, commit, last);
      return `the checkout is at commit ${shortHash(commit)}, which does not descend from ${shortHash(last)}, the last commit with the spec`;
    },
  };
}

/** Whether a commit definitely does not descend from the other. */
const hasDiverged = (ancestry: Ancestry): boolean =>
  (ancestry.kind === 'beside' || ancestry.kind === 'unknown') && ancestry.hasFullHistory;

function olderCommitReason(ancestry: Ancestry, commit: string, accepted: string): string | null {
  const shortCommit = shortHash(commit);
  const shortAccepted = shortHash(accepted);
  if (ancestry.kind === 'older')
    return `the checkout is at commit ${shortCommit}, which is older than the accepted commit ${shortAccepted}`;
  if (ancestry.kind === 'silent')
    return `cannot determine whether commit ${shortCommit} is older than ${shortAccepted}: ${ancestry.because}`;
  return null;
}

/** Abbreviates a hash for display. */
const shortHash = (commit: string): string => commit.slice(0, 10);
