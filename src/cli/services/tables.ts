import { describeImage, type ImageLabels, withImageLabels } from '../../model/image-names.ts';
import { formatMemory } from '../../model/service/diagnosis.ts';
import type { TaskDetail, TaskUsage } from '../../model/service/inspection.ts';
import { printableDeep } from '../../report/printable.ts';
import { describeTaskError, type ServiceRow, serviceCellsOf } from '../../report/services.ts';
import { ago } from '../../report/time.ts';
import { drawTable } from '../render/table.ts';

export function servicesTable(
  rows: readonly ServiceRow[],
  now: number,
  width: number,
  labels?: ImageLabels,
): readonly string[] {
  const hasCause = rows.some(({ cause }) => cause);
  const cells = printableDeep(rows).map((row) => {
    const { name, image, declaredImage, change, cause } = row;
    const { label, tasks } = serviceCellsOf(row);
    const changed = change ? ago(Date.parse(change.at), now) : '-';
    return [name, label, tasks, withImageLabels(image ?? declaredImage ?? '-', labels), changed, cause?.message ?? ''];
  });
  return drawTable(['SERVICE', 'STATUS', 'TASKS', 'IMAGE', 'CHANGED', hasCause ? 'CAUSE' : ''], cells, width);
}

/** @param usage by task ID. If null, the table has no columns for it */
export function tasksTable(
  tasks: readonly TaskDetail[],
  usage: Readonly<Record<string, TaskUsage>> | null,
  now: number,
  width: number,
  labels?: ImageLabels,
): readonly string[] {
  const hasSeveralImages = new Set(tasks.map(({ image }) => image)).size > 1;
  const cells = printableDeep(tasks).map((task) => {
    const used = usage?.[task.id];
    const limit = task.memoryLimitBytes === null ? '' : ` of ${formatMemory(task.memoryLimitBytes)}`;
    const figures = used ? [`${used.cpuPercent.toFixed(1)}%`, formatMemory(used.memoryBytes) + limit] : ['-', '-'];
    return [
      // The task of a global service is named after a node ID, which adds nothing to the node's name.
      task.name.replace(/\.[a-z0-9]{25}$/, ''),
      task.node ?? '-',
      `${task.state} ${ago(task.changedAt, now)}`,
      ...(hasSeveralImages ? [describeImage(task.image, labels)] : []),
      ...(usage ? figures : []),
      String(task.exitCode ?? '-'),
      describeTaskError(task),
    ];
  });
  const optional = [...(hasSeveralImages ? ['IMAGE'] : []), ...(usage ? ['CPU', 'MEMORY'] : [])];
  return drawTable(['TASK', 'NODE', 'STATE', ...optional, 'EXIT', 'ERROR'], cells, width);
}
