#!/usr/bin/env bash
# Tests pods that use the .NET library. Runs on the node (cluster.sh run), after library/image.sh and helm-scenario.sh install.
#   library-scenario.sh [STEP...]   only these steps
set -euo pipefail
cd "$(dirname "$0")/../.."
PYTHONPATH=eng/k8s exec /usr/bin/python3 -Bu -m library "$@"
