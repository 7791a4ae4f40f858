import { bytesInWords } from '../../../model/bytes.ts';
import type { BackupsSpec } from '../../../model/cluster-spec/backups-schema.ts';
import { durationMs } from '../../../model/cluster-spec/duration.ts';
import type { BackupState, BackupsNote, ServiceNote } from '../../../model/data/backups.ts';
import type { DataAct } from '../../../model/data/data-work.ts';
import { BACKUP_WAYS } from '../../../model/data/snapshot.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import { isUnderWay } from '../moves/moves.ts';
import type { LiveSituation } from '../situation.ts';
import { nightsOf } from './due.ts';
import { restoreText } from './restores.ts';
import { stopsFor, wayOf, whyNotStill } from './way.ts';
import { troubleOf } from './work.ts';

/** Before the name of the machine. Other work leaves the state as it is. */
const RUNS: Partial<Readonly<Record<DataAct['kind'], string>>> = {
  copy: '',
  backup: '',
  restore: 'it is being restored ',
  undo: 'it is being restored ',
};

/** How the backups of a service fare, for people. The texts hold no time that changes with each look. */
export function stateOf(
  service: ServiceView,
  { work, services, move, outdated }: BackupsNote,
  at: LiveSituation,
  declared: BackupsSpec,
): BackupState {
  const { name } = service;
  const note = services[name];
  const way = BACKUP_WAYS.find((one) => one === wayOf(service)) ?? null;
  const nothing = {
    service: name,
    way,
    state: 'None',
    at: null,
    bytes: null,
    proof: null,
    restorable: [],
    restored: null,
  } as const;
  if (!note) return { ...nothing, because: unknownWay(service) };
  const why = stopsFor(service) ? whyNotStill(service, at.swarm) : null;
  if (why !== null)
    return { ...nothing, because: `skep cannot stop it for a backup: ${why}. Label it skep.backup: files` };
  const { good, shrunk, failed, unremoved, unproved } = note;
  const restorable = (note.kept ?? []).map(({ at }) => at);
  const common = {
    service: name,
    way,
    at: good?.at ?? null,
    bytes: good?.bytes ?? null,
    proof: note.proof ?? null,
    restorable,
    restored: note.aside?.from ?? null,
    ...(unproved && { restoreTestFailed: unproved.why }),
  };
  const what = work?.service === name && !work.isOver && !isUnderWay(move) ? RUNS[work.act.kind] : undefined;
  // An attempt that hangs must not hide that, and each new one must not end the notice.
  const isLate = isOld(note, at, declared);
  if (work && what !== undefined) {
    const trouble = troubleOf(work, at);
    const because = `${what}on ${work.machine}${trouble === null ? '' : `; ${trouble} (restic tries again)`}`;
    if (what !== '' || !isLate || shrunk) return { ...common, state: 'Running', because };
    return { ...common, state: 'Old', because: failed?.why ?? `one is being made ${because}` };
  }
  if (shrunk && good && !failed) {
    const sizes = `it has ${bytesInWords(shrunk.bytes)}, and the last good one ${bytesInWords(good.bytes)}`;
    return { ...common, state: 'Shrank', because: `${sizes}: skep keeps both, and removes no old one` };
  }
  const restore = restoreText(note, way) + waitsBeside(service, note, outdated);
  /** Who restores has often lost the node, and the backups since. */
  const withRestore = (text: string): string => (restore === '' ? text : `${text}; ${restore}`);
  if (isLate) return { ...common, state: 'Old', because: withRestore(failed?.why ?? 'no task of it runs') };
  if (failed) return { ...common, state: 'Failed', because: withRestore(`${failed.why}; skep tries again`) };
  if (!good) return { ...common, state: 'Waiting', because: 'the first one is still to come' };
  if (unproved && isProofOld(note, at.now, declared)) return { ...common, state: 'Unproved', because: unproved.why };
  const remarks = [
    restore,
    unproved ? `the last trial to restore one failed: ${unproved.why}` : '',
    unremoved ? `old ones cannot be removed: ${unremoved}` : '',
  ];
  return { ...common, state: 'Good', because: remarks.filter((remark) => remark !== '').join('; ') };
}

/** Why a database may never start on the node where it is to be restored. Empty: nothing is known of that. */
function waitsBeside(service: ServiceView, { restored }: ServiceNote, outdated: BackupsNote['outdated']): string {
  const to = restored?.isUnderWay && wayOf(service) !== 'files' ? restored.to : undefined;
  const volume = service.localData.find((one) => to !== undefined && outdated?.[to]?.includes(one));
  return volume === undefined
    ? ''
    : `. ${volume} on ${to} has a folder .skep_moved_… with the data of before a move: PostgreSQL starts only when that is taken out`;
}

const unknownWay = (service: ServiceView): string =>
  wayOf(service) === null && service.labels['skep.backup'] !== undefined
    ? `skep.backup: ${service.labels['skep.backup']} is none of postgres, mysql, files, stop and none`
    : 'nobody has said how to copy its volumes';

/** Twice as long as it may take. */
const isProofOld = ({ proof, since }: ServiceNote, now: number, { prove }: BackupsSpec): boolean =>
  now - (proof?.at ?? since) > 2 * durationMs(prove);

/** Whether the night before the last one, and all since, brought no good one. */
function isOld({ good, since }: ServiceNote, at: LiveSituation, declared: BackupsSpec): boolean {
  const nights = nightsOf(declared, at);
  const last = nights.last(at.now);
  const before = last === null ? null : nights.last(last - 60_000);
  return before !== null && (good?.at ?? since) < before;
}
