#!/usr/bin/env bash
# Installs the chart and runs the Gateway API project's conformance suite. Runs on the node (cluster.sh run), and can be repeated there.
#   conformance-scenario.sh SUITE CRDS on|off [REGEX]   see conformance.sh; CRDS is the folder with the Gateway API's CRDs
set -euo pipefail
[[ $# -ge 3 && $3 =~ ^(on|off)$ ]] || { echo "usage: conformance-scenario.sh SUITE CRDS on|off [REGEX]" >&2; exit 64; }
suite=$(realpath "$1") crds=$(realpath "$2")
cd "$(dirname "$0")/../.."
PYTHONPATH=eng/k8s exec /usr/bin/python3 -Bu -m conformance "$suite" "$crds" "$3" "${4:-}"
