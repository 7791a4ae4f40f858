import type { Clock } from '../../base/clock.ts';
import type { Hints } from '../../base/hints.ts';
import { answer } from '../../docker/problems.ts';
import type { SeenHost } from '../../model/hosts/seen-host.ts';
import type { ClusterName } from '../../model/ids.ts';
import type { Connections } from './connections.ts';

/**
 * How often skep tries a silent host. A server takes a minute or two to start. One attempt costs 10 ms of CPU, and 150
 * ms if ssh gets as far as the handshake. Our choice.
 */
const EVERY_MS = 15_000;
/** The same for managers that were given up: two that are back at once are a second swarm until skep takes them out of it. */
const LOST_EVERY_MS = 5_000;
const LIMIT_MS = 5_000;

interface Awaited extends Pick<SeenHost, 'id' | 'engine'> {
  /** Its swarm went on without it. */
  readonly isLost?: true;
}

/** Waits for hosts that do not answer, since nothing else reports that a host is back. */
export interface Returns {
  /** Call it at each look. */
  await(cluster: ClusterName, hosts: readonly Awaited[]): void;
}

export function createReturns(
  connections: Connections,
  hints: Pick<Hints<ClusterName>, 'give' | 'areHeard'>,
  clock: Clock,
  closed: AbortSignal,
): Returns {
  /** Keys of cluster and name. skep stops waiting for a host when the host answers a look. */
  const silent = new Set<string>();

  async function follow(cluster: ClusterName, { id, isLost }: Awaited, key: string): Promise<void> {
    while (silent.has(key)) {
      await clock.sleep(isLost ? LOST_EVERY_MS : EVERY_MS, closed);
      const call = { method: 'GET', path: '/version', limitMs: LIMIT_MS } as const;
      const said = await answer(id, closed, () => connections.to(cluster, id).call(call, closed));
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
            .catch(() => {}) // skep ends
            .finally(() => silent.delete(key));
        }
      }
    },
  };
}
