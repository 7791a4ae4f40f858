import type { Clock } from '../../../base/clock.ts';

/** How long a failed login is cached, so that all requests of one observation share one attempt. */
const RETRY_MS = 3_000;
/**
 * `ufw limit ssh` rejects the sixth connection within 30 s, and counts rejected ones too, so quick retries would never
 * get in again. They slow down after this many refused connections in a row.
 */
const MAX_QUICK_RETRIES = 4;
const SLOW_RETRY_MS = 10_000;
/**
 * Initial and maximum backoff after a denied login. OpenSSH 9.8 adds a 5 s penalty per failed login, and at 15 s blocks
 * the source address for all its users (sshd_config: PerSourcePenalties).
 */
const INITIAL_BACKOFF_MS = 15_000;
const MAX_BACKOFF_MS = 60_000;

export interface OpenLogin {
  /** Resolves when the connection ends, for any reason. */
  readonly ended: Promise<void>;
  close(): void;
}

interface CachedLogin<T> {
  readonly login: Promise<T>;
  hasFailed: boolean;
  /** When a failure expires (monotonic clock). */
  expiresAt: number;
  /** The `user@host` whose login was denied, at the host or at a bastion. Null if none was. */
  refusedBy: string | null;
  /** How many TCP connections in a row were refused, including this one. */
  refusedConnections: number;
}

/**
 * Caches SSH connections until they close. Reconnecting costs 0.6 s. Denied logins are retried with exponential
 * backoff. If a bastion denies the login, only one of its hosts retries on behalf of all.
 */
export interface LoginCache<T extends OpenLogin> {
  /** Returns null if there is no login, or it failed and may be retried. */
  find(key: string): Promise<T> | null;
  /** Caches a pending login. */
  set(key: string, login: Promise<T>): Promise<T>;
  hasFailed(key: string): boolean;
  forget(key: string): void;
  /** Closes all connections. */
  close(): Promise<void>;
}

export function createLoginCache<T extends OpenLogin>(clock: Clock): LoginCache<T> {
  const entries = new Map<string, CachedLogin<T>>();
  const refusals = new Map<string, { count: number; until: number }>();

  function refuse(login: string): void {
    const count = (refusals.get(login)?.count ?? 0) + 1;
    refusals.set(login, {
      count,
      until: clock.monotonic() + Math.min(INITIAL_BACKOFF_MS * 2 ** (count - 1), MAX_BACKOFF_MS),
    });
  }

  function isExpired({ hasFailed, expiresAt, refusedBy }: CachedLogin<T>): boolean {
    const refused = refusedBy === null ? undefined : refusals.get(refusedBy);
    return hasFailed && clock.monotonic() >= Math.max(expiresAt, refused?.until ?? 0);
  }

  return {
    find(key) {
      const entry = entries.get(key);
      return entry && !isExpired(entry) ? entry.login : null;
    },
    set(key, login) {
      const previousDenial = entries.get(key)?.refusedBy ?? null;
      const refusal = previousDenial === null ? undefined : refusals.get(previousDenial);
      // All other logins that were denied there wait for the result of this attempt.
      if (refusal) refusal.until = Number.POSITIVE_INFINITY;
      const refusedBefore = entries.get(key)?.refusedConnections ?? 0;
      const entry: CachedLogin<T> = { login, hasFailed: false, expiresAt: 0, refusedBy: null, refusedConnections: 0 };
      entries.set(key, entry);
      login.then(
        ({ ended }) => {
          if (previousDenial !== null) refusals.delete(previousDenial);
          return ended.then(() => void (entries.get(key) === entry && entries.delete(key)));
        },
        (error: Error) => {
          entry.hasFailed = true;
          if (error.message.includes('Connection refused')) entry.refusedConnections = refusedBefore + 1;
          entry.expiresAt =
            clock.monotonic() + (entry.refusedConnections > MAX_QUICK_RETRIES ? SLOW_RETRY_MS : RETRY_MS);
          entry.refusedBy = deniedLoginIn(error.message, previousDenial);
          if (previousDenial !== null && previousDenial !== entry.refusedBy) refusals.delete(previousDenial);
          // Concurrent denials count as one.
          if (entry.refusedBy !== null && (refusal || !refusals.has(entry.refusedBy))) refuse(entry.refusedBy);
        },
      );
      return login;
    },
    hasFailed: (key) => entries.get(key)?.hasFailed ?? false,
    forget: (key) => void entries.delete(key),
    async close() {
      const logins = await Promise.allSettled([...entries.values()].map(({ login }) => login));
      for (const login of logins) if (login.status === 'fulfilled') login.value.close();
    },
  };
}

/** An SSH server that has blocked an address closes its connections without a message. */
const deniedLoginIn = (message: string, previousDenial: string | null): string | null =>
  /(\S+@\S+): Permission denied \(/.exec(message)?.[1] ??
  (/Connection (closed|reset) by/.test(message) ? previousDenial : null);
