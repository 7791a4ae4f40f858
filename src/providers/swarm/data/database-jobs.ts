import type { DataAct } from '../../../model/data/data-work.ts';
import type { BackupWay, DatabaseWay } from '../../../model/data/snapshot.ts';
import { amongTask, PG_USER } from './among-task.ts';
import type { Job, JobContext } from './job.ts';
import { MYSQL_DUMP } from './mysql.ts';
import { PUT_ASIDE, STAGED } from './own-names.ts';
import { proveScript } from './prove-script.ts';
import { quoted } from './quoted.ts';
import { restoreMysql, undoMysql } from './restore-mysql.ts';
import { restorePostgres, undoPostgres } from './restore-postgres.ts';
import { GENERATED_PRELUDE } from './scripts.ts';
import { databaseVariables } from './secrets.ts';
import { backupTags } from './snapshots.ts';
import { findTask } from './task-container.ts';
import { startTrial } from './trial.ts';

type DatabaseAct = Extract<DataAct, { kind: 'backup' | 'prove' } | { kind: 'restore' | 'undo'; way: DatabaseWay }>;

/**
 * Ends with the task, whatever its programs do then: those that fail since it ends may be faster than whoever sees that it has ended. The number
 * of a process may be given anew, a folder that somebody is in stays.
 */
const BESIDE_TASK = `
cd "/proc/$SKEP_TASK/root" || exit 137
main=$$
trap 'code=$?; [ $code = 0 ] || sleep 3; exit $code' EXIT
while sleep 1; do [ -e "/proc/$SKEP_TASK" ] || kill -9 $main; done >/dev/null 2>&1 &
`;

/** The official images first start a database that only their own entry point is to use. Others have other names there. */
const AWAIT_SERVER = `
tries=0
until case $(cat "/proc/$SKEP_TASK/comm") in postgres | mysqld | mariadbd) true ;; *) [ $((tries += 1)) -gt 60 ] ;; esac; do sleep 1; done
`;

const RESTORES = { postgres: restorePostgres, mysql: restoreMysql } as const;
const UNDOES = { postgres: undoPostgres, mysql: undoMysql } as const;

/** The dump is made by the task's own programs, and restic is told how it ended. It may lose the last words of what it starts. */
const DUMPS: Readonly<Record<Exclude<BackupWay, 'files'>, string>> = {
  postgres: amongTask(
    'dump',
    `${PG_USER}\nexec 2>/tmp/why $among sh -c 'set -f; exec pg_dumpall --no-password $(pg_dumpall --help | grep -q exclude-database && echo "--exclude-database=*${PUT_ASIDE} --exclude-database=*${STAGED}")'`,
  ),
  mysql: MYSQL_DUMP,
};

export async function databaseJob(act: DatabaseAct, { engine, service, signal }: JobContext): Promise<Job> {
  const script = 'generated.sh';
  const generated = `${GENERATED_PRELUDE}${scriptOf(act, service)}`;
  if (act.way === 'files') return { script, generated, mounts: [{ Type: 'volume', Target: '/trial' }] };
  const task = await findTask(engine, service, signal);
  const pid = act.kind === 'prove' ? await startTrial(engine, act.way, task, signal) : task.pid;
  return {
    script,
    generated,
    variables: databaseVariables(act.way, task.env, pid),
    // The database's own programs are found by its first process: see `among-task.ts`.
    hostConfig: {
      PidMode: 'host',
      UsernsMode: 'host',
      CapAdd: ['SYS_PTRACE'],
      SecurityOpt: ['label=disable', 'no-new-privileges'],
    },
  };
}

function scriptOf(act: DatabaseAct, service: string): string {
  switch (act.kind) {
    case 'backup':
      return `contact create${BESIDE_TASK}${DUMPS[act.way as DatabaseWay]}
create_snapshot --tag ${quoted(backupTags(act))} --stdin-filename ${quoted(`${service}.sql`)} --stdin-from-command -- sh /tmp/dump ||
  { code=$?; [ ! -e /tmp/why ] || tail -n 3 /tmp/why >&2; exit $code; }
list_snapshots`;
    case 'prove':
      return `contact${act.way === 'files' ? '' : BESIDE_TASK}${proveScript(act.way, act.backup, service)}`;
    case 'restore':
      return `contact${BESIDE_TASK}${AWAIT_SERVER}${RESTORES[act.way](act.backup, service, act.mark)}`;
    case 'undo':
      return `${BESIDE_TASK}${UNDOES[act.way](act.before, act.mark)}`;
  }
}
