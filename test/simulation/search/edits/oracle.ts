import type { JournalEvent } from '../../../../src/providers/simulated/world.ts';
import type { RoleLabels } from './application.ts';
import { checkpointOf, type Restore } from './checkpoint.ts';
import {
  ANONYMOUS,
  type Contents,
  createStorage,
  describePlace,
  formatOf,
  newerFormatOf,
  type Place,
  placeOf,
  refusesToStart,
  roleOf,
} from './contents.ts';
import type { Exception } from './exceptions.ts';

/**
 * Follows each dataset through the world's journal. It knows the roles and the operator's decisions, and reads neither
 * skep's record nor any of the planner's code.
 */

export const EDIT_INVARIANTS = {
  D1: 'one server uses a data directory at a time',
  D2: 'all users of a volume run on its disk',
  D3: 'a service opens the data that it last wrote, with all its writes, also when it returns after a confirmed removal',
  D4: 'a database opens only files of its own product, major version and C library',
  D5: 'data that had backups can still be backed up',
  D6: 'a harmless commit deploys without a hold',
  D7: 'a breach of D1 or D2 that skep cannot prevent is reported',
} as const;

export type Report = (invariant: keyof typeof EDIT_INVARIANTS, at: number, why: string) => void;

/** These rules compare services by name, and know no confirmation of other data. D2 and D3 take their place. */
export const REPLACED_RULES: readonly string[] = ['S26', 'S27', 'S34', 'S40'];

/** What an operator has accepted for one role, once. */
export type Decision = 'other data' | 'other format' | 'older data' | 'no backups' | 'second writer';

export type Oracle = ReturnType<typeof createOracle>;

interface Opened {
  readonly service: string;
  readonly image: string;
  readonly machine: string;
  readonly role: RoleLabels;
  readonly place: Place;
  readonly at: number;
}

/** The last write to some data. */
interface Latest extends Opened {
  readonly contents: Contents;
  /** The container exited before it had written anything. */
  readonly isRefused: boolean;
}

const isSamePlace = (a: Place, b: Place): boolean => describePlace(a) === describePlace(b);
const isSameState = (a: Contents | undefined, b: Contents): boolean =>
  a?.dataset === b.dataset && a.writes === b.writes;

/** @param isRetained whether only `deletionPolicy: Retain` keeps the named service running */
export function createOracle(report: Report, isRetained: (service: string) => boolean = () => false) {
  const storage = createStorage();
  const latest = new Map<string, Latest>();
  const running = new Map<string, Opened>();
  const placesByService = new Map<string, Place>();
  /** Data → the dataset of its newest backup, and when that was taken. */
  const backups = new Map<string, { readonly dataset: number; readonly at: number }>();
  const decisions = new Set<string>();
  const [givenUp, mounted, asked] = [new Set<string>(), new Set<string>(), new Set<string>()];
  /** The data for which an operator has accepted several writers. */
  const shared = new Set<string>();
  const asking = new Set<string>();
  /** Data → the partitioned machine, from which Docker may reschedule its unpinned users. */
  const partitioned = new Map<string, string>();
  /** Each data with a place that a confirmation has let it leave. */
  const moved = new Set<string>();
  let exceptions: Exception[] = [];
  let [datasets, replayed] = [0, 0];
  const consume = (data: string, decision: Decision): boolean => decisions.delete(`${data} ${decision}`);

  function checkNeighbors({ service, role, place }: Opened, at: number): void {
    for (const other of running.values()) {
      const isRival = role.use === 'server' && other.role.use === 'server' && isSamePlace(place, other.place);
      if (isRival && !shared.has(role.data))
        report('D1', at, `${service} starts on ${describePlace(place)} while ${other.service} runs there`);
      const isSplit = other.place.source === place.source && other.place.disk !== place.disk;
      // The old container of a confirmed change may still be stopping.
      if (isSplit && other.role.data === role.data && !decisions.has(`${role.data} other data`) && isCurrent(other))
        report(
          'D2',
          at,
          `${service} uses ${describePlace(place)}, and ${other.service} the one on ${other.place.disk}`,
        );
    }
  }

  const isCurrent = ({ role, place }: Opened): boolean =>
    (latest.get(role.data)?.place.disk ?? place.disk) === place.disk;

  function checkContents(opened: Opened, found: Contents | undefined, at: number): void {
    const { service, role, place } = opened;
    const last = latest.get(role.data);
    if (!last || isSameState(found, last.contents)) return;
    if (last.isRefused) return void exceptions.push({ name: 'refused', subject: last.service, at: last.at });
    const isElsewhere = place.source === last.place.source && place.disk !== last.place.disk;
    if (consume(role.data, 'other data') || givenUp.has(role.data)) {
      moved.add(`${role.data} ${describePlace({ ...last.place, path: '' })}`);
      return;
    }
    // Docker has deleted that volume with its task, so the notice was due while the task ran.
    if (last.place.source.startsWith(ANONYMOUS))
      return void exceptions.push({ name: 'anonymous', subject: last.service, at: last.at });
    const what = !found ? 'nothing' : found.data === role.data ? 'older data' : `the data of ${found.data}`;
    const why = `${service} finds ${what} in ${describePlace(place)}; ${last.service} wrote ${role.data} to ${describePlace(last.place)}`;
    report(isElsewhere ? 'D2' : 'D3', at, why);
  }

  function checkReader({ service, role, place }: Opened, at: number): void {
    const last = latest.get(role.data);
    if (last?.place.source !== place.source || decisions.has(`${role.data} other data`)) return;
    if (!isSameState(storage.read({ ...last.place, disk: place.disk }), last.contents))
      report('D2', at, `${service} reads ${describePlace(place)}; the data is in ${describePlace(last.place)}`);
  }

  function exceptionFor({ service, machine, role, place }: Opened): Exception['name'] | undefined {
    const { place: home } = latest.get(role.data) ?? { place };
    const cutOff = partitioned.get(role.data);
    if (place.disk === 'network') {
      const isTwice = [...running.values()].some((other) => other.service === service && other.machine === cutOff);
      return role.use === 'server' && machine !== cutOff && isTwice ? 'network' : undefined;
    }
    if (place.source !== home.source || place.disk === home.disk) return undefined;
    if (home.disk === cutOff) return 'rescheduled';
    const staysBehind =
      placesByService.get(service)?.disk === place.disk &&
      moved.has(`${role.data} ${describePlace({ ...place, path: '' })}`);
    return staysBehind && !decisions.has(`${role.data} other data`) ? 'split' : undefined;
  }

  /**
   * Whether a retained service restarts on its own data, which a confirmation has let its successor leave. Each of them
   * has its own dataset since then, and the oracle follows the successor's.
   */
  function resumesRetainedCopy({ service, role, place }: Opened): boolean {
    const own = placesByService.get(service);
    const isLeft = moved.has(`${role.data} ${describePlace({ ...place, path: '' })}`);
    const isIntact = own !== undefined && isSamePlace(own, place) && storage.read(place)?.data === role.data;
    return isRetained(service) && isLeft && isIntact;
  }

  function start(event: Extract<JournalEvent, { kind: 'start' }>): void {
    const { service, spec, task, at, machine } = event;
    const role = roleOf(spec);
    for (const { Source } of spec.Mounts) {
      if (Source) mounted.add(Source);
      for (const set of [asked, asking]) set.delete(Source ?? '');
    }
    if (!role) return;
    const place = placeOf(event, role);
    const opened = { service, image: spec.Image, machine, role, place, at };
    const name = exceptionFor(opened);
    if (name) {
      if (name !== 'split') backups.delete(role.data);
      exceptions.push({ name, subject: name === 'split' ? place.name : service, at });
      return;
    }
    checkNeighbors(opened, at);
    running.set(task, opened);
    if (resumesRetainedCopy(opened)) return;
    placesByService.set(service, place);
    if (role.use === 'reader') return void checkReader(opened, at);
    const [found, format] = [storage.read(place), role.use === 'server' ? formatOf(spec) : null];
    checkContents(opened, found, at);
    givenUp.delete(role.data);
    // A hold about a format names the volume, which may have the data of another role.
    const mayReformat = () => [role.data, found?.data ?? ''].some((data) => consume(data, 'other format'));
    if (found?.format && format && found.format !== format && !mayReformat() && found.newerFormat !== format)
      report('D4', at, `${service} opens ${describePlace(place)} with ${format}, but ${found.format} wrote it`);
    const { dataset = ++datasets, writes = 0 } = found ?? {};
    const last = latest.get(role.data);
    // Backups end with their dataset. Whether that may be replaced was checked above.
    if (last?.contents.dataset !== dataset || role.unsaved === 'true') backups.delete(role.data);
    const newerFormat = found && newerFormatOf(found, format);
    const contents = { data: role.data, dataset, writes: writes + 1, format, ...(newerFormat && { newerFormat }) };
    storage.write(place, contents);
    latest.set(role.data, { ...opened, contents, isRefused: refusesToStart(spec) });
  }

  function exit(task: string): void {
    const opened = running.get(task);
    running.delete(task);
    const found = opened && opened.role.use !== 'reader' ? storage.read(opened.place) : undefined;
    if (!opened || !found) return;
    const contents = { ...found, writes: found.writes + 1 };
    storage.write(opened.place, contents);
    const last = latest.get(found.data);
    if (last && isSamePlace(last.place, opened.place)) latest.set(found.data, { ...last, contents });
  }

  function work(event: Extract<JournalEvent, { kind: 'work' }>): void {
    const contents = storage.apply(event, placesByService.get(event.service));
    const last = contents && latest.get(contents.data);
    if (!contents || !last) return;
    if (event.act.kind === 'backup' && last.role.unsaved !== 'true')
      backups.set(contents.data, { dataset: contents.dataset, at: event.at });
    if (event.act.kind !== 'swap' || !consume(contents.data, 'older data')) return;
    // An operator may restore on another node while the old container still runs behind a partition.
    const place = last.place.disk === last.machine ? { ...last.place, disk: event.machine } : last.place;
    latest.set(contents.data, { ...last, machine: event.machine, place, contents });
  }

  return {
    /** Call with the whole journal before each decision, so that the decision excuses nothing that came before it. */
    follow(events: readonly JournalEvent[]): void {
      for (const event of events.slice(replayed)) {
        if (event.kind === 'start') start(event);
        else if (event.kind === 'exit') exit(event.task);
        else work(event);
      }
      replayed = Math.max(replayed, events.length);
    },
    decide(data: string, decision: Decision): void {
      if (decision === 'no backups') backups.delete(data);
      else if (decision === 'second writer') shared.add(data);
      else decisions.add(`${data} ${decision}`);
    },
    /** The operator has given up data that no service uses. That decision lasts until a service for it starts. */
    giveUp: (data: string): void => void givenUp.add(data),
    /** The volumes and host paths that a container has mounted. */
    mounted: (): readonly string[] => [...mounted],
    /** @param words those of a problem that the operator has confirmed */
    noteQuestion(words: readonly string[]): void {
      for (const word of words) if (mounted.has(word)) asking.add(word);
    },
    wasAsked: (source: string): boolean => asked.has(source),
    /** The decisions that were not used lapse when the files are reverted or deployed. */
    forgetDecisions(): void {
      // Each stack of one commit may ask about the same volume.
      for (const source of asking) asked.add(source);
      for (const set of [decisions, asking]) set.clear();
    },
    notePartition(machine: string, unpinnedData: readonly string[]): void {
      for (const data of unpinnedData) partitioned.set(data, machine);
    },
    /** The starts that broke an invariant in a way that skep only has to report. */
    exceptions: (): readonly Exception[] => exceptions,
    checkpoint(): Restore {
      const maps = [latest, running, placesByService, backups, partitioned];
      const restores = [
        storage.checkpoint(),
        checkpointOf(...maps, decisions, givenUp, mounted, asked, shared, asking, moved),
      ];
      const saved = [datasets, replayed] as const;
      return () => {
        for (const restore of restores) restore();
        [datasets, replayed, exceptions] = [...saved, []];
      };
    },
    running: (): readonly Opened[] => [...running.values()],
    latest: (data: string): Latest | undefined => latest.get(data),
    /** The data that has had a backup and is in use, with the names of its services. */
    backedUp: (): readonly { readonly data: string; readonly services: readonly string[] }[] =>
      [...backups.keys()].flatMap((data) => {
        const users = [...running.values()].filter(({ role }) => role.data === data && role.use !== 'reader');
        return users.length > 0 ? { data, services: [...new Set(users.map(({ service }) => service))] } : [];
      }),
    hasBackupSince(data: string, since: number): boolean {
      const backup = backups.get(data);
      return backup !== undefined && backup.at >= since && backup.dataset === latest.get(data)?.contents.dataset;
    },
  };
}
