// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package v1alpha2 defines the API of Countersign. A Release defines an application and how it is released, an
// ApprovalPolicy defines who must approve it, and a CheckTemplate defines a shared check.
//
// A Release has two Deployments, one for each color. For a Release named shop:
//
//	Service shop          ->  Deployment shop-blue   (the active revision)
//	Service shop-preview  ->  Deployment shop-green  (the candidate)
//
// A promotion switches Service shop to the other color. The idle color then keeps the previous revision for a
// rollback, until the next candidate needs the color. The field status.active says which color is active.
//
// The status of a Release has two kinds of fields. Some store facts that cannot be computed again, such as who
// approved a promotion, and the operator bases its decisions on these facts. The others, such as the phase and
// the conditions, are a summary for users and clients. No decision depends on that summary.
//
// Only Countersign itself reads some of the stored facts, such as hashes and counters. The description of such a
// field ends with a sentence that begins with "Internal:", and docs/reference/stability.md exempts the field from its promise.
//
// +kubebuilder:object:generate=true
// +kubebuilder:validation:Optional
// +groupName=countersign.dev
package v1alpha2
