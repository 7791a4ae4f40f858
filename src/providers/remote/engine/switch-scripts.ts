import { ENGINE_OFF_DROP_INS } from '../ssh/ssh-args.ts';
import { RECORD_STANDALONE, START_STANDALONE, WRITE_STARTER } from './standalone-containers.ts';

/**
 * Root scripts that stop a host's engine so that nothing can start it, and start it again. They use a condition in a
 * systemd drop-in instead of masking the service: a drop-in also works for a unit in /etc, can explain that skep
 * stopped the engine and how to undo it, and is undone by removing a file.
 */

/**
 * If skep crashes during a backup, the engine starts automatically after this many minutes. No operation on a stopped
 * engine may take longer.
 */
const AUTO_START_MINUTES = 20;

const [UNTIL_BOOT, FOR_GOOD] = ENGINE_OFF_DROP_INS;

/** Sets `root` to the engine's data root. */
export const ROOT = String.raw`root=$(sed -n "s/.*\"data-root\" *: *\"\([^\"]*\)\".*/\1/p" /etc/docker/daemon.json 2>/dev/null | head -n 1)
[ -n "$root" ] || root=$(systemctl show -p ExecStart --value docker.service | sed -n "s/.*--data-root[= ]\([^ ;]*\).*/\1/p")
[ -n "$root" ] || root=/var/lib/docker
`;

/** The preamble of every script: finds the data root and defines `no`, which exits with a reason. */
export const SCRIPT_PREAMBLE = `
export DOCKER_HOST=unix:///var/run/docker.sock
no() { echo "$1" >&2; exit 1; }
command -v systemctl >/dev/null && [ "$(systemctl show -p LoadState --value docker.service)" = loaded ] ||
  no "Docker is not a systemd service there (docker.service), so skep cannot stop it reliably"
${ROOT}runs() { [ "$(systemctl show -p ActiveState --value docker.service)" != inactive ] && [ "$(systemctl show -p ActiveState --value docker.service)" != failed ]; }
`;

const socketOf = (mark: string): string => mark.replace('docker.service.d', 'docker.socket.d');

const dirOf = (path: string): string => path.slice(0, path.lastIndexOf('/'));

const startCommands = (marks: readonly string[]): readonly string[] => [
  `rm -f ${marks.flatMap((mark) => [mark, socketOf(mark)]).join(' ')}`,
  `rmdir ${marks.flatMap((mark) => [dirOf(mark), dirOf(socketOf(mark))]).join(' ')} 2>/dev/null`,
  'systemctl daemon-reload',
  'systemctl reset-failed docker.service docker.socket 2>/dev/null',
  'systemctl start docker.service',
];

export interface Stop {
  /**
   * If true, the engine stays stopped until `startScript` runs, even across reboots. If false, it also starts at the
   * next boot or after `AUTO_START_MINUTES` minutes.
   */
  readonly isForGood: boolean;
  /** The reason, for an operator who finds the engine stopped. */
  readonly why: string;
  /** See `Infrastructure.stopMachine`. */
  readonly setsAside: boolean;
}

/** An attempt that was interrupted may have done this already. */
const SET_ASIDE = `state=$root/swarm/docker-state.json
[ ! -e "$state" ] || mv -f "$state" "$state.aside" || no "its swarm state could not be moved aside"`;

export function stopScript({ isForGood, why, setsAside }: Stop): string {
  const mark = isForGood ? FOR_GOOD : UNTIL_BOOT;
  const text = [
    `# ${why}`,
    `# To start it again: rm ${mark}; systemctl start docker`,
    '[Unit]',
    `ConditionPathExists=!${mark}`,
  ].join('\\n');
  const back = [...startCommands([UNTIL_BOOT]), START_STANDALONE].join('; ');
  return `${SCRIPT_PREAMBLE}
systemctl stop skep-on.timer 2>/dev/null
${isForGood ? '' : `systemd-run --quiet --collect --on-active=${AUTO_START_MINUTES}m --unit=skep-on sh -c "${back}" || no "systemd-run could not create the timer that restarts Docker"`}
mkdir -p ${dirOf(mark)} ${dirOf(socketOf(mark))}
printf "${text}\\n" | tee ${mark} >${socketOf(mark)} || no "skep cannot write ${mark}"
systemctl daemon-reload
${setsAside ? SET_ASIDE : ''}
${RECORD_STANDALONE}
systemctl stop docker.socket docker.service
! runs || no "its engine did not stop"
`;
}

export const startScript = `${SCRIPT_PREAMBLE}${WRITE_STARTER}
${startCommands(ENGINE_OFF_DROP_INS).join('\n')} ||
  no "its engine failed to start: $(journalctl -u docker.service -n 50 -o cat | grep -E "failed|level=(error|fatal)" | tail -n 1)"
${START_STANDALONE}
systemctl stop skep-on.timer 2>/dev/null || true
`;
