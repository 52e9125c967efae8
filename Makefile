# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

SEEDS      ?= 2000
CHECKS     ?= 1000000
FUZZTIME   ?= 10m
PROMOTIONS ?= 100
ROLLBACKS  ?= 20
N          ?= 300
NAMESPACES ?= 0
GO         ?= go

# All builds and tests use the flags of the image, so Go compiles each package once, also for a
# checkout in another folder.
export CGO_ENABLED := 0
export GOFLAGS     := $(filter-out -trimpath -buildvcs=false,$(shell $(GO) env GOFLAGS)) -trimpath -buildvcs=false

# These take Kubernetes from conda-forge if micromamba or conda is on the PATH. All others compile
# the newest release, and COUNTERSIGN_KUBERNETES=newest makes these do the same.
demo demo-gate demo-adopt demo-loadbalancer demo-install cluster: export COUNTERSIGN_KUBERNETES ?= packaged

.DEFAULT_GOAL := help

##@ First

.PHONY: demo
demo: ## Start a real cluster and play three releases on it (root on Linux). FLAGS=--keep leaves it running.
	$(GO) run ./hack/e2e demo $(FLAGS)

.PHONY: demo-gate
demo-gate: ## Play a veto, a change freeze, a stricter policy, and break-glass with its review.
	$(GO) run ./hack/e2e demo-gate $(FLAGS)

.PHONY: demo-adopt
demo-adopt: ## Adopt a Deployment under load, promote a revision, and delete the Release again.
	$(GO) run ./hack/e2e demo-adopt $(FLAGS)

.PHONY: demo-loadbalancer
demo-loadbalancer: ## Promote and roll back behind a load balancer that uses new Pods after 20 seconds (root on Linux).
	$(GO) run ./hack/e2e demo-loadbalancer $(FLAGS)

.PHONY: demo-install
demo-install: ## Install with Helm, upgrade under load, kill the leader during a switch, and uninstall (root on Linux).
	$(GO) run ./hack/e2e demo-install

.PHONY: check
check: ## Before each commit: lint what changed, check generated files, and run the product's unit tests and 20 simulations.
	@hack/verify.sh --changed
	$(GO) test -short -vet=off . ./api/... ./cmd/... ./config/... ./controllers/...
	$(GO) test -short -vet=off -run '^TestSeeds$$' ./hack/sim

.PHONY: test
test: ## Run all tests: unit, simulation, real API server and real cluster. FORCE=1 skips no step.
	@hack/test.sh

.PHONY: cluster
cluster: ## Start a real cluster with Countersign.
	$(GO) run ./hack/cluster up
	$(GO) run ./hack/e2e install

.PHONY: cluster-down
cluster-down: ## Stop that cluster and delete its files.
	$(GO) run ./hack/cluster down

##@ Tests, one layer at a time

.PHONY: test-unit
test-unit: ## Run the unit tests. They need no cluster.
	$(GO) test -short ./...

.PHONY: test-apiserver
test-apiserver: ## Test schema, policies, webhook and attacks on a real API server.
	$(GO) test -count=1 -timeout=20m -parallel=3 ./hack/e2e/apiserver/ ./hack/cluster/local/

.PHONY: test-e2e
test-e2e: ## Test the operator on a real cluster (root on Linux).
	COUNTERSIGN_REAL=1 $(GO) test -count=1 -timeout=20m -parallel=3 -v ./hack/e2e/

.PHONY: test-web
test-web: ## Test and measure the web pages in Chromium, and write their screenshots into dist/screenshots/.
	@hack/web/test.sh -v -bench=. -benchtime=1x

.PHONY: soak
soak: ## PROMOTIONS (default 100) and ROLLBACKS (20) on a real cluster, under traffic that may lose no request.
	$(GO) run ./hack/e2e soak --promotions $(PROMOTIONS) --rollbacks $(ROLLBACKS)

.PHONY: outage
outage: ## Cause outages under traffic: a line for each says how long users saw errors (root on Linux). ONLY=NAME,NAME plays some.
	COUNTERSIGN_KUBERNETES=newest $(GO) run ./hack/e2e outage --only "$(ONLY)" $(FLAGS)

.PHONY: docs-test
docs-test: ## Run the commands of README.md and docs/ on a real cluster, as a reader does (root on Linux).
	$(GO) run ./hack/docs

.PHONY: test-gitops
test-gitops: ## Sync a Release through its life by the code of Argo CD and Flux: a line for each engine and phase.
	$(GO) run ./hack/gitops

.PHONY: sim
sim: ## Run the simulation with SEEDS seeds (default 2000) and print what it found.
	$(GO) test ./hack/sim -run TestSeeds -count=1 -timeout=60m -v -args -seeds=$(SEEDS)

.PHONY: test-security
test-security: ## Try every known attack, and say for each how it fails.
	cd hack/celcost && $(GO) test -vet=off -count=1 ./... # vet would read all of the API server
	$(GO) run ./hack/security

.PHONY: test-defects
test-defects: ## Play every known defect of other tools, and say for each how it is not here.
	$(GO) run ./hack/defects

.PHONY: test-platforms
test-platforms: ## Try each kind of login, and all admission policies, on the oldest and the newest supported Kubernetes.
	COUNTERSIGN_KUBERNETES=oldest $(GO) test -count=1 -timeout=30m -run 'Policy|Policies|Platform' -v ./hack/e2e/apiserver/
	$(GO) test -count=1 -timeout=30m -run 'Platform' -v ./hack/e2e/apiserver/

.PHONY: mutants
mutants: ## Remove each guard, and each expression of the policies, in turn and see that a test notices.
	$(GO) run ./hack/mutants

.PHONY: properties
properties: ## Hold votes against brute force, in CHECKS random cases (default 1000000).
	$(GO) test ./controllers/approval -count=1 -timeout=4h -v -run '^(TestEvaluateEqualsBruteForce|TestSeatsAreHeldByDistinctGoodVoters|TestTightensNeverApproves)$$' -rapid.checks=$(CHECKS)

.PHONY: fuzz
fuzz: ## Fuzz every parser; they share FUZZTIME (default 10m).
	@GO=$(GO) hack/fuzz.sh $(FUZZTIME)

.PHONY: bench
bench: ## Create, update and promote N Releases (default 300) in NAMESPACES, beside Argo Rollouts; FLAGS=--help lists more options.
	$(GO) run ./hack/bench speed --n $(N) --namespaces $(NAMESPACES) $(FLAGS)

.PHONY: flood
flood: ## Flood the cluster in each known way while a Release turns unhealthy: a line for each (root on Linux).
	$(GO) run ./hack/bench flood

.PHONY: bench-go
bench-go: ## Benchmarks of the pure core, and of a switch on a real API server.
	$(GO) test -run=NONE -bench=. -benchmem ./controllers/... ./hack/e2e/apiserver/

##@ Development

.PHONY: build
build: ## Build the operator into bin/.
	$(GO) build -o bin/countersign .

.PHONY: image
image: ## Write the operator's image (OCI archive, amd64 and arm64) and its bill of materials into dist/.
	$(GO) run ./hack/image

.PHONY: chart
chart: ## Package the Helm chart into dist/.
	$(GO) -C hack/chart run . -package ../../dist

.PHONY: plugin
plugin: ## Build the plugin kubectl countersign into bin/.
	$(GO) build -o bin/kubectl-countersign ./cmd/kubectl-countersign

.PHONY: plugin-archives
plugin-archives: ## Write the plugin for each platform and its krew manifest into dist/krew/: VERSION=v0.1.0 ADDRESS=https://HOST/PATH.
	$(GO) -C hack/krew run . -version "$(VERSION)" -address "$(ADDRESS)"

.PHONY: publish
publish: ## Publish image, chart, plugin, bill of materials and signatures: VERSION=v0.1.0 REGISTRY=… ADDRESS=… COSIGN_KEY=… (hack/publish/publish.sh).
	@hack/publish/publish.sh

.PHONY: generate
generate: ## Regenerate deep copies and CustomResourceDefinitions from api/, the chart from config/, the scripts of Argo CD, and pages and tables in docs/.
	$(GO) tool controller-gen object:headerFile=hack/boilerplate.go.txt paths=./api/...
	$(GO) tool controller-gen crd:generateEmbeddedObjectMeta=true paths=./api/... output:crd:dir=config/crd/bases
	$(GO) run ./hack/security -docs docs/security.md
	$(GO) run ./hack/defects -docs docs/defects.md
	$(GO) run ./hack/reference/reasons docs/troubleshooting.md
	hack/reference/api/generate.sh docs/api.md
	$(GO) run ./hack/reference -metrics docs/metrics.md -events docs/events.md
	$(GO) -C hack/chart run .
	$(GO) run ./hack/gitops -write

.PHONY: verify
verify: ## Fail if generated files, formatting or go.mod are not what they should be.
	@hack/verify.sh

.PHONY: clean
clean: ## Remove what was built here. The cluster's programs stay cached.
	rm -rf bin dist

.PHONY: help
help: ## Show this help.
	@awk 'BEGIN {FS = ":.*##"} /^##@/ {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*##/ {printf "  %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
