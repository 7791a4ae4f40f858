#!/usr/bin/env bash
# Virtual machines with their own kernels, for what containers cannot test: IPVS (virtual IPs and the routing mesh), IPsec, cgroup v2,
# firewalls and real reboots. The guests run Debian 13 with systemd, sshd and Docker 26.1, under KVM, or else QEMU's software emulation.
#
# Usage: vm-lab.sh up [N]             Start vm1 to vmN (default 3, at most 9) at 10.77.0.11 and up, and wait until they have booted
#        vm-lab.sh docker VERSION     Replace each guest's Docker and its data with 28, 29 or none, and offer both as docker-ce
#        vm-lab.sh swarm              Create a swarm with sample services: see vm-lab-swarm.sh
#        vm-lab.sh down               Stop the guests, and delete their disks and their network
#        vm-lab.sh exec COMMAND...    Run a command on the guests' network, with an `ssh` on the PATH that logs in as root:
#                                     vm-lab.sh exec skep doctor root@10.77.0.11
#        vm-lab.sh ssh vmN [COMMAND]  Log in
#        vm-lab.sh ssh-config         Print the SSH configuration. Its addresses are reachable only under `exec`
#        vm-lab.sh install vmN PKG... Install Debian 13 packages that the image lacks
#        vm-lab.sh off|on vmN         Cut the power; power on and wait for the boot
#        vm-lab.sh freeze|thaw vmN    Pause or resume the guest's CPU
#        vm-lab.sh save|restore NAME  Snapshot all disks, or restore a snapshot. Both power-cycle the guests
#        vm-lab.sh dir vmN            Print the guest's directory, which `down` deletes
#        vm-lab.sh accelerator        Print kvm, or tcg for software emulation
#        vm-lab.sh image              Only build the disk image and unpack the emulator
#
#   SKEP_TEST_CACHE     Cache for the image and the emulator. Default: ~/.cache/skep-test
#   VM_LAB              Name of the lab's network namespace. Default: vmlab
#   VM_LAB_DIR          Disks and console logs (vmN/console). Default: $TMPDIR/$VM_LAB
#   VM_MEMORY, VM_CPUS  Per guest. Default: 1536 (MB) and 1
#   VM_BOOT_TIMEOUT     In seconds. Default: 480
#
# Requires root on Debian 12, and test/env/setup. The guests share a bridge in a separate network namespace, with no route out. There, vmN is attached to
# tapN: `vm-lab.sh exec ip link set tap2 mtu 1400`.
#
# Each guest has a 6 GB disk, 256 MB of swap, nftables, ufw and firewalld (all disabled), ipvsadm, conntrack, tcpdump and curl. Its local
# apt repository has Docker 28.5 (`apt-get install docker.io docker-cli`) and a newer kernel (`apt-get install $(cat /srv/packages/newer-kernel)`).
#
# A boot takes about a minute of CPU time. With less than a third of a core per guest, Raft loses its leader and gossip drops nodes.
set -euo pipefail
shopt -s inherit_errexit

cache=${SKEP_TEST_CACHE:-${HOME:-/root}/.cache/skep-test}
lab=${VM_LAB:-vmlab}
dir=${VM_LAB_DIR:-${TMPDIR:-/tmp}/$lab}
subnet=10.77.0
image=$cache/vm-lab-1 # Increment when build_image changes.
emulator=$cache/vm-lab-qemu-1
tools=$cache/vm-lab-tools-1

usage() { sed -n '2,/^set/{/^#/p}' "${BASH_SOURCE[0]}" >&2; exit 2; }
fail() { echo "vm-lab: $*" >&2; exit 1; }
in_lab() { ip netns exec "$lab" "$@"; }
list_guests() { local path; for path in "$dir"/vm[1-9]; do [ ! -d "$path" ] || echo "${path##*/}"; done; }
require_guest() { [[ ${1-} = vm[1-9] && -d $dir/$1 ]] || fail "no guest ${1-} in $dir"; }
# Fails if the PID has been reused by another process.
pid_of() {
  local pid
  pid=$(cat "$dir/$1/pid" 2>/dev/null) && grep -qaF "$dir/$1/pid" "/proc/$pid/cmdline" 2>/dev/null && echo "$pid"
}
tool() { LD_LIBRARY_PATH=$tools/usr/lib/x86_64-linux-gnu:$tools/lib/x86_64-linux-gnu "$tools/usr/bin/$1" "${@:2}"; }
send_to_monitor() { echo "$2" | tool socat -t 0.3 - "UNIX-CONNECT:$dir/$1/monitor" >/dev/null; }
# A paravirtualized KVM (PVM) offers /dev/kvm without the processor's extensions, and the guests do not boot on it.
accelerator() { if [ -c /dev/kvm ] && [ -w /dev/kvm ] && grep -qwE 'vmx|svm' /proc/cpuinfo; then echo kvm; else echo tcg; fi; }
guest_ssh() { in_lab ssh -F "$dir/ssh_config" "$@"; }

# shellcheck disable=SC2016 # apt expands $(REPO_URI)
debian_mirror() { apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | grep '/debian/\?$' | sed -n 1p; }

# WORK_DIR SUITE PROGRAM ARGUMENT...: runs apt-get or apt-cache with separate package lists.
isolated_apt() {
  local state=$1/apt-$2 suite=$2 program=$3 options
  shift 3
  options=(-qq -o Dir::State="$state" -o Dir::State::status="$state/status" -o Dir::Cache="$state"
    -o Dir::Etc::sourcelist="$state/sources.list" -o Dir::Etc::sourceparts=- -o Acquire::Languages=none -o APT::Sandbox::User=root)
  if [ ! -d "$state" ]; then
    mkdir -p "$state"/{lists,archives}/partial
    : >"$state/status"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $(debian_mirror) $suite main" >"$state/sources.list"
    apt-get "${options[@]}" update
  fi
  "$program" "${options[@]}" "$@"
}

# WORK_DIR: recompresses the packages in the current directory, because xz takes minutes under emulation.
recompress_packages() {
  local deb
  for deb in *.deb; do
    dpkg-deb -R "$deb" "$1/deb"
    dpkg-deb -Zzstd -z1 -b "$1/deb" "$deb" >/dev/null
    rm -r "${1:?}/deb"
  done
}

build_image() { # WORK_DIR
  local work=${1:?} root=$1/root kernels n
  # Guests boot the older of the suite's two newest kernels. The newer one is in their apt repository.
  mapfile -t kernels < <(isolated_apt "$work" trixie apt-cache pkgnames linux-image-6 | grep -- '-cloud-amd64$' | sort -V | tail -n 2)
  mmdebstrap --quiet --variant=apt \
    --include=systemd-sysv,udev,dbus,kmod,openssh-server,sudo,procps,iproute2,iputils-ping,curl,ca-certificates,e2fsprogs,linux-base \
    --include=docker.io,docker-cli,apparmor,iptables,nftables,ufw,firewalld,ipvsadm,conntrack,tcpdump,ethtool,tiny-initramfs,busybox-static \
    --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
    trixie "$root" "$(debian_mirror)"

  mkdir -p "$root/srv/packages"
  (
    cd "$root/srv/packages"
    isolated_apt "$work" trixie apt-get download "${kernels[@]}"
    isolated_apt "$work" forky apt-get download docker.io docker-cli tini-static tini
    recompress_packages "$work"
    dpkg-scanpackages --multiversion . >Packages 2>/dev/null
  )
  rm -f "$root"/etc/apt/sources.list.d/* "$root"/etc/apt/apt.conf.d/99mmdebstrap "$root"/etc/kernel/post*.d/tiny-initramfs
  echo 'deb [trusted=yes] file:/srv/packages ./' >"$root/etc/apt/sources.list"
  chroot "$root" sh -c "apt-get -qq update && dpkg -i /srv/packages/${kernels[0]}_*.deb" >/dev/null
  echo "${kernels[-1]}" >"$root/srv/packages/newer-kernel"

  printf '/dev/nvme0n1 / ext4 defaults 0 0\n/dev/vda none swap sw 0 0\n' >"$root/etc/fstab"
  rm -f "$root"/etc/{hostname,resolv.conf} "$root"/etc/ssh/ssh_host_* "$root/var/lib/dbus/machine-id"
  : >"$root/etc/machine-id"
  # No DNS server runs at this address. Without an entry, Docker would query public servers.
  echo "nameserver $subnet.1" >"$root/etc/resolv.conf"
  echo '127.0.0.1 localhost' >"$root/etc/hosts"
  for n in {1..9}; do
    echo "$subnet.1$n vm$n" >>"$root/etc/hosts"
    printf '%s\n' '[Match]' "MACAddress=52:54:00:77:00:0$n" '[Network]' "Address=$subnet.1$n/24" "Gateway=$subnet.1" \
      LinkLocalAddressing=no IPv6AcceptRA=no >"$root/etc/systemd/network/vm$n.network"
  done
  mkdir -p "$root"/etc/systemd/system/ssh.service.d "$root/root/.ssh"
  printf '%s\n' '[Service]' ExecStartPre= \
    "ExecStartPre=/bin/sh -c '[ -e /etc/ssh/ssh_host_ed25519_key ] || ssh-keygen -q -t ed25519 -N \"\" -f /etc/ssh/ssh_host_ed25519_key'" \
    >"$root/etc/systemd/system/ssh.service.d/key.conf"
  printf '%s\n' 'HostKey /etc/ssh/ssh_host_ed25519_key' 'UsePAM no' >"$root/etc/ssh/sshd_config.d/lab.conf"
  ssh-keygen -q -t ed25519 -N '' -C vm-lab -f "$work/key"
  cp "$work/key.pub" "$root/root/.ssh/authorized_keys"
  {
    systemctl --root="$root" enable systemd-networkd.service
    systemctl --root="$root" disable firewalld.service ipvsadm.service
    # These units are slow under emulation or need the internet. Docker loads its own AppArmor profile.
    systemctl --root="$root" mask apparmor.service apt-daily{,-upgrade}.timer {e2scrub_all,fstrim,dpkg-db-backup}.timer e2scrub_reap.service \
      sshd-keygen.service systemd-networkd-wait-online.service {serial-getty@ttyS0,getty@tty1,getty-static,ldconfig}.service
  } 2>/dev/null
  # Go programs sleep for microseconds, and timers are expensive under emulation. This cuts `docker -v` from 2 s of CPU time to 0.3 s.
  mkdir -p "$root/etc/systemd/system.conf.d"
  printf '[Manager]\nTimerSlackNSec=20ms\n' >"$root/etc/systemd/system.conf.d/lab.conf"
  touch "$root"/{etc,var}/.updated
  mke2fs -q -t ext4 -O ^metadata_csum_seed,^orphan_file -E lazy_itable_init=0 -d "$root" "$work/root.raw" 6G
  truncate -s 256M "$work/swap.raw"
  chmod 600 "$work/swap.raw"
  mkswap -q "$work/swap.raw"
  rm -rf "${work:?}/root" "${work:?}"/apt-*
}

# Debian 12's QEMU 7.2 corrupts the CPU flags after cmpxchg16b, which makes kernel 6.12 panic. This unpacks Debian 13's QEMU and libc.
unpack_emulator() { # WORK_DIR
  local work=${1:?} deb
  isolated_apt "$work" trixie apt-get -y --download-only --no-install-recommends install qemu-system-x86 >/dev/null
  for deb in "$work"/apt-trixie/archives/*.deb; do dpkg-deb -x "$deb" "$work"; done
  rm -rf "${work:?}"/apt-* "${work:?}"/usr/share/{doc,man,locale}
}

# Unpacks the programs that `tool` runs, with their libraries other than libc. Nothing is installed on this machine.
unpack_tools() { # WORK_DIR
  local work=${1:?} deb
  isolated_apt "$work" bookworm apt-get check
  isolated_apt "$work" bookworm apt-get -y --download-only --no-install-recommends install qemu-utils grub-pc-bin grub-common socat >/dev/null
  for deb in "$work"/apt-bookworm/archives/*.deb; do [[ ${deb##*/} = libc6_* ]] || dpkg-deb -x "$deb" "$work"; done
  rm -rf "${work:?}"/apt-* "${work:?}"/usr/share/{doc,man,locale}
}

ensure_cached() { # DIR BUILD_FUNCTION
  mkdir -p "$cache"
  (
    flock 9
    [ ! -d "$1" ] || exit 0
    echo "vm-lab: building $1" >&2
    rm -rf "${1:?}.new"
    mkdir "$1.new"
    "$2" "$1.new" >&2
    mv "$1.new" "$1"
  ) 9>"$1.lock"
}

ensure_image() {
  ensure_cached "$tools" unpack_tools
  ensure_cached "$emulator" unpack_emulator
  ensure_cached "$image" build_image
}

create_network() {
  local n
  mkdir -p "$dir/bin"
  if ! in_lab true 2>/dev/null; then
    ip netns add "$lab"
    ip -n "$lab" link set lo up
    ip -n "$lab" link add br0 type bridge
    ip -n "$lab" addr add "$subnet.1/24" dev br0
    ip -n "$lab" link set br0 up
    in_lab sysctl -qw net.ipv4.ip_forward=0
    # With br_netfilter, the bridge fragments packets that exceed a port's MTU. A switch drops them.
    in_lab sysctl -qew net.bridge.bridge-nf-call-iptables=0
  fi
  {
    for n in {1..9}; do printf 'Host vm%s\n  HostName %s\n' "$n" "$subnet.1$n"; done
    printf '%s\n' 'Host *' '  User root' "  IdentityFile $image/key" '  IdentitiesOnly yes' "  UserKnownHostsFile $dir/known_hosts" \
      '  StrictHostKeyChecking accept-new' '  KexAlgorithms curve25519-sha256' '  LogLevel ERROR'
    # Ends a session whose guest has rebooted without closing it.
    printf '%s\n' '  ServerAliveInterval 30' '  ServerAliveCountMax 20'
  } >"$dir/ssh_config"
  printf '#!/bin/sh\nexec %s -F %s "$@"\n' "$(PATH=/usr/bin:/bin command -v ssh)" "$dir/ssh_config" >"$dir/bin/ssh"
  chmod 755 "$dir/bin/ssh"
}

create_guest() { # NAME
  local home=$dir/$1 disk
  mkdir "$home"
  for disk in root swap; do tool qemu-img create -q -f qcow2 -F raw -b "$image/$disk.raw" "$home/$disk.qcow2"; done
  # QEMU loads GRUB, which boots /vmlinuz from the guest's disk. Debian links that to the newest kernel, which has NVMe and ext4 built in.
  printf '%s\n' "linux (hd0)/vmlinuz root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet net.ifnames=0 systemd.hostname=$1 mitigations=off nokaslr \
tsc=reliable no_timer_check nowatchdog cryptomgr.notests init_on_alloc=0 audit=0 systemd.ssh_auto=no" boot >"$home/grub.cfg"
  tool grub-mkimage -d "$tools/usr/lib/grub/i386-pc" -O i386-pc -p '(hd0)/' -c "$home/grub.cfg" -o "$home/core.img" biosdisk ext2 linux boot
  cat "$tools/usr/lib/grub/i386-pc/lnxboot.img" "$home/core.img" >"$home/grub"
}

power_on() { # NAME
  local name=$1 home=$dir/$1 n=${1#vm} lib=$emulator/usr/lib/x86_64-linux-gnu
  local processor=(-accel 'tcg,tb-size=512' -cpu 'Westmere,+rdrand')
  [ "$(accelerator)" = tcg ] || processor=(-accel kvm -cpu host)
  ! pid_of "$name" >/dev/null || return 0
  if ! ip -n "$lab" link show "tap$n" >/dev/null 2>&1; then
    ip -n "$lab" tuntap add "tap$n" mode tap
    ip -n "$lab" link set "tap$n" master br0 up
  fi
  QEMU_MODULE_DIR=$lib/qemu in_lab "$lib/ld-linux-x86-64.so.2" --library-path "$lib" "$emulator/usr/bin/qemu-system-x86_64" \
    -L "$emulator/usr/share/qemu" -L "$emulator/usr/share/seabios" -name "$name" -nodefaults -display none \
    -machine q35,smm=off,sata=off "${processor[@]}" -smp "${VM_CPUS:-1}" -m "${VM_MEMORY:-1536}" -kernel "$home/grub" \
    -drive "file=$home/root.qcow2,if=none,id=root,cache=unsafe,discard=unmap" -device nvme,drive=root,serial=root,bootindex=1 \
    -drive "file=$home/swap.qcow2,if=virtio,cache=unsafe" -device virtio-rng-pci \
    -netdev "tap,id=net,ifname=tap$n,script=no,downscript=no" -device "virtio-net-pci,netdev=net,mac=52:54:00:77:00:0$n,romfile=" \
    -serial "file:$home/console" -monitor "unix:$home/monitor,server,nowait" -pidfile "$home/pid" -daemonize 2>"$home/log" ||
    fail "$(cat "$home/log")"
}

wait_for_boot() { # NAME...: returns when Docker has started on each guest.
  local name deadline=$((SECONDS + ${VM_BOOT_TIMEOUT:-480}))
  for name in "$@"; do
    until guest_ssh -o ConnectTimeout=30 "$name" 'systemctl is-system-running --wait >/dev/null; true' 2>/dev/null </dev/null; do
      if ! pid_of "$name" >/dev/null || [ $SECONDS -ge $deadline ]; then fail "$name did not boot: see $dir/$name/console"; fi
      sleep 1
    done
  done
}

power_off() { # NAME
  local pid
  pid=$(pid_of "$1") || return 0
  kill "$pid"
  timeout 20 tail --pid="$pid" -s 0.1 -f /dev/null || kill -9 "$pid"
}

# NAME PACKAGE...: the guests cannot reach a mirror, so this downloads what the guest lacks and copies it in.
install_packages() (
  name=$1
  shift
  work=$(mktemp -d)
  trap 'rm -rf "${work:?}"' EXIT
  isolated_apt "$work" trixie apt-get check
  guest_ssh "$name" cat /var/lib/dpkg/status >"$work/apt-trixie/status" </dev/null
  isolated_apt "$work" trixie apt-get -y --download-only --no-install-recommends install "$@" >/dev/null
  cd "$work/apt-trixie/archives"
  compgen -G '*.deb' >/dev/null || exit 0
  recompress_packages "$work"
  # shellcheck disable=SC2016 # expanded in the guest
  tar -c ./*.deb | guest_ssh "$name" 'debs=$(mktemp -d) && tar -x -C "$debs" && DEBIAN_FRONTEND=noninteractive dpkg -i "$debs"/*.deb && rm -r "$debs"'
)

serve_packages() {
  local packages
  ! pid_of packages >/dev/null || return 0
  packages=$("$(dirname "${BASH_SOURCE[0]}")/vm-packages.sh")
  mkdir -p "$dir/packages"
  # The realm is unused. It lets pid_of recognize the process.
  nohup ip netns exec "$lab" busybox httpd -f -p "$subnet.1:8000" -h "$packages" -r "$dir/packages/pid" &>"$dir/packages/log" </dev/null &
  echo $! >"$dir/packages/pid"
}

replace_docker() { # NAME VERSION
  guest_ssh "$1" sh -es "$2" "http://$subnet.1:8000/" <<'SCRIPT'
{
  export DEBIAN_FRONTEND=noninteractive
  systemctl stop docker.socket docker containerd
  dpkg --purge docker.io docker-cli containerd runc
  rm -rf /var/lib/docker /var/lib/containerd /etc/docker /run/docker.sock
  systemctl daemon-reload
  nft flush ruleset
  ip link delete docker0 || true
  # Docker drops forwarded packets by default only if it has to enable forwarding itself.
  sysctl -w net.ipv4.ip_forward=0
  echo "deb [trusted=yes] $2 ./" >/etc/apt/sources.list
  [ "$1" != none ] || exit 0
  apt-get -qq update
  apt-get -qq -y install "docker-ce=5:$1.*" "docker-ce-cli=5:$1.*"
  systemctl enable --now docker
} </dev/null >&2
SCRIPT
}

command=${1-}
shift || true
mapfile -t guests < <(list_guests)
case $command in
  accelerator) accelerator ;;
  image) ensure_image; echo "$image" ;;
  up)
    [[ ${1:-3} = [1-9] ]] || usage
    ensure_image
    create_network
    mapfile -t guests < <(seq -f vm%g "${1:-3}")
    for name in "${guests[@]}"; do
      [ -d "$dir/$name" ] || create_guest "$name"
      power_on "$name"
    done
    wait_for_boot "${guests[@]}"
    ;;
  dir) require_guest "${1-}"; echo "$dir/$1" ;;
  docker)
    [[ ${1-} =~ ^(28|29|none)$ ]] || usage
    require_guest vm1
    serve_packages
    jobs=()
    for name in "${guests[@]}"; do
      replace_docker "$name" "$1" &
      jobs+=($!)
    done
    for job in "${jobs[@]}"; do wait "$job"; done
    ;;
  swarm) require_guest vm1; PATH=$dir/bin:$PATH in_lab "$(dirname "${BASH_SOURCE[0]}")/vm-lab-swarm.sh" "${guests[@]}" ;;
  down)
    for name in "${guests[@]}" packages; do power_off "$name"; rm -rf "${dir:?}/${name:?}"; done
    ip netns del "$lab" 2>/dev/null || true
    rm -rf "${dir:?}"/{bin,ssh_config,known_hosts}
    rmdir "$dir" 2>/dev/null || true
    ;;
  install) require_guest "${1-}"; [ $# -gt 1 ] || usage; install_packages "$@" ;;
  off) require_guest "${1-}"; power_off "$1" ;;
  on) require_guest "${1-}"; power_on "$1"; wait_for_boot "$1" ;;
  freeze) require_guest "${1-}"; send_to_monitor "$1" stop ;;
  thaw) require_guest "${1-}"; send_to_monitor "$1" cont ;;
  save | restore)
    [[ ${1-} =~ ^[a-z0-9-]+$ ]] || usage
    for name in "${guests[@]}"; do
      if [ "$command" = save ]; then guest_ssh "$name" sync </dev/null; else [ -e "$dir/$name/snapshot.$1" ] || fail "$name has no snapshot $1"; fi
    done
    for name in "${guests[@]}"; do power_off "$name"; done
    for name in "${guests[@]}"; do
      if [ "$command" = save ]; then cp "$dir/$name/root.qcow2" "$dir/$name/snapshot.$1"; else cp "$dir/$name/snapshot.$1" "$dir/$name/root.qcow2"; fi
      power_on "$name"
    done
    wait_for_boot "${guests[@]}"
    ;;
  ssh) require_guest "${1-}"; guest_ssh "$@" ;;
  ssh-config) cat "$dir/ssh_config" ;;
  exec) PATH=$dir/bin:$PATH exec ip netns exec "$lab" "$@" ;;
  *) usage ;;
esac
