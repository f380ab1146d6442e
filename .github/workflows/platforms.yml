# Builds the programs and the library on Windows and macOS, and runs a small mesh there.
name: Platforms

on: [push, pull_request]

permissions:
  contents: read

concurrency:
  group: platforms-${{ github.ref }}
  cancel-in-progress: true

jobs:
  smoke:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: windows-2025, runtime: win-x64 }
          - { runner: macos-15, runtime: osx-arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    defaults:
      run:
        shell: bash
    env:
      DOTNET_CLI_TELEMETRY_OPTOUT: 1
      RUNTIME: ${{ matrix.runtime }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - name: Build the web UI
        working-directory: ui
        run: |
          npm ci --omit=dev --ignore-scripts --no-audit --no-fund
          npm run build
      - name: Publish the programs
        run: |
          for project in controlplane/Konsul.Mesh.Server proxy/Konsul.Mesh.Proxy cli/Konsul.Mesh.Cli; do
            dotnet publish "$project" --runtime "$RUNTIME" --no-self-contained --output dist/bin -p:BuildUi=false
          done
      - name: Build the library
        run: dotnet build client/Konsul.Mesh.AspNetCore --configuration Release
      - name: Run a development server, two sidecars and konsulctl
        run: python eng/platforms/smoke.py dist/bin
