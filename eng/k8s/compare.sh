#!/usr/bin/env bash
# compare.sh DIR [REGEX]: runs the comparison suite, or the rows whose names match, on the local cluster in DIR. Needs the chart installed.
#   NO_BUILD=1   uses the existing Release build
#   KEEP=1       keeps the two namespaces, which have the label e2e=comparison
#   RESTRICTED=1 enforces Pod Security "restricted" in them; the chart must have cni.enabled
#   ROWS         the default for REGEX
set -euo pipefail
[ $# -ge 1 ] || { sed -n '2,6s/^# //p' "$0" >&2; exit 64; }
dir=$(realpath "$1")
cd "$(dirname "$0")/../.."

# shellcheck source=eng/k8s/tools.sh
. eng/k8s/tools.sh
install_kubernetes
[ -n "${NO_BUILD:-}" ] || eng/build/dotnet.sh build tests/e2e/Konsul.Mesh.Comparison.Tests -c Release -v q -nologo -clp:NoSummary ||
  { printf 'failed: build\n0 passed, 1 failed\n'; exit 1; }
exec eng/k8s/cluster.sh run "$dir" env NO_BUILD=1 COMPARISON_KUBECONFIG="$dir/pki/admin.conf" COMPARISON_ROWS="${2:-${ROWS:-}}" \
  COMPARISON_KEEP="${KEEP:-}" COMPARISON_RESTRICTED="${RESTRICTED:-}" eng/test/xunit.sh comparison
