import { type Document, isMap, isSeq } from 'yaml';
import { badInput } from '../../base/exit.ts';

export type PathSegment = string | number;

const ROOTS = ['apiVersion', 'kind', 'metadata', 'spec'];

/**
 * Parses `spec.workers[0].count`, `workers.web.count` (a list item by name) or `metadata.labels."a.b"`. A path that
 * does not start with one of `ROOTS` is relative to `spec`.
 */
function parsePath(path: string): readonly PathSegment[] {
  const segments: PathSegment[] = [];
  let rest = path;
  while (rest !== '') {
    const [match, quoted, index, name] = /^\.?(?:"([^"]+)"|\[(\d+)\]|([^.[\]"\s]+))/.exec(rest) ?? [];
    if (match === undefined)
      throw badInput(`${path} is not a path (allowed: e.g. spec.managers.count, spec.workers.web.count)`);
    segments.push(index === undefined ? (quoted ?? name ?? '') : Number(index));
    rest = rest.slice(match.length);
  }
  return typeof segments[0] === 'string' && ROOTS.includes(segments[0]) ? segments : ['spec', ...segments];
}

/** Parses a path and resolves the names of list items to indexes. */
export function resolvePath(document: Document, path: string): readonly PathSegment[] {
  const resolved: PathSegment[] = [];
  for (const segment of parsePath(path)) {
    const parent = resolved.length === 0 ? document.contents : document.getIn(resolved, true);
    if (!isSeq(parent)) {
      resolved.push(segment);
      continue;
    }
    const names = parent.items.map((item) => (isMap(item) ? item.get('name') : undefined));
    const index =
      typeof segment === 'number' ? segment : /^\d+$/.test(segment) ? Number(segment) : names.indexOf(segment);
    if (index < 0 || index >= parent.items.length) {
      const available = names.filter((name) => name !== undefined).join(', ');
      throw badInput(
        `${path}: ${segment} does not exist (available: ${available || `0 to ${parent.items.length - 1}`})`,
      );
    }
    resolved.push(index);
  }
  return resolved;
}
