import type { Clock } from '../base/clock.ts';
import type { ProviderKind } from '../model/ids.ts';
import type { Provider } from '../providers/provider.ts';
import type { Services } from '../providers/services.ts';

/** The web UI's connections to the swarms. Nothing is loaded or opened until someone visits the page of a service. */
export function servicesOnDemand(providerOf: (kind: ProviderKind) => Promise<Provider>, clock: Clock) {
  const opened = new Map<ProviderKind, Promise<Services & { close(): void }>>();
  return {
    services(kind: ProviderKind): Promise<Services> {
      const open = async () =>
        (await import('../operations/services/access.ts')).openServices(await providerOf(kind), clock);
      const services = opened.get(kind) ?? open();
      opened.set(kind, services);
      services.catch(() => opened.delete(kind));
      return services;
    },
    /** Call it before the providers close. */
    async close(): Promise<void> {
      for (const result of await Promise.allSettled(opened.values()))
        if (result.status === 'fulfilled') result.value.close();
    },
  };
}
