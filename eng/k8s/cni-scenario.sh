#!/usr/bin/env bash
# Installs the chart with the CNI plugin, and starts pods while the plugin is missing, late or overwritten. Needs cluster.sh run.
#   cni-scenario.sh [STEP...]    only these steps
#   cni-scenario.sh --installed  every step after install
set -euo pipefail
cd "$(dirname "$0")/../.."
PYTHONPATH=eng/k8s exec /usr/bin/python3 -Bu -m cni "$@"
