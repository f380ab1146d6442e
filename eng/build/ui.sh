#!/usr/bin/env bash
# Builds the web UI into ui/dist, which konsul-server embeds. The server's build calls this; it does nothing if the sources are unchanged.
#   eng/build/ui.sh dev   also installs the packages that the linter and the browser test need
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/tools/node.sh
. eng/tools/node.sh
mkdir -p artifacts/ui
exec 8>artifacts/ui/lock
! command -v flock >/dev/null || flock 8

# NAME VALUE COMMAND...: runs the command unless it has already succeeded for this value.
once() {
  local stamp=artifacts/ui/$1
  [ "$(cat "$stamp" 2>/dev/null)" != "$2" ] || return 0
  rm -f "$stamp"
  "${@:3}"
  echo "$2" >"$stamp"
}

require_node() {
  find_node || { echo "The web UI is left out: install Node.js $node_version or later with npm, and build again."; exit 0; }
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
