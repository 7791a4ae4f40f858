import type { Failpoint } from '../../base/failpoint.ts';
import { ok } from '../../base/result.ts';
import { INSTANCE_VARIABLE } from '../../model/aws-controller.ts';
import type { UnmanagedResource } from '../../model/observed.ts';
import type { Provider } from '../provider.ts';
import type { ClusterRef } from '../refs.ts';
import { createTunnels } from '../remote/ssh/tunnels.ts';
import { type AccountOptions, createAccount } from './account.ts';
import { createAccounts } from './accounts.ts';
import { controllerInstanceOf } from './controller-instance.ts';
import { createDataOverSsh } from './data-over-ssh.ts';
import { createNodeDialer, dialManager } from './dial-manager.ts';
import { TAG } from './names.ts';
import { withNetworkProbes } from './network-probes.ts';
import { createSshAccess } from './ssh-access.ts';
import { createTableRecords } from './table/records.ts';

/**
 * Manages clusters in the SDK's default account and region, and in accounts whose role a cluster spec names. All
 * records are stored in the default account's table.
 */
export function createAwsProvider(options: AccountOptions & { readonly failpoint?: Failpoint }): Provider {
  const { owner } = options;
  const defaultAccount = createAccount(options, null);
  const records = createTableRecords(defaultAccount.table, owner);
  const accounts = createAccounts({
    defaultAccount,
    records,
    table: options.table,
    open: (role, table) => createAccount({ ...options, table }, role),
  });
  const { lastView } = accounts.routed(({ lastView }) => ({ lastView }));
  const tunnels = createTunnels(options.clock);
  const isOnInstance = Boolean(options.variable(INSTANCE_VARIABLE));
  const access = createSshAccess({ specs: options.specs, isOnInstance, account: defaultAccount });
  const dialOptions = { records, lastView, tunnels, access };
  const reach = createNodeDialer(dialOptions, options.clock);
  const overSsh = createDataOverSsh(reach, options.clock, options.failpoint ?? (() => {}));
  const probed = withNetworkProbes(
    { ...accounts.routed(({ infrastructure }) => infrastructure), hints: accounts.hints },
    { access, tunnels, reach, clock: options.clock },
  );

  return {
    kind: 'aws',
    infrastructure: probed.infrastructure,
    ...accounts.routed((account) => ({
      async selfTest(ref: ClusterRef, signal: AbortSignal) {
        const { selfTest } = await import('./self-test/self-test.ts');
        return selfTest(ref, { account, access, tunnels, variable: options.variable }, signal);
      },
    })),
    probeNetworks: probed.probeNetworks,
    controllerInstance: (document) => controllerInstanceOf({ account: defaultAccount, access, tunnels }, document),
    swarm: { ...accounts.routed(({ swarm }) => swarm), place: overSsh.place },
    data: overSsh.data,
    records: { ...records, table: options.table },
    async listUnmanaged(signal) {
      const list = await records.list(signal);
      if (!list.ok) return list;
      const recorded = new Set<string>(list.value.map(({ cluster }) => cluster));
      const unmanaged: UnmanagedResource[] = [];
      for (const account of accounts.all()) {
        const sweep = await account.sweep(signal);
        if (!sweep.ok) return sweep;
        const owned = [...sweep.value.stacks.values()].filter(({ tags }) => tags[TAG.owner] === owner);
        const orphaned = owned.filter(({ tags }) => !recorded.has(tags[TAG.cluster] ?? ''));
        unmanaged.push(
          ...orphaned.map((stack) => ({ what: `stack ${stack.name}`, why: 'its cluster has no cluster record' })),
        );
      }
      return ok(unmanaged);
    },
    dial: (cluster, signal) => dialManager(dialOptions, cluster, signal),
    reach,
    async close() {
      overSsh.close();
      probed.close();
      await Promise.all([tunnels.close(), access.close()]);
      for (const account of accounts.all()) account.close();
    },
  };
}
