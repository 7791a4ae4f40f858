import { CANARY } from '../engine/install-script.ts';
import {
  PENDING_CONTAINERS_FILE,
  recordStandalone,
  START_STANDALONE,
  WRITE_STARTER,
} from '../engine/standalone-containers.ts';

/** Records the server's last reboot: its ID, its phase and any failure. The file survives a reboot. */
const STATE_FILE = '/var/lib/skep/restart';
/** Cleared at boot, so it shows whether the requested reboot has happened. */
const BOOT_MARKER = '/run/skep-restart';
/**
 * Standalone containers to start after the reboot: those that were running, and those still pending from an earlier
 * engine stop.
 */
const CONTAINER_LIST = '/var/lib/skep/containers';

/**
 * Prints `NAME asked`, `NAME back`, `NAME over` or `NAME back WHY`, or nothing if skep never rebooted the server. Does
 * not need root.
 */
export const RESTART_STATE = `read -r name is why 2>/dev/null <${STATE_FILE} || exit 0
[ "$is" != asked ] || [ "$(cat ${BOOT_MARKER} 2>/dev/null)" = "$name" ] || is=back
echo "$name $is $why"
`;

/**
 * Checks for anything that would prevent the server from coming back, or that a reboot would interrupt. Fails with `no
 * REASON`. The kernel truncates process names to 15 characters.
 */
export const REBOOT_BLOCKERS = `
command -v systemctl >/dev/null || no "it has no systemctl, which skep needs to restart it"
case $(systemctl is-enabled docker.service 2>/dev/null) in enabled|enabled-runtime) ;; *)
  [ "$(systemctl is-enabled docker.socket 2>/dev/null)" = enabled ] || no "its Docker does not start at boot; run on the host: systemctl enable docker" ;;
esac
[ -z "$(dpkg --audit 2>/dev/null)" ] || no "packages are half-installed; run on the host: dpkg --configure -a"
busy=$(cat /proc/[0-9]*/comm 2>/dev/null | grep -Em 1 '^(dpkg|dnf5?|yum|rpm|update-initramf|mkinitramfs|dracut)$')
[ -z "$busy" ] || no "$busy is running on the host: skep waits until it finishes"
newest=$(ls /boot/vmlinuz-[0-9]* 2>/dev/null | sed 's/.*vmlinuz-//' | sort -V | tail -n 1)
[ -z "$newest" ] || [ ! -d /etc/initramfs-tools ] || [ -e "/boot/initrd.img-$newest" ] || no "its newest kernel has no initrd; run on the host: update-initramfs -c -k $newest"
`;

/**
 * Reboots a server, once per `name`. The next call after the boot tests the engine and starts the standalone
 * containers. Prints `asked`, `over` or `failed WHY`.
 */
export const restartScript = (name: number): string => `set -u
# Any user may ask how far it is.
umask 022
want=${name}
tell() { echo "$want $*" >${STATE_FILE}.new && mv ${STATE_FILE}.new ${STATE_FILE}; }
mkdir -p /var/lib/skep
read -r known is _ 2>/dev/null <${STATE_FILE} || known= is=
restart() {
  echo $want >${BOOT_MARKER}
  tell asked
  sync
  # ssh can still answer, and this goes on without it.
  systemd-run --quiet --collect --on-active=2 systemctl reboot && echo asked
}
if [ "$known" != $want ] || [ "$is" = barred ]; then
  no() { tell barred "$1"; echo "failed $1"; exit 0; }
  ${REBOOT_BLOCKERS}
  cat ${PENDING_CONTAINERS_FILE} >${CONTAINER_LIST} 2>/dev/null
  ${recordStandalone(CONTAINER_LIST)}
  restart
elif [ "$is" = over ]; then echo over
elif [ "$(cat ${BOOT_MARKER} 2>/dev/null)" = $want ]; then restart
else
  no() { tell back "$1"; echo "failed $1"; exit 0; }
  systemctl start docker.service || no "its engine failed to start (for details, run on the host: journalctl -u docker.service)"
  ${CANARY}
  # The first start may be cut off: then the next call has the list again.
  cat ${CONTAINER_LIST} >>${PENDING_CONTAINERS_FILE} 2>/dev/null
  ${WRITE_STARTER}
  ${START_STANDALONE}
  rm -f ${CONTAINER_LIST}
  tell over
  echo over
fi
`;
