# The job behind the gate and the nightly run.
name: Run as root

on:
  workflow_call:
    inputs:
      command:
        type: string
        required: true
      timeout-minutes:
        type: number
        required: true
      artifact:
        description: The name for the logs of a failure. Each job of a workflow run needs its own.
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.timeout-minutes }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The upgrade tests and the linters read earlier commits.
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - name: Let the tests' unprivileged users reach the checkout
        run: chmod o+x "$HOME"
      # Root installs packages and creates network namespaces. sudo would reset PATH.
      - name: ${{ inputs.command }}
        env:
          COMMAND: ${{ inputs.command }}
        run: sudo env "PATH=$PATH" "DOTNET_ROOT=$DOTNET_ROOT" bash -c "$COMMAND"
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: ${{ inputs.artifact }}
          path: |
            artifacts/test-results
            artifacts/histories
