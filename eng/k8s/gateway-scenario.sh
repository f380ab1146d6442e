#!/usr/bin/env bash
# gateway-scenario.sh DATA [PATTERN...]: installs the chart and tests the Gateway API. Runs on the node (cluster.sh run).
#   DATA     a folder with the Gateway API's crds/ and conformance/ manifests
#   PATTERN  only the steps with such names, for example: install base 'mesh/*'
set -euo pipefail
export KONSUL_GATEWAY_API
KONSUL_GATEWAY_API=$(realpath -m "$1")
cd "$(dirname "$0")/../.."
if [ ! -d "$KONSUL_GATEWAY_API/crds" ] || [ ! -d "$KONSUL_GATEWAY_API/conformance" ]; then
  echo "SKIP e2e-k8s gateway-api: $KONSUL_GATEWAY_API lacks crds/ or conformance/; set KONSUL_GATEWAY_API"
  echo "0 passed, 0 failed, 1 skipped"
  exit 0
fi
PYTHONPATH=eng/k8s exec /usr/bin/python3 -Bu -m gateway_api "${@:2}"
