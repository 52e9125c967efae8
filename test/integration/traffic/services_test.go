// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// applyService applies the manifest of Service shop. The application does not listen on its second port.
func applyService(t *testing.T, s *harness.Shop, port int) {
	t.Helper()
	s.Apply(t, "dev", harness.Object(t, fmt.Sprintf("apiVersion: v1\nkind: Service\nmetadata: {name: shop, namespace: %s}\n"+
		"spec: {ports: [{name: http, port: %d, targetPort: http, appProtocol: http}, {name: tls, port: 443, targetPort: tls}]}", s.Namespace, port)))
}

// TestServiceWithAnUnusedPort follows a Release that lists the ports to serve, until its deletion.
func TestServiceWithAnUnusedPort(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.DeleteService(t)
	applyService(t, s, 80)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	s.AwaitStalled(t, v1alpha2.ReasonPortNotServed)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.PortsAre(8080)))
	if says := framework.Describe(s.AwaitStalled(t, v1alpha2.ReasonInvalidSpec)); !strings.Contains(says, "lists port 8080, but Service shop has no such port") {
		t.Error(says)
	}
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.PortsAre(80)))
	digest := s.AwaitTested(t)
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)
	t.Run("a developer cannot delete it", func(t *testing.T) {
		framework.ExpectDenied(t, "a deletion", s.People["dev"].Resource("services", s.Namespace).Delete(framework.Context(), harness.ShopName,
			metav1.DeleteOptions{}), "You cannot delete Service shop")
	})
	t.Run("other ports", func(t *testing.T) { otherPorts(t, s) })
	t.Run("it is created again", func(t *testing.T) { serviceIsCreatedAgain(t, s) })
	t.Run("it stays", func(t *testing.T) { serviceStays(t, s) })
}

// otherPorts checks that the ports of a Service change with the promotion, and with its rollback.
func otherPorts(t *testing.T, s *harness.Shop) {
	wants := func(color string, port int32) {
		t.Helper()
		if ports := s.ReadService(t).Spec.Ports; s.Selector(t) != color || len(ports) != 2 || ports[0].Port != port {
			t.Errorf("Service shop selects %q with the ports %+v, want %s with port %d", s.Selector(t), ports, color, port)
		}
	}
	first := s.Release(t).Status.Active.Digest
	applyService(t, s, 81)
	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.PortsAre(81)))
	second := s.AwaitTested(t)
	wants("blue", 80)
	s.PromoteCandidate(t, second)
	wants("green", 81)
	framework.Must(t, s.TryPatch(t, "dev", harness.FieldsOf{"metadata": harness.FieldsOf{"annotations": harness.FieldsOf{v1alpha2.RollbackAnnotation: second}}}))
	s.AwaitActive(t, first)
	wants("blue", 80)
	applyService(t, s, 80)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.PortsAre(80)))
	s.AwaitStable(t)
}

// serviceIsCreatedAgain deletes the active Service, and applies its manifest again.
func serviceIsCreatedAgain(t *testing.T, s *harness.Shop) {
	before := s.Release(t)
	s.DeleteService(t)
	s.AwaitStalled(t, v1alpha2.ReasonObjectMissing)
	applyService(t, s, 80)
	rel := s.Await(t, "the new Service selects the active revision", func(r *v1alpha2.Release) bool {
		return r.Status.Epoch > before.Status.Epoch && r.Status.Switch.SettleTime != nil
	})
	if got := s.Selector(t); got != string(rel.Status.Active.Color) || rel.Status.Switch.Reason != v1alpha2.SwitchRepair || rel.Status.Active.Digest != before.Status.Active.Digest {
		t.Errorf("Service shop selects %q: %s", got, framework.Describe(rel))
	}
}

// serviceStays checks that the Service remains without the operator's labels when its Release
// leaves for good.
func serviceStays(t *testing.T, s *harness.Shop) {
	s.AskToLeave(t)
	framework.Must(t, s.People["admin"].Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{}))
	framework.Eventually(t, "the Release is deleted", func() error {
		_, err := s.Admin.Resource("releases", s.Namespace).Get(framework.Context(), harness.ShopName, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil
		}
		return errors.New(harness.Text(err) + " it is there")
	})
	if svc := s.ReadService(t); svc.Labels[v1alpha2.ReleaseLabel] != "" || s.Selector(t) == v1alpha2.ColorNone {
		t.Errorf("it is %v %v", svc.Labels, svc.Spec.Selector)
	}
}

func TestServiceIsMissing(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.DeleteService(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	says := framework.Describe(s.AwaitStalled(t, v1alpha2.ReasonObjectMissing))
	if want := "Create it in namespace " + s.Namespace; !strings.Contains(says, want) {
		t.Errorf("%s; want %q in it", says, want)
	}
	s.CreateAsDev(t, s.ServiceInGit(t))
	s.PromoteCandidate(t, s.AwaitTested(t))
}

// TestEarlierEndpoints uses the real caches of the operator, which keep only a part of each object.
func TestEarlierEndpoints(t *testing.T) {
	harness.SharedPool.Join(t)
	for name, metadata := range map[string]string{
		"sec/69": "labels: {kubernetes.io/service-name: shop}",
		"sec/221": "labels: {kubernetes.io/service-name: shop, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}, " +
			"finalizers: [example.com/keep]",
	} {
		t.Run(name, func(t *testing.T) {
			s := harness.OpenShop(t)
			s.Apply(t, "admin", harness.Object(t, `
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: earlier, namespace: `+s.Namespace+`, `+metadata+`}
addressType: IPv4
endpoints: []`))
			s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
			s.Await(t, "the Release names the EndpointSlice", func(r *v1alpha2.Release) bool {
				return strings.Contains(r.Status.WaitingFor, "endpointslice/earlier")
			})
			if got := s.Selector(t); got != "" {
				t.Errorf("the operator took over the Service, which selects %s", got)
			}
			slices := s.Admin.Resource("endpointslices", s.Namespace)
			if name == "sec/221" {
				_, err := slices.Patch(framework.Context(), "earlier", types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`),
					metav1.PatchOptions{})
				if err != nil {
					t.Fatal(err)
				}
			}
			if err := client.IgnoreNotFound(slices.Delete(framework.Context(), "earlier", metav1.DeleteOptions{})); err != nil {
				t.Fatal(err)
			}
			s.Promote(t, "v1")
		})
	}
}
