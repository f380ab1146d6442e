# shellcheck shell=bash
# Sourced by cluster.sh: a node's namespaces, cgroups and mounts.
# shellcheck disable=SC2034,SC2154 # the parts of cluster.sh share their variables

# Prints the id of the node's first process, if that id is still its own.
node_pid() {
  local pid
  pid=$(cat "$node_dir/pid" 2>/dev/null) && grep -qzxF "$dir" "/proc/$pid/cmdline" 2>/dev/null && echo "$pid"
}

# COMMAND...
enter_node() {
  local pid group
  pid=$(node_pid) || die "$node is not running in $dir"
  while read -r group; do echo $BASHPID >"$group/cgroup.procs"; done <"$node_dir/cgroups"
  nsenter -t "$pid" -n -m -p -u -i -C "${clean[@]}" env -C "$PWD" "$@"
}

# LEVEL CPU_SHARES: starts the node's first process in the background.
launch_node() {
  mkdir -p "$node_dir"/{etc,lib,log}
  rm -f "$node_dir"/{pid,ready,hierarchies}
  : >"$node_dir/cgroups"
  (
    [ "$1" = api ] || enter_cgroups "$2"
    exec setsid "${clean[@]}" unshare --net --mount --propagation private --pid --uts --ipc --cgroup --kill-child \
      bash "$self" init "$dir" "$node" "$1"
  ) </dev/null >"$node_dir/log/node.log" 2>&1 &
}

# LAUNCHER_PID
await_node() {
  until [ -e "$node_dir/ready" ]; do
    kill -0 "$1" 2>/dev/null || { tail -5 "$node_dir/log/node.log" >&2; die "$node did not start; see $node_dir/log, then run down"; }
    sleep 0.5
  done
}

# When the first process ends, the kernel ends all others, and mounts and links go with them.
kill_node() {
  local pid group
  if pid=$(node_pid); then
    kill -KILL "$pid"
    await test ! -e "/proc/$pid"
  fi
  while read -r group; do
    [ ! -d "$group" ] || await find "$group" -depth -type d -delete
  done <"$node_dir/cgroups"
}

# CPU_SHARES: a cgroup below the caller's in each hierarchy, so the caller's limits hold for the node too.
enter_cgroups() {
  local controllers path top group
  while IFS=: read -r _ controllers path; do
    top=/sys/fs/cgroup/${controllers#name=}
    [ -n "$controllers" ] || top=/sys/fs/cgroup/unified
    [ -d "$top" ] || continue
    group=$top${path%/}/k8s-$$
    mkdir "$group"
    echo "$group" >>"$node_dir/cgroups"
    echo "$top $controllers" >>"$node_dir/hierarchies"
    if [ "$controllers" = cpuset ]; then
      cat "$group/../cpuset.cpus" >"$group/cpuset.cpus"
      cat "$group/../cpuset.mems" >"$group/cpuset.mems"
    fi
    [[ ,$controllers, != *,cpu,* ]] || echo "$1" >"$group/cpu.shares"
    echo $BASHPID >"$group/cgroup.procs"
  done <<<"$(cat /proc/self/cgroup)"
}

isolate() {
  local part name
  # The second node starts with copies of the first one's mounts, which would keep that node's containers busy.
  [ "$node" = node ] || umount --lazy /run /var/lib /var/log
  mount -t proc proc /proc
  hostname "$node"
  echo "nameserver $control_plane_ip" >"$node_dir/etc/resolv.conf"
  echo "127.0.0.1 localhost" >"$node_dir/etc/hosts"
  for name in $(node_names); do echo "$(primary_ip "$name") $name" >>"$node_dir/etc/hosts"; done
  mount --bind "$node_dir/etc/resolv.conf" /etc/resolv.conf
  mount --bind "$node_dir/etc/hosts" /etc/hosts
  mount -t tmpfs tmpfs /run
  mount --bind "$node_dir/lib" /var/lib
  mount --bind "$node_dir/log" /var/log
  umount -R /sys
  mount -t sysfs sysfs /sys
  mount -o remount,bind,ro /sys
  for part in vm kernel fs; do mount --bind -o ro /proc/sys/$part /proc/sys/$part; done
}

# Mounted anew within the cgroup namespace, the hierarchies show the node's subtree as their root.
mount_cgroups() {
  local top controllers
  mount -t tmpfs tmpfs /sys/fs/cgroup
  while read -r top controllers; do
    mkdir "$top"
    case $controllers in
      "") mount -t cgroup2 cgroup2 "$top" ;;
      name=*) mount -t cgroup -o "none,$controllers" cgroup "$top" ;;
      *) mount -t cgroup -o "$controllers" cgroup "$top" ;;
    esac
  done <"$node_dir/hierarchies"
}

# The kubelet sets these for the whole machine or, with protectKernelDefaults, insists on reading them.
# It reads plain files; the kernel's values stay.
mask_kernel_settings() {
  local setting
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    echo "${setting#*=}" >"$node_dir/etc/${setting##*/}"
    mount --bind -o ro "$node_dir/etc/${setting##*/}" "/proc/sys/${setting%=*}"
  done
}
