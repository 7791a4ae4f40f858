import { LABEL } from '../../../model/swarm/labels.ts';
import { LOG_FLAGS, LOG_ROTATION } from '../../../model/swarm/log-rotation.ts';
import { INSTALL_MARKER } from '../ssh/ssh-args.ts';
import { FIND_PACKAGE, UNVERIFIED_ENGINE_VOLUME } from './check-script.ts';
import { RECORD_STANDALONE, START_STANDALONE } from './standalone-containers.ts';
import { FIND_DATA_ROOT } from './switch-scripts.ts';

/**
 * Adds Docker's apt repository, as described at docs.docker.com/engine/install. apt downloads the key, because the host
 * may not have curl.
 */
const REPOSITORY = `
if [ -z "$version" ]; then
  . /etc/os-release
  case $ID in debian|ubuntu) ;; *) no "its apt sources have no Docker $want, and skep adds Docker's repository only on Debian and Ubuntu, not on $ID: see docs.docker.com/engine/install" ;; esac
  docker=https://download.docker.com/linux/$ID key=/etc/apt/keyrings/docker.asc list=/etc/apt/sources.list.d/docker.list
  # With a second source for the same address and another key, apt reads no source at all. One that is switched off does not count.
  if ! apt-cache policy | grep -qF "$docker"; then
    # These names may be in use for a mirror. Its files stay as they are.
    if [ -e $list ] || [ -e $key ]; then key=/etc/apt/keyrings/skep-docker.asc list=/etc/apt/sources.list.d/skep-docker.list; fi
    mkdir -p /etc/apt/keyrings
    [ -e /etc/ssl/certs/ca-certificates.crt ] || apt install ca-certificates
    try /usr/lib/apt/apt-helper download-file "$docker/gpg" $key || no "cannot download $docker/gpg: $(said)"
    chmod a+r $key
    echo "deb [arch=$(dpkg --print-architecture) signed-by=$key] $docker $VERSION_CODENAME stable" >$list
    # A source that fails would stay in the way of every later apt-get update there.
    apt update || { rm -f $list $key; no "cannot read the repository $docker: $(said)"; }
  fi
  package=docker-ce
  version=$(offers docker-ce | wanted)
  [ -n "$version" ] ||
    no "Docker $want is not available for $ID $VERSION_CODENAME; available: $(offers docker-ce | head -n 3 | paste -sd ' ')"
fi
`;

/**
 * Compatibility settings. They let Docker 28 and newer join swarms with older managers (whose renewed certificates lack
 * ALPN), and keep serving clients that Docker 29 would reject as too old, such as Traefik before 3.6.1. The drop-in is
 * written only once, so an operator's edits persist, and drop-ins that sort later override it.
 */
export const COMPAT_DROP_IN = `
bridges=/etc/systemd/system/docker.service.d/10-skep.conf
if [ "$(echo "$version" | sed 's/^[0-9]*://; s/[.].*//')" -ge 28 ] && [ ! -e $bridges ]; then
  mkdir -p /etc/systemd/system/docker.service.d
  echo '[Service]' >$bridges
  echo Environment=GRPC_ENFORCE_ALPN_ENABLED=false >>$bridges
  # A future engine may refuse this old version, and then it would not start.
  ! DOCKER_MIN_API_VERSION=1.24 dockerd --validate >/dev/null 2>&1 || echo Environment=DOCKER_MIN_API_VERSION=1.24 >>$bridges
  systemctl daemon-reload
fi
`;

/**
 * Starts a test container, because an engine can respond and still fail to start containers. The container uses the
 * host's own files, so it needs no registry.
 */
export const CANARY = `
canary() {
  binds=
  for each in /usr /bin /lib /lib64; do [ ! -e $each ] || binds="$binds --volume=$each:$each:ro"; done
  tar -cT /dev/null | docker import - skep-canary >/dev/null &&
    # Its log driver may need a service of the swarm.
    timeout 60 docker run --rm --network=none --log-driver=none $binds skep-canary /bin/true
}
trouble=$(canary 2>&1)
ended=$?
docker image rm -f skep-canary >/dev/null 2>&1
[ $ended != 124 ] || no "its engine is running, but a test container did not finish within 60 s; the server may be overloaded"
[ $ended = 0 ] ||
  no "its engine is running, but cannot start a container: $(echo "$trouble" | grep -Ev "^$|^See |^Run '" | tail -n 1 | sed 's/^docker: //')"
docker volume rm ${UNVERIFIED_ENGINE_VOLUME} >/dev/null 2>&1
`;

/**
 * A hook that apt runs once it has its locks and all packages, just before it changes the first one. The engine
 * therefore keeps running while apt waits, and is never stopped if apt fails earlier.
 */
const STOP = `
cat >$at/stop <<'STOP'
! systemctl is-active --quiet docker.service || docker volume create --label ${LABEL.data}=discard ${UNVERIFIED_ENGINE_VOLUME} >/dev/null 2>&1
${RECORD_STANDALONE}
systemctl stop docker.socket docker.service
exit 0
STOP
`;

/**
 * Keeps the engine stopped during the upgrade. Some packages start it, and some fail if it does not start. With this
 * systemd condition, a start succeeds as a no-op. Masking would not work for a unit in /etc.
 */
const INHIBIT_START = `
off=/run/skep-engine/off
drop_ins='/run/systemd/system/docker.service.d /run/systemd/system/docker.socket.d'
keep_off() {
  touch $off
  for each in $drop_ins; do mkdir -p $each && printf '[Unit]\\nConditionPathExists=!%s\\n' $off >$each/skep-upgrade.conf; done
  systemctl daemon-reload
}
let_on() {
  rm -f $off
  for each in $drop_ins; do rm -f $each/skep-upgrade.conf; rmdir $each 2>/dev/null; done
  systemctl daemon-reload
}
`;

const INSTALL_PACKAGES = `
plan
mark() { docker volume create --label ${LABEL.data}=discard ${UNVERIFIED_ENGINE_VOLUME} >/dev/null 2>&1; }
# Each attempt costs a drain at least, so the pauses grow: 1, 2, 4 … 64 minutes.
later() {
  echo >>$at/failures
  times=$(sed 7q $at/failures | wc -l)
  no "later $(($(date +%s) + 30 * (1 << times))) $1"
}
${INHIBIT_START}
# The client comes first, since it says which containers run.
command -v docker >/dev/null || [ "$others" != docker-cli ] || apt install docker-cli || later "apt could not install docker-cli: $(said)"
before=$(installed $package)
# Trouble with other packages is no reason to stop an engine.
if [ "$before" != "$version" ] || [ -n "$(dpkg --audit $package $others)" ]; then
  ${STOP}
  trap 'let_on; systemctl start docker.service; ${START_STANDALONE}' EXIT
  keep_off
  # An interrupted installation may have left half-installed packages. If this fails, the packages below may repair them.
  [ -z "$before" ] || [ -z "$(dpkg --audit $package $others)" ] || sh $at/stop
  [ -z "$(dpkg --audit; ls /var/lib/dpkg/updates)" ] || try dpkg --configure -a
  get || later "apt could not fetch $wanted: $(said) (for details, run on the host: apt-get update)"
  rm -f $fetched
  install() { apt install --allow-change-held-packages -o "DPkg::Pre-Invoke::=sh $at/stop" $wanted; }
  install || { [ -n "$(dpkg --audit)" ] && { try dpkg --configure -a; install; }; } ||
    later "apt could not install $wanted: $(said) (for details, run on the host: apt-get -f install)"
  rm -f $at/failures
  # An old containerd that still runs cannot talk to newer shims: its engine answers, and starts no container. Running containers go on.
  case " $others " in *" containerd.io "*) systemctl restart containerd.service ;; *) systemctl try-restart containerd.service ;; esac
  # An unattended upgrade of these packages would stop the engine, and might not start it again.
  [ -z "$hold" ] || apt-mark hold $package $others >/dev/null
  trap - EXIT
fi
let_on
[ -n "$before" ] || systemctl enable --quiet docker.service
${COMPAT_DROP_IN}
since=$(date +%s)
# After a first failure, its systemd unit may start it again.
systemctl reset-failed docker.service 2>/dev/null
systemctl start docker.service || { sleep 10; systemctl is-active --quiet docker.service; } || {
  systemctl stop docker.socket; rm -f /var/run/docker.sock # so that no client waits for an answer there
  why=$(journalctl _SYSTEMD_UNIT=docker.service --since "@$since" -o cat | grep -Ev '^$|level=(info|debug|warning)' | tail -n 1)
  [ -n "$why" ] || why=$(tail -n 1 $at/log)
  no "its engine failed to start: $(echo "$why" | sed -E 's/^time=.* msg="(.*)"$/\\1/') (for details, run on the host: journalctl -u docker.service)"
}
mark
${CANARY}rm -f ${INSTALL_MARKER}
${START_STANDALONE}
`;

/**
 * Checks for a host that is new to the cluster. skep must not start a Docker that an operator disabled or left
 * containers in.
 */
const NEW_HOST_CHECKS = `
if [ ! -e ${INSTALL_MARKER} ] && [ -n "$(installed "$package")" ] && ! systemctl is-active --quiet docker.service; then
  case $(systemctl is-enabled docker.service 2>/dev/null) in disabled|masked) no "its Docker service is disabled; run on the host: systemctl enable --now docker" ;; esac
  ${FIND_DATA_ROOT}  [ -z "$(ls "$root/containers" 2>/dev/null)" ] || no "its Docker is stopped, but has containers; to check whether they are needed, run on the host: systemctl start docker"
fi
touch ${INSTALL_MARKER}
`;

/** For the first Docker of a host. An engine does not start if both the file and a flag in its unit configure logs. */
const ROTATE_LOGS = `
config=/etc/docker/daemon.json
if ! has "$package" && [ ! -e $config ] && [ ! -L $config ] &&
  ! grep -Eqrs -e '${LOG_FLAGS.join('|')}' /etc/systemd/system/docker.service* /etc/default/docker; then
  { mkdir -p /etc/docker && echo '${JSON.stringify({ 'log-opts': LOG_ROTATION })}' >$config.new && mv $config.new $config; } ||
    no "cannot write $config"
fi
`;

/** How the last line starts if the unit has recorded no result. It may still be running if systemd did not respond. */
export const NO_INSTALL_RESULT = 'the installation exited without a message';

/**
 * Installs or upgrades an engine, and starts a test container. The work runs in a systemd unit, which survives the exit
 * of ssh or skep, and the script waits for that unit. If the unit is already running, the script only waits. The last
 * line is `done` or the reason for the failure. A `later TIME` prefix gives the earliest retry time, in seconds since
 * the epoch.
 * @param isHeld false if no spec declares the version, so that the host's owner upgrades the packages
 */
export const installScript = (desiredVersion: string, isNew: boolean, isHeld = true): string => `set -u
at=/run/skep-engine
runs() { case $(systemctl show -p ActiveState --value skep-engine.service) in active|activating|deactivating) true ;; *) false ;; esac; }
if ! runs; then
  mkdir -p $at && rm -f $at/end
  cat >$at/run <<'SKEP'
want=${desiredVersion} patience=300 hold=${isHeld ? 'yes' : ''}
exec >$at/log 2>&1
no() { echo "$1" >$at/end; exit 1; }
${FIND_PACKAGE}${isNew ? NEW_HOST_CHECKS : ''}${REPOSITORY}${ROTATE_LOGS}${INSTALL_PACKAGES}
echo done >$at/end
SKEP
  systemd-run --quiet --collect --no-block --unit=skep-engine --property=Type=oneshot --setenv=at=$at sh $at/run || exit 1
  sleep 0.2
fi
while runs; do sleep 0.3; done
cat $at/end 2>/dev/null || echo "${NO_INSTALL_RESULT}: see $at/log on the host"
`;
