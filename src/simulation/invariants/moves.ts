import { AWAITING_RESTORE, NOWHERE, pinnedNodeFromConstraints } from '../../model/policy/pinned-node.ts';
import type { WorldService } from '../../providers/simulated/workload.ts';
import type { WorldMachine, WorldSwarm } from '../../providers/simulated/world.ts';
import { type Change, changesOf, type Invariant } from '../trace.ts';

/**
 * S29: a service is pinned to another node where it would lose data: the volume there is not a copy, or the source was
 * written after the copy or is still being written. A service that was kept off all nodes follows another service with
 * the same volume.
 */
export const S29: Invariant = (trace) =>
  changesOf(trace, 'place-service').flatMap((change) =>
    (change.before?.swarms ?? []).flatMap((swarm) =>
      swarm.services.flatMap((was) => {
        const [from, to] = [pinnedNodeFromConstraints(was), homeOfAfter(change, was)];
        if (from === null || to === null || from === to || to === NOWHERE) return [];
        // A restore is meant to go back in time.
        if (from === AWAITING_RESTORE || to === AWAITING_RESTORE) return [];
        const why = was.localData.flatMap((volume) => dataLossOf(change, swarm, { service: was, volume, from, to }));
        return why.map((text) => ({ invariant: 'S29', at: change.at, why: `${change.cluster}: ${was.name} ${text}` }));
      }),
    ),
  );

const homeOfAfter = ({ after }: Change, { id }: WorldService): string | null => {
  const service = after?.swarms.flatMap(({ services }) => services).find((one) => one.id === id);
  return service ? pinnedNodeFromConstraints(service) : null;
};

interface Moved {
  readonly service: WorldService;
  readonly volume: string;
  readonly from: string;
  readonly to: string;
}

function dataLossOf({ before }: Change, swarm: WorldSwarm, { service, volume, from, to }: Moved): readonly string[] {
  const machines = before?.machines ?? [];
  const follows = from === NOWHERE;
  const old = machines.filter(({ id }) => (follows ? id !== to : id === from));
  const volumeOn = (machine: WorldMachine | undefined) =>
    machine?.things?.find(({ kind, name }) => kind === 'volume' && name === volume);
  const users = swarm.services.filter(({ localData }) => localData.includes(volume)).map(({ id }) => id);
  const writes = swarm.tasks.some(
    ({ service: of, state, node }) =>
      state === 'running' &&
      ((of === service.id && !follows) ||
        (users.includes(of) && old.some(({ membership }) => membership?.node === node))),
  );
  const where = `${volume} of ${follows ? 'another node' : from}`;
  if (writes) return [`is pinned to ${to} while a task still writes to ${where}`];
  const there = volumeOn(machines.find(({ id }) => id === to));
  const has = follows && there ? Math.max(there.hasUntil ?? 0, there.wroteAt ?? 0) : there?.hasUntil;
  if (has === undefined) return [`starts on ${to} with a ${volume} that is not a copy of its own`];
  const isMissing = old.some((machine) => (volumeOn(machine)?.wroteAt ?? 0) > has);
  return isMissing ? [`starts on ${to} without what was written to ${where}`] : [];
}
