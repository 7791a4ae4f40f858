import { MANAGERS } from '../ids.ts';
import { type Path, partAt, pathText } from './document-path.ts';
import type { Located } from './locate.ts';
import { pathsAt, poolPaths, type ReportErrorAt, textsAt } from './raw-document.ts';

const BLOCK: Path = ['spec', 'hosts'];
const MACHINES: Path = [...BLOCK, 'machines'];

export function validateHosts(root: Located, complainAt: ReportErrorAt): void {
  if (partAt(root, BLOCK) === null) {
    complainAt(['spec', 'provider'], 'hosts requires spec.hosts');
    return;
  }
  validateUniqueHosts(root, complainAt);
  validatePoolCapacity(root, complainAt);
  rejectIgnoredFields(root, complainAt);
}

/** A host with two entries would be requested twice and joined twice. */
function validateUniqueHosts(root: Located, complainAt: ReportErrorAt): void {
  for (const key of ['name', 'ssh', 'address']) {
    const firsts = new Map<string, Path>();
    for (const { path, text } of pathsAt(root, MACHINES).flatMap((line) => textsAt(root, [...line, key]))) {
      const first = firsts.get(text);
      if (first === undefined) firsts.set(text, path);
      else complainAt(path, `duplicate ${JSON.stringify(text)} (first used at ${pathText(first)})`);
    }
  }
}

/** Each pool needs enough machines for its count: first its own, then spares, which can serve any worker pool. */
function validatePoolCapacity(root: Located, complainAt: ReportErrorAt): void {
  const lines = pathsAt(root, MACHINES);
  const asked = lines.map((line) => textsAt(root, [...line, 'pool'])[0] ?? null);
  const pools = poolPaths(root).flatMap((path) => {
    const name = path.at(-1) === MANAGERS ? MANAGERS : textsAt(root, [...path, 'name'])[0]?.text;
    return name === undefined ? [] : [{ path, name }];
  });
  const names = pools.map(({ name }) => name);
  for (const item of asked) {
    if (item !== null && !names.includes(item.text))
      complainAt(
        item.path,
        `${JSON.stringify(item.text)} is not a pool of this cluster (allowed: ${names.join(', ')})`,
      );
  }
  let spares = asked.filter((item) => item === null).length;
  for (const { path, name } of pools) {
    // Above `min`, a range uses only the machines that are available.
    const count = (partAt(root, [...path, 'count', 'min']) ?? partAt(root, [...path, 'count']))?.value;
    if (typeof count !== 'number') continue;
    const own = asked.filter((item) => item?.text === name).length;
    const left = name === MANAGERS ? 0 : spares;
    if (count > own + left) {
      const have = name === MANAGERS || spares === 0 ? `${own}` : `${own + left} including spares`;
      complainAt(
        [...path, 'count'],
        `is ${count}, but spec.hosts.machines has only ${have} for ${name} (allowed: one entry per node)`,
      );
    }
    if (name !== MANAGERS) spares = Math.max(0, spares - Math.max(0, count - own));
  }
}

/** Rejects fields that would be ignored, since the author expects them to have an effect. */
function rejectIgnoredFields(root: Located, complainAt: ReportErrorAt): void {
  for (const path of poolPaths(root)) {
    for (const key of ['zones', 'machine'])
      if (isSpecified(root, [...path, key]))
        complainAt(
          [...path, key],
          'applies only to machines that skep creates: set zone on each entry of spec.hosts.machines',
        );
  }
  const config: Path = ['spec', 'engine', 'config'];
  if (isSpecified(root, config)) complainAt(config, 'skep does not manage daemon.json on hosts: remove this field');
}

/** An empty value counts as unset, because a spec with all defaults filled in contains it too. */
function isSpecified(root: Located, path: Path): boolean {
  const value = partAt(root, path)?.value ?? null;
  return value !== null && Object.keys(Object(value)).length > 0;
}
