import type { Copy, DataAct, FilesRestore } from '../../../model/data/data-work.ts';
import { quoted } from './quoted.ts';
import { pathOf } from './sources.ts';

/**
 * Work on volumes by their names, for busybox's shell. Everything of skep's in a volume is in folders `.skep_…` at its top, and
 * renaming brings it there and back: so a script that was killed goes on when it begins again, and needs no room.
 *
 *   .skep_coming     what is brought here, before it is whole. Its file `.skep_of` says of which backup
 *   .skep_hereMARK   the same when it is whole: from here its entries get to their places
 *   .skepMARK        what was there before; with `.part` while it is filled. Its file `.skep_for_ID` says that this backup came instead
 *   .skep_copying    a file that is older than all that was written since the first copy
 */

/** On copies for a move, so that nobody takes them for backups. */
export const MOVING = 'moving';

/** No name is ever given a second time: `mv` would replace a file that has it. */
const TOOLS = `
has() { [ -n "$(find "$1" -mindepth 1 -maxdepth 1 ! -name '.skep_*' | head -n 1)" ]; }
bring() { find "$1" -mindepth 1 -maxdepth 1 ! -name '.skep_*' -exec sh -c 'exec mv -n "$@" "$0/"' "$2" {} +; }
like() { chown "$(stat -c %u:%g "$1")" "$2" && chmod "$(stat -c %a "$1")" "$2"; }
fail() { echo "$1" >&2; exit 1; }
unused() { n=1 free=$1; while [ -e "$free" ]; do n=$((n + 1)); free=$1_$n; done; echo "$free"; }
aside() {
  rm -f "$1/.skep_copying"
  part="$1/.skep$2.part"
  # A second time when somebody wrote there after a first attempt was cut off.
  for _ in 1 2; do
    has "$1" || [ -d "$part" ] || return 0
    mkdir -p -m 700 "$part" && like "$1" "$part"
    bring "$1" "$part"
    mv "$part" "$(unused "$1/.skep$2")" || break
  done
  ! has "$1" || fail "what is in $1 could not be put aside"
}
settle() {
  here="$1/.skep_here$2"
  [ -d "$here" ] || return 0
  if [ -d "$here$1" ]; then
    bring "$here$1" "$1"
    if has "$here$1"; then
      # The service ran on half of it, and has given some of the names.
      between=$(unused "$1/.skep$2_between") && mkdir -m 700 "$between" && like "$1" "$between"
      find "$here$1" -mindepth 1 -maxdepth 1 ! -name '.skep_*' -exec sh -c 'mv -n "$0/\${2##*/}" "$1/"' "$1" "$between" {} ';'
      bring "$here$1" "$1"
    fi
    like "$here$1" "$1" && ! has "$here$1" || fail "not all could be put into $1"
  fi
  rm -rf "$here"
  # A database takes for lasting what it finds.
  sync -f "$1"
}
`;

const each = (sources: readonly string[], run: (path: string) => string): string =>
  sources.map((source) => run(quoted(pathOf(source)))).join('\n');

const name = (mark: string): string => quoted(`.skep${mark}`);
const here = (mark: string): string => quoted(`.skep_here${mark}`);

export const asideScript = (sources: readonly string[], mark: string): string =>
  `${TOOLS}${each(sources, (path) => `aside ${path} ${quoted(mark)}`)}`;

/**
 * restic takes a file for unchanged when its size and times are the same. A clock of files ticks every few milliseconds only, and a program
 * that writes through memory changes the time up to half a minute later. So what was written since the first copy began, with some minutes
 * to spare, is read again at the end.
 */
const SPARE_S = 600;

const changeTimes = (path: string): string =>
  `find ${path} -type f -newer ${path}/.skep_copying -exec sh -c 'for f; do chmod "$(stat -c %a "$f")" "$f"; done' sh {} + || exit`;

export function copyScript({ sources, round }: Copy, service: string, tag: string): string {
  const mark = (path: string): string => `touch -d "@$(($(date +%s) - ${SPARE_S}))" ${path}/.skep_copying || exit`;
  const before = round === 'first' ? each(sources, mark) : round === 'last' ? each(sources, changeTimes) : '';
  const without = ['coming', 'here*', 'before_*', 'moved_*']
    .map((one) => `--exclude ${quoted(`.skep_${one}`)}`)
    .join(' ');
  const how = `--host ${quoted(service)} --tag ${quoted(tag)} --tag ${MOVING} ${without}${round === 'first' ? ' --force' : ''}`;
  // Files go while a service runs, and restic says 3 then.
  const isGood = round === 'last' ? '0' : '0 | 3';
  return `${before}
store backup ${how} ${sources.map((source) => quoted(pathOf(source))).join(' ')} >/tmp/made
code=$?
cat /tmp/made
case $code in ${isGood}) exit 0 ;; *) exit $code ;; esac
`;
}

/** The copy that the last move from here left has most of what comes back. */
const formerCopy = (path: string): string =>
  `old=$(find ${path} -mindepth 1 -maxdepth 1 -name '.skep_moved_*' | sort | tail -n 1)`;

/** Beyond what is restored. Our choice. */
const FREE_BYTES = 1_000_000_000;

export function filesUndoScript({ sources, before, mark }: Extract<DataAct, { kind: 'undo'; way: 'files' }>): string {
  // The last two: it was begun before.
  const find = (path: string): string =>
    `for one in ${name(before)} ${here(mark)} ${name(mark)}; do [ ! -d ${path}/"$one" ] || found=1; done`;
  const back = (path: string): string => `
if [ -d ${path}/${name(before)} ]; then
  aside ${path} ${quoted(mark)}
  mkdir -p ${path}/${here(mark)}"$(dirname ${path})" && mv ${path}/${name(before)} ${path}/${here(mark)}${path} || exit
fi
settle ${path} ${quoted(mark)}
`;
  const gone = quoted(`nothing was changed: no volume has a folder .skep${before}`);
  return `${TOOLS}${each(sources, find)}\n[ -n "\${found-}" ] || fail ${gone}${each(sources, back)}`;
}

export function filesRestoreScript({ backup, sources, mark, bytes, isAhead, isOfMove }: FilesRestore): string {
  const came = (path: string): string => `${path}/${name(mark)}/${quoted(`.skep_for_${backup}`)}`;
  const [begun, whole] = [quoted(backup), quoted(`${backup} whole`)];
  // Only a move builds on other copies: what it left is newer than a backup may be, and a backup may lack the volume.
  const other = isOfMove ? '' : `case $of in ${begun} | ${whole}) ;; *) rm -rf "$coming" ;; esac`;
  const fetch = (path: string): string => `
coming=${path}/.skep_coming
${isAhead ? '' : `[ ! -d ${path}/${here(mark)} ] || { settle ${path} ${quoted(mark)}; found=1; }`}
of=$(cat "$coming/.skep_of" 2>/dev/null)
${other}
if [ -e ${came(path)} ] && [ ! -d "$coming" ]; then
  found=1
elif [ "$of" != ${whole} ]; then
  if [ ! -d "$coming" ]; then
    ${isOfMove && isAhead ? formerCopy(path) : 'old='}
    if [ -n "$old" ]; then
      mkdir -p "$coming$(dirname ${path})" && mv "$old" "$coming"${path} || exit
    else
      free=$(($(stat -f -c '%a * %S' ${path})))
      [ "$free" -gt ${Math.ceil(bytes * 1.1) + FREE_BYTES} ] || fail "its disk has only $((free / 1000000)) MB free"
      mkdir -p "$coming"
    fi
  fi
  echo ${begun} >"$coming/.skep_of" || exit
  since="$coming"${path}/.skep_copying
  how=always
  if [ -e "$since" ]; then
    how=if-changed
    find "$coming"${path} -type f -newer "$since" ! -name .skep_copying -exec touch -d @0 {} + || exit
  fi
  contact
  store restore ${begun} --target "$coming" --include ${path} --delete --overwrite $how >/dev/null || exit
  sync -f "$coming" && echo ${whole} >"$coming/.skep_of" || exit
fi
[ ! -d "$coming"${path} ] || found=1
`;
  // A volume that is younger than the backup stays as it is.
  const place = (path: string): string => `
if [ -d ${path}/.skep_coming${path} ]; then
  aside ${path} ${quoted(mark)}
  [ ! -d ${path}/${name(mark)} ] || : >${came(path)}
  mv ${path}/.skep_coming ${path}/${here(mark)} || exit
  settle ${path} ${quoted(mark)}
fi
rm -rf ${path}/.skep_coming
`;
  const none = quoted(`nothing was changed: the backup has no ${sources.join(', ')}`);
  return `${TOOLS}${each(sources, fetch)}[ -n "\${found-}" ] || fail ${none}\n${isAhead ? '' : each(sources, place)}`;
}
