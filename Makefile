.DEFAULT_GOAL := help
.PHONY: help build test test-fast test-package test-manifests lint dist package install demo bench bench-cluster bench-control bench-restore bench-sidecar corpus sim fuzz fuzz-dns e2e-transparent e2e-k8s soak clean

help: ## list all targets
	@grep -E '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 18

build: ## compile everything
	@dotnet build Konsul.Mesh.sln -v q -nologo

dist: ## publish dist/bin/konsul-server, konsul-proxy and konsulctl
	@eng/dist.sh

package: ## build a versioned release tarball with checksums
	@eng/package.sh

install: ## install the three programs: PREFIX=/usr/local, DESTDIR for staging
	@PREFIX="$(or $(PREFIX),/usr/local)" DESTDIR="$(DESTDIR)" eng/install.sh

test: ## install what the tests need, build, run every test
	@eng/test.sh

test-fast: ## the unit ring only
	@eng/test.sh --fast

test-package: ## run the main job from the release tarball, outside the checkout
	@eng/test-package.sh

test-manifests: ## check the Kubernetes manifests
	@eng/test-manifests.sh

lint: ## formatting and analyzers, warnings are errors
	@dotnet format Konsul.Mesh.sln --verify-no-changes --no-restore
	@shellcheck -x .ci/run eng/soak.sh eng/k8s/*.sh

demo: ## build and prove the main job on real programs (ONCE=1: run the steps and exit)
	@eng/demo.sh

bench: ## side-by-side benchmarks against HAProxy, nginx and Caddy
	@eng/bench.sh

bench-cluster: ## three servers: beside etcd, failover, a large state
	@eng/bench.sh cluster

bench-control: ## one server: catalog, held requests, DNS
	@eng/bench.sh control

bench-sidecar: ## sidecars: latency added, faults, very many instances and connections
	@eng/bench.sh sidecar

bench-restore: ## a large state made of its snapshot; BEFORE=folder of another build to compare with
	@eng/bench.sh restore

fuzz: ## RUNS=1000000 hostile inputs to each parser that has a property test
	@eng/fuzz.sh $(RUNS)

corpus: ## run outside cases, DIR=folder (default: KONSUL_CORPUS, else ../shared/corpus)
	@eng/corpus.sh $(if $(DIR),"$(DIR)")

sim: ## simulate clusters: SEEDS=1000 FROM=1, or one again: SEED=123 TRACE=1; WITHOUT=Rule
	@SEEDS="$(SEEDS)" FROM="$(FROM)" SEED="$(SEED)" TRACE="$(TRACE)" WITHOUT="$(WITHOUT)" eng/sim.sh

fuzz-dns: ## damaged packets against the DNS decoder: N=1000000 SEED=1
	@eng/fuzz-dns.sh "$(or $(N),1000000)" "$(or $(SEED),1)"

e2e-transparent: ## prove transparent capture in network namespaces (root)
	@eng/e2e-transparent.sh

e2e-k8s: ## web calls api in real pods while everything restarts (root); CLUSTER=kubeconfig uses the current context
	@eng/k8s/e2e.sh

soak: ## random restarts, pauses and partitions on Raft and on etcd (root): MINUTES=20 SEED=1
	@eng/soak.sh "$(or $(MINUTES),20)" "$(or $(SEED),1)"

clean: ## remove build output
	@rm -rf artifacts dist
