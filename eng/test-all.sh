#!/usr/bin/env bash
# make test-all: the demo, the linters, and every suite once against the published programs.
# The schedule is made for two cores. No test runs at low priority, where it would starve and time out.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
# shellcheck source=eng/steps.sh
. eng/steps.sh
# shellcheck source=eng/images/common.sh
. eng/images/common.sh

demo_and_build 'eng/install-test-tools.sh; . eng/k8s/tools.sh; install_tools'
# Where images can be built, every suite tests the very programs that they contain.
if [ -z "$(why_no_images)" ]; then
  ARCH=$host_arch step release eng/release/build.sh || finish
  export_programs "$host_arch" dist
  export KONSUL_PACKAGES=$PWD/dist/release
else
  step dist eng/dist.sh || finish
fi
export KONSUL_BIN=$PWD/dist/bin

# The pods have CPU priority, so nothing with a timeout runs beside them.
suite e2e-k8s CLUSTER=local &
step previous-release eng/previous-release.sh
suite lint
suite site
suite test-simulation
NO_BUILD=1 step partition eng/test.sh partition
wait

suite test
suite test-long

# Each of these suites runs one test at a time and needs about half a core.
{ suite test-e2e; suite test-ui; suite test-library; } &
{ suite test-deployments; suite test-cluster; } &
suite test-upgrade &
suite test-clients
suite test-manifests
suite test-package
wait

suite test-images &
suite test-release
wait

# These assert deadlines or that no request fails, so they run alone.
suite soak MINUTES=1
suite test-neighbors
suite test-proxyless
suite test-aspire
suite e2e-wan
finish
