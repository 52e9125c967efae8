// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package local runs Kubernetes on this machine, built from pinned Go modules.
//
// StartControlPlane starts only an API server, in a few seconds and without root. Tests use it:
//
//	c, err := local.StartControlPlane(ctx, local.Options{})
//	defer c.Stop()
//	config, err := c.Config("alice")
//
// Up starts a whole cluster with a kubelet, containers and kube-proxy. It runs in its own Linux
// namespaces, without a route to other networks. Programs of this machine reach its API server on
// a loopback port.
package local
