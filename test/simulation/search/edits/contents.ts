import { databaseImageOf } from '../../../../src/providers/simulated/images.ts';
import type { JournalEvent } from '../../../../src/providers/simulated/world.ts';
import type { StackContainer } from '../../../../src/providers/stacks.ts';
import type { RoleLabels } from './application.ts';
import { checkpointOf } from './checkpoint.ts';

/** The contents of a world's volumes and snapshots, which follow from its journal. */

export interface Contents {
  /** The name of the data in the application. */
  readonly data: string;
  /** A new one is created whenever a service finds its directory empty. */
  readonly dataset: number;
  /** A container writes once when it starts, and once when it exits. */
  readonly writes: number;
  /** The product, major version and C library that wrote it. Null for files, and for a dump that was just loaded. */
  readonly format: string | null;
  /** See `newerFormatOf`. */
  readonly newerFormat?: string;
}

export interface Place {
  /** A machine, or `network`. */
  readonly disk: string;
  /** A volume, or the directory that it binds, or an export. An anonymous volume is named after its task. */
  readonly source: string;
  /** What the service calls it. */
  readonly name: string;
  /** The data directory, relative to the source. */
  readonly path: string;
}

export const ANONYMOUS = 'the anonymous volume';

export const describePlace = ({ disk, source, path }: Place): string => `${source}${path} on ${disk}`;

export const roleOf = ({ Labels }: StackContainer): RoleLabels | null =>
  Labels?.use === undefined || ['scratch', 'sampler'].includes(Labels.use) ? null : (Labels as unknown as RoleLabels);

/**
 * The format that the files still have after an older PostgreSQL has opened them. A simulated server keeps running, but
 * a real one exits without a write (test/long/upgrade-paths.test.ts), so the newer version may return.
 */
export function newerFormatOf(found: Contents, format: string | null): string | undefined {
  const majorOf = (text: string | null) => Number(/^PostgreSQL (\d+)/.exec(text ?? '')?.[1]);
  const written = found.format && (found.newerFormat ?? found.format);
  return written && majorOf(format) < majorOf(written) ? written : undefined;
}

export function formatOf({ Image }: StackContainer): string | null {
  const image = databaseImageOf(Image);
  return image && `${image.product} ${image.major} (${image.libc})`;
}

/** Since version 18, the entrypoint of the postgres image exits if something is mounted at the old data directory. */
export function refusesToStart({ Image, Env, Mounts }: StackContainer): boolean {
  const isVersioned = databaseImageOf(Image)?.volume === '/var/lib/postgresql';
  const isDefault = !Env.some((entry) => entry.startsWith('PGDATA='));
  return isVersioned && isDefault && Mounts.some(({ Target }) => Target === '/var/lib/postgresql/data');
}

/** Resolves a container's data directory as Docker does: to the innermost mount, which may be the image's `VOLUME`. */
export function placeOf({ machine, task, spec }: Extract<JournalEvent, { kind: 'start' }>, role: RoleLabels): Place {
  const image = role.use === 'server' ? databaseImageOf(spec.Image) : null;
  const pgdata = spec.Env.find((entry) => entry.startsWith('PGDATA='))?.slice('PGDATA='.length);
  const directory = image ? (pgdata ?? image.directory) : role.target;
  const mounts = [...spec.Mounts, ...(image?.volume ? [{ Type: 'volume', Target: image.volume }] : [])];
  const [mount]: StackContainer['Mounts'] = mounts
    .filter(({ Target }) => `${directory}/`.startsWith(`${Target}/`))
    .sort((a, b) => b.Target.length - a.Target.length);
  if (!mount?.Source) return { disk: machine, source: `${ANONYMOUS} of ${task}`, name: '', path: '' };
  const { type, device = mount.Source } = mount.VolumeOptions?.DriverConfig?.Options ?? {};
  return {
    disk: type === 'nfs' ? 'network' : machine,
    source: device,
    name: mount.Source,
    path: directory.slice(mount.Target.length),
  };
}

/** By path. A restore from another volume or from a dump puts its data where the next container looks for it. */
type Directories = Readonly<Record<string, Contents>>;
const ANY_PATH = '*';

interface Snapshot {
  readonly sources: Readonly<Record<string, Directories>>;
  /** The data of the service that the snapshot was taken of. */
  readonly own: Contents | undefined;
}

export function createStorage() {
  const volumes = new Map<string, Directories>();
  const snapshots = new Map<string, Snapshot>();
  /** Staged and replaced data, by machine and mark. */
  const aside = new Map<string, Snapshot>();
  const remote = new Set<string>();
  /** Data jobs know a volume by its Docker name. */
  const devices = new Map<string, string>();
  const keyOf = (disk: string, source: string): string => `${remote.has(source) ? 'network' : disk} ${source}`;
  const keyOfName = (disk: string, name: string): string => keyOf(disk, devices.get(name) ?? name);

  function read({ disk, source, path }: Place): Contents | undefined {
    const directories = volumes.get(keyOf(disk, source));
    return directories?.[path] ?? directories?.[ANY_PATH];
  }

  function write({ disk, source, name, path }: Place, contents: Contents): void {
    devices.set(name, source);
    if (disk === 'network') remote.add(source);
    const { [ANY_PATH]: _, ...others } = volumes.get(keyOf(disk, source)) ?? {};
    volumes.set(keyOf(disk, source), { ...others, [path]: contents });
  }

  const copy = (disk: string, sources: readonly string[]): Snapshot['sources'] =>
    Object.fromEntries(sources.map((source) => [source, volumes.get(keyOfName(disk, source)) ?? {}]));

  function replace(disk: string, sources: readonly string[], { sources: saved, own }: Snapshot): void {
    for (const source of sources)
      volumes.set(keyOfName(disk, source), saved[source] ?? (own ? { [ANY_PATH]: own } : {}));
  }

  /**
   * Returns the data that the job has saved or restored, if any.
   * @param place where the job's service last had its data
   */
  function apply(event: Extract<JournalEvent, { kind: 'work' }>, place: Place | undefined): Contents | undefined {
    const { act, machine, snapshot = '' } = event;
    const own = place && read({ ...place, disk: machine });
    if (act.kind === 'backup' || act.kind === 'copy') {
      const isDump = act.kind === 'backup' && act.way !== 'files';
      const sources = isDump ? {} : copy(machine, act.sources ?? (place ? [place.name] : []));
      snapshots.set(snapshot, { sources, own: own && isDump ? { ...own, format: null } : own });
      return own;
    }
    if (act.kind === 'stage' || (act.kind === 'restore' && act.way === 'files')) {
      const saved = snapshots.get(act.backup) ?? { sources: {}, own: undefined };
      if (act.kind === 'stage') aside.set(`${machine} staged${act.mark}`, saved);
      else replace(machine, act.sources, saved);
    }
    if (act.kind === 'aside') for (const source of act.sources) volumes.delete(keyOfName(machine, source));
    if (act.kind !== 'swap' || aside.has(`${machine} ${act.mark}`)) return undefined;
    const staged = aside.get(`${machine} ${act.undoes ?? `staged${act.mark}`}`);
    // The job names only local sources, and finds a database on a network volume by itself.
    const sources = place?.disk === 'network' ? [...act.sources, place.name] : act.sources;
    aside.set(`${machine} ${act.mark}`, { sources: copy(machine, sources), own });
    if (staged) replace(machine, sources, staged);
    return staged?.own;
  }

  return { read, write, apply, checkpoint: () => checkpointOf(volumes, snapshots, aside, remote, devices) };
}
