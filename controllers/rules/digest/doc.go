// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package digest computes the digest of a candidate, which people name in their votes:
//
//	kubectl annotate release shop approvals.countersign.dev/alice="sha256:..."
//
// The digest is the SHA-256 of everything that the approval covers, as canonical JSON (RFC 8785).
// It covers the spec, the Pod template, the Services, and the ConfigMaps and Secrets, but no policy.
// It also covers the UID of the Release and the revision number, so a vote is valid for one
// candidate only. If anything changes, the digest changes and people have to vote again. Only these
// values are ignored:
//
//   - spec.replicas, spec.previewReplicas,
//     spec.abortScaleDownDelaySeconds and spec.paused, which can change at any time.
//   - spec.template, because the digest has the template of the Deployment
//     instead, with the defaults of the API server.
//   - The operator's own labels on the template, which differ between colors:
//     countersign.dev/release, countersign.dev/color, countersign.dev/revision.
//   - The annotation countersign.dev/restarts on the template, if it is a number.
//     A restart increases it and changes nothing else.
//   - The annotation countersign.dev/origin on the template, if it has only hashes.
//   - The nodePort of a Service, which the API server assigns.
//
// The digest covers new fields of the API automatically. A test changes each field and checks that
// this list is complete.
package digest
