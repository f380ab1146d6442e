# shellcheck shell=bash
# Sourced after eng/suites/checks.sh by the suites that boot Debian's kernel in a virtual machine. It has the host's files, read-only, and
# neither swap nor a network device. The suite sets $work to a temporary folder.
# shellcheck disable=SC2154
# shellcheck source=eng/tools/third-party.sh
. eng/tools/third-party.sh

kvm=(-accel kvm -cpu host -smp 2)

# SUITE: installs QEMU and fetches the kernel, or ends the suite.
require_machine() {
  [ "$(uname -sm)" = "Linux x86_64" ] || skip_suite_if "$1" "the machine runs the host's programs, which must be for Linux on x86-64"
  command -v apt-get >/dev/null || skip_suite_if "$1" "apt-get is needed to download Debian's kernel"
  install_qemu || abort_suite "$1: the tools could not be installed"
  eng/suites/vm/fetch.sh "$kernel_folder" || abort_suite "$1: Debian's kernel could not be downloaded"
}

# SCRIPT [COMMAND...]: writes an initramfs that sources the script. That finds the command in /job.
pack_initramfs() {
  local root=$work/root module position=0
  mkdir -p "$root"/{bin,host,modules}
  cp "$kernel_folder/usr/bin/busybox" "$root/bin"
  install -m 755 eng/suites/vm/init.sh "$root/init"
  cp "$1" "$root/suite"
  printf '%q ' "${@:2}" >"$root/job"
  # Numbered, because a module may need the ones before it.
  for module in netfs 9pnet 9pnet_virtio 9p overlay; do
    position=$((position + 1))
    xz --decompress --stdout "$(find "$kernel_folder" -name "$module.ko.xz")" >"$root/modules/$position-$module.ko"
  done
  (cd "$root" && find . | cpio --quiet --create --format newc) >"$work/initramfs"
}

# SECONDS KERNEL-PARAMETERS QEMU-OPTION...: prints the console.
# The kernel sizes tcp_mem by the memory, of which the machine touches about 2 GiB.
boot() {
  timeout --foreground --kill-after 10 "$1" qemu-system-x86_64 "${@:3}" -m 6G \
    -nodefaults -nic none -display none -serial stdio -no-reboot \
    -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
    -kernel "$kernel_folder"/boot/vmlinuz-* -initrd "$work/initramfs" \
    -append "console=ttyS0 quiet panic=-1 mitigations=off $2" </dev/null | sed -u 's/\r$//'
}

# A nested /dev/kvm can open and still fail to run a guest.
kvm_works() {
  [ -w /dev/kvm ] && grep -qwE 'vmx|svm' /proc/cpuinfo || return
  echo 'echo booted' >"$work/probe"
  pack_initramfs "$work/probe"
  [[ $(boot 30 '' "${kvm[@]}" 2>&1) == *booted* ]]
}
