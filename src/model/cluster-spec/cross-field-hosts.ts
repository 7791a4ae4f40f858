import { MANAGERS } from '../ids.ts';
import { requiredKeysText } from './allowed.ts';
import { nodeAt, type Path, pathText } from './document-path.ts';
import type { Located } from './locate.ts';
import { pathsAt, poolPaths, type ReportErrorAt, textsAt } from './raw-document.ts';

const BLOCK: Path = ['spec', 'hosts'];
const MACHINES: Path = [...BLOCK, 'machines'];

export function validateHosts(root: Located, reportAt: ReportErrorAt): void {
  if (nodeAt(root, BLOCK) === null) {
    reportAt(['spec', 'provider'], `hosts requires spec.hosts (${requiredKeysText(BLOCK)})`);
    return;
  }
  validateUniqueHosts(root, reportAt);
  validatePoolCapacity(root, reportAt);
  rejectIgnoredFields(root, reportAt);
}

/** A host with two entries would be requested twice and joined twice. */
function validateUniqueHosts(root: Located, reportAt: ReportErrorAt): void {
  for (const key of ['name', 'ssh', 'address']) {
    const firstPaths = new Map<string, Path>();
    for (const { path, text } of pathsAt(root, MACHINES).flatMap((entry) => textsAt(root, [...entry, key]))) {
      const first = firstPaths.get(text);
      if (first === undefined) firstPaths.set(text, path);
      else reportAt(path, `duplicate ${JSON.stringify(text)} (first used at ${pathText(first)})`);
    }
  }
}

/** Each pool needs enough machines for its count: first its own, then spares, which can serve any worker pool. */
function validatePoolCapacity(root: Located, reportAt: ReportErrorAt): void {
  const entries = pathsAt(root, MACHINES);
  const requestedPools = entries.map((entry) => textsAt(root, [...entry, 'pool'])[0] ?? null);
  const pools = poolPaths(root).flatMap((path) => {
    const name = path.at(-1) === MANAGERS ? MANAGERS : textsAt(root, [...path, 'name'])[0]?.text;
    return name === undefined ? [] : [{ path, name }];
  });
  const names = pools.map(({ name }) => name);
  for (const item of requestedPools) {
    if (item !== null && !names.includes(item.text))
      reportAt(item.path, `${JSON.stringify(item.text)} is not a pool of this cluster (allowed: ${names.join(', ')})`);
  }
  let spares = requestedPools.filter((item) => item === null).length;
  for (const { path, name } of pools) {
    // Above `min`, a range uses only the machines that are available.
    const count = (nodeAt(root, [...path, 'count', 'min']) ?? nodeAt(root, [...path, 'count']))?.value;
    if (typeof count !== 'number') continue;
    const dedicated = requestedPools.filter((item) => item?.text === name).length;
    const usableSpares = name === MANAGERS ? 0 : spares;
    if (count > dedicated + usableSpares) {
      const available =
        name === MANAGERS || spares === 0 ? `${dedicated}` : `${dedicated + usableSpares} including spares`;
      reportAt(
        [...path, 'count'],
        `is ${count}, but spec.hosts.machines has only ${available} for ${name} (allowed: one entry per node)`,
      );
    }
    if (name !== MANAGERS) spares = Math.max(0, spares - Math.max(0, count - dedicated));
  }
}

/** Rejects fields that would be ignored, since the author expects them to have an effect. */
function rejectIgnoredFields(root: Located, reportAt: ReportErrorAt): void {
  for (const path of poolPaths(root)) {
    for (const key of ['zones', 'machine'])
      if (isSpecified(root, [...path, key]))
        reportAt(
          [...path, key],
          'applies only to machines that skep creates: set zone on each entry of spec.hosts.machines',
        );
  }
  const config: Path = ['spec', 'engine', 'config'];
  if (isSpecified(root, config)) reportAt(config, 'skep does not manage daemon.json on hosts: remove this field');
}

/** An empty value counts as unset, because a spec with all defaults filled in contains it too. */
function isSpecified(root: Located, path: Path): boolean {
  const value = nodeAt(root, path)?.value ?? null;
  return value !== null && Object.keys(Object(value)).length > 0;
}
