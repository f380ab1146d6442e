# shellcheck shell=bash
# The table of test suites, which eng/test/verify.sh sources. Each row is:
#
#   suite NAME NEEDS RUNS COMMAND INPUT...
#
#   NEEDS   nothing; the solution's build; programs, which may use the JIT; the images; or the files of a release
#   RUNS    shared, beside other suites; or alone, because it asserts deadlines or that no request fails
#   INPUT   a file, a folder or a Git glob whose change can affect the suite. A folder does not include its Markdown pages
#
# The gate runs after every change. Its inputs are the paths that no other suite needs to see. A path in no row fails the gate.
# Shared suites start in the order of the table, so the longest come first.
# shellcheck disable=SC2034 # eng/test/verify.sh uses native_inputs

core=core/Konsul.Mesh
plane=controlplane/Konsul.Mesh
proxy=proxy/Konsul.Mesh
features=$plane.Server/Features
sidecar=$proxy.Proxy.Sidecar
controller=$plane.Kubernetes
e2e=tests/e2e/Konsul.Mesh.EndToEnd.Tests

# A change to one of these can break the native or trimmed programs alone, so the suites then run on those. So can a JSON context.
native_inputs=('Directory.*' global.json {agent,ca,cli,controlplane,core,proxy}'/*/*.csproj' '**/TrimmerRoots.xml'
  eng/build/{dist,program-inputs,restore,stamp}.sh)

toolchain=("${native_inputs[@]}" Konsul.Mesh.sln eng/build/{programs.sh,dotnet.sh,'*.slnf'})
harness=("${toolchain[@]}" tests/support/Konsul.Mesh.TestKit "$e2e/*" eng/test/xunit.sh eng/tools/install-test-tools.sh)
hosting=("$core".{Formats,Hosting,Net,Telemetry})
storage=("$plane".{Etcd,Log,Raft,Raft.Host,State} "$core.Wire")
server=("$plane.Server/*" "$plane".Server/{Authorization,Composition,Configuration,ConsulAgent,Http,Replication,Scheduling,Startup})
engine=("$proxy".{Http,Otlp,Passwords,Proxy,Proxy.Control,Proxy.Core,Proxy.Sidecar,Transport} "$core.Jwt" ca/Konsul.Mesh.Identity)
library=(client/Konsul.Mesh.AspNetCore)
images=("${toolchain[@]}" 'Dockerfile.*' .dockerignore eng/images eng/build/notices eng/build/ui.sh)
pods=("${images[@]}" deploy/k8s/chart "$controller/*" "$controller"/{Configuration,Runtime,Startup}
  eng/k8s/{apps,cluster,cluster.sh,common.sh,e2e.sh,images.sh,kube.py,scenarios.py,tools.sh})

suite gate nothing alone .ci/run \
  .ci .github .editorconfig .gitattributes .gitignore .globalconfig BannedSymbols.txt Makefile bench samples tests/unit tests/integration \
  tests/support/Konsul.Mesh.Corpus eng/{bench,lint,platforms,test,tools} eng/k8s/conformance{,.sh,-scenario.sh} \
  eng/suites/{arm64,cgroup2,corpus,fuzz,fuzz-dns,sim}.sh eng/suites/cgroup2 eng/build/demo.sh

suite long build shared 'eng/test/xunit.sh long' \
  "${toolchain[@]}" tests/support/Konsul.Mesh.TestKit tests/integration/Konsul.Mesh.{Etcd,Proxy,Proxy.Core,Server,Settings}.Tests \
  tests/unit/Konsul.Mesh.{Cli,Discovery,State}.Tests "${engine[@]}" "${server[@]}" "$core.Model" "$plane".{Api,Discovery,Etcd} \
  "$features"/{Acl,Ca,Diagnostics,Federation,HealthChecks,Issuers,Liveness} "$controller/Rollouts" \
  cli/Konsul.Mesh.Cli/Commands/{Rollout,Snapshot}
suite simulation build shared 'eng/test/xunit.sh simulation' \
  "${toolchain[@]}" tests/support/Konsul.Mesh.Simulation tests/integration/Konsul.Mesh.{Raft.Host,Simulation,Transport}.Tests \
  tests/unit/Konsul.Mesh.{Discovery,Raft,State}.Tests tests/integration/Konsul.Mesh.Server.Tests/Features/Rollouts \
  "${storage[@]}" "$features/Rollouts" "$proxy.Transport"
suite site nothing shared eng/site/build.sh \
  '**/*.md' docs eng/site
suite tutorials build shared 'eng/test/xunit.sh tutorials' \
  "${harness[@]}" "$e2e"/{Deployments,Tutorials} docs/tutorial{,-dotnet}.md eng/build/library.sh "${library[@]}" \
  cli/Konsul.Mesh.Cli/Commands/{Config,Intention,Service,Traffic} samples/Konsul.Samples.Client/nuget.config

suite upgrade programs shared 'eng/test/xunit.sh upgrade' \
  "${harness[@]}" "$e2e"/{Deployments,Upgrades} tests/support/Konsul.Mesh.Releases eng/release/previous-release.sh "${storage[@]}" \
  "$core".{Model/Versioning,Telemetry} "$proxy".{Proxy.Control,Transport} "$plane".{Api/Replication,Discovery} ca \
  agent/Konsul.Mesh.Proxy.NodeAgent "$features"/{Federation,History,Issuers,Keys,Peerings,Snapshots} docs/reference/metrics.md
suite cluster programs shared 'eng/test/xunit.sh cluster' \
  "${harness[@]}" "$e2e/Cluster" "${storage[@]}" "${server[@]}" "$plane.Api/Replication" "$proxy.Proxy.Control" ca \
  "$features"/{Autopilot,Ca,Cluster,Fleet,History,Issuers,Keys,Liveness,Proxies,Rollouts,Sessions,Snapshots,Transactions}
suite e2e programs shared 'eng/test/xunit.sh e2e' \
  "${harness[@]}" "$e2e"/{Attacks,Capture,Diagnosis,InProcess,Monitoring,Platforms,Traffic} "${engine[@]}" "${server[@]}" \
  "${hosting[@]}" "${library[@]}" "$core".{ApiClient,Contracts,Injection,Model} "$plane".{Api,Discovery} ca cli \
  deploy/{grafana,prometheus} docs/guides/monitoring.md \
  "$features"/{Ca,ConfigEntries,Diagnostics,Fleet,Intentions,Monitoring,Proxies,Registration,Rehearsal,Secrets,Storage,Traffic}
suite deployments programs shared 'eng/test/xunit.sh deployments' \
  "${harness[@]}" "$e2e"/{Agents,Deployments,Secrets} "${server[@]}" "${hosting[@]}" agent/Konsul.Mesh.Proxy.NodeAgent \
  "$sidecar"/{Joining,Options,Registration,Restart,Secrets} "$features"/{Audit,Database,Login,NodeAgents,Secrets,Vault} \
  docs/{quickstart,guides/cluster,guides/nomad}.md samples/Konsul.Samples.Api
suite clients programs shared 'eng/test/xunit.sh clients' \
  "${harness[@]}" "$e2e"/{Clients,Dns} client/Konsul.Mesh.Client "$core".{Formats,Model} "$plane".{Api,Dns} \
  "$plane".Server/{Authorization,ConsulAgent,Http} cli/Konsul.Mesh.Cli/Commands/Lock docs/guides/{acme,ingress-nginx}.md \
  "$features"/{Acl,Agent,Catalog,ConfigEntries,Coordinates,EtcdGateway,Events,HealthChecks,Login,Queries,Sessions,Transactions}
suite manifests programs shared eng/suites/manifests.sh \
  "${toolchain[@]}" eng/suites/manifests.sh tests/e2e/Konsul.Mesh.Manifests.Tests deploy/{argocd,k8s} "$controller" "$core.Injection" \
  cli/Konsul.Mesh.Cli/Commands/{Inject,Migrate/Ingress,Rbac} docs/guides/{gateway-api,gateway-policies,ingress-nginx}.md
suite ui programs shared 'eng/test/xunit.sh ui' \
  "${harness[@]}" "$e2e/WebUi" ui eng/build/ui.sh "$core.Contracts" "$features"/{Login,WebUi} cli/Konsul.Mesh.Cli/Commands/Login
suite library programs shared 'eng/test/xunit.sh library' \
  "${harness[@]}" "$e2e"/{InProcess,Library} "${engine[@]}" "${library[@]}" \
  tests/integration/Konsul.Mesh.Proxy.Core.Tests/{Fidelity,Interop}
suite framework programs shared eng/suites/framework.sh \
  "${toolchain[@]}" eng/suites/{checks,framework}.sh tests/e2e/Konsul.Mesh.Framework.Tests "${engine[@]}" "${library[@]}" \
  docs/guides/dotnet-mesh.md
# The gate runs these tests too, but never on the native programs.
suite smoke programs shared 'eng/test/xunit.sh smoke' \
  "${harness[@]}" "$e2e/Smoke"
suite package release shared eng/suites/package.sh \
  "${toolchain[@]}" eng/suites/{checks,load-balancers,package}.sh eng/build/{install.sh,notices} eng/release/{common,package}.sh NOTICE \
  deploy/{load-balancers,systemd} samples/Konsul.Samples.Client 'client/*/*.csproj'
suite systemd images shared eng/suites/systemd.sh \
  "${toolchain[@]}" eng/suites/{checks.sh,systemd,systemd.sh,vm} eng/build/install.sh deploy/systemd "$core.Hosting"
suite images images shared eng/suites/images.sh \
  "${images[@]}" eng/suites/{checks,images}.sh deploy/compose
suite release release shared eng/suites/release.sh \
  "${images[@]}" eng/suites/{checks,library-checks,release}.sh eng/{release,k8s/release-scenario.sh} 'client/*/*.csproj' 'client/*/*.targets' \
  'client/*/PublicAPI.*'

suite soak programs alone 'eng/suites/soak.sh 1 1' \
  "${harness[@]}" "$e2e"/{Deployments,Soak} eng/suites/soak.sh "$plane".{Etcd,Log,Raft,Raft.Host} "$features"/{Ca,Issuers,Storage}
suite neighbors programs alone 'eng/test/xunit.sh neighbors' \
  "${harness[@]}" "$e2e/Neighbors" "${engine[@]}"
suite proxyless programs alone 'eng/test/xunit.sh proxyless' \
  "${harness[@]}" "$e2e/Proxyless" tests/support/grpc-apps eng/tools/grpc-go.sh "$proxy.Proxy.Xds" "$sidecar/XdsHost.cs" \
  "$plane.Api/Features/Workloads"
suite aspire programs alone eng/suites/aspire.sh \
  "${toolchain[@]}" eng/suites/aspire.sh tests/e2e/Konsul.Mesh.Aspire.Tests client/Konsul.Mesh.Aspire.Hosting "${library[@]}"
suite wan programs alone 'eng/test/xunit.sh wan' \
  "${harness[@]}" "$e2e/Wan" "$features"/{Federation,Peerings} "$plane".State/{Federation,Peerings} "$plane.Discovery/Remote" \
  "$proxy.Proxy.Core/Gateways/Mesh" docs/guides/disaster-recovery.md

suite k8s-chart images alone "ONLY='comparison egress helm' eng/k8s/e2e.sh" \
  "${pods[@]}" eng/k8s/{compare.sh,egress-scenario.sh,helm,helm-scenario.sh} tests/e2e/Konsul.Mesh.Comparison.Tests \
  "$controller"/{Catalog,Clusters,Peering,Redis,Resources,Rollouts,Secrets,Trust,Webhooks} "$core.Injection" "$sidecar/Capture"
suite k8s-tutorial images alone 'ONLY=tutorial eng/k8s/e2e.sh' \
  "${pods[@]}" eng/k8s/{tutorial,tutorial-scenario.sh} docs/tutorial-kubernetes.md deploy/k8s/samples/tutorial \
  "$controller"/{Resources,Rollouts}
suite k8s-gateway images alone 'ONLY=gateway eng/k8s/e2e.sh' \
  "${pods[@]}" eng/k8s/{gateway-api.yaml,gateway-scenario.sh,gateway_api} "$controller"/{GatewayApi,Gateways}
suite k8s-library images alone 'ONLY=library eng/k8s/e2e.sh' \
  "${pods[@]}" eng/k8s/{library,library-scenario.sh} "$controller/Webhooks" "$core.Injection"
suite k8s-kustomize images alone 'ONLY=kustomize eng/k8s/e2e.sh' \
  "${images[@]}" eng/k8s/{cluster,cluster.sh,common.sh,e2e.sh,images.sh,load.yaml,scenario.sh} deploy/k8s/{base,samples}
suite k8s-cni images alone 'ONLY=cni eng/k8s/e2e.sh' \
  "${pods[@]}" eng/k8s/{cni,cni-scenario.sh} "$controller/Cni" agent/Konsul.Mesh.Cni "$core.Injection"
suite k8s-nodes images alone 'ONLY=nodes eng/k8s/e2e.sh' \
  "${pods[@]}" eng/k8s/{nodes,nodes-scenario.sh,previous-images.sh} eng/release/previous-release.sh "$controller/Clusters" "$proxy.Proxy.Control"
suite k8s-platforms images alone 'ONLY=platforms eng/k8s/e2e.sh' \
  "${pods[@]}" eng/k8s/{assign-ids.py,ipv6-scenario.sh,platform-scenario.sh} "$controller/Platforms"
