#!/usr/bin/env bash
# make dist: publishes konsul-server, konsul-proxy, konsul-controller, konsul-cni and konsulctl to dist/bin, each as one file.
# Their libraries' licenses go to dist/notices. It compiles only the programs whose sources or toolchain have changed.
#   ARCH=amd64|arm64   the target (default: this machine's). For the other one, Native AOT needs clang and Debian's cross compiler
#   AOT                see eng/build/restore.sh
#   SourceRevisionId   the commit that --version shows (default: HEAD)
#   PROGRAM_CACHE      where compiled programs are kept (default: artifacts/compiled)
#   NO_STAMP=1         leaves the commit to a later eng/build/stamp.sh
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/build/program-inputs.sh
. eng/build/program-inputs.sh

case "$(uname -s)-${ARCH:-$(uname -m)}" in
  Linux-x86_64 | Linux-amd64) rid=linux-x64 triple=x86_64-linux-gnu ;;
  Linux-aarch64 | Linux-arm64) rid=linux-arm64 triple=aarch64-linux-gnu ;;
  Darwin-x86_64 | Darwin-amd64) rid=osx-x64 triple='' ;;
  Darwin-arm64) rid=osx-arm64 triple='' ;;
  *) echo "dist: unsupported platform $(uname -s) ${ARCH:-$(uname -m)}; ARCH may be amd64 or arm64" >&2; exit 64 ;;
esac
command -v dotnet >/dev/null || { echo "dist: dotnet is not on PATH; install the .NET 11 SDK" >&2; exit 69; }
linker=$(command -v clang || command -v gcc || true)
toolchain=(${linker:+"-p:CppCompilerAndLinker=${linker##*/}"})
if [ -n "$triple" ] && [ "${triple%%-*}" != "$(uname -m)" ] && [ "${AOT:-}" != off ]; then
  if [[ $linker != *clang ]] || ! command -v "$triple-gcc" >/dev/null; then
    echo "dist: Native AOT for $rid needs clang and $triple-gcc; install them, or set AOT=off" >&2
    exit 69
  fi
  toolchain+=("-p:ObjCopyName=$triple-objcopy")
fi
work=artifacts/dist cache=${PROGRAM_CACHE:-artifacts/compiled}
kept_builds=3

# The C library counts, because konsul-cni contains it.
describe_toolchain() {
  echo "$rid ${AOT:-auto} $(dotnet --version)"
  [ -n "$linker" ] || return 0
  "$linker" --version
  cksum "$("$linker" -print-file-name=libc.a)" /usr/"$triple"/lib/libc.a 2>/dev/null || true
}
toolchain_description=$(describe_toolchain)

# PROGRAM: prints the cache's folder for its present sources. Without npm, the server is built without its web UI.
cache_entry() {
  local key
  key=$({ echo "$toolchain_description"; source_checksums "$1"; [ "$1" != konsul-server ] || command -v npm || true; } | cksum)
  echo "$cache/$1-${key// /-}"
}

# Shortens MSBuild's output, and reports every half minute while the native compiler is silent.
show_progress() {
  local line waiting_since=$SECONDS
  while true; do
    if IFS= read -r -t 30 line; then
      case $line in
        *' -> '*/artifacts/publish/*) echo "  published $(awk '{print $1}' <<<"$line") after $SECONDS s" ;;
        *' -> '*) echo "  built $(awk '{print $1}' <<<"$line")" ;;
        # The linker warns of name lookups in every static program. konsul-cni makes none.
        *': in function '*: | *'in statically linked applications'* | *'Generating native code') ;;
        *) echo "$line" ;;
      esac
    elif [ $((SECONDS - waiting_since)) -ge 29 ]; then
      echo "  still compiling after $SECONDS s"
    else
      return 0
    fi
    waiting_since=$SECONDS
  done
}

# PROGRAM...: writes each to $work/PROGRAM, with its notices and the warnings of the restore.
compile() {
  local program project projects='' properties builds=() packages
  echo "Compiling $* for $rid. All five programs take about 15 minutes on two cores; make programs builds for the JIT instead."
  eng/build/restore.sh $rid >$work/properties 2>$work/warnings || { code=$?; cat $work/warnings >&2; exit $code; }
  read -rd '' -a properties <$work/properties || true
  for program; do
    project=$(project_of "$program")
    projects+="${projects:+, }\"$(folder_of "$project")/$project.csproj\""
    builds+=("artifacts/bin/$project/release_$rid/$program.deps.json")
  done
  echo "{\"solution\": {\"path\": \"../../Konsul.Mesh.sln\", \"projects\": [$projects]}}" >$work/changed.slnf

  eng/build/dotnet.sh publish $work/changed.slnf -c Release --no-restore "${properties[@]}" ${toolchain[@]+"${toolchain[@]}"} \
    -nologo -v m -tl:off -clp:NoSummary -p:RunAnalyzers=false "-p:SourceRevisionId=$(eng/build/stamp.sh --placeholder)" | show_progress
  packages=$(dotnet msbuild proxy/Konsul.Mesh.Proxy -getProperty:NuGetPackageRoot)
  eng/build/dotnet.sh run --file eng/build/notices/Notices.cs -- $work/new-notices "$packages" "${builds[@]}"
  for program; do
    mkdir "$work/$program"
    mv "artifacts/publish/$(project_of "$program")/release_$rid/$program" "$work/$program/"
    mv "$work/new-notices/$program" "$work/$program/notices"
    cp $work/warnings "$work/$program/"
  done
}

# PROGRAM ENTRY: keeps the program unless its sources changed while it was compiled, and drops its oldest builds.
save_to_cache() {
  [ "$(cache_entry "$1")" = "$2" ] || return 0
  cp -R "$work/$1" "$2.partial"
  mv "$2.partial" "$2"
  # shellcheck disable=SC2012 # this script chose the names
  ls -dt "$cache/$1"-[0-9]* | tail -n +$((kept_builds + 1)) | while read -r old; do rm -rf "$old"; done
}

rm -rf $work artifacts/publish "$cache"/*.partial
mkdir -p $work/{bin,notices} "$cache" dist
changed=() changed_entries=()
for program in "${programs[@]}"; do
  entry=$(cache_entry "$program")
  if [ -d "$entry" ]; then
    touch "$entry"
    cp -R "$entry" "$work/$program"
  else
    changed+=("$program")
    changed_entries+=("$entry")
  fi
done
if [ ${#changed[@]} -gt 0 ]; then
  compile "${changed[@]}"
  for index in "${!changed[@]}"; do save_to_cache "${changed[index]}" "${changed_entries[index]}"; done
fi

for program in "${programs[@]}"; do
  mv "$work/$program/$program" $work/bin/
  mv "$work/$program/notices" "$work/notices/$program"
done
sort -u $work/*/warnings >&2
[ -n "${NO_STAMP:-}" ] || eng/build/stamp.sh "${SourceRevisionId:-$([ ! -e .git ] || git rev-parse HEAD)}" $work/bin/*

# Renamed into place, so that running programs are not disturbed.
rm -rf dist/bin dist/notices
mv $work/bin $work/notices dist/
echo "Published dist/bin in $SECONDS s; compiled ${#changed[@]} of ${#programs[@]} programs"
