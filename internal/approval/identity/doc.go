// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package identity decides who may vote: a person who signed in personally. The platform team
// configures both parts (docs/security/authentication.md), and the admission policies repeat them.
//
// A Rule says which usernames belong to people, because Kubernetes cannot tell. Every other user is
// automation: it cannot vote, and its changes have an unknown author. By default:
//
//	alice@example.com                             a person
//	github:repo:acme/shop:ref:refs/heads/main     automation
//	deploy@acme.iam.gserviceaccount.com           automation
//
// Logins say which requests prove a personal login. Without that proof, a user who may impersonate
// others could vote in their name:
//
//	kubectl --as alice@example.com annotate release shop countersign.dev/approve=...
//
// The proof is an entry in the extra information of the user (kubectl auth whoami). Only the
// authenticator of the API server adds such entries.
package identity
