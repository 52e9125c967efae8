// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package faults injects faults under traffic, and checks that Countersign makes none of them worse. It needs root on Linux.
// Each test starts its own cluster, and only one runs at a time.
//
//	make test-e2e SUITE=faults
//	make test-e2e SUITE=faults RUN=TestNodeFaults
//	make test-e2e SUITE=faults RUN=Faults//eviction
//	make test-e2e SUITE=faults RUN=TestSoak FLAGS='-promotions=100 -rollbacks=20'
//
// The subtests of TestFaults and TestNodeFaults are named GROUP/SCENARIO. In each scenario, a witness records all responses
// and the status. The run ends with a line for each scenario, which has the seconds in which users saw errors, and a verdict:
//
//	ok      the scenario passed
//	HARMED  a request failed without a reason, a healthy version was halted, or a step of the scenario failed
//	UNTRUE  the status contradicted the responses, or did not report the fault
//
// On one node, a healthy Release in another namespace, the bystander, must not be affected. On three nodes, each Release has
// a plain Deployment as its twin, and must not do worse than that. The exception is a requested rollback to Pods on a dead node.
package faults
