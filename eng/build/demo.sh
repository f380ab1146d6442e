#!/usr/bin/env bash
# make demo: builds the programs and the sample apps, starts a small mesh and checks it step by step. ONCE=1 exits after the last step.
set -euo pipefail
cd "$(dirname "$0")/../.."
eng/build/programs.sh samples/demo.slnf
echo
export KONSUL_BIN=${KONSUL_BIN:-$PWD/artifacts/programs}
exec dotnet artifacts/bin/Konsul.Mesh.Demo/release/Konsul.Mesh.Demo.dll ${ONCE:+--once} "$@"
