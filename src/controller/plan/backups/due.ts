import type { BackupsSpec } from '../../../model/cluster-spec/backups-schema.ts';
import { type Starts, startsOf } from '../../../model/cluster-spec/cron.ts';
import { durationMs } from '../../../model/cluster-spec/duration.ts';
import type { NotedWork, ServiceNote } from '../../../model/data/backups.ts';
import type { BackupWay } from '../../../model/data/snapshot.ts';
import { homeIn, homeOf } from '../../../model/policy/home.ts';
import type { ClusterRecord } from '../../../model/record.ts';
import type { ServiceView } from '../../../model/swarm/swarm-view.ts';
import type { Node } from '../nodes.ts';
import type { LiveSituation } from '../situation.ts';
import { type Restored, restoreAct, restoreDue, restoresAgainAt } from './restores.ts';
import { stopsFor, wayOf, whyNotStill } from './way.ts';

/** A database that was just made is still being filled by its image. Our choice. */
const FIRST_MS = 2 * 60_000;
/** After a failure, skep waits so long; twice as long after each further one, up to the longest. Our choice. */
const PAUSE_MS = { first: 10 * 60_000, longest: 6 * 3_600_000 };

export const nightsOf = ({ at }: BackupsSpec, { desired }: Pick<LiveSituation, 'desired'>): Starts =>
  startsOf(at, desired.spec.spec.maintenance.timeZone);

/** `restored`: what is noted of a restore besides. */
type Due = NotedWork & Pick<ServiceNote, 'restored'>;

/** The work to begin now. Null: there is none. What a person asked for comes first. */
export function nextDue(
  at: LiveSituation,
  notes: Readonly<Record<string, ServiceNote>>,
  declared: BackupsSpec,
): Due | null {
  const { record, now, swarm } = at;
  const night = nightsOf(declared, at).last(now) ?? 0;
  const works = swarm.services.flatMap((service): readonly (Due & { readonly order: number })[] => {
    const note = notes[service.name];
    const way = wayOf(service);
    if (!note || !way || way === 'none') return [];
    const common = { id: `${record.revision}-${service.name}`, service: service.name, at: now };
    const node = nodeOf(service, at);
    const restored = restoreDue(note, now);
    if (restored) {
      const act = restoreAct(restored, service, note, way);
      const on = restoreNode(restored, service, way, at);
      return act && on
        ? [{ ...common, machine: on.machine.id, act, restored, ...stillFor(act, service, on, node), order: -1 }]
        : [];
    }
    if (node === null || (stopsFor(service) && whyNotStill(service, swarm) !== null)) return [];
    const machine = node.machine.id;
    const backup = backupOf(service, way, note, now);
    if (isAsked(record, service.name, note))
      return [{ ...common, machine, act: backup, ...stillFor(backup, service, node), isAsked: true, order: 0 }];
    if (note.expired) return [{ ...common, machine, act: { kind: 'forget', backups: note.expired }, order: 1 }];
    if (dueAt(note, night) <= now)
      return [{ ...common, machine, act: backup, ...stillFor(backup, service, node), order: 2 + (note.triedAt ?? 0) }];
    if (!note.good || !isUnproved(note, declared, now)) return [];
    return [{ ...common, machine, act: { kind: 'prove', way, backup: note.good.id }, order: Number.POSITIVE_INFINITY }];
  });
  const [first] = works.sort((one, other) => (one.order < other.order ? -1 : 1));
  if (!first) return null;
  const { order: _, ...work } = first;
  return work;
}

/** When skep has to look again, from now on, in ms. Null: nothing will be due. */
export function startsAt(
  at: LiveSituation,
  notes: Readonly<Record<string, ServiceNote>>,
  declared: BackupsSpec,
): number | null {
  const { now } = at;
  const nights = nightsOf(declared, at);
  const times = Object.values(notes).flatMap((note) => [
    dueAt(note, nights.last(now) ?? 0),
    restoresAgainAt(note) ?? now,
  ]);
  const next = Math.min(nights.next(now) ?? Number.POSITIVE_INFINITY, ...times.filter((time) => time > now));
  return Number.isFinite(next) && times.length > 0 ? next - now : null;
}

/** Right after a new good backup, so at night. After a failure the next night's is tried. */
function isUnproved(
  { good, proof, unproved, shrunk, failed }: ServiceNote,
  { prove }: BackupsSpec,
  now: number,
): boolean {
  const last = Math.max(proof?.at ?? 0, unproved?.at ?? 0);
  if (!good || shrunk || failed || good.at <= last) return false;
  return unproved !== undefined || now - (proof?.at ?? 0) > durationMs(prove) - HALF_A_DAY_MS;
}

const HALF_A_DAY_MS = 12 * 3_600_000;

/** Infinite: not before the next night. */
function dueAt({ since, triedAt, failed }: ServiceNote, night: number): number {
  if (failed) return failed.at + Math.min(PAUSE_MS.first * 2 ** (failed.count - 1), PAUSE_MS.longest);
  if (triedAt === undefined) return since + FIRST_MS;
  return triedAt < night ? night : Number.POSITIVE_INFINITY;
}

/** Whether a person asked for a backup since the last one began. */
const isAsked = ({ intents }: ClusterRecord, service: string, { triedAt = 0 }: ServiceNote): boolean =>
  intents.some((intent) => intent.kind === 'save' && intent.service === service && intent.at > triedAt);

/** Service that stands still is first copied while it runs: then little is left to copy. */
function backupOf(service: ServiceView, way: BackupWay, { copiedAt = 0 }: ServiceNote, now: number): NotedWork['act'] {
  if (!stopsFor(service)) return { kind: 'backup', way };
  const sources = service.localData;
  if (now - copiedAt > COPY_COUNTS_MS) return { kind: 'copy', sources, round: 'first' };
  return { kind: 'backup', way, sources };
}

/** Our choice. */
const COPY_COUNTS_MS = 30 * 60_000;

/**
 * Nobody may use the files during some work, and the service starts again on the node that has them.
 * @param runsOn where it runs now
 */
function stillFor(
  act: NotedWork['act'],
  service: ServiceView,
  { member }: Node,
  runsOn: Node | null = null,
): Pick<NotedWork, 'still'> {
  const isStill = 'sources' in act && act.kind !== 'copy' && !('isAhead' in act);
  if (!isStill || !member) return {};
  const to = member.hostname;
  const home = runsOn?.member?.hostname ?? (act.kind === 'restore' ? homeIn(service) : null) ?? to;
  return { still: { replicas: service.replicas ?? 1, home, ...(home !== to && { to }) } };
}

/** Where a task of the service runs. Null: none does, or its engine does not answer. */
function nodeOf({ id }: ServiceView, { swarm, nodes }: LiveSituation): Node | null {
  const places = swarm.tasks.filter((task) => task.serviceId === id && task.state === 'running').map((t) => t.nodeId);
  return nodes.find(({ machine, member }) => machine.engine !== null && member && places.includes(member.id)) ?? null;
}

/** A database is restored where it runs, files also where it does not. */
function restoreNode({ to }: Restored, service: ServiceView, way: BackupWay, at: LiveSituation): Node | null {
  const here = nodeOf(service, at);
  const hostname = to ?? (way === 'files' && here === null ? (homeIn(service) ?? homeOf(service.labels)) : null);
  if (hostname === null) return here;
  const there =
    at.nodes.find(({ machine, member }) => machine.engine !== null && member?.hostname === hostname) ?? null;
  return way === 'files' || there === here ? there : null;
}
