#!/usr/bin/env bash
# make sim [SEEDS=1000] [FROM=1]: simulates one cluster per seed. SEED=123 [TRACE=1] replays one.
# WITHOUT=Rule disables a safety rule, which some seed must detect. Exits with 1 if a seed failed, and prints how to replay it.
set -euo pipefail
cd "$(dirname "$0")/../.."
arguments=()
if [ -n "${SEED:-}" ]; then
  arguments+=(--seed "$SEED")
else
  arguments+=(--seeds "${SEEDS:-1000}" --from "${FROM:-1}")
fi
[ -n "${TRACE:-}" ] && arguments+=(--trace)
[ -n "${WITHOUT:-}" ] && arguments+=(--without "$WITHOUT")
eng/build/dotnet.sh build tests/support/Konsul.Mesh.Simulation -c Release -v q -nologo -clp:NoSummary >&2
exec dotnet artifacts/bin/Konsul.Mesh.Simulation/release/Konsul.Mesh.Simulation.dll "${arguments[@]}"
