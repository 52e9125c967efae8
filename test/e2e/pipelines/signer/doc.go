// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package signer tests the recipes in config/samples/pipelines, with real Gitea, Vault, cosign, Buildah, kustomize and Helm.
// It changes only the addresses and the account in the samples. The ID token issuer is a fake, because Gitea has none.
//
//	make test-e2e SUITE=pipelines RUN=Recipe
//
// It needs root on Linux, and micromamba or conda. The subtests of a recipe extend the same Git history, so select a whole
// recipe, such as TestGitLabRecipe.
package signer
