import type { DataAct } from '../../../model/data/data-work.ts';
import type { BackupWay, DatabaseWay } from '../../../model/data/snapshot.ts';
import { amongTask, PG_USER } from './among-task.ts';
import { MYSQL_DUMP } from './mysql.ts';
import { PUT_ASIDE, STAGED } from './own-names.ts';
import { proveScript } from './prove-script.ts';
import { quoted } from './quoted.ts';
import { restoreMysql, undoMysql } from './restore-mysql.ts';
import { restorePostgres, undoPostgres } from './restore-postgres.ts';
import { UNTOLD } from './result.ts';
import { SILENCE } from './store-answers.ts';
import {
  asideScript,
  type CopiedFiles,
  copyScript,
  filesOf,
  filesRestoreScript,
  filesUndoScript,
  MOVING,
} from './volume-scripts.ts';

/**
 * What the container of restic runs, for busybox's shell. Secrets come over its standard input, so that no command line
 * and no file has them. `SKEP_` names what the database needs; see `secrets.ts`.
 */

/** On each backup, so that clusters may share a store. */
const clusterTag = (cluster: string): string => `cluster=${cluster}`;
const wayTag = (way: BackupWay): string => `way=${way}`;

const BEGIN = `
read -r _
eval "$(cat)"
[ -n "\${RESTIC_REPOSITORY-}" ] || { echo 'skep ended before it said where the backups are' >&2; exit ${UNTOLD}; }
renice -n 10 $$ >/dev/null 2>&1
store() { restic --json --quiet --no-cache --retry-lock 5m "$@"; }
# restic itself tries a wrong key or a silent store for a quarter of an hour. It says 10 when there is no store yet.
contact() {
  timeout 60 restic --json --quiet --no-cache cat config >/dev/null 2>/tmp/said
  case $? in 0) ;; 10) [ "$1" = make ] && store init >/dev/null || { cat /tmp/said >&2; exit 1; } ;; *) cat /tmp/said >&2; exit 1 ;; esac
  # A container that was killed has left its lock.
  store unlock >/dev/null 2>&1
  [ -n "\${watched-}" ] || { watch_store >/dev/null & watched=1; }
}
is_silent() { timeout -s KILL 60 restic --quiet --no-cache --no-lock cat config; [ $? = 137 ]; } 2>/dev/null
watch_store() {
  while sleep 60; do
    minutes=0
    while is_silent; do minutes=$((minutes + 1)); echo "${SILENCE.lasts} $minutes" >&2; done
    [ $minutes = 0 ] || echo '${SILENCE.isOver}' >&2
  done
}
`;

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

/** restic says 3 when something could not be read, and keeps what it read. That is no backup. */
const KEEP_WHOLE = `
code=$?
cat /tmp/made
if [ $code != 0 ]; then
  id=$(sed -n 's/.*"snapshot_id":"\\([0-9a-f]*\\)".*/\\1/p' /tmp/made)
  [ -z "$id" ] || store forget "$id" >/dev/null
  [ ! -e /tmp/why ] || tail -n 3 /tmp/why >&2
  exit $code
fi
`;

export function scriptOf(cluster: string, service: string, act: DataAct): string {
  const tag = clusterTag(cluster);
  const list = `store snapshots --host ${quoted(service)} --tag ${quoted(tag)}`;
  const copies = `forget --host ${quoted(service)} --tag ${quoted(`${tag},${MOVING}`)} --unsafe-allow-remove-all >/dev/null`;
  const isOfDatabase = 'way' in act && act.way !== 'files';
  const begin = `${BEGIN}${needsStore(act) ? `contact ${MAKING.includes(act.kind) ? 'make' : ''}\n` : ''}${isOfDatabase ? BESIDE_TASK : ''}`;
  switch (act.kind) {
    case 'backup': {
      const tags = [tag, wayTag(act.way), ...(act.marks ?? [])];
      const how = `store backup --host ${quoted(service)} ${tags.map((one) => `--tag ${quoted(one)}`).join(' ')}`;
      const { before, what } = act.way === 'files' ? filesOf(act.sources) : dumpOf(act.way, service);
      return `${begin}${before}\n${how} ${what} >/tmp/made${KEEP_WHOLE}${list}`;
    }
    case 'prove':
      return `${begin}${proveScript(act.way, act.backup, service)}`;
    case 'restore':
      if (act.way === 'files') return `${begin}${filesRestoreScript(act)}`;
      return `${begin}${AWAIT_SERVER}${RESTORES[act.way](act.backup, service, act.mark)}`;
    case 'undo':
      return `${begin}${act.way === 'files' ? filesUndoScript(act) : UNDOES[act.way](act.before, act.mark)}`;
    case 'stage':
    case 'swap':
    case 'discard':
      throw new Error(`${act.kind} is not supported`);
    case 'copy':
      return `${begin}${copyScript(act, service, tag)}`;
    case 'aside':
      // A move ends with this, and needs its copies no more. Where the store refuses that, its own rules clean up.
      return `${begin}${asideScript(act.sources, act.mark)}\ntimeout 60 restic --quiet --no-cache ${copies} 2>&1\nexit 0`;
    case 'forget':
      return `${begin}store ${copies}; store forget --prune ${act.backups.map(quoted).join(' ')} >/dev/null || exit\n${list}`;
  }
}

const MAKING: readonly DataAct['kind'][] = ['backup', 'copy'];

/** Others go on when the store is silent: their service may stand still. */
const needsStore = (act: DataAct): boolean =>
  act.kind !== 'aside' && act.kind !== 'undo' && !(act.kind === 'restore' && act.way === 'files');

const dumpOf = (way: DatabaseWay, service: string): CopiedFiles => ({
  before: DUMPS[way],
  what: `--stdin-filename ${quoted(`${service}.sql`)} --stdin-from-command -- sh /tmp/dump`,
});
