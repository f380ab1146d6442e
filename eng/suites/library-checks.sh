# shellcheck shell=bash
# Sourced by release.sh: its checks of the package Konsul.Mesh.AspNetCore.
# shellcheck disable=SC2154 # the suite sets $work, $files, $unpacked and $version

# Every package that an app gets through the library is in the SBOM, and has its license text.
library_sbom() {
  local name=Konsul.Mesh.AspNetCore listed package
  listed=$(jq -r '.packages[].name' "$files/$name.$version.spdx.json")
  tar -C "$work" -xf "$files/konsul-mesh-$version-licenses.tar.gz"
  enter_sample sbom
  dotnet restore -v q -nologo -p:NuGetAudit=false
  contains Yarp.ReverseProxy "$(restored_packages)"
  for package in $(restored_packages | grep -v ^Konsul); do
    grep -qxF "$package" <<<"$listed" || { echo "the SBOM lacks $package"; return 1; }
    grep -qF "$package " "$work/konsul-mesh-$version-licenses/$name/THIRD-PARTY-NOTICES.txt" ||
      { echo "the license of $package is missing"; return 1; }
  done
}

# An app compiles against the library alone: the engine's types and its dependencies' are there only at run time.
library_api() {
  local type
  enter_sample api
  dotnet build -v q -nologo -warnaserror -p:NuGetAudit=false
  for type in Konsul.Mesh.Model.QualifiedName Konsul.Mesh.Proxy.Core.ProxyEngine Yarp.ReverseProxy.Forwarder.IHttpForwarder; do
    echo "static class Probe { public static Type Hidden => typeof($type); }" >Probe.cs
    contains 'error CS02' "$(dotnet build -v q -nologo --no-restore)" # CS0234 or CS0246: no such type or namespace
  done
}

# The sample, with Konsul.Mesh.Client beside the library, as one native file. It runs twice, as orders and as the api that orders calls.
library_native() {
  need curl jq python3
  command -v clang >/dev/null || need gcc
  trap 'jobs -p | xargs -r kill -KILL 2>/dev/null' EXIT
  enter_sample native
  dotnet add package Konsul.Mesh.Client --version "$version" --no-restore
  local route='app.MapGet("/key", async () => await new Konsul.Mesh.Client.KonsulClient().GetValueAsync("greeting") ?? "");'
  sed -i "/^await app.RunAsync/i $route" Program.cs
  dotnet publish -v q -nologo -warnaserror -p:NuGetAudit=false -p:PublishAot=true -p:TrimmerSingleWarn=false -o out

  env KONSUL_{HTTP,GRPC,DNS,RAFT}_ADDR=127.0.0.1:0 "$unpacked/bin/konsul-server" --dev --ports-file server.json \
    --default-intention-policy deny &
  eventually test -s server.json
  local server service apps=()
  server=127.0.0.1:$(jq .grpc server.json)
  KONSUL_ADDRESS=127.0.0.1:$(jq .http server.json)
  export KONSUL_ADDRESS
  for service in orders api; do
    free_port >$service.admin
    env -i KONSUL_ADDRESS="$KONSUL_ADDRESS" Konsul__Mesh__Service=$service Konsul__Mesh__Server="$server" \
      Konsul__Mesh__InboundAddr=127.0.0.1:0 Konsul__Mesh__AdminAddr="127.0.0.1:$(<$service.admin)" out/Konsul.Samples.Orders &
    apps+=($!)
  done
  start_caller web "$server"
  start_caller reports "$server"

  eventually "$unpacked/bin/konsulctl" intention create --allow web orders
  "$unpacked/bin/konsulctl" intention create --allow reports orders
  "$unpacked/bin/konsulctl" intention create --allow orders api
  "$unpacked/bin/konsulctl" kv set greeting hello
  eventually orders_answers web / 'called by web 200'
  eventually orders_answers web /stock 'called by orders 200'
  eventually orders_answers reports / 'called by reports 200'
  orders_answers web /refunds ' 200'
  orders_answers reports /refunds ' 403'
  orders_answers web /key hello

  # The dump of a route is the engine's only use of reflection.
  "$unpacked/bin/konsulctl" config write - <<<'{"Kind": "service-defaults", "Name": "api", "Protocol": "http"}'
  "$unpacked/bin/konsulctl" config write - \
    <<<'{"Kind": "service-router", "Name": "api", "Routes": [{"Match": {"HTTP": {"PathPrefix": "/v2"}}}]}'
  eventually orders_dump_has '"/v2"'

  kill "${apps[@]}"
  wait "${apps[0]}"
  wait "${apps[1]}"
  curl -sf --noproxy '*' "http://$KONSUL_ADDRESS/v1/catalog/service/orders" | jq -e 'length == 0'
}

# NAME: enters a copy of the sample whose feed has the release's packages.
enter_sample() {
  mkdir -p "$work/$1/feed"
  cp samples/Konsul.Samples.Orders/{*.cs,*.csproj} samples/Konsul.Samples.Client/nuget.config "$work/$1/"
  cp "$files"/Konsul.Mesh.{AspNetCore,Client}."$version".nupkg "$work/$1/feed/"
  cd "$work/$1" || return

  # An empty package folder, or an earlier build of the same version would be used.
  export NUGET_PACKAGES=$work/packages
}

free_port() { python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])'; }

restored_packages() { jq -r '.libraries | keys[] | split("/")[0]' obj/project.assets.json; }

# NAME SERVER: starts the sidecar of a service that only calls orders. The server's HTTP port stands in for its app.
start_caller() {
  free_port >"$1.port"
  env -i "$unpacked/bin/konsul-proxy" sidecar --server "$2" --service "$1" --service-port "$(jq .http server.json)" \
    --upstream "orders:$(<"$1.port")" --{inbound,outbound,admin,agent}-addr=127.0.0.1:0 &
}

orders_dump_has() { contains "$1" "$(curl -s --noproxy '*' -m 10 "http://127.0.0.1:$(<orders.admin)/config_dump")"; }

# CALLER PATH TEXT
orders_answers() { contains "$3" "$(curl -s --noproxy '*' -m 10 -w ' %{http_code}' "http://127.0.0.1:$(<"$1.port")$2")"; }
