import { sha256 } from '../hash.ts';
import { fromIsoTime } from '../iso-time.ts';

/** A volume or a directory that holds data which is no longer live. */
interface ReplacedCopy {
  /** The service's volume or bind mount that had the data. */
  readonly source: string;
  /** A volume name, or a directory on the node. */
  readonly location: string;
  /** The subdirectory of `location` that has the data. Empty: its root. */
  readonly directory: string;
}

/** What one restore or move has left on a node. It is removed as a whole. */
export interface ReplacedData {
  /** Unique on its node, and stable. */
  readonly key: string;
  /**
   * `restore`: replaced by a restore or an undo. `move`: left on the node that a service moved away from. `staged`:
   * copied to the node for a restore or a move that has not used it. `interrupted`: part of an unfinished swap, which
   * cannot be removed.
   */
  readonly origin: 'restore' | 'move' | 'staged' | 'interrupted';
  /** Null: the node does not record it. */
  readonly service: string | null;
  /** In ms since the epoch. Null: unknown. */
  readonly at: number | null;
  /** The disk space that it uses. */
  readonly bytes: number;
  readonly copies: readonly ReplacedCopy[];
}

/** Where to search for replaced data, and the image to search with. */
export interface ReplacedQuery {
  /** The image that has restic, for its shell. */
  readonly image: string;
  /** The bind mounts of the swarm's services. All volumes are searched. */
  readonly binds: readonly string[];
}

/** The restore or move that has set data aside. Its mark has its time, in UTC: `_moved_20261223_021005`. */
export interface ReplacedBy {
  readonly service: string;
  readonly mark: string;
}

/** The `key` of what it has left. */
export const replacedKeyOf = ({ service, mark }: ReplacedBy): string => service + mark;

/** The ID that `skep replaced` takes. */
export const replacedIdOf = (machine: string, key: string): string => sha256(`${machine}/${key}`).slice(0, 8);

/** The volume that has the former contents of the source with this index. */
export const replacedVolumeName = (by: ReplacedBy, index: number): string =>
  `skep-replaced-${replacedKeyOf(by)}-${index}`;

/** Null for any other volume. */
export function parseReplacedVolume(name: string): ReplacedBy | null {
  const [, service, mark] = /^skep-replaced-(.+)(_(?:moved|before)_\d{8}_\d{6})-\d+$/.exec(name) ?? [];
  return service && mark ? { service, mark } : null;
}

export const isMoveMark = (mark: string): boolean => mark.startsWith('_moved_');

/** The time in a mark or a directory's name, in ms since the epoch. Null if it has none. */
export function timeOfMark(mark: string): number | null {
  const [, year, month, day, hour, minute, second] = /_(\d{4})(\d\d)(\d\d)_(\d\d)(\d\d)(\d\d)/.exec(mark) ?? [];
  return fromIsoTime(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`) || null;
}
