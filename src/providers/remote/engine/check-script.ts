import { FIND_DATA_ROOT } from './switch-scripts.ts';

/**
 * A marker volume for an engine that has not started a container since its packages changed. skep allows no tasks on
 * the node while it exists.
 */
export const UNVERIFIED_ENGINE_VOLUME = 'skep-unproven';

/**
 * Root scripts that inspect a host's engine and the packages available for another version, using plain sh and apt. If
 * something blocks the change, they exit with `no REASON`, a one-line message that includes the remediation.
 */

/** Sets `package` and `version`. `version` is empty if only Docker's own repository may have it. */
export const FIND_PACKAGE = String.raw`
command -v apt-get >/dev/null ||
  no "it has no apt, and skep installs and upgrades Docker on Debian and Ubuntu only: install it manually, or omit spec.engine.version"
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 LC_ALL=C DOCKER_HOST=unix:///var/run/docker.sock
# Runs a command, and keeps what it says.
try() { words=$("$@" 2>&1); ended=$?; [ -z "$words" ] || echo "$words"; return $ended; }
# apt waits for the locks of dpkg, but gives up at once when another program reads its lists or fetches packages.
apt() {
  latest=$(($(date +%s) + patience))
  while ! try apt-get -qq -y -o APT::Get::Remove=false -o "DPkg::Lock::Timeout=$patience" -o Dpkg::Options::=--force-confold "$@"; do
    case $words in *"Could not get lock"*) ;; *) return 1 ;; esac
    [ "$(date +%s)" -lt $latest ] || return 1
    sleep 2
  done
}
# The last error of apt or dpkg. The cause is in the line after "error processing".
said() { echo "$words" | awk '/^dpkg: error/ { getline; s = $0 } /^(E: |W: Failed to fetch)/ && !/Sub-process|Unable to (acquire|lock)/ { s = $0 } END { sub(/^([EW]:)? */, "", s); print s }'; }
room() {
  free=$(df -Pk "$1" | awk 'NR == 2 { printf "%d", $4 / 1024 }')
  [ "$free" -ge "$2" ] || no "only $free MB are free in $1, and the new Docker packages need up to $2 MB; run on the host: apt-get clean, or docker system prune"
}
room /var/lib 2048
room /usr 1024

# For 5:28.5.2-1~debian.12~bookworm or 26.1.5+dfsg1-9, a document has only the numbers, and may leave out the last number.
wanted() { grep -E "^([0-9]+:)?$(echo "$want" | sed 's/\./\\./g')([^0-9]|$)" | head -n 1; }
offers() { apt-cache madison "$1" 2>/dev/null | awk '{ print $3 }'; }
# This includes half-installed packages.
has() { dpkg -l "$1" 2>/dev/null | grep -Eq '^.[iUFHWt]'; }
installed() { dpkg -s "$1" 2>/dev/null | grep -q '^Status: .* ok installed$' && dpkg -s "$1" | sed -n 's/^Version: //p'; }

package= daemon=$(command -v dockerd)
if has docker-ce; then package=docker-ce; elif has docker.io; then package=docker.io; fi
[ -z "$daemon" ] || dpkg -S "$(readlink -f "$daemon")" >/dev/null 2>&1 ||
  no "its $daemon was not installed by apt, so skep cannot upgrade it: drain the host and uninstall that Docker, and skep installs the packaged one"
if [ -z "$package" ]; then
  [ ! -e /snap/docker ] || no "its Docker is a snap, which can restart the engine at any time; to remove it with its containers and volumes, run on the host: snap remove --purge docker"
  ! has podman-docker || no "its docker command is provided by Podman; run on the host: apt-get remove podman-docker"
  for each in /run/user/*/docker.sock; do
    [ ! -S "$each" ] || no "a user runs rootless Docker ($each), which Swarm does not support; run as that user: dockerd-rootless-setuptool.sh uninstall"
  done
  other=$(cat /proc/[0-9]*/comm 2>/dev/null | grep -Em 1 '^(containerd-shim|conmon|crio|kubelet|lxc-start)')
  [ -z "$other" ] || no "containers are already running on the host ($other is one of their processes), and skep adds only unused hosts: stop them"
fi
candidates=$package
[ -n "$package" ] || candidates="docker-ce docker.io"
# An installed version counts, even if its source offers another version now.
version=$(installed "$package" | wanted)
seek() {
  for each in $candidates; do
    [ -n "$version" ] || version=$(offers "$each" | wanted)
    [ -z "$version" ] || { package=$each; return; }
  done
}
unread=
renew() {
  apt update >/dev/null
  unread=$(said) version=
  [ -z "$unread" ] || unread="; some apt sources could not be read: $unread"
  seek
}
lacks() { no "apt has no $package $want; available: $(offers "$package" | head -n 3 | paste -sd ' ')$unread"; }
seek
[ -n "$version" ] || renew
[ -n "$version" ] || [ -z "$package" ] || lacks

# Sets the packages that belong together, with their versions.
plan() {
  others= wanted="$package=$version"
  case $package in
    docker-ce) others="docker-ce-cli containerd.io" wanted="$wanted docker-ce-cli=$version containerd.io" ;;
    # From Debian 13 on, docker.io comes without its client.
    *) [ -z "$(offers docker-cli)" ] || others=docker-cli wanted="$wanted docker-cli" ;;
  esac
  gone=$(apt install --allow-change-held-packages -s -o APT::Get::Remove=true $wanted 2>/dev/null | sed -n 's/^Remv \([^ ]*\).*/\1/p' | paste -sd ' ')
  [ -z "$gone" ] || no "apt would remove $gone for Docker $want, and skep removes no packages: if nothing needs them, run on the host: apt-get remove $gone"
}
# Fetches these packages, once: they have 100 MB.
fetched=/run/skep-fetched
fetch() {
  [ "$(cat $fetched 2>/dev/null)" = "$wanted" ] ||
    { apt install --allow-change-held-packages --download-only $wanted && echo "$wanted" >$fetched; }
}
# Sources may have dropped the version that the lists of apt still have.
get() { fetch || { renew; [ -n "$version" ] || lacks; plan; fetch; }; }
`;

/**
 * Validates the current daemon configuration against the new engine, which would not start with options that were
 * removed. `dockerd --validate` exists since version 23. Skipped if the configuration is the package default.
 */
const VALIDATE_SETTINGS = `
pid=$(systemctl show -p MainPID --value docker.service 2>/dev/null)
case "$(cat /etc/docker/daemon.json 2>/dev/null)$(tr '\\0' ' ' <"/proc/$pid/cmdline" 2>/dev/null)" in
  /usr/*bin/dockerd" -H fd:// " | /usr/*bin/dockerd" -H fd:// --containerd=/run/containerd/containerd.sock ") pid=0 ;;
esac
major=$(echo "$version" | sed 's/^[0-9]*://; s/[.].*//')
if [ -r "/proc/$pid/cmdline" ] && [ "$pid" != 0 ] && [ -n "$version" ] && [ "$major" -ge 23 ]; then
  read_before=/run/skep-settings
  these="$version $(cat /etc/docker/daemon.json "/proc/$pid/cmdline" 2>/dev/null | cksum)"
  if [ "$(cat $read_before 2>/dev/null)" != "$these" ]; then
    work=$(mktemp -d /var/tmp/skep.XXXXXX)
    trap 'rm -rf "$work"' EXIT
    ([ -n "$work" ] && cd "$work" && apt-get -qq -o APT::Sandbox::User=root download "$package=$version" && dpkg-deb -x ./*.deb .) >/dev/null 2>&1
    new=$(find "$work" -name dockerd -type f)
    said=$([ -z "$new" ] || xargs -0 sh -c 'shift; "$0" --validate "$@" 2>&1; [ $? != 1 ] || echo refused' "$new" <"/proc/$pid/cmdline")
    case $said in *refused) no "Docker $want would not start with its settings ($(echo "$said" | sed '$d' | grep -v "^See '" | tail -n 1)): remove that setting from /etc/docker/daemon.json" ;; esac
    [ -z "$new" ] || echo "$these" >$read_before
  fi
fi
`;

/**
 * Prints `no REASON`, or `facts` followed by the fields for `parseFacts`. Changes only apt's package lists. Reports no
 * blocker while an upgrade is running. During the backoff after a failed installation, repeats that failure (see
 * `installScript`), unless an operator has fixed the packages.
 * @param since ignore failures before this time, in ms since the epoch
 */
export const checkScript = (desiredVersion: string, since: number): string => `want=${desiredVersion} patience=60
exec 3>&1 >/dev/null
no() { echo "no $1" >&3; exit 0; }
case $(systemctl show -p ActiveState --value skep-engine.service 2>/dev/null) in active|activating) echo facts >&3; exit 0 ;; esac
${FIND_PACKAGE}
if [ -n "$version" ] && [ "$(installed "$package")" != "$version" ]; then
  end=/run/skep-engine/end
  read -r kind next _ 2>/dev/null <$end
  [ "$kind" != later ] || [ "$(date +%s)" -ge "$next" ] || [ "$(stat -c %Y $end)" -lt ${Math.ceil(since / 1_000)} ] || { cat $end >&3; exit 0; }
  plan
  ${FIND_DATA_ROOT}  # What an upgrade of skep left half done, the next one finishes.
  if systemctl is-active --quiet docker.service && [ ! -e "$root/volumes/${UNVERIFIED_ENGINE_VOLUME}" ]; then
    # No node is drained while its packages are still on their way, or while apt could not install them.
    get || no "apt cannot install $wanted: $(said)"
    half=$(dpkg -l | awk '/^.[UFH]/ && $2 !~ /^(docker|containerd|runc)/ { print $2 }' | paste -sd ' ')
    [ -z "$half" ] || no "packages are half-installed ($half), so apt would fail; run on the host: dpkg --configure -a"
  fi
fi
${VALIDATE_SETTINGS}
info=$(timeout 10 docker info -f '{{.ServerVersion}} {{.Driver}} {{.LiveRestoreEnabled}}' 2>/dev/null || echo - - -)
! grep -qs '"live-restore" *: *true' /etc/docker/daemon.json || info="$(echo "$info" | cut -d ' ' -f 1,2) true"
secret=$(timeout 10 docker network ls -qf driver=overlay 2>/dev/null | xargs -r docker network inspect -f '{{.Name}} {{.Options}}' | sed -n 's/ .*encrypted.*//p' | paste -sd,)
echo "facts $(date +%s) $package:$version $info $secret" >&3
`;
