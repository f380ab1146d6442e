#!/usr/bin/env bash
# make test-aspire: builds tests/e2e/Konsul.Mesh.Aspire.Tests outside the checkout from our NuGet packages, and runs it on Aspire.
#   eng/suites/aspire.sh [XUNIT-OPTION...]
#   KONSUL_PACKAGES   a folder with the packages to test, such as dist/release (default: packs them)
#   KONSUL_BIN        the folder of konsulctl (default: a plain build; with NO_BUILD=1, the existing one)
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
# shellcheck source=eng/suites/checks.sh
. eng/suites/checks.sh
command -v python3 >/dev/null || skip_suite_if aspire "python3 is not installed"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp -R tests/e2e/Konsul.Mesh.Aspire.Tests/. "$work/"
mkdir "$work"/{feed,home,path,tmp}

if [ -z "${KONSUL_BIN:-}" ]; then
  eng/build/programs.sh || abort_suite programs
  export KONSUL_BIN=$PWD/artifacts/programs
fi

# The Aspire project is not in the solution, so this is where its analyzers check the style and the public API.
hosting=client/Konsul.Mesh.Aspire.Hosting
eng/build/dotnet.sh build $hosting -c Release -v q -nologo -clp:NoSummary || abort_suite analyzers
if [ -n "${KONSUL_PACKAGES:-}" ]; then
  cp "$KONSUL_PACKAGES"/Konsul.Mesh.{AspNetCore,Aspire.Hosting}.*.nupkg "$work/feed/" || abort_suite packages
else
  for project in client/Konsul.Mesh.AspNetCore $hosting; do
    eng/build/dotnet.sh pack "$project" -v q -nologo -o "$work/feed" || abort_suite "packing $project"
  done
fi

# Aspire's packages are large, so they are kept between runs. Ours are not, or an earlier build of the same version would be used.
export NUGET_PACKAGES=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/aspire-packages
rm -rf "$NUGET_PACKAGES"/konsul.*
KonsulVersion=$(sed -nE 's|.*<Version>(.*)</Version>.*|\1|p' Directory.Build.props)
export KonsulVersion

# An app host takes the orchestrator and the dashboard from Aspire's CLI, which unpacks them during the first build.
aspire_version=$(sed -nE 's|.*"Aspire.Hosting" Version="([^"]*)".*|\1|p' Directory.Packages.props)
cli_folder=${NUGET_PACKAGES%/*}/aspire-cli-$aspire_version
[ -e "$cli_folder/aspire" ] || dotnet tool install Aspire.Cli --version "$aspire_version" --tool-path "$cli_folder" || abort_suite cli
export AspireCliPath=$cli_folder/aspire ASPIRE_HOME=$cli_folder/home ASPIRE_CLI_TELEMETRY_OPTOUT=true
export features__updateNotificationsEnabled=false
python3 tests/e2e/Konsul.Mesh.Aspire.Tests/free-ports.py "$work"/Starter/*/Properties/launchSettings.json || abort_suite ports
eng/build/dotnet.sh build "$work/Tests" -v q -nologo -clp:NoSummary || abort_suite build

# A new user: an empty home with a trusted development certificate, and no container runtime on the PATH.
ln -s "$(command -v dotnet)" "$(command -v sh)" "$(python3 -c 'import sys; print(sys.executable)')" "$work/path/"
[ -e "$work/path/python3" ] || mv "$work"/path/python* "$work/path/python3"
user=(env -i PATH="$work/path" HOME="$work/home" TMPDIR="$work/tmp" SSL_CERT_FILE="$work/localhost.pem" DOTNET_ROOT="${DOTNET_ROOT:-}"
  NUGET_PACKAGES="$NUGET_PACKAGES" KonsulVersion="$KonsulVersion" KONSUL_BIN="$KONSUL_BIN" DOTNET_NOLOGO=1 DOTNET_CLI_TELEMETRY_OPTOUT=1
  DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true ASPIRE_VERSION_CHECK_DISABLED=true ASPIRE_DASHBOARD_TELEMETRY_OPTOUT=true
  ASPIRE_CLI_TELEMETRY_OPTOUT=true features__updateNotificationsEnabled=false)
"${user[@]}" dotnet dev-certs https --quiet --format pem --export-path "$work/localhost.pem" || abort_suite certificate

cd "$work" || exit
"${user[@]}" dotnet Tests/bin/Debug/net11.0/Tests.dll -noLogo -noColor -showLiveOutput "$@" 2>&1 | tee log
code=$?
count() { sed -nE "s/.*[ ,]$1: ([0-9]+),.*/\1/p" log | tail -n 1; }
total=$(count Total) failed=$(count Failed) skipped=$(count Skipped)
passed=$((total - failed - skipped))
[ $code = 0 ] || [ "${failed:-0}" -gt 0 ] || failed=1
sed -nE 's/^ *AspireTests\.(.*) \[FAIL\]$/failed: \1/p' log
echo "$passed passed, $failed failed, ${skipped:-0} skipped"
exit $code
