# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Tests each change. The weekly run finds new vulnerabilities in unchanged code.
name: test
on:
  pull_request:
  push:
    branches: [main]
  schedule:
  - cron: 17 5 * * 1
  workflow_call:
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  # Together, these jobs run the same steps as .ci/run.
  test:
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command:
        - make test
        - make test-all ONLY=cluster
        - make test-all ONLY=policies
        - make test-all ONLY=operator
        - make test-all ONLY=clients
        - make test-all ONLY=computing
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - uses: actions/setup-go@v6
      with:
        go-version-file: go.mod
        cache: false # the tests run as root, who has other caches
    - run: sudo env "PATH=$PATH" ${{ matrix.command }} # the real cluster needs root
    - if: failure()
      uses: actions/upload-artifact@v4
      with:
        name: test-logs-${{ strategy.job-index }}
        path: bin/test-logs

  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - uses: actions/setup-go@v6
      with:
        go-version-file: go.mod
    - run: make test ONLY=vulnerabilities
