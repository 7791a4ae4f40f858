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
import type { SwarmRef } from '../refs.ts';
import type { Info } from '../swarm/engine-view.ts';
import type { Swarm } from '../swarm-control.ts';
import type { RemoteConnections } from './connections.ts';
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
  readonly sshMachines: SshMachines;
  readonly connections: RemoteConnections;
  readonly tunnels: Pick<Tunnels, 'isOff'>;
  readonly resetAndStart: SwarmStates['resetAndStart'];
  readonly claim: Inventory['claim'];
  /** Called when a manager responds after the observation has stopped waiting. */
  readonly onLateResponse: (cluster: ClusterName) => void;
  readonly clock: Clock;
  readonly closed: AbortSignal;
}

/** Observes and cleans up managers that were declared lost (`model/hosts/lost.ts`). */
export interface LostHosts {
  /** Finds the lost managers that are reachable again. `unmanaged` are those now in another swarm. */
  findReturned(ref: SwarmRef, survivingSwarm: SurvivingSwarm, signal: AbortSignal): Promise<LostManagerStates>;
  /**
   * Wraps `leave`: a host leaves only the swarm in which skep observed it, and a lost manager can leave even while its
   * engine is stopped. skep then claims that manager for its cluster.
   */
  guardLeave(swarm: Swarm): Swarm;
}

export function createLostHosts(options: LostOptions): LostHosts {
  const { owner, sshMachines, connections, tunnels, resetAndStart, claim, onLateResponse, clock, closed } = options;
  const inFlight = new WeakMap<Engine, Promise<Info | null>>();

  /** Keeps one request in flight per engine and uses each response once. Returns null if there is no response yet. */
  async function readInfo(cluster: ClusterName, engine: Engine, signal: AbortSignal): Promise<Info | null> {
    const call = { method: 'GET', path: '/info', limitMs: INFO_TIMEOUT_MS } as const;
    const request = inFlight.get(engine) ?? engine.call<Info>(call, closed).catch(() => null);
    inFlight.set(engine, request);
    const controller = new AbortController();
    const timeout = clock.sleep(MAX_WAIT_MS, AbortSignal.any([signal, controller.signal])).then(() => undefined);
    timeout.catch(() => {}); // aborted when the engine responds
    try {
      const info = await Promise.race([request, timeout]);
      if (info !== undefined) inFlight.delete(engine);
      else void request.then((lateInfo) => lateInfo && onLateResponse(cluster));
      return info ?? null;
    } finally {
      controller.abort(new Error('it responded'));
    }
  }

  /** Returns whether skep stopped the engine, or a string with the reason why the host is unreachable. */
  async function isStopped(
    cluster: ClusterName,
    { machine }: LostManager,
    signal: AbortSignal,
  ): Promise<boolean | string> {
    const sshMachine = sshMachines.find(cluster, machine);
    if (sshMachine === null) return sshMachines.messages.missingEntry('it');
    const off = await tryEngineCall(machine, signal, () => tunnels.isOff(sshTargetOf(sshMachine), signal));
    return off.ok ? off.value : detailOf(off.problem);
  }

  async function observeLostManager(
    cluster: ClusterName,
    lost: LostManager,
    survivingSwarm: SurvivingSwarm,
    signal: AbortSignal,
  ): Promise<ReturnedMachine | UnmanagedResource | { readonly away: readonly [MachineId, string] }> {
    const id = lost.machine;
    const engine = connections.to(cluster, id);
    const info = await readInfo(cluster, engine, signal);
    if (info === null) {
      const off = await isStopped(cluster, lost, signal);
      if (off === true) return { id, as: 'stopped' };
      return { away: [id, off === false ? 'its Docker engine is unreachable' : off] };
    }
    // If the engine cannot report which swarm it was in, a copy of skep's record identifies it.
    const { NodeID, LocalNodeState, Cluster } = info.Swarm;
    const isSwarmUnknown =
      LocalNodeState !== 'inactive' && (NodeID === '' || (survivingSwarm.isNone === true && !Cluster?.ID));
    const copy = isSwarmUnknown
      ? await tryEngineCall(id, signal, () => readCopy(engine, { owner, cluster }, signal))
      : null;
    const classification =
      copy?.ok && copy.value ? 'member' : classifyReturnedManager(info.Swarm, lost, survivingSwarm);
    return classification === 'unmanaged'
      ? { what: `host ${id}`, why: 'it is in another swarm' }
      : { id, as: classification };
  }

  return {
    async findReturned({ cluster, lost = [] }, survivingSwarm, signal) {
      const results = await Promise.all(
        lost.map((manager) => observeLostManager(cluster, manager, survivingSwarm, signal)),
      );
      return {
        returned: results.flatMap((result) => ('as' in result ? [result] : [])),
        unmanaged: results.flatMap((result) => ('why' in result ? [result] : [])),
        unreachable: new Map(results.flatMap((result) => ('away' in result ? [result.away] : []))),
      };
    },
    guardLeave: (swarm) => ({
      ...swarm,
      async leave(ref, machine, signal) {
        const { cluster, lost = [], spec } = ref;
        const lostManager = lost.find((manager) => manager.machine === machine);
        const sshMachine = sshMachines.find(cluster, machine);
        if (!lostManager || !sshMachine || !spec) {
          const allowed = await mayLeave(connections.to(cluster, machine), machine, sshMachine, signal);
          return allowed.ok ? swarm.leave(ref, machine, signal) : allowed;
        }
        const isOff = (await isStopped(cluster, lostManager, signal)) === true;
        const result = await (isOff ? resetAndStart(cluster, machine, signal) : swarm.leave(ref, machine, signal));
        if (!result.ok) return result;
        const { pool, zone } = sshMachine.line;
        const poolName = pool ?? MANAGERS;
        const request = { id: machine, pool: poolName, zone, hash: machineHashOf(spec, poolName) };
        // The host was already in the cluster, so unrelated containers must not prevent the claim.
        return tryEngineCall(machine, signal, () => claim(cluster, request, signal));
      },
    }),
  };
}
