import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import type { Random } from '../../base/random.ts';
import { ok } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../model/hosts/inventory.ts';
import { createSshMachines } from '../../model/hosts/ssh-machines.ts';
import { MANAGERS } from '../../model/ids.ts';
import type { InstalledLayout } from '../../model/installed/layout.ts';
import { detailOf, refused } from '../../model/problem.ts';
import type { Provider } from '../provider.ts';
import { createConnections } from '../remote/connections.ts';
import { createUpgradeInPlace } from '../remote/engine/upgrade-in-place.ts';
import type { LastManagers, TextStore } from '../remote/host-store.ts';
import { createRemote } from '../remote/remote.ts';
import type { Spawn } from '../remote/ssh/engine-by-ssh.ts';
import type { Masters } from '../remote/ssh/log-in.ts';
import { sshTargetOf } from '../remote/ssh/ssh-args.ts';
import { createTunnels } from '../remote/ssh/tunnels.ts';
import { createBareServers } from './bare-servers.ts';
import { createClaims } from './claims.ts';
import { createDeclare, sshOf } from './declare.ts';
import { inspectServers } from './free-servers.ts';
import { inspectSwarm } from './inspect-swarm.ts';
import { withOwnKey } from './installed/own-key.ts';
import { createMachines } from './machines.ts';
import { createPreflight } from './preflight.ts';
import { surveySwarm } from './survey.ts';

export interface HostsProviderOptions {
  /** The specs directory, absolute. */
  readonly specs: string;
  readonly owner: string;
  /** Persisted connection details of the hosts. The provider closes this store. */
  readonly textStore: TextStore;
  readonly lastManagers?: LastManagers;
  readonly clock: Clock;
  readonly random: Random;
  readonly failpoint: Failpoint;
  /** Set on a manager on which skep is installed. */
  readonly installed?: InstalledLayout | undefined;
  /** Set while the command shares its SSH connections. */
  readonly masters?: Masters | undefined;
  /** For tests. */
  readonly spawn?: Spawn;
}

/** The provider for existing servers, which skep reaches with the system's ssh client. */
export function createHostsProvider({ specs, spawn, installed, masters, ...options }: HostsProviderOptions): Provider {
  const { owner, clock, failpoint } = options;
  const sshMachines = createSshMachines(SPEC_INVENTORY_MESSAGES);
  const declare = createDeclare(sshMachines, specs);
  const direct = createTunnels(clock, spawn, masters);
  const tunnels = installed ? withOwnKey(direct, installed) : direct;
  const connections = createConnections(sshMachines, tunnels, clock);
  const inventory = { declare, ...createClaims(connections, owner, clock) };
  const remote = createRemote({ ...options, inventory, sshMachines, tunnels, connections, upgradesEngines: true });
  const { infrastructure, swarm, records, data, dial, reach, refusals, ensureEngine, installEngine, blockers, close } =
    remote;

  return {
    kind: 'hosts',
    infrastructure: {
      ...infrastructure,
      ...createMachines({
        owner,
        sshMachines,
        connections,
        ensureEngine,
        refusals,
        exclude: records.exclude,
        clock,
        failpoint,
      }),
      upgradeInPlace: createUpgradeInPlace(sshMachines, installEngine),
    },
    swarm,
    records,
    data,
    dial,
    reach,
    close,
    registerSpec: declare,
    listUnmanaged: async () => ok([]),
    preflightMachines: createPreflight({ declare, sshMachines, connections, tunnels, blockers }),
    hostKeys: (document, machines, signal) =>
      Promise.all(
        machines.map(async (machine) => {
          const entry = document.spec.spec.hosts?.machines.find(({ name }) => name === machine);
          if (!entry) return { machine, key: null, error: 'the host has no entry in spec.hosts.machines' };
          const target = sshTargetOf({ line: entry, ssh: sshOf(document, specs), isDeclared: true });
          const key = await tryEngineCall(machine, signal, () => tunnels.fetchHostKey(target, signal));
          if (key.ok) return { machine, key: key.value, error: null };
          return { machine, key: null, error: detailOf(key.problem) };
        }),
      ),
    contactServers: (document, servers, signal) =>
      Promise.all(
        servers.map(async (ssh) => {
          const first = { ssh, hostKey: null, options: sshOf(document, specs), mayUseClient: true } as const;
          const target = await tunnels.connectFirstTime(first, signal);
          const login = await tryEngineCall(ssh, signal, () => tunnels.addressOf(target, signal));
          return { machine: ssh, key: target.hostKey, error: login.ok ? null : detailOf(login.problem) };
        }),
      ),
    bareServers: createBareServers(sshMachines, tunnels, installEngine),
    preflightServers: (servers, ssh, signal) => inspectServers(servers, ssh, tunnels, clock, signal),
    describeExistingSwarm: (options, signal) => surveySwarm(options, tunnels, clock, signal),
    async inspectSwarm(request, signal) {
      if (!('spec' in request)) return inspectSwarm(request, tunnels, clock, signal);
      const entries = request.spec.spec.hosts?.machines ?? [];
      let result: Awaited<ReturnType<typeof inspectSwarm>> = refused('the cluster spec lists no manager');
      for (const { ssh: destination } of entries.filter(({ pool }) => pool === MANAGERS)) {
        result = await inspectSwarm({ destination, ssh: sshOf(request, specs) }, tunnels, clock, signal);
        if (result.ok) return result;
      }
      return result;
    },
  };
}
