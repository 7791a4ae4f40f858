import type { Clock } from '../../../base/clock.ts';
import { ok, type Result } from '../../../base/result.ts';
import type { SshMachines } from '../../../model/hosts/ssh-machines.ts';
import type { MachineId } from '../../../model/ids.ts';
import { type AsyncResult, type Problem, refused } from '../../../model/problem.ts';
import type { MachineRequest } from '../../../model/step.ts';
import type { Infrastructure } from '../../infrastructure.ts';
import type { ClusterRef } from '../../refs.ts';
import type { SimulatedOptions } from '../infrastructure.ts';
import { halt } from '../members.ts';
import type { WorldNetworkFault } from '../network/fault.ts';
import { gone, unreachableResult } from '../problems.ts';
import { isReached, machineOf } from '../reach.ts';
import { ENGINE_UPGRADE_MS, REBOOT_MS } from '../times.ts';
import type { World, WorldMachine } from '../world.ts';
import type { ChangeCause } from '../world-store.ts';

type HostAction = (machine: WorldMachine, world: World, now: number) => Result<void, Problem>;
type Machines = Pick<
  Infrastructure,
  | 'resize'
  | 'removeMachine'
  | 'upgradeInPlace'
  | 'restartMachine'
  | 'removeImages'
  | 'repairForwardingEntries'
  | 'destroy'
>;

/** Poll interval while waiting for an upgrade. */
const UPGRADE_POLL_MS = 1_000;

/** Claims hosts, releases them with their data intact, and upgrades their engines in place. */
export function createHostMachines(
  { owner, worlds }: SimulatedOptions,
  sshMachines: SshMachines,
  clock: Clock,
): Required<Machines> {
  const onHost = (
    ref: ClusterRef,
    id: MachineId,
    cause: ChangeCause,
    signal: AbortSignal,
    action: HostAction,
  ): AsyncResult =>
    worlds.change(ref.cluster, cause, signal, ({ world, now }) => {
      const machine = world ? machineOf(world, id) : undefined;
      return world && machine && isReached(machine)
        ? action(machine, world, now)
        : unreachableResult(id, 'no response');
    });

  function claimHost(ref: ClusterRef, request: MachineRequest, signal: AbortSignal): AsyncResult {
    return onHost(ref, request.id, 'grow-pool', signal, (machine, { cluster }, now) => {
      const { host } = machine;
      if (!host) return gone(`host ${request.id}`);
      if (machine.membership || machine.joining?.node) return refused(`${request.id} is already in a swarm`);
      if (machine.things?.some(({ kind }) => kind === 'container'))
        return refused(`containers are running on ${request.id}`);
      const { pool, zone, hash } = request;
      host.claim ??= { owner, cluster, pool, zone, hash, since: now };
      const isOwnClaim = host.claim.owner === owner && host.claim.cluster === cluster;
      return isOwnClaim ? ok(undefined) : refused(`owner ${host.claim.owner} claims ${request.id}`);
    });
  }

  /** An unreachable host may come back. It is not reused until the operator requests it. */
  function exclude({ cluster }: ClusterRef, id: MachineId, signal: AbortSignal): AsyncResult {
    return worlds.change(cluster, 'remove-machine', signal, ({ world, now }) => {
      if (!world?.record) return gone(`the cluster record of ${cluster}`);
      sshMachines.exclude(cluster, id, now);
      world.places = sshMachines.of(cluster);
      return ok(undefined);
    });
  }

  return {
    async resize(ref, { machines }, signal) {
      const results = await Promise.all(machines.map((request) => claimHost(ref, request, signal)));
      return results.find((result) => !result.ok) ?? ok(undefined);
    },
    async removeMachine(ref, id, signal) {
      const released = await onHost(ref, id, 'remove-machine', signal, (machine) => {
        Object.assign(machine, { membership: null, joining: null });
        delete machine.trouble;
        if (machine.host) machine.host.claim = null;
        return ok(undefined);
      });
      return !released.ok && released.problem.kind === 'unreachable' ? exclude(ref, id, signal) : released;
    },
    /** The upgrade continues if the caller stops waiting. The next call waits for it to finish. */
    async upgradeInPlace(ref, id, signal) {
      const desiredVersion = ref.spec.spec.engine.version;
      if (sshMachines.find(ref.cluster, id) === null) return gone(`the spec entry of ${id}`);
      if (desiredVersion === null) return ok(undefined);
      const currentMachine = (): WorldMachine | undefined => {
        const world = worlds.read(ref.cluster);
        return world ? machineOf(world, id) : undefined;
      };
      if (currentMachine()?.host?.upgrade === undefined) {
        const started = await onHost(ref, id, 'remake-machine', signal, (machine, _world, startedAt) => {
          if (machine.host?.hindrance) return refused(`${id}: ${machine.host.hindrance}`);
          Object.assign(machine, { state: 'booting', bootsAt: startedAt + ENGINE_UPGRADE_MS });
          if (machine.host) machine.host.upgrade = desiredVersion;
          return ok(undefined);
        });
        if (!started.ok) return started;
      }
      while (currentMachine()?.host?.upgrade !== undefined) await clock.sleep(UPGRADE_POLL_MS, signal);
      return currentMachine()?.engineVersion === desiredVersion
        ? ok(undefined)
        : unreachableResult(id, 'the ssh connection was interrupted');
    },
    restartMachine: (ref, id, requestedAt, signal) =>
      onHost(ref, id, 'restart-machine', signal, (machine, _world, now) => {
        const { host } = machine;
        if (!host) return gone(`host ${id}`);
        if (host.restart?.at === requestedAt && host.restart.is !== 'asked')
          host.restart = { at: requestedAt, is: 'over' };
        else {
          const { rebootMs = REBOOT_MS } = host;
          delete host.rebootMs;
          host.restart = { at: requestedAt, is: 'asked' };
          if (rebootMs === null) halt(machine, 'it does not boot');
          else Object.assign(machine, { state: 'booting', bootsAt: now + rebootMs });
        }
        return ok(undefined);
      }),
    repairForwardingEntries: (ref, id, entries, signal) =>
      onHost(ref, id, 'repair-forwarding-entries', signal, (_machine, world) => {
        const isRepaired = (fault: WorldNetworkFault): boolean =>
          fault.kind === 'entry' && fault.on === id && entries.some(({ address }) => address === fault.task);
        world.troubles = (world.troubles ?? []).filter((fault) => !isRepaired(fault));
        return ok(undefined);
      }),
    removeImages: (ref, id, images, signal) =>
      onHost(ref, id, 'remove-images', signal, ({ host }) => {
        for (const image of images) delete host?.images?.[image];
        return ok(undefined);
      }),
    destroy: (ref, signal) =>
      worlds.change(ref.cluster, 'destroy-infrastructure', signal, ({ world }) => {
        for (const machine of world?.machines ?? []) {
          const claim = isReached(machine) ? machine.host?.claim : null;
          if (machine.host && claim?.owner === owner && claim.cluster === ref.cluster) machine.host.claim = null;
        }
        return ok(undefined);
      }),
  };
}
