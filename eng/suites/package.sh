#!/usr/bin/env bash
# make test-package: uses the tarball, the NuGet package and make install as a user would. NO_BUILD=1 uses dist/bin as it is.
#   eng/suites/package.sh [CHECK...]   runs only the named checks
set -uo pipefail
cd "$(dirname "$0")/../.." || exit
PATH=$PATH:/usr/sbin
# shellcheck source=eng/suites/checks.sh
. eng/suites/checks.sh
eng/release/package.sh || { echo "0 passed, 1 failed"; exit 1; }
unset MAKEFLAGS MAKELEVEL NO_BUILD KONSUL_BIN

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
chmod 755 "$work"
mkdir -m 777 "$work/home"
release=$work/release
mkdir "$release" && tar -C "$release" --strip-components 1 -xf dist/konsul-mesh-*.tar.gz
commit=$(cut -c 1-12 <<<"${SourceRevisionId:-$([ ! -e .git ] || git rev-parse HEAD)}")

# A non-root user with no SDK, no passwd entry, no home and nowhere to extract files to.
user=(env -i PATH=/usr/bin:/bin DOTNET_ROOT=/nonexistent DOTNET_BUNDLE_EXTRACT_BASE_DIR=/dev/null/none)
[ "$(id -u)" != 0 ] || user=(setpriv --reuid 61234 --regid 61234 --clear-groups "${user[@]}")

checksums() { cd dist; sha256sum --check --strict SHA256SUMS; }

manual() {
  local page link links
  diff -r docs "$release/docs"
  cd "$release"
  test -s NOTICE
  test -s notices/konsul-proxy/THIRD-PARTY-NOTICES.txt
  for page in README.md CHANGELOG.md SECURITY.md docs/*.md docs/guides/upgrade.md docs/reference/performance.md; do
    links=$(grep -oP '\]\(\K[\w./-]+(?=[#)])' "$page")
    for link in $links; do
      [ -e "$(dirname "$page")/$link" ] || { echo "$page links to $link, which is not in the tarball"; return 1; }
    done
  done
}

each_program_alone() {
  for program in konsul-server konsul-proxy konsulctl; do
    install -D "$release/bin/$program" "$work/alone/$program"
    contains "$program" "$("${user[@]}" "$work/alone/$program" --help)"
    contains "${commit:+(commit $commit)}" "$("${user[@]}" "$work/alone/$program" --version)"
    rm "$work/alone/$program"
  done
}

# UNIT INSTANCE VARIABLE=VALUE...: runs the unit's ExecStart line, with its directories below $work and free ports.
start_unit() {
  local command environment
  read -ra environment < <(sed -n 's/^Environment=//p' "$release/systemd/$1")
  read -ra command < <(sed -n "s|%i|$2|g; s|%E|$work|g; s|%[St]|$work/home|g; s|^ExecStart=/usr/local|$release|p" "$release/systemd/$1")
  "${user[@]}" "${environment[@]}" KONSUL_PORTS_FILE="$work/home/$2.json" "${@:3}" "${command[@]}" &
  eventually test -s "$work/home/$2.json"
}
port() { jq -e ".$2" "$work/home/$1.json"; }
web_gets() { contains "$1" "$(curl -si --noproxy '*' -m 5 "http://127.0.0.1:$upstream/")"; }

main_job() {
  need python3 jq curl
  trap 'jobs -p | xargs -r kill -KILL 2>/dev/null' EXIT
  python3 -uc 'import http.server as h, socket
class App(h.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header("Caller", self.headers["x-forwarded-client-cert"])
        self.end_headers()
app = h.ThreadingHTTPServer(("127.0.0.1", 0), App)
free = socket.create_server(("127.0.0.1", 0)).getsockname()[1]
print(app.server_port, free)
app.serve_forever()' >"$work/app" &
  eventually grep -q . "$work/app"
  read -r app upstream <"$work/app"
  install -D -m 644 -t "$work/konsul" "$release"/systemd/*.yaml
  sed "s/8080/$app/; s/9191/$upstream/" "$release/systemd/sidecar-web.yaml" >"$work/konsul/sidecar-web.yaml"
  printf 'service: api\nservice_port: %s\nprotocol: http\n' "$app" >"$work/konsul/sidecar-api.yaml"
  chmod -R a+rX "$work/konsul"

  start_unit konsul-server.service server KONSUL_{HTTP,GRPC,DNS,RAFT}_ADDR=127.0.0.1:0
  pids=($!)
  for service in api web; do
    start_unit konsul-sidecar@.service $service KONSUL_{ADMIN,AGENT,INBOUND,OUTBOUND}_ADDR=127.0.0.1:0 \
      KONSUL_SERVER="127.0.0.1:$(port server grpc)"
    pids=($! "${pids[@]}")
  done
  ctl=("${user[@]}" KONSUL_ADDRESS="127.0.0.1:$(port server http)" "$release/bin/konsulctl")
  "${ctl[@]}" intention create --allow '*' api
  eventually web_gets /svc/web # api's sidecar took this identity from the client certificate
  "${ctl[@]}" intention create --deny web api
  eventually web_gets ' 403 '
  for pid in "${pids[@]}"; do kill "$pid"; wait "$pid"; done
}

sample_says() { contains "$2" "$(curl -s --noproxy '*' -m 5 "$sample/$1")"; }

dotnet_client() {
  need jq curl
  trap 'jobs -p | xargs -r kill -KILL 2>/dev/null' EXIT
  mkdir -p "$work/sample/feed"
  cp samples/Konsul.Samples.Client/{*.cs,*.csproj,nuget.config} "$work/sample/"
  cp dist/Konsul.Mesh.Client.*.nupkg "$work/sample/feed/"
  cd "$work/sample"
  # An empty package folder, or an earlier build of the same version would be used.
  NUGET_PACKAGES=$work/packages dotnet build -v q -nologo -p:RunAnalyzers=false -p:NuGetAudit=false -o out
  cmp feed/*.nupkg "$work"/packages/konsul.mesh.client/*/*.nupkg

  token=7a26e700-0000-4000-8000-000000000001
  "${user[@]}" KONSUL_{HTTP,GRPC,DNS,RAFT}_ADDR=127.0.0.1:0 "$release/bin/konsul-server" --dev --ports-file "$work/home/dev.json" \
    --acl-enabled --initial-management-token $token &
  server=$!
  eventually test -s "$work/home/dev.json"
  address=127.0.0.1:$(port dev http)
  ctl=("${user[@]}" KONSUL_ADDRESS="$address" KONSUL_TOKEN="$token" "$release/bin/konsulctl")
  eventually "${ctl[@]}" kv set sample/Greeting hello
  echo $token >token
  env -i DOTNET_ROOT="${DOTNET_ROOT:-}" KONSUL_AGENT_ADDRESS="$address" KONSUL_TOKEN_FILE=token \
    "$(command -v dotnet)" out/Konsul.Samples.Client.dll --urls http://127.0.0.1:0 >log 2>&1 &
  app=$!
  eventually grep -q 'Now listening' log || { cat log; return 1; }
  sample=$(sed -n 's/.*Now listening on: //p' log)
  sample_says greeting hello
  "${ctl[@]}" service register greeter 127.0.0.1 "${sample##*:}"
  "${ctl[@]}" kv set sample/Greeting changed
  eventually sample_says call/greeter changed
  eventually grep -q 'Running the schedule' log
  kill "$app"; wait "$app"
  curl -sf --noproxy '*' -H "X-Consul-Token: $token" "http://$address/v1/session/list" | jq -e 'length == 0'
  kill "$server"; wait "$server"
}

make_install() {
  make install NO_BUILD=1 PREFIX=/opt/konsul DESTDIR="$work/staged"
  grep '^ExecStart=/opt/konsul/bin/konsul-server ' "$work/staged/opt/konsul/lib/systemd/system/konsul-server.service"
  cmp dist/bin/konsul-proxy "$work/staged/opt/konsul/bin/konsul-proxy"
  # The checkout may be unreadable for that user.
  mkdir "$work/source"
  cp -R --parents Makefile eng/build/install.sh deploy/systemd dist/bin "$work/source/"
  chmod -R a+rX "$work/source"
  "${user[@]}" make -C "$work/source" install NO_BUILD=1 PREFIX="$work/home/my apps"
  "${user[@]}" "$work/home/my apps/bin/konsulctl" --version
  contains 'cannot write' "$("${user[@]}" make -C "$work/source" install PREFIX=/dev/null/x 2>&1)"
  contains 'absolute path' "$(make install PREFIX=relative 2>&1)"
}

systemd_units() {
  need systemd-analyze
  make install NO_BUILD=1 PREFIX="$work/with space"
  cd "$work/with space/lib/systemd/system"
  report=$(systemd-analyze verify --man=no ./konsul-server.service ./konsul-sidecar@web.service 2>&1) || { echo "$report"; return 1; }
  if grep konsul <<<"$report"; then return 1; fi # unknown keys are only warnings
}

load_balancers() {
  need ip haproxy nginx curl
  unshare --net --pid --fork true || skip "running the samples needs root and namespaces"
  unshare --net --pid --fork --kill-child --mount-proc eng/suites/load-balancers.sh "$release/bin" "$release/load-balancers" "$work/lb"
}

# A checkout as Git for Windows makes it has the same bytes as any other.
crlf_checkout() {
  [ -e .git ] || skip "this is not a git checkout"
  git -c core.autocrlf=true checkout-index --all --prefix "$work/crlf/"
  git -c core.autocrlf=false checkout-index --all --prefix "$work/lf/"
  diff -rq "$work/lf" "$work/crlf"
}

# PINNED: prints the properties and warnings of a restore with that runtime pinned.
restore_with() {
  sed -i -E "s|(<PinnedRuntimeVersion>)[^<]*|\1$1|" Directory.Build.props
  AOT=off eng/build/restore.sh linux-x64 2>&1
}

runtime_choice() {
  local bundled result
  bundled=$(dotnet msbuild proxy/Konsul.Mesh.Proxy -getProperty:BundledNETCoreAppPackageVersion)
  mkdir "$work/pinned"
  tar -c --exclude node_modules agent ca cli controlplane core eng proxy Directory.* global.json Konsul.Mesh.sln | tar -x -C "$work/pinned"
  cd "$work/pinned"

  result=$(restore_with 11.0.0)
  contains "PinnedRuntimeVersion=$bundled" "$result"
  [[ $result != *warning* ]]

  result=$(restore_with 11.0.999)
  contains "PinnedRuntimeVersion=$bundled" "$result"
  contains "because 11.0.999 is unavailable" "$result"
}

[ $# -gt 0 ] || set -- checksums manual each_program_alone main_job dotnet_client make_install systemd_units load_balancers \
  crlf_checkout runtime_choice
run_checks "$@"
