# shellcheck shell=bash
# Sourced by the scripts that need Node.js. Debian's is too old, so a missing one comes from conda-forge.
node_version=26

has_node() { command -v npm >/dev/null && [ "$(node -p "parseInt(process.versions.node) >= $node_version" 2>/dev/null)" = true ]; }

# Puts a Node.js that is new enough on PATH, and installs it into the user's cache if necessary. Fails if that is not possible.
find_node() {
  local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/node-$node_version
  ! has_node || return 0
  if command -v micromamba >/dev/null; then
    mkdir -p "${prefix%/*}"
    (
      flock 9 2>/dev/null || true # the gate's steps run side by side
      [ -x "$prefix/bin/node" ] || micromamba create -y -q -p "$prefix" -c conda-forge "nodejs=$node_version" >/dev/null
    ) 9>"$prefix.lock" || return
  fi
  PATH=$prefix/bin:$PATH
  has_node
}
