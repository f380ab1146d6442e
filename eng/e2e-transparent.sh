#!/usr/bin/env bash
# An app that knows nothing of the mesh calls a service by its name, between network namespaces. Needs root.
set -euo pipefail
cd "$(dirname "$0")/.."

eng/install-test-tools.sh
eng/dist.sh
dotnet build tests/e2e/Konsul.Mesh.EndToEnd.Tests -c Release -v q -nologo -clp:NoSummary
dotnet artifacts/bin/Konsul.Mesh.EndToEnd.Tests/release/Konsul.Mesh.EndToEnd.Tests.dll -noLogo -noColor -class "*TransparentTests"
