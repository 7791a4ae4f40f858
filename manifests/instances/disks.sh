#!/bin/sh
# Attaches an instance's disks before anything else runs.

# A privileged container sees the host's disks in /dev, and user data could format one by mistake.
if grep -q '^tmpfs /dev ' /proc/mounts; then find /dev -xdev -type b ! -name 'loop*' -delete; fi
while read -r name gib; do
  file=/opt/skep/disks/$name
  sh /opt/skep/disk.sh "$file" "$gib" "$name" && continue
  echo "/dev/sd$name is a plain file: it can be formatted, but not mounted"
  ln -s "$file" "/dev/sd$name"
  ln -s "$file" "/dev/xvd$name"
done </opt/skep/disks.txt
# Remount after a restart, because systemd would wait for udev to announce the devices. Volumes are attached a moment later.
for disk in $(grep -soE '^/dev/(sd|xvd)[b-z][a-z0-9]*' /etc/fstab); do
  timeout 20 sh -c "until [ -b $disk ]; do sleep 0.1; done" && mount "$disk"
done
