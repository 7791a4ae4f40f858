import type { EventSink } from '../../base/events.ts';
import type { Declared } from '../../model/declared.ts';
import type { ClusterRecord } from '../../model/record.ts';
import type { Ancestry } from './git-ancestry.ts';
import type { Source } from './source.ts';

/** Guards against a checkout that was rewound, has diverged, or is older than another controller's. */
export interface LaggingGuard {
  /**
   * Returns `declared`, with `behind` when `commit` is older than the commit from which the recorded spec was accepted.
   */
  heed(declared: Declared, record: ClusterRecord | null, commit: string | null): Promise<Declared>;
  /**
   * Returns why `commit` does not show the removal of a spec that was accepted at one commit and last seen at another.
   * Null if it does, or git cannot tell.
   */
  strayed(commit: string | null, accepted: string | null, seen: string | null): Promise<string | null>;
}

export function createLaggingGuard(source: Pick<Source, 'ageOf'>, sink: EventSink): LaggingGuard {
  /** Cached results by commit pair, while `commit` is checked out. History is immutable, so they stay valid. */
  let answers = { commit: '', ages: new Map<string, Ancestry>() };

  async function ageOf(commit: string, other: string, one = commit): Promise<Ancestry> {
    if (answers.commit !== commit) answers = { commit, ages: new Map() };
    const { ages } = answers;
    const pair = `${one} ${other}`;
    const known = ages.get(pair);
    if (known) return known;
    const age = await source.ageOf(one, other);
    if (age.kind === 'silent') return age;
    if (age.kind === 'unknown') {
      sink.emit('SKP111', { what: `${short(one)} and ${short(other)}: ${age.because}`, commit, accepted: other });
    }
    ages.set(pair, age);
    return age;
  }

  /**
   * Returns the last commit known to contain the spec: the one where it was last seen, unless the accepted commit
   * descends from that. A controller that crashed right after accepting a spec did not persist the commit.
   */
  async function lastWith(commit: string, accepted: string | null, seen: string): Promise<string> {
    if (accepted === null || !hasDiverged(await ageOf(commit, accepted))) return seen;
    const { kind } = await ageOf(commit, seen, accepted);
    // While git is not responding, treat the spec as hidden, not removed.
    return kind === 'newer' || kind === 'silent' ? accepted : seen;
  }

  return {
    async heed(declared, record, commit) {
      const accepted = record?.source.commit ?? null;
      if (declared.kind !== 'document' || commit === null || accepted === null || commit === accepted) return declared;
      if (declared.desired.specHash === record?.specHash) return declared;
      const why = whyOlder(await ageOf(commit, accepted), commit, accepted);
      return why === null ? declared : { ...declared, behind: why };
    },
    async strayed(commit, accepted, seen) {
      if (commit === null || commit === accepted) return null;
      const why = accepted && whyOlder(await ageOf(commit, accepted), commit, accepted);
      if (why) return why;
      if (seen === null || seen === commit) return null;
      const last = await lastWith(commit, accepted, seen);
      const age = await ageOf(commit, last);
      if (!hasDiverged(age)) return whyOlder(age, commit, last);
      return `the checkout is at commit ${short(commit)}, which does not descend from ${short(last)}, the last commit with the spec`;
    },
  };
}

/** Whether a commit definitely does not descend from the other. */
const hasDiverged = (age: Ancestry): boolean => (age.kind === 'beside' || age.kind === 'unknown') && age.isWhole;

function whyOlder(age: Ancestry, commit: string, accepted: string): string | null {
  const [one, other] = [short(commit), short(accepted)];
  if (age.kind === 'older') return `the checkout is at commit ${one}, which is older than the accepted commit ${other}`;
  if (age.kind === 'silent') return `cannot determine whether commit ${one} is older than ${other}: ${age.because}`;
  return null;
}

/** Abbreviates a hash for display. */
const short = (commit: string): string => commit.slice(0, 10);
