// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/framework"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// operator runs the operator and the webhook as processes.
type operator struct{ controller, webhook *part }

// part is one of the two processes.
type part struct{ *framework.Process }

const webhookName = "countersign"

func startOperator(t testing.TB, w *world) {
	binary, err := framework.Build(t.Context(), w.plane.Dir())
	if err != nil {
		t.Fatal(err)
	}
	controller, webhook, err := framework.Prepare(within(t), w.plane, binary)
	if err != nil {
		t.Fatal(err)
	}
	w.operator = &operator{&part{controller}, &part{webhook}}
	w.operator.start(t)
}

// start starts both processes and returns when they are ready.
func (o *operator) start(t testing.TB) {
	t.Helper()
	o.webhook.start(t)
	o.controller.start(t)
	o.controller.awaitReady(t)
	o.webhook.awaitReady(t)
}

func (o *operator) stop() {
	o.controller.stop()
	o.webhook.stop()
}

// logOnFailure prints the logs if the test has failed.
func (o *operator) logOnFailure(t testing.TB) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(o.controller.LogTail())
			t.Log(o.webhook.LogTail())
		}
	})
}

func (p *part) start(t testing.TB, more ...string) {
	t.Helper()
	if err := p.Start(more...); err != nil {
		t.Fatal(err)
	}
}

func (p *part) awaitReady(t testing.TB) {
	t.Helper()
	if err := p.AwaitReady(context.WithoutCancel(t.Context())); err != nil { // cleanups call it too
		t.Fatal(err)
	}
}

// stop ends the process as the kubelet does, so that the operator releases its lease.
func (p *part) stop() { p.Stop(10 * time.Second) }

// withoutPolicies deletes the bindings of all policies until the test ends.
func (w *world) withoutPolicies(t testing.TB) {
	t.Helper()
	for _, o := range manifests(t, "policy") {
		if o.GetKind() == "ValidatingAdmissionPolicyBinding" {
			w.delete(t, o)
		}
	}
	w.awaitPolicies(t)
	t.Cleanup(func() {
		w.install(t, manifests(t, "policy"))
		w.awaitPolicies(t)
	})
}

// withoutWebhook deletes the webhook configuration until the test ends. It returns when the API
// server no longer calls the webhook.
func (w *world) withoutWebhook(t testing.TB) {
	t.Helper()
	client := w.admin.resource("mutatingwebhookconfigurations", "")
	stored, err := client.Get(within(t), webhookName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	w.delete(t, stored)
	w.awaitWebhook(t, false)
	t.Cleanup(func() {
		w.install(t, []*unstructured.Unstructured{applied(stored)})
		w.awaitWebhook(t, true)
	})
}

// awaitWebhook waits until the API server calls the webhook, or no longer does. A successful write
// does not show this, because the webhook only replaces values that it has not signed.
func (w *world) awaitWebhook(t testing.TB, called bool) {
	t.Helper()
	probe := object(t, releaseText("webhook-canary"))
	probe.SetNamespace("default")
	eventually(t, fmt.Sprintf("the webhook is called: %t", called), func() string {
		got, err := w.admin.of(probe).Create(within(t), probe, metav1.CreateOptions{DryRun: dryRun})
		stamped := err == nil && got.GetAnnotations()[v1alpha1.AuthorsReceiptAnnotation] != ""
		if stamped != called {
			return fmt.Sprintf("the webhook added authors to a Release: %t; %s", stamped, text(err))
		}
		return ""
	})
}

func (w *world) delete(t testing.TB, o *unstructured.Unstructured) {
	t.Helper()
	if err := w.admin.of(o).Delete(within(t), o.GetName(), metav1.DeleteOptions{}); err != nil {
		t.Fatalf("delete %s %s: %v", o.GetKind(), o.GetName(), err)
	}
}
