# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

# Runs the smoke tests on a cluster that this repository's own tools did not build. test/README.md explains the variables.
name: kind
on:
  pull_request:
  push:
    branches: [main]
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: kind-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  smoke:
    runs-on: ubuntu-latest # it has Docker and kubectl
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v5
      with: {persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version-file: go.mod}
    - run: go install sigs.k8s.io/kind@v0.33.0
    - run: kind create cluster --kubeconfig "$RUNNER_TEMP/kubeconfig" --wait 5m
    - run: make test-e2e
      env:
        COUNTERSIGN_E2E_DISPOSABLE: "true"
        COUNTERSIGN_E2E_KUBECONFIG: ${{ runner.temp }}/kubeconfig
        COUNTERSIGN_E2E_LOAD_IMAGE: kind load image-archive
    - if: failure()
      run: kind export logs bin/artifacts/kind
    - if: always()
      uses: actions/upload-artifact@v4
      with:
        name: kind
        path: bin/artifacts
        if-no-files-found: ignore
