#!/usr/bin/env bash
# make test-modes: runs the proxy engine's tests once in each mode of their fixture, Sidecar.cs, other than the one that ships.
#   NO_BUILD=1   uses the existing Release build and tools
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
# shellcheck source=eng/test/steps.sh
. eng/test/steps.sh
project=Konsul.Mesh.Proxy.Core.Tests

if [ -z "${NO_BUILD:-}" ]; then
  eng/tools/install-test-tools.sh gate
  step build eng/build/dotnet.sh build tests/integration/$project -c Release -v q -nologo -clp:NoSummary || { summarize modes; exit; }
fi

# NAME VARIABLE=VALUE
run_mode() { step "$1" env NO_BUILD=1 "$2" eng/test/xunit.sh $project -- -trait- Suite=long; }

run_mode unlimited PROXY_LIMITS=none
run_mode general-path KONSUL_FASTEST_LANE=pipeline
run_mode http2 KONSUL_KMUX=false
run_mode thread-pool KONSUL_EVENT_LOOPS=0
summarize modes
