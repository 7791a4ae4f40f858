import type { DataAction, DataResult, DataWork, Swap } from '../../model/data/data-work.ts';
import { holdsDatabase } from '../../model/data/database-directory.ts';
import { isMoveMark, timeOfMark } from '../../model/data/replaced-data.ts';
import { type Snapshot, TAG } from '../../model/data/snapshot.ts';
import { sha256 } from '../../model/hash.ts';
import type { StackContainer } from '../stacks.ts';
import {
  type Contents,
  EMPTY,
  keepCopiedWrites,
  replaceContents,
  setContentsAside,
  sourceOn,
  writesIn,
} from './disk-contents.ts';
import { addLocalResource, removeLocalResource } from './local-resources.ts';
import type { WorldTask } from './workload.ts';
import type { World, WorldHelper, WorldMachine, WorldSnapshot } from './world.ts';

/** Simulates backups, restores and the copies of moves. `disk-contents.ts` has the model of a volume's contents. */

const JOB_DURATION_MS = 3_000;
/** How long a move's final copy, and a major upgrade's dump, wait for containers that are stopping, as on a real node. */
const EXIT_WAIT_MS = { copy: 15_000, dump: 120_000 };
/** As in repository.sh. */
const FINAL_COPY_MS = 7 * 86_400_000;
const DEFAULT_BACKUP_BYTES = 1_000_000;
/** A major upgrade compares the rows of its dump with those that it has loaded. */
const COUNTED_ROWS = { proof: { of: 'rows', count: 1 } } as const;
/** Invented figures for active services. The data grows with the square root of its age, to about 330 MB in a day. */
const ACTIVE_DATA = { initialBytes: 40e6, bytesAfterOneSecond: 1e6, copiedBytesPerMs: 20_000, bytesPerItem: 410 };

const serviceNamed = ({ swarms }: World, service: string) =>
  swarms.flatMap(({ services }) => services).find(({ name }) => name === service);

/** The size of a backup that starts at `at`. Null if the service's data does not change. */
function activeBytesOf(world: World, service: string, at: number): number | null {
  const since = serviceNamed(world, service)?.stack?.activeSince;
  if (since === undefined) return null;
  const ageSeconds = Math.max(0, at - since) / 1_000;
  return Math.round(ACTIVE_DATA.initialBytes + ACTIVE_DATA.bytesAfterOneSecond * Math.sqrt(ageSeconds));
}

export function startDataJob(world: World, machine: WorldMachine, work: DataWork): WorldHelper {
  const isIsolatedDump = work.act.kind === 'backup' && work.act.isolated;
  const volumes = isIsolatedDump ? (serviceNamed(world, work.service)?.localData ?? []) : volumesRequiredIdle(work.act);
  const waitMs = isIsolatedDump ? EXIT_WAIT_MS.dump : work.act.kind === 'copy' ? EXIT_WAIT_MS.copy : null;
  const users = volumes.flatMap((volume) =>
    exitsOfUsers(world, machine, volume).map((exitsAt) => ({ volume, exitsAt })),
  );
  const busy = users.find(({ exitsAt }) => waitMs === null || exitsAt > world.at + waitMs);
  const result = busy ? ({ problem: `a container still uses ${busy.volume}`, isInUse: true } as const) : null;
  const begunAt = busy ? world.at : Math.max(world.at, ...users.map(({ exitsAt }) => exitsAt));
  const bytes = work.act.kind === 'backup' ? activeBytesOf(world, work.service, world.at) : null;
  const durationMs = bytes === null ? JOB_DURATION_MS : Math.round(bytes / ACTIVE_DATA.copiedBytesPerMs);
  return { ...work, begunAt, endsAt: begunAt + durationMs, result };
}

function volumesRequiredIdle(action: DataAction): readonly string[] {
  if (!('sources' in action) || 'isAhead' in action || action.kind === 'stage' || action.kind === 'discard') return [];
  return action.kind === 'copy' && action.round !== 'last' ? [] : (action.sources ?? []);
}

/** The backups in the repository, oldest first. */
export const snapshotsIn = ({ copies = [] }: World): readonly Snapshot[] =>
  copies.flatMap(({ id, service, at, bytes, way, marks = [] }) => (way ? { id, service, at, bytes, way, marks } : []));

/** The final copies of moves, which restic lists with the backups. */
const finalCopiesIn = ({ copies = [] }: World): readonly Snapshot[] =>
  copies.flatMap(({ id, service, at, bytes, isFinal, marks }) =>
    isFinal && marks ? { id, service, at, bytes, way: 'files' as const, marks } : [],
  );

/** The snapshots that remain once this work has finished. */
export function remainingSnapshots(
  snapshots: readonly WorldSnapshot[],
  { service, act }: Pick<DataWork, 'service' | 'act'>,
): WorldSnapshot[] {
  const isRound = (snapshot: WorldSnapshot) => snapshot.service === service && !snapshot.way && !snapshot.isFinal;
  if (act.kind === 'forget') return snapshots.filter((one) => !act.backups.includes(one.id) && !isRound(one));
  if (act.kind !== 'aside' || act.keepsRounds) return [...snapshots];
  const latest = snapshots.findLast((snapshot) => snapshot.isFinal && snapshot.service === service)?.at ?? 0;
  return snapshots.filter(
    (snapshot) =>
      snapshot.way || snapshot.service !== service || (snapshot.isFinal && latest - snapshot.at < FINAL_COPY_MS),
  );
}

/** When each container on a machine that mounts a volume will exit. Infinity unless it is stopping. */
export function exitsOfUsers(
  { swarms }: World,
  { membership, stopping = [] }: WorldMachine,
  volume: string,
  states: readonly WorldTask['state'][] = ['running', 'starting'],
): readonly number[] {
  const mountsIt = ({ Mounts }: StackContainer): boolean => Mounts.some(({ Source }) => Source === volume);
  const tasks = swarms.flatMap(({ services, tasks }) =>
    tasks.flatMap(({ node, state, desired, changesAt, service, container }) => {
      if (node !== membership?.node || !states.includes(state)) return [];
      const sources = services.find((candidate) => candidate.id === service)?.localData;
      return (container ? mountsIt(container) : sources?.includes(volume))
        ? (desired === 'shutdown' && changesAt) || Infinity
        : [];
    }),
  );
  return [...tasks, ...stopping.filter(({ spec }) => mountsIt(spec)).map(({ exitsAt }) => exitsAt)];
}

/** Completes the jobs that are due. A job fails if its machine stopped. */
export function settleDataJobs(world: World): void {
  for (const machine of world.machines) {
    const { helper } = machine;
    if (!helper || helper.result !== null) continue;
    if (machine.state !== 'running' || (machine.bootedAt ?? 0) > helper.begunAt)
      helper.result = { problem: 'its node stopped', isCut: true };
    else if (helper.endsAt <= world.at) {
      helper.result = finish(world, machine, helper);
      const { id, service, act, result } = helper;
      const snapshot = result.made?.id ?? result.copied?.id;
      const event = { at: world.at, machine: machine.id, id, service, act, ...(snapshot && { snapshot }) };
      if (result.problem === null) world.journal?.events.push({ kind: 'work', ...event });
    }
  }
}

function finish(world: World, machine: WorldMachine, { id, service, act, begunAt }: WorldHelper): DataResult {
  const snapshots = world.copies ?? [];
  const backups = () =>
    [...snapshotsIn(world), ...finalCopiesIn(world)]
      .filter((snapshot) => snapshot.service === service)
      .sort((a, b) => a.at - b.at);
  const activeBytes = activeBytesOf(world, service, begunAt);
  const contentsOf = (volumes: readonly string[]) => ({
    volumes,
    writes: Object.fromEntries(
      volumes.map((name) => [name, writesIn({ ...world, at: begunAt }, machine, sourceOn(machine, name))]),
    ),
  });
  switch (act.kind) {
    case 'copy':
      keepCopiedWrites(machine, contentsOf(act.sources).writes);
      world.copies = [
        ...snapshots,
        {
          id,
          service,
          at: begunAt,
          bytes: DEFAULT_BACKUP_BYTES,
          isFinal: act.round === 'last',
          ...(act.round === 'last' && { marks: [TAG.moving, TAG.finalCopy(world.record?.swarmId ?? '')] }),
          ...contentsOf(act.sources),
        },
      ];
      return { problem: null, copied: { id, bytes: DEFAULT_BACKUP_BYTES } };
    case 'backup': {
      const live = world.swarms.flatMap(({ services }) => services).find(({ name }) => name === service);
      const bytes = world.dumpBytes ?? activeBytes ?? DEFAULT_BACKUP_BYTES;
      // An ID like restic's for users, and the job's ID for the traces of simulations.
      const snapshotId = activeBytes === null ? id : sha256(`${world.salt} ${id}`);
      const sources = act.sources ?? live?.localData ?? [];
      const content = { bytes, ...contentsOf(act.way === 'files' ? sources : dumpedSources(world, service, sources)) };
      world.copies = [
        ...snapshots,
        { id: snapshotId, service, at: begunAt, way: act.way, marks: act.marks ?? [], ...content },
      ];
      const made = backups().find((snapshot) => snapshot.id === snapshotId);
      return { problem: null, ...(made && { made }), ...(act.countRows && COUNTED_ROWS), backups: backups() };
    }
    case 'forget':
      world.copies = remainingSnapshots(snapshots, { service, act });
      return { problem: null, backups: backups() };
    case 'prove': {
      const count = activeBytes === null ? 1 : Math.round(activeBytes / ACTIVE_DATA.bytesPerItem);
      return { problem: null, proof: { of: act.way === 'files' ? 'files' : 'rows', count } };
    }
    case 'stage': {
      const copy = snapshots.find((snapshot) => snapshot.id === act.backup);
      if (!copy) return { problem: 'the repository has no such snapshot' };
      machine.staged = { ...machine.staged, [act.mark]: copy };
      return { problem: null, ...(act.upgrade && COUNTED_ROWS) };
    }
    case 'swap':
      return swap(world, machine, service, act);
    case 'aside':
      setContentsAside(world, machine, act.sources, { service, mark: act.mark });
      if (world.copies) world.copies = remainingSnapshots(snapshots, { service, act });
      return { problem: null };
    case 'discard':
      unstage(machine, act.mark);
      return { problem: null };
    case 'undo':
      return { problem: null };
    case 'restore': {
      const copy = snapshots.find((snapshot) => snapshot.id === act.backup);
      if (!copy) return { problem: 'the repository has no such backup' };
      if (act.way !== 'files') return { problem: null };
      if (act.isAhead) setContentsAside(world, machine, act.sources, { service, mark: act.mark });
      for (const name of act.sources) {
        if (act.isOfMove && !sourceOn(machine, name))
          addLocalResource(machine, { kind: 'volume', name, at: world.at, isReceived: true, ...EMPTY });
        if (!act.isAhead) replaceContents(world, machine, name, contentsIn(copy, name));
      }
      return { problem: null };
    }
  }
}

const contentsIn = ({ at, writes }: WorldSnapshot, volume: string): Contents => ({
  hasUntil: at,
  writes: writes?.[volume] ?? {},
});

export function unstage(machine: WorldMachine, mark: string): void {
  const { [mark]: _, ...others } = machine.staged ?? {};
  machine.staged = others;
}

/** A dump has, and replaces, only the volume with the data directory. All sources, if the service has no such mount. */
function dumpedSources(world: World, service: string, sources: readonly string[]): readonly string[] {
  const { Mounts = [], Env = [] } = serviceNamed(world, service)?.container ?? {};
  const dumped = sources.filter((source) =>
    Mounts.some(({ Source, Target, ReadOnly }) => Source === source && !ReadOnly && holdsDatabase(Target, Env)),
  );
  return dumped.length > 0 ? dumped : sources;
}

function swap(world: World, machine: WorldMachine, service: string, action: Swap): DataResult {
  const { mark, undoes } = action;
  const completed = machine.swaps?.[mark];
  if (completed) return { problem: null, replaced: completed };
  const staged = undoes === undefined ? machine.staged?.[mark] : undefined;
  // An undo exchanges what its restore has exchanged.
  const sources =
    machine.swappedSources?.[undoes ?? ''] ??
    ((staged?.way ?? 'files') === 'files' ? action.sources : dumpedSources(world, service, action.sources));
  // A node finds the journal of a restore by its service, and the files of a move by their mark alone.
  const undone = (machine.things ?? []).filter(
    ({ replaced }) =>
      replaced &&
      replaced.mark === undoes &&
      sources.includes(replaced.source) &&
      (replaced.service === service || isMoveMark(replaced.mark)),
  );
  if (!staged && undone.length === 0) return { problem: 'there is no data to swap in', isUnchanged: true };
  const earlier = undone.find(({ returnedBy }) => returnedBy)?.returnedBy;
  if (earlier) return repeatReturn(machine, sources, earlier);
  const replaced = setContentsAside(world, machine, sources, { service, mark });
  for (const source of sources) {
    const { hasUntil = 0, wroteAt = 0, writes = {} } = undone.find((one) => one.replaced?.source === source) ?? {};
    const contents = staged ? contentsIn(staged, source) : { hasUntil: Math.max(hasUntil, wroteAt), writes };
    replaceContents(world, machine, source, contents);
    world.restores = { ...world.restores, [source]: { machine: machine.id, at: world.at } };
  }
  for (const { kind, name, at, replaced: by } of undone) {
    removeLocalResource(machine, kind, name);
    if (by && isMoveMark(by.mark))
      addLocalResource(machine, { kind, name, at, ...EMPTY, replaced: by, returnedBy: mark });
  }
  unstage(machine, mark);
  machine.swaps = { ...machine.swaps, [mark]: replaced };
  machine.swappedSources = { ...machine.swappedSources, [mark]: sources };
  return { problem: null, replaced };
}

/** The result of a return whose files an earlier one, with this mark, has already swapped in. */
function repeatReturn(machine: WorldMachine, sources: readonly string[], mark: string): DataResult {
  const { things = [], swaps } = machine;
  const later = things.find(
    ({ replaced }) =>
      replaced && sources.includes(replaced.source) && (timeOfMark(replaced.mark) ?? 0) > (timeOfMark(mark) ?? 0),
  );
  if (!later) return { problem: null, replaced: swaps?.[mark] ?? [] };
  machine.things = things.filter(({ returnedBy }) => returnedBy !== mark);
  return { problem: `the files of the move have since been replaced, and are in ${later.name}`, isUnchanged: true };
}

/** The volumes of a move that the machine's finished return has emptied. */
export function emptiedByReturn({ helper, things = [] }: WorldMachine): readonly string[] {
  if (helper?.act.kind !== 'swap' || helper.result?.problem !== null) return [];
  const { undoes, sources } = helper.act;
  return things.flatMap(({ name, replaced, returnedBy }) =>
    returnedBy && replaced && replaced.mark === undoes && sources.includes(replaced.source) ? name : [],
  );
}
