import type { Clock } from '../../../base/clock.ts';
import { RequestTimeoutError, withLimit } from '../../../base/limit.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import { detailOf } from '../../../model/problem.ts';
import type { SshTarget } from '../ssh/ssh-args.ts';
import type { Tunnels } from '../ssh/tunnels.ts';
import { checkScript } from './check-script.ts';
import { findIncompatibility, parseFacts } from './compatibility.ts';

/** apt may first have to download its package lists and the packages. */
const CHECK_TIMEOUT_MS = 300_000;
/** How long an observation waits for the result. */
const MAX_WAIT_MS = 20_000;
/** How long results are cached. Blockers expire sooner because operators fix them, but each check costs a login. */
const CLEAR_TTL_MS = 300_000;
const BLOCKED_TTL_MS = 30_000;
const AWAITS = 'is downloading packages to check whether Docker can be upgraded';

export interface UpgradeBlocker {
  /** What blocks the upgrade, and the remediation. Null if nothing does. */
  readonly said: string | null;
  /** What the check is still waiting for. Undefined once it has finished. */
  readonly awaits?: string;
  /** False if the SSH login failed. `said` is then ssh's error message. */
  readonly isReached: boolean;
  /** When skep retries, in ms since the epoch. Undefined if it retries as soon as nothing blocks the upgrade. */
  readonly triesAgainAt?: number;
  /** Why the last attempt failed, if nothing blocks another one. Undefined if none failed. */
  readonly failed?: string;
}

/** Parses why an upgrade failed: see `installScript`. */
export function parseFailure(text: string): UpgradeBlocker {
  const [, next, said] = /^later (\d+) (.*)$/.exec(text) ?? [];
  return { said: said ?? text, isReached: true, ...(next && { triesAgainAt: Number(next) * 1_000 }) };
}

/** Preflight checks for changing a host's engine. skep runs them before it drains any host. */
export interface UpgradeBlockers {
  /** @param since ignore upgrades that failed before this time, in ms since the epoch */
  of(way: SshTarget, want: string, since: number, signal: AbortSignal): Promise<UpgradeBlocker>;
  /** Records a failed upgrade, so that it is not retried immediately. */
  note(way: SshTarget, want: string, failure: UpgradeBlocker): void;
  /** Records a successful upgrade. */
  forget(way: SshTarget, want: string): void;
}

interface PendingCheck {
  readonly answer: Promise<UpgradeBlocker>;
  /** When the result expires (monotonic clock). Null while the check is running. */
  until: number | null;
  readonly since: number;
}

/** @param closing aborts all checks. A check outlives the observation that started it */
export function createUpgradeBlockers(tunnels: Tunnels, clock: Clock, closing: AbortSignal): UpgradeBlockers {
  const known = new Map<string, PendingCheck>();
  /** The reason for each failed upgrade, until it succeeds. */
  const failures = new Map<string, string>();
  const keyOf = (way: SshTarget, want: string): string => JSON.stringify([way, want]);

  async function ask(way: SshTarget, want: string, since: number): Promise<UpgradeBlocker> {
    const asked = await tryEngineCall(way.ssh, closing, () =>
      tunnels.run(way, checkScript(want, since), CHECK_TIMEOUT_MS, closing),
    );
    if (!asked.ok) {
      const said = detailOf(asked.problem);
      return { said, isReached: false };
    }
    const [, kind, words = ''] = /^(no|later|facts) ?(.*)$/.exec(asked.value) ?? [];
    if (kind === 'no') return { said: words, isReached: true };
    if (kind === 'later') return parseFailure(asked.value);
    const facts = parseFacts(words, clock.now());
    return { said: facts && findIncompatibility(facts), isReached: true };
  }

  return {
    async of(way, want, since, signal) {
      const key = keyOf(way, want);
      let asked = known.get(key);
      if (!asked || asked.since < since || (asked.until !== null && clock.monotonic() >= asked.until)) {
        const fresh: PendingCheck = { answer: ask(way, want, since), until: null, since };
        fresh.answer.then(
          ({ said }) => {
            fresh.until = clock.monotonic() + (said === null ? CLEAR_TTL_MS : BLOCKED_TTL_MS);
          },
          () => known.delete(key),
        );
        known.set(key, fresh);
        asked = fresh;
      }
      const { answer: coming } = asked;
      try {
        const hindrance = await withLimit(clock, MAX_WAIT_MS, signal, () => coming);
        const failed = hindrance.said === null ? failures.get(key) : undefined;
        return failed === undefined ? hindrance : { ...hindrance, failed };
      } catch (error) {
        if (!(error instanceof RequestTimeoutError)) throw error;
        return { said: null, isReached: true, awaits: AWAITS };
      }
    },
    note(way, want, failure) {
      const key = keyOf(way, want);
      if (failure.said !== null) failures.set(key, failure.said);
      const { since = 0 } = known.get(key) ?? {};
      known.set(key, { answer: Promise.resolve(failure), until: clock.monotonic() + BLOCKED_TTL_MS, since });
    },
    forget: (way, want) => void failures.delete(keyOf(way, want)),
  };
}
