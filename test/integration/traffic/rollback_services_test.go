// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// freeServiceAPI promotes v1 with Service api, and then v2 without it. mallory deletes the Service. It returns the digest of v1.
func freeServiceAPI(t *testing.T, s harness.ApiShop) (digest string) {
	t.Helper()
	s.ApplyAPI(t, "dev", "v1")
	digest = s.Ship(t, "v1", harness.ServesAPI)
	s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
	s.Remove(t, "dev", "deployments", harness.ShopName)
	s.Remove(t, "dev", "deployments", "api")
	s.Ship(t, "v2")
	framework.Eventually(t, "mallory may delete the Service", func() error { return tryDeleteService(s, "mallory", "api") })
	s.Remove(t, "mallory", "services", "api")
	framework.Eventually(t, "the name is free", func() error {
		return harness.CreateBy(framework.Context(), s.People["mallory"].Resource("services", s.Namespace), "create", externalName(s, "api"))
	})
	return digest
}

func externalName(s harness.ApiShop, name string) *unstructured.Unstructured {
	return s.Object("v1", "Service", name, harness.FieldsOf{}, harness.FieldsOf{"spec": harness.FieldsOf{"type": "ExternalName", "externalName": "example.net"}})
}

func TestARollbackTakesBackAServiceFromAPod(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	restored := freeServiceAPI(t, s)
	s.StartOwnPod(t, "mallory", "api")
	s.Apply(t, "mallory", s.Service(t, "api", "api"))
	s.AwaitEndpoints(t, "api", "api:unapproved")

	t.Run("sec/982", func(t *testing.T) {
		s.ApplyAPI(t, "mallory", "v1")
		s.ApplyApplication(t, "mallory", s.ManifestInGit(t, "v1", harness.ServesAPI))
		s.AwaitActive(t, restored)
		s.AwaitEndpoints(t, "api", "api:v1")
		framework.ExpectDenied(t, "the deletion", tryDeleteService(s, "mallory", "api"), "You cannot delete Service api")
	})
}

func TestARollbackTakesBackAnExternalName(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Regulate(t, "")
	restored := freeServiceAPI(t, s)
	s.Apply(t, "mallory", externalName(s, "api"))

	t.Run("sec/982", func(t *testing.T) {
		harness.NewPlugin(t, s.Shop).Says(t, "mallory", true, harness.Words("rollback shop --yes"))
		s.AwaitActive(t, restored)
		s.AwaitEndpoints(t, "api", "api:v1")
		spec := s.ServiceNamed(t, "api").Spec
		hasApprovedPort := len(spec.Ports) == 1 && spec.Ports[0].TargetPort.IntVal == framework.AppPort
		if spec.Type != corev1.ServiceTypeClusterIP || !hasApprovedPort {
			t.Errorf("Service api has the spec %+v", spec)
		}
		framework.ExpectDenied(t, "the deletion", tryDeleteService(s, "mallory", "api"), "You cannot delete Service api")
	})
}

func TestARollbackLeavesTheServiceOfAnotherRelease(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	restored := freeServiceAPI(t, s)
	other := s.Cluster.App(t, s.Namespace, "api")
	s.Apply(t, "dev", s.Service(t, "api", "api"))
	other.Promote(t, "v5", framework.WithReplicas(1))

	t.Run("sec/982", func(t *testing.T) {
		s.RequestRollback(t, "mallory")
		s.AwaitActive(t, restored)
		s.AwaitWarning(t, "Service api", "belongs to Release api")
		s.AwaitEndpoints(t, harness.ShopName, "shop:v1")
		s.AwaitEndpoints(t, "api", "api:v5")
	})
}

// forgeHelmRelease claims that Helm has dropped a Service from a chart, and that only the operator's annotation has kept it.
func forgeHelmRelease(t *testing.T, s harness.ApiShop, service string) {
	t.Helper()
	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	_, err := writer.Write([]byte(`{"manifest":""}`))
	framework.Must(t, errors.Join(err, writer.Close()))
	labels := map[string]string{"owner": "helm", "name": "fake", "status": "deployed", "version": "1"}
	s.Apply(t, "mallory", &corev1.Secret{
		Namespace: s.Namespace, Name: "sh.helm.release.v1.fake.v1", Labels: labels,
		Type:       "helm.sh/release.v1",
		StringData: map[string]string{"release": base64.StdEncoding.EncodeToString(compressed.Bytes())},
	})
	framework.Must(t, s.Patch("mallory", "services/"+service, `{"metadata":{"annotations":{"meta.helm.sh/release-name":"fake",
		"helm.sh/resource-policy":"keep","countersign.dev/added-annotations":"helm.sh/resource-policy"}}}`))
}

func TestOnlyAnApprovedRemovalFreesAService(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Regulate(t, "")
	restored := s.Ship(t, "v1")
	s.Apply(t, "dev", s.Service(t, "pay", harness.ShopName))
	s.Ship(t, "v2", harness.ListsServices(harness.ShopName, "pay"))
	s.Apply(t, "mallory", s.ManifestInGit(t, "v1"))
	s.AwaitActive(t, restored)
	s.AwaitStable(t)
	s.AwaitEndpoints(t, "pay", "shop:v1")

	t.Run("sec/983 forged Helm metadata deletes nothing", func(t *testing.T) {
		forgeHelmRelease(t, s, "pay")
		framework.Consistently(t, 15*time.Second, "Service pay stays protected", func() error {
			labels := s.ServiceNamed(t, "pay").Labels
			if labels[v1alpha2.ReleaseLabel] != harness.ShopName || labels[v1alpha2.DeletableLabel] != "" {
				return fmt.Errorf("it has the labels %v", labels)
			}
			return nil
		})
	})
	t.Run("sec/983 the next diff shows the removal", func(t *testing.T) {
		s.Apply(t, "mallory", s.Manifest("v1", framework.WithEnv("LOG_LEVEL", "warn")))
		digest := s.AwaitCandidate(t)
		if removed := s.Stored(t, digest).RemovedServices; !slices.Equal(removed, []string{"pay"}) {
			t.Errorf("the digest covers the removal of %q", removed)
		}
		harness.NewPlugin(t, s.Shop).Says(t, "bob", true, harness.Words("diff shop"), "Service pay")
		framework.ExpectDenied(t, "the deletion", tryDeleteService(s, "mallory", "pay"), "You cannot delete Service pay")
		s.PromoteCandidate(t, digest)
		s.DeleteAsAdvised(t, "pay")
	})
}

func tryDeleteService(s harness.ApiShop, user, name string) error {
	return harness.DeleteBy(framework.Context(), s.People[user].Resource("services", s.Namespace), "delete", name, metav1.DeleteOptions{})
}
