/** The facts about a task from which `diagnose` derives a cause. Contains no log text. See `TaskDetail` for the fields. */
export interface TaskFailure {
  readonly node: string | null;
  readonly state: string;
  readonly image: string;
  readonly exitCode: number | null;
  readonly error: string | null;
  readonly memoryLimitBytes: number | null;
  readonly constraints: readonly string[];
  readonly oomKilled?: true;
  readonly unhealthy?: true;
}

/** Docker gives this exit code to a container that was running when its node went down. A process may use it too. */
export const REBOOT_EXIT_CODE = 255;

/** Docker's error for a task whose container is gone after a restart of the engine or the node. */
export const isContainerLost = ({ error }: Pick<TaskFailure, 'error'>): boolean =>
  error?.startsWith('No such container') ?? false;

/** Docker's error for a pending task whose host-mode port another task has. */
export const isHostPortInUse = ({ error }: Pick<TaskFailure, 'error'>): boolean =>
  error?.includes('host-mode port already in use') ?? false;

/** Docker 29 can reject a task because it has canceled its own start of that task. That says nothing about the version. */
export const isStartCanceled = ({ error }: Pick<TaskFailure, 'error'>): boolean =>
  error?.endsWith('context canceled') ?? false;
