// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/test/framework"
)

// In these tests, a user tries to make the operator change an object that she may not change herself.

// OpenAuthorsShop adds the user tenant, who may write only Releases and some resources.
func OpenAuthorsShop(t *testing.T, resources string) Team {
	s := Team{Shop: OpenShop(t)}
	s.Says(t, "admin", "kubectl create role tenant --verb=get,list,watch,create,update,patch,delete --resource="+resources+
		" && kubectl create rolebinding tenant --role=tenant --user="+Email("tenant"), true)
	s.AddActor(t, "tenant", s.Impersonating(t, "admin", rest.ImpersonationConfig{
		UserName: Email("tenant"), Extra: map[string][]string{"authentication.kubernetes.io/credential-id": {"JTI=tenant"}},
	}))
	s.Allow(t, s.Namespace, "countersign-release-author", Email("tenant"))
	s.CreateAsDev(t, Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop}\n"+
		"spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}"))
	return s
}

// Adopt lets the tenant start Deployment shop with some fields in its Pod spec, and create its Release. It returns the candidate's digest.
func (s Team) Adopt(t *testing.T, podFields FieldsOf) string {
	t.Helper()
	deployment := s.Deployment(t, "shop", "v1")
	for field, value := range podFields {
		Set("spec.template.spec."+field, value)(deployment)
	}
	s.Apply(t, "tenant", deployment)
	s.Says(t, "admin", "kubectl rollout status deployment/shop --timeout="+framework.Timeout.String(), true)
	release := s.ManifestInGit(t, "v1")
	All(Drop("spec.template"), Drop("spec.replicas"), ListsBlueGreen(ShopName))(release)
	s.Apply(t, "tenant", release)
	return s.AwaitTested(t)
}

// Team has a Deployment, a worker and a Release that names both. The first version is stable.
type Team struct {
	*Shop
	Heard *HeardWarnings
}

func OpenTeam(t *testing.T, changes ...func(*unstructured.Unstructured)) Team {
	s := Team{Shop: OpenShop(t), Heard: &HeardWarnings{}}
	s.Allow(t, s.Namespace, "edit", "group:developers")
	s.Apply(t, "dev", Object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: old, namespace: "+s.Namespace+"}"))
	s.CreateAsDev(t, Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: shop}\nspec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: 8080}]}"))
	s.Apply(t, "dev", s.Deployment(t, "shop", "v1", changes...))
	s.Apply(t, "dev", s.Deployment(t, "mail", "v1", Set("spec.replicas", int64(3))))
	s.Apply(t, "dev", s.ReleaseWith(t, "mail"))
	s.PromoteCandidate(t, s.AwaitTested(t))
	s.AwaitStable(t)
	s.CaptureWarnings(t, "dev", s.Heard)
	return s
}

func (s Team) Deployment(t *testing.T, name, version string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	template, _, _ := unstructured.NestedMap(s.ManifestInGit(t, version).Object, "spec", "template")
	o := Object(t, strings.ReplaceAll(ReferencedText, "NAME", name+", namespace: "+s.Namespace))
	ordinary := All(Set("spec.template", template), Set("spec.template.metadata.labels.app", name), Set("spec.selector.matchLabels.app", name), Set("spec.replicas", int64(2)))
	All(ordinary, All(changes...))(o)
	return o
}

func (s Team) ReleaseWith(t *testing.T, worker string) *unstructured.Unstructured {
	release := s.ManifestInGit(t, "v1")
	All(Drop("spec.template"), Drop("spec.replicas"), ListsBlueGreen(ShopName), ListsInPlace(worker),
		Set("spec.progressDeadlineSeconds", int64(30)))(release)
	return release
}

// Read returns a Deployment, or nil if it does not exist.
func (s Team) Read(t *testing.T, name string) *appsv1.Deployment {
	o, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), name, metav1.GetOptions{})
	d := &appsv1.Deployment{}
	if err != nil || runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, d) != nil {
		return nil
	}
	return d
}

func (s Team) Remove(t *testing.T, resource, name string) {
	framework.Must(t, s.People["dev"].Resource(resource, s.Namespace).Delete(framework.Context(), name, metav1.DeleteOptions{}))
}

const DoesNotServe = "This change does not serve until Release shop promotes it"
