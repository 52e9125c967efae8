// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

// ScheduledAnnotation says that only Countersign suspended the CronJob in spec.workloads. Without
// the annotation, its manifest suspends it, and the Release does not run it either.
const ScheduledAnnotation = "countersign.dev/scheduled"

// SuspendedAtAnnotation is the generation that a running CronJob had after the operator suspended it. If the Release leaves
// before its first promotion, the operator resumes the CronJob if it is unchanged, or has earlier content again.
const SuspendedAtAnnotation = "countersign.dev/suspended-at-generation"

// NeverRestoreAnnotation lists the kinds that the user who adopted a workload may not write, with commas. For the adopted Pods, the
// operator restores no such ConfigMap or Secret, and marks no such claim or ServiceAccount. Only the webhook writes it.
const NeverRestoreAnnotation = "countersign.dev/never-restore"

// PausedByAnnotation names the deleted Release that has left a Deployment paused, or a CronJob suspended.
const PausedByAnnotation = "countersign.dev/paused-by"

// RunAnnotation on the CronJob in spec.workloads makes the operator run the approved Job once. Its value is the current time,
// in seconds since 1970.
const RunAnnotation = "countersign.dev/run"
