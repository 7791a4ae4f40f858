import type { InstalledCopy } from '../../install/copy/copy.ts';
import type { ProviderKind } from '../../model/ids.ts';
import type { Provider } from '../../providers/provider.ts';
import type { Services } from '../../providers/services.ts';
import type { ProviderDeps } from '../provider-needs.ts';
import { buildProvider } from '../providers.ts';
import { servicesOnDemand } from '../web-services.ts';

/** The web UI's access to services on a manager. It has its own provider, because a standby has none. */
export function installedServices(copy: Pick<InstalledCopy, 'record'>, deps: ProviderDeps) {
  let built: Promise<Provider> | undefined;
  function provider(): Promise<Provider> {
    built ??= buildProvider('hosts', deps);
    return built;
  }
  const onDemand = servicesOnDemand(provider, deps.clock);
  return {
    async services(kind: ProviderKind): Promise<Services> {
      const record = copy.record();
      if (record === null) throw new Error('this copy of skep has not read the cluster record yet');
      // Servers may have been added since the last request.
      (await provider()).registerSpec?.({ spec: record.spec, path: record.source.path });
      return onDemand.services(kind);
    },
    async close(): Promise<void> {
      await onDemand.close();
      await (await built?.catch(() => undefined))?.close();
    },
  };
}
