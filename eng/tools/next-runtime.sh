#!/usr/bin/env bash
# Assembles the next major version of .NET and ASP.NET Core from their NuGet packages, without an SDK, and prints its folder.
set -euo pipefail
cd "$(dirname "$0")/../.."
version=11.0.0
rid=linux-$(uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/')
root=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/dotnet-$version
frameworks=(Microsoft.NETCore.App Microsoft.AspNetCore.App)

if [ ! -x "$root/dotnet" ]; then
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  {
    echo '<Project Sdk="Microsoft.NET.Sdk"><PropertyGroup><TargetFramework>net10.0</TargetFramework></PropertyGroup><ItemGroup>'
    printf "<PackageDownload Include=\"%s.Runtime.$rid\" Version=\"[$version]\" />" "${frameworks[@]}"
    echo '</ItemGroup></Project>'
  } >"$work/fetch.csproj"
  eng/build/dotnet.sh restore "$work/fetch.csproj" --packages "$work/packages" -v q >&2

  for framework in "${frameworks[@]}"; do
    mkdir -p "$root/shared/$framework/$version"
    find "$work/packages/${framework,,}.runtime.$rid/$version/runtimes" -type f -exec cp -t "$root/shared/$framework/$version" {} +
  done
  mkdir -p "$root/host/fxr/$version"
  cp "$root/shared/Microsoft.NETCore.App/$version/libhostfxr.so" "$root/host/fxr/$version/"

  # The program dotnet only loads the newest host beside it, so any version's will do.
  cp -L "$(command -v dotnet)" "$root/dotnet"
fi
echo "$root"
