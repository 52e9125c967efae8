// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package pipelines tests Countersign with the systems around a cluster: Git hosts, signing pipelines, ticket systems,
// monitoring and the audit archive. Most tests need root on Linux. They install their tools from Debian, conda-forge and npm.
//
//	make test-e2e SUITE=pipelines
//	make test-e2e SUITE=pipelines RUN=TestAuditTrail        # attestations, an S3 bucket, and an offline audit
//	make test-e2e SUITE=pipelines RUN=TestChangeManagement  # a ticket, a staging cluster, and an alert
//	make test-e2e SUITE=pipelines RUN=Recipe                # signer/: the recipes in config/samples/pipelines
//	make test-e2e SUITE=pipelines RUN=Review                # gitea/: which pull requests count as reviewed
//	make test-e2e SUITE=pipelines RUN=TestGitHubSchemas     # github/: our queries against GitHub's published schemas
package pipelines
