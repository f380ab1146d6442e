#!/usr/bin/env bash
# Builds the programs without analyzers and writes launchers for them to artifacts/programs.
# They run on the SDK's runtime; eng/build/dist.sh publishes standalone programs.
#   eng/build/programs.sh [SOLUTION]   builds a solution or solution filter and writes launchers for its programs
#   NO_BUILD=1                         only writes the launchers, for an existing Release build
#   ANALYZERS=true                     runs the analyzers, so that a later make build reuses the output
set -euo pipefail
cd "$(dirname "$0")/../.."
command -v dotnet >/dev/null || { echo "build: dotnet is not on PATH; install the .NET 11 SDK" >&2; exit 69; }

if [ -z "${NO_BUILD:-}" ]; then
  echo "Restoring packages and compiling. The first build takes a few minutes."
  eng/build/dotnet.sh build "${1:-eng/build/programs.slnf}" -c Release -nologo -v m -tl:off -clp:NoSummary \
    "-p:RunAnalyzers=${ANALYZERS:-false}" |
    sed -uE '/^ *(Restored |Determining |.* up-to-date for restore|$|Build succeeded|0 Warning|0 Error|Time Elapsed)/d; s/^ *([^ ]+) -> .*/  built \1/'
fi

# A launcher execs the real program, so the process ID, name and signals are the program's own.
# DOTNET_ROOT lets it find an SDK outside the default location.
root=$(dotnet --list-runtimes | sed -nE '/^Microsoft\.AspNetCore\.App /s|.* \[(.*)/shared/.*|\1|p' | tail -n 1)
quote() { printf "'%s'" "${1//\'/\'\\\'\'}"; }
mkdir -p artifacts/programs
for pair in Server=konsul-server Proxy=konsul-proxy Cli=konsulctl Kubernetes=konsul-controller; do
  program=$PWD/artifacts/bin/Konsul.Mesh.${pair%=*}/release/${pair#*=} launcher=artifacts/programs/${pair#*=}
  [ -z "${1:-}" ] || grep -q "Konsul.Mesh.${pair%=*}.csproj" "$1" || continue
  [ -x "$program" ] || { echo "build: $program is missing" >&2; exit 1; }
  printf '#!/bin/sh\nexport DOTNET_ROOT=%s\nexec %s "$@"\n' "$(quote "$root")" "$(quote "$program")" >"$launcher.$$"
  chmod +x "$launcher.$$"
  mv "$launcher.$$" "$launcher"
done
[ -n "${NO_BUILD:-}" ] || echo "Built in $SECONDS s. The programs are in artifacts/programs."
