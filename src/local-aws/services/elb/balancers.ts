import type { Clock } from '../../../base/clock.ts';
import { withTimeout } from '../../../base/limit.ts';
import type { Engine } from '../../../docker/engine.ts';
import { tryEngineCall } from '../../../docker/problems.ts';
import type { AwsCaller, AwsService } from '../../protocol/service.ts';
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
  owners(): readonly AwsCaller[];
  contextOf(owner: AwsCaller): BalancerContext;
}

interface Balancers {
  readonly handlers: ResourceHandlers;
  readonly service: AwsService;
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
  const abortController = new AbortController();
  /** The configuration last sent to each load balancer. */
  const lastSent = new Map<string, string>();

  async function syncTargets(signal: AbortSignal): Promise<void> {
    for (const owner of owners()) {
      const context = contextOf(owner);
      for (const balancer of context.resources.filter(
        (resource) => isBalancer(resource) && resource.stage === 'ready',
      )) {
        const name = nameOf(balancer);
        const config = configOf(balancer, context);
        const text = JSON.stringify(config);
        if (lastSent.get(name) === text) continue;
        const result = await tryEngineCall(name, signal, () => forwarders.configure(name, config, signal));
        // A failed update is retried on the next sync.
        if (result.ok) lastSent.set(name, text);
      }
    }
  }

  async function syncLoop(signal: AbortSignal): Promise<never> {
    for (;;) {
      await syncTargets(signal);
      await clock.sleep(SYNC_INTERVAL_MS, signal);
    }
  }

  const loop = syncLoop(abortController.signal).catch((error) => {
    if (!abortController.signal.aborted) throw error;
  });
  return {
    handlers: balancerHandlers(forwarders, contextOf, (name) => void lastSent.delete(name)),
    service: loadBalancing(forwarders, contextOf),
    async close() {
      abortController.abort();
      await loop;
      await withTimeout(clock, FINAL_SYNC_TIMEOUT_MS, new AbortController().signal, syncTargets).catch(() => {});
    },
  };
}
