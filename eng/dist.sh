#!/usr/bin/env bash
# Publishes the three programs, self-contained, into dist/bin. They run in place from any working directory.
set -euo pipefail
cd "$(dirname "$0")/.."

case "$(uname -m)" in
  x86_64) rid=linux-x64 ;;
  aarch64 | arm64) rid=linux-arm64 ;;
  *) echo "dist: no runtime for $(uname -m)" >&2; exit 1 ;;
esac
case "$(uname -s)" in
  Linux) ;;
  Darwin) rid=${rid/linux/osx} ;;
  *) echo "dist: no runtime for $(uname -s)" >&2; exit 1 ;;
esac

# The server's code is compiled ahead: one that leads for the first time would else compile what only leaders do while its clients wait.
# The compiler for that is a package of its own, without which everything works all the same.
ahead=true
if ! dotnet restore controlplane/Konsul.Mesh.Server -r "$rid" -p:PublishReadyToRun=true -v q >/dev/null 2>&1; then
  ahead=false
  echo "dist: the package Microsoft.NETCore.App.Crossgen2 cannot be had, so the programs are compiled while they run: they start slower" >&2
fi

# The proxy is machine code as a whole (Native AOT), so that nothing in it compiles while requests wait. That takes a C linker and the runtime as a
# library: of the version that all else has, or, where its package cannot be had, of the SDK's own.
linker=$(command -v clang || command -v gcc || true)
native=()
for version in "" -p:RuntimeFrameworkVersion=; do
  [ -n "$linker" ] && dotnet restore proxy/Konsul.Mesh.Proxy -r "$rid" -p:PublishAot=true -p:SelfContained=true $version -v q >/dev/null 2>&1 || continue
  native=(-p:PublishAot=true -p:CppCompilerAndLinker="$(basename "$linker")" -p:CopyOutputSymbolsToPublishDirectory=false $version)
  break
done
[ ${#native[@]} -gt 0 ] ||
  echo "dist: no C linker or no package Microsoft.NETCore.App.Runtime.NativeAOT, so the proxy is compiled while it runs: it takes more memory and time" >&2

# Each program is published into a folder of its own: a publish removes from its folder what it no longer needs, also what another one put there.
# The three share the runtime's files, which are the same, so the merged folder holds them once.
staged=$PWD/artifacts/dist-new
publish() {
  dotnet publish "$1" -c Release -r "$rid" --self-contained -o "$staged/$2" -v q -nologo -clp:NoSummary -p:DebugType=embedded -p:RunAnalyzers=false "${@:3}"
}

rm -rf "$staged"
publish controlplane/Konsul.Mesh.Server server -p:PublishReadyToRun=$ahead
if [ ${#native[@]} -gt 0 ]; then
  publish proxy/Konsul.Mesh.Proxy proxy "${native[@]}"
else
  publish proxy/Konsul.Mesh.Proxy proxy -p:PublishReadyToRun=$ahead
fi
publish cli/Konsul.Mesh.Cli ctl -p:PublishReadyToRun=$ahead
out=$staged/bin
mkdir -p "$out"
for part in proxy ctl server; do # the server last: of the files that they share its are the compiled ones
  cp -R "$staged/$part/." "$out/"
  rm -rf "${staged:?}/$part"
done
mkdir -p dist
rm -rf dist/bin
mv "$out" dist/bin
for program in konsul-server konsul-proxy konsulctl; do
  [ -x "dist/bin/$program" ] || { echo "dist: dist/bin/$program was not made" >&2; exit 1; }
done
