import { AWAITING_RESTORE, NOWHERE, pinnedNodeFromConstraints } from '../../model/policy/pinned-node.ts';
import type { WorldService } from '../../providers/simulated/workload.ts';
import type { WorldMachine, WorldSwarm } from '../../providers/simulated/world.ts';
import { changesOf, type Invariant, type TracedChange } from '../trace.ts';

/**
 * S29: a service is pinned to another node where it would lose data: the volume there is not a copy, or the source was
 * written after the copy or is still being written. A service that was kept off all nodes follows another service with
 * the same volume.
 */
export const S29: Invariant = (trace) =>
  changesOf(trace, 'place-service').flatMap((change) =>
    (change.before?.swarms ?? []).flatMap((swarm) =>
      swarm.services.flatMap((previous) => {
        const from = pinnedNodeFromConstraints(previous);
        const to = pinnedNodeAfter(change, previous);
        if (from === null || to === null || from === to || to === NOWHERE) return [];
        // A restore is meant to go back in time.
        if (from === AWAITING_RESTORE || to === AWAITING_RESTORE) return [];
        const losses = previous.localData.flatMap((volume) =>
          dataLossOf(change, swarm, { service: previous, volume, from, to }),
        );
        return losses.map((text) => ({
          invariant: 'S29',
          at: change.at,
          why: `${change.cluster}: ${previous.name} ${text}`,
        }));
      }),
    ),
  );

const pinnedNodeAfter = ({ after }: TracedChange, { id }: WorldService): string | null => {
  const service = after?.swarms.flatMap(({ services }) => services).find((candidate) => candidate.id === id);
  return service ? pinnedNodeFromConstraints(service) : null;
};

interface VolumeMove {
  readonly service: WorldService;
  readonly volume: string;
  readonly from: string;
  readonly to: string;
}

function dataLossOf(
  { before }: TracedChange,
  swarm: WorldSwarm,
  { service, volume, from, to }: VolumeMove,
): readonly string[] {
  const machines = before?.machines ?? [];
  const follows = from === NOWHERE;
  const sourceMachines = machines.filter(({ id }) => (follows ? id !== to : id === from));
  const volumeOn = (machine: WorldMachine | undefined) =>
    machine?.things?.find(({ kind, name }) => kind === 'volume' && name === volume);
  const users = swarm.services.filter(({ localData }) => localData.includes(volume)).map(({ id }) => id);
  const isWriting = swarm.tasks.some(
    ({ service: serviceId, state, node }) =>
      state === 'running' &&
      // A node that leaves the swarm ends its containers, but the managers list their tasks until it is down.
      machines.some(({ membership }) => membership?.node === node) &&
      ((serviceId === service.id && !follows) ||
        (users.includes(serviceId) && sourceMachines.some(({ membership }) => membership?.node === node))),
  );
  const sourceVolume = `${volume} of ${follows ? 'another node' : from}`;
  if (isWriting) return [`is pinned to ${to} while a task still writes to ${sourceVolume}`];
  const targetVolume = volumeOn(machines.find(({ id }) => id === to));
  const completeUntil =
    follows && targetVolume ? Math.max(targetVolume.hasUntil ?? 0, targetVolume.wroteAt ?? 0) : targetVolume?.hasUntil;
  if (completeUntil === undefined) return [`starts on ${to} with a ${volume} that is not a copy of its own`];
  const isMissing = sourceMachines.some((machine) => (volumeOn(machine)?.wroteAt ?? 0) > completeUntil);
  return isMissing ? [`starts on ${to} without what was written to ${sourceVolume}`] : [];
}
