#!/usr/bin/env bash
# Runs the chart on two nodes under load: an upgrade, topology hints, a drain, and the loss of a node.
# Runs on the first node (cluster.sh run) of an empty local cluster that was started with NODES=2.
#   nodes-scenario.sh PREVIOUS_CHART [STEP...]   PREVIOUS_CHART is what previous-images.sh printed; if empty, the upgrade is skipped
set -euo pipefail
export PREVIOUS_CHART=${1?usage: nodes-scenario.sh PREVIOUS_CHART [STEP...]}
cd "$(dirname "$0")/../.."
PYTHONPATH=eng/k8s exec /usr/bin/python3 -Bu -m nodes "${@:2}"
