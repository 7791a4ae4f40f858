# An instance image for user data that expects Amazon Linux 2023, with yum and its package names. It has never been built, because its base
# and packages are available only from Amazon. Build it, and pass it to every `up` to replace the template's images:
#   docker build --tag amazon-linux - <amazon-linux.Dockerfile
#   skep cloudformation up web.yaml --image amazon-linux
FROM public.ecr.aws/amazonlinux/amazonlinux:2023
RUN dnf install -y \
    awscli-2 ca-certificates docker e2fsprogs hostname iproute iptables-nft jq procps-ng python3 shadow-utils sudo systemd tar which xfsprogs \
  && dnf clean all \
  && systemctl enable docker
# Mask the units that would modify the host's kernel or are useless in a container.
RUN systemctl mask console-getty.service dev-hugepages.mount getty.target sys-fs-fuse-connections.mount systemd-journal-flush.service \
    systemd-logind.service systemd-modules-load.service systemd-remount-fs.service systemd-sysctl.service systemd-udevd.service \
    systemd-update-utmp.service systemd-user-sessions.service tmp.mount \
  && touch /etc/.updated /var/.updated
STOPSIGNAL SIGRTMIN+3
CMD ["/sbin/init"]
