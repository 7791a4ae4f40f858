# The image for instances of `skep cloudformation`: systemd, Docker's engine, and what user data often asks for. skep builds it once, from this
# file alone. To a base with an engine nothing is added.
ARG BASE=debian:trixie-slim
FROM ${BASE}
RUN command -v dockerd >/dev/null \
  || { apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      awscli ca-certificates curl dbus docker-cli docker.io e2fsprogs gnupg hostname iproute2 iptables iputils-ping jq procps python3 sudo systemd systemd-sysv xfsprogs \
      amazon-ecr-credential-helper git openssh-server \
    && rm -rf /var/lib/apt/lists/* \
    # boot.sh starts sshd on instances that have a key pair.
    && systemctl disable ssh \
    # Where Docker's own packages have it, and units of user data look for it.
    && ln -s /usr/sbin/dockerd /usr/bin/dockerd; }
# Masked is what would touch the kernel of the machine, or has nothing to do in a container. The two files say that nothing was updated since.
RUN systemctl mask apt-daily.timer apt-daily-upgrade.timer console-getty.service dev-hugepages.mount dev-mqueue.mount dpkg-db-backup.timer \
    getty.target run-lock.mount sys-fs-fuse-connections.mount systemd-journal-flush.service systemd-logind.service \
    systemd-modules-load.service systemd-remount-fs.service systemd-sysctl.service systemd-tmpfiles-clean.timer systemd-udevd.service \
    systemd-update-utmp.service systemd-user-sessions.service tmp.mount \
  && touch /etc/.updated /var/.updated
STOPSIGNAL SIGRTMIN+3
CMD ["/sbin/init"]
