import { readFileSync } from 'node:fs';
import { shellQuote } from '../../../base/shell-quote.ts';
import { HOST_CHECKS } from '../../../model/hosts/skipped-check.ts';
import { PENDING_CONTAINERS_FILE } from '../engine/standalone-containers.ts';
import { FIND_DATA_ROOT } from '../engine/switch-scripts.ts';
import { REBOOT_BLOCKERS } from './restart-script.ts';

/** Read on demand, because the agent's archive has no `programs`. */
const diskFunctions = (): string =>
  readFileSync(new URL('../../../../programs/host/disks.sh', import.meta.url), 'utf8');
const FIND_EXISTING_ROOT = `${FIND_DATA_ROOT}[ -d "$root" ] || root=/var/lib\n`;

/**
 * Sets `system` to the distribution and its relatives from /etc/os-release. Sets `installs` if the server installs
 * updates automatically, and `restarts` if it then reboots.
 */
const UPDATES = String.raw`
system=$(. /etc/os-release 2>/dev/null; echo " $ID $ID_LIKE ")
yes() { case $1 in true|yes|1|on|when-needed|when-changed) true ;; *) false ;; esac; }
enabled() { systemctl is-enabled --quiet "$1" 2>/dev/null; }
installs= restarts=
case $system in
  *" debian "*)
    settings=$(apt-config dump 2>/dev/null)
    set_to() { echo "$settings" | sed -n "s/^$1 \"\(.*\)\";\$/\1/p" | tail -n 1; }
    # apt knows more words for yes and no.
    says() { apt-config shell it "$1/b" 2>/dev/null | grep -qx "it='$2'"; }
    each=$(set_to APT::Periodic::Unattended-Upgrade)
    if [ "${'$'}{each:-0}" != 0 ] && ! says APT::Periodic::Enable false && command -v unattended-upgrade >/dev/null && enabled apt-daily-upgrade.timer; then
      installs=apt
      ! says Unattended-Upgrade::Automatic-Reboot true || restarts="apt $(set_to Unattended-Upgrade::Automatic-Reboot-Time)"
    fi ;;
  *" fedora "*)
    # dnf 5 has its settings below /usr, and those below /etc go before.
    settings=$(cat /usr/share/dnf5/dnf5-plugins/automatic.conf /etc/dnf/dnf5-plugins/automatic.conf /etc/dnf/automatic.conf 2>/dev/null)
    set_to() { echo "$settings" | sed -n "s/^ *$1 *= *\([^ ]*\).*/\1/p" | tail -n 1; }
    if enabled dnf-automatic-install.timer || { { enabled dnf-automatic.timer || enabled dnf5-automatic.timer; } && yes "$(set_to apply_updates)"; }; then
      installs=dnf
      ! yes "$(set_to reboot)" || restarts="dnf "
    fi ;;
esac
tell restarts "$restarts"
`;

/**
 * A reboot is reported as required only if a package that needs it can be named: dnf returns the same exit code for a
 * missing command or an unreachable mirror. Plain Debian writes no marker file for a new kernel. If the running kernel
 * is not in /boot, it is supplied externally, as in a container.
 */
const RESTART = String.raw`
reboot=
case $system in *" fedora "*)
  said=$(dnf -C -q needs-restarting -r 2>/dev/null)
  if [ $? = 1 ]; then
    names=$(echo "$said" | sed -n 's/^ *\* *//p')
    [ -z "$names" ] || reboot="$(rpm -q --qf '%{INSTALLTIME}\n' $names 2>/dev/null | grep -E '^[0-9]+$' | sort -n | tail -n 1) $names"
  fi ;;
esac
if [ -e /run/reboot-required ]; then
  reboot="$(stat -c %Y /run/reboot-required) $(sort -u /run/reboot-required.pkgs 2>/dev/null)"
elif [ -z "$reboot" ]; then
  runs=$(uname -r)
  flavour() { sed -E 's/^[0-9][0-9.-]*((el|fc)[0-9_]+\.)?//'; }
  if [ -e "/boot/vmlinuz-$runs" ]; then
    newest=$(for each in /boot/vmlinuz-[0-9]*; do
      each=$(echo "$each" | sed 's/.*vmlinuz-//')
      [ "$(echo "$each" | flavour)" != "$(echo "$runs" | flavour)" ] || echo "$each"
    done | sort -V | tail -n 1)
    [ "$newest" = "$runs" ] || reboot="$(stat -c %Z "/boot/vmlinuz-$newest") linux $newest"
  fi
fi
tell reboot "$reboot"
tell barred "$(no() { echo "$1"; exit 0; }; ${REBOOT_BLOCKERS})"
locked=$(awk '!/^ *#/ && NF > 1 && $3 ~ /^(none|-|)$/ && $4 !~ /noauto|keyscript=|tpm2-device=/ { print $1, $2 }' /etc/crypttab 2>/dev/null |
  while read -r name disk; do
    case $disk in *=*) disk=$(findfs "$disk" 2>/dev/null) ;; esac
    # Clevis opens it, with a key from the network or from the TPM.
    [ -n "$(clevis luks list -d "$disk" 2>/dev/null)" ] || echo "$name"
  done)
tell console "$locked"
`;

/** Counts pending security updates from cached metadata, without contacting a mirror. */
const PENDING_UPDATES = String.raw`
said=
case $system in
  *" debian "*)
    needs updates apt-get && { said=$(apt-get -s -o Debug::NoLocking=1 --with-new-pkgs upgrade 2>/dev/null) || skip updates no-result apt-get -s upgrade failed; }
    waiting=$(echo "$said" | grep -Eci '^Inst .*-security')
    # Docker restarts with its packages. Those of Docker's own repository are left alone by default.
    if [ "$installs" = apt ] && ! echo "$settings" | grep -Eq '^Unattended-Upgrade::Package-Blacklist.*(docker|containerd)'; then
      theirs='docker.io containerd'
      ! echo "$settings" | grep -Eqi '^Unattended-Upgrade::(Allowed-Origins|Origins-Pattern).*(docker|origin=\*)' || theirs="$theirs docker-ce containerd.io"
      tell engine "$(dpkg-query -W -f '${'$'}{db:Status-Abbrev} ${'$'}{Package}\n' $theirs 2>/dev/null | sed -n 's/^ii *//p')"
    fi ;;
  *" fedora "*)
    # dnf exits with 100 when there are updates.
    needs updates dnf && { said=$(dnf -C -q check-update --security 2>/dev/null) || [ $? = 100 ] || skip updates no-result dnf -C check-update failed; }
    waiting=$(echo "$said" | awk '/^Obsoleting/ { exit } NF == 3 { n++ } END { print n + 0 }') ;;
  *) skip updates unsupported ;;
esac
[ "${'$'}{waiting:-0}" = 0 ] || [ -n "$installs" ] || tell waiting "$waiting $system"
`;

/**
 * `root` is the engine's data root. A fresh Docker 29 stores images and container layers in containerd, which may be on
 * a separate disk; facts about that disk end with its path. A non-root user cannot read the kernel log, the certificate
 * or the disk health.
 */
const HEALTH = String.raw`
[ "$(id -u)" = 0 ] || skip certificate,kernel-log not-root
log=
needs kernel-log journalctl && { log=$(journalctl -k --since=-1h -o cat --no-pager 2>/dev/null) || skip kernel-log no-result journalctl -k failed; }
needs disk df
examine() {
  tell_disk "$@"
  for disk in $(lsblk -lnspo NAME,TYPE "$device" 2>/dev/null | awk '$2 == "disk" { print $1 }'); do
    errors=$(echo "$log" | grep -Ec "(I/O|medium) error, dev $(basename "$disk")[, ]")
    ! command -v smartctl >/dev/null || { smartctl -n standby -H "$disk" >/dev/null 2>&1; [ $(($? & 8)) = 0 ] || errors=smart; }
    tell fails "$(basename "$disk") $errors"
  done
}
examine "$root"
tell_ext4_errors
images=$(sed -n "s/^root *= *[\"']\([^\"']*\).*/\1/p" /etc/containerd/config.toml 2>/dev/null)
[ -n "$images" ] || images=/var/lib/containerd
if [ -d "$images" ] && [ "$(df -Pk "$images" 2>/dev/null | awk 'NR == 2 { print $1 }')" != "$device" ]; then
  case $(DOCKER_HOST=unix:///var/run/docker.sock timeout 10 docker info -f '{{.DriverStatus}}' 2>/dev/null) in
    *io.containerd.snapshotter.v1*) examine "$images" "$images" ;;
  esac
fi
tell killed "$(echo "$log" | sed -n 's/^Out of memory: Killed process [0-9]* (\([^)]*\)).*/\1/p' | sort -u)"
tell memory "$(awk '{ m[$1] = $2 } END { print m["MemTotal:"], m["MemAvailable:"] }' /proc/meminfo)"
tell units "$(systemctl --failed --plain --no-legend 2>/dev/null | awk '{ print $1 }' | grep -E '^(docker|containerd)\.service$|\.mount$')"
[ ! -s ${PENDING_CONTAINERS_FILE} ] ||
  tell off "$(($(date +%s) - $(stat -c %Y ${PENDING_CONTAINERS_FILE}))) $(xargs docker inspect -f '{{.Name}}' <${PENDING_CONTAINERS_FILE} 2>/dev/null | tr -d /)"
certificate=$(awk '/BEGIN/ { n++ } n == 1 && !/---/' "$root/swarm/certificates/swarm-node.crt" 2>/dev/null | tr -d '\n')
tell certificate "$certificate"
# Only members of a swarm have one.
[ -n "$certificate" ] || case $(DOCKER_HOST=unix:///var/run/docker.sock timeout 10 docker info -f '{{.Swarm.LocalNodeState}}' 2>/dev/null) in
  inactive|pending) ;;
  *) skip certificate no-result no certificate was found below "$root" ;;
esac
`;

/**
 * Collects a server's host conditions. Read-only. Prints one line, which `parseHostConditions` parses. Runs as root, or with
 * fewer checks as another user.
 */
export const hostConditionsScript = (): string => String.raw`export LC_ALL=C
renice -n 19 -p $$ >/dev/null 2>&1
${diskFunctions()}
# CHECKS REASON [DETAIL]
skip() { printf 'unknown %s\t' "$*"; }
# CHECKS TOOL
needs() { command -v "$2" >/dev/null || { skip "$1" missing-tool "$2"; return 1; }; }
for tool in awk sed grep tr cut sort; do needs ${HOST_CHECKS.join(',')} $tool || { echo; exit 0; }; done
${FIND_EXISTING_ROOT}${UPDATES}${RESTART}${PENDING_UPDATES}${HEALTH}tell now "$(date +%s)"
echo
`;

/**
 * The disk facts of `hostConditionsScript`, between two runs of it. Ends with the fact `complete yes`.
 * @param imagesAt the directory of Docker's images, if they are on a separate disk
 */
export const diskCheckScript = (imagesAt: string | undefined): string => `export LC_ALL=C
${diskFunctions()}
${FIND_EXISTING_ROOT}tell_disk "$root"
tell_ext4_errors
${imagesAt === undefined ? '' : `tell_disk ${shellQuote(imagesAt)} ${shellQuote(imagesAt)}`}
tell complete yes
echo
`;
