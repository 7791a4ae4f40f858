import type { Random } from '../../base/random.ts';
import { fail, ok, type Result } from '../../base/result.ts';
import { durationMs } from '../../model/cluster-spec/duration.ts';
import type { InfrastructureView } from '../../model/observed.ts';
import { type Problem, refused } from '../../model/problem.ts';
import type { MachineRequest } from '../../model/step.ts';
import type { Infrastructure } from '../infrastructure.ts';
import type { ClusterRef } from '../refs.ts';
import { halt, isLocked } from './members.ts';
import { gone } from './problems.ts';
import { machineOf } from './reach.ts';
import { RESTART_MS } from './times.ts';
import { NOTHING_SHARED, viewMachine, viewShared } from './view.ts';
import { createWorld, nextAddress, UNLOCK_KEY, type World, type WorldMachine } from './world.ts';
import type { ChangeCause, WorldDraft, WorldStore } from './world-store.ts';

/** Default engine version: the newest that was measured. */
const ENGINE_VERSION = '28.5.2';

const NO_DISK = 'a simulated machine has no disk for swarm state';

export interface SimulatedOptions {
  readonly owner: string;
  readonly worlds: WorldStore;
  readonly random: Random;
  /** See `SimulatedProviderOptions`. */
  readonly hasActiveServices?: boolean;
}

export function createInfrastructure({ owner, worlds, random }: SimulatedOptions): Omit<Infrastructure, 'hints'> {
  /**
   * Mutates this owner's world, and refuses another owner's. If there is no world, `mutate` decides whether to create it.
   */
  function change<T = void>(
    ref: ClusterRef,
    cause: ChangeCause,
    signal: AbortSignal,
    mutate: (draft: WorldDraft) => Result<T, Problem>,
  ): Promise<Result<T, Problem>> {
    return worlds.change(ref.cluster, cause, signal, (draft) =>
      draft.world && draft.world.owner !== owner ? refused(`${ref.cluster} belongs to another owner`) : mutate(draft),
    );
  }

  /**
   * Creates and starts a machine in two steps, like a real engine. A crash between them leaves a machine that was never
   * started.
   */
  async function createMachine(
    ref: ClusterRef,
    request: MachineRequest,
    signal: AbortSignal,
  ): Promise<Result<void, Problem>> {
    let isNew = false;
    const created = await change(ref, 'grow-pool', signal, ({ world, now }) => {
      if (!world?.carriers) return gone(`the infrastructure of ${ref.cluster}`);
      if (machineOf(world, request.id)) return ok(undefined);
      const isTaken = world.machines.some(({ address }) => address === request.address);
      if (isTaken) return fail({ kind: 'no-capacity', what: `address ${request.address}` });
      isNew = true;
      world.machines.push(newMachine(world, ref.spec.spec.engine.version, request, now));
      return ok(undefined);
    });
    return created.ok && isNew ? start(ref, request.id, 'grow-pool', signal) : created;
  }

  function start(ref: ClusterRef, id: MachineRequest['id'], cause: ChangeCause, signal: AbortSignal) {
    return change(ref, cause, signal, ({ world, now }) => {
      const machine = world ? machineOf(world, id) : undefined;
      if (!machine) return gone(`machine ${id}`);
      if (machine.state === 'booting' || machine.state === 'running') return ok(undefined);
      if (world?.darkZones?.includes(machine.zone)) return fail({ kind: 'no-capacity', what: `zone ${machine.zone}` });
      const bootsAt = now + durationMs(ref.spec.spec.simulated.bootTime);
      Object.assign(machine, { state: 'booting', bootsAt, detail: null, frozen: false });
      return ok(undefined);
    });
  }

  return {
    async observe(ref) {
      const world = worlds.read(ref.cluster);
      return ok(world ? viewFor(owner, world) : { machines: [], shared: NOTHING_SHARED, unmanaged: [] });
    },
    ensure: (ref, { forwardTo }, signal) =>
      change(ref, 'ensure-infrastructure', signal, (draft) => {
        draft.world ??= createWorld(ref.cluster, owner, random.id(8), draft.now);
        draft.world.carriers = { forwardTo: [...forwardTo], damage: null };
        return ok(undefined);
      }),
    async resize(ref, { machines }, signal) {
      const results = await Promise.all(machines.map((request) => createMachine(ref, request, signal)));
      return results.find((result) => !result.ok) ?? ok(undefined);
    },
    startMachine: (ref, machine, signal) => start(ref, machine, 'start-machine', signal),
    stopMachine: (ref, id, setsAside, signal) =>
      change(ref, 'stop-machine', signal, ({ world }) => {
        const machine = world ? machineOf(world, id) : undefined;
        if (!machine) return gone(`machine ${id}`);
        if (setsAside) machine.trouble = 'aside';
        if (machine.state !== 'made') halt(machine, 'stopped by skep');
        return ok(undefined);
      }),
    readSwarmState: async () => refused(NO_DISK),
    writeSwarmState: async () => refused(NO_DISK),
    unlockManager: (ref, id, unlockKey, signal) =>
      change<boolean>(ref, null, signal, ({ world }) => {
        const machine = world ? machineOf(world, id) : undefined;
        if (!world || !machine) return gone(`machine ${id}`);
        if (unlockKey !== UNLOCK_KEY) return refused('the unlock key is incorrect');
        const wasLocked = isLocked(world, machine);
        machine.isUnlocked = true;
        return ok(wasLocked);
      }),
    removeMachine: (ref, id, signal) =>
      change(ref, 'remove-machine', signal, ({ world }) => {
        if (world) world.machines = world.machines.filter((machine) => machine.id !== id);
        return ok(undefined);
      }),
    loadImage: (ref, id, _image, signal) =>
      change(ref, 'load-image', signal, ({ world }) =>
        world && machineOf(world, id) ? ok(undefined) : gone(`machine ${id}`),
      ),
    destroy: (ref, signal) =>
      change(ref, 'destroy-infrastructure', signal, ({ world }) => {
        if (!world) return ok(undefined);
        if (world.machines.length > 0) return refused(`${world.machines.length} machines still use the network`);
        world.carriers = null;
        return ok(undefined);
      }),
  };
}

function viewFor(owner: string, world: World): InfrastructureView {
  if (world.owner !== owner) {
    const unmanaged = [{ what: `simulated world ${world.cluster}`, why: `it belongs to owner ${world.owner}` }];
    return { machines: [], shared: NOTHING_SHARED, unmanaged };
  }
  const machines = world.machines.map((machine) => viewMachine(world, machine));
  return { machines, shared: viewShared(world), unmanaged: [] };
}

/** @param version the engine version, or null for the newest */
export function newMachine(world: World, version: string | null, request: MachineRequest, now: number): WorldMachine {
  const { id, pool, zone, hash } = request;
  return {
    id,
    pool,
    zone,
    hash,
    address: request.address ?? nextAddress(world),
    engineVersion: version ?? ENGINE_VERSION,
    createdAt: now,
    state: 'made',
    bootsAt: null,
    bootedAt: null,
    frozen: false,
    island: null,
    rejoinMs: { member: RESTART_MS, peer: RESTART_MS },
    detail: null,
    membership: null,
    joining: null,
  };
}
