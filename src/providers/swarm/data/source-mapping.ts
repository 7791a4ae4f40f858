import { posix } from 'node:path';
import type { MountPoint } from './job.ts';
import { isBind } from './sources.ts';

/** Decides which part of a snapshot of files goes into which of a service's volumes and bind mounts. Pure. */

export interface MountSet<T extends MountPoint = MountPoint> {
  readonly service: string;
  readonly mounts: readonly T[];
}

export interface Mapping<T extends MountPoint> {
  readonly pairs: readonly { readonly from: T; readonly to: string }[];
  /** What is not restored, as sentences. */
  readonly caveat: string;
}

const normalizePath = (path: string): string => posix.normalize(path).replace(/(?<=.)\/$/, '');

/** Throws if the snapshot does not fit the service. */
export function mapSources<T extends MountPoint>(backup: MountSet<T>, service: MountSet): Mapping<T> {
  const isSameService = backup.service === service.service;
  const sameSource = (from: T, to: MountPoint): boolean => normalizePath(from.source) === normalizePath(to.source);
  const sameTarget = (from: T, to: MountPoint): boolean =>
    from.target !== null && to.target !== null && normalizePath(from.target) === normalizePath(to.target);
  const sameNameInStack = (from: T, to: MountPoint): boolean => {
    const name = nameInStack(from.source, backup.service);
    return name !== null && name === nameInStack(to.source, service.service);
  };
  // Without the stack's prefix, a directory in an old snapshot may be the top of a bind mount's path and not a volume.
  const isOnlyChoice = (from: T): boolean =>
    backup.mounts.length === 1 &&
    service.mounts.length === 1 &&
    from.target === null &&
    nameInStack(from.source, backup.service) !== null;
  const rules = [
    ...(isSameService ? [sameSource, sameTarget] : [sameTarget, sameSource]),
    sameNameInStack,
    isOnlyChoice,
  ];
  const pairs: { from: T; to: string }[] = [];
  const unused = () => backup.mounts.filter((mount) => !pairs.some(({ from }) => from === mount));
  const unfilled = () => service.mounts.filter(({ source }) => !pairs.some(({ to }) => to === source));
  for (const matches of rules)
    for (const to of service.mounts) {
      const from = unfilled().includes(to) ? unused().find((mount) => matches(mount, to)) : undefined;
      if (from) pairs.push({ from, to: to.source });
    }
  const unrestored = listSources(unused());
  const missing = listSources(unfilled());
  if (pairs.length === 0 || (!isSameService && unrestored && missing))
    throw new Error(
      `the backup of ${backup.service} does not fit ${service.service}: it has ${unrestored || 'no volume'}, and the service mounts ${missing || 'no named volume or bind mount'}. Mount the volumes at the same paths, or use "restic restore"`,
    );
  const caveats = [
    unrestored && `The backup also has ${unrestored}, which is not restored.`,
    missing && `The backup does not have ${missing}, which is left as it is.`,
  ];
  return { pairs, caveat: caveats.filter(Boolean).join(' ') };
}

const listSources = (mounts: readonly MountPoint[]): string =>
  [...new Set(mounts.map(({ source }) => source))].join(', ');

/** `uploads` for the volume `shop_uploads` of the service `shop_web`. Null: they have no stack prefix in common. */
function nameInStack(source: string, service: string): string | null {
  if (isBind(source)) return null;
  for (let end = service.lastIndexOf('_'); end > 0; end = service.lastIndexOf('_', end - 1))
    if (source.startsWith(service.slice(0, end + 1))) return source.slice(end + 1);
  return null;
}
