import type { DataAction, DataResult, DataWork, Swap } from '../../model/data/data-work.ts';
import type { Snapshot } from '../../model/data/snapshot.ts';
import { sha256 } from '../../model/hash.ts';
import type { StackContainer } from '../stacks.ts';
import { addLocalResource, removeLocalResource } from './local-resources.ts';
import type { World, WorldHelper, WorldMachine } from './world.ts';

/**
 * Simulates backups and copies. A volume's content is modelled only by timestamps: its last write, and the point in
 * time that a copy is complete up to.
 */

const JOB_DURATION_MS = 3_000;
const DEFAULT_BACKUP_BYTES = 1_000_000;
/** A major upgrade compares the rows of its dump with those that it has loaded. */
const COUNTED_ROWS = { proof: { of: 'rows', count: 1 } } as const;
/** Invented figures for active services. The data grows with the square root of its age, to about 330 MB in a day. */
const ACTIVE_DATA = { initialBytes: 40e6, bytesAfterOneSecond: 1e6, copiedBytesPerMs: 20_000, bytesPerItem: 410 };

/** The size of a backup that starts at `at`. Null if the service's data does not change. */
function activeBytesOf({ swarms }: World, service: string, at: number): number | null {
  const since = swarms.flatMap(({ services }) => services).find(({ name }) => name === service)?.stack?.activeSince;
  if (since === undefined) return null;
  const ageSeconds = Math.max(0, at - since) / 1_000;
  return Math.round(ACTIVE_DATA.initialBytes + ACTIVE_DATA.bytesAfterOneSecond * Math.sqrt(ageSeconds));
}

export function startDataJob(world: World, machine: WorldMachine, work: DataWork): WorldHelper {
  const busyVolume = volumesRequiredIdle(work.act).find((volume) => usersOf(world, machine, volume).length > 0);
  const result =
    busyVolume === undefined ? null : ({ problem: `a container still uses ${busyVolume}`, isInUse: true } as const);
  const bytes = work.act.kind === 'backup' ? activeBytesOf(world, work.service, world.at) : null;
  const durationMs = bytes === null ? JOB_DURATION_MS : Math.round(bytes / ACTIVE_DATA.copiedBytesPerMs);
  return { ...work, begunAt: world.at, endsAt: world.at + durationMs, result };
}

function volumesRequiredIdle(action: DataAction): readonly string[] {
  if (!('sources' in action) || 'isAhead' in action || action.kind === 'stage' || action.kind === 'discard') return [];
  return action.kind === 'copy' && action.round !== 'last' ? [] : (action.sources ?? []);
}

/** The backups in the repository, oldest first. */
export const snapshotsIn = ({ copies = [] }: World): readonly Snapshot[] =>
  copies.flatMap(({ id, service, at, bytes, way, marks = [] }) => (way ? { id, service, at, bytes, way, marks } : []));

/** The tasks on a machine that mount a volume, including tasks that are stopping. */
function usersOf({ swarms }: World, { membership, stopping = [] }: WorldMachine, volume: string): readonly string[] {
  const mountsIt = ({ Mounts }: StackContainer): boolean => Mounts.some(({ Source }) => Source === volume);
  const tasks = swarms.flatMap(({ services, tasks }) =>
    tasks.flatMap(({ id, node, state, service, container }) => {
      if (node !== membership?.node || (state !== 'running' && state !== 'starting')) return [];
      const sources = services.find((candidate) => candidate.id === service)?.localData;
      return (container ? mountsIt(container) : sources?.includes(volume)) ? id : [];
    }),
  );
  return [...tasks, ...stopping.filter(({ spec }) => mountsIt(spec)).map(({ task }) => task)];
}

/** Completes the jobs that are due. A job fails if its machine stopped. */
export function settleDataJobs(world: World): void {
  for (const machine of world.machines) {
    const { helper } = machine;
    if (!helper || helper.result !== null) continue;
    if (machine.state !== 'running' || (machine.bootedAt ?? 0) > helper.begunAt)
      helper.result = { problem: 'its node stopped' };
    else if (helper.endsAt <= world.at) {
      helper.result = finish(world, machine, helper);
      const { id, service, act, result } = helper;
      const snapshot = result.made?.id ?? result.copied?.id;
      const event = { at: world.at, machine: machine.id, id, service, act, ...(snapshot && { snapshot }) };
      if (result.problem === null) world.journal?.events.push({ kind: 'work', ...event });
    }
  }
}

/** A path is a directory, unless a service outside a stack has created it as a volume. */
const kindOf = ({ things = [] }: WorldMachine, name: string) =>
  things.find((resource) => resource.name === name)?.kind ?? (name.startsWith('/') ? 'folder' : 'volume');

function replaceSource(machine: WorldMachine, name: string, at: number, hasUntil: number): void {
  const kind = kindOf(machine, name);
  removeLocalResource(machine, kind, name);
  addLocalResource(machine, { kind, name, at, hasUntil });
}

function finish(world: World, machine: WorldMachine, { id, service, act, begunAt }: WorldHelper): DataResult {
  const snapshots = world.copies ?? [];
  const backups = () => snapshotsIn(world).filter((snapshot) => snapshot.service === service);
  const activeBytes = activeBytesOf(world, service, begunAt);
  switch (act.kind) {
    case 'copy':
      world.copies = [...snapshots, { id, service, at: begunAt, bytes: DEFAULT_BACKUP_BYTES, volumes: act.sources }];
      return { problem: null, copied: { id, bytes: DEFAULT_BACKUP_BYTES } };
    case 'backup': {
      const live = world.swarms.flatMap(({ services }) => services).find(({ name }) => name === service);
      const bytes = world.dumpBytes ?? activeBytes ?? DEFAULT_BACKUP_BYTES;
      // An ID like restic's for users, and the job's ID for the traces of simulations.
      const snapshotId = activeBytes === null ? id : sha256(`${world.salt} ${id}`);
      const content = { bytes, volumes: act.sources ?? live?.localData ?? [] };
      world.copies = [
        ...snapshots,
        { id: snapshotId, service, at: begunAt, way: act.way, marks: act.marks ?? [], ...content },
      ];
      const made = backups().find((snapshot) => snapshot.id === snapshotId);
      return { problem: null, ...(made && { made }), ...(act.countRows && COUNTED_ROWS), backups: backups() };
    }
    case 'forget':
      world.copies = snapshots.filter((snapshot) => !act.backups.includes(snapshot.id));
      return { problem: null, backups: backups() };
    case 'prove': {
      const count = activeBytes === null ? 1 : Math.round(activeBytes / ACTIVE_DATA.bytesPerItem);
      return { problem: null, proof: { of: act.way === 'files' ? 'files' : 'rows', count } };
    }
    case 'stage': {
      const copy = snapshots.find((snapshot) => snapshot.id === act.backup);
      if (!copy) return { problem: 'the repository has no such snapshot' };
      machine.setAside = { ...machine.setAside, [`staged${act.mark}`]: copy.at };
      return { problem: null, ...(act.upgrade && COUNTED_ROWS) };
    }
    case 'swap':
      return swap(world, machine, act);
    case 'aside':
      machine.things = (machine.things ?? []).map((resource) =>
        act.sources.includes(resource.name) ? { ...resource, hasUntil: 0 } : resource,
      );
      return { problem: null };
    case 'discard':
    case 'undo':
      return { problem: null };
    case 'restore': {
      const copy = snapshots.find((snapshot) => snapshot.id === act.backup);
      if (!copy) return { problem: 'the repository has no such backup' };
      if (act.way !== 'files') return { problem: null };
      for (const name of act.sources) {
        if (act.isAhead) addLocalResource(machine, { kind: kindOf(machine, name), name, at: world.at, hasUntil: 0 });
        else replaceSource(machine, name, world.at, copy.at);
      }
      return { problem: null };
    }
  }
}

function swap(world: World, machine: WorldMachine, { sources, mark, undoes }: Swap): DataResult {
  const { setAside = {} } = machine;
  const replaced = sources.map((source) => `${source}${mark}`);
  if (mark in setAside) return { problem: null, replaced };
  const hasUntil = setAside[undoes ?? `staged${mark}`];
  if (hasUntil === undefined) return { problem: 'there is no data to swap in', isUnchanged: true };
  for (const name of sources) replaceSource(machine, name, world.at, hasUntil);
  machine.setAside = { ...setAside, [mark]: world.at };
  world.restoredVolumes = [...(world.restoredVolumes ?? []), ...sources];
  return { problem: null, replaced };
}
