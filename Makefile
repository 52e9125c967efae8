# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

IMG            ?= countersign.local/operator:v0.6.0
CONTAINER_TOOL ?= docker
SEEDS          ?= 2000
N              ?= 300
NAMESPACES     ?= 0
# Only the command line sets these, so that a variable in the environment cannot reduce what is tested.
SUITE :=
RUN   :=
ONLY  :=
FLAGS :=

export PATH := $(shell hack/go-path.sh)

# All builds and tests use the flags of the image, so Go compiles each package once, also for a
# checkout in another folder.
export CGO_ENABLED := 0
export GOFLAGS     := $(filter-out -trimpath -buildvcs=false,$(shell PATH="$(PATH)" go env GOFLAGS)) -trimpath -buildvcs=false

test_flags = $(if $(value RUN),-run '$(value RUN)') $(FLAGS)

.DEFAULT_GOAL := help
.PHONY: demo cluster try manifests generate lint verify test test-integration test-e2e sim bench
.PHONY: build run docker-build dist site publish install deploy undeploy help

##@ Getting started

demo: ## Show three releases and a rollback on a local cluster. FLAGS=--keep leaves it running.
	@hack/demo.sh $(FLAGS)

cluster: build ## Start a local cluster with Countersign. "hack/run cluster down" deletes it.
	hack/run cluster up
	hack/run demo install

try: ## Install Countersign, two users and a sample into your kind, k3d or minikube cluster.
	@hack/try.sh

##@ Development

manifests: ## Generate the CRDs, their JSON schemas, the Helm chart and the Argo CD configuration.
	hack/gen/crd/generate.sh config/crd/bases
	hack/run gen/schemas config/schemas
	go -C hack/gen/chart run .
	hack/run gen/argocd

generate: ## Generate the DeepCopy methods and the reference pages.
	go -C hack tool controller-gen object:headerFile=boilerplate.go.txt paths=../api/...
	hack/run gen/attacks
	hack/run gen/reference/reasons docs/operations/troubleshooting.md
	hack/gen/reference/api/generate.sh docs/reference/api.md
	hack/run gen/reference docs/operations/monitoring.md

lint: ## Lint the Go code.
	@hack/verify.sh --part lint

verify: ## Lint code, prose and workflows, and check that generated files are up to date.
	@hack/verify.sh

##@ Tests (RUN=REGEX selects tests, and FLAGS go to go test)

test: ## Run the unit tests and a short simulation. SUITE=tools, simulation, race or fips runs that instead.
	@hack/test.sh $(or $(SUITE),unit) $(test_flags)

test-integration: ## Test the admission policies and the operator on a real API server.
	@hack/test.sh integration $(test_flags)

test-e2e: ## Run the smoke tests, or SUITE=faults, incidents, gitops, differential, upgrades, neighbors, databases, pipelines, web or docs.
	@hack/test.sh e2e $(or $(SUITE),smoke) $(test_flags)

sim: ## Run the simulation with SEEDS seeds (default 2000).
	go -C test test ./simulation -run TestSeeds -vet=off -count=1 -timeout=6h -v -seeds=$(SEEDS) $(FLAGS)

bench.client = hack/run benchmarks client $(FLAGS)
bench.speed  = hack/run benchmarks speed --n $(N) --namespaces $(NAMESPACES) $(FLAGS)
bench.interfaces = hack/run benchmarks interfaces $(FLAGS)
bench.flood  = hack/run benchmarks flood $(FLAGS)
bench.       = $(if $(FLAGS),$(error FLAGS needs ONLY=client, interfaces, speed or flood),$(bench.client) && $(bench.speed) && $(bench.speed) --equal-work)

bench: ## Compare with Argo Rollouts. ONLY=client, interfaces, speed or flood runs one benchmark, which takes FLAGS=--help.
	$(or $(bench.$(ONLY)),$(error there is no benchmark $(ONLY); see: make help))

##@ Build

build: ## Build the operator and the kubectl plugin into bin/.
	go build -o bin/ . ./cmd/kubectl-countersign
	@ln -sf kubectl-countersign bin/kubectl_complete-countersign

run: build ## Run the operator on this machine, in place of the one that make deploy installed.
	@hack/deploy.sh run $(FLAGS)

docker-build: ## Build the image IMG with Docker, or with CONTAINER_TOOL.
	$(CONTAINER_TOOL) build --tag $(IMG) .

dist.chart    = go -C hack/gen/chart run . -package "$(CURDIR)/dist"
dist.image    = hack/run release/image --ref $(IMG)
dist.archives = hack/run release/krew -version "$(VERSION)" -address "$(ADDRESS)"
dist.install  = go -C hack/gen/chart run . -manifests "$(CURDIR)/dist" -image $(IMG)
dist.         = $(dist.image) && $(dist.chart) && $(dist.install)

dist: ## Build the image IMG, the chart and install.yaml into dist/. ONLY=image, chart, install or archives (VERSION, ADDRESS).
	$(or $(dist.$(ONLY)),$(error cannot build $(ONLY); see: make help))

site: ## Build the docs into dist/site with MkDocs Material, and fail if a link is broken.
	@hack/run cluster install mkdocs
	PATH="$$PATH:$(CURDIR)/bin/mkdocs/bin" PYTHONDONTWRITEBYTECODE=1 NO_MKDOCS_2_WARNING=1 mkdocs build --config-file hack/gen/site/mkdocs.yml

publish: ## Publish image, chart, install.yaml, plugin and signatures: VERSION=v0.6.0 REGISTRY=… ADDRESS=… COSIGN_KEY=…
	@hack/release/publish.sh

##@ Deployment (to the current kubectl context)

install: ## Install the CRDs.
	@hack/deploy.sh install

deploy: install ## Deploy the operator, the webhook and the admission policies, with the image IMG.
	@hack/deploy.sh deploy $(IMG)

undeploy: ## Remove what make deploy created, except the CRDs. Applications keep serving.
	@hack/deploy.sh undeploy

help:
	@awk 'BEGIN {FS = ":.*##"} /^##@/ {printf "\n%s\n", substr($$0, 5)} /^[a-z0-9-]+:.*##/ {printf "  %-17s %s\n", $$1, $$2}' $(MAKEFILE_LIST)
