// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// listsOptionalAPI lists the Service api, whose workload may be absent.
func listsOptionalAPI(strategy v1alpha2.Strategy) func(*unstructured.Unstructured) {
	api := harness.FieldsOf{"name": "api", "strategy": string(strategy), "optional": true}
	return harness.All(harness.ListsServices(harness.ShopName, "api"), harness.Set("spec.workloads", []any{api}))
}

func tryCreate(s harness.ApiShop, user string, service *unstructured.Unstructured) error {
	_, err := s.People[user].Resource("services", s.Namespace).Create(framework.Context(), service, metav1.CreateOptions{})
	return err
}

// padded fills the annotations of a Service, except for the room that the webhook needs.
func padded(service *unstructured.Unstructured) *unstructured.Unstructured {
	service.SetAnnotations(map[string]string{"a": strings.Repeat("x", 250<<10)})
	return service
}

// leadsNowhere checks for a while that a Service has no endpoints.
func leadsNowhere(t *testing.T, s harness.ApiShop, service string) {
	t.Helper()
	s.AwaitEndpoints(t, service)
	framework.Consistently(t, 3*time.Second, "Service "+service+" selects no Pods", func() error { return selectsNoPods(t, s, service) })
}

func selectsNoPods(t *testing.T, s harness.ApiShop, service string) error {
	t.Helper()
	if selector := s.ServiceNamed(t, service).Spec.Selector; selector[v1alpha2.ColorLabel] != v1alpha2.ColorNone {
		return fmt.Errorf("it selects %v", selector)
	}
	return nil
}

func TestTheServiceOfAnAbsentWorkloadIsReserved(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Ship(t, "v1", listsOptionalAPI(v1alpha2.InPlace))
	s.StartOwnPod(t, "mallory", "api")

	t.Run("sec/1001", func(t *testing.T) {
		framework.ExpectDenied(t, "an external name", tryCreate(s, "mallory", externalName(s, "api")), "Release shop lists it")
		framework.ExpectDenied(t, "a padded Service", tryCreate(s, "mallory", padded(s.Service(t, "api", "api"))), "only 64 KiB")
		endpoints := s.Object("v1", "Endpoints", "api", harness.FieldsOf{}, harness.FieldsOf{})
		err := harness.CreateBy(framework.Context(), s.Admin.Resource("endpoints", s.Namespace), "create", endpoints)
		framework.ExpectDenied(t, "manual endpoints", err, "it belongs to Release shop")

		s.Apply(t, "mallory", s.Service(t, "api", "api"))
		leadsNowhere(t, s, "api")
		harness.NewPlugin(t, s.Shop).Says(t, "admin", true, harness.Words("doctor"), "no unapproved endpoint in Service api, shop")
	})
	t.Run("sec/1001 it does not join the active Pods", func(t *testing.T) {
		s.Apply(t, "mallory", s.Service(t, "api", harness.ShopName))
		leadsNowhere(t, s, "api")
	})
	t.Run("one apply enables the workload", func(t *testing.T) {
		s.ApplyAPI(t, "dev", "v2")
		s.AwaitSources(t)
		digest := s.AwaitCandidate(t)
		leadsNowhere(t, s, "api")
		s.PromoteCandidate(t, digest)
		s.AwaitEndpoints(t, "api", "api:v2")
	})
	t.Run("sec/1001 the name stays reserved when the workload is disabled", func(t *testing.T) {
		s.AwaitStable(t)
		s.Remove(t, "dev", "deployments", "api")
		s.ApplyApplication(t, "dev", s.ManifestInGit(t, "v3", listsOptionalAPI(v1alpha2.InPlace)))
		s.AddThirdApprover(t)
		digest := s.AwaitCandidate(t)
		s.Approve(t, "carol", digest)
		s.PromoteCandidate(t, digest)
		s.AwaitStable(t)
		leadsNowhere(t, s, "api")
	})
}

func TestAReservedServiceReachesAWorkloadThatStartsEarly(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Regulate(t, "")
	s.Ship(t, "v1", listsOptionalAPI(v1alpha2.InPlace))

	// The candidate never becomes ready, so the Service has its endpoint before any promotion.
	s.ApplyAPI(t, "dev", "v2")
	s.ApplyApplication(t, "dev", s.ManifestInGit(t, "v2", harness.StartsNever, listsOptionalAPI(v1alpha2.InPlace)))
	digest := s.AwaitCandidate(t)
	leadsNowhere(t, s, "api")
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	s.AwaitEndpoints(t, "api", "api:v2")

	s.Reject(t, "bob", digest)
	framework.Eventually(t, "Service api has left the rejected workload", func() error { return selectsNoPods(t, s, "api") })
	leadsNowhere(t, s, "api")
}

func TestACandidateWaitsWhileAListedServiceLeadsElsewhere(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Ship(t, "v1")
	s.StartOwnPod(t, "mallory", "api")
	s.Apply(t, "mallory", s.Service(t, "api", "api"))
	s.AwaitEndpoints(t, "api", "api:unapproved")

	t.Run("sec/1001", func(t *testing.T) {
		s.ApplyApplication(t, "dev", s.ManifestInGit(t, "v2", listsOptionalAPI(v1alpha2.BlueGreen)))
		if cand := s.AwaitStalled(t, v1alpha2.ReasonForeignEndpoints).Status.Candidate; cand != nil && cand.Digest != "" {
			t.Errorf("people can approve %s", cand.Digest)
		}
		s.AwaitEndpoints(t, "api", "api:unapproved")

		s.Remove(t, "dev", "services", "api") // as the message says
		s.PromoteCandidate(t, s.AwaitCandidate(t))
		framework.ExpectDenied(t, "an external name", tryCreate(s, "mallory", externalName(s, "api")), "Release shop lists it")
	})
}

func TestAReturnedServiceStaysWritableForARollback(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	restored := freeServiceAPI(t, s)

	t.Run("sec/1002", func(t *testing.T) {
		const why = "a rollback of Release shop can take it back"
		framework.ExpectDenied(t, "a padded Service", tryCreate(s, "mallory", padded(externalName(s, "api"))), why)
		s.Apply(t, "mallory", s.Service(t, "api", "api"))
		err := s.Patch("mallory", "services/api", `{"metadata":{"annotations":{"a":"`+strings.Repeat("x", 70000)+`"}}}`)
		framework.ExpectDenied(t, "padding it later", err, why)
	})
	t.Run("its team changes the selector, the ports and the type", func(t *testing.T) {
		framework.Must(t, s.Patch("dev", "services/api",
			`{"spec":{"type":"NodePort","selector":{"app":"db"},"ports":[{"port":5432}]},"metadata":{"finalizers":["example.com/keep"]}}`))
		if spec := s.ServiceNamed(t, "api").Spec; spec.Selector["app"] != "db" || spec.Ports[0].Port != 5432 {
			t.Errorf("Service api has the spec %+v", spec)
		}
	})
	t.Run("sec/1002 a rollback takes it back from a busy writer", func(t *testing.T) {
		stop := make(chan struct{})
		defer close(stop)
		go func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
					_ = s.Patch("mallory", "services/api", fmt.Sprintf(`{"metadata":{"annotations":{"n":"%d"}}}`, i))
				}
			}
		}()
		s.RequestRollback(t, "mallory")
		s.AwaitActive(t, restored)
		s.AwaitEndpoints(t, "api", "api:v1")
		framework.Must(t, s.Patch("dev", "services/api", `{"metadata":{"finalizers":null}}`))
	})
}

func TestARollbackTakesBackAnExternalNameWithFieldsOfOtherTypes(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	restored := freeServiceAPI(t, s)
	service := externalName(s, "api")
	harness.Set("spec.ports", []any{harness.FieldsOf{"port": int64(80), "nodePort": int64(30043)}})(service)
	harness.Set("spec.loadBalancerIP", "192.0.2.1")(service)
	framework.Must(t, tryCreate(s, "mallory", service))

	t.Run("sec/1004", func(t *testing.T) {
		s.RequestRollback(t, "mallory")
		s.AwaitActive(t, restored)
		s.AwaitEndpoints(t, "api", "api:v1")
	})
}

// leaveSliceBehind gives the name api an EndpointSlice with mallory's Pod, and no Service. It returns the resource and name of the slice.
func leaveSliceBehind(t *testing.T, s harness.ApiShop) string {
	t.Helper()
	s.StartOwnPod(t, "mallory", "own")
	s.Apply(t, "mallory", s.Service(t, "api", "own"))
	s.AwaitEndpoints(t, "api", "own:unapproved")
	// Kubernetes ignores the slices of an external name. Otherwise it deletes the orphan, unless the Service is gone within a second.
	framework.Must(t, s.Patch("mallory", "services/api", `{"spec":{"type":"ExternalName","externalName":"example.net"}}`))
	orphan := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}
	framework.Must(t, s.People["mallory"].Resource("services", s.Namespace).Delete(framework.Context(), "api", orphan))
	s.AwaitGone(t, "services", "api")
	s.AwaitEndpoints(t, "api", "own:unapproved")

	ofAPI := metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=api"}
	list, err := s.Admin.Resource("endpointslices", s.Namespace).List(framework.Context(), ofAPI)
	framework.Must(t, err)
	return list.Items[0].GetName()
}

func TestAnOrphanedSliceBlocksTheCandidateThatListsItsName(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Ship(t, "v1")
	slice := leaveSliceBehind(t, s)

	t.Run("sec/1005", func(t *testing.T) {
		s.ApplyApplication(t, "dev", s.ManifestInGit(t, "v2", listsOptionalAPI(v1alpha2.BlueGreen)))
		s.AwaitStalled(t, v1alpha2.ReasonForeignEndpoints)
		framework.Must(t, s.Admin.Resource("endpointslices", s.Namespace).Delete(framework.Context(), slice, metav1.DeleteOptions{}))
		s.AwaitCandidate(t)
	})
}

func TestARollbackDeletesTheStaleSlicesOfAReturnedService(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	restored := freeServiceAPI(t, s)
	slice := leaveSliceBehind(t, s)
	// This stands for the garbage collector, which adds a finalizer while any object names the slice as its owner.
	keep := []byte(`{"metadata":{"finalizers":["example.com/keep"]}}`)
	_, err := s.Admin.Resource("endpointslices", s.Namespace).Patch(framework.Context(), slice, types.MergePatchType, keep, metav1.PatchOptions{})
	framework.Must(t, err)
	s.Apply(t, "mallory", s.Service(t, "api", "api"))

	t.Run("sec/1005", func(t *testing.T) {
		s.RequestRollback(t, "mallory")
		s.AwaitActive(t, restored)
		s.AwaitGone(t, "endpointslices", slice)
		s.AwaitEndpoints(t, "api", "api:v1")
	})
}

func TestDoctorFollowsTheServicesOfADeletedRelease(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Ship(t, "v1")
	framework.Must(t, s.Admin.Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{}))
	s.AwaitGone(t, "releases", harness.ShopName)
	harness.NewPlugin(t, s.Shop).Says(t, "admin", true, harness.Words("doctor"), "no unapproved endpoint in Service shop")
}

func TestARollbackTakesBackAServiceThatAnotherReleaseOnlyLists(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	restored := freeServiceAPI(t, s)
	s.StartOwnPod(t, "mallory", "own")
	s.Apply(t, "mallory", s.Service(t, "api", "own"))
	other := s.Cluster.App(t, s.Namespace, "api")
	other.Deploy(t, "v5", framework.WithReplicas(1))
	other.Await(t, "its approvers are told", func(r *v1alpha2.Release) bool {
		return r.Status.Review != nil && strings.Contains(strings.Join(r.Status.Review.Summary, " "), "Takes Service api from Release shop")
	})
	s.AwaitEndpoints(t, "api", "own:unapproved")

	t.Run("sec/1002", func(t *testing.T) {
		s.RequestRollback(t, "mallory")
		s.AwaitActive(t, restored)
		s.AwaitEndpoints(t, "api", "api:v1")
		other.AwaitCondition(t, v1alpha2.ConditionStalled, v1alpha2.ReasonNameTaken)
	})
}

func TestARemovedServiceReturnsToItsTeam(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]struct{ patch, want string }{
		"another selector": {`{"spec":{"selector":{"app":"own"}}}`, "own:unapproved"},
		"other ports":      {`{"spec":{"ports":[{"name":"http","port":81,"targetPort":8080}]}}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenAPIShop(t)
			s.Apply(t, "dev", s.Service(t, "pay", harness.ShopName))
			s.Ship(t, "v1", harness.ListsServices(harness.ShopName, "pay"))
			s.Ship(t, "v2")
			s.AwaitEndpoints(t, "pay", "shop:v2")
			s.StartOwnPod(t, "dev", "own")

			framework.Must(t, s.Patch("dev", "services/pay", change.patch))
			framework.Eventually(t, "the Service has left the Release", func() error {
				if svc := s.ServiceNamed(t, "pay"); svc.Labels[v1alpha2.ReleaseLabel] != "" || len(svc.Spec.Selector) != 1 {
					return fmt.Errorf("it has the labels %v, and selects %v", svc.Labels, svc.Spec.Selector)
				}
				return nil
			})
			if change.want != "" {
				s.AwaitEndpoints(t, "pay", change.want)
			} else if port := s.ServiceNamed(t, "pay").Spec.Ports[0].Port; port != 81 {
				t.Errorf("it has port %d", port)
			}
		})
	}
}

func TestARecreatedServiceLosesTheEndpointsOfItsPredecessor(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	s.Apply(t, "dev", s.Service(t, "pay", harness.ShopName))
	s.Ship(t, "v1", harness.ListsServices(harness.ShopName, "pay"))
	s.AwaitEndpoints(t, "pay", "shop:v1")

	t.Run("sec/1003", func(t *testing.T) {
		orphan := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}
		framework.Must(t, s.Admin.Resource("services", s.Namespace).Delete(framework.Context(), "pay", orphan))
		s.AwaitGone(t, "services", "pay")

		// The operator does not route a Service with this label.
		unroutable := s.Service(t, "pay", harness.ShopName, harness.Set("metadata.labels", harness.FieldsOf{"service.kubernetes.io/x": "y"}))
		unstructured.RemoveNestedField(unroutable.Object, "spec", "selector")
		framework.Must(t, tryCreate(s, "mallory", unroutable))
		leadsNowhere(t, s, "pay")
	})
}

// exposureOf returns the type and the first node port of a Service.
func exposureOf(t *testing.T, s *harness.Shop, name string) string {
	t.Helper()
	spec := s.ServiceNamed(t, name).Spec
	return fmt.Sprint(spec.Type, " ", spec.Ports[0].NodePort)
}

func awaitExposure(t *testing.T, s *harness.Shop, name, want string) {
	t.Helper()
	framework.Eventually(t, "Service "+name+" is "+want, func() error {
		if got := exposureOf(t, s, name); got != want {
			return fmt.Errorf("it is %s", got)
		}
		return nil
	})
}

func TestFreeingANodePortWaitsForThePromotion(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"--server-side=true", "--server-side=false"} {
		t.Run("sec/263 "+mode, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenWholeChart(t)
			upgrade := func(tag, serviceType string, says ...string) {
				t.Helper()
				output, err := s.TryUpgrade(t, tag, `apps: {shop: {type: `+serviceType+`}}, release: {paused: false}`, mode)
				harness.WantsOutput(t, output, err == nil, says)
				s.AwaitSources(t)
			}
			upgrade("v1", "NodePort")
			s.AwaitActive(t, s.VoteAtGate(t))
			first := s.AwaitStable(t).Status.Active.Digest
			open := exposureOf(t, s.Shop, harness.ShopName)

			t.Log("the change alone is a candidate, and can be withdrawn")
			upgrade("v1", "ClusterIP", "keeps its type NodePort")
			if cand := s.AwaitGate(t); fmt.Sprint(cand.Authors, cand.UnknownAuthors) != "["+harness.Email("dev")+"] " {
				t.Errorf("the authors are %v and %v", cand.Authors, cand.UnknownAuthors)
			}
			upgrade("v1", "NodePort", "no longer waits")
			s.Await(t, "the candidate is withdrawn", func(r *v1alpha2.Release) bool { return r.Status.Candidate == nil })

			upgrade("v2", "ClusterIP")
			upgrade("v2", "ClusterIP")
			s.AwaitGate(t)
			harness.NewPlugin(t, s.Shop).Says(t, "bob", true, harness.Words("diff shop"), "Frees a node port of Service shop", "ClusterIP")
			if got := exposureOf(t, s.Shop, harness.ShopName); got != open {
				t.Errorf("before the approval, the Service is %s instead of %s", got, open)
			}
			s.AwaitActive(t, s.VoteAtGate(t))
			awaitExposure(t, s.Shop, harness.ShopName, "ClusterIP 0")
			if cand := s.AwaitStable(t).Status.Candidate; cand != nil {
				t.Errorf("the change has caused another candidate: %+v", cand)
			}

			t.Log("a rollback leaves the type alone")
			s.RollBack(t)
			s.AwaitActive(t, first)
			awaitExposure(t, s.Shop, harness.ShopName, "ClusterIP 0")
		})
	}
}

func TestAMovedNodePortDoesNotKeepAnApplyFromRollingBack(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	withNodePort := func(nodePort int64) *unstructured.Unstructured {
		port := harness.FieldsOf{"name": "http", "port": int64(80), "targetPort": int64(8080), "nodePort": nodePort}
		return s.Service(t, "pay", harness.ShopName, harness.Set("spec.type", "NodePort"), harness.Set("spec.ports", []any{port}))
	}
	// Kubernetes allocates the ports below 30086 only when no other one is free.
	s.Apply(t, "dev", withNodePort(30041))
	first := s.Ship(t, "v1", harness.ListsServices(harness.ShopName, "pay"))
	s.Apply(t, "dev", withNodePort(30042))
	awaitExposure(t, s.Shop, "pay", "NodePort 30041")
	s.Ship(t, "v2", harness.ListsServices(harness.ShopName, "pay"))
	awaitExposure(t, s.Shop, "pay", "NodePort 30042")

	s.Apply(t, "dev", withNodePort(30041))
	s.ApplyApplication(t, "dev", s.ManifestInGit(t, "v1", harness.ListsServices(harness.ShopName, "pay")))
	s.AwaitActive(t, first)
	digest := s.AwaitCandidate(t)
	if got := exposureOf(t, s.Shop, "pay"); got != "NodePort 30042" {
		t.Errorf("the rollback has made the Service %s", got)
	}
	s.PromoteCandidate(t, digest)
	awaitExposure(t, s.Shop, "pay", "NodePort 30041")
}

func TestALoadBalancerKeepsItsSettingsUntilThePromotion(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenAPIShop(t)
	const internal = "service.beta.kubernetes.io/aws-load-balancer-internal"
	s.Apply(t, "dev", s.Service(t, "pay", harness.ShopName,
		harness.Set("spec.type", "LoadBalancer"), harness.Set("spec.externalTrafficPolicy", "Local"),
		harness.Set("spec.loadBalancerSourceRanges", []any{"10.0.0.0/8"}), harness.Set("metadata.annotations", harness.FieldsOf{internal: "true"})))
	s.Ship(t, "v1", harness.ListsServices(harness.ShopName, "pay"))
	before := s.ServiceNamed(t, "pay").Spec

	s.Apply(t, "dev", s.Service(t, "pay", harness.ShopName))
	digest := s.AwaitCandidate(t)
	waiting := s.ServiceNamed(t, "pay")
	waiting.Spec.Selector = before.Selector
	if fmt.Sprint(&waiting.Spec) != fmt.Sprint(&before) || waiting.Annotations[internal] == "" {
		t.Errorf("before the approval, the Service has the annotations %v, and the spec %+v", waiting.Annotations, waiting.Spec)
	}

	s.PromoteCandidate(t, digest)
	awaitExposure(t, s.Shop, "pay", string(corev1.ServiceTypeClusterIP)+" 0")
	if annotations := s.ServiceNamed(t, "pay").Annotations; annotations[internal] != "" {
		t.Errorf("the Service still has the annotations %v", annotations)
	}
}
