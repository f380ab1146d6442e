#!/usr/bin/env bash
# stamp.sh COMMIT PROGRAM...: writes the commit that --version shows into published programs. An empty COMMIT shows none.
# eng/build/dist.sh compiles them with a placeholder in their runtime configuration, so that a new commit compiles nothing.
#   eng/build/stamp.sh --placeholder   prints the placeholder
set -euo pipefail
export LC_ALL=C
placeholder=konsul-commit-placeholder-for-eng-stamp.sh
[ "${1:-}" != --placeholder ] || { echo $placeholder; exit 0; }
[ $# -ge 2 ] || { echo "usage: eng/build/stamp.sh COMMIT PROGRAM..." >&2; exit 64; }

# As in Directory.Build.targets, a hash is cut to 12 digits.
commit=$(sed -E 's/^([0-9a-f]{12})[0-9a-f]+/\1/' <<<"$1")
if [[ ! $commit =~ ^[A-Za-z0-9._+/-]*$ ]] || [ ${#commit} -gt ${#placeholder} ]; then
  echo "stamp: the commit must be at most ${#placeholder} letters, digits and ._+/- characters, not \"$1\"" >&2
  exit 64
fi

for program in "${@:2}"; do
  offsets=$(grep -aboF $placeholder "$program" | cut -d : -f 1) ||
    { echo "stamp: $program has no placeholder; it is stamped already, or was not built by eng/build/dist.sh" >&2; exit 65; }
  for offset in $offsets; do
    printf '%-*s' ${#placeholder} "$commit" | dd of="$program" bs=1 seek="$offset" conv=notrunc 2>/dev/null
  done
  # macOS refuses to start a program that differs from its signature.
  [ "$(uname -s)" != Darwin ] || codesign --force --sign - "$program"
done
