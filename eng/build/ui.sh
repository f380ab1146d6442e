#!/usr/bin/env bash
# Builds the web UI into ui/dist, which konsul-server embeds. The server's build calls this; it does nothing if the sources are unchanged.
#   eng/build/ui.sh dev   also installs the packages that the linter and the browser test need
set -euo pipefail
cd "$(dirname "$0")/../.."
mkdir -p artifacts/ui
exec 8>artifacts/ui/lock
! command -v flock >/dev/null || flock 8

has_node() { command -v npm >/dev/null && [ "$(node -p 'parseInt(process.versions.node) >= 18' 2>/dev/null)" = true ]; }

install_node() {
  if command -v micromamba >/dev/null; then
    local prefix=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/node
    PATH=$prefix/bin:$PATH
    has_node || micromamba create -y -q -p "$prefix" -c conda-forge nodejs
  elif [ "$(id -u)" -eq 0 ] && command -v apt-get >/dev/null; then
    apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends nodejs npm
  fi >/dev/null
}

# NAME VALUE COMMAND...: runs the command unless it has already succeeded for this value.
once() {
  local stamp=artifacts/ui/$1
  [ "$(cat "$stamp" 2>/dev/null)" != "$2" ] || return 0
  rm -f "$stamp"
  "${@:3}"
  echo "$2" >"$stamp"
}

require_node() {
  has_node || install_node || true
  has_node || { echo "The web UI is left out: install Node.js 18 or later with npm, and build again."; exit 0; }
}

install_packages() { require_node; npm ci --prefix ui --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel error "$@"; }
bundle() { require_node; npm run --prefix ui --silent --no-update-notifier build; }

[ -d ui/node_modules ] || rm -f artifacts/ui/packages artifacts/ui/dev-packages
[ -f ui/dist/index.html ] || rm -f artifacts/ui/bundle
lock=$(cksum <ui/package-lock.json)
if [ "${1:-}" = dev ]; then
  once dev-packages "$lock" install_packages --include=dev
  echo "$lock" >artifacts/ui/packages
else
  [ "$(cat artifacts/ui/packages 2>/dev/null)" = "$lock" ] || rm -f artifacts/ui/dev-packages
  once packages "$lock" install_packages --omit=dev
fi
sources=$(find ui \( -name node_modules -o -name dist -o -name tests \) -prune -o -type f -exec cksum {} + | sort | cksum)
once bundle "$sources" bundle
