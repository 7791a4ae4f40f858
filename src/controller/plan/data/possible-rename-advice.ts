import { groupedBy } from '../../../base/grouped-by.ts';
import { isServerOn } from '../../../model/data/data-users.ts';
import { describeCopy, isBind, isTemplate } from '../../../model/data/volumes.ts';
import { type DataChange, isEmpty } from './change.ts';
import { type Description, describeOrigin } from './rename-advice.ts';
import { type Candidate, isDiscardedNow, type Loss, volumeKeyOf } from './rename-candidates.ts';

/**
 * Describes services that start on new volumes while other data loses its writer (a loss), although nothing suggests a
 * rename. A candidate is a declared service (`next`) and a new volume that may be meant to replace the loss.
 *
 * The advice is never to declare the old service again. After a rename, that would end the hold, and the new service
 * would serve from empty volumes.
 */

const joined = (words: readonly string[], separator: string): string => [...new Set(words)].join(separator);

const writerOf = ({ copies }: Loss): string => copies[0].users[0] ?? 'another service';

const nameOf = ({ copies }: Loss): string => copies[0].source.replace('{{.Task.Slot}}', '1');

/**
 * One text for all such losses of a deployment, which the hold prints once.
 * @param candidates those of all these losses, the most likely first
 * @param renamed the new volumes for which the hold advises the name of other data
 */
export function describePossibleRename(
  candidates: readonly Candidate[],
  renamed: readonly string[],
  change: DataChange,
): Description {
  const byLoss = groupedBy(candidates, ({ loss }) => loss);
  const losses = [...byLoss.keys()];
  const shown = candidates.filter((one) => one === byLoss.get(one.loss)?.[0] || isEmpty(one.volume, change));
  const starts = [...groupedBy(shown, ({ next }) => next.name)];
  const consequences = starts.map(([name, own]) => `${name} would start with ${describeVolumes(own, change)}`);
  const origins = groupedBy(losses, (loss) => describeOrigin(loss.copies[0], writerOf(loss), change));
  const data = [...origins].map(
    ([origin, own]) => `${own.flatMap(({ copies }) => copies.map(describeCopy)).join(' and ')}, ${origin}`,
  );
  const services = starts.map(([name]) => name).join(' or ');
  const needed = losses.filter(({ copies }) => !isDiscardedNow(copies[0], change));
  const usable = candidates.filter((one) => !renamed.includes(one.volume) && canTakeData(one, change));
  return {
    problem: `${consequences.join(', and ')}, without the data in ${data.join(', or in ')}, although ${services} may be ${joined(losses.map(writerOf), ' or ')} under a new name`,
    advice:
      needed.length === 0
        ? 'the Compose files now declare that data disposable, so confirm unless you need it'
        : `if ${services} should have that data, edit the Compose file: ${editsOf(needed, usable).join(', and ')}`,
  };
}

function describeVolumes(candidates: readonly Candidate[], change: DataChange): string {
  const volumes = [...new Set(candidates.flatMap(({ volume }) => volume || []))];
  if (volumes.length === 0) return 'no volume';
  const state = volumes.every((volume) => isEmpty(volume, change)) ? 'empty ' : '';
  return `the ${state}${volumes.length > 1 ? 'volumes' : 'volume'} ${volumes.join(' and ')}`;
}

/** Whether `name:` on the new volume is enough to give the service the data, and it is the right kind of data. */
function canTakeData({ loss, next, volume, canTakeName }: Candidate, change: DataChange): boolean {
  const [{ source, device, database }] = loss.copies;
  const isDeclared = volume !== '' && !isBind(volume) && !isTemplate(volume) && !next.generated.includes(volume);
  const isSameStorage = !isBind(source) && device === next.devices?.[volume];
  const isSameKind = (database !== undefined) === isServerOn(next, volume);
  return isDeclared && isSameStorage && isSameKind && canTakeName && isEmpty(volume, change);
}

/** The edits that give the data to the new services. */
function editsOf(losses: readonly Loss[], usable: readonly Candidate[]): readonly string[] {
  const named = usable.filter(({ loss }) => losses.includes(loss));
  const others = losses.filter((loss) => !named.some((one) => one.loss === loss));
  return [...(named.length > 0 ? [namingEditOf(named)] : []), ...others.map(mountingEditOf)];
}

/**
 * The edit that gives new volumes the names of the old ones. The record does not have a removed service's mount
 * targets, and exchanged volumes would look empty to the service, so an uncertain pair is left to the operator.
 */
function namingEditOf(candidates: readonly Candidate[]): string {
  const byLoss = groupedBy(candidates, ({ loss }) => loss);
  const losses = [...byLoss.keys()];
  const writers = joined(losses.map(writerOf), ' or ');
  const best = [...byLoss.values()].flatMap((own) => own.filter(({ score }) => score === own[0]?.score));
  const pairs = new Set(best.map(({ loss, volume }) => `${nameOf(loss)} ${volume}`));
  const isPaired = pairs.size === losses.length && new Set(best.map(({ volume }) => volume)).size === losses.length;
  const keyOf = ({ volume, next }: Candidate): string => volumeKeyOf(volume, next);
  if (isPaired) {
    const entries = best.map((one) => `${keyOf(one)}: {name: ${nameOf(one.loss)}}`);
    return `set "volumes: {${joined(entries, ', ')}}", with the mount paths that ${writers} had`;
  }
  const entries = candidates.map((one) => `${keyOf(one)}: {name: OLD}`);
  const paths = candidates.map((one) => `${keyOf(one)} is at ${one.next.targets[one.volume]}`);
  return `set "volumes: {${joined(entries, ', ')}}", where each OLD is the volume that ${writers} mounted at the same path, if any: ${joined(losses.map(nameOf), ' or ')} (${joined(paths, ', ')})`;
}

/** The edit for data that no declared volume can take by its name alone. */
function mountingEditOf(loss: Loss): string {
  const [{ source, device }] = loss.copies;
  const where = `where ${writerOf(loss)} did, in place of any mount at that path`;
  if (isBind(source)) return `mount ${source} ${where}`;
  const key = nameOf(loss);
  const options = device ? ' with its earlier driver and driver_opts' : '';
  return `add "volumes: {${key}: {name: ${key}}}"${options}, and mount ${key} ${where}`;
}
