import type { NotedWork, ServiceNote } from '../../../model/data/backups.ts';
import type { DataResult } from '../../../model/data/data-work.ts';
import type { BackupWay } from '../../../model/data/snapshot.ts';
import { isoTime, timeInWords } from '../../../model/iso-time.ts';
import { homeIn } from '../../../model/policy/home.ts';
import type { Intent } from '../../../model/record.ts';
import type { Step } from '../../../model/step.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { wayOf } from './way.ts';

/** Restores that a person asked for: begun once, and again when something cut them off. */

export type Restored = NonNullable<ServiceNote['restored']>;

/** After it was cut off skep waits so long, and twice as long after each further time, up to the longest. Our choice. */
const PAUSE_MS = { first: 30_000, longest: 30 * 60_000 };
/** Who asked a day ago has found another way. Our choice. */
const LONGEST_MS = 86_400_000;

/** What a person has asked for since the last restore, as it is to be noted. Null: nothing. */
export function newRestore(
  intents: readonly Intent[],
  service: string,
  { restored, kept = [], aside }: ServiceNote,
): Restored | null {
  const asked = intents.findLast((intent) => intent.kind === 'restore' && intent.service === service);
  if (!asked || asked.at <= (restored?.asked ?? 0)) return null;
  const common = { asked: asked.at, mark: markOf(asked.at), isUnderWay: true } as const;
  if (asked.from === undefined) return aside ? { ...common, from: aside.from, undoes: aside.mark } : null;
  const to = asked.to === undefined ? {} : { to: asked.to };
  return kept.some(({ at }) => at === asked.from) ? { ...common, from: asked.from, ...to } : null;
}

/** It cannot be done. */
export const refused = ({ isUnderWay: _, ...restored }: Restored, why: string, now: number): Restored => ({
  ...restored,
  endedAt: now,
  why: `skep cannot stop the service for it: ${why}`,
});

/** One that cannot begin is given up. Else it would replace the data of another day, and no backup would be made until then. */
export function withoutStale(note: ServiceNote, now: number): ServiceNote {
  if (!note.restored || note.restored.endedAt !== undefined) return note;
  const { cut, isUnderWay, ...rest } = note.restored;
  const since = rest.thereAt ?? rest.asked;
  if (!(cut || isUnderWay) || now - since < LONGEST_MS) return note;
  return { ...note, restored: { ...rest, endedAt: now, why: cut?.why ?? 'it could not begin for a day' } };
}

/** A database that is to be restored on another node begins there empty. Empty: it has its home where it should. */
export function sendOf(service: ServiceView, note: ServiceNote | undefined): readonly Step[] {
  const { to, isUnderWay } = note?.restored ?? {};
  if (to === undefined || !isUnderWay || wayOf(service) === 'files' || homeIn(service) === to) return [];
  const { id, name, version } = service;
  const why = 'a backup of it is to be restored there';
  return [{ kind: 'place-service', service: id, name, version, to: { home: to }, why }];
}

/** The restore that is to go on now. Null: there is none. */
export function restoreDue({ restored }: ServiceNote, now: number): Restored | null {
  if (restored?.cut) return now >= againAt(restored.cut) ? restored : null;
  return restored?.isUnderWay ? restored : null;
}

/** What a container is to do for it now. Null: the store has no such backup any more. */
export function restoreAct(
  { mark, from, undoes, isThere }: Restored,
  { localData: sources }: ServiceView,
  { kept = [], good }: ServiceNote,
  way: BackupWay,
): NotedWork['act'] | null {
  if (undoes !== undefined)
    return way === 'files'
      ? { kind: 'undo', way, sources, before: undoes, mark }
      : { kind: 'undo', way, before: undoes, mark };
  const backup = kept.find(({ at }) => at === from)?.id;
  if (backup === undefined) return null;
  if (way !== 'files') return { kind: 'restore', way, backup, mark };
  const act = { kind: 'restore', way, backup, sources, mark, bytes: good?.bytes ?? 0 } as const;
  return isThere ? act : { ...act, isAhead: true };
}

const againAt = ({ at, count }: NonNullable<Restored['cut']>): number =>
  at + Math.min(PAUSE_MS.first * 2 ** (count - 1), PAUSE_MS.longest);

/** When one that was cut off is begun again. Null: none was. */
export const restoresAgainAt = ({ restored }: ServiceNote): number | null =>
  restored?.cut ? againAt(restored.cut) : null;

export function restoredNote(
  note: ServiceNote,
  act: NotedWork['act'],
  { problem, isCut }: DataResult,
  now: number,
): ServiceNote {
  if (!note.restored) return note;
  const { cut, isUnderWay: _, ...rest } = note.restored;
  if (problem === null) {
    if ('isAhead' in act) return { ...note, restored: { ...rest, isUnderWay: true, isThere: true, thereAt: now } };
    return { ...note, restored: { ...rest, endedAt: now }, aside: { mark: rest.mark, from: rest.from } };
  }
  if (isCut && now - rest.asked < LONGEST_MS)
    return { ...note, restored: { ...rest, cut: { at: now, why: problem, count: (cut?.count ?? 0) + 1 } } };
  return { ...note, restored: { ...rest, why: problem, endedAt: now } };
}

/** For people. Empty: there was none. */
export function restoreText({ restored }: ServiceNote, way: BackupWay | null): string {
  if (!restored) return '';
  const { from, mark, why, cut, undoes, isUnderWay } = restored;
  const what = undoes ? `taking back the restore of ${timeInWords(from)}` : `the restore of ${timeInWords(from)}`;
  if (cut) return `${what} was cut off, and skep begins it again: ${cut.why}`;
  if (why !== undefined) return `${what} failed: ${why}`;
  if (isUnderWay) return `${what} goes on`;
  const place = way === 'files' ? `the folder .skep${mark} of each volume` : `the databases that end with ${mark}`;
  return undoes
    ? `the restore of ${timeInWords(from)} was taken back; what it had brought is in ${place}`
    : `restored as of ${timeInWords(from)}; what was there before is in ${place}`;
}

/** `_before_20261223_021005`, by UTC. */
const markOf = (at: number): string =>
  ['_before', ...isoTime(at).slice(0, 19).replaceAll(/[-:]/g, '').split('T')].join('_');
