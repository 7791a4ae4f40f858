import { type Document, isMap, isSeq } from 'yaml';
import { badInput } from '../exit.ts';

export type PathSegment = string | number;

const ROOTS = ['apiVersion', 'kind', 'metadata', 'spec'];

/**
 * Parses `spec.workers[0].count`, `workers.web.count` (a list item by name) or `metadata.labels."a.b"`. A path that
 * does not start with one of `ROOTS` is relative to `spec`.
 */
function parsePath(path: string): readonly PathSegment[] {
  const steps: PathSegment[] = [];
  let rest = path;
  while (rest !== '') {
    const [whole, quoted, index, name] = /^\.?(?:"([^"]+)"|\[(\d+)\]|([^.[\]"\s]+))/.exec(rest) ?? [];
    if (whole === undefined)
      throw badInput(`${path} is not a path (allowed: e.g. spec.managers.count, spec.workers.web.count)`);
    steps.push(index === undefined ? (quoted ?? name ?? '') : Number(index));
    rest = rest.slice(whole.length);
  }
  return typeof steps[0] === 'string' && ROOTS.includes(steps[0]) ? steps : ['spec', ...steps];
}

/** Parses a path and resolves the names of list items to indexes. */
export function resolvePath(document: Document, path: string): readonly PathSegment[] {
  const resolved: PathSegment[] = [];
  for (const step of parsePath(path)) {
    const parent = resolved.length === 0 ? document.contents : document.getIn(resolved, true);
    if (!isSeq(parent)) {
      resolved.push(step);
      continue;
    }
    const names = parent.items.map((item) => (isMap(item) ? item.get('name') : undefined));
    const index = typeof step === 'number' ? step : /^\d+$/.test(step) ? Number(step) : names.indexOf(step);
    if (index < 0 || index >= parent.items.length) {
      const known = names.filter((name) => name !== undefined).join(', ');
      throw badInput(`${path}: ${step} does not exist (available: ${known || `0 to ${parent.items.length - 1}`})`);
    }
    resolved.push(index);
  }
  return resolved;
}
