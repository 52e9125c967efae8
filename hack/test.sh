#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Runs the tests:
#
#   hack/test.sh main        make test: the tests that tell the most, on the Kubernetes of make demo
#   hack/test.sh all         make test-all: all tests, on the newest Kubernetes
#   hack/test.sh all PART    make test-all ONLY=PART: one of the parts below, for a job of GitHub
#   hack/test.sh LAYER       make test ONLY=LAYER: one layer or one long run, with its output
#
# Most tests wait for a cluster, so several lanes run at once, each with its own clusters. A step prints
# its output only if it fails, and bin/test-logs keeps all output. If this machine cannot run a step, the
# script prints the reason.
set -euo pipefail
cd "$(dirname "$0")/.."
export GOFLAGS="${GOFLAGS:-} -vet=off" # hack/verify.sh runs go vet, which takes minutes with empty caches
if [ "${FORCE:-0}" != 0 ]; then GOFLAGS+=" -count=1"; fi # Go also remembers which tests have passed

# make test runs these tests of test/integration and test/demo. None of them needs Helm or Chromium.
main_policy_tests=(
  TestVotesPolicy TestAuthorsPolicy TestRequestsPolicy TestStatusPolicy TestKeysPolicy
  TestServicePolicy TestWorkloadPolicy TestConfigPolicy
)
main_operator_tests=(
  TestReleaseFromCreationToDeletion TestWorkloadRef TestConfig TestSteps TestWorkersAndCronJobsFollowTheActiveRevision
  TestApproval TestBreakGlass TestForgedVotesDoNotCountWithoutAdmission
  TestRollbackAndDeletionWithoutWebhook TestUndo
)
main_cluster_tests=(TestDemo TestToolsOfThisMachine)

# make test-all has the unit tests, and these parts. Each part is a function below, and a job in
# .github/workflows/test.yaml.
parts=(cluster policies operator clients computing)

logs=bin/test-logs

# The layers

signer() { go -C hack test -count=1 -timeout=40m -v ./test/signer; }
unit() { go test -short ./...; }
tools() { go -C hack test -short $(go -C hack list ./... | grep -vE '/hack/(sim|test/web)$'); }
api_server() { go -C hack test -count=1 -timeout=70m -parallel=3 ./test/apiserver/ "$@"; }
oldest() { COUNTERSIGN_KUBERNETES=oldest api_server -run 'Policy|Policies|Platform' "$@"; }
gitea_tests() { PATH=$PATH:$PWD/bin/gitea/bin go -C hack test -count=1 -timeout=60m ./test/gitea "$@"; }
e2e() { COUNTERSIGN_REAL=1 go -C hack test -count=1 -timeout=70m -parallel=3 -v ./test/e2e/ "$@"; }

run_layer() {
  case $1 in
  unit) unit && tools ;;
  apiserver) api_server ;;
  e2e) e2e ;;
  web) test/e2e/web/test.sh -v -bench=. -benchtime=1x ;; # also writes dist/screenshots
  platforms) oldest -v && api_server -run Platform -v ;;
  hosts) hack/run cluster install gitea && gitea_tests -v && test/e2e/pipelines/github/schemas.sh ;;
  fips) go test -short -exec='env GODEBUG=fips140=on' ./... ;;
  vulnerabilities) go tool -modfile=hack/tools/workflows/go.mod govulncheck ./... ;; # asks Go's vulnerability database
  signer) signer ;;
  attacks) hack/run gen/attacks -test ;;
  properties) go test ./internal/approval -count=1 -timeout=4h -v -rapid.checks="${CHECKS:-1000000}" \
    -run '^(TestEvaluateEqualsBruteForce|TestSeatsAreHeldByDistinctGoodVoters)$' ;;
  fuzz) hack/fuzz.sh "${FUZZTIME:-10m}" ;;
  benchmarks) go test -run=NONE -bench=. -benchmem ./controllers/... ./cmd/... && api_server -run=NONE -bench=. -benchmem ;;
  *) echo "there are no tests named $1; see: make help" >&2 && exit 2 ;;
  esac
}

# Steps

step() {
  local name=$1 log=$logs/${1// /-}.log start=$SECONDS
  shift
  if "$@" </dev/null >"$log" 2>&1 3>&-; then
    echo "--- $name passed in $((SECONDS - start)) s"
    grep -F -e '(FORCE=1 runs it)' -e 'NOT RUN, because' "$log" | sed 's/^/    /' || true
  else
    echo "--- $name FAILED after $((SECONDS - start)) s"
    echo "$log" >>"$logs/failed"
  fi
}

# by_name runs some tests of a layer: by_name LAYER TEST... Go would also succeed if a test had been
# renamed or skipped, so this function looks for the result of each test.
by_name() {
  local layer=$1 name pattern output status=0
  shift
  pattern=$(IFS='|' && echo "^($*)\$")
  output=$("$layer" -v -run "$pattern" 2>&1) || status=1
  grep -vE '^=== (RUN|PAUSE|CONT)|^ +--- PASS' <<<"$output"
  for name; do
    if [ "$status" = 0 ] && ! grep -q "^--- PASS: $name " <<<"$output"; then
      echo "$name does not exist, or was skipped. Correct the list of tests in hack/test.sh."
      return 1
    fi
  done
  return "$status"
}

# module tests a module that does not run the operator, if the module or these files have changed.
module() {
  step "$1" nice -n 19 hack/unless-passed.sh "$1" "${@:2}" -- go -C "$2" test -count=1 -timeout=60m ./...
}

# real_cluster runs a command that starts a real cluster, if this machine can run containers.
real_cluster() {
  if [ "$(uname -s)" = Linux ] && [ "$(id -u)" = 0 ]; then
    step "real cluster" "$@"
  else
    echo "--- real cluster: NOT RUN, because containers need root on Linux; run the same command with sudo"
  fi
}

# Only this step belongs to both make test and make test-all. The second command skips it, unless a file has changed.
unit_tests() { step "unit" hack/unless-passed.sh unit . -- hack/test.sh unit; }

# Building comes first, because the first build takes long and tests have time limits. Go keeps these
# programs in its cache, where build.Program finds them.
build_programs() {
  echo "--- building the programs"
  hack/run cluster build
  for program in . ./cmd/kubectl-countersign; do go run -exec=true "$program"; done
}

# make test

main_with_operator() {
  real_cluster by_name e2e "${main_cluster_tests[@]}"
  step "operator on an API server" by_name api_server "${main_operator_tests[@]}"
}

main_without_operator() {
  step "policies" by_name api_server "${main_policy_tests[@]}"
  unit_tests
  simulation "short simulation" -short -run '^TestSeeds$' -args -first=1001 # make test-all plays the first 600 seeds at most
}

simulation() { # a seed always gives the same result
  step "$1" nice -n 19 hack/unless-passed.sh "$1" api internal/client controllers config go.mod hack/go.mod test/simulation -- \
    go -C hack test -count=1 -timeout=60m ./sim/ "${@:2}"
}

# The lanes are pipelines, not background jobs, so that Ctrl-C ends all of them. On two busy cores,
# a container can take minutes to start. So only one light lane runs beside the real cluster.
run_main() {
  build_programs
  echo "--- programs built in $SECONDS s"
  main_with_operator >&3 | main_without_operator
}

# make test-all

part_cluster() { real_cluster e2e; }

part_policies() {
  step "policies and schemas" api_server -args -operator=no
  step "oldest Kubernetes" oldest
  step "control plane" go -C hack test -count=1 -timeout=30m ./cluster/local/
}

part_operator() {
  step "operator on an API server" api_server -parallel=5 -args -operator=yes
  step "signer" signer
}

part_clients() {
  if has chromium && has npm; then
    step "web pages" test/e2e/web/test.sh
  else
    echo "--- web pages: NOT RUN, because they need chromium and npm; install both, and run: make test ONLY=web"
  fi
  if has gitea || [ -x bin/gitea/bin/gitea ]; then
    step "Gitea" gitea_tests
  else
    echo "--- Gitea: NOT RUN, because neither gitea, micromamba nor conda is on the PATH; install one, and run: make test ONLY=hosts"
  fi
  step "upgrades" hack/run test/upgrades --changes 6 --shrink=false 3 4 29
}

# These steps have no time limits, so they get the CPU that the others leave.
part_computing() {
  step "verify" nice -n 19 hack/verify.sh
  simulation "simulation" -args -enough=100
  module "cost of policies" test/celcost config
  module "chart" hack/gen/chart charts config docs/values.md
  module "alerts and dashboard" test/alerts controllers/release/checks/testdata config/observability docs
}

# A step hides its output, and people have to see what gets installed. So this is not part of a step.
install_programs() { hack/run cluster install --optional --with-node chromium npm gitea jq; }

has() { command -v "$1" >/dev/null; }

build_all_programs() {
  build_programs
  COUNTERSIGN_KUBERNETES=oldest hack/run cluster --form fake build
  go run -exec=true ./cmd/countersign-web
  go -C hack/gen/chart run -exec=true helm.sh/helm/v4/cmd/helm
  echo "--- programs built in $SECONDS s"
}

run_all() {
  install_programs
  build_all_programs
  part_cluster >&3 | { unit_tests; part_policies; }
  part_operator >&3 | part_clients >&3 | part_computing
}

run_part() {
  if ! declare -F "part_$1" >/dev/null; then
    echo "make test-all has no part $1; choose one of: ${parts[*]}" >&2
    exit 2
  fi
  if [ "$1" = clients ]; then install_programs; fi
  if [ "$1" != computing ]; then build_all_programs; fi
  "part_$1"
}

# run_steps calls one of the functions that run steps, and then prints the output of each step that failed.
run_steps() {
  rm -rf "$logs"
  mkdir -p "$logs"
  exec 3>&1
  "$@"
  if [ -e "$logs/failed" ]; then
    xargs tail -v -n +1 <"$logs/failed"
    echo "--- FAILED after $SECONDS s; the output is in: $(xargs <"$logs/failed")"
    exit 1
  fi
  echo "--- passed in $SECONDS s"
}

selected_kubernetes=${COUNTERSIGN_KUBERNETES:-packaged}
export COUNTERSIGN_KUBERNETES=newest
case ${1:?name the tests; see: make help} in
main) COUNTERSIGN_KUBERNETES=$selected_kubernetes && run_steps run_main ;;
all) if [ $# -gt 1 ]; then run_steps run_part "$2"; else run_steps run_all; fi ;;
parts) echo "${parts[*]}" ;; # for hack/verify.sh
*) run_layer "$1" ;;
esac
