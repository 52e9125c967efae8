// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

func TestCheckExternalSettings(t *testing.T) {
	check := func(changedVariable, value string) error {
		env := map[string]string{DisposableVariable: "true", KubeconfigVariable: "test.yaml", LoadImageVariable: "load"}
		env["KUBECONFIG"] = "production.yaml" // must never be a fallback
		env[changedVariable] = value
		return checkExternalSettings(func(name string) string { return env[name] })
	}
	t.Run("complete", func(t *testing.T) { Must(t, check(DisposableVariable, "true")) })
	t.Run("empty", func(t *testing.T) {
		err := checkExternalSettings(func(string) string { return "" })
		ExpectDenied(t, "the settings", err, DisposableVariable, KubeconfigVariable, LoadImageVariable)
	})
	for _, test := range []struct{ name, variable, value string }{
		{"no opt-in", DisposableVariable, ""},
		{"opt-out", DisposableVariable, "false"},
		{"no kubeconfig", KubeconfigVariable, ""},
		{"no load command", LoadImageVariable, ""},
	} {
		t.Run(test.name, func(t *testing.T) { ExpectDenied(t, "the settings", check(test.variable, test.value), test.variable) })
	}
}

func TestCheckOwnership(t *testing.T) {
	check := func(objects ...client.Object) error {
		return checkOwnership(fake.NewClientBuilder().WithScheme(runtime.NewScheme()).WithObjects(objects...).Build())
	}
	t.Run("empty cluster", func(t *testing.T) { Must(t, check()) })
	t.Run("own installation", func(t *testing.T) { Must(t, check(ownInstallation()...)) })

	for i, object := range ownInstallation() {
		kind := object.GetObjectKind().GroupVersionKind().Kind
		t.Run("foreign "+kind, func(t *testing.T) {
			objects := ownInstallation()
			objects[i].SetLabels(nil)
			ExpectDenied(t, "within an own installation", check(objects...), "did not create", kind)
			ExpectDenied(t, "alone", check(objects[i]), "did not create", kind)
		})
	}

	t.Run("unreadable cluster", func(t *testing.T) {
		failure := errors.New("connection refused")
		get := func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
			return failure
		}
		err := checkOwnership(fake.NewClientBuilder().WithInterceptorFuncs(interceptor.Funcs{Get: get}).Build())
		if !errors.Is(err, failure) {
			t.Errorf("the error is %v, want %v", err, failure)
		}
	})
}

func ownInstallation() []client.Object {
	newObject := func(apiVersion, kind, namespace, name string) client.Object {
		object := &unstructured.Unstructured{Object: map[string]any{"apiVersion": apiVersion, "kind": kind}}
		object.SetNamespace(namespace)
		object.SetName(name)
		object.SetLabels(map[string]string{ownerLabel: "true"})
		return object
	}
	return []client.Object{
		newObject("v1", "Namespace", "", SystemNamespace),
		newObject("apps/v1", "Deployment", SystemNamespace, OperatorName),
		newObject("admissionregistration.k8s.io/v1", "MutatingWebhookConfiguration", "", "countersign"),
		newObject("apiextensions.k8s.io/v1", "CustomResourceDefinition", "", "releases.countersign.dev"),
	}
}
