// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package neighbors runs other controllers against Releases: KEDA, cert-manager, Traefik, a NetworkPolicy controller, an OIDC
// provider, Argo Rollouts and a simulated cloud load balancer. Countersign is configured only as documented.
//
//	make test-e2e SUITE=neighbors
//	make test-e2e SUITE=neighbors RUN=TestNeighbors/certificate
//
// The suite needs root on Linux, and builds or installs only what the selected tests need. On two cores, the first build of
// KEDA takes about 10 minutes, and that of Argo Rollouts about 7.
package neighbors
