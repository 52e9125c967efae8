// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/test/framework"
)

// ConfigDirectory is the path of config/ in this repository.
const ConfigDirectory = "../../../config"

// resources are the resources that the tests use, by name.
var resources = versioned(map[string][]string{
	"/v1":                             {"namespaces", "nodes", "configmaps", "persistentvolumeclaims", "services", "serviceaccounts", "pods", "endpoints", "secrets", "bindings", "resourcequotas"},
	"apps/v1":                         {"deployments", "replicasets", "statefulsets", "controllerrevisions"},
	"autoscaling/v2":                  {"horizontalpodautoscalers"},
	"batch/v1":                        {"jobs", "cronjobs"},
	"coordination.k8s.io/v1":          {"leases"},
	"events.k8s.io/v1":                {"events"},
	"discovery.k8s.io/v1":             {"endpointslices"},
	"countersign.dev/v1alpha2":        {"releases", "approvalpolicies", "auditrecords", "checktemplates", "releaseindexes"},
	"networking.k8s.io/v1":            {"ingresses", "networkpolicies"},
	"flowcontrol.apiserver.k8s.io/v1": {"flowschemas"},
	"apiextensions.k8s.io/v1":         {"customresourcedefinitions"},
	"scheduling.k8s.io/v1":            {"priorityclasses"},
	"policy/v1":                       {"poddisruptionbudgets"},
	"rbac.authorization.k8s.io/v1":    {"roles", "rolebindings", "clusterroles", "clusterrolebindings"},
	"admissionregistration.k8s.io/v1": {"validatingadmissionpolicies", "validatingadmissionpolicybindings", "mutatingwebhookconfigurations"},
})

func versioned(names map[string][]string) map[string]schema.GroupVersionResource {
	all := map[string]schema.GroupVersionResource{}
	for group, list := range names {
		group, version, _ := strings.Cut(group, "/")
		for _, name := range list {
			all[name] = schema.GroupVersionResource{Group: group, Version: version, Resource: name}
		}
	}
	return all
}

// clusterWide are those of the tested resources that are cluster-scoped.
var clusterWide = []string{"approvalpolicies", "auditrecords", "checktemplates", "customresourcedefinitions", "namespaces"}

// Resource returns the actor's client for a resource. namespace is empty for cluster-scoped ones.
func (a *Actor) Resource(name, namespace string) dynamic.ResourceInterface {
	return a.versionedResource(resources[name], namespace)
}

func (a *Actor) versionedResource(resource schema.GroupVersionResource, namespace string) dynamic.ResourceInterface {
	r := a.Client.Resource(resource)
	if namespace == "" || slices.Contains(clusterWide, resource.Resource) {
		return r
	}
	return r.Namespace(namespace)
}

// Of returns the actor's client for objects of the same kind.
func (a *Actor) Of(o *unstructured.Unstructured) dynamic.ResourceInterface {
	return a.versionedResource(o.GroupVersionKind().GroupVersion().WithResource(ResourceOf(o)), o.GetNamespace())
}

func ResourceOf(o *unstructured.Unstructured) string {
	kind := strings.ToLower(o.GetKind())
	if name, ends := strings.CutSuffix(kind, "policy"); ends {
		return name + "policies"
	}
	if kind == "endpoints" {
		return kind
	}
	if kind == "releaseindex" || strings.HasSuffix(kind, "ss") {
		return kind + "es"
	}
	return kind + "s"
}

// Object parses a manifest with one object.
func Object(t framework.T, text string) *unstructured.Unstructured {
	t.Helper()
	o := &unstructured.Unstructured{}
	if err := yaml.UnmarshalStrict([]byte(text), &o.Object); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	// Use the same number types as the API server.
	raw, err := o.MarshalJSON()
	framework.Must(t, err)
	framework.Must(t, o.UnmarshalJSON(raw))
	return o
}

func Documents(t testing.TB, raw []byte) (all []*unstructured.Unstructured) {
	t.Helper()
	decoder := utilyaml.NewYAMLOrJSONDecoder(bytes.NewReader(raw), 4096)
	for {
		o := &unstructured.Unstructured{}
		switch err := decoder.Decode(o); {
		case errors.Is(err, io.EOF):
			return all
		case err != nil:
			t.Fatal(err)
		case len(o.Object) > 0:
			all = append(all, o)
		}
	}
}

func Text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func Raw(t *testing.T, o any) []byte {
	t.Helper()
	raw, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}
