// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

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
)

// listsOptionalAPI lists the Service api, whose workload may be absent.
func listsOptionalAPI(strategy v1alpha2.Strategy) func(*unstructured.Unstructured) {
	api := fieldsOf{"name": "api", "strategy": string(strategy), "optional": true}
	return all(listsServices(shopName, "api"), set("spec.workloads", []any{api}))
}

func (s apiShop) tryCreate(user string, service *unstructured.Unstructured) error {
	_, err := s.people[user].resource("services", s.Namespace).Create(framework.Context(), service, metav1.CreateOptions{})
	return err
}

// padded fills the annotations of a Service, except for the room that the webhook needs.
func padded(service *unstructured.Unstructured) *unstructured.Unstructured {
	service.SetAnnotations(map[string]string{"a": strings.Repeat("x", 250<<10)})
	return service
}

// leadsNowhere checks for a while that a Service has no endpoints.
func (s apiShop) leadsNowhere(t *testing.T, service string) {
	t.Helper()
	s.awaitEndpoints(t, service)
	framework.Consistently(t, 3*time.Second, "Service "+service+" selects no Pods", func() error { return s.selectsNoPods(t, service) })
}

func (s apiShop) selectsNoPods(t *testing.T, service string) error {
	t.Helper()
	if selector := s.serviceNamed(t, service).Spec.Selector; selector[v1alpha2.ColorLabel] != v1alpha2.ColorNone {
		return fmt.Errorf("it selects %v", selector)
	}
	return nil
}

func TestTheServiceOfAnAbsentWorkloadIsReserved(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.ship(t, "v1", listsOptionalAPI(v1alpha2.InPlace))
	s.startOwnPod(t, "mallory", "api")

	t.Run("sec/1001", func(t *testing.T) {
		framework.ExpectDenied(t, "an external name", s.tryCreate("mallory", s.externalName("api")), "Release shop lists it")
		framework.ExpectDenied(t, "a padded Service", s.tryCreate("mallory", padded(s.service(t, "api", "api"))), "only 64 KiB")
		endpoints := s.object("v1", "Endpoints", "api", fieldsOf{}, fieldsOf{})
		err := createBy(framework.Context(), s.admin.resource("endpoints", s.Namespace), "create", endpoints)
		framework.ExpectDenied(t, "manual endpoints", err, "it belongs to Release shop")

		s.Apply(t, "mallory", s.service(t, "api", "api"))
		s.leadsNowhere(t, "api")
		newPlugin(t, s.shop).says(t, "admin", true, words("doctor"), "no unapproved endpoint in Service api, shop")
	})
	t.Run("sec/1001 it does not join the active Pods", func(t *testing.T) {
		s.Apply(t, "mallory", s.service(t, "api", shopName))
		s.leadsNowhere(t, "api")
	})
	t.Run("one apply enables the workload", func(t *testing.T) {
		s.applyAPI(t, "dev", "v2")
		s.awaitSources(t)
		digest := s.AwaitCandidate(t)
		s.leadsNowhere(t, "api")
		s.PromoteCandidate(t, digest)
		s.awaitEndpoints(t, "api", "api:v2")
	})
	t.Run("sec/1001 the name stays reserved when the workload is disabled", func(t *testing.T) {
		s.AwaitStable(t)
		s.remove(t, "dev", "deployments", "api")
		s.applyApplication(t, "dev", s.manifest(t, "v3", listsOptionalAPI(v1alpha2.InPlace)))
		s.addThirdApprover(t)
		digest := s.AwaitCandidate(t)
		s.Approve(t, "carol", digest)
		s.PromoteCandidate(t, digest)
		s.AwaitStable(t)
		s.leadsNowhere(t, "api")
	})
}

func TestAReservedServiceReachesAWorkloadThatStartsEarly(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.regulate(t, "")
	s.ship(t, "v1", listsOptionalAPI(v1alpha2.InPlace))

	// The candidate never becomes ready, so the Service has its endpoint before any promotion.
	s.applyAPI(t, "dev", "v2")
	s.applyApplication(t, "dev", s.manifest(t, "v2", startsNever, listsOptionalAPI(v1alpha2.InPlace)))
	digest := s.AwaitCandidate(t)
	s.leadsNowhere(t, "api")
	s.Approve(t, "alice", digest)
	s.Approve(t, "bob", digest)
	s.awaitEndpoints(t, "api", "api:v2")

	s.Reject(t, "bob", digest)
	framework.Eventually(t, "Service api has left the rejected workload", func() error { return s.selectsNoPods(t, "api") })
	s.leadsNowhere(t, "api")
}

func TestACandidateWaitsWhileAListedServiceLeadsElsewhere(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.ship(t, "v1")
	s.startOwnPod(t, "mallory", "api")
	s.Apply(t, "mallory", s.service(t, "api", "api"))
	s.awaitEndpoints(t, "api", "api:unapproved")

	t.Run("sec/1001", func(t *testing.T) {
		s.applyApplication(t, "dev", s.manifest(t, "v2", listsOptionalAPI(v1alpha2.BlueGreen)))
		if cand := s.awaitStalled(t, v1alpha2.ReasonForeignEndpoints).Status.Candidate; cand != nil && cand.Digest != "" {
			t.Errorf("people can approve %s", cand.Digest)
		}
		s.awaitEndpoints(t, "api", "api:unapproved")

		s.remove(t, "dev", "services", "api") // as the message says
		s.PromoteCandidate(t, s.AwaitCandidate(t))
		framework.ExpectDenied(t, "an external name", s.tryCreate("mallory", s.externalName("api")), "Release shop lists it")
	})
}

func TestAReturnedServiceStaysWritableForARollback(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	restored := s.freeServiceAPI(t)

	t.Run("sec/1002", func(t *testing.T) {
		const why = "a rollback of Release shop can take it back"
		framework.ExpectDenied(t, "a padded Service", s.tryCreate("mallory", padded(s.externalName("api"))), why)
		s.Apply(t, "mallory", s.service(t, "api", "api"))
		err := s.patch("mallory", "services/api", `{"metadata":{"annotations":{"a":"`+strings.Repeat("x", 70000)+`"}}}`)
		framework.ExpectDenied(t, "padding it later", err, why)
	})
	t.Run("its team changes the selector, the ports and the type", func(t *testing.T) {
		framework.Must(t, s.patch("dev", "services/api",
			`{"spec":{"type":"NodePort","selector":{"app":"db"},"ports":[{"port":5432}]},"metadata":{"finalizers":["example.com/keep"]}}`))
		if spec := s.serviceNamed(t, "api").Spec; spec.Selector["app"] != "db" || spec.Ports[0].Port != 5432 {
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
					_ = s.patch("mallory", "services/api", fmt.Sprintf(`{"metadata":{"annotations":{"n":"%d"}}}`, i))
				}
			}
		}()
		s.RequestRollback(t, "mallory")
		s.AwaitActive(t, restored)
		s.awaitEndpoints(t, "api", "api:v1")
		framework.Must(t, s.patch("dev", "services/api", `{"metadata":{"finalizers":null}}`))
	})
}

func TestARollbackTakesBackAnExternalNameWithFieldsOfOtherTypes(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	restored := s.freeServiceAPI(t)
	service := s.externalName("api")
	set("spec.ports", []any{fieldsOf{"port": int64(80), "nodePort": int64(30043)}})(service)
	set("spec.loadBalancerIP", "192.0.2.1")(service)
	framework.Must(t, s.tryCreate("mallory", service))

	t.Run("sec/1004", func(t *testing.T) {
		s.RequestRollback(t, "mallory")
		s.AwaitActive(t, restored)
		s.awaitEndpoints(t, "api", "api:v1")
	})
}

// leaveSliceBehind gives the name api an EndpointSlice with mallory's Pod, and no Service. It returns the resource and name of the slice.
func (s apiShop) leaveSliceBehind(t *testing.T) string {
	t.Helper()
	s.startOwnPod(t, "mallory", "own")
	s.Apply(t, "mallory", s.service(t, "api", "own"))
	s.awaitEndpoints(t, "api", "own:unapproved")
	orphan := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}
	framework.Must(t, s.people["mallory"].resource("services", s.Namespace).Delete(framework.Context(), "api", orphan))
	s.awaitGone(t, "services", "api")

	ofAPI := metav1.ListOptions{LabelSelector: discoveryv1.LabelServiceName + "=api"}
	list, err := s.admin.resource("endpointslices", s.Namespace).List(framework.Context(), ofAPI)
	framework.Must(t, err)
	return list.Items[0].GetName()
}

func TestAnOrphanedSliceBlocksTheCandidateThatListsItsName(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.ship(t, "v1")
	slice := s.leaveSliceBehind(t)

	t.Run("sec/1005", func(t *testing.T) {
		s.applyApplication(t, "dev", s.manifest(t, "v2", listsOptionalAPI(v1alpha2.BlueGreen)))
		s.awaitStalled(t, v1alpha2.ReasonForeignEndpoints)
		framework.Must(t, s.admin.resource("endpointslices", s.Namespace).Delete(framework.Context(), slice, metav1.DeleteOptions{}))
		s.AwaitCandidate(t)
	})
}

func TestARollbackDeletesTheStaleSlicesOfAReturnedService(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	restored := s.freeServiceAPI(t)
	slice := s.leaveSliceBehind(t)
	// This stands for the garbage collector, which adds a finalizer while any object names the slice as its owner.
	keep := []byte(`{"metadata":{"finalizers":["example.com/keep"]}}`)
	_, err := s.admin.resource("endpointslices", s.Namespace).Patch(framework.Context(), slice, types.MergePatchType, keep, metav1.PatchOptions{})
	framework.Must(t, err)
	s.Apply(t, "mallory", s.service(t, "api", "api"))

	t.Run("sec/1005", func(t *testing.T) {
		s.RequestRollback(t, "mallory")
		s.AwaitActive(t, restored)
		s.awaitGone(t, "endpointslices", slice)
		s.awaitEndpoints(t, "api", "api:v1")
	})
}

func TestDoctorFollowsTheServicesOfADeletedRelease(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.ship(t, "v1")
	framework.Must(t, s.admin.resource("releases", s.Namespace).Delete(framework.Context(), shopName, metav1.DeleteOptions{}))
	s.awaitGone(t, "releases", shopName)
	newPlugin(t, s.shop).says(t, "admin", true, words("doctor"), "no unapproved endpoint in Service shop")
}

func TestARollbackTakesBackAServiceThatAnotherReleaseOnlyLists(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	restored := s.freeServiceAPI(t)
	s.startOwnPod(t, "mallory", "own")
	s.Apply(t, "mallory", s.service(t, "api", "own"))
	other := s.Cluster.App(t, s.Namespace, "api")
	other.Deploy(t, "v5", framework.WithReplicas(1))
	other.Await(t, "its approvers are told", func(r *v1alpha2.Release) bool {
		return r.Status.Review != nil && strings.Contains(strings.Join(r.Status.Review.Summary, " "), "Takes Service api from Release shop")
	})
	s.awaitEndpoints(t, "api", "own:unapproved")

	t.Run("sec/1002", func(t *testing.T) {
		s.RequestRollback(t, "mallory")
		s.AwaitActive(t, restored)
		s.awaitEndpoints(t, "api", "api:v1")
		other.AwaitCondition(t, v1alpha2.ConditionStalled, v1alpha2.ReasonNameTaken)
	})
}

func TestARemovedServiceReturnsToItsTeam(t *testing.T) {
	for name, change := range map[string]struct{ patch, want string }{
		"another selector": {`{"spec":{"selector":{"app":"own"}}}`, "own:unapproved"},
		"other ports":      {`{"spec":{"ports":[{"name":"http","port":81,"targetPort":8080}]}}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			sharedPool.join(t)
			s := openAPIShop(t)
			s.Apply(t, "dev", s.service(t, "pay", shopName))
			s.ship(t, "v1", listsServices(shopName, "pay"))
			s.ship(t, "v2")
			s.awaitEndpoints(t, "pay", "shop:v2")
			s.startOwnPod(t, "dev", "own")

			framework.Must(t, s.patch("dev", "services/pay", change.patch))
			framework.Eventually(t, "the Service has left the Release", func() error {
				if svc := s.serviceNamed(t, "pay"); svc.Labels[v1alpha2.ReleaseLabel] != "" || len(svc.Spec.Selector) != 1 {
					return fmt.Errorf("it has the labels %v, and selects %v", svc.Labels, svc.Spec.Selector)
				}
				return nil
			})
			if change.want != "" {
				s.awaitEndpoints(t, "pay", change.want)
			} else if port := s.serviceNamed(t, "pay").Spec.Ports[0].Port; port != 81 {
				t.Errorf("it has port %d", port)
			}
		})
	}
}

func TestARecreatedServiceLosesTheEndpointsOfItsPredecessor(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	s.Apply(t, "dev", s.service(t, "pay", shopName))
	s.ship(t, "v1", listsServices(shopName, "pay"))
	s.awaitEndpoints(t, "pay", "shop:v1")

	t.Run("sec/1003", func(t *testing.T) {
		orphan := metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}
		framework.Must(t, s.admin.resource("services", s.Namespace).Delete(framework.Context(), "pay", orphan))
		s.awaitGone(t, "services", "pay")

		// The operator does not route a Service with this label.
		unroutable := s.service(t, "pay", shopName, set("metadata.labels", fieldsOf{"service.kubernetes.io/x": "y"}))
		unstructured.RemoveNestedField(unroutable.Object, "spec", "selector")
		framework.Must(t, s.tryCreate("mallory", unroutable))
		s.leadsNowhere(t, "pay")
	})
}

// exposureOf returns the type and the first node port of a Service.
func (s *shop) exposureOf(t *testing.T, name string) string {
	t.Helper()
	spec := s.serviceNamed(t, name).Spec
	return fmt.Sprint(spec.Type, " ", spec.Ports[0].NodePort)
}

func (s *shop) awaitExposure(t *testing.T, name, want string) {
	t.Helper()
	framework.Eventually(t, "Service "+name+" is "+want, func() error {
		if got := s.exposureOf(t, name); got != want {
			return fmt.Errorf("it is %s", got)
		}
		return nil
	})
}

func TestFreeingANodePortWaitsForThePromotion(t *testing.T) {
	for _, mode := range []string{"--server-side=true", "--server-side=false"} {
		t.Run("sec/263 "+mode, func(t *testing.T) {
			sharedPool.join(t)
			s := openWholeChart(t)
			upgrade := func(tag, serviceType string, says ...string) {
				t.Helper()
				output, err := s.tryUpgrade(t, tag, `apps: {shop: {type: `+serviceType+`}}, release: {paused: false}`, mode)
				wantsOutput(t, output, err == nil, says)
				s.awaitSources(t)
			}
			upgrade("v1", "NodePort")
			s.AwaitActive(t, s.voteAtGate(t))
			first := s.AwaitStable(t).Status.Active.Digest
			open := s.exposureOf(t, shopName)

			t.Log("the change alone is a candidate, and can be withdrawn")
			upgrade("v1", "ClusterIP", "keeps its type NodePort")
			if cand := s.awaitGate(t); fmt.Sprint(cand.Authors, cand.UnknownAuthors) != "["+email("dev")+"] " {
				t.Errorf("the authors are %v and %v", cand.Authors, cand.UnknownAuthors)
			}
			upgrade("v1", "NodePort", "no longer waits")
			s.Await(t, "the candidate is withdrawn", func(r *v1alpha2.Release) bool { return r.Status.Candidate == nil })

			upgrade("v2", "ClusterIP")
			upgrade("v2", "ClusterIP")
			s.awaitGate(t)
			newPlugin(t, s.shop).says(t, "bob", true, words("diff shop"), "Frees a node port of Service shop", "ClusterIP")
			if got := s.exposureOf(t, shopName); got != open {
				t.Errorf("before the approval, the Service is %s instead of %s", got, open)
			}
			s.AwaitActive(t, s.voteAtGate(t))
			s.awaitExposure(t, shopName, "ClusterIP 0")
			if cand := s.AwaitStable(t).Status.Candidate; cand != nil {
				t.Errorf("the change has caused another candidate: %+v", cand)
			}

			t.Log("a rollback leaves the type alone")
			s.rollBack(t)
			s.AwaitActive(t, first)
			s.awaitExposure(t, shopName, "ClusterIP 0")
		})
	}
}

func TestAMovedNodePortDoesNotKeepAnApplyFromRollingBack(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	withNodePort := func(nodePort int64) *unstructured.Unstructured {
		port := fieldsOf{"name": "http", "port": int64(80), "targetPort": int64(8080), "nodePort": nodePort}
		return s.service(t, "pay", shopName, set("spec.type", "NodePort"), set("spec.ports", []any{port}))
	}
	// Kubernetes allocates the ports below 30086 only when no other one is free.
	s.Apply(t, "dev", withNodePort(30041))
	first := s.ship(t, "v1", listsServices(shopName, "pay"))
	s.Apply(t, "dev", withNodePort(30042))
	s.awaitExposure(t, "pay", "NodePort 30041")
	s.ship(t, "v2", listsServices(shopName, "pay"))
	s.awaitExposure(t, "pay", "NodePort 30042")

	s.Apply(t, "dev", withNodePort(30041))
	s.applyApplication(t, "dev", s.manifest(t, "v1", listsServices(shopName, "pay")))
	s.AwaitActive(t, first)
	digest := s.AwaitCandidate(t)
	if got := s.exposureOf(t, "pay"); got != "NodePort 30042" {
		t.Errorf("the rollback has made the Service %s", got)
	}
	s.PromoteCandidate(t, digest)
	s.awaitExposure(t, "pay", "NodePort 30041")
}

func TestALoadBalancerKeepsItsSettingsUntilThePromotion(t *testing.T) {
	sharedPool.join(t)
	s := openAPIShop(t)
	const internal = "service.beta.kubernetes.io/aws-load-balancer-internal"
	s.Apply(t, "dev", s.service(t, "pay", shopName,
		set("spec.type", "LoadBalancer"), set("spec.externalTrafficPolicy", "Local"),
		set("spec.loadBalancerSourceRanges", []any{"10.0.0.0/8"}), set("metadata.annotations", fieldsOf{internal: "true"})))
	s.ship(t, "v1", listsServices(shopName, "pay"))
	before := s.serviceNamed(t, "pay").Spec

	s.Apply(t, "dev", s.service(t, "pay", shopName))
	digest := s.AwaitCandidate(t)
	waiting := s.serviceNamed(t, "pay")
	waiting.Spec.Selector = before.Selector
	if fmt.Sprint(&waiting.Spec) != fmt.Sprint(&before) || waiting.Annotations[internal] == "" {
		t.Errorf("before the approval, the Service has the annotations %v, and the spec %+v", waiting.Annotations, waiting.Spec)
	}

	s.PromoteCandidate(t, digest)
	s.awaitExposure(t, "pay", string(corev1.ServiceTypeClusterIP)+" 0")
	if annotations := s.serviceNamed(t, "pay").Annotations; annotations[internal] != "" {
		t.Errorf("the Service still has the annotations %v", annotations)
	}
}
