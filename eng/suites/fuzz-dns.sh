#!/usr/bin/env bash
# fuzz-dns.sh N SEED: passes N random malformed packets to the DNS decoder and request handler.
set -euo pipefail
cd "$(dirname "$0")/../.."
eng/build/dotnet.sh build tests/unit/Konsul.Mesh.Dns.Tests -c Release -v q -nologo -clp:NoSummary
export KONSUL_FUZZ_PACKETS=${1:-1000000} KONSUL_FUZZ_SEED=${2:-1}
exec dotnet artifacts/bin/Konsul.Mesh.Dns.Tests/release/Konsul.Mesh.Dns.Tests.dll -noLogo -noColor -method '*Handle_ManyRandomPackets_AreSurvived'
