import type { Clock } from '../../base/clock.ts';
import type { Hints } from '../../base/hints.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { ObservedHost } from '../../model/hosts/observed-host.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { RemoteConnections } from './connections.ts';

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
  track(cluster: ClusterName, hosts: readonly PolledHost[]): void;
}

export function createUnreachableHostPoller(
  connections: RemoteConnections,
  hints: Pick<Hints<ClusterName>, 'notify' | 'hasSubscribers'>,
  clock: Clock,
  closed: AbortSignal,
): UnreachableHostPoller {
  /** The polled hosts, as `cluster/name`. Polling stops when an observation reaches the host. */
  const polled = new Set<string>();

  async function poll(cluster: ClusterName, { id, isLost }: PolledHost, key: string): Promise<void> {
    while (polled.has(key)) {
      await clock.sleep(isLost ? LOST_MANAGER_POLL_MS : POLL_INTERVAL_MS, closed);
      const call = { method: 'GET', path: '/version', limitMs: POLL_TIMEOUT_MS } as const;
      const response = await tryEngineCall(id, closed, () => connections.to(cluster, id).call(call, closed));
      if (response.ok && polled.has(key)) return hints.notify(cluster);
    }
  }

  return {
    track(cluster, hosts) {
      for (const host of hosts) {
        const key = `${cluster}/${host.id}`;
        if (host.engine !== null) polled.delete(key);
        else if (!polled.has(key) && hints.hasSubscribers()) {
          polled.add(key);
          poll(cluster, host, key)
            .catch(() => {}) // skep is shutting down
            .finally(() => polled.delete(key));
        }
      }
    },
  };
}
