# Copyright The Countersign Authors.
# SPDX-License-Identifier: Apache-2.0

version: 2
updates:
# One pull request changes a library in all modules, because make verify requires equal versions in the first three.
- package-ecosystem: gomod
  directories:
  - /
  - /hack
  - /test
  - /hack/cluster/addons
  - /hack/cluster/kube
  - /hack/cluster/oldest
  - /hack/gen/chart
  - /test/alerts
  - /test/celcost
  - /test/e2e/gitops/tools
  - /test/e2e/neighbors/certmanager
  schedule: {interval: weekly}
  groups:
    kubernetes:
      patterns: [k8s.io/*, sigs.k8s.io/*]
    libraries:
      patterns: ["*"]
      exclude-patterns: [k8s.io/*, sigs.k8s.io/*]
  ignore:
  # A new minor version of Kubernetes also needs new replace directives, and a change of hack/cluster/build/build.go.
  - dependency-name: k8s.io/*
    update-types: [version-update:semver-minor]
  - dependency-name: sigs.k8s.io/controller-*
    update-types: [version-update:semver-minor]

# Go marks the module of a tool as indirect, and Dependabot skips those unless they are allowed.
- package-ecosystem: gomod
  directories:
  - /hack/cluster/kwok
  - /hack/cluster/runtime
  - /hack/gen/reference/api
  - /hack/tools
  - /hack/tools/lint
  - /hack/tools/publish
  - /test/benchmarks/argo
  schedule: {interval: monthly}
  allow:
  - {dependency-name: github.com/argoproj/argo-rollouts, dependency-type: all}
  - {dependency-name: github.com/containerd/containerd/v2, dependency-type: all}
  - {dependency-name: github.com/containernetworking/plugins, dependency-type: all}
  - {dependency-name: github.com/elastic/crd-ref-docs, dependency-type: all}
  - {dependency-name: github.com/golangci/golangci-lint/v2, dependency-type: all}
  - {dependency-name: github.com/google/go-containerregistry, dependency-type: all}
  - {dependency-name: github.com/opencontainers/runc, dependency-type: all}
  - {dependency-name: github.com/rhysd/actionlint, dependency-type: all}
  - {dependency-name: github.com/sigstore/cosign/v3, dependency-type: all}
  - {dependency-name: github.com/vale-cli/vale/v3, dependency-type: all}
  - {dependency-name: github.com/yannh/kubeconform, dependency-type: all}
  - {dependency-name: go.etcd.io/etcd/server/v3, dependency-type: all}
  - {dependency-name: golang.org/x/vuln, dependency-type: all}
  - {dependency-name: gotest.tools/gotestsum, dependency-type: all}
  - {dependency-name: oras.land/oras, dependency-type: all}
  - {dependency-name: sigs.k8s.io/kwok, dependency-type: all}
  groups:
    tools:
      patterns: ["*"]

- package-ecosystem: github-actions
  directories: [/, /.github/actions/run]
  schedule: {interval: monthly}
  groups:
    actions:
      patterns: ["*"]
