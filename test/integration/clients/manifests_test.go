// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/servicespec"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// portChart has a Service with a selector. Its ports and one label follow the values.
const portChart = `
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  selector: {app: shop, line: "{{ .Values.line }}"}
  ports: [{name: http, port: {{ .Values.port }}, targetPort: {{ .Values.target }}}]
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: shop}
spec:
  services: [{name: shop}]
  observationSeconds: 1
  template:
    metadata: {labels: {app: shop, line: "{{ .Values.line }}"}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:v1
        ports: [{name: http, containerPort: {{ .Values.target }}}]
        readinessProbe: {tcpSocket: {port: http}}
`

// awaitService waits until the operator has nothing left to write to a Service, and that looks like "blue 80:8080 map[app:shop]".
func awaitService(t *testing.T, s *harness.Shop, name, want string) {
	t.Helper()
	framework.Eventually(t, "Service "+name+" is "+want, func() error {
		svc := s.ServiceNamed(t, name)
		own, ours := servicespec.Split(svc.Spec.Selector)
		got := ours[v1alpha2.ColorLabel]
		for _, p := range svc.Spec.Ports {
			got += fmt.Sprintf(" %d:%s", p.Port, &p.TargetPort)
		}
		if got += fmt.Sprint(" ", own); got != want || servicespec.OperatorEntry(svc) > 0 {
			return fmt.Errorf("it is %s, with %d managers and %v", got, len(svc.ManagedFields), svc.Annotations)
		}
		return nil
	})
}

// TestChartMovesItsPort uses server-side apply, and the three-way merge that Helm 3 has.
func TestChartMovesItsPort(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"--server-side=true", "--server-side=false"} {
		t.Run(mode, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenHelmShop(t, portChart)
			upgrade := func(line string, port, target int) {
				t.Helper()
				s.Helm.Run(t, "upgrade", "--install", "shop", s.Chart, mode, "--set", fmt.Sprintf("line=%s,port=%d,target=%d", line, port, target))
			}
			const first = "blue 80:8080 map[app:shop line:a]"
			upgrade("a", 80, 8080)
			s.PromoteCandidate(t, s.AwaitTested(t))
			awaitService(t, s.Shop, harness.ShopName, first)
			s.AwaitStable(t)

			upgrade("a", 80, 9090)
			awaitService(t, s.Shop, harness.ShopName, "blue 80:8080 map[]")
			upgrade("a", 80, 8080) // withdraws the port
			awaitService(t, s.Shop, harness.ShopName, first)
			s.AwaitStable(t)

			for _, port := range []int{82, 81, 81} {
				upgrade("b", port, 9090)
				awaitService(t, s.Shop, harness.ShopName, "blue 80:8080 map[]")
			}
			awaitService(t, s.Shop, "shop-preview", "green 81:9090 map[]")
			s.PromoteCandidate(t, s.AwaitTested(t))
			awaitService(t, s.Shop, harness.ShopName, "green 81:9090 map[app:shop line:b]")
			s.AwaitStable(t)

			s.Helm.Run(t, "rollback", "shop", "1", mode)
			awaitService(t, s.Shop, harness.ShopName, first)
			s.AwaitStable(t)
			if st := s.Release(t).Status; st.History[0].Reason != v1alpha2.SwitchRollback || st.Candidate != nil {
				t.Errorf("the last switch is %+v, and the candidate %+v", st.History[0], st.Candidate)
			}
		})
	}
}

// TestPortsNeedApproval changes only the Service, in each way that is no apply.
func TestPortsNeedApproval(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("alice"))
	s.Promote(t, "v1")
	s.AwaitStable(t)
	services := s.People["alice"].Resource("services", s.Namespace)
	patch := func(text string) error {
		_, err := services.Patch(framework.Context(), harness.ShopName, types.MergePatchType, []byte(text), metav1.PatchOptions{})
		return err
	}
	framework.ExpectDenied(t, "an invalid port", patch(`{"spec":{"ports":[{"port":99999}]}}`), "must be between 1 and 65535")
	framework.ExpectDenied(t, "another color", patch(`{"spec":{"selector":{"countersign.dev/color":"green"}}}`), "cannot change the selector")
	if err := patch(`{"spec":{"type":"NodePort","ports":[{"name":"http","port":81,"targetPort":8080}]}}`); err != nil {
		t.Fatal(err)
	}
	if err := patch(`{"metadata":{"labels":{"team":"till"}}}`); err != nil {
		t.Fatal(err)
	}
	digest := s.AwaitTested(t)
	awaitService(t, s, harness.ShopName, "blue 80:8080 map[]")
	if c := s.Release(t).Status.Candidate; !slices.Contains(c.Authors, harness.Email("alice")) || len(c.UnknownAuthors) > 0 {
		t.Errorf("the authors are %v and %v", c.Authors, c.UnknownAuthors)
	}
	framework.ExpectDenied(t, "sec/12 the author of the ports votes", s.TryApprove(t, "alice", digest), "You changed this release")

	inGit := s.ServiceInGit(t)
	_, err := services.Update(framework.Context(), inGit, metav1.UpdateOptions{})
	framework.Must(t, err)
	if spec := s.ServiceNamed(t, harness.ShopName).Spec; spec.Type != corev1.ServiceTypeNodePort || spec.Ports[0].NodePort == 0 {
		t.Errorf("sec/263 a manifest without the node port has freed it: %+v", spec)
	}
	harness.Set("spec.type", "NodePort")(inGit)
	if _, err := services.Update(framework.Context(), inGit, metav1.UpdateOptions{}); err != nil {
		t.Fatalf("replace: %v", err)
	}
	s.Await(t, "the candidate is withdrawn", func(r *v1alpha2.Release) bool { return r.Status.Candidate == nil })
	awaitService(t, s, harness.ShopName, "blue 80:8080 map[]")
}

// TestServicesOfAChart has a headless Service, a preview of the team, and a Service that the Release does not list.
func TestServicesOfAChart(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	for name, more := range map[string]string{"peers": "clusterIP: None, publishNotReadyAddresses: true", "shop-preview": "type: NodePort", "metrics": "type: ClusterIP"} {
		s.CreateAsDev(t, harness.Object(t, fmt.Sprintf(
			"{apiVersion: v1, kind: Service, metadata: {name: %s, namespace: %s}, spec: {selector: {app: shop}, ports: [{port: 90, targetPort: 8080}], %s}}", name, s.Namespace, more)))
	}
	rel := s.Promote(t, "v1", harness.WithEdits(harness.Set("spec.services", []any{harness.FieldsOf{"name": "shop"}, harness.FieldsOf{"name": "peers"}}),
		harness.Set("spec.template.metadata.labels", harness.FieldsOf{"app": "shop"}), harness.Set("spec.strategy", "BlueGreen")))
	awaitService(t, s, "peers", "blue 90:8080 map[app:shop]")
	awaitService(t, s, "shop-preview", "blue 90:8080 map[app:shop]")
	if ip := s.ServiceNamed(t, "peers-preview").Spec.ClusterIP; ip != corev1.ClusterIPNone {
		t.Errorf("the preview of a headless Service has the address %s", ip)
	}
	if got := rel.Status.Warnings; len(got) != 1 || !strings.Contains(got[0], "Service metrics selects the Pods of both colors") {
		t.Errorf("the warnings are %q", got)
	}
	endRelease(t, s)
	if svc := s.ServiceNamed(t, "shop-preview"); !maps.Equal(svc.Spec.Selector, map[string]string{"app": "shop"}) || len(svc.Labels) > 0 || svc.Spec.Type != corev1.ServiceTypeNodePort {
		t.Errorf("the preview of the team is left as %v, %+v", svc.Labels, svc.Spec)
	}
}

func endRelease(t *testing.T, s *harness.Shop) {
	t.Helper()
	framework.Must(t, s.People["admin"].Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{}))
	s.AwaitNothing(t, "releases")
}

// TestReleaseInPlaceOfADeployment makes the obvious edit: a Release instead of the Deployment, and no selector.
func TestReleaseInPlaceOfADeployment(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	s.Apply(t, "dev", s.ServiceWith(t, "shop")) // The administrator's certificate would be an unknown author of the selector.
	s.RunOldPods(t)
	labels := harness.Set("spec.template.metadata.labels", harness.FieldsOf{"app": "shop"})
	s.AwaitDenial(t, "dev", s.ManifestInGit(t, "v1", labels), "would replace Deployment shop", "workloads: [{name: shop}]")

	framework.Must(t, s.Patch("dev", "services/"+harness.ShopName, `{"spec":{"selector":null}}`))
	framework.Eventually(t, "Kubernetes copies the Endpoints that it left behind", func() error {
		for _, slice := range s.List(t, "endpointslices") {
			if strings.Contains(slice.GetLabels()["endpointslice.kubernetes.io/managed-by"], "mirroring") {
				return nil
			}
		}
		return errors.New("there is no copy")
	})
	framework.Must(t, s.Admin.Resource("deployments", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{}))
	s.Promote(t, "v1", harness.WithEdits(labels))
}

// plainChart knows nothing of Countersign. With step=3, it leaves the selector out.
const plainChart = `
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  {{- if ne (int .Values.step) 3 }}
  selector: {app: shop}
  {{- end }}
  ports: [{name: http, port: 80, targetPort: {{ .Values.target }}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:v1
        ports: [{name: http, containerPort: {{ .Values.target }}}]
        readinessProbe: {tcpSocket: {port: http}}
`

// TestServiceOfAnAdoptedChart adds a Release beside a chart, deletes it before the first promotion, and adds it again.
func TestServiceOfAnAdoptedChart(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"--server-side=true", "--server-side=false"} {
		t.Run(mode, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenHelmShop(t, plainChart)
			upgrade := func(step, target int, more ...string) {
				t.Helper()
				s.Helm.Run(t, append([]string{"upgrade", "--install", "shop", s.Chart, mode, "--set", fmt.Sprintf("step=%d,target=%d", step, target)}, more...)...)
			}
			adopt := func() {
				t.Helper()
				s.Apply(t, "dev", harness.Object(t, "{apiVersion: countersign.dev/v1alpha2, kind: Release, metadata: {name: shop, namespace: "+s.Namespace+
					"}, spec: {workloads: [{name: shop}], services: [{name: shop}], observationSeconds: 1}}"))
				s.AwaitTested(t)
			}
			upgrade(1, 8080, "--wait")
			old := s.List(t, "pods")[0].GetLabels()[servicespec.HashLabel]
			adopt()
			wantsNarrowedFirst(t, s.Shop)
			upgrade(2, 8080)
			if got := s.ReadService(t).Spec.Selector; !maps.Equal(got, map[string]string{"app": "shop", servicespec.HashLabel: old}) {
				t.Errorf("before the first promotion, the Service selects %v", got)
			}
			endRelease(t, s.Shop)
			if got := s.ReadService(t).Spec.Selector; !maps.Equal(got, map[string]string{"app": "shop"}) {
				t.Errorf("without the Release, the Service selects %v", got)
			}
			for _, pod := range s.List(t, "pods") {
				if pod.GetLabels()[v1alpha2.ReleaseLabel] != "" && pod.GetDeletionTimestamp() == nil {
					t.Errorf("the Service reaches the unapproved Pod %s", pod.GetName())
				}
			}

			adopt()
			upgrade(2, 9090)
			awaitService(t, s.Shop, "shop-preview", "blue 80:9090 map[]")
			s.PromoteCandidate(t, s.AwaitTested(t))
			awaitService(t, s.Shop, harness.ShopName, "blue 80:9090 map[app:shop]") // so a NetworkPolicy selects these Pods too
			s.AwaitStable(t)
			s.Helm.Run(t, "rollback", "shop", mode)
			awaitService(t, s.Shop, harness.ShopName, "green 80:8080 map[app:shop]")
			upgrade(3, 8080)
			if got := s.Selector(t); got != "green" {
				t.Errorf("without a selector in its manifest, the Service selects %q", got)
			}
		})
	}
}

// wantsNarrowedFirst checks that the operator wrote the Service before it created a Deployment.
func wantsNarrowedFirst(t *testing.T, s *harness.Shop) {
	t.Helper()
	requests, err := framework.Requests(s.Plane.AuditLog())
	if err != nil {
		t.Fatal(err)
	}
	first := func(verb, resource string) int {
		return slices.IndexFunc(requests, func(r framework.Request) bool {
			return r.User == framework.OperatorUser && r.Namespace == s.Namespace && r.Verb == verb && r.Resource == resource && r.Code < 300
		})
	}
	if narrowed, created := first("patch", "services"), first("create", "deployments"); narrowed < 0 || created < narrowed {
		t.Errorf("request %d narrows the Service, and request %d creates a Deployment", narrowed, created)
	}
}

// Helm 4 does not force conflicts, so no stored version of a Service may name the operator as the owner of a field.
func TestApplyOfServiceHasNoConflictAtSwitch(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	watcher, err := s.Admin.Resource("services", s.Namespace).Watch(t.Context(),
		metav1.ListOptions{FieldSelector: "metadata.name=" + harness.ShopName})
	if err != nil {
		t.Fatal(err)
	}
	defer watcher.Stop()
	s.Promote(t, "v2")
	for event := range watcher.ResultChan() {
		svc := event.Object.(*unstructured.Unstructured)
		if slices.ContainsFunc(svc.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return e.Manager == v1alpha2.FieldManager }) {
			t.Fatalf("the operator owns fields of the Service: %v", svc.GetManagedFields())
		}
		if color, _, _ := unstructured.NestedString(svc.Object, "spec", "selector", v1alpha2.ColorLabel); color == "green" {
			return
		}
	}
	t.Fatal("the watch ended before the switch")
}

// The operator gives up the fields of a Service together with the switch. If a later decision did that, it would write
// the status once more, and a server-side apply could have a conflict until then.
func TestPromotionWritesTheStatusThreeTimes(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	// Otherwise this short observation also reports that it waits for open connections.
	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.Set("spec.keepPreviousPods", true)))
	digest := s.AwaitTested(t)
	s.Approve(t, "alice", digest)
	s.Await(t, "the first vote counts", func(r *v1alpha2.Release) bool { return strings.HasPrefix(r.Status.Approvals, "1/") })
	before := s.Release(t).Status.Writes
	s.Approve(t, "bob", digest)
	s.AwaitActive(t, digest)
	if svc := s.ServiceNamed(t, harness.ShopName); servicespec.OperatorEntry(svc) > 0 {
		t.Errorf("the status reports the switch, but the operator still owns fields of the Service: %v", svc.ManagedFields)
	}
	s.AwaitStable(t)
	st := s.Release(t).Status
	// The operator waits only two seconds for the endpoints, and then records the switch without them.
	if writes, slow := st.Writes-before, st.Switch.SettleTime.Sub(st.Switch.StartTime.Time) >= 2*time.Second; writes != 3 && !slow {
		t.Errorf("the promotion wrote the status %d times, want 3: before the switch, after it, and at the end of the observation", writes)
	}
}
