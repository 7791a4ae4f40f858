import { SKEP } from '../../model/commands.ts';
import { type ImageLabels, withImageLabels } from '../../model/image-names.ts';
import type { Cause } from '../../model/service/diagnosis.ts';
import { isUnhealthy } from '../../model/service/health.ts';
import type { TaskDetail } from '../../model/service/inspection.ts';
import { blamedTaskOf, type ServiceDetails } from '../../operations/services/details.ts';
import type { FailureOutput } from '../../operations/services/logs.ts';
import type { Paint } from '../../report/paint.ts';
import { printable, printableDeep } from '../../report/printable.ts';
import { describeCommit, isSameImage, SERVICE_STYLE, UPDATE_NOTES } from '../../report/services.ts';
import { ago } from '../../report/time.ts';
import { nameList } from '../../report/words.ts';
import { wrap } from '../../report/wrap.ts';
import { tasksTable } from './tables.ts';

export interface Layout {
  readonly now: number;
  readonly width: number;
  readonly paint: Paint;
}

type Field = readonly [label: string, text: string | null | undefined | false];

const LABEL_WIDTH = 14;
/** More are in `skep ps`. */
const MAX_TASKS = 8;

/** The output of `skep explain NAME SERVICE`: the cause and the next step first, then the evidence. */
export function explainService(
  cluster: string,
  details: ServiceDetails,
  output: FailureOutput | null,
  layout: Layout,
  labels?: ImageLabels,
): readonly string[] {
  const { name, health, running, desired, update, cause, tasks, unavailable } = details;
  const failingTask = blamedTaskOf(details);
  const { now, paint } = layout;
  const { sign, tone } = SERVICE_STYLE[health];
  const counts = desired === null || health === 'Missing' ? '' : `  ${running} of ${desired} tasks running`;
  const note = update && UPDATE_NOTES[update];
  const shown = tasks.filter((task, index) => index < MAX_TASKS || task === failingTask);
  const sections = [
    [paint(tone, printable(`${sign} ${name}  ${health}${counts}${note ? `; ${note}` : ''}`))],
    fields(
      [['Not observed', unavailable && `${unavailable.replace(/\.$/, '')}. This is the last known state`]],
      layout,
    ),
    fields([...diagnosisFields(cause, output, details.outageStep?.text), ...stackFields(details)], layout),
    failingTask && output ? excerptLines(failingTask, output, now) : [],
    fields(settingFields(details, now, labels), layout),
    shown.length > 0 ? tasksTable(shown, null, now, Number.POSITIVE_INFINITY, labels) : [],
    tasks.length > 0 ? [printable(`Logs of all replicas: ${SKEP.logs(cluster, name)}`)] : [],
  ];
  return sections.filter((lines) => lines.length > 0).flatMap((lines, i) => (i === 0 ? lines : ['', ...lines]));
}

/** The cause with what the failed task's output adds to it, followed by that output. */
export const explainFailure = (
  cause: Cause,
  task: TaskDetail,
  output: FailureOutput,
  layout: Layout,
): readonly string[] => [...fields(diagnosisFields(cause, output), layout), ...excerptLines(task, output, layout.now)];

function diagnosisFields(cause: Cause | null, output: FailureOutput | null, firstStep?: string): readonly Field[] {
  const { hint, healthCheckOutput } = output ?? {};
  if (!cause) return [['Health check', healthCheckOutput]];
  return [
    ['Cause', hint?.meaning ? `${cause.message}: ${hint.meaning}` : cause.message],
    ['From its log', hint?.line],
    ['Health check', healthCheckOutput],
    ['Next step', firstStep],
    [firstStep ? 'Then' : 'Next step', hint?.nextStep ?? cause.nextStep],
  ];
}

/** Without a failed task, only the stack can explain a problem, such as a port that Docker refuses to publish. */
function stackFields({ stack, cause, health }: ServiceDetails): readonly Field[] {
  if (!stack || stack.state === 'Healthy' || cause) return [];
  return [[isUnhealthy(health) ? 'Cause' : 'Stack', `stack ${stack.name} is ${stack.state}: ${stack.because}`]];
}

function excerptLines(
  { name, node, state, changedAt }: TaskDetail,
  { lines }: FailureOutput,
  now: number,
): readonly string[] {
  if (lines.length === 0) return [];
  const title = printable(
    `Last log lines of ${name} on ${node}, which ${state === 'running' ? 'started' : 'exited'} ${ago(changedAt, now)}:`,
  );
  return [title, ...lines.map(({ stream, text }) => (stream === 'skep' ? `  (${text})` : `  ${text}`))];
}

function settingFields(
  { image, change, ports, endpoints, mounts, backup, job }: ServiceDetails,
  now: number,
  labels?: ImageLabels,
): Field[] {
  const running = image.running.length > 0 ? image.running : image.deployed ? [image.deployed] : [];
  const isAsDeclared = image.declared === null || running.every((other) => isSameImage(other, image.declared ?? ''));
  const lastBackup = backup?.lastGoodAt ? `last good ${ago(Date.parse(backup.lastGoodAt), now)}` : 'none yet';
  const published = ports.map(
    ({ published: port, target, protocol, mode }) => `${port}:${target}/${protocol} (${mode})`,
  );
  const images = isAsDeclared
    ? (running[0] ?? image.declared)
    : `declared ${image.declared}, running ${nameList(running)}`;
  return [
    ['Image', images && withImageLabels(images, labels)],
    ['Last change', change && `${change.summary}, ${ago(Date.parse(change.at), now)}`],
    ['Commit', change?.commit && describeCommit(change)],
    ['Ports', published.join(', ')],
    ['Endpoints', endpoints.join('; ')],
    ['Volumes', mounts.map(({ type, source, target }) => `${source ?? `(${type})`} at ${target}`).join(', ')],
    ['Backup', backup && [backup.state, lastBackup, backup.because].filter(Boolean).join('; ')],
    ['Job', job && [job.state, job.because].filter(Boolean).join('; ')],
  ];
}

function fields(all: readonly Field[], { width, paint }: Layout): readonly string[] {
  return printableDeep(all).flatMap(([label, text]) =>
    text
      ? wrap(text, width - LABEL_WIDTH).map(
          (line, i) => paint('dim', (i === 0 ? label : '').padEnd(LABEL_WIDTH)) + line,
        )
      : [],
  );
}
