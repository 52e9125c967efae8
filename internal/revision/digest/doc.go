// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package digest defines which fields of a spec, a Pod template and a Service an approval covers, and hashes
// them. It hashes canonical JSON (RFC 8785), so the order of fields makes no difference. Package revision uses
// it to compute the digest that approvers approve or reject.
//
// An approval covers every field, also one that is added to the API later, except these:
//
//   - spec.replicas, spec.previewReplicas, spec.abortScaleDownDelaySeconds and spec.paused, the replicas
//     of a workload, and suspend of a CronJob. Users can change them at any time.
//   - The labels that the operator adds to a template, because they differ between the colors:
//     countersign.dev/release, countersign.dev/workload, countersign.dev/color, countersign.dev/revision and countersign.dev/routable.
//     The same goes for the changes of package placement.
//   - The annotations that the operator adds to a template: countersign.dev/approved-keys,
//     countersign.dev/origin if it is a hash, and countersign.dev/restarts and countersign.dev/written if
//     they are numbers. Any other value could pass unapproved data to a Pod.
//   - The hostAliases that the operator adds for spec.revisionServices, and the annotation that lists them. The operator
//     compares them with those Services before it computes a digest, and again before a promotion.
//   - The nodePort of a Service, which the API server assigns.
//
// A test changes each field, and checks that this list is complete.
package digest
