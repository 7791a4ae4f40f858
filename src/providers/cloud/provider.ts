import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import type { Random } from '../../base/random.ts';
import { runProgram } from '../../base/run-program.ts';
import { filterEnv } from '../../docker/client-env.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { ON_CONTROLLER_HOST } from '../../model/commands.ts';
import type { ClusterName, MachineId } from '../../model/ids.ts';
import type { Provider } from '../provider.ts';
import type { ClusterDocument } from '../refs.ts';
import { createConnections } from '../remote/connections.ts';
import type { TextStore } from '../remote/host-store.ts';
import { createRemote } from '../remote/remote.ts';
import { sshCommandLine, sshTargetOf } from '../remote/ssh/ssh-args.ts';
import { createTunnels } from '../remote/ssh/tunnels.ts';
import { createCloud } from './cloud.ts';
import { createCloudInfrastructure } from './cloud-infrastructure.ts';
import { createLoginKeys } from './login-keys.ts';
import { createPreflight } from './preflight.ts';
import { createPluginRunner } from './program/find-program.ts';
import { createCloudRecords } from './records.ts';
import { withHostKeyRotation } from './renew-key.ts';
import { createSshList, sshOf } from './ssh-list.ts';

export interface CloudProviderOptions {
  /** The specs directory, absolute. */
  readonly specs: string;
  readonly owner: string;
  /** Persisted connection details of the machines. The provider closes this store. */
  readonly textStore: TextStore;
  /** The store for machine claims. The provider closes it. */
  readonly orders: TextStore;
  /** The environment of skep. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  readonly random: Random;
  readonly failpoint: Failpoint;
}

/** The provider for machines that an external plugin creates and deletes. skep reaches them over SSH. */
export function createCloudProvider({ specs, orders, env, ...options }: CloudProviderOptions): Provider {
  const { owner, clock, failpoint } = options;
  const closing = new AbortController();
  const sshList = createSshList(specs);
  const { sshMachines } = sshList;
  const tunnels = createTunnels(clock);
  const connections = createConnections(sshMachines, tunnels, clock);
  const cloud = createCloud({ owner, clock, ask: createPluginRunner(env, clock) });
  const inventory = {
    declare: (document: ClusterDocument) => cloudInfrastructure.learn(document),
    async claims(cluster: ClusterName) {
      return new Map(
        sshMachines.of(cluster).map(({ line: { name, pool, zone } }) => {
          return [name as MachineId, { owner, cluster, pool: pool ?? '', zone, hash: '', since: 0 }] as const;
        }),
      );
    },
    claim: async () => {},
  };
  const remote = createRemote({ ...options, inventory, sshMachines, tunnels, connections, upgradesEngines: false });
  const { infrastructure, swarm, records, data, dial, reach, ensureEngine } = remote;
  const readKeys = createLoginKeys(
    runProgram,
    filterEnv(env, () => true),
  );
  const loginKeys = (document: ClusterDocument, signal: AbortSignal) => readKeys(sshOf(document, specs), signal);

  const cloudInfrastructure = createCloudInfrastructure({
    owner,
    cloud,
    orders,
    sshList,
    loginKeys,
    ensureEngine,
    clock,
    failpoint,
    closed: closing.signal,
    persistedClusters: () => options.textStore.clusters(),
    retriedAt: (cluster) => sshMachines.retriedAt(cluster, 'deleted-machines'),
    visit: infrastructure.observe,
    async ping(cluster, machine, limitMs) {
      const call = { method: 'GET', path: '/version', limitMs } as const;
      const response = await tryEngineCall(machine, closing.signal, () =>
        connections.to(cluster, machine).call(call, closing.signal),
      ).catch(() => null); // skep is shutting down
      return response?.ok === true;
    },
    startEngine: infrastructure.startMachine,
    async isEngineOff(cluster, machine, signal) {
      const sshMachine = sshMachines.find(cluster, machine);
      const off =
        sshMachine && (await tryEngineCall(machine, signal, () => tunnels.isOff(sshTargetOf(sshMachine), signal)));
      return off?.ok === true && off.value;
    },
  });
  const { tracker, claimStore, documents, clusters, learn: registerSpec, listUnmanaged } = cloudInfrastructure;

  return {
    kind: 'cloud',
    infrastructure: {
      ...infrastructure,
      ...cloudInfrastructure.infrastructure,
      hints(onHint, signal) {
        cloudInfrastructure.infrastructure.hints(onHint, signal);
        infrastructure.hints(onHint, signal);
      },
    },
    swarm: withHostKeyRotation(swarm, sshList, tunnels, claimStore),
    records: createCloudRecords({ records, sshMachines, documents, tracker, sshList }),
    data,
    dial,
    reach,
    probeNetworks: remote.probeNetworks,
    commandLineFor(cluster, machine, command) {
      const sshMachine = sshMachines.find(cluster, machine);
      return sshMachine && ON_CONTROLLER_HOST.asRootBySsh(sshCommandLine(sshTargetOf(sshMachine)), command);
    },
    registerSpec,
    listUnmanaged,
    preflightMachines: createPreflight({ owner, cloud, clusters, loginKeys, clock }),
    async close() {
      closing.abort(new Error('closed'));
      await Promise.all([remote.close(), cloud.close()]);
      await claimStore.close();
    },
  };
}
