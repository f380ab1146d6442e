#!/usr/bin/env bash
# machine.sh NAME ADDRESS: a simulated VM for ProductionTests, started in its own network, mount, UTS and IPC namespaces. It boots systemd
# on a layer in memory over this machine's files, and boots it again after a reboot. $MACHINES is the folder that the machines share.
set -euo pipefail
name=$1 address=$2
layer=$MACHINES/$address.layer
root=$layer/root

# Runs as the first process of new PID, mount and cgroup namespaces. The kernel's settings are the host's, so they are read-only.
if [ $$ = 1 ]; then
  mount -t proc proc "$root/proc"
  mount --bind -o ro "$root/proc/sys" "$root/proc/sys"
  mount -t sysfs -o ro sysfs "$root/sys"
  mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
  mount -t tmpfs -o mode=755 tmpfs "$root/run"
  mount -t tmpfs -o mode=755 tmpfs "$root/dev"
  cp -a /dev/{null,zero,full,random,urandom,tty} "$root/dev/"
  mkdir "$root"/dev/{pts,shm}
  mount -t devpts -o newinstance,ptmxmode=666 devpts "$root/dev/pts"
  ln -s pts/ptmx "$root/dev/ptmx"
  mount --bind "$MACHINES/hosts" "$root/etc/hosts"
  cd "$root"
  mkdir -p .host
  pivot_root . .host
  umount --lazy /.host
  mount --make-rshared /
  exec setpriv --bounding-set -sys_boot,-sys_module,-sys_rawio,-sys_time \
    env -i container=konsul /lib/systemd/systemd --unit=multi-user.target
fi

hostname "$name"
mkdir -p "$layer"
mount -t tmpfs -o mode=755 tmpfs "$layer"
mkdir "$layer"/{upper,work,root}
mount -t overlay -o "lowerdir=/,upperdir=$layer/upper,workdir=$layer/work" overlay "$root"

# Of the host's units, only the journal and D-Bus start. Its configuration and data do not belong to this machine.
rm -rf "${root:?}"/etc/{fstab,hostname,konsul,machine-id,systemd/system,rc?.d} "$root"/lib/systemd/{system/*.target.wants,system-generators}
rm -rf "$root"/usr/local/bin/konsul* "$root"/var/lib/{private,prometheus/metrics2/*} "$root/var/log/journal"
mkdir -p "$root/etc/systemd/system/sysinit.target.wants"
ln -s /lib/systemd/system/{systemd-journald.service,dbus.socket} "$root/etc/systemd/system/sysinit.target.wants/"
ln -s /dev/null "$root/etc/systemd/system/systemd-journald-audit.socket"
systemd-id128 new >"$root/etc/machine-id"
printf '%s\n' 'passwd: files systemd' 'group: files systemd' 'hosts: files' >"$root/etc/nsswitch.conf"
install "$MACHINES/tools/sudo" "$root/usr/local/bin/sudo"

mkdir "$MACHINES/$address.cgroups"
mount -t cgroup2 cgroup2 "$MACHINES/$address.cgroups"
cgroup=$(mktemp -d "$MACHINES/$address.cgroups/konsul-machine-XXXXXX")
chmod 755 "$cgroup"
stop() {
  echo 1 >"$cgroup/cgroup.kill"
  until find "$cgroup" -depth -type d -exec rmdir {} + 2>/dev/null; do sleep 0.1; done
}
trap stop EXIT
trap exit TERM

while true; do
  (echo 0 >"$cgroup/cgroup.procs" && exec unshare --mount --cgroup --pid --kill-child "$0" "$name" "$address") &
  echo $! >"$MACHINES/$address.pid"
  wait $! || sleep 1
done
