import type { DatabaseMethodName } from '../../../model/data/snapshot.ts';
import type { TaskContainerDetails } from './task-container.ts';

const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** The variables of the official images, in order of precedence. Each has a `_FILE` variant that names a file in the task. */
const SETTINGS: Readonly<Record<DatabaseMethodName, Readonly<Record<string, readonly string[]>>>> = {
  postgres: { SKEP_USER: ['POSTGRES_USER'], SKEP_PASSWORD: ['POSTGRES_PASSWORD'] },
  mysql: {
    SKEP_USER: ['MARIADB_USER', 'MYSQL_USER'],
    SKEP_PASSWORD: ['MARIADB_PASSWORD', 'MYSQL_PASSWORD'],
    SKEP_ROOT_PASSWORD: ['MARIADB_ROOT_PASSWORD', 'MYSQL_ROOT_PASSWORD'],
  },
};

/** The variables with which database-task.sh logs in to the task's server. */
export function loginVariables(
  method: DatabaseMethodName,
  { pid, env }: Pick<TaskContainerDetails, 'pid' | 'env'>,
): Record<string, string> {
  const setting = (name: string): string =>
    env.findLast((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1) ?? '';
  const variables: Record<string, string> = { SKEP_TASK: String(pid), SKEP_PATH: setting('PATH') || DEFAULT_PATH };
  for (const [variable, names] of Object.entries(SETTINGS[method])) {
    const name = names.find((candidate) => setting(candidate) || setting(`${candidate}_FILE`));
    variables[variable] = name ? setting(name) : '';
    variables[`${variable}_FILE`] = name ? setting(`${name}_FILE`) : '';
  }
  return variables;
}

/** The data container reaches the task's files through /proc: see database-task.sh. */
export const TASK_ACCESS = {
  PidMode: 'host',
  UsernsMode: 'host',
  CapAdd: ['SYS_PTRACE'],
  SecurityOpt: ['label=disable', 'no-new-privileges'],
} as const;
