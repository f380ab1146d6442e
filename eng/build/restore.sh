#!/usr/bin/env bash
# restore.sh RID: restores the programs in the best form whose packages are available, and prints its MSBuild properties, one a line.
# Directory.Build.props describes them. Each compromise draws a warning.
#   AOT=auto     all programs but the controller are native if they can be (default)
#   AOT=on       they are native, or the restore fails
#   AOT=pinned   the same, and on the controller's runtime
#   AOT=sdk      the same, on the SDK's runtime
#   AOT=off      they are ReadyToRun files like the controller
set -euo pipefail
cd "$(dirname "$0")/../.."
rid=$1
warn() { echo "dist: warning: $*" >&2; }

case ${AOT:=auto} in
  auto) forms=(pinned sdk off) ;;
  on) forms=(pinned sdk) ;;
  pinned | sdk | off) forms=("$AOT") ;;
  *) echo "dist: AOT must be auto, on, pinned, sdk or off, not \"$AOT\"" >&2; exit 64 ;;
esac
if [ "$AOT" != off ] && ! command -v clang >/dev/null && ! command -v gcc >/dev/null; then
  [ "$AOT" = auto ] || { echo "dist: AOT=$AOT needs clang or gcc" >&2; exit 69; }
  forms=(off)
fi

# The pinned runtime is a floor. An SDK that has reached it brings its own, and one that has not is the last resort.
property() { dotnet msbuild proxy/Konsul.Mesh.Proxy "-getProperty:$1"; }
pinned=$(property PinnedRuntimeVersion)
bundled=$(property BundledNETCoreAppPackageVersion)
newest=$(printf '%s\n' "$pinned" "$bundled" | sort -V | tail -n 1)
runtimes=("$newest")
[ "$newest" = "$bundled" ] || runtimes+=("$bundled")

# Sets ready_to_run, runtime, aot and properties to the first combination that restores.
restore() {
  local output
  for ready_to_run in true false; do
    for runtime in "${runtimes[@]}"; do
      for aot in "${forms[@]}"; do
        properties=("-p:DistRuntime=$rid" "-p:PinnedRuntimeVersion=$runtime" "-p:DistAot=$aot" "-p:DistReadyToRun=$ready_to_run")
        ! output=$(eng/build/dotnet.sh restore eng/build/programs.slnf "${properties[@]}" -v q 2>&1) || return 0
        # NU1101 to NU1103 say that a package or version does not exist. No other form would help with another error.
        [[ $output =~ NU110[123] ]] || break 3
      done
    done
  done
  echo "$output" >&2
  return 1
}
restore

update="Update the SDK to get its security fixes."
if [ "$runtime" != "$newest" ]; then
  warn "the programs use .NET runtime $runtime, because $newest is unavailable. $update"
elif [ "$aot" = sdk ] && [ "$bundled" != "$newest" ]; then
  warn "the native programs use .NET runtime $bundled, because Native AOT for $newest is unavailable. $update"
fi
if [ "$aot" = off ] && [ "$AOT" = auto ]; then
  warn "Native AOT needs clang or gcc and the package Microsoft.NETCore.App.Runtime.NativeAOT; the programs will be larger and slower"
fi
if [ "$ready_to_run" = false ]; then
  warn "the ReadyToRun compiler (Microsoft.NETCore.App.Crossgen2) is unavailable; the programs will start more slowly"
fi
printf '%s\n' "${properties[@]}"
