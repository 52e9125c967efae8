// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// TestOperatorCreatesTheService tests a Release whose Service the operator creates, until its deletion.
func TestOperatorCreatesTheService(t *testing.T) {
	s := openShop(t)
	s.deleteService(t)
	ports := portsAre(port(80, fieldsOf{"name": "http", "targetPort": "http", "appProtocol": "http"}), port(8443, fieldsOf{"name": "tls", "targetPort": int64(8080)}))
	s.mustApply(t, "dev", s.manifest(t, "v1", ports))
	digest := s.awaitTested(t)
	made := s.readService(t)
	if made.Spec.Type != corev1.ServiceTypeClusterIP || made.Spec.ClusterIP == "" || len(made.Spec.Ports) != 2 || made.Spec.Ports[0].TargetPort.StrVal != "http" || *made.Spec.Ports[0].AppProtocol != "http" {
		t.Errorf("it is %+v", made.Spec)
	}
	if got := s.selector(t); got != v1alpha1.ColorNone || made.Labels[v1alpha1.RoleLabel] != v1alpha1.RoleActive || made.Annotations[v1alpha1.EpochAnnotation] != "0" {
		t.Errorf("before the first promotion, it selects %q, with labels %v and annotations %v", got, made.Labels, made.Annotations)
	}
	s.mustVote(t, "alice", digest)
	s.mustVote(t, "bob", digest)
	first := s.awaitActive(t, digest)
	if first.Status.RevisionNumber != 1 {
		t.Errorf("the new Service changed the revision: %d", first.Status.RevisionNumber)
	}
	s.awaitStable(t)
	t.Run("only the operator deletes it", func(t *testing.T) {
		refused(t, "a deletion", s.people["dev"].resource("services", s.namespace).Delete(within(t), shopName, metav1.DeleteOptions{}), "You cannot delete Service shop")
	})
	t.Run("other ports", s.otherPorts)
	t.Run("it is created again", s.serviceIsCreatedAgain)
	t.Run("it stays", s.serviceStays)
}

// otherPorts checks that the ports of a Service change with the promotion, and with its rollback.
func (s *shop) otherPorts(t *testing.T) {
	wants := func(color string, port int32) {
		t.Helper()
		if ports := s.readService(t).Spec.Ports; s.selector(t) != color || ports[0].Port != port {
			t.Errorf("Service shop selects %q with the ports %+v, want %s with port %d", s.selector(t), ports, color, port)
		}
	}
	first := s.release(t).Status.Active.Digest
	s.mustApply(t, "dev", s.manifest(t, "v2", portsAre(port(81, fieldsOf{"targetPort": "http"}))))
	second := s.awaitTested(t)
	wants("blue", 80)
	s.mustVote(t, "alice", second)
	s.mustVote(t, "bob", second)
	s.awaitActive(t, second)
	wants("green", 81)
	if err := s.patch(t, "dev", fieldsOf{"metadata": fieldsOf{"annotations": fieldsOf{v1alpha1.RollbackAnnotation: second}}}); err != nil {
		t.Fatal(err)
	}
	s.awaitActive(t, first)
	wants("blue", 80)
	s.mustApply(t, "dev", s.manifest(t, "v1", portsAre(port(80, fieldsOf{"name": "http", "targetPort": "http", "appProtocol": "http"}), port(8443, fieldsOf{"name": "tls", "targetPort": int64(8080)}))))
	s.awaitStable(t)
}

// serviceIsCreatedAgain deletes the active Service without the policies, so that the operator creates it again.
func (s *shop) serviceIsCreatedAgain(t *testing.T) {
	before := s.release(t)
	s.withoutPolicies(t)
	s.deleteService(t)
	rel := s.await(t, "it is created again and selects the active revision", func(r *v1alpha1.Release) bool {
		return r.Status.Epoch > before.Status.Epoch && r.Status.Switch.SettleTime != nil
	})
	if got := s.selector(t); got != string(rel.Status.Active.Color) || rel.Status.Switch.Reason != v1alpha1.SwitchRepair || rel.Status.Active.Digest != before.Status.Active.Digest {
		t.Errorf("Service shop selects %q: %s", got, standing(rel))
	}
}

// serviceStays checks that the Service remains without the operator's labels when its Release is
// deleted.
func (s *shop) serviceStays(t *testing.T) {
	if err := s.people["admin"].resource("releases", s.namespace).Delete(within(t), shopName, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the Release is deleted", func() string {
		_, err := s.admin.resource("releases", s.namespace).Get(within(t), shopName, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return ""
		}
		return text(err) + " it is there"
	})
	if svc := s.readService(t); svc.Labels[v1alpha1.ReleaseLabel] != "" || s.selector(t) == v1alpha1.ColorNone {
		t.Errorf("it is %v %v", svc.Labels, svc.Spec.Selector)
	}
}

// TestServiceIsMissing checks that the message names both solutions.
func TestServiceIsMissing(t *testing.T) {
	together(t)
	s := openShop(t)
	s.deleteService(t)
	s.mustApply(t, "dev", s.manifest(t, "v1"))
	says := standing(s.awaitStalled(t, v1alpha1.ReasonServiceMissing))
	for _, want := range []string{"Create it in namespace " + s.namespace, "set services[].ports and the operator creates it: kubectl edit release shop -n " + s.namespace} {
		if !strings.Contains(says, want) {
			t.Errorf("%s; want %q in it", says, want)
		}
	}
	s.promote(t, "v1", portsAre(port(80, nil)))
}

func (s *shop) awaitStalled(t *testing.T, reason string) *v1alpha1.Release {
	t.Helper()
	return s.await(t, "it stalls: "+reason, func(r *v1alpha1.Release) bool {
		for _, c := range r.Status.Conditions {
			if c.Type == v1alpha1.ConditionStalled && c.Reason == reason {
				return true
			}
		}
		return false
	})
}

func (s *shop) deleteService(t *testing.T) {
	t.Helper()
	if err := s.admin.resource("services", s.namespace).Delete(within(t), shopName, metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
}

func (s *shop) readService(t *testing.T) *corev1.Service {
	t.Helper()
	o, err := s.admin.resource("services", s.namespace).Get(within(t), shopName, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	svc := &corev1.Service{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, svc); err != nil {
		t.Fatal(err)
	}
	return svc
}

// TestEarlierEndpoints uses the real caches of the operator, which keep only a part of each object.
func TestEarlierEndpoints(t *testing.T) {
	together(t)
	for name, metadata := range map[string]string{
		"sec/69": "labels: {kubernetes.io/service-name: shop}",
		"sec/221": "labels: {kubernetes.io/service-name: shop, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}, " +
			"finalizers: [example.com/keep]",
	} {
		t.Run(name, func(t *testing.T) {
			s := openShop(t)
			s.mustApply(t, "admin", object(t, `
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: earlier, namespace: `+s.namespace+`, `+metadata+`}
addressType: IPv4
endpoints: []`))
			s.mustApply(t, "dev", s.manifest(t, "v1"))
			s.await(t, "the Release names the EndpointSlice", func(r *v1alpha1.Release) bool {
				return strings.Contains(r.Status.WaitingFor, "endpointslice/earlier")
			})
			if got := s.selector(t); got != "" {
				t.Errorf("the operator took over the Service, which selects %s", got)
			}
			slices := s.admin.resource("endpointslices", s.namespace)
			if name == "sec/221" {
				_, err := slices.Patch(within(t), "earlier", types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{})
				if err != nil {
					t.Fatal(err)
				}
			}
			if err := client.IgnoreNotFound(slices.Delete(within(t), "earlier", metav1.DeleteOptions{})); err != nil {
				t.Fatal(err)
			}
			s.promote(t, "v1")
		})
	}
}
