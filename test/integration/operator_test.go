// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
)

const webhookName = "countersign"

// startProcesses starts the operator, the webhook or both again, and waits until they are ready.
func startProcesses(t testing.TB, processes ...*framework.Process) {
	t.Helper()
	for _, process := range processes {
		framework.Must(t, process.Start())
	}
	for _, process := range processes {
		framework.Must(t, process.AwaitReady(framework.Context()))
	}
}

// stopProcesses terminates processes as the kubelet does, so that the operator releases its Lease.
func (plane *controlPlane) stopProcesses(t testing.TB, processes ...*framework.Process) {
	t.Helper()
	plane.requireExclusive(t)
	for _, process := range processes {
		process.Stop(framework.ShutdownGracePeriod)
	}
}

// withoutProcesses stops processes until the test ends.
func (plane *controlPlane) withoutProcesses(t testing.TB, processes ...*framework.Process) {
	t.Helper()
	plane.stopProcesses(t, processes...)
	t.Cleanup(func() { startProcesses(t, processes...) })
}

// withOperatorFlags runs the operator with additional flags until the test ends.
func (plane *controlPlane) withOperatorFlags(t testing.TB, flags ...string) {
	t.Helper()
	operator := plane.cluster.Operator
	plane.withoutProcesses(t, operator)
	framework.Must(t, operator.Start(flags...))
	t.Cleanup(func() { plane.stopProcesses(t, operator) })
	framework.Must(t, operator.AwaitReady(framework.Context()))
}

// withoutPolicies deletes the bindings of all policies until the test ends.
func (plane *controlPlane) withoutPolicies(t testing.TB) {
	t.Helper()
	plane.requireExclusive(t)
	for _, o := range manifests(t, "policy") {
		if o.GetKind() == "ValidatingAdmissionPolicyBinding" {
			plane.delete(t, o)
		}
	}
	plane.awaitPolicies(t)
	t.Cleanup(func() {
		plane.install(t, manifests(t, "policy")...)
		plane.awaitPolicies(t)
	})
}

// withoutWebhook deletes the webhook configuration until the test ends. It returns when the API
// server no longer calls the webhook.
func (plane *controlPlane) withoutWebhook(t testing.TB) {
	t.Helper()
	plane.requireExclusive(t)
	client := plane.admin.resource("mutatingwebhookconfigurations", "")
	stored, err := client.Get(framework.Context(), webhookName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	plane.delete(t, stored)
	framework.Eventually(t, "the API server no longer calls the webhook", func() error {
		if plane.cluster.ProbeWebhook(t) == nil {
			return errors.New("the webhook still signs a new Release")
		}
		return nil
	})
	t.Cleanup(func() {
		plane.install(t, applied(stored))
		plane.cluster.AwaitWebhook(t)
	})
}

func (plane *controlPlane) delete(t framework.T, o *unstructured.Unstructured) {
	t.Helper()
	if err := plane.admin.of(o).Delete(framework.Context(), o.GetName(), metav1.DeleteOptions{}); err != nil {
		t.Fatalf("delete %s %s: %v", o.GetKind(), o.GetName(), err)
	}
}
