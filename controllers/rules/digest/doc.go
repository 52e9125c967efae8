// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package digest has the canonical JSON (RFC 8785) behind all hashes, and says which parts of a spec, of a Pod
// template and of a Service an approval covers. Package revision joins these parts. Approvals ignore only these values:
//
//   - spec.replicas, spec.previewReplicas,
//     spec.abortScaleDownDelaySeconds and spec.paused, which can change at any time.
//     So can replicas of a worker, and suspend of a CronJob.
//   - spec.template, because the digest has the template of the Deployment
//     instead, with the defaults of the API server.
//   - The operator's own labels on the template, which differ between colors:
//     countersign.dev/release, countersign.dev/color, countersign.dev/revision, countersign.dev/routable.
//   - The annotations countersign.dev/restarts and countersign.dev/written on the template, if they are numbers.
//     A restart increases the first one, and changes nothing else.
//   - The annotation countersign.dev/approved-keys on the template, which the operator derives from the rest.
//   - The annotation countersign.dev/origin on the template, if it is a hash.
//   - The nodePort of a Service, which the API server assigns.
//
// The digest covers new fields of the API automatically. A test changes each field and checks that
// this list is complete.
package digest
