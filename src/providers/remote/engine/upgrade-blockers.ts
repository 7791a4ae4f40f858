import type { Clock } from '../../../base/clock.ts';
import { RequestTimeoutError, withTimeout } from '../../../base/limit.ts';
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
const PENDING_CHECK_MESSAGE = 'is downloading packages to check whether Docker can be upgraded';

export interface UpgradeBlocker {
  /** What blocks the upgrade, and the remediation. Null if nothing does. */
  readonly reason: string | null;
  /** What the check is still waiting for. Undefined once it has finished. */
  readonly awaits?: string;
  /** False if the SSH login failed. `reason` is then ssh's error message. */
  readonly isReachable: boolean;
  /** True if the wait for an installation ended without its result. */
  readonly mayBeInstalling?: boolean;
  /** When skep retries, in ms since the epoch. Undefined if it retries as soon as nothing blocks the upgrade. */
  readonly triesAgainAt?: number;
  /** Why the last attempt failed, if nothing blocks another one. Undefined if none failed. */
  readonly failed?: string;
}

/** Parses why an upgrade failed: see `installScript`. */
export function parseFailure(text: string): UpgradeBlocker {
  const [, retryAt, reason] = /^later (\d+) (.*)$/.exec(text) ?? [];
  return { reason: reason ?? text, isReachable: true, ...(retryAt && { triesAgainAt: Number(retryAt) * 1_000 }) };
}

/** Preflight checks for changing a host's engine. skep runs them before it drains any host. */
export interface UpgradeBlockers {
  /** @param since ignore upgrades that failed before this time, in ms since the epoch */
  of(target: SshTarget, desiredVersion: string, since: number, signal: AbortSignal): Promise<UpgradeBlocker>;
  /** Records a failed upgrade, so that it is not retried immediately. */
  recordFailure(target: SshTarget, desiredVersion: string, failure: UpgradeBlocker): void;
  /** Records a successful upgrade. */
  forget(target: SshTarget, desiredVersion: string): void;
}

interface PendingCheck {
  readonly result: Promise<UpgradeBlocker>;
  /** When the result expires (monotonic clock). Null while the check is running. */
  expiresAt: number | null;
  readonly since: number;
}

/** @param closing aborts all checks. A check outlives the observation that started it */
export function createUpgradeBlockers(tunnels: Tunnels, clock: Clock, closing: AbortSignal): UpgradeBlockers {
  const checks = new Map<string, PendingCheck>();
  /** The reason for each failed upgrade, until it succeeds. */
  const failures = new Map<string, string>();
  const keyOf = (target: SshTarget, desiredVersion: string): string => JSON.stringify([target, desiredVersion]);

  async function runCheck(target: SshTarget, desiredVersion: string, since: number): Promise<UpgradeBlocker> {
    const output = await tryEngineCall(target.ssh, closing, () =>
      tunnels.run(target, checkScript(desiredVersion, since), CHECK_TIMEOUT_MS, closing),
    );
    if (!output.ok) {
      const reason = detailOf(output.problem);
      return { reason, isReachable: false };
    }
    const [, kind, rest = ''] = /^(no|later|facts) ?(.*)$/.exec(output.value) ?? [];
    if (kind === 'no') return { reason: rest, isReachable: true };
    if (kind === 'later') return parseFailure(output.value);
    const facts = parseFacts(rest, clock.now());
    return { reason: facts && findIncompatibility(facts), isReachable: true };
  }

  return {
    async of(target, desiredVersion, since, signal) {
      const key = keyOf(target, desiredVersion);
      let check = checks.get(key);
      if (!check || check.since < since || (check.expiresAt !== null && clock.monotonic() >= check.expiresAt)) {
        const fresh: PendingCheck = { result: runCheck(target, desiredVersion, since), expiresAt: null, since };
        fresh.result.then(
          ({ reason }) => {
            fresh.expiresAt = clock.monotonic() + (reason === null ? CLEAR_TTL_MS : BLOCKED_TTL_MS);
          },
          () => checks.delete(key),
        );
        checks.set(key, fresh);
        check = fresh;
      }
      const { result: pending } = check;
      try {
        const blocker = await withTimeout(clock, MAX_WAIT_MS, signal, () => pending);
        const failed = blocker.reason === null ? failures.get(key) : undefined;
        return failed === undefined ? blocker : { ...blocker, failed };
      } catch (error) {
        if (!(error instanceof RequestTimeoutError)) throw error;
        return { reason: null, isReachable: true, awaits: PENDING_CHECK_MESSAGE };
      }
    },
    recordFailure(target, desiredVersion, failure) {
      const key = keyOf(target, desiredVersion);
      if (failure.reason !== null) failures.set(key, failure.reason);
      const { since = 0 } = checks.get(key) ?? {};
      checks.set(key, { result: Promise.resolve(failure), expiresAt: clock.monotonic() + BLOCKED_TTL_MS, since });
    },
    forget: (target, desiredVersion) => void failures.delete(keyOf(target, desiredVersion)),
  };
}
