import { isSimulated } from '../../model/provider-traits.ts';
import type { StatusFile } from '../../model/status/status.ts';
import { untimedSummaryOf } from '../../model/status/summary.ts';
import { nodesReady, SIMULATED } from '../../report/cluster-branch.ts';
import { headlineOf } from '../../report/headline.ts';
import { printableDeep } from '../../report/printable.ts';
import type { Fleet } from '../../report/status-files.ts';

/**
 * One line per change from `before` to `after`, without a timestamp. With `nodes`, includes the changes of each node.
 */
export function describeChanges(before: Fleet | null, after: Fleet, nodes: boolean): readonly string[] {
  const lines = printableDeep(after).clusters.flatMap((file) => {
    const last = before?.clusters.find((other) => other.metadata.name === file.metadata.name);
    return clusterChanges(last === undefined ? null : printableDeep(last), file, nodes);
  });
  const there = new Set(after.clusters.map((file) => file.metadata.name));
  const gone = (before?.clusters ?? []).filter((file) => !there.has(file.metadata.name));
  const complaints = (after.source?.complaints ?? []).filter((text) => !before?.source?.complaints.includes(text));
  return [
    ...printableDeep(complaints),
    ...lines,
    ...printableDeep(gone).map((file) => `${file.metadata.name}  status file removed`),
  ];
}

function clusterChanges(before: StatusFile | null, after: StatusFile, nodes: boolean): string[] {
  const { name } = after.metadata;
  const lines = nodes && before !== null ? nodeChanges(before, after) : [];
  const line = clusterText(after);
  return before === null || clusterText(before) !== line ? [...lines, `${name}${line}`] : lines;
}

/** `  Creating  3 of 5 nodes ready: waits for …` */
function clusterText({ status }: StatusFile): string {
  const mark = isSimulated(status.provider) ? ` ${SIMULATED}` : '';
  if (status.phase === 'Deleted') return `${mark}  ${headlineOf(status).label}`;
  const summary = untimedSummaryOf(status);
  const because = summary === '' ? '' : `: ${summary}`;
  return `${mark}  ${headlineOf(status).label}  ${nodesReady(status)}${because}`;
}

function nodeChanges(before: StatusFile, after: StatusFile): string[] {
  const { name } = after.metadata;
  const was = new Map(before.status.nodes.map((node) => [node.name, node]));
  const lines = after.status.nodes.flatMap((node) => {
    const old = was.get(node.name);
    was.delete(node.name);
    if (old?.state === node.state && old.message === node.message) return [];
    const message = node.message ? `: ${node.message}` : '';
    const step = old === undefined || old.state === node.state ? node.state : `${old.state} → ${node.state}`;
    return [`${name}  node ${node.name}  ${step}${message}`];
  });
  return [...lines, ...[...was.keys()].map((gone) => `${name}  node ${gone}  removed`)];
}
