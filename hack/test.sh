#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Runs a test suite with gotestsum. Further arguments go to go test:
#
#   hack/test.sh integration -run TestApproval
#   hack/test.sh e2e faults
#
# JUnit reports, the complete output and the files of failed tests go to $ARTIFACTS, which defaults to bin/artifacts.
# A failed test is never rerun: many flaky tests here turned out to be bugs in the product.
set -euo pipefail
cd "$(dirname "$0")/.."

mkdir -p "${ARTIFACTS:=bin/artifacts}"
ARTIFACTS=$(cd "$ARTIFACTS" && pwd)
export ARTIFACTS
gotestsum=$(go -C hack/tools tool -n gotestsum)
status=0
reports=()

# run NAME MODULE ARGUMENTS... runs go test in a module. make lint runs go vet.
run() {
  local name=$1 module=$2
  shift 2
  echo "--- $name"
  reports+=("$ARTIFACTS/$name.json")
  (cd "$module" && "$gotestsum" --format "${GOTESTSUM_FORMAT:-${format:-pkgname}}" --format-hide-empty-pkg --hide-summary="${hide:-none}" \
    --junitfile "$ARTIFACTS/junit-$name.xml" --jsonfile "$ARTIFACTS/$name.json" -- -vet=off "$@") || status=1
}

# run_on_cluster is run for tests that start a cluster. Go cannot cache their results, because it does not see the code of the
# binaries that they build. One package runs at a time, so that no cluster is starved of CPU.
run_on_cluster() {
  format=${format:-testname} run "$1" "$2" -p=1 -count=1 -timeout=3h "${@:3}"
}

e2e() {
  if [ ! -d "test/e2e/$1" ]; then
    echo "There is no end-to-end suite $1. Choose one of: $(cd test/e2e && echo */ | tr -d /)" >&2
    exit 2
  fi
  local packages=./e2e/$1/... format=
  if [ "$1" = differential ]; then format=standard-verbose; fi # it logs its progress
  if [ "$1" = faults ]; then packages=./e2e/faults; fi # its subpackages are libraries, whose tests would reject its flags
  run_on_cluster "${1//\//-}" test "$packages" "${@:2}"
}

# tools tests the generators, the chart, the alerts, the sample queries and the test code itself. This also compiles every suite.
tools() {
  local hide=skipped
  run hack hack -short ./... "$@"
  run framework test -short $(go -C test list ./... | grep -v /simulation) "$@"
  run chart hack/gen/chart -count=1 ./... "$@"
  run samples test -count=1 ./samples ./advice "$@"
  run alerts test/alerts -count=1 ./... "$@"
  run celcost test/celcost -count=1 -timeout=30m ./... "$@"
}

# The other packages in internal/ have no goroutines, and no locks of their own.
concurrent_packages=(./cmd/... ./controllers/... ./internal/{client,server,telemetry}/... ./internal/approval/receipt)

suite=${1:?name a suite; see: make help}
shift
case $suite in
unit)
  run unit . -timeout=30m ./... "$@"
  run short-simulation test -short -run '^TestSeeds$' ./simulation "$@"
  ;;
tools) tools "$@" ;;
simulation) run simulation test -timeout=1h ./simulation "$@" ;;
race)
  hack/run cluster install gcc
  CGO_ENABLED=1 run race . -race -timeout=1h "${concurrent_packages[@]}" "$@"
  ;;
fips) run fips . -exec='env GODEBUG=fips140=on' -timeout=30m ./... "$@" ;;
integration) run_on_cluster integration test ./integration/... "$@" ;;
demo)
  run_on_cluster cluster hack ./cluster/local "$@"
  run_on_cluster demo test ./demo "$@"
  ;;
e2e) e2e "$@" ;;
*) echo "There is no suite $suite; see: make help" >&2 && exit 2 ;;
esac

# go test succeeds if -run matches nothing, or if every test skips. If -run names a missing subtest, its parent passes, and
# only the summary of the package says that nothing ran.
any_test_ran() {
  grep -qE '"Action":"pass".*"Test":' "${reports[@]}" &&
    awk '/"Output":"ok / && !/no tests to run/ { found = 1 } END { exit !found }' "${reports[@]}"
}

if [ "$status" = 0 ] && ! any_test_ran; then
  echo "No test ran. Check the RUN pattern, and the reasons of skipped tests above." >&2
  exit 1
fi
exit "$status"
