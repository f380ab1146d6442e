name: Nightly

on:
  schedule:
    - cron: 17 3 * * *
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test-all:
    uses: ./.github/workflows/run.yml
    with:
      command: make test-all
      timeout-minutes: 180
      artifact: test-all-results

  # The suites that eng/test/suites.sh marks as nightly.
  nightly-suites:
    strategy:
      fail-fast: false
      matrix:
        target: [test-arm64, test-audit, test-cgroup2, test-modes]
    uses: ./.github/workflows/run.yml
    with:
      command: make ${{ matrix.target }}
      timeout-minutes: 150
      artifact: ${{ matrix.target }}-results

  # Hosted runners have cgroup v2, so test-all skips the pods. Their image includes Docker, kind and kubectl.
  # The pods request more CPU than a two-core runner has.
  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: kind create cluster --name konsul-e2e --wait 5m
      - run: make e2e-k8s CLUSTER=kubeconfig
