import { fail, ok, type Result } from '../../../base/result.ts';
import { SKEP } from '../../../model/commands.ts';
import type { ServiceBackupRecord } from '../../../model/data/backups.ts';
import type { Move } from '../../../model/data/move.ts';
import { isReturnedWith, moveSourceOf, moveThatLeftInPlace } from '../../../model/data/move-source.ts';
import type { RestoreOperation } from '../../../model/data/operation.ts';
import { pendingRequests } from '../../../model/data/requests.ts';
import { localSourcesOf } from '../../../model/data/sources.ts';
import { copiesOfSources, isBind, type VolumeCopy } from '../../../model/data/volumes.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { servicesSharingVolumes } from '../moves/may-move.ts';
import type { LiveSituation } from '../situation.ts';
import { reachableNode } from './data-nodes.ts';

/**
 * Plans `skep restore --undo --to SOURCE`: a swap that brings back the files which an unverified move has set aside on
 * its source. It covers all volumes of that move which the services that share data still mount, and needs no backup.
 * @param mark identifies the data that the swap replaces
 */
export function planReturn(
  service: ServiceView,
  source: string,
  mark: string,
  situation: LiveSituation,
): Result<Pick<RestoreOperation, 'from' | 'swap' | 'upgrade'>, string> {
  const group = servicesSharingVolumes(service, situation.swarm);
  const volumes = [...new Set(group.flatMap(localSourcesOf))];
  const copies = situation.copies.filter((copy) => copy.disk?.node === source && volumes.includes(copy.source));
  const returnsService = (copy: VolumeCopy) =>
    moveSourceOf(copy, situation.record, situation.swarm.services)?.services.includes(service.name);
  // A verification that was reopened has a later `at` than the moves after it.
  const [move] = copies
    .flatMap((copy) => (returnsService(copy) && copy.unverified) || [])
    .sort((a, b) => (b.stoppedAt ?? b.at) - (a.stoppedAt ?? a.at));
  const [unfinished] = movesThatLeftInPlace(copies, situation);
  if (unfinished)
    return fail(
      reachableNode(source, situation)
        ? `skep could not prepare the files on ${source}: ${unfinished.trouble}. Fix the cause, and repeat the command`
        : `${source} is unreachable`,
    );
  if (!move) return fail(`${source} is not the source of an unverified move of ${service.name}`);
  const { aside } = move;
  if (!aside) return fail(`${source} does not list the files that the move of ${service.name} set aside`);
  // A move also takes the volumes that the record does not list, such as those whose data may be discarded.
  const unrecorded = volumes.filter(
    (name) => !isBind(name) && !name.includes('{{') && copiesOfSources(situation.copies, [name]).length === 0,
  );
  const sources = [...copies.filter((copy) => isReturnedWith(aside, copy)).map((copy) => copy.source), ...unrecorded];
  const from = move.stoppedAt ?? move.at;
  const setupOf = ({ name }: ServiceView) => setupBefore(from, situation.record.backups?.services[name]);
  const setup = setupOf(service);
  // An operation changes the image of only its own service.
  const upgraded = group.find((other) => setupOf(other) && other.localData.some((name) => sources.includes(name)));
  if (upgraded && !setup)
    return fail(
      `these files also have the data of ${upgraded.name} from before its major upgrade. To return both services, and run the old version again, run ${SKEP.returnToSource(situation.record.cluster, upgraded.name, source)}`,
    );
  return ok({
    from,
    swap: { kind: 'swap', sources, mark, undoes: aside.mark },
    ...(setup && service.database && { upgrade: { before: service.database, after: setup } }),
  });
}

/**
 * The move whose failed `aside` phase a return waits for. That phase is repeated first, once for each request, because it may
 * have moved only some of the files.
 */
export function moveAwaitedByReturn(situation: LiveSituation): Move | undefined {
  const { record, copies, swarm } = situation;
  const returns = pendingRequests(record).filter(({ ref, intent }) => ref.kind === 'Undo' && intent.to);
  if (returns.length === 0) return undefined;
  return movesThatLeftInPlace(copies, situation).find(
    (move) =>
      reachableNode(move.from, situation) !== null &&
      returns.some(
        ({ ref, intent, service }) =>
          intent.to === move.from &&
          ref.at > move.since &&
          swarm.services.some(
            ({ name, localData }) => name === service && localData.some((volume) => move.sources.includes(volume)),
          ),
      ),
  );
}

const movesThatLeftInPlace = (copies: readonly VolumeCopy[], { record, swarm }: LiveSituation): readonly Move[] =>
  copies.flatMap((copy) => moveThatLeftInPlace(copy, record, swarm.services) ?? []);

/** What the database ran before a major upgrade that came after this time, and has not been undone. */
function setupBefore(time: number, { aside, upgraded }: Partial<ServiceBackupRecord> = {}) {
  const { at = 0, setup } = aside ?? {};
  return upgraded?.hasSucceeded && at > time && at <= upgraded.at ? setup : undefined;
}
