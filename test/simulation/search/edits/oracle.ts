import { databaseImageOf } from '../../../../src/providers/simulated/images.ts';
import type { JournalEvent } from '../../../../src/providers/simulated/world.ts';
import type { RoleLabels } from './application.ts';
import {
  ANONYMOUS,
  type Contents,
  createStorage,
  describePlace,
  formatOf,
  type Place,
  placeOf,
  roleOf,
} from './contents.ts';

/**
 * Follows each dataset through the world's journal. It knows the roles and the operator's decisions, and reads neither
 * skep's record nor any of the planner's code.
 */

export const EDIT_INVARIANTS = {
  D1: 'one server uses a data directory at a time',
  D2: 'all users of a volume run on its disk',
  D3: 'a service opens the guarded data that it last wrote, with all its writes',
  D4: 'a database opens only files of its own product, major version and C library',
  D5: 'data that had backups can still be backed up',
  D6: 'a harmless commit deploys without a hold',
  D7: 'a service that Docker starts without its volume is reported',
} as const;

export type Report = (invariant: keyof typeof EDIT_INVARIANTS, at: number, why: string) => void;

/** These rules compare services by name, and know no confirmation of other data. D2 and D3 take their place. */
export const REPLACED_RULES: readonly string[] = ['S26', 'S27', 'S34', 'S40'];

/** What an operator has accepted for one role, once. */
export type Decision = 'other data' | 'other format' | 'older data' | 'no backups';

interface Opened {
  readonly service: string;
  readonly image: string;
  readonly machine: string;
  readonly role: RoleLabels;
  readonly place: Place;
}

/** Docker's default monitor period, and the time that a container may take to stop. */
const MONITOR_MS = 15_000;

/** The last write to some data. */
interface Latest extends Opened {
  readonly contents: Contents;
}

const isSamePlace = (a: Place, b: Place): boolean => describePlace(a) === describePlace(b);
const isSameState = (a: Contents | undefined, b: Contents): boolean =>
  a?.dataset === b.dataset && a.writes === b.writes;

/** An edit that changes every name and the image looks like a new application. That limit is documented. */
function isRecognizable(now: Opened, last: Opened): boolean {
  const [[stack, key], [lastStack, lastKey]] = [now.service.split('_'), last.service.split('_')];
  const softwareOf = ({ image }: Opened) => databaseImageOf(image)?.product ?? image.split(':')[0];
  if (now.service === last.service || now.place.source === last.place.source) return true;
  return stack === lastStack ? softwareOf(now) === softwareOf(last) : key === lastKey && now.role.key === last.role.key;
}

export function createOracle(report: Report) {
  const storage = createStorage();
  const latest = new Map<string, Latest>();
  const running = new Map<string, Opened>();
  const lastWriters = new Map<string, string>();
  const placesByService = new Map<string, Place>();
  /** Data → the dataset of its newest backup, and when that was taken. */
  const backups = new Map<string, { readonly dataset: number; readonly at: number }>();
  const decisions = new Set<string>();
  /** The data whose services an earlier commit or a rollback removed. */
  const unused = new Set<string>();
  const forked = new Set<string>();
  const formatChangedAt = new Map<string, number>();
  /** The data that Docker may start services without, and the containers that it has started so. */
  const [rescheduling, strays] = [new Set<string>(), new Map<string, Opened>()];
  let [datasets, replayed] = [0, 0];
  const consume = (data: string, decision: Decision): boolean => decisions.delete(`${data} ${decision}`);

  function checkNeighbors({ service, role, place }: Opened, at: number): void {
    for (const other of running.values()) {
      if (role.use === 'server' && other.role.use === 'server' && isSamePlace(place, other.place))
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

  /** After a confirmed move to another stack, a rollback of the first one runs both services, each on its own data. */
  const isFork = ({ service, place }: Opened, last: Opened): boolean =>
    service.split('_')[0] !== last.service.split('_')[0] &&
    place.source !== last.place.source &&
    lastWriters.get(describePlace(place)) === service &&
    [...running.values()].some((other) => other.service === last.service);

  function checkContents(opened: Opened, found: Contents | undefined, at: number): void {
    const { service, role, place } = opened;
    const last = latest.get(role.data);
    if (!last || isSameState(found, last.contents) || last.place.source.startsWith(ANONYMOUS)) return;
    const isSameSource = place.source === last.place.source;
    const isElsewhere = isSameSource && place.disk !== last.place.disk;
    if (!isElsewhere && (last.role.guarded === 'false' || !isRecognizable(opened, last))) {
      // To skep, a new application shares this volume, so what it writes over other data is within the same limit.
      if (found && found.data !== role.data) latest.delete(found.data);
      return;
    }
    // An image alone does not link a new service to a plain volume that was left earlier. That limit is documented too.
    // Nor does it link a database image without a volume at its data directory, which is usually a client.
    const isUnlinked = last.role.guarded === 'volume' || place.source.startsWith(ANONYMOUS);
    if (isUnlinked && unused.has(role.data) && service !== last.service && !isSameSource) return;
    if (isFork(opened, last)) forked.add(role.data);
    if (consume(role.data, 'other data') || (forked.has(role.data) && !isSameSource)) return;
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

  function start(event: Extract<JournalEvent, { kind: 'start' }>): void {
    const { service, spec, task, at, machine } = event;
    const role = roleOf(spec);
    if (!role) return;
    const place = placeOf(event, role);
    const opened = { service, image: spec.Image, machine, role, place };
    if (rescheduling.has(role.data)) {
      const { place: home } = latest.get(role.data) ?? opened;
      if (home.disk !== place.disk && role.use !== 'reader' && !place.source.startsWith('/')) strays.set(task, opened);
      return;
    }
    checkNeighbors(opened, at);
    running.set(task, opened);
    placesByService.set(service, place);
    if (role.use === 'reader') return void checkReader(opened, at);
    const [found, format] = [storage.read(place), role.use === 'server' ? formatOf(spec) : null];
    checkContents(opened, found, at);
    unused.delete(role.data);
    if (found?.format && format && found.format !== format && !consume(role.data, 'other format'))
      report('D4', at, `${service} opens ${describePlace(place)} with ${format}, but ${found.format} wrote it`);
    if (format !== found?.format) formatChangedAt.set(role.data, at);
    const { dataset = ++datasets, writes = 0 } = found ?? {};
    const last = latest.get(role.data);
    // Backups end with their dataset. Whether that may be replaced was checked above.
    if (last?.contents.dataset !== dataset || role.unsaved === 'true') backups.delete(role.data);
    const contents = { data: role.data, dataset, writes: writes + 1, format };
    storage.write(place, contents);
    lastWriters.set(describePlace(place), service);
    latest.set(role.data, { ...opened, contents });
  }

  function exit(task: string, at: number): void {
    const opened = running.get(task);
    running.delete(task);
    strays.delete(task);
    const found = opened && opened.role.use !== 'reader' ? storage.read(opened.place) : undefined;
    if (!opened || !found) return;
    // skep does not record the format of a first task that ends within the monitor period. That limit is documented.
    const isUnrecorded = at - (formatChangedAt.get(found.data) ?? 0) < MONITOR_MS;
    const contents = { ...found, writes: found.writes + 1, ...(isUnrecorded && { format: null }) };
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
        else if (event.kind === 'exit') exit(event.task, event.at);
        else work(event);
      }
      replayed = Math.max(replayed, events.length);
    },
    decide(data: string, decision: Decision): void {
      if (decision === 'no backups') backups.delete(data);
      else decisions.add(`${data} ${decision}`);
      // The record forgets network storage that was given up.
      const last = latest.get(data);
      if (decision === 'other data' && last?.place.disk === 'network')
        storage.write(last.place, { ...last.contents, format: null });
    },
    noteUnused: (data: string): void => void unused.add(data),
    /** The decisions that were not used lapse when the files are reverted or deployed. */
    forgetDecisions: (): void => decisions.clear(),
    /** From now on, the oracle only notes where the users of this data start. */
    expectRescheduling(names: readonly string[]): void {
      for (const data of names) {
        rescheduling.add(data);
        backups.delete(data);
      }
    },
    rescheduled: (): readonly Opened[] => [...strays.values()],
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
