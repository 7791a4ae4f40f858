import type { BackupWay } from '../../../model/data/snapshot.ts';
import type { BackupStore } from '../../provider.ts';
import { quoted } from './quoted.ts';

/** The official images' own words for the database's superuser. With `_FILE` they name a file in the task. */
const WORDS = {
  postgres: { user: ['POSTGRES_USER'], password: ['POSTGRES_PASSWORD'] },
  mysql: { user: [], password: ['MARIADB_ROOT_PASSWORD', 'MYSQL_ROOT_PASSWORD'] },
} as const;

/**
 * What the container reads from its standard input: the store's variables, and how the database lets its superuser in.
 * @param taskEnv `NAME=value`, of the task's container
 * @param pid of the first process beside which a database's programs run
 */
export function inputOf({ to, env }: BackupStore, way: BackupWay | null, taskEnv: readonly string[], pid = 0): string {
  const values = Object.fromEntries(taskEnv.map((one) => [one.split('=')[0] ?? '', one.slice(one.indexOf('=') + 1)]));
  const first = (names: readonly string[], end = ''): string =>
    names.map((name) => values[`${name}${end}`]).find((value) => value) ?? '';
  const words = way === null || way === 'files' ? null : WORDS[way];
  const all = {
    ...env,
    RESTIC_REPOSITORY: to,
    SKEP_SECRETS: [...Object.keys(env), 'RESTIC_REPOSITORY'].join(' '),
    ...(words && {
      SKEP_TASK: String(pid),
      SKEP_PATH: values.PATH ?? '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
      SKEP_USER: first(words.user),
      SKEP_USER_FILE: first(words.user, '_FILE'),
      SKEP_PASSWORD: first(words.password),
      SKEP_PASSWORD_FILE: first(words.password, '_FILE'),
    }),
  };
  return Object.entries(all)
    .map(([name, value]) => `export ${name}=${quoted(value)}\n`)
    .join('');
}
