import { setTimeout as sleep } from 'node:timers/promises';
import type { Engine } from '../../../docker/engine.ts';
import { isSystemPath } from '../../../model/data/admission.ts';
import { LABEL } from '../../../model/swarm/labels.ts';
import { type ContainerMount, JobError } from './job.ts';
import { SERVICE_NAME_LABEL } from './task-container.ts';

/** A source is a volume name or the absolute path of a bind mount. */
export const isBind = (source: string): boolean => source.startsWith('/');

export const isAnonymousVolume = (source: string): boolean => /^[0-9a-f]{64}$/.test(source);

/** The path of a source in the data container, and so in snapshots. It is the same on every node. */
export const pathOf = (source: string): string => (isBind(source) ? `/data${source}` : `/data/${source}`);

/** The node's own directories are read-only. */
export const mountsFor = (sources: readonly string[]): readonly ContainerMount[] =>
  sources.map((source) => ({
    Type: isBind(source) ? 'bind' : 'volume',
    Source: source,
    Target: pathOf(source),
    ReadOnly: isSystemPath(source),
  }));

interface ListedContainer {
  readonly Id: string;
  readonly Names: readonly string[] | null;
  readonly Labels: Readonly<Record<string, string>> | null;
  readonly Mounts: readonly { readonly Name?: string; readonly Source?: string; readonly RW?: boolean }[] | null;
}

export interface SourceUser {
  readonly id: string;
  readonly name: string;
  readonly service: string | null;
  readonly source: string;
  /** It has one of the sources mounted writable. */
  readonly isWriter: boolean;
}

/** The running and paused containers that mount a source or a path below it, except skep's data containers. */
export async function usersOf(
  engine: Engine,
  sources: readonly string[],
  signal: AbortSignal,
): Promise<readonly SourceUser[]> {
  const running = await engine.call<readonly ListedContainer[]>({ method: 'GET', path: '/containers/json' }, signal);
  return running.flatMap(({ Id, Names, Labels, Mounts }) => {
    const mountsOf = (path: string) =>
      (Mounts ?? []).filter(({ Name, Source }) =>
        isBind(path) ? `${Source}/`.startsWith(path.replace(/\/*$/, '/')) : Name === path,
      );
    const source = sources.find((candidate) => mountsOf(candidate).length > 0);
    if (source === undefined || Labels?.[LABEL.kind] === 'data') return [];
    const isWriter = sources.flatMap(mountsOf).some(({ RW }) => RW !== false);
    return [
      {
        id: Id,
        name: (Names?.[0] ?? Id).replace('/', ''),
        service: Labels?.[SERVICE_NAME_LABEL] ?? null,
        source,
        isWriter,
      },
    ];
  });
}

const EXIT_POLL_MS = 200;

/** The swarm forgets a task before its container has exited. Returns after `limitMs` even if a source is still in use. */
export async function awaitUnused(
  engine: Engine,
  sources: readonly string[],
  limitMs: number,
  signal: AbortSignal,
): Promise<void> {
  for (let ms = 0; ms < limitMs && (await usersOf(engine, sources, signal)).length > 0; ms += EXIT_POLL_MS)
    await sleep(EXIT_POLL_MS, undefined, { signal });
}

/**
 * Rejects with `isInUse` if a container uses one of the sources.
 * @param except a service whose tasks may use them
 */
export async function expectUnused(
  engine: Engine,
  sources: readonly string[],
  except: string | null,
  signal: AbortSignal,
): Promise<void> {
  const user = (await usersOf(engine, sources, signal)).find(({ service }) => except === null || service !== except);
  if (user) throw new JobError(`${user.name} still uses ${user.source}`, { isInUse: true });
}
