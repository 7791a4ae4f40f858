import type { Clock } from '../../base/clock.ts';
import type { Failpoint } from '../../base/failpoint.ts';
import type { Random } from '../../base/random.ts';
import { ok } from '../../base/result.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import { SPEC_INVENTORY_MESSAGES } from '../../model/hosts/inventory.ts';
import { createSshMachines } from '../../model/hosts/ssh-machines.ts';
import { MANAGERS } from '../../model/ids.ts';
import { detailOf, refused } from '../../model/problem.ts';
import type { Provider } from '../provider.ts';
import { createConnections } from '../remote/connections.ts';
import { createUpgradeInPlace } from '../remote/engine/upgrade-in-place.ts';
import type { TextStore } from '../remote/host-store.ts';
import { createRemote } from '../remote/remote.ts';
import type { Spawn } from '../remote/ssh/engine-by-ssh.ts';
import { sshTargetOf } from '../remote/ssh/ssh-args.ts';
import { createTunnels } from '../remote/ssh/tunnels.ts';
import { checkUp } from './check-up.ts';
import { createClaims } from './claims.ts';
import { createDeclare, sshOf } from './declare.ts';
import { createExamine } from './examine.ts';
import { lookAtServers } from './free-servers.ts';
import { createMachines } from './machines.ts';
import { surveySwarm } from './survey.ts';

export interface HostsProviderOptions {
  /** The specs directory, absolute. */
  readonly specs: string;
  readonly owner: string;
  /** Persisted connection details of the hosts. The provider closes this store. */
  readonly notes: TextStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly failpoint: Failpoint;
  /** For tests. */
  readonly spawn?: Spawn;
}

/** The provider for existing servers, which skep reaches with the system's ssh client. */
export function createHostsProvider({ specs, spawn, ...options }: HostsProviderOptions): Provider {
  const { owner, clock, failpoint } = options;
  const places = createSshMachines(SPEC_INVENTORY_MESSAGES);
  const declare = createDeclare(places, specs);
  const tunnels = createTunnels(clock, spawn);
  const connections = createConnections(places, tunnels, clock);
  const inventory = { declare, ...createClaims(connections, owner, clock) };
  const remote = createRemote({ ...options, inventory, places, tunnels, connections, upgradesEngines: true });
  const { infrastructure, swarm, records, data, dial, reach, refusals, ensureEngine, installEngine, blockers, close } =
    remote;

  return {
    kind: 'hosts',
    infrastructure: {
      ...infrastructure,
      ...createMachines({
        owner,
        places,
        connections,
        ensureEngine,
        refusals,
        exclude: records.exclude,
        clock,
        failpoint,
      }),
      upgradeInPlace: createUpgradeInPlace(places, installEngine),
    },
    swarm,
    records,
    data,
    dial,
    reach,
    close,
    learn: declare,
    strangers: async () => ok([]),
    examine: createExamine({ declare, places, connections, tunnels, blockers }),
    hostKeys: (document, machines, signal) =>
      Promise.all(
        machines.map(async (machine) => {
          const line = document.spec.spec.hosts?.machines.find(({ name }) => name === machine);
          if (!line) return { machine, key: null, trouble: 'the host has no entry in spec.hosts.machines' };
          const way = sshTargetOf({ line, ssh: sshOf(document, specs), isDeclared: true });
          const key = await tryEngineCall(machine, signal, () => tunnels.shownKey(way, signal));
          if (key.ok) return { machine, key: key.value, trouble: null };
          return { machine, key: null, trouble: detailOf(key.problem) };
        }),
      ),
    lookAtServers: (servers, ssh, signal) => lookAtServers(servers, ssh, tunnels, clock, signal),
    survey: (options, signal) => surveySwarm(options, tunnels, clock, signal),
    async checkUp(request, signal) {
      if (!('spec' in request)) return checkUp(request, tunnels, clock, signal);
      const lines = request.spec.spec.hosts?.machines ?? [];
      let seen: Awaited<ReturnType<typeof checkUp>> = refused('the cluster spec lists no manager');
      for (const { ssh: at } of lines.filter(({ pool }) => pool === MANAGERS)) {
        seen = await checkUp({ at, ssh: sshOf(request, specs) }, tunnels, clock, signal);
        if (seen.ok) return seen;
      }
      return seen;
    },
  };
}
