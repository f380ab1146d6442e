#!/usr/bin/env bash
# image.sh DIR: builds App.cs, and loads it into the local cluster in DIR as an image with this machine's .NET runtime.
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=eng/images/apps.sh
. eng/images/apps.sh
dir=$1 root=$1/library-image
dotnet=$(realpath "$(command -v dotnet)")
home=${dotnet%/*}

eng/build/dotnet.sh build eng/k8s/library/App.cs -c Release -v q -nologo -p:RunAnalyzers=false -o "$root/app" >&2
cp -R --parents "$home/host" "$home/shared" "$root"

# The runtime loads OpenSSL by name, so ldd does not list it.
copy_linked "$root" "$dotnet" "$home"/shared/Microsoft.NETCore.App/*/libcoreclr.so "$(command -v openssl)"
chmod -R a+rX "$root"
eng/k8s/cluster.sh image "$dir" konsul-mesh/e2e-library:test "$root" \
  "{\"Entrypoint\": [\"$dotnet\", \"/app/App.dll\"], \"Env\": [\"HTTP_PORTS=8080\"], \"User\": \"1654\"}"
rm -r "$root"
