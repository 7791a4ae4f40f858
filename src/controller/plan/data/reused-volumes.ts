import { copiesOfSources, type VolumeCopy } from '../../../model/data/volumes.ts';
import { diskOf } from '../backups/disk-identity.ts';
import { hasSwitched, writerOn } from '../moves/stray-writers.ts';
import type { LiveSituation } from '../situation.ts';
import { nodeNamed } from './users.ts';

/** Records the volumes that a move treats as disposable, and on which a writer has started. See `stray-writers.ts`. */

/** The copies of a source, with a superseded one for each disposable volume that has got a writer. Such a copy holds its node. */
export function withReusedVolumes(
  source: string,
  copies: readonly VolumeCopy[],
  situation: LiveSituation,
): readonly VolumeCopy[] {
  const updated = copies.map(
    (copy): VolumeCopy => (isReused(copy, situation) ? { ...copy, mark: 'superseded' } : copy),
  );
  const move = situation.record.backups?.move;
  if (!move?.sources.includes(source) || move.phase === 'over' || hasSwitched(move, situation)) return updated;
  const node = copies.some(({ disk }) => disk?.node === move.to) ? undefined : nodeNamed(move.to, situation);
  const writer = node && writerOn(move.to, { ...move, sources: [source] }, situation);
  return writer ? [...updated, { source, disk: diskOf(node), users: [writer.name], mark: 'superseded' }] : updated;
}

function isReused({ source, disk, mark }: VolumeCopy, situation: LiveSituation): boolean {
  if (mark !== 'emptied' || !disk) return false;
  const last = situation.record.backups?.move;
  const move = last?.from === disk.node && last.sources.includes(source) ? last : undefined;
  // The writer may have started after the files were set aside.
  if (move?.emptied === disk.node && move.dataOn === '') return true;
  const recorded = copiesOfSources(situation.copies, [source]).find((copy) => copy.disk?.node === disk.node);
  // Without the time of the stop, any run counts.
  const stoppedAt = recorded?.unverified?.stoppedAt ?? move?.stoppedAt ?? 0;
  return writerOn(disk.node, { sources: [source], stoppedAt }, situation) !== undefined;
}
