import { isSimulated } from '../../model/provider-traits.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { summaryOf } from '../../model/status/summary.ts';
import { nodesReady, SIMULATED } from '../../report/cluster-branch.ts';
import { headlineOf } from '../../report/headline.ts';
import { printableDeep } from '../../report/printable.ts';
import { drawTable } from './table.ts';

const HEADER = ['NODE', 'POOL', 'ZONE', 'ROLE', 'STATE', 'ADDRESS', 'ENGINE', 'TASKS', 'MESSAGE'];

/** Renders one table of nodes per cluster. */
export function wideTables(files: readonly StatusFile[], width: number): readonly string[] {
  return printableDeep(files).flatMap((file, i) => [...(i > 0 ? [''] : []), ...wideTable(file, width)]);
}

function wideTable({ metadata, status }: StatusFile, width: number): string[] {
  const providerLabel = isSimulated(status.provider) ? `  ${SIMULATED}` : `  ${status.provider ?? ''}`;
  const title = `${metadata.name}  ${headlineOf(status).label}  ${nodesReady(status)}${providerLabel}`;
  const rows = status.nodes.map((node) => [
    node.name,
    node.pool,
    node.zone ?? '-',
    node.role,
    `${node.state === 'leader' ? 'Raft leader' : node.state}${node.outdated ? ', outdated' : ''}`,
    node.address ?? '-',
    node.engine ?? '-',
    String(node.tasks),
    node.message ?? '',
  ]);
  return [title, summaryOf(status), ...drawTable(HEADER, rows, width)];
}
