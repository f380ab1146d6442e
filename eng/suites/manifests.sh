#!/usr/bin/env bash
# make test-manifests: checks deploy/k8s with Helm, kustomize and a real API server. NO_BUILD=1 uses the existing Release build.
set -euo pipefail
cd "$(dirname "$0")/../.."
project=Konsul.Mesh.Manifests.Tests

# shellcheck source=eng/tools/third-party.sh
. eng/tools/third-party.sh
install_kubernetes || echo "tests that need the Kubernetes tools will be skipped"
install_helm || echo "tests that need Helm will be skipped"
install_lua || echo "tests that need Lua will be skipped"
[ -n "${NO_BUILD:-}" ] || eng/build/dotnet.sh build tests/e2e/$project -c Release -v q -nologo -clp:NoSummary
eng/build/programs.sh
export KONSUL_BIN=${KONSUL_BIN:-$PWD/artifacts/programs}

log=$(mktemp)
trap 'rm -f "$log"' EXIT
code=0
dotnet artifacts/bin/$project/release/$project.dll -noLogo -noColor "$@" 2>&1 | tee "$log" || code=$?
count() { sed -nE "s/.*[ ,]$1: ([0-9]+),.*/\1/p" "$log" | tail -n 1; }
total=$(count Total) failed=$(count Failed) skipped=$(count Skipped)
passed=$((total - failed - skipped))
[ $code = 0 ] || [ "${failed:-0}" -gt 0 ] || failed=1
echo "$passed passed, $failed failed, ${skipped:-0} skipped"
exit $code
