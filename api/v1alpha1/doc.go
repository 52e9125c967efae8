// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package v1alpha1 defines the API of Countersign. People write two kinds of objects: a
// Release defines an application and how it is released, and an ApprovalPolicy defines who
// must approve it.
//
// A Release has two Deployments, one for each color. For a Release named shop:
//
//	Service shop          ->  Deployment shop-blue   (the active revision)
//	Service shop-preview  ->  Deployment shop-green  (the candidate)
//
// A promotion switches Service shop to the other color. The idle color then keeps the previous
// revision for a rollback, until the next candidate needs the color. The operator reads from
// the selectors of the Services which color is active.
//
// The status of a Release has two parts. The first part records facts that cannot be computed
// again, such as who approved a promotion. The operator bases its decisions on them. The second
// part, such as phase and conditions, is derived. It is for people and tools, and the operator
// never reads it back.
//
// +kubebuilder:object:generate=true
// +kubebuilder:validation:Optional
// +groupName=countersign.dev
package v1alpha1
