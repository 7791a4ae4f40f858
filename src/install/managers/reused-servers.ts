import type { Clock } from '../../base/clock.ts';
import type { ServerEntry, Servers } from '../../providers/servers.ts';

/** `ufw limit ssh` rejects the sixth connection from one address within this time. */
const MAX_IDLE_MS = 30_000;

export interface ReusedServers {
  /** Calls `work` with the connections of the previous call, if they are still open and the entries are the same. */
  use<T>(machines: readonly ServerEntry[], work: (servers: Servers) => Promise<T>): Promise<T>;
  closeIfIdle(): Promise<void>;
  close(): Promise<void>;
}

/** Shares SSH connections between the synchronizations that follow each other while a manager joins. Not concurrent. */
export function reuseServers(
  open: (machines: readonly ServerEntry[]) => Servers,
  clock: Pick<Clock, 'monotonic'>,
): ReusedServers {
  let current: { readonly key: string; readonly servers: Servers } | null = null;
  let usedAt = 0;

  async function close(): Promise<void> {
    const closing = current;
    current = null;
    await closing?.servers.close();
  }

  return {
    async use(machines, work) {
      const key = JSON.stringify(machines);
      if (current?.key !== key) await close();
      current ??= { key, servers: open(machines) };
      try {
        return await work(current.servers);
      } finally {
        usedAt = clock.monotonic();
      }
    },
    async closeIfIdle() {
      if (clock.monotonic() - usedAt >= MAX_IDLE_MS) await close();
    },
    close,
  };
}
