import { join } from 'node:path';
import type { EventSink } from '../base/events.ts';
import { CliError } from '../base/exit.ts';
import { minorOf } from '../base/versions.ts';
import type { ProviderKind } from '../model/ids.ts';
import { usesExistingMachines } from '../model/provider-traits.ts';
import type { NodeConnector, Provider } from '../providers/provider.ts';
import type { ProviderDeps } from './provider-needs.ts';

/**
 * Loads and builds one provider. Loading is lazy, so that commands that touch no cluster do not wait for the Docker
 * client.
 * @param log the controller's log. Other commands omit it, and the provider then writes no files of its own.
 */
export async function buildProvider(kind: ProviderKind, deps: ProviderDeps, log?: EventSink): Promise<Provider> {
  const { owner, clock, random, failpoint } = deps;
  switch (kind) {
    case 'simulated': {
      const { createSimulatedProvider } = await import('../providers/simulated/provider.ts');
      const worlds = join(deps.state, 'worlds');
      return createSimulatedProvider({ owner, clock, random, failpoint, worlds, hasActiveServices: true });
    }
    case 'aws': {
      const { createAwsProvider } = await import('../providers/aws/provider.ts');
      const writer = minorOf(deps.version);
      const { table = 'skep', specs, variable, region } = deps;
      return createAwsProvider({
        owner,
        clock,
        random,
        failpoint,
        writer,
        table,
        specs,
        variable,
        ...(region && { region }),
      });
    }
    case 'cloud': {
      const [{ createCloudProvider }, { openHostTexts }] = await Promise.all([
        import('../providers/cloud/provider.ts'),
        import('./host-texts.ts'),
      ]);
      const [cloudTexts, orders] = await Promise.all([openHostTexts(deps, 'cloud'), openHostTexts(deps, 'orders')]);
      return createCloudProvider({
        owner,
        clock,
        random,
        failpoint,
        specs: deps.specs,
        textStore: cloudTexts,
        orders,
        env: process.env,
      });
    }
    case 'hosts': {
      const [{ createHostsProvider }, { openHostTexts }] = await Promise.all([
        import('../providers/hosts/provider.ts'),
        import('./host-texts.ts'),
      ]);
      const { INSTALLED_VARIABLE, installedLayout } = await import('../model/installed/layout.ts');
      const home = deps.variable(INSTALLED_VARIABLE);
      return createHostsProvider({
        masters: deps.masters,
        installed: home ? installedLayout(home) : undefined,
        owner,
        clock,
        random,
        failpoint,
        specs: deps.specs,
        textStore: await openHostTexts(deps),
        lastManagers: async (cluster) =>
          (await import('../install/managers/last-managers.ts')).readLastManagers(cluster, deps),
      });
    }
    case 'local': {
      const { createLocal } = await import('./local-engine.ts');
      return createLocal(deps, log);
    }
    default:
      throw new CliError(
        `unknown provider ${kind satisfies never}: a newer skep created the cluster, so use that version`,
      );
  }
}

/** Null if the whole provider is needed to reach its nodes. */
export async function buildConnector(kind: ProviderKind, deps: ProviderDeps): Promise<NodeConnector | null> {
  // On a manager, the provider logs in with that manager's own key.
  if (!usesExistingMachines(kind) || deps.variable('SKEP_INSTALLED')) return null;
  const [{ createHostsConnector }, { openHostTexts }] = await Promise.all([
    import('../providers/hosts/connector.ts'),
    import('./host-texts.ts'),
  ]);
  return createHostsConnector(deps.specs, await openHostTexts(deps), deps.clock, deps.masters);
}
