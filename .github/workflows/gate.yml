name: Gate

on: [push, pull_request]

permissions:
  contents: read

concurrency:
  group: gate-${{ github.ref }}
  cancel-in-progress: true

jobs:
  gate:
    uses: ./.github/workflows/run.yml
    with:
      command: .ci/run
      timeout-minutes: 40
      artifact: gate-results
