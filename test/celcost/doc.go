// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package celcost measures the cost of the admission policies with the API server's own evaluator.
// The tests check two things: the largest Release stays within the cost budget, and the cost does
// not grow with the number of objects in a namespace.
//
// It is a separate module, because only these tests need the API server's code.
package celcost
