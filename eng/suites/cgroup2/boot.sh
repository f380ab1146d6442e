# shellcheck shell=dash
# Sourced by eng/suites/vm/init.sh: runs /job among the host's files, on cgroup v2.
mount -t proc proc /host/proc
mount -t sysfs sysfs /host/sys
mount -t devtmpfs devtmpfs /host/dev
mount -t cgroup2 cgroup2 /host/sys/fs/cgroup
echo +memory >/host/sys/fs/cgroup/cgroup.subtree_control

# The scratch folder is below /dev, where it hides none of the host's files.
mkdir /host/dev/shm
mount -t tmpfs tmpfs /host/dev/shm

# Connections to PEER_ADDRESS come from another address and have Ethernet's segment size. A proxy therefore treats them as those of
# another host, whose buffers it leaves to the kernel's autotuning.
ip link set lo up
ip address add 192.0.2.1/32 dev lo
ip route add local "$PEER_ADDRESS" dev lo src 192.0.2.1 mtu 1500 table local
ip route replace local 192.0.2.1 dev lo mtu 1500 table local

# The sockets of 3,000 clients and of their app would reach the default bound, at which the kernel shrinks every buffer. In pages.
echo 262144 393216 524288 >/host/proc/sys/net/ipv4/tcp_mem

chroot /host /bin/bash -s </job
