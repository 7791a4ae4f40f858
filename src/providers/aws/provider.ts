import type { Failpoint } from '../../base/failpoint.ts';
import { ok } from '../../base/result.ts';
import type { UnmanagedResource } from '../../model/observed.ts';
import type { Provider } from '../provider.ts';
import { createTunnels } from '../remote/ssh/tunnels.ts';
import { type AccountOptions, createAccount } from './account.ts';
import { createAccounts } from './accounts.ts';
import { createDataOverSsh } from './data-over-ssh.ts';
import { dialManager, dialNode } from './dial-manager.ts';
import { TAG } from './names.ts';
import { createTableRecords } from './table/records.ts';

/**
 * Manages clusters in the SDK's default account and region, and in accounts whose role a cluster spec names. All
 * records are stored in the default account's table.
 */
export function createAwsProvider(options: AccountOptions & { readonly failpoint?: Failpoint }): Provider {
  const { owner } = options;
  const own = createAccount(options, null);
  const records = createTableRecords(own.table, owner);
  const accounts = createAccounts({
    own,
    records,
    table: options.table,
    open: (role, table) => createAccount({ ...options, table }, role),
  });
  const { lastView } = accounts.routed(({ lastView }) => ({ lastView }));
  const tunnels = createTunnels(options.clock);
  const ways = { records, lastView, tunnels, specs: options.specs };
  const reach: Provider['reach'] = (...args) => dialNode(ways, ...args);
  const overSsh = createDataOverSsh(reach, options.clock, options.failpoint ?? (() => {}));

  return {
    kind: 'aws',
    infrastructure: { ...accounts.routed(({ infrastructure }) => infrastructure), hints: accounts.hints },
    swarm: { ...accounts.routed(({ swarm }) => swarm), place: overSsh.place },
    data: overSsh.data,
    records,
    async strangers(signal) {
      const list = await records.list(signal);
      if (!list.ok) return list;
      const kept = new Set<string>(list.value.map(({ cluster }) => cluster));
      const left: UnmanagedResource[] = [];
      for (const account of accounts.all()) {
        const look = await account.sweep(signal);
        if (!look.ok) return look;
        const ours = [...look.value.stacks.values()].filter(({ tags }) => tags[TAG.owner] === owner);
        const lost = ours.filter(({ tags }) => !kept.has(tags[TAG.cluster] ?? ''));
        left.push(...lost.map((stack) => ({ what: `stack ${stack.name}`, why: 'its cluster has no cluster record' })));
      }
      return ok(left);
    },
    dial: (cluster, signal) => dialManager(ways, cluster, signal),
    reach,
    async close() {
      overSsh.close();
      await tunnels.close();
      for (const account of accounts.all()) account.close();
    },
  };
}
