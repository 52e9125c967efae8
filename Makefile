# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

SEEDS      ?= 2000
PROMOTIONS ?= 100
ROLLBACKS  ?= 20
N          ?= 300
NAMESPACES ?= 0
# Only the command line sets these. A variable of the environment must not make `make test` test less.
ONLY  :=
STORY :=

export PATH := $(shell hack/go-path.sh)

# All builds and tests use the flags of the image, so Go compiles each package once, also for a
# checkout in another folder.
export CGO_ENABLED := 0
export GOFLAGS     := $(filter-out -trimpath -buildvcs=false,$(shell PATH="$(PATH)" go env GOFLAGS)) -trimpath -buildvcs=false

# These take Kubernetes from conda-forge if micromamba or conda is on the PATH. All others compile
# the newest release, and COUNTERSIGN_KUBERNETES=newest makes these do the same.
demo demo-helm demo-app demo-audit demo-reviews demo-change cluster test: export COUNTERSIGN_KUBERNETES ?= packaged

.DEFAULT_GOAL := help
.PHONY: demo demo-helm demo-app demo-audit demo-reviews demo-change cluster try build check test test-all verify generate sim mutants upgrades charts test-gitops test-neighbors site docs-test picture screenshots soak outage flood bench publish help

##@ Try it

demo: ## Play three releases and a rollback. Without root on Linux, the node is simulated. FLAGS=--keep leaves it running. STORY=install, loadbalancer or restore plays another story (root on Linux).
	hack/run test/e2e demo$(STORY:%=-%) $(FLAGS)

demo-helm: ## Add a Release to the output of helm create. Upgrade, roll back and uninstall with Helm 3 and 4, under load (root on Linux).
	hack/run test/e2e demo-helm $(FLAGS)

demo-app: ## Release a chart with a worker, a CronJob and a migration. Nothing of a version starts before its approval (root on Linux).
	hack/run test/e2e demo-app $(FLAGS)

demo-audit: ## Release from Git with attestations, delete the cluster, and audit its records offline (root on Linux).
	hack/run test/e2e demo-audit $(FLAGS)

demo-reviews: ## Promote reviewed pull requests without votes, with Gitea, cosign and Flux. Unreviewed changes wait (root on Linux).
	hack/run test/gitops -reviews

demo-change: ## Ship only what has a ticket and has passed staging, and roll back on an alert. With Gitea, Alertmanager and InfluxDB (root on Linux).
	hack/run test/e2e demo-change $(FLAGS)

cluster: ## Start a cluster with Countersign, and build the plugin into bin/. Without root on Linux, its node is simulated. "hack/run cluster down" deletes it.
	$(build.plugin)
	hack/run cluster up
	hack/run test/e2e install

try: ## Install Countersign, two people and a sample into your kind, k3d or minikube cluster.
	@hack/try.sh

build.plugin   = go build -o bin/kubectl-countersign ./cmd/kubectl-countersign && ln -sf kubectl-countersign bin/kubectl_complete-countersign
build.operator = go build -o bin/countersign .
build.chart    = go -C hack/gen/chart run . -package "$(CURDIR)/dist"
build.image    = hack/run release/image
build.archives = hack/run release/krew -version "$(VERSION)" -address "$(ADDRESS)"

build: ## Build the plugin into bin/. ONLY=operator, chart, image or archives (VERSION, ADDRESS) builds that instead, into bin/ or dist/.
	$(or $(build.$(or $(ONLY),plugin)),$(error cannot build $(ONLY); see: make help))

##@ Change it

check: ## Before each commit: lint what changed, check generated files, and run the product's unit tests and 20 simulations.
	@hack/verify.sh --changed
	go test -short -vet=off ./...
	go -C hack test -short -vet=off -run '^TestSeeds$$' ./sim

test: ## Run the main tests; FORCE=1 skips no step. For one whole layer, on the newest Kubernetes: ONLY=unit, apiserver, e2e, web, platforms, hosts, signer, fips, vulnerabilities, attacks, properties (CHECKS), fuzz (FUZZTIME) or benchmarks.
	@hack/test.sh $(or $(ONLY),main)

test-all: ## Run all tests and the linters, on the newest Kubernetes. ONLY=cluster, policies, operator, clients or computing runs one part.
	@hack/test.sh all $(ONLY)

verify: ## Lint code and prose, and fail if generated files or go.mod are outdated.
	@hack/verify.sh

generate: ## Write deep copies, CustomResourceDefinitions, the chart, the scripts of Argo CD, and the generated pages.
	go -C hack tool controller-gen crd object:headerFile=boilerplate.go.txt paths=../api/... output:crd:dir=../config/crd/bases
	hack/run gen/attacks
	hack/run gen/reference/reasons docs/troubleshooting.md
	hack/gen/reference/api/generate.sh docs/api.md
	hack/run gen/reference docs/observability.md
	go -C hack/gen/chart run .
	hack/run test/gitops -write

site: ## Build the docs into dist/site with MkDocs Material, and fail if a link is broken.
	@hack/run cluster install mkdocs
	PATH="$$PATH:$(CURDIR)/bin/mkdocs/bin" PYTHONDONTWRITEBYTECODE=1 NO_MKDOCS_2_WARNING=1 mkdocs build --config-file hack/gen/site/mkdocs.yml

publish: ## Publish image, chart, plugin and signatures: VERSION=v0.3.0 REGISTRY=… ADDRESS=… COSIGN_KEY=…
	@hack/release/publish.sh

##@ Long runs

sim: ## Run the simulation with SEEDS seeds (default 2000).
	go -C hack test ./sim -run TestSeeds -count=1 -timeout=60m -v -args -seeds=$(SEEDS)

mutants: ## Break each guard and each expression of the policies in turn, and check that a test fails. FLAGS=--help lists options.
	hack/run mutants $(FLAGS)

upgrades: ## Play SEEDS (default 100) random stories of Helm upgrades, and compare each result with plain Kubernetes.
	COUNTERSIGN_KUBERNETES=newest hack/run test/upgrades --seeds $(if $(filter file,$(origin SEEDS)),100,$(SEEDS)) $(FLAGS)

charts: ## Play the Helm charts in the directory CHARTS (default: our own) beside a twin without Countersign (root on Linux).
	COUNTERSIGN_KUBERNETES=newest hack/run test/charts $(if $(CHARTS),--dir $(CHARTS)) $(FLAGS)

test-gitops: ## Run the controllers of Argo CD and Flux on a real cluster, under load (root on Linux). ONLY=flux/,veto plays the scenarios with these words.
	hack/run test/gitops -only "$(ONLY)" $(FLAGS)

test-neighbors: ## Run KEDA, cert-manager, Traefik, NetworkPolicies, an OpenID provider and Argo Rollouts on three nodes (root on Linux). ONLY=NAME,NAME plays some.
	COUNTERSIGN_KUBERNETES=newest hack/run test/e2e neighbors --only "$(ONLY)" $(FLAGS)

docs-test: ## Run the commands of README.md and docs/ on a real cluster (root on Linux).
	hack/run test/docs $(FLAGS)

picture: ## Play test/e2e/docs/picture.md on a real cluster, and draw the README's picture from it (root on Linux).
	hack/run test/docs -only test/e2e/docs/picture.md -record

screenshots: ## Take the pictures of the web pages in README.md and docs/ again. It needs Chromium and npm.
	test/e2e/web/test.sh -run 'TestPeopleDecideAndAuditorsReadWhy|TestReportOfAYear'
	cp dist/screenshots/report.png docs/images/report.png
	cp dist/screenshots/readme.png docs/images/page.png
	cp dist/screenshots/readme-phone.png docs/images/page-phone.png

soak: ## Play PROMOTIONS (default 100) and ROLLBACKS (20) on a real cluster, and fail if a request is lost.
	hack/run test/e2e soak --promotions $(PROMOTIONS) --rollbacks $(ROLLBACKS)

outage: ## Cause outages under traffic, and print how long users saw errors (root on Linux). ONLY=NAME,NAME plays some, and ONLY=nodes the faults of nodes.
	COUNTERSIGN_KUBERNETES=newest hack/run test/e2e outage --only "$(ONLY)" $(FLAGS)

flood: ## Flood the cluster in each known way while a Release turns unhealthy (root on Linux).
	hack/run bench flood $(FLAGS)

bench.client = hack/run bench client $(FLAGS)
bench.speed  = hack/run bench speed --n $(N) --namespaces $(NAMESPACES) $(FLAGS)
bench.       = $(if $(FLAGS),$(error FLAGS needs ONLY=client or ONLY=speed),$(bench.client) && $(bench.speed) && $(bench.speed) --equal-work)

bench: ## Compare with Argo Rollouts. ONLY=client measures what users feel (root on Linux), ONLY=speed N Releases at once. Both take FLAGS=--help.
	$(or $(bench.$(ONLY)),$(error there is no benchmark $(ONLY); see: make help))

help:
	@awk 'BEGIN {FS = ":.*##"} /^##@/ {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*##/ {printf "  %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
