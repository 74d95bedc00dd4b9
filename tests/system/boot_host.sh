#!/bin/sh
# Boots systemd in new namespaces: boot_host.sh NAME DIRECTORY CGROUP [PATH...]
# The root is an overlay of this machine's, whose changes go to DIRECTORY. Each PATH is made readable
# for all users in it. The machine's own services, devices and kernel settings are out of reach.
set -eu
name=$1 directory=$2 cgroup=$3
if [ $$ != 1 ]; then
  echo $$ >"$cgroup/cgroup.procs"
  exec unshare --mount --pid --uts --ipc --cgroup --fork --kill-child sh "$0" "$@"
fi
shift 3
root=$directory/root
umask 022
mkdir -p "$root" "$directory/upper" "$directory/work"
mount -t overlay -o "lowerdir=/,upperdir=$directory/upper,workdir=$directory/work" overlay "$root"
cd "$root"

if [ ! -e .installed ]; then
  rm -rf etc/systemd/system/* usr/lib/systemd/system/*.wants
  find usr/lib/systemd/system-generators ! -type d ! -name systemd-fstab-generator -delete
  mkdir etc/systemd/system/sysinit.target.wants
  ln -s /lib/systemd/system/systemd-journald.service etc/systemd/system/sysinit.target.wants
  rm -f etc/machine-id etc/fstab etc/hosts etc/resolv.conf
  : >etc/machine-id
  cp "$directory/hosts" etc/hosts
  : >.installed
fi
for path; do
  mkdir -p "$root$path"
  mount --bind -o ro "$path" "$root$path"
  while path=$(dirname "$path") && [ "$path" != / ]; do chmod o+x "$root$path" 2>/dev/null || :; done
done

mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom; do
  : >"dev/$device"
  mount --bind "/dev/$device" "dev/$device"
done
echo "$name" >/proc/sys/kernel/hostname
rm -f etc/hostname

pivot_root . mnt
umount -l /mnt
mount --make-rshared /  # systemd does this itself on a real machine.
exec env -i container=test setpriv --bounding-set -sys_module,-sys_time,-sys_rawio,-syslog,-mknod \
  /lib/systemd/systemd --unit=multi-user.target --log-target=journal
