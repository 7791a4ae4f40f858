import type { Clock } from '../../base/clock.ts';
import type { Engine } from '../../docker/engine.ts';
import { tryEngineCall } from '../../docker/problems.ts';
import type { SshMachines } from '../../model/hosts/ssh-machines.ts';
import { type ClusterName, MANAGERS, type MachineId } from '../../model/ids.ts';
import { machineHashOf } from '../../model/machine-hash.ts';
import type { ReturnedMachine, UnmanagedResource } from '../../model/observed.ts';
import { detailOf } from '../../model/problem.ts';
import type { LostManager } from '../../model/record.ts';
import { classifyReturnedManager, type LostManagerStates, type SurvivingSwarm } from '../../model/returned-hosts.ts';
import type { Swarm, SwarmRef } from '../provider.ts';
import type { Info } from '../swarm/engine-view.ts';
import type { Connections } from './connections.ts';
import { readCopy } from './copies.ts';
import type { SwarmStates } from './engine/swarm-state.ts';
import type { Inventory } from './inventory.ts';
import { mayLeave } from './may-leave.ts';
import { sshTargetOf } from './ssh/ssh-args.ts';
import type { Tunnels } from './ssh/tunnels.ts';

/** On a manager whose swarm has no leader, `GET /info` takes up to 20 s. */
const INFO_TIMEOUT_MS = 30_000;
/** How long an observation waits. A slower response is used by a later observation. */
const MAX_WAIT_MS = 1_000;

interface LostOptions {
  readonly owner: string;
  readonly places: SshMachines;
  readonly connections: Connections;
  readonly tunnels: Pick<Tunnels, 'isOff'>;
  readonly startAnew: SwarmStates['startAnew'];
  readonly claim: Inventory['claim'];
  /** Called when a manager responds after the observation has stopped waiting. */
  readonly onAnswer: (cluster: ClusterName) => void;
  readonly clock: Clock;
  readonly closed: AbortSignal;
}

/** Observes and cleans up managers that were declared lost (`model/hosts/lost.ts`). */
export interface LostHosts {
  /** Finds the lost managers that are reachable again. `strangers` are those now in another swarm. */
  back(ref: SwarmRef, goneOn: SurvivingSwarm, signal: AbortSignal): Promise<LostManagerStates>;
  /**
   * Wraps `leave`: a host leaves only the swarm in which skep observed it, and a lost manager can leave even while its
   * engine is stopped. skep then claims that manager for its cluster.
   */
  left(swarm: Swarm): Swarm;
}

export function createLostHosts(options: LostOptions): LostHosts {
  const { owner, places, connections, tunnels, startAnew, claim, onAnswer, clock, closed } = options;
  const asked = new WeakMap<Engine, Promise<Info | null>>();

  /** Keeps one request in flight per engine and uses each response once. Returns null if there is no response yet. */
  async function infoOf(cluster: ClusterName, engine: Engine, signal: AbortSignal): Promise<Info | null> {
    const call = { method: 'GET', path: '/info', limitMs: INFO_TIMEOUT_MS } as const;
    const going = asked.get(engine) ?? engine.call<Info>(call, closed).catch(() => null);
    asked.set(engine, going);
    const over = new AbortController();
    const waited = clock.sleep(MAX_WAIT_MS, AbortSignal.any([signal, over.signal])).then(() => undefined);
    waited.catch(() => {}); // aborted when the engine responds
    try {
      const info = await Promise.race([going, waited]);
      if (info !== undefined) asked.delete(engine);
      else void going.then((late) => late && onAnswer(cluster));
      return info ?? null;
    } finally {
      over.abort(new Error('it responded'));
    }
  }

  /** Returns whether skep stopped the engine, or a string with the reason why the host is unreachable. */
  async function isStopped(
    cluster: ClusterName,
    { machine }: LostManager,
    signal: AbortSignal,
  ): Promise<boolean | string> {
    const place = places.find(cluster, machine);
    if (place === null) return places.words.lacks('it');
    const off = await tryEngineCall(machine, signal, () => tunnels.isOff(sshTargetOf(place), signal));
    return off.ok ? off.value : detailOf(off.problem);
  }

  async function look(
    cluster: ClusterName,
    lost: LostManager,
    goneOn: SurvivingSwarm,
    signal: AbortSignal,
  ): Promise<ReturnedMachine | UnmanagedResource | { readonly away: readonly [MachineId, string] }> {
    const id = lost.machine;
    const engine = connections.to(cluster, id);
    const info = await infoOf(cluster, engine, signal);
    if (info === null) {
      const off = await isStopped(cluster, lost, signal);
      if (off === true) return { id, as: 'stopped' };
      return { away: [id, off === false ? 'its Docker engine is unreachable' : off] };
    }
    // If the engine cannot report which swarm it was in, a copy of skep's record identifies it.
    const { NodeID, LocalNodeState, Cluster } = info.Swarm;
    const isMute = LocalNodeState !== 'inactive' && (NodeID === '' || (goneOn.isNone === true && !Cluster?.ID));
    const copy = isMute ? await tryEngineCall(id, signal, () => readCopy(engine, { owner, cluster }, signal)) : null;
    const as = copy?.ok && copy.value ? 'member' : classifyReturnedManager(info.Swarm, lost, goneOn);
    return as === 'stranger' ? { what: `host ${id}`, why: 'it is in another swarm' } : { id, as };
  }

  return {
    async back({ cluster, lost = [] }, goneOn, signal) {
      const all = await Promise.all(lost.map((one) => look(cluster, one, goneOn, signal)));
      return {
        returned: all.flatMap((one) => ('as' in one ? [one] : [])),
        strangers: all.flatMap((one) => ('why' in one ? [one] : [])),
        away: new Map(all.flatMap((one) => ('away' in one ? [one.away] : []))),
      };
    },
    left: (swarm) => ({
      ...swarm,
      async leave(ref, machine, signal) {
        const { cluster, lost = [], spec } = ref;
        const one = lost.find((each) => each.machine === machine);
        const place = places.find(cluster, machine);
        if (!one || !place || !spec) {
          const may = await mayLeave(connections.to(cluster, machine), machine, place, signal);
          return may.ok ? swarm.leave(ref, machine, signal) : may;
        }
        const isOff = (await isStopped(cluster, one, signal)) === true;
        const left = await (isOff ? startAnew(cluster, machine, signal) : swarm.leave(ref, machine, signal));
        if (!left.ok) return left;
        const { pool, zone } = place.line;
        const at = pool ?? MANAGERS;
        const request = { id: machine, pool: at, zone, hash: machineHashOf(spec, at) };
        // The host was already in the cluster, so unrelated containers must not prevent the claim.
        return tryEngineCall(machine, signal, () => claim(cluster, request, signal));
      },
    }),
  };
}
