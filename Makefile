.DEFAULT_GOAL := help
.PHONY: $(shell sed -nE 's/^([a-z0-9-]+):.*/\1/p' Makefile)

help: ## list the targets
	@grep -E '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 20
	@printf '\nThe suites (the last four run nightly, and make verify selects from the others):\n'
	@eng/test/suite.sh --list | expand -t 20

demo: ## build and run a small mesh step by step (ONCE=1: exit after the steps)
	@eng/build/demo.sh

build: ## compile the solution, with analyzers
	@eng/build/dotnet.sh build Konsul.Mesh.sln -c Release -v q -nologo

programs: ## build the server, the proxy and konsulctl for the JIT in artifacts/programs (the quick way to try them)
	@eng/build/programs.sh eng/build/quickstart.slnf

library: ## pack the .NET library and the client in artifacts/packages (ASPIRE=1: the Aspire package too)
	@eng/build/library.sh

dist: ## compile the programs natively into dist/bin (15 minutes at first; later only those that changed)
	@eng/build/dist.sh

images: ## build the container images as OCI archives in dist/images (ARCH="amd64 arm64" REGISTRY=konsul-mesh)
	@eng/images/build.sh

release: ## write the images, chart, tarballs, NuGet packages, SBOMs, licenses and checksums to dist/release (ARCH, REGISTRY)
	@eng/release/build.sh

package: ## pack this machine's programs and the NuGet packages, without container tools
	@eng/release/package.sh

version: ## copy the version in Directory.Build.props to the chart, manifests and image names
	@eng/release/version.sh

install: ## compile the programs natively, and install them with their systemd units (PREFIX=/usr/local, DESTDIR)
	@PREFIX="$(or $(PREFIX),/usr/local)" DESTDIR="$(DESTDIR)" eng/build/install.sh

docs: ## regenerate the reference pages, the OpenAPI document and the web UI's API types
	@KONSUL_UPDATE_GOLDEN=1 dotnet run -c Release --project tests/unit/Konsul.Mesh.Docs.Tests
	@eng/build/ui.sh dev && npm run --prefix ui --silent types

site: ## build the manual as a static site with search in dist/site (BASE=/path/)
	@eng/site/build.sh

lint: ## check analyzers, formatting, line length, scripts, workflows, versions and the web UI
	@eng/lint/lint.sh

test: ## install test tools, build, and run the unit, integration and smoke tests
	@eng/test/xunit.sh smoke integration unit

prepare: ## fetch and build what no edit changes, on idle CPU time: tools, base images and the newest release (root)
	@eng/tools/prepare.sh

verify: ## the gate, and the suites that the changes since a commit can affect (SINCE=COMMIT SUITES=NAMES NATIVE=1 DRY_RUN=1)
	@eng/test/verify.sh

test-all: ## the gate and every other suite, on the native programs (root)
	@eng/test/verify.sh --all

test-fast: ## unit tests
	@eng/test/xunit.sh unit

test-integration: ## components on real sockets and disks, and the stored data of every release
	@eng/test/xunit.sh integration

# Every row of eng/test/suites.sh is a target.
test-%:
	@eng/test/suite.sh $*

e2e-transparent: ## transparent proxying in network namespaces (root)
	@eng/test/xunit.sh e2e -- -class '*.TransparentTests'

e2e-wan: test-wan ## the same as test-wan

e2e-k8s: ## the Helm chart and the kustomize manifests on real pods (root; ONLY="helm cni"; CLUSTER=kubeconfig: the current context)
	@eng/k8s/e2e.sh

conformance: ## the Gateway API project's suite on real pods (root; SUITE=FILE IMAGES=DIR SIDECARS=on|off|both RUN=REGEX)
	@eng/k8s/conformance.sh

soak: ## random process, network, disk and clock faults on Raft and etcd (root; MINUTES=20 SEED=1)
	@eng/suites/soak.sh "$(or $(MINUTES),20)" "$(or $(SEED),1)"

sim: ## deterministic cluster simulation (SEEDS=1000 FROM=1; replay: SEED=123 TRACE=1; WITHOUT=Rule)
	@SEEDS="$(SEEDS)" FROM="$(FROM)" SEED="$(SEED)" TRACE="$(TRACE)" WITHOUT="$(WITHOUT)" eng/suites/sim.sh

fuzz: ## fuzz the parsers that have property tests (RUNS=1000000)
	@eng/suites/fuzz.sh $(RUNS)

fuzz-dns: ## fuzz the DNS decoder (N=1000000 SEED=1)
	@eng/suites/fuzz-dns.sh "$(or $(N),1000000)" "$(or $(SEED),1)"

corpus: ## run external Raft scripts and client histories (DIR, default KONSUL_CORPUS or ../shared/corpus)
	@eng/suites/corpus.sh $(if $(DIR),"$(DIR)")

bench: ## benchmark the proxy against HAProxy and list the performance goals
	@eng/bench/bench.sh

bench-cluster: ## benchmark three servers: against etcd, failover, large state
	@eng/bench/bench.sh cluster

bench-control: ## benchmark the control plane: catalog, blocking queries, DNS, agents, many sidecars
	@eng/bench/bench.sh control

bench-sidecar: ## benchmark sidecars: added latency, faults, many endpoints and connections
	@eng/bench/bench.sh sidecar

bench-proxyless: ## benchmark proxyless gRPC against direct mTLS and a sidecar pair
	@eng/bench/bench.sh proxyless

bench-library: ## benchmark the .NET library against direct mTLS, a sidecar pair and an HAProxy pair
	@eng/bench/bench.sh library

bench-rollout: ## benchmark how long a bad guarded change stays in effect
	@eng/bench/bench.sh rollout

bench-wan: ## benchmark three datacenters and two peers: gateway faults, failover, replication, promotion (root)
	@eng/bench/bench.sh wan

bench-k8s: ## benchmark Kubernetes: install, pod start, enforcement, controller scale (root)
	@bench/k8s/run

bench-ui: ## benchmark the service map in Chromium at 500 and 5,000 services
	@bench/ui/run

bench-restore: ## benchmark restoring a large snapshot (BEFORE=programs to compare with)
	@eng/bench/bench.sh restore

clean: ## remove build output
	@rm -rf artifacts dist
