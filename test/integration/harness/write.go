// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"testing"

	mergepatch "github.com/evanphx/json-patch/v5"
	"gomodules.xyz/jsonpatch/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/countersign/countersign/test/framework"
)

// Change is one way to change an object. All of them are dry runs, so that each one starts with the
// same object.
type Change struct {
	Verb        string
	Subresource string
	Have, Want  *unstructured.Unstructured
	// Manager is the field manager. It can be empty.
	Manager string
}

var DryRun = []string{metav1.DryRunAll}

// ChangeVerbs are the ways to change an object.
var ChangeVerbs = []string{"update", "json patch", "merge patch", "strategic merge patch", "server-side apply"}

// Send sends the change. ok is false if the object does not support the verb.
func (c Change) Send(ctx context.Context, r dynamic.ResourceInterface) (got *unstructured.Unstructured, ok bool, err error) {
	var subresources []string
	if c.Subresource != "" {
		subresources = []string{c.Subresource}
	}
	switch c.Verb {
	case "update":
		got, err = r.Update(ctx, c.Want, metav1.UpdateOptions{DryRun: DryRun, FieldManager: c.Manager}, subresources...)
		return got, true, err
	case "server-side apply":
		got, err = r.Apply(ctx, c.Want.GetName(), Applied(c.Want),
			metav1.ApplyOptions{DryRun: DryRun, FieldManager: cmp.Or(c.Manager, FixtureManager), Force: true}, subresources...)
		return got, true, err
	}
	kind, patch, err := c.patch()
	if err != nil || patch == nil {
		return nil, false, err
	}
	got, err = r.Patch(ctx, c.Want.GetName(), kind, patch, metav1.PatchOptions{DryRun: DryRun, FieldManager: c.Manager}, subresources...)
	return got, true, err
}

func (c Change) patch() (types.PatchType, []byte, error) {
	have, err := json.Marshal(c.Have)
	if err != nil {
		return "", nil, err
	}
	want, err := json.Marshal(c.Want)
	if err != nil {
		return "", nil, err
	}
	switch c.Verb {
	case "json patch":
		operations, err := jsonpatch.CreatePatch(have, want)
		if err != nil {
			return "", nil, err
		}
		patch, err := json.Marshal(operations)
		return types.JSONPatchType, patch, err
	case "merge patch":
		patch, err := mergepatch.CreateMergePatch(have, want)
		return types.MergePatchType, patch, err
	case "strategic merge patch":
		typed, err := scheme.Scheme.New(c.Have.GroupVersionKind())
		if err != nil {
			return "", nil, nil // custom resources do not support it
		}
		patch, err := strategicpatch.CreateTwoWayMergePatch(have, want, typed)
		return types.StrategicMergePatchType, patch, err
	}
	return "", nil, fmt.Errorf("unknown verb %q", c.Verb)
}

// Applied returns an object without the fields that server-side apply does not allow.
func Applied(o *unstructured.Unstructured) *unstructured.Unstructured {
	o = o.DeepCopy()
	for _, field := range []string{"managedFields", "resourceVersion", "uid", "creationTimestamp", "generation"} {
		unstructured.RemoveNestedField(o.Object, "metadata", field)
	}
	return o
}

// CreateVerbs are the ways to create an object.
var CreateVerbs = []string{"create", "create with generateName", "create by server-side apply", "create by update"}

// CreateBy creates an object with one of CreateVerbs.
func CreateBy(ctx context.Context, r dynamic.ResourceInterface, verb string, o *unstructured.Unstructured) error {
	var err error
	switch verb {
	case "create":
		_, err = r.Create(ctx, o, metav1.CreateOptions{DryRun: DryRun})
	case "create with generateName":
		o = o.DeepCopy()
		o.SetGenerateName(o.GetName() + "-")
		o.SetName("")
		_, err = r.Create(ctx, o, metav1.CreateOptions{DryRun: DryRun})
	case "create by server-side apply":
		_, err = r.Apply(ctx, o.GetName(), o, metav1.ApplyOptions{DryRun: DryRun, FieldManager: "argocd-controller", Force: true})
	case "create by update":
		_, err = r.Update(ctx, o, metav1.UpdateOptions{DryRun: DryRun})
	}
	return err
}

// DeleteVerbs are the ways to delete an object.
var DeleteVerbs = []string{"delete", "delete collection"}

func DeleteBy(ctx context.Context, r dynamic.ResourceInterface, verb, name string, options metav1.DeleteOptions) error {
	options.DryRun = DryRun
	if verb == "delete" {
		return r.Delete(ctx, name, options)
	}
	return r.DeleteCollection(ctx, options, metav1.ListOptions{FieldSelector: "metadata.name=" + name})
}

// DeleteForGood deletes an object without a dry run.
func DeleteForGood(t testing.TB, r dynamic.ResourceInterface, name string) error {
	t.Helper()
	return r.Delete(framework.Context(), name, metav1.DeleteOptions{})
}
