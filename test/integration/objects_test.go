// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"
)

// configDirectory is the path of config/ in this repository.
const configDirectory = "../../config"

// resources are the resources that the tests use, by name.
var resources = versioned(map[string][]string{
	"/v1":                             {"namespaces", "nodes", "configmaps", "services", "serviceaccounts", "pods", "endpoints", "secrets", "bindings", "resourcequotas"},
	"apps/v1":                         {"deployments", "replicasets", "statefulsets", "controllerrevisions"},
	"autoscaling/v2":                  {"horizontalpodautoscalers"},
	"batch/v1":                        {"jobs", "cronjobs"},
	"coordination.k8s.io/v1":          {"leases"},
	"events.k8s.io/v1":                {"events"},
	"discovery.k8s.io/v1":             {"endpointslices"},
	"countersign.dev/v1alpha1":        {"releases", "approvalpolicies", "auditrecords", "checktemplates", "releaseindexes"},
	"networking.k8s.io/v1":            {"ingresses", "networkpolicies"},
	"flowcontrol.apiserver.k8s.io/v1": {"flowschemas"},
	"apiextensions.k8s.io/v1":         {"customresourcedefinitions"},
	"policy/v1":                       {"poddisruptionbudgets"},
	"rbac.authorization.k8s.io/v1":    {"roles", "rolebindings", "clusterroles", "clusterrolebindings"},
	"admissionregistration.k8s.io/v1": {"validatingadmissionpolicies", "validatingadmissionpolicybindings", "mutatingadmissionpolicies", "mutatingadmissionpolicybindings", "mutatingwebhookconfigurations"},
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

// resource returns the actor's client for a resource. namespace is empty for cluster-scoped ones.
func (a *actor) resource(name, namespace string) dynamic.ResourceInterface {
	r := a.client.Resource(resources[name])
	if namespace == "" || slices.Contains(clusterWide, name) {
		return r
	}
	return r.Namespace(namespace)
}

// of returns the actor's client for objects of the same kind.
func (a *actor) of(o *unstructured.Unstructured) dynamic.ResourceInterface {
	return a.resource(resourceOf(o), o.GetNamespace())
}

func resourceOf(o *unstructured.Unstructured) string {
	kind := strings.ToLower(o.GetKind())
	if name, ends := strings.CutSuffix(kind, "policy"); ends {
		return name + "policies"
	}
	if kind == "endpoints" {
		return kind
	}
	if kind == "releaseindex" || kind == "ingress" {
		return kind + "es"
	}
	return kind + "s"
}

// object parses a manifest with one object.
func object(t testing.TB, text string) *unstructured.Unstructured {
	t.Helper()
	o := &unstructured.Unstructured{}
	if err := yaml.UnmarshalStrict([]byte(text), &o.Object); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	// Use the same number types as the API server.
	raw, err := o.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	if err := o.UnmarshalJSON(raw); err != nil {
		t.Fatal(err)
	}
	return o
}

// manifests returns the objects in a directory of config/, as listed in its kustomization.yaml. The
// tests use only directories without transformations.
func manifests(t testing.TB, directory string) []*unstructured.Unstructured {
	t.Helper()
	directory = filepath.Join(configDirectory, directory)
	var listed struct {
		Resources []string `json:"resources"`
	}
	raw, err := os.ReadFile(filepath.Join(directory, "kustomization.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(raw, &listed); err != nil {
		t.Fatal(err)
	}
	var all []*unstructured.Unstructured
	for _, file := range listed.Resources {
		raw, err := os.ReadFile(filepath.Join(directory, file))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, documents(t, raw)...)
	}
	if len(all) == 0 {
		t.Fatalf("%s contains no objects", directory)
	}
	return all
}

func documents(t testing.TB, raw []byte) (all []*unstructured.Unstructured) {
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

// eventually waits until missing returns an empty string. A failure contains its last result.
func eventually(t testing.TB, what string, missing func() string) {
	t.Helper()
	start := time.Now()
	for {
		last := missing()
		if last == "" {
			return
		}
		if time.Since(start) > patience {
			t.Fatalf("timed out waiting until %s: %s", what, last)
		}
		time.Sleep(min(20*time.Millisecond+time.Since(start)/10, 250*time.Millisecond)) // polls take CPU from what the test waits for
	}
}

// within returns a context for requests. It also works in cleanup functions, after the test's own
// context has ended.
func within(t testing.TB) context.Context { return context.WithoutCancel(t.Context()) }

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
