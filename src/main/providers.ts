import { join } from 'node:path';
import type { EventSink } from '../base/events.ts';
import { Refusal } from '../cli/exit.ts';
import type { ProviderKind } from '../model/ids.ts';
import type { Provider } from '../providers/provider.ts';
import type { ProviderNeeds } from './provider-needs.ts';

/**
 * Loads and builds one provider. Loading is lazy, so that commands that touch no cluster do not wait for the Docker
 * client.
 * @param log the controller's log. Other commands omit it, and the provider then writes no files of its own.
 */
export async function buildProvider(kind: ProviderKind, needs: ProviderNeeds, log?: EventSink): Promise<Provider> {
  const { owner, clock, random, failpoint } = needs;
  switch (kind) {
    case 'simulated': {
      const { createSimulatedProvider } = await import('../providers/simulated/provider.ts');
      return createSimulatedProvider({ owner, clock, random, failpoint, worlds: join(needs.state, 'worlds') });
    }
    case 'aws': {
      const { createAwsProvider } = await import('../providers/aws/provider.ts');
      const writer = needs.version.split('.').slice(0, 2).join('.');
      const { table = 'skep', specs, variable } = needs;
      return createAwsProvider({ owner, clock, random, failpoint, writer, table, specs, variable });
    }
    case 'cloud': {
      const [{ createCloudProvider }, { openHostTexts }] = await Promise.all([
        import('../providers/cloud/provider.ts'),
        import('./host-texts.ts'),
      ]);
      const [notes, orders] = await Promise.all([openHostTexts(needs, 'cloud'), openHostTexts(needs, 'orders')]);
      return createCloudProvider({
        owner,
        clock,
        random,
        failpoint,
        specs: needs.specs,
        notes,
        orders,
        env: process.env,
      });
    }
    case 'hosts': {
      const [{ createHostsProvider }, { openHostTexts }] = await Promise.all([
        import('../providers/hosts/provider.ts'),
        import('./host-texts.ts'),
      ]);
      return createHostsProvider({
        owner,
        clock,
        random,
        failpoint,
        specs: needs.specs,
        notes: await openHostTexts(needs),
      });
    }
    case 'local': {
      const { createLocal } = await import('./local-engine.ts');
      return createLocal(needs, log);
    }
    default:
      throw new Refusal(
        `unknown provider ${kind satisfies never}: a newer skep created the cluster, so use that version`,
      );
  }
}
