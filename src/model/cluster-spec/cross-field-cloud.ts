import { MANAGERS } from '../ids.ts';
import { type Path, partAt } from './document-path.ts';
import type { Located } from './locate.ts';
import { pathsAt, poolPaths, type ReportErrorAt, textsAt } from './raw-document.ts';

const BLOCK: Path = ['spec', 'cloud'];

export function validateCloud(root: Located, complainAt: ReportErrorAt): void {
  if (partAt(root, BLOCK) === null) {
    complainAt(['spec', 'provider'], 'cloud requires spec.cloud');
    return;
  }
  const pools = [
    MANAGERS,
    ...pathsAt(root, ['spec', 'workers']).flatMap((pool) => textsAt(root, [...pool, 'name']).map(({ text }) => text)),
  ];
  for (const name of partAt(root, [...BLOCK, 'pools'])?.entries?.keys() ?? []) {
    if (!pools.includes(name))
      complainAt([...BLOCK, 'pools', name], `is not a pool of this cluster (allowed: ${pools.join(', ')})`);
  }
  for (const path of poolPaths(root)) {
    const machine = partAt(root, [...path, 'machine']);
    if (machine !== null && (machine.entries?.size ?? 0) > 0)
      complainAt([...path, 'machine'], 'applies only to provider aws: use spec.cloud.pools');
  }
}
