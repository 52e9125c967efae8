#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Runs all tests. Most of them wait for a cluster, so several lanes run at once, each with its own
# clusters. A step prints its output only if it fails, and bin/test-logs keeps all output. If this
# machine cannot run a step, the script prints the reason.
#
# With an argument (make test ONLY=...), it runs one layer, or one of the long runs that are not part
# of all tests, and prints the output.
set -euo pipefail
cd "$(dirname "$0")/.."
export COUNTERSIGN_KUBERNETES=newest
export GOFLAGS="${GOFLAGS:-} -vet=off" # hack/verify.sh runs go vet, which takes minutes with empty caches

api_server() { go -C hack test -count=1 -timeout=70m -parallel=3 ./test/apiserver/ "$@"; }
e2e() { COUNTERSIGN_REAL=1 go -C hack test -count=1 -timeout=70m -parallel=3 -v ./test/e2e/; }
oldest() { COUNTERSIGN_KUBERNETES=oldest api_server -run 'Policy|Policies|Platform' "$@"; }
unit() { go test -short ./...; }
tools() { go -C hack test -short $(go -C hack list ./... | grep -vE '/hack/(sim|test/web)$'); }

if [ $# -gt 0 ]; then
  case $1 in
  unit) unit && tools ;;
  apiserver) api_server ;;
  e2e) e2e ;;
  web) hack/test/web/test.sh -v -bench=. -benchtime=1x ;; # also writes dist/screenshots
  platforms) oldest -v && api_server -run Platform -v ;;
  hosts) go -C hack test -count=1 -timeout=30m -v ./test/gitea && hack/test/github/schemas.sh ;;
  fips) go test -short -exec='env GODEBUG=fips140=on' ./... ;;
  vulnerabilities) go tool -modfile=hack/tools/workflows/go.mod govulncheck ./... ;; # asks Go's vulnerability database
  attacks) hack/run gen/attacks -test ;;
  properties) go test ./controllers/rules/approval -count=1 -timeout=4h -v -rapid.checks="${CHECKS:-1000000}" \
    -run '^(TestEvaluateEqualsBruteForce|TestSeatsAreHeldByDistinctGoodVoters)$' ;;
  fuzz) hack/fuzz.sh "${FUZZTIME:-10m}" ;;
  benchmarks) go test -run=NONE -bench=. -benchmem ./controllers/... ./cmd/... && api_server -run=NONE -bench=. -benchmem ;;
  *) echo "there are no tests named $1; see: make help" >&2 && exit 2 ;;
  esac
  exit
fi

logs=bin/test-logs
rm -rf "$logs"
mkdir -p "$logs"

step() {
  local name=$1 log=$logs/${1// /-}.log start=$SECONDS
  shift
  if "$@" </dev/null >"$log" 2>&1 3>&-; then
    echo "--- $name passed in $((SECONDS - start)) s"
    grep -F '(FORCE=1 runs it)' "$log" | sed 's/^/    /' || true
  else
    echo "--- $name FAILED after $((SECONDS - start)) s"
    echo "$log" >>"$logs/failed"
  fi
}

# module tests a module that does not run the operator, if the module or these files have changed.
module() {
  step "$1" nice -n 19 hack/unless-passed.sh "$1" "${@:2}" -- go -C "$2" test -count=1 ./...
}

real_cluster() {
  if [ "$(uname -s)" = Linux ] && [ "$(id -u)" = 0 ]; then
    step "real cluster" e2e
  else
    echo "--- real cluster: NOT RUN, because containers need root on Linux; run: sudo make test ONLY=e2e"
  fi
}

with_operator() { step "operator on an API server" api_server -parallel=5 -args -operator=yes; }

with_clients() {
  if [ "$browser" = yes ]; then
    step "web pages" hack/test/web/test.sh
  else
    echo "--- web pages: NOT RUN, because they need chromium and npm; install both, and run: make test ONLY=web"
  fi
  step "upgrades" hack/run test/upgrades --changes 6 --shrink=false 3 4 29
}

without_operator() {
  step "unit" unit
  step "unit of the tools" tools
  step "policies and schemas" api_server -args -operator=no
  step "oldest Kubernetes" oldest
  step "control plane" go -C hack test -count=1 -timeout=30m ./cluster/local/
}

# These steps have no time limits, so they get the CPU that the others leave.
computing() {
  step "verify" nice -n 19 hack/verify.sh
  step "simulation" nice -n 19 hack/unless-passed.sh simulation api controllers config go.mod hack/go.mod hack/sim -- \
    go -C hack test -count=1 -timeout=60m ./sim/ -args -enough=100 # a seed always gives the same result
  module "cost of policies" hack/test/celcost config
  module "chart" hack/gen/chart charts config docs/values.md
  module "alerts and dashboard" hack/test/alerts controllers/release/checks/testdata config/observability docs/observability.md
}

# A step hides its output, and people have to see what gets installed. So this is not part of a step.
browser=yes
hack/test/web/install.sh || { [ $? = 3 ] && browser=no; } || exit 1

# Build first, because the first build takes long and tests have time limits. Go keeps these
# programs in its cache, where build.Program finds them.
echo "--- building the programs"
hack/run cluster build
for program in . ./cmd/kubectl-countersign ./cmd/countersign-web; do go run -exec=true "$program"; done
go -C hack/gen/chart run -exec=true helm.sh/helm/v4/cmd/helm
echo "--- programs built in $SECONDS s"

# The lanes are pipelines, not background jobs, so that Ctrl-C ends all of them. On two busy cores,
# a container can take minutes to start. So only one light lane runs beside the real cluster.
exec 3>&1
real_cluster >&3 | without_operator
with_operator >&3 | with_clients >&3 | computing

if [ -e "$logs/failed" ]; then
  xargs tail -v -n +1 <"$logs/failed"
  echo "--- FAILED after $SECONDS s; the output is in: $(xargs <"$logs/failed")"
  exit 1
fi
echo "--- all tests passed in $SECONDS s"
