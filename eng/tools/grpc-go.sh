#!/usr/bin/env bash
# Builds tests/support/grpc-apps/app.go and gRPC's interoperability programs into artifacts/grpc-apps, from Debian 13's backports.
# Debian 13's own gRPC for Go lacks xDS. Delete the cache folder grpc-go to get a newer one.
set -euo pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=eng/tools/third-party.sh
. eng/tools/third-party.sh
sources=${XDG_CACHE_HOME:-$HOME/.cache}/konsul-mesh/grpc-go

# The packages that the app imports. Their declared dependencies are ten times as large.
packages() {
  printf 'golang-%s-dev/trixie-backports\n' google-grpc google-genproto google-cloud-compute-metadata cel-expr golang-x-{net,sys,text} \
    github-{cncf-xds,go-jose-go-jose,envoyproxy-go-control-plane,envoyproxy-protoc-gen-validate}
  printf 'golang-%s-dev\n' google-protobuf golang-x-{oauth2,oauth2-google,sync} \
    github-{cespare-xxhash,golang-protobuf-1-5,google-uuid,spiffe-go-spiffe,zeebo-errs}
}

install_go
unpack_packages "$sources" "trixie trixie-backports" packages
export GOPATH=$sources/usr/share/gocode GO111MODULE=off GOTOOLCHAIN=local CGO_ENABLED=0
go build -o artifacts/grpc-apps/app tests/support/grpc-apps/app.go
go build -o artifacts/grpc-apps/interop-client google.golang.org/grpc/interop/client
go build -o artifacts/grpc-apps/interop-server google.golang.org/grpc/interop/server
go vet tests/support/grpc-apps/app.go
