import type { Clock } from '../../../base/clock.ts';
import { withLimit } from '../../../base/limit.ts';
import type { Engine } from '../../../docker/engine.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import type { Caller, Service } from '../../protocol/service.ts';
import type { ResourceHandlers } from '../../template/handler.ts';
import { type BalancerContext, configOf } from './balancer-config.ts';
import { createForwarders } from './forwarders.ts';
import { balancerHandlers, nameOf } from './handlers.ts';
import { isBalancer } from './listeners.ts';
import { loadBalancing } from './service.ts';

interface BalancersOptions {
  readonly engine: Engine;
  readonly clock: Clock;
  /** Resolves with the name of a Docker image that has Python, once the image is available. */
  image(signal: AbortSignal): Promise<string>;
  /** All accounts and regions that may have load balancers. */
  owners(): readonly Caller[];
  contextOf(owner: Caller): BalancerContext;
}

interface Balancers {
  readonly handlers: ResourceHandlers;
  readonly service: Service;
  /** After closing, load balancers keep running with their current targets. */
  close(): Promise<void>;
}

/** The longest that a load balancer can be unaware of a new instance. */
const SYNC_INTERVAL_MS = 1_000;
/** How long closing waits for an unresponsive Docker engine. */
const FINAL_SYNC_TIMEOUT_MS = 5_000;

/** Manages load balancers, and syncs their targets with Auto Scaling groups until closed. */
export function openBalancers({ engine, clock, image, owners, contextOf }: BalancersOptions): Balancers {
  const forwarders = createForwarders(engine, image);
  const stop = new AbortController();
  /** The configuration last sent to each load balancer. */
  const told = new Map<string, string>();

  async function look(signal: AbortSignal): Promise<void> {
    for (const owner of owners()) {
      const context = contextOf(owner);
      for (const balancer of context.resources.filter((one) => isBalancer(one) && one.stage === 'ready')) {
        const name = nameOf(balancer);
        const config = configOf(balancer, context);
        const text = JSON.stringify(config);
        if (told.get(name) === text) continue;
        const heard = await tryEngineCall(name, signal, () => forwarders.tell(name, config, signal));
        // A failed update is retried on the next sync.
        if (heard.ok) told.set(name, text);
      }
    }
  }

  async function follow(signal: AbortSignal): Promise<never> {
    for (;;) {
      await look(signal);
      await clock.sleep(SYNC_INTERVAL_MS, signal);
    }
  }

  const following = follow(stop.signal).catch((error) => {
    if (!stop.signal.aborted) throw error;
  });
  return {
    handlers: balancerHandlers(forwarders, contextOf, (name) => void told.delete(name)),
    service: loadBalancing(forwarders, contextOf),
    async close() {
      stop.abort();
      await following;
      await withLimit(clock, FINAL_SYNC_TIMEOUT_MS, new AbortController().signal, look).catch(() => {});
    },
  };
}
