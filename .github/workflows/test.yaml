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
  test:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage: [unit, verify, tools, integration, login, demo, smoke, simulation, differential, slow]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - uses: ./.github/actions/run
      with:
        name: ${{ matrix.stage }}
        command: .ci/run ${{ matrix.stage }}

  govulncheck:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - uses: actions/setup-go@v6
      with:
        go-version-file: go.mod
    - run: go tool -modfile=hack/tools/go.mod govulncheck ./...
