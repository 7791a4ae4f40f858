import { noFailpoint } from '../../../../src/base/failpoint.ts';
import { fail, ok } from '../../../../src/base/result.ts';
import type { ClusterName, MachineId } from '../../../../src/model/ids.ts';
import type { InfrastructureView, Machine } from '../../../../src/model/observed.ts';
import { refused } from '../../../../src/model/problem.ts';
import { withHostKey } from '../../../../src/providers/cloud/claim-store.ts';
import { createCloud } from '../../../../src/providers/cloud/cloud.ts';
import { createCloudInfrastructure } from '../../../../src/providers/cloud/cloud-infrastructure.ts';
import type { TrackedMachine } from '../../../../src/providers/cloud/track-machines.ts';
import type { Infrastructure } from '../../../../src/providers/infrastructure.ts';
import type { Provider } from '../../../../src/providers/provider.ts';
import type { SwarmRef } from '../../../../src/providers/refs.ts';
import type { TextStore } from '../../../../src/providers/remote/host-store.ts';
import { createFaultInjector } from '../../../../src/providers/simulated/faults.ts';
import { guardInfrastructure, guardRecords, guardSwarm } from '../../../../src/providers/simulated/guard-ports.ts';
import { followHints } from '../../../../src/providers/simulated/hints.ts';
import { createInfrastructure } from '../../../../src/providers/simulated/infrastructure.ts';
import { NO_ENGINE } from '../../../../src/providers/simulated/problems.ts';
import { isEngineUp, machineOf } from '../../../../src/providers/simulated/reach.ts';
import { createRecords } from '../../../../src/providers/simulated/records.ts';
import { createSwarm } from '../../../../src/providers/simulated/swarm.ts';
import { NOTHING_SHARED, viewMachine } from '../../../../src/providers/simulated/view.ts';
import type { WorldStore } from '../../../../src/providers/simulated/world-store.ts';
import type { ProviderFactory } from '../../../../src/simulation/simulation.ts';
import { type Account, isEngineOff } from './account.ts';

/** The state directory, which all controllers have in common. */
export function textsInMemory(): TextStore {
  const texts = new Map<string, string>();
  return {
    clusters: async () => [...texts.keys()],
    read: async (name) => texts.get(name) ?? null,
    write: async (name, text) => void texts.set(name, text),
    remove: async (name) => void texts.delete(name),
    locationOf: (name) => name,
    close: async () => {},
  };
}

/**
 * `provider: cloud` as it ships, over a simulated program. Only what goes by ssh is simulated too: how machines are asked,
 * their swarm, and the record in it.
 */
export function cloudProviderOver(account: Account, orders: TextStore): ProviderFactory {
  return ({ owner, worlds, random, faults }, process): Provider => {
    const { clock } = process;
    const guard = createFaultInjector(faults, clock);
    const parts = { owner, worlds, random };
    const cloud = createCloud({
      ...{ owner, clock },
      ask: (_, asker, request) =>
        process.through(`program.${request.do}`, () => account.ask(asker.owner, request, worlds)),
    });
    const others = createInfrastructure(parts);
    const chosen = new Map<ClusterName, readonly TrackedMachine[]>();
    const idOf = (cluster: ClusterName, name: MachineId): string | null =>
      chosen.get(cluster)?.find(({ claim }) => claim.name === name)?.listed?.id ?? null;
    const {
      infrastructure,
      learn: registerSpec,
      listUnmanaged,
      claimStore,
    } = createCloudInfrastructure({
      ...{ owner, cloud, clock, failpoint: noFailpoint, closed: process.exitSignal },
      orders: {
        ...orders,
        read: (name) => process.through('disk.read', () => orders.read(name)),
        write: (name, text) => process.through('disk.write', () => orders.write(name, text)),
        remove: (name) => process.through('disk.write', () => orders.remove(name)),
      },
      persistedClusters: async () => worlds.list().filter((cluster) => worlds.read(cluster)?.record),
      retriedAt: (cluster) =>
        Math.max(
          0,
          ...(worlds.read(cluster)?.record?.intents ?? []).map(({ kind, at }) => (kind === 'retry' ? at : 0)),
        ),
      loginKeys: async () => ok(['ssh-ed25519 AAAA']),
      sshList: {
        sshMachines: undefined as never,
        idOf,
        set: ({ cluster }, machines) => void chosen.set(cluster, machines),
      },
      visit: async ({ cluster }) => ok(visited(account, worlds, cluster, chosen.get(cluster) ?? [])),
      ping: async (cluster, id) => {
        const world = worlds.read(cluster);
        const machine = world && machineOf(world, id);
        return machine !== null && machine !== undefined && isEngineUp(machine);
      },
      startEngine: others.startMachine,
      ensureEngine: async () => ok(undefined),
      isEngineOff: async (cluster, id) => {
        const world = worlds.read(cluster);
        return isEngineOff(world && machineOf(world, id));
      },
    });
    /** By ssh, so only where the machine answers. */
    const stopMachine: Infrastructure['stopMachine'] = async (ref, id, setsAside, signal) => {
      const world = worlds.read(ref.cluster);
      const machine = world && machineOf(world, id);
      if (machine && !isEngineUp(machine) && !isEngineOff(machine))
        return fail({ kind: 'unreachable', what: id, detail: 'no answer' });
      return others.stopMachine(ref, id, setsAside, signal);
    };
    const swarm = createSwarm(parts);
    /** A machine has a key of its own before it is a node. */
    const withKey =
      <A extends readonly unknown[], T>(act: (ref: SwarmRef, id: MachineId, ...rest: A) => Promise<T>) =>
      async (ref: SwarmRef, id: MachineId, ...rest: A): Promise<T> => {
        const listed = idOf(ref.cluster, id);
        if (listed !== null) account.choose(listed);
        await claimStore.change(ref.cluster, (stored) => withHostKey(stored, id, 'ssh-ed25519 AAAA', listed));
        return act(ref, id, ...rest);
      };
    return {
      kind: 'cloud',
      infrastructure: {
        ...guardInfrastructure(guard, { ...others, ...infrastructure, stopMachine }),
        hints(onHint, signal) {
          infrastructure.hints(onHint, signal);
          followHints({ owner, worlds, clock }, onHint, signal);
        },
      },
      swarm: guardSwarm(guard, { ...swarm, init: withKey(swarm.init), join: withKey(swarm.join) }),
      records: guardRecords(guard, createRecords(parts)),
      ...{ registerSpec, listUnmanaged },
      dial: async () => refused(NO_ENGINE),
      reach: async () => refused(NO_ENGINE),
      close: async () => {},
    };
  };
}

/** The second machine of a name, of which the world knows nothing. It is in no swarm. */
const secondOf = ({ name, pool, zone, hash, at }: TrackedMachine['claim']): Machine => ({
  ...{ id: name, pool, zone, hash, address: null, state: 'running', neverStarted: false, createdAt: at, detail: null },
  engine: { version: '28.5.2', swarm: 'inactive', nodeId: null, isManager: false, error: null },
});

/** What the machines say that skep knows how to reach. */
function visited(
  account: Account,
  worlds: WorldStore,
  cluster: ClusterName,
  tracked: readonly TrackedMachine[],
): InfrastructureView {
  const world = worlds.read(cluster);
  const machines = tracked.flatMap(({ claim, listed }): readonly Machine[] => {
    const id = listed?.id ?? claim.id;
    const thing = account.there(cluster).find((each) => each.id === id);
    const machine = world && thing?.isNode ? machineOf(world, claim.name) : undefined;
    const seen = world && machine && viewMachine(world, machine);
    const none = { state: 'running', engine: null, detail: 'it does not answer', neverStarted: false } as const;
    if (thing && !thing.isNode && !thing.isHalf) return [secondOf(claim)];
    return seen ? [seen.engine || isEngineOff(machine) ? seen : { ...seen, ...none }] : [];
  });
  return { machines, shared: NOTHING_SHARED, unmanaged: [] };
}
