// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package samples tests the Prometheus CheckTemplates of config/samples, with the operator's prober and a real Prometheus server.
// It needs no cluster and no root, and installs Prometheus from conda-forge.
//
//	go -C test test ./samples -v
//
// Prometheus receives the history of each scenario, and a proxy sets the time of each query. So an observation period of ten
// minutes takes a moment, and its result does not depend on the speed of the machine.
package samples
