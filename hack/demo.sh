#!/usr/bin/env bash
# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Runs `make demo`, and passes its arguments to test/demo. With empty caches, compiling takes most of
# the time, so all downloads overlap with it. This script must work with bash 3, which macOS has.
set -euo pipefail
cd "$(dirname "$0")/.."

echo "[1/5] Downloading Go modules"
PATH=$(hack/go-path.sh)
export CGO_ENABLED=0

# Background jobs of a script ignore Ctrl+C.
stop_jobs() {
  for job in $(jobs -pr); do
    kill "$job" 2>/dev/null || true
  done
}
trap stop_jobs EXIT

heartbeat() {
  trap exit TERM
  local seconds=0
  while sleep 1; do
    seconds=$((seconds + 1))
    if ((seconds % 15 == 0)); then
      echo "  still downloading, and compiling the standard library (${seconds}s)"
    fi
  done
}

# The compiler needs an eighth less CPU if it collects garbage only near a limit. Several compilers run
# at once, so that takes some GiB of memory. These variables do not affect the build cache.
go_run() (
  pages=$(getconf _PHYS_PAGES 2>/dev/null) || pages=0
  if ((pages * $(getconf PAGESIZE) > 6 * 1024 ** 3)); then
    export GOGC=off GOMEMLIMIT=1GiB
  fi
  exec go -C test run -trimpath -buildvcs=false "$@"
)

# Go downloads GOMAXPROCS modules at a time. The next step reports any error.
GOMAXPROCS=16 go -C test list -deps ./demo >/dev/null 2>&1 &
heartbeat &
heartbeat_pid=$!
go_run -exec=true ./demo/prepare
kill "$heartbeat_pid"

echo "[2/5] Compiling Countersign and installing Kubernetes (several minutes, only the first time)"
COUNTERSIGN_CLUSTER=$(go_run ./demo/prepare)
export COUNTERSIGN_CLUSTER

stop_jobs
exec hack/run demo "$@"
