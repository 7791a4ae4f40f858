import type { Clock } from '../../../base/clock.ts';
import { describeError, type EventSink } from '../../../base/events.ts';
import { remediedBy } from '../../../model/diagnosis.ts';
import type { ClusterName } from '../../../model/ids.ts';
import type { GitStatus } from '../../../model/status/fleet-status.ts';
import type { Notice } from '../../../model/status/status.ts';
import type { Commit, GitClone } from './clone.ts';
import { diagnose, GitProblem, UnusableCommit } from './failure.ts';

const POLL_MS = 30_000;
/** Until a repository is configured, the loop only reads local state. */
const IDLE_MS = 5_000;

/** One poll of a repository, for the place from which a controller reads its files. */
interface GitPoll {
  readonly clone: GitClone;
  /** The commit that is in effect. Null if there is none. */
  readonly current: string | null;
  /** Puts the fetched commit into effect, and returns whether that changed anything. Rejects to refuse the commit. */
  apply(commit: Commit): Promise<boolean>;
  publishStatus(): Promise<void>;
}

/** Prepares a poll. Resolves to null if no repository is configured. */
export type GitTarget = (signal: AbortSignal) => Promise<GitPoll | null>;

/** Applies each new commit of a branch. If that fails, the last good commit stays in effect. */
export interface GitFollower {
  /** Rejects only if `signal` aborts. */
  poll(signal: AbortSignal): Promise<void>;
  /** Polls until `signal` aborts. Never rejects. */
  run(signal: AbortSignal): Promise<void>;
  /** Null if no repository is configured, or before the first poll. */
  status(): GitStatus | null;
  /** The problem of the last poll, if any. */
  notices(): readonly Notice[];
  /** Calls `listener` whenever the notices change, until `signal` aborts. */
  onChange(listener: () => void, signal: AbortSignal): void;
}

export interface GitFollowerOptions {
  readonly target: GitTarget;
  /** For the events. Omitted if the repository is that of several clusters. */
  readonly cluster?: ClusterName;
  readonly clock: Clock;
  readonly sink: EventSink;
}

export function createGitFollower({ target, cluster, clock, sink }: GitFollowerOptions): GitFollower {
  const subject = cluster ? { cluster } : {};
  let status: GitStatus | null = null;
  let notice: Notice | null = null;
  const changes = new EventTarget();

  /** Returns the problem, if there is one. */
  async function synchronize({ clone, current, apply, publishStatus }: GitPoll): Promise<Notice | null> {
    const { branch } = clone.source;
    const known: GitStatus = {
      branch,
      commit: current,
      fetchedAt: status?.branch === branch ? status.fetchedAt : null,
    };
    // The last refusal stays visible during the fetch.
    status = { ...known, ...(status?.refused && { refused: status.refused }) };
    const noticeOf = (failed: string, error: unknown, consequence: string): Notice => {
      const problem =
        error instanceof GitProblem ? error : diagnose(describeError(error), clone.source, clone.remedies);
      return {
        kind: 'ControllerTask',
        what: `${failed}: ${problem.message}${consequence}`,
        ...remediedBy({ text: problem.remedy, command: problem.command }),
      };
    };
    let failed = `skep cannot fetch the branch ${branch}`;
    let fetched = '';
    try {
      const commit = await clone.fetch();
      fetched = commit.hash;
      status = { ...status, fetchedAt: new Date(clock.now()).toISOString() };
      const short = commit.hash.slice(0, 8);
      failed = `skep did not apply commit ${short} of the branch ${branch}`;
      if (await apply(commit)) sink.emit('SKP524', { ...subject, what: `${short} by ${commit.author}` });
      status = { branch, commit: commit.hash, fetchedAt: status.fetchedAt };
    } catch (error) {
      if (error instanceof UnusableCommit)
        status = { ...status, refused: { commit: fetched, because: `${error.message}; to resolve: ${error.remedy}` } };
      await clone.discard().catch(() => {}); // the next poll reports a disk that is still unwritable
      return noticeOf(failed, error, current === null ? '' : `. Commit ${current.slice(0, 8)} stays in effect`);
    }
    return publishStatus().then(
      () => null,
      (error) => noticeOf('skep cannot publish the status on the branch skep-status', error, ''),
    );
  }

  async function poll(signal: AbortSignal): Promise<void> {
    let found: Notice | null = null;
    try {
      const prepared = await target(signal);
      if (prepared) found = await synchronize(prepared);
      else status = null;
    } catch (error) {
      const cure = error instanceof GitProblem ? error.remedy : 'resolve that error';
      found = {
        kind: 'ControllerTask',
        what: `skep cannot follow the git repository: ${describeError(error)}`,
        ...remediedBy(cure),
      };
    }
    signal.throwIfAborted();
    const isChanged = found?.what !== notice?.what;
    notice = found;
    if (found && isChanged) sink.emit('SKP525', { ...subject, what: found.what });
    if (isChanged) changes.dispatchEvent(new Event('change'));
  }

  return {
    poll,
    status: () => status,
    notices: () => (notice ? [notice] : []),
    onChange: (listener, signal) => changes.addEventListener('change', listener, { signal }),
    async run(signal) {
      try {
        for (;;) {
          await poll(signal);
          await clock.sleep(status === null && notice === null ? IDLE_MS : POLL_MS, signal);
        }
      } catch (error) {
        if (!signal.aborted) sink.emit('SKP412', { what: describeError(error) });
      }
    },
  };
}
