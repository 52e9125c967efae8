// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package neighbors

import (
	"fmt"
	"net/netip"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/e2e/faults/testapp"
	"github.com/countersign/countersign/test/framework"
)

// testHTTPRoute sends all requests through Traefik during a promotion and a rollback.
func testHTTPRoute(t *testing.T, a *testapp.App) {
	a.BootstrapChart(t)
	address := nextAddress()
	startGateway(t, a, address, a.Key(), "protocol: HTTP")
	a.Address = address.String()
	testapp.AwaitURL(t, a.Local, "http://"+a.Address)
	a.StartWitness(t, "v1")
	a.SetImage(t, "v2")
	a.AwaitTraffic(t, "v1")
	a.ApproveAll(t)
	a.AwaitTraffic(t, "v2") // Traefik sends requests directly to Pods, so its open connections follow too
	a.RollBackV2(t)
	a.AwaitRollbackToV1(t)
	awaitNoWebPods(t, a, "demoapp:v2")
	a.AwaitTraffic(t, "v1")
}

const gateway = `
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: %[1]s}
spec: {controllerName: traefik.io/gateway-controller}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {namespace: %[1]s, name: front}
spec: {gatewayClassName: %[1]s, listeners: [{name: front, port: %[3]d, %[4]s}]}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {namespace: %[1]s, name: front}
spec: {parentRefs: [{name: front}], rules: [{backendRefs: [{name: %[2]s, port: 80}]}]}
`

// startGateway lets Traefik route an address to a Service. listener has additional fields of the Gateway's listener.
func startGateway(t *testing.T, a *testapp.App, address netip.AddrPort, service client.ObjectKey, listener string) {
	t.Helper()
	a.KubectlApply(t, framework.Admin, fmt.Sprintf(gateway, service.Namespace, service.Name, address.Port(), listener))
	a.StartProcess(t, traefik(t).path, nil, "--entrypoints.front.address="+address.String(), "--global.checknewversion=false",
		"--providers.kubernetesgateway.namespaces="+service.Namespace)
	a.Kubectl(t, framework.Admin, "wait", "--for=condition=Programmed", "gateway/front", "-n", service.Namespace, "--timeout=2m")
}
