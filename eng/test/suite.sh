#!/usr/bin/env bash
# make test-NAME: runs one suite of eng/test/suites.sh, which builds and installs what it needs.
#   eng/test/suite.sh --list   prints the targets with their descriptions, for make help
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/test/table.sh
. eng/test/table.sh

if [ "${1:-}" = --list ]; then
  for name in "${names[@]}"; do printf 'test-%s\t%s\n' "$name" "${descriptions[$name]}"; done
elif [ $# -eq 1 ] && [[ " ${names[*]} " == *" $1 "* ]]; then
  exec bash -c "${commands[$1]}"
else
  echo "There is no suite \"$*\"; use one of ${names[*]}" >&2
  exit 64
fi
