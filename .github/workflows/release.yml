# A tag vVERSION builds the release, tests its files, and publishes them under the repository's owner.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/run.yml
    with:
      command: .ci/run
      timeout-minutes: 40
      artifact: gate-results

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    outputs:
      registry: ${{ steps.names.outputs.registry }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Compare the tag with the version, and name the registry
        id: names
        run: |
          . eng/images/common.sh
          [ "$GITHUB_REF_NAME" = "v$version" ] || { echo "::error::Directory.Build.props has $version, not $GITHUB_REF_NAME"; exit 1; }
          echo "registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_OUTPUT"
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      # The suite builds the release first. Root installs packages and creates namespaces. sudo would reset PATH.
      - name: make release test-release
        env:
          REGISTRY: ${{ steps.names.outputs.registry }}
        run: |
          chmod o+x "$HOME"
          sudo env "PATH=$PATH" "DOTNET_ROOT=$DOTNET_ROOT" make test-release ARCH="amd64 arm64" BASES=registry \
            "REGISTRY=$REGISTRY" "SOURCE_URL=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: dist/release
          compression-level: 0
          if-no-files-found: error

  # Each architecture's images run on its own hardware.
  images:
    needs: build
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
      - uses: actions/download-artifact@v6
        with:
          name: release
          path: dist/images
      - run: sudo env "PATH=$PATH" make test-images NO_BUILD=1

  publish:
    needs: [gate, build, images]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      REGISTRY: ${{ needs.build.outputs.registry }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: actions/download-artifact@v6
        with:
          name: release
          path: dist/release
      - name: Push the images and the chart
        run: |
          buildah login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          eng/release/publish.sh dist/release "$REGISTRY"
      - name: Push the NuGet packages
        run: |
          dotnet nuget push 'dist/release/*.nupkg' --skip-duplicate --api-key "$GH_TOKEN" \
            --source "https://nuget.pkg.github.com/$GITHUB_REPOSITORY_OWNER/index.json"
      - name: Create the release, with its section of the changelog
        run: |
          awk -v version="${GITHUB_REF_NAME#v}" '/^## /{inside = $2 == version; next} inside' CHANGELOG.md >"$RUNNER_TEMP/notes.md"
          gh release create "$GITHUB_REF_NAME" dist/release/* --verify-tag --title "Konsul Mesh ${GITHUB_REF_NAME#v}" \
            --notes-file "$RUNNER_TEMP/notes.md"
