#!/usr/bin/env bash
# make dist: publishes konsul-server, konsul-proxy, konsul-controller, konsul-cni and konsulctl to dist/bin, each as one file.
# Their libraries' licenses go to dist/notices. Does nothing if the sources, the commit and the SDK are unchanged.
#   ARCH=amd64|arm64   the target (default: this machine's). For the other one, Native AOT needs clang and Debian's cross compiler
#   AOT                see eng/restore.sh
set -euo pipefail
cd "$(dirname "$0")/.."

case "$(uname -s)-${ARCH:-$(uname -m)}" in
  Linux-x86_64 | Linux-amd64) rid=linux-x64 triple=x86_64-linux-gnu ;;
  Linux-aarch64 | Linux-arm64) rid=linux-arm64 triple=aarch64-linux-gnu ;;
  Darwin-x86_64 | Darwin-amd64) rid=osx-x64 triple='' ;;
  Darwin-arm64) rid=osx-arm64 triple='' ;;
  *) echo "dist: unsupported platform $(uname -s) ${ARCH:-$(uname -m)}; ARCH may be amd64 or arm64" >&2; exit 64 ;;
esac
command -v dotnet >/dev/null || { echo "dist: dotnet is not on PATH; install the .NET 10 SDK" >&2; exit 69; }
linker=$(command -v clang || command -v gcc || true)
toolchain=(${linker:+"-p:CppCompilerAndLinker=${linker##*/}"})
if [ -n "$triple" ] && [ "${triple%%-*}" != "$(uname -m)" ] && [ "${AOT:-}" != off ]; then
  if [[ $linker != *clang ]] || ! command -v "$triple-gcc" >/dev/null; then
    echo "dist: Native AOT for $rid needs clang and $triple-gcc; install them, or set AOT=off" >&2
    exit 69
  fi
  toolchain+=("-p:ObjCopyName=$triple-objcopy")
fi
work=artifacts/dist

# FIND-EXPRESSION...
sources() {
  find core ca proxy agent controlplane cli ui Directory.* global.json eng/{dist,restore,ui}.sh eng/notices \
    \( -name node_modules -o -path ui/dist \) -prune -o -type f "$@"
}

fingerprint() {
  {
    echo "$rid $linker ${AOT:-} $(dotnet --version) $(command -v npm || true) ${SourceRevisionId:-}"
    [ ! -e .git ] || git rev-parse HEAD 2>/dev/null || true
    sources ! -name '*.md' -exec cksum {} + | sort
    cksum dist/bin/{konsul-server,konsul-proxy,konsul-controller,konsul-cni,konsulctl} 2>/dev/null || true
  } | cksum
}

if [ "$(cat $work/fingerprint 2>/dev/null)" = "$(fingerprint)" ]; then
  cat $work/warnings >&2
  echo "dist/bin is up to date"
  exit 0
fi
rm -rf $work artifacts/publish
mkdir -p $work
touch $work/started

echo "Restoring packages for $rid"
eng/restore.sh $rid >$work/properties 2>$work/warnings || { code=$?; cat $work/warnings >&2; exit $code; }
cat $work/warnings >&2
read -rd '' -a properties <$work/properties || true

echo "Publishing; the native compilers take a few minutes"
eng/dotnet.sh publish eng/programs.slnf -c Release --no-restore "${properties[@]}" ${toolchain[@]+"${toolchain[@]}"} \
  -nologo -v m -tl:off -clp:NoSummary -p:RunAnalyzers=false |
  sed -uE 's|^ *([^ ]+) -> .*/artifacts/publish/.*|  published \1|; / -> /d' |
  # The linker warns of name lookups in every static program. konsul-cni makes none.
  sed -uE '/: in function .*:$/d; /in statically linked applications/d'

# Renamed into place, so that running programs are not disturbed.
mkdir -p $work/bin dist
builds=()
for pair in Server=konsul-server Proxy=konsul-proxy Cli=konsulctl Kubernetes=konsul-controller Cni=konsul-cni; do
  mv "artifacts/publish/Konsul.Mesh.${pair%=*}/release_$rid/${pair#*=}" $work/bin/
  builds+=("artifacts/bin/Konsul.Mesh.${pair%=*}/release_$rid/${pair#*=}.deps.json")
done
packages=$(dotnet msbuild proxy/Konsul.Mesh.Proxy -getProperty:NuGetPackageRoot)
eng/dotnet.sh run --file eng/notices/Notices.cs -- $work/notices "$packages" "${builds[@]}"
rm -rf dist/bin dist/notices
mv $work/bin $work/notices dist/
[ -n "$(sources -newer $work/started -print)" ] || fingerprint >$work/fingerprint
echo "Published dist/bin in $SECONDS s"
