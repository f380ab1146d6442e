# shellcheck shell=bash
# Sourced by eng/suites/images.sh as PID 1 of new namespaces: a Podman of its own in $work, with no route out and no registry.
# shellcheck disable=SC2154 # the suite sets $work and $arch

# The address of the node on the containers' network, where the tests' own servers listen.
gateway=10.99.0.1

start_podman() {
  ip link set lo up
  mount -t tmpfs tmpfs /run
  mount -t tmpfs tmpfs /dev/shm
  mount -t tmpfs tmpfs /var/lib/containers
  echo 'nameserver 127.0.0.1' >"$work/resolv.conf"
  mount --bind "$work/resolv.conf" /etc/resolv.conf
  export CONTAINERS_CONF=$work/containers.conf CONTAINERS_STORAGE_CONF=$work/storage.conf DOCKER_HOST=unix:///run/podman.sock
  cat >"$CONTAINERS_CONF" <<END
[containers]
default_ulimits = []
http_proxy = false
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "runc"
[network]
network_backend = "netavark"
network_config_dir = "$work/networks"
END
  cat >"$CONTAINERS_STORAGE_CONF" <<END
[storage]
driver = "overlay"
graphroot = "$work/storage"
runroot = "/run/containers"
END
  podman network create --subnet 10.99.0.0/24 --gateway $gateway mesh >/dev/null || return

  # Podman's own bridge would change its MAC address as containers come and go, which cuts the others off from the gateway for a while.
  # The idle port keeps Podman from removing this one with the last container.
  local bridge
  bridge=$(podman network inspect --format '{{.NetworkInterface}}' mesh)
  ip link add "$bridge" address 02:00:00:00:00:01 up type bridge
  ip address add $gateway/24 dev "$bridge"
  ip link add idle master "$bridge" type veth peer name idle-peer
  podman system service --time 0 "$DOCKER_HOST" &
}

# NAME: the name under which Podman loaded the image.
image() { tar -xOf "$(image_archive "$1" "$arch")" manifest.json | jq -r '.[0].RepoTags[0]'; }

# NAME PODMAN-OPTION... -- ARGUMENT...: runs one of our images as a careful user does: as its own user, with no capabilities and with
# nothing writable but what the options mount. qemu-user runs the entry point of an image for the other architecture.
run() {
  local name options=(--pull never --network mesh --read-only --read-only-tmpfs=false --cap-drop ALL --security-opt no-new-privileges)
  local entrypoint=()
  name=$(image "$1")
  shift
  while [ "$1" != -- ]; do options+=("$1"); shift; done
  if [ "$arch" != "$host_arch" ]; then
    options+=(--arch "$arch" -v "$(emulator "$arch"):/qemu:ro" --entrypoint /qemu -e "$emulator_setting")
    entrypoint=("$(podman inspect --type image --format '{{index .Config.Entrypoint 0}}' "$name")")
  fi
  podman run "${options[@]}" "$name" "${entrypoint[@]}" "${@:2}"
}

# CONTAINER
address() { podman inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$1"; }

# For a trap at the end of a check: shows the logs if it failed, and removes its containers and volumes.
clean_up() {
  local code=$? container
  if [ $code != 0 ] && [ $code != 77 ]; then
    for container in $(podman ps -a --format '{{.Names}}'); do podman logs --tail 5 "$container" 2>&1 | sed "s/^/$container: /"; done
  fi
  # The first round leaves the containers whose network namespace an app had joined.
  podman rm --all --force --time 0 >/dev/null 2>&1 || podman rm --all --force --time 0 >/dev/null
  podman volume prune --force >/dev/null
  jobs -p | xargs -r kill 2>/dev/null || true
}

# IMAGE ROOT INSTRUCTION...: makes an image of a folder.
import_image() {
  local instruction changes=(--change 'ENV PATH=/bin')
  for instruction in "${@:3}"; do changes+=(--change "$instruction"); done
  tar -C "$2" -c . | podman import -q "${changes[@]}" - "$1"
}

# The public images that the Compose file names.
import_apps() {
  local root=$work/apps
  named() { echo "docker.io/$1$(grep -oP "image: \K$2\S+" deploy/compose/compose.yaml | sort -u)"; }
  apps_root "$root" redis-server prometheus
  install -d -o 65534 "$root/prometheus"
  nginx_image=$(named '' nginxinc/)
  import_image "$nginx_image" "$root" 'USER 101' 'ENTRYPOINT ["nginx", "-e", "stderr"]'
  import_image "$(named library/ redis:)" "$root" 'USER 999'
  import_image "$(named '' prom/)" "$root" 'USER 65534' 'ENTRYPOINT ["prometheus"]'
}
