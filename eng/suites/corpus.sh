#!/usr/bin/env bash
# corpus.sh [DIR...]: runs external test data, namely Raft scripts and recorded client histories.
# Without DIR: $KONSUL_CORPUS, else ../shared/corpus beside this repository.
set -euo pipefail
if [ $# -gt 0 ]; then
  dirs=()
  for dir in "$@"; do dirs+=("$(realpath -m "$dir")"); done
  cd "$(dirname "$0")/../.."
else
  dirs=("$(realpath -m "${KONSUL_CORPUS:-$(dirname "$0")/../../../shared/corpus}")")
  cd "$(dirname "$0")/../.."
fi
eng/build/dotnet.sh build tests/support/Konsul.Mesh.Corpus -c Release -v q -nologo -clp:NoSummary
exec dotnet artifacts/bin/Konsul.Mesh.Corpus/release/Konsul.Mesh.Corpus.dll "${dirs[@]}"
