# shellcheck shell=dash
# Sourced by eng/suites/vm/init.sh: starts systemd on a writable layer over the host's files, with one unit that runs /job and powers off.
mkdir /layer /system
mount -t tmpfs tmpfs /layer
mkdir /layer/upper /layer/work
mount -t overlay -o lowerdir=/host,upperdir=/layer/upper,workdir=/layer/work overlay /system

# The host's own mounts, units and configuration do not belong to this machine, which must not be taken for a container either.
rm -rf /system/etc/fstab /system/etc/systemd/system /system/etc/konsul /system/var/log/journal /system/.dockerenv
mkdir /system/etc/systemd/system
for unit in systemd-udevd systemd-udev-trigger systemd-tmpfiles-setup systemd-timesyncd ldconfig; do
  ln -s /dev/null "/system/etc/systemd/system/$unit.service"
done

cp /job /system/job
cat >/system/etc/systemd/system/checks.service <<END
[Unit]
SuccessAction=poweroff-immediate
FailureAction=poweroff-immediate

[Service]
Type=exec
ExecStart=/bin/bash /job
Environment=HOME=/run
StandardOutput=file:/dev/console
END

exec switch_root /system /lib/systemd/systemd --unit=checks.service
