import type { Clock } from '../../base/clock.ts';
import type { Hints } from '../../base/hints.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { ObservedHost } from '../../model/hosts/observed-host.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Connections } from './connections.ts';

/**
 * How often an unreachable host is polled. A server takes a minute or two to boot. One attempt costs 10 ms of CPU, or
 * 150 ms if ssh reaches the handshake.
 */
const POLL_INTERVAL_MS = 15_000;
/** Shorter for lost managers: two that return together form a second swarm until skep removes them from it. */
const LOST_MANAGER_POLL_MS = 5_000;
const POLL_TIMEOUT_MS = 5_000;

interface PolledHost extends Pick<ObservedHost, 'id' | 'engine'> {
  /** The manager was declared lost, and its swarm continued without it. */
  readonly isLost?: true;
}

/** Polls unreachable hosts, because nothing else reports that a host is back. */
export interface UnreachableHostPoller {
  /** Call this at every observation. */
  await(cluster: ClusterName, hosts: readonly PolledHost[]): void;
}

export function createUnreachableHostPoller(
  connections: Connections,
  hints: Pick<Hints<ClusterName>, 'give' | 'areHeard'>,
  clock: Clock,
  closed: AbortSignal,
): UnreachableHostPoller {
  /** The polled hosts, as `cluster/name`. Polling stops when an observation reaches the host. */
  const silent = new Set<string>();

  async function follow(cluster: ClusterName, { id, isLost }: PolledHost, key: string): Promise<void> {
    while (silent.has(key)) {
      await clock.sleep(isLost ? LOST_MANAGER_POLL_MS : POLL_INTERVAL_MS, closed);
      const call = { method: 'GET', path: '/version', limitMs: POLL_TIMEOUT_MS } as const;
      const said = await tryEngineCall(id, closed, () => connections.to(cluster, id).call(call, closed));
      if (said.ok && silent.has(key)) return hints.give(cluster);
    }
  }

  return {
    await(cluster, hosts) {
      for (const host of hosts) {
        const key = `${cluster}/${host.id}`;
        if (host.engine !== null) silent.delete(key);
        else if (!silent.has(key) && hints.areHeard()) {
          silent.add(key);
          follow(cluster, host, key)
            .catch(() => {}) // skep is shutting down
            .finally(() => silent.delete(key));
        }
      }
    },
  };
}
