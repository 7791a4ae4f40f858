import { nodeAt, type Path } from './document-path.ts';
import type { Located } from './locate.ts';
import { DEFAULT_ADDRESS_POOLS } from './schema.ts';

/** Helpers that read the raw document, without defaults, for validations that run even if other fields are invalid. */

export type ReportErrorAt = (path: Path, message: string) => void;

export interface DocumentItem {
  readonly path: Path;
  readonly text: string;
}

export function addressPools(root: Located): readonly DocumentItem[] {
  const path = ['spec', 'swarm', 'addressPools'];
  if (nodeAt(root, path) !== null) return textsAt(root, path);
  return DEFAULT_ADDRESS_POOLS.map((text) => ({ path, text }));
}

export function poolPaths(root: Located): readonly Path[] {
  return [['spec', 'managers'], ...pathsAt(root, ['spec', 'workers'])];
}

/** The paths of the items of a list. */
export function pathsAt(root: Located, path: Path): readonly Path[] {
  return (nodeAt(root, path)?.items ?? []).map((_, i) => [...path, i]);
}

/** The string at `path`, or the strings in the list there. */
export function textsAt(root: Located, path: Path): readonly DocumentItem[] {
  const node = nodeAt(root, path);
  if (typeof node?.value === 'string') return [{ path, text: node.value }];
  return (node?.items ?? []).flatMap(({ value }, i) =>
    typeof value === 'string' ? [{ path: [...path, i], text: value }] : [],
  );
}
