#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Runs all tests in layers and prints the time of each. If this machine cannot run a layer, the
# script prints the reason.
set -euo pipefail
cd "$(dirname "$0")/.."

step() {
  local name=$1 start=$SECONDS
  shift
  echo "--- $name"
  "$@" || return
  echo "--- $name passed in $((SECONDS - start)) s"
}

step "verify" hack/verify.sh
# Build first, because the first build takes long and tests have a time limit.
step "programs of the cluster" go run ./hack/cluster build
step "unit" go test -short $(go list ./... | grep -v /hack/sim$)
step "cost of policies" go -C hack/celcost test -vet=off -count=1 ./...
step "chart" go -C hack/chart test -vet=off -count=1 ./...
step "krew manifest" go -C hack/krew test -vet=off -count=1 ./...
step "alerts and dashboard" go -C hack/observability test -vet=off -count=1 ./...
step "simulation" go test -count=1 -timeout=30m ./hack/sim/
step "engines of GitOps" go run ./hack/gitops
step "web pages" hack/web/test.sh

# These two mostly wait, each for its own cluster, so they run in parallel. The output of the first
# one is printed after the second one has ended.
said=$(mktemp)
trap 'rm -f "$said"' EXIT
api_servers() {
  step "real API server" go test -count=1 -timeout=30m ./hack/e2e/apiserver/ ./hack/cluster/local/ ./hack/bench/speed/ &&
    step "policies on the oldest Kubernetes" env COUNTERSIGN_KUBERNETES=oldest go test -count=1 -timeout=30m -run 'Policy|Policies|Platform' ./hack/e2e/apiserver/
}
api_servers >"$said" 2>&1 &
api_server=$! failed=0
if [ "$(uname -s)" = Linux ] && [ "$(id -u)" = 0 ]; then
  step "real cluster" env COUNTERSIGN_REAL=1 go test -count=1 -timeout=30m -v ./hack/e2e/ || failed=1
else
  echo "--- real cluster: NOT RUN, because containers need root on Linux; run: sudo make test-e2e"
fi
wait "$api_server" || failed=1
cat "$said"
[ "$failed" = 0 ]
echo "--- all tests passed"
