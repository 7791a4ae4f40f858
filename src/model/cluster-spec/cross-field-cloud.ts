import { MANAGERS } from '../ids.ts';
import { requiredKeysText } from './allowed.ts';
import { nodeAt, type Path } from './document-path.ts';
import type { Located } from './locate.ts';
import { pathsAt, poolPaths, type ReportErrorAt, textsAt } from './raw-document.ts';

const BLOCK: Path = ['spec', 'cloud'];

export function validateCloud(root: Located, reportAt: ReportErrorAt): void {
  if (nodeAt(root, BLOCK) === null) {
    reportAt(['spec', 'provider'], `cloud requires spec.cloud (${requiredKeysText(BLOCK)})`);
    return;
  }
  const pools = [
    MANAGERS,
    ...pathsAt(root, ['spec', 'workers']).flatMap((pool) => textsAt(root, [...pool, 'name']).map(({ text }) => text)),
  ];
  for (const name of nodeAt(root, [...BLOCK, 'pools'])?.entries?.keys() ?? []) {
    if (!pools.includes(name))
      reportAt([...BLOCK, 'pools', name], `is not a pool of this cluster (allowed: ${pools.join(', ')})`);
  }
  for (const path of poolPaths(root)) {
    const machine = nodeAt(root, [...path, 'machine']);
    if (machine !== null && (machine.entries?.size ?? 0) > 0)
      reportAt([...path, 'machine'], 'applies only to provider aws: use spec.cloud.pools');
  }
}
