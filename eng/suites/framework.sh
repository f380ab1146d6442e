#!/usr/bin/env bash
# make test-framework: builds tests/e2e/Konsul.Mesh.Framework.Tests outside the checkout from the library's NuGet package, and runs it.
#   eng/suites/framework.sh [XUNIT-OPTION...]
#   VERSIONS          of the libraries that the app shares with the package: lowest, newest or both (default)
#   KONSUL_PACKAGES   a folder with the package to test, such as dist/release (default: packs it)
#   KONSUL_BIN        the folder of the programs (default: a plain build; with NO_BUILD=1, the existing one)
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
# shellcheck source=eng/suites/checks.sh
. eng/suites/checks.sh
case ${VERSIONS:=both} in
  both | all) VERSIONS='lowest newest' ;;
  lowest | newest) ;;
  *) echo "test-framework: VERSIONS must be lowest, newest or both" >&2; exit 64 ;;
esac
[ -n "${NO_BUILD:-}" ] || eng/tools/install-test-tools.sh gate
command -v redis-server >/dev/null || skip_suite_if framework "redis-server is not installed"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R tests/e2e/Konsul.Mesh.Framework.Tests/. "$work/"
mkdir "$work/feed"

if [ -z "${KONSUL_BIN:-}" ]; then
  eng/build/programs.sh || abort_suite programs
  export KONSUL_BIN=$PWD/artifacts/programs
fi
if [ -n "${KONSUL_PACKAGES:-}" ]; then
  cp "$KONSUL_PACKAGES"/Konsul.Mesh.AspNetCore.*.nupkg "$work/feed/" || abort_suite package
else
  eng/build/dotnet.sh pack client/Konsul.Mesh.AspNetCore -v q -nologo -o "$work/feed" || abort_suite packing
fi

# The other packages are kept between runs. Ours is not, or an earlier build of the same version would be used.
export NUGET_PACKAGES=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/framework-packages
rm -rf "$NUGET_PACKAGES"/konsul.*
KonsulVersion=$(sed -nE 's|.*<Version>(.*)</Version>.*|\1|p' Directory.Build.props)
export KonsulVersion KONSUL_GUIDE=$PWD/docs/guides/dotnet-mesh.md

count() { sed -nE "s/.*[ ,]$1: ([0-9]+),.*/\1/p" "$work/log" | tail -n 1; }
passed=0 failed=0
for versions in $VERSIONS; do
  rm -rf "$work"/{App,Tests}/{bin,obj}
  Versions=$versions eng/build/dotnet.sh build "$work/Tests" -v q -nologo -clp:NoSummary ||
    abort_suite "building with the $versions versions"
  dotnet "$work/Tests/bin/Debug/net11.0/Tests.dll" -noLogo -noColor "$@" 2>&1 | tee "$work/log"
  code=$? total=$(count Total) failures=$(count Failed)
  passed=$((passed + total - failures))
  [ $code = 0 ] || [ "${failures:-0}" -gt 0 ] || failures=1
  failed=$((failed + failures))
  sed -nE "s/^ *FrameworkTests\.(.*) \[FAIL\]$/failed: \1, with the $versions versions/p" "$work/log"
done
echo "$passed passed, $failed failed"
[ $failed = 0 ]
