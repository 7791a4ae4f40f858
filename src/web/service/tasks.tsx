import { describeImage } from '../../model/image-names.ts';
import { formatMemory } from '../../model/service/diagnosis.ts';
import { hasExited, isServing, type TaskDetail } from '../../model/service/inspection.ts';
import type { ClusterStatus } from '../../model/status/status.ts';
import type { ServiceDetails } from '../../operations/services/details.ts';
import { hasLog } from '../../operations/services/logs.ts';
import { describeTaskError } from '../../report/services.ts';
import { plural } from '../../report/words.ts';
import { Panel, State, type StateProps, Table } from '../table.tsx';
import { formatAge, Relative } from '../time.tsx';
import type { UsageByTask } from './live-services.ts';

/** More would push the logs off the screen. */
const MAX_OPEN_EXITED_TASKS = 3;

interface TasksProps {
  readonly details: ServiceDetails;
  readonly status: ClusterStatus;
  readonly usage: UsageByTask | undefined;
  /** Whether the page has a log viewer. */
  readonly hasLogs: boolean;
  readonly now: number;
}

export const Tasks = ({ details: { name, tasks, failingTask }, status, ...shared }: TasksProps) => {
  if (tasks.length === 0) return null;
  const older = tasks
    .filter(hasExited)
    .filter(({ id }, index) => index >= MAX_OPEN_EXITED_TASKS && id !== failingTask?.id);
  const restarts = status.taskHistory?.restarts.find(({ service }) => service === name);
  const summary = restarts && (
    <>
      {plural(restarts.count, 'restart')}, last <Relative at={restarts.lastAt} now={shared.now} />
    </>
  );
  return (
    <Panel id="tasks" title="Tasks" summary={summary}>
      <TaskTable label="Tasks" tasks={tasks.filter((task) => !older.includes(task))} status={status} {...shared} />
      {older.length > 0 && (
        <details class="more">
          <summary>{plural(older.length, 'older task')}</summary>
          <TaskTable label="Older tasks" tasks={older} status={status} {...shared} />
        </details>
      )}
    </Panel>
  );
};

function stateOf(task: TaskDetail): StateProps {
  const { state: label, error, unhealthy } = task;
  if (isServing(task)) return { sign: '✓', tone: 'good', label };
  if (label === 'failed' || label === 'rejected') return { sign: '✗', tone: 'bad', label };
  if (unhealthy) return { sign: '✗', tone: 'bad', label: 'unhealthy' };
  if (hasExited(task)) return { sign: '·', tone: 'dim', label };
  if (label === 'running') return { sign: '◐', tone: 'busy', label: 'stopping' };
  // Docker's `ready` means that the task waits for its restart delay.
  return error
    ? { sign: '!', tone: 'warn', label }
    : { sign: '◐', tone: 'busy', label: label === 'ready' ? 'waiting' : label };
}

interface TaskTableProps extends Pick<TasksProps, 'status' | 'usage' | 'hasLogs' | 'now'> {
  readonly label: string;
  readonly tasks: readonly TaskDetail[];
}

const TaskTable = ({ label, tasks, status, usage, hasLogs, now }: TaskTableProps) => {
  const unmeasured = (task: TaskDetail) => isServing(task) && <span class="quiet">{usage ? 'unknown' : '…'}</span>;
  return (
    <Table
      label={label}
      rows={tasks}
      idOf={({ id }) => `task-${id}`}
      columns={[
        { title: 'Status', kind: 'status', cell: (task) => <State {...stateOf(task)} /> },
        {
          title: 'Task',
          kind: 'name',
          cell: (task) => (
            <>
              {task.name}
              <small class="narrow quiet">
                {[task.node, task.exitCode !== null && `exit code ${task.exitCode}`].filter(Boolean).join(', ')}
                {usage?.[task.id] && `, ${formatMemory(usage[task.id]?.memoryBytes ?? 0)}`}
              </small>
            </>
          ),
        },
        { title: 'Node', kind: 'wide', cell: ({ node }) => node },
        {
          title: 'Image',
          kind: 'wide',
          cell: ({ image }) => <span class="image">{describeImage(image, status.imageLabels)}</span>,
        },
        { title: 'Age', kind: 'number', cell: ({ createdAt }) => formatAge(now - createdAt) },
        {
          title: 'Exit code',
          kind: 'wide number',
          cell: ({ exitCode }) => (exitCode === null ? '' : String(exitCode)),
        },
        {
          title: 'CPU',
          kind: 'wide number',
          cell: (task) => (isServing(task) && usage?.[task.id]?.cpuPercent.toFixed(1).concat('%')) || unmeasured(task),
        },
        {
          title: 'Memory',
          kind: 'wide number',
          cell(task) {
            const bytes = isServing(task) ? usage?.[task.id]?.memoryBytes : undefined;
            return bytes === undefined ? unmeasured(task) : <Memory bytes={bytes} limit={task.memoryLimitBytes} />;
          },
        },
        hasLogs && {
          title: 'Logs',
          kind: 'number',
          cell: (task) =>
            hasLog(task) && (
              <button
                type="button"
                class="small"
                data-task={task.id}
                data-name={`${task.name} (${task.id.slice(0, 6)})`}
              >
                Show<span class="hidden"> logs of {task.name}</span>
              </button>
            ),
        },
      ]}
      noteOf={describeTaskError}
    />
  );
};

const Memory = ({ bytes, limit }: { readonly bytes: number; readonly limit: number | null }) =>
  limit === null ? (
    <span>{formatMemory(bytes)}</span>
  ) : (
    <span class={bytes > limit * 0.9 ? 'warn' : undefined}>
      {formatMemory(bytes)} <span class="quiet">of {formatMemory(limit)}</span>
    </span>
  );
