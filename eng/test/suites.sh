# shellcheck shell=bash
# The table of test suites. It is their only definition: make test-NAME, make verify and xunit.sh read it through table.sh. Each row is:
#
#   suite NAME DESCRIPTION COLUMN=VALUE... -- INPUT...
#
# The first value of each column is its default.
#
#   needs          programs, which may use the JIT; nothing; the solution's build; the images; or the files of a release
#   runs           shared, beside other suites; alone, because it asserts deadlines or that no request fails; or
#                  idle, on the CPU time that the others leave, because it has no deadline
#   when           always, in make verify and make test-all; for a change, in make verify alone; or nightly, in neither
#   command        eng/test/xunit.sh NAME, or another one
#   namespaces     the suite's namespaces in the end-to-end project; "others" are those that no row names
#   classes        serial, because they assert deadlines or share one mesh; or parallel, because they mostly wait
#   old_release    what it runs of the newest release: none; programs, the server and the proxy; or images, with the controller too
#
# An input is a file, a folder or a Git glob whose change can affect the suite. A folder does not include its Markdown pages.
# "project:NAME" is the folder of Konsul.Mesh.NAME and of each project that it references, directly or not. "references:NAME" is only the
# latter, for a large project whose own folders are listed by feature.
#
# The gate runs after every change. Its inputs are the paths that no other suite needs to see. A path in no row fails the gate.
# Shared suites start in the order of the table, so the longest come first.
# shellcheck disable=SC2034 # verify.sh uses native_inputs and native_suites

plane=controlplane/Konsul.Mesh
proxy=proxy/Konsul.Mesh
features=$plane.Server/Features
sidecar=$proxy.Proxy.Sidecar
controller=$plane.Kubernetes
e2e=tests/e2e/Konsul.Mesh.EndToEnd.Tests

# A change to one of these inputs, or to a JSON context, can break the native or trimmed programs alone. These suites would show it.
native_inputs=('Directory.*' global.json {agent,ca,cli,controlplane,core,proxy}'/*/*.csproj' '**/TrimmerRoots.xml'
  eng/build/{dist,program-inputs,restore,stamp}.sh)
native_suites=(smoke e2e package)

toolchain=('Directory.*' global.json eng/build/{programs.sh,dotnet.sh,'*.slnf'})
harness=("${toolchain[@]}" tests/support/Konsul.Mesh.TestKit "$e2e/*" eng/test/xunit.sh eng/tools/{install-test-tools,node,third-party}.sh)
storage=(project:{Etcd,State,Wire})
server=(references:Server "$plane.Server/*"
  "$plane".Server/{Authorization,Composition,Configuration,ConsulAgent,Http,Replication,Scheduling,Startup})
engine=("$proxy.Proxy" project:{Otlp,Passwords,Proxy.Sidecar})
images=("${toolchain[@]}" 'Dockerfile.*' .dockerignore eng/images eng/build/{dist.sh,notices,restore.sh,stamp.sh,ui.sh}
  eng/tools/node.sh)
local_cluster=("${images[@]}" eng/k8s/{cluster,cluster.sh,common.sh,e2e.sh,images.sh,tools.sh} eng/tools/third-party.sh)
pods=("${local_cluster[@]}" eng/k8s/{apps,kube.py,scenarios.py} deploy/k8s/chart references:Kubernetes "$controller/*"
  "$controller"/{Configuration,Runtime,Startup})

suite gate 'the demo, make test and the linters, on one build' \
  needs=nothing runs=alone command=.ci/run -- \
  .ci .github .editorconfig .gitattributes .gitignore .globalconfig BannedSymbols.txt Konsul.Mesh.sln Makefile bench samples tests/unit \
  tests/integration tests/support/Konsul.Mesh.Corpus eng/{bench,lint,platforms,test,tools} eng/k8s/conformance{,.sh,-scenario.sh} \
  eng/suites/{corpus,fuzz,fuzz-dns,sim}.sh eng/build/{demo,program-inputs}.sh

suite simulation 'a sample of the cluster simulation, and the other long seeded tests' \
  needs=build runs=idle -- \
  "${toolchain[@]}" project:Simulation tests/integration/Konsul.Mesh.{Raft.Host,Simulation,Transport}.Tests \
  tests/unit/Konsul.Mesh.{Discovery,Raft,State}.Tests tests/integration/Konsul.Mesh.Server.Tests/Features/Rollouts \
  project:{State,Transport} "$features"/{Rollouts,Versions}
suite site 'the manual as a static site, with every link' \
  needs=nothing runs=idle command=eng/site/build.sh -- \
  '**/*.md' docs eng/site

suite long 'the slow unit and integration tests, such as the whole settings matrix' \
  needs=build -- \
  "${toolchain[@]}" tests/support/Konsul.Mesh.TestKit tests/integration/Konsul.Mesh.{Etcd,Proxy,Proxy.Core,Server,Settings}.Tests \
  tests/unit/Konsul.Mesh.{Cli,Discovery,State}.Tests "${engine[@]}" "${server[@]}" \
  "$features"/{Acl,Ca,Diagnostics,Federation,HealthChecks,Issuers,Liveness} "$controller/Rollouts" \
  cli/Konsul.Mesh.Cli/Commands/{Rollout,Snapshot}
suite tutorials 'the commands of the tutorial and the .NET tutorial (root)' \
  needs=build namespaces=Tutorials classes=parallel -- \
  "${harness[@]}" "$e2e"/{Deployments,Tutorials} docs/tutorial{,-dotnet}.md eng/build/library.sh client/Konsul.Mesh.AspNetCore \
  cli/Konsul.Mesh.Cli/Commands/{Config,Intention,Service,Traffic} samples/Konsul.Samples.Client/nuget.config

suite upgrade 'data, servers and sidecars of the newest release' \
  namespaces=Upgrades classes=parallel old_release=programs -- \
  "${harness[@]}" "$e2e"/{Deployments,Upgrades} tests/support/Konsul.Mesh.Releases eng/release/previous-release.sh "${storage[@]}" \
  project:{Ca,Discovery,Proxy.NodeAgent} "$features"/{Federation,History,Issuers,Keys,Peerings,Snapshots} docs/reference/metrics.md
suite cluster 'server clusters under crashes, partitions and disk faults' \
  namespaces=Cluster classes=parallel -- \
  "${harness[@]}" "$e2e/Cluster" "${server[@]}" project:Proxy.Control \
  "$features"/{Autopilot,Ca,Cluster,Fleet,History,Issuers,Keys,Liveness,Proxies,Rollouts,Sessions,Snapshots,Transactions,Versions}
suite e2e 'routing, gateways, restarts, CA rotation, datacenters, diagnosis and monitoring' \
  namespaces=others classes=parallel -- \
  "${harness[@]}" "$e2e"/{Attacks,Capture,ConfigurationSize,Diagnosis,InProcess,Monitoring,Platforms,Traffic} "${engine[@]}" \
  "${server[@]}" project:{AspNetCore,Cli} deploy/{grafana,prometheus} docs/guides/monitoring.md \
  "$features"/{Ca,ConfigEntries,Diagnostics,Fleet,Intentions,Monitoring,Proxies,Registration,Rehearsal,Secrets,Storage,Traffic}
suite deployments 'multi-host deployments, the production page, node agents and secrets (root)' \
  namespaces='Deployments Agents Secrets' classes=parallel -- \
  "${harness[@]}" "$e2e"/{Agents,Deployments,Secrets} "${server[@]}" project:Proxy.NodeAgent \
  "$sidecar"/{Joining,Options,Registration,Restart,Secrets} "$features"/{Audit,Database,Login,NodeAgents,Secrets,Vault} \
  README.md docs/guides/{cluster,nomad,production,vms}.md samples/Konsul.Samples.Api eng/suites/production \
  cli/Konsul.Mesh.Cli/Commands/Init deploy/systemd "$sidecar/AppUsers" "$features/Proxies"
suite defaults 'each program and shipped deployment with its defaults, tried by another host, another user and the weakest token (root)' \
  namespaces=Defaults classes=parallel -- \
  "${harness[@]}" "$e2e"/{Defaults,Deployments} "${server[@]}" "${engine[@]}" project:Proxy.NodeAgent "$features"/{Acl,Security} \
  deploy/{compose,k8s/base,systemd} cli/Konsul.Mesh.Cli/Commands/{Init,Security}
suite clients 'third-party Consul, etcd and DNS clients' \
  namespaces='Clients Dns' classes=parallel -- \
  "${harness[@]}" "$e2e"/{Clients,Dns} project:{Api,Client,Dns} \
  "$plane".Server/{Authorization,ConsulAgent,Http} cli/Konsul.Mesh.Cli/Commands/Lock docs/guides/{acme,ingress-nginx}.md \
  "$features"/{Acl,Agent,Catalog,ConfigEntries,Coordinates,EtcdGateway,Events,HealthChecks,Login,Queries,Sessions,Transactions}
suite manifests 'the chart and the kustomize manifests, with a real API server' \
  command=eng/suites/manifests.sh -- \
  "${toolchain[@]}" eng/suites/manifests.sh tests/e2e/Konsul.Mesh.Manifests.Tests deploy/{argocd,k8s} project:Kubernetes \
  tests/support/Konsul.Mesh.TestKit eng/tools/third-party.sh \
  cli/Konsul.Mesh.Cli/Commands/{Inject,Migrate/Ingress,Rbac} docs/guides/{gateway-api,gateway-policies,ingress-nginx}.md
suite ui 'the web UI, in Node.js and Chromium' \
  namespaces=WebUi -- \
  "${harness[@]}" "$e2e/WebUi" ui eng/build/ui.sh project:Contracts "$features"/{Login,WebUi} cli/Konsul.Mesh.Cli/Commands/Login
suite library 'the .NET library beside sidecars: third-party peers, root rotation, outages and diagnosis' \
  namespaces=Library classes=parallel -- \
  "${harness[@]}" "$e2e"/{InProcess,Library} "${engine[@]}" project:AspNetCore \
  tests/integration/Konsul.Mesh.Proxy.Core.Tests/{Fidelity,Interop}
suite framework "an app that uses ASP.NET Core widely, with and without the library's package (VERSIONS=lowest|newest)" \
  command=eng/suites/framework.sh -- \
  "${toolchain[@]}" eng/suites/{checks,framework}.sh tests/e2e/Konsul.Mesh.Framework.Tests \
  "${engine[@]}" project:AspNetCore \
  docs/guides/dotnet-mesh.md
# The gate runs these tests too, but never on the native programs.
suite smoke 'mTLS, load balancing and intentions through real programs' \
  namespaces=Smoke -- \
  "${harness[@]}" "$e2e/Smoke"
suite package 'the release tarball, the NuGet package and make install' \
  needs=release command=eng/suites/package.sh -- \
  "${toolchain[@]}" eng/suites/{checks,load-balancers,package}.sh eng/build/{install.sh,notices} eng/release/{common,package}.sh NOTICE \
  deploy/{load-balancers,systemd} samples/Konsul.Samples.Client 'client/*/*.csproj' {CHANGELOG,README,SECURITY}.md 'docs/*.md'
suite systemd 'the systemd units with their sandbox, in a virtual machine (root)' \
  needs=images command=eng/suites/systemd.sh -- \
  "${toolchain[@]}" eng/suites/{checks.sh,systemd,systemd.sh,vm} eng/build/install.sh deploy/systemd project:Hosting
suite images 'the images and the Compose file under Podman (root)' \
  needs=images command=eng/suites/images.sh -- \
  "${images[@]}" eng/suites/{checks,images}.sh deploy/compose
suite release 'the files of make release, outside the checkout (root)' \
  needs=release command=eng/suites/release.sh -- \
  "${images[@]}" eng/suites/{checks,library-checks,release}.sh eng/{release,k8s/release-scenario.sh} 'client/*/*.csproj' \
  'client/*/*.targets' 'client/*/PublicAPI.*'

suite repeat 'new and changed test classes, several times beside a busy loop (SINCE=COMMIT ROUNDS=5 MINUTES=3)' \
  runs=alone when=change command=eng/test/repeat.sh -- \
  'tests/'{unit,integration}'/**/*.cs' "$e2e/**/*.cs"
suite soak 'one minute of random faults; make soak runs longer (root)' \
  runs=alone namespaces=Soak command='eng/suites/soak.sh 1 1' -- \
  "${harness[@]}" "$e2e"/{Deployments,Replacements,Soak} eng/suites/soak.sh project:Etcd "$features"/{Ca,Issuers,Storage}
suite replacements 'mesh gateways, servers, disks and addresses that are replaced under load (root)' \
  runs=alone namespaces=Replacements -- \
  "${harness[@]}" "$e2e"/{Deployments,Replacements,Soak} "${server[@]}" "${engine[@]}" project:Proxy.NodeAgent \
  "$features"/{Autopilot,Cluster,Federation,Peerings}
suite capacity 'servers that are filled, restored, crashed, replaced and emptied at 512 MiB (root; SEED=1 RECORDS=all ENGINE=raft)' \
  runs=alone namespaces=Capacity -- \
  "${harness[@]}" "$e2e/Capacity" "${storage[@]}" "$plane".{Api,Server}/Replication "$features"/{Quota,Snapshots}
suite neighbors 'steady clients beside others that cancel, reconnect, stall, idle or flood' \
  runs=alone namespaces=Neighbors -- \
  "${harness[@]}" "$e2e/Neighbors" "${engine[@]}"
suite workloads 'harmless traffic, of which no call may fail that HAProxy serves (SEED=1 WORKLOADS=3)' \
  runs=alone namespaces=Workloads -- \
  "${harness[@]}" "$e2e/Workloads" "${engine[@]}"
suite proxyless 'Go, Python and Node gRPC over xDS, and Traefik over the SPIFFE Workload API' \
  runs=alone namespaces=Proxyless -- \
  "${harness[@]}" "$e2e/Proxyless" tests/support/grpc-apps eng/tools/grpc-go.sh project:Proxy.Xds "$sidecar/XdsHost.cs" \
  "$plane.Api/Features/Workloads"
suite aspire "the Aspire package on Aspire's orchestrator, outside the checkout" \
  runs=alone command=eng/suites/aspire.sh -- \
  "${toolchain[@]}" eng/suites/aspire.sh tests/e2e/Konsul.Mesh.Aspire.Tests project:Aspire.Hosting client/Konsul.Mesh.AspNetCore
suite wan 'three datacenters and two peers joined only by mesh gateways, and the disaster recovery runbook (root)' \
  runs=alone namespaces=Wan classes=parallel -- \
  "${harness[@]}" "$e2e/Wan" "$features"/{Federation,Peerings} "$plane".State/{Federation,Peerings} "$plane.Discovery/Remote" \
  "$proxy.Proxy.Core/Gateways/Mesh" docs/guides/disaster-recovery.md

suite k8s-chart 'real pods on one cluster: the chart, the comparison, egress, the .NET library, the Gateway API and guards (root)' \
  needs=images runs=alone command="ONLY='gateway guard comparison egress library helm' eng/k8s/e2e.sh" -- \
  "${pods[@]}" eng/k8s/{egress,gateway,guard,helm,library}-scenario.sh eng/k8s/{gateway-api.yaml,gateway_api,guard,helm,library} \
  eng/k8s/compare.sh tests/e2e/Konsul.Mesh.Comparison.Tests "${engine[@]}" project:AspNetCore \
  "$controller"/{Catalog,Clusters,Deployments,GatewayApi,Gateways,Peering,Redis,Resources,Rollouts,Secrets,Trust,Webhooks}
suite k8s-tutorial 'the commands of the Kubernetes tutorial on real pods (root)' \
  needs=images runs=alone command='ONLY=tutorial eng/k8s/e2e.sh' -- \
  "${pods[@]}" eng/k8s/{tutorial,tutorial-scenario.sh} docs/tutorial-kubernetes.md deploy/k8s/samples/tutorial \
  "$controller"/{Deployments,Resources,Rollouts}
suite k8s-kustomize 'the kustomize manifests on real pods, under load (root)' \
  needs=images runs=alone command='ONLY=kustomize eng/k8s/e2e.sh' -- \
  "${local_cluster[@]}" eng/k8s/{load.yaml,scenario.sh} deploy/k8s/{base,samples}
suite k8s-cni 'the CNI plugin on real pods (root)' \
  needs=images runs=alone command='ONLY=cni eng/k8s/e2e.sh' -- \
  "${pods[@]}" eng/k8s/{cni,cni-scenario.sh} "$controller/Cni" project:Cni
suite k8s-platforms 'real pods on the host network, with assigned user IDs, and on IPv6 alone (root)' \
  needs=images runs=alone command='ONLY=platforms eng/k8s/e2e.sh' -- \
  "${pods[@]}" eng/k8s/{assign-ids.py,ipv6-scenario.sh,platform-scenario.sh} "$controller/Platforms"
suite k8s-nodes 'an upgrade, a drain and a lost node, on two nodes (root)' \
  needs=images runs=alone old_release=images command='ONLY=nodes eng/k8s/e2e.sh' -- \
  "${pods[@]}" eng/k8s/{nodes,nodes-scenario.sh,previous-images.sh} eng/release/previous-release.sh "$controller/Clusters" \
  project:Proxy.Control

suite modes "the proxy engine's tests without a memory limit, short of memory, on the general path, HTTP/2 and the thread pool" \
  needs=build when=nightly command=eng/suites/modes.sh -- \
  eng/suites/modes.sh
suite audit "NuGet's list of known vulnerabilities, for every package that we use" \
  needs=nothing when=nightly command=eng/suites/audit.sh -- \
  eng/suites/audit.{config,sh}
suite arm64 'the smoke and image tests on the arm64 programs, under qemu-user (root)' \
  needs=images when=nightly command=eng/suites/arm64.sh -- \
  eng/suites/arm64.sh
suite cgroup2 "slow readers under memory limits on cgroup v2, in a virtual machine" \
  when=nightly command=eng/suites/cgroup2.sh -- \
  eng/suites/{cgroup2,cgroup2.sh}
