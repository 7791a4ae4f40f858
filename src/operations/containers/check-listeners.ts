import type { TimedCaller } from '../../base/caller.ts';
import { withTimeout } from '../../base/limit.ts';
import { type Engine, segment } from '../../docker/engine.ts';
import { readListeners } from '../../docker/listeners.ts';
import { addressOf } from './task-address.ts';
import { NODE_TIMEOUT_MS } from './task-containers.ts';

/** Checks that a task listens on the addresses to which Swarm and the proxy deliver its ports. */

export interface ExpectedListener {
  readonly port: number;
  /** The proxy and other services connect over the stack's own network, and a published port arrives on another one. */
  readonly kind: 'published' | 'routed' | 'exposed';
}

export interface MissedPort extends ExpectedListener {
  /** The other addresses on which the task listens on this port. */
  readonly addresses: readonly string[];
}

/** Without a health check, a task counts as running before its server has started. */
const STARTUP = { waitMs: 5_000, pollMs: 500 } as const;

const isLoopback = (address: string): boolean => address === '::1' || address.startsWith('127.');

/** Null if the listeners are unknown. */
export async function findMissedPorts(
  engine: Engine,
  container: string,
  expected: readonly ExpectedListener[],
  { clock, signal }: TimedCaller,
): Promise<readonly MissedPort[] | null> {
  const deadline = clock.monotonic() + STARTUP.waitMs;
  let published: readonly (string | null | undefined)[] | undefined;
  for (;;) {
    const listeners = await withTimeout(clock, NODE_TIMEOUT_MS, signal, (inner) =>
      readListeners(engine, container, inner),
    );
    if (listeners === null) return null;
    const missed: MissedPort[] = [];
    for (const { port, kind } of expected) {
      const addresses = listeners.flatMap((listener) => (listener.port === port ? listener.address : []));
      if (addresses.includes('0.0.0.0') || (kind !== 'published' && !addresses.every(isLoopback))) continue;
      published ??= await publishedAddressesOf(engine, container, signal);
      if (!addresses.some((address) => !isLoopback(address) && published?.includes(address)))
        missed.push({ port, kind, addresses });
    }
    if (missed.every(({ addresses }) => addresses.length > 0) || clock.monotonic() >= deadline) return missed;
    await clock.sleep(STARTUP.pollMs, signal);
  }
}

/** The routing mesh delivers to the address on the ingress network, and a host-mode port to that on the gateway bridge. */
async function publishedAddressesOf(engine: Engine, container: string, signal: AbortSignal) {
  const { NetworkSettings } = await engine.call<{
    readonly NetworkSettings: { readonly Networks: { readonly ingress?: { readonly IPAddress?: string } } | null };
  }>({ method: 'GET', path: `/containers/${segment(container)}/json` }, signal);
  return [NetworkSettings.Networks?.ingress?.IPAddress, await addressOf(engine, container, signal)];
}
