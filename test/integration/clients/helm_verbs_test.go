// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// shopChart is the template of a chart with a Release.
const shopChart = `apiVersion: v1
kind: ServiceAccount
metadata: {name: shop}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {ports: [{name: http, port: 80, targetPort: 8080}]}
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: shop}
spec:
  services: [{name: shop}]
  observationSeconds: 1
  template:
    metadata: {labels: {app: shop}}
    spec:
      serviceAccountName: shop
      containers:
      - name: app
        image: countersign.local/demoapp:{{ .Values.tag }}
        readinessProbe: {tcpSocket: {port: 8080}}
`

// upgrade installs or upgrades the chart, and gets the revision approved.
func upgrade(t *testing.T, s *harness.HelmShop, tag string) *v1alpha2.ActiveStatus {
	t.Helper()
	s.Helm.Run(t, "upgrade", "--install", "shop", s.Chart, "--set", "tag="+tag)
	digest := s.AwaitTested(t)
	return s.PromoteCandidate(t, digest).Status.Active
}

func TestHelmRollsBackAndUninstalls(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenHelmShop(t, shopChart)
	first := upgrade(t, s, "v1")
	second := upgrade(t, s, "v2")

	s.Helm.Run(t, "rollback", "shop", "--wait", "--timeout", framework.Timeout.String())
	st := s.Release(t).Status
	if st.Active.Digest != first.Digest || !slices.Equal(st.Active.Images, first.Images) || s.Selector(t) != string(first.Color) {
		t.Fatalf("helm rollback has ended, but %+v is active", st.Active)
	}
	if h := st.History[0]; h.Request != v1alpha2.ByApply || !strings.Contains(h.Message, harness.Email("dev")) {
		t.Errorf("the history has %+v", h)
	}

	s.Helm.Run(t, "rollback", "shop") // to the revision that was rolled back
	if digest := s.AwaitTested(t); digest == second.Digest || s.Release(t).Status.Active.Digest != first.Digest {
		t.Errorf("another rollback undoes the first one: %s", framework.Describe(s.Release(t)))
	}

	s.Helm.Run(t, "uninstall", "shop", "--wait", "--timeout", framework.Timeout.String())
	s.AwaitNothing(t, "releases", "services", "deployments", "pods")
}

// TestHelmWaitsForTheOperator stops the operator. Helm must then report no success, for a new Release or a changed one.
func TestHelmWaitsForTheOperator(t *testing.T) {
	harness.ExclusivePool.Join(t)
	fresh, running := harness.OpenHelmShop(t, shopChart), harness.OpenHelmShop(t, shopChart)
	upgrade(t, running, "v1")
	running.AwaitStable(t)
	running.WithoutProcesses(t, running.Operator)
	for name, s := range map[string]*harness.HelmShop{"new": fresh, "changed": running} {
		out, err := s.Helm.Try(t, "upgrade", "--install", "shop", s.Chart, "--set", "tag=v2", "--wait", "--timeout", "3s")
		if err == nil || !strings.Contains(out, "not ready") && !strings.Contains(out, "deadline exceeded") {
			t.Errorf("Helm does not wait for a %s Release: %v\n%s", name, err, out)
		}
	}
}

// awaitDeletionWarning deletes the Release as a dry run, until the API server warns with this text.
func awaitDeletionWarning(t *testing.T, s *harness.Shop, want string) {
	t.Helper()
	isOther := func(o *unstructured.Unstructured) bool { return o.GetName() != "deletion-warning.countersign.dev" }
	s.InstallObjects(t, slices.DeleteFunc(harness.Manifests(t, "manager"), isOther)...)
	var heard strings.Builder
	admin := s.People["admin"]
	admin.Hear(t, rest.NewWarningWriter(&heard, rest.WarningWriterOptions{}))
	framework.Eventually(t, "the deletion warns", func() error {
		err := admin.Resource("releases", s.Namespace).Delete(framework.Context(), harness.ShopName, metav1.DeleteOptions{DryRun: harness.DryRun})
		if strings.Contains(heard.String(), want) {
			return nil
		}
		return fmt.Errorf("it says %v (error: %q)", heard.String(), harness.Text(err))
	})
}

// TestApplicationEndsWithItsLastService deletes the Release first, as Argo CD and kubectl can.
func TestApplicationEndsWithItsLastService(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	awaitDeletionWarning(t, s, "The active workloads keep running as long as one of these Services exists: shop")
	if err := harness.DeleteForGood(t, s.People["admin"].Resource("releases", s.Namespace), harness.ShopName); err != nil {
		t.Fatal(err)
	}
	s.AwaitNothing(t, "releases")
	if left := s.List(t, "deployments"); len(left) != 1 || left[0].GetDeletionTimestamp() != nil || s.Selector(t) != "blue" {
		t.Fatalf("the application does not keep serving: %v", left)
	}
	s.DeleteService(t)
	s.AwaitNothing(t, "deployments", "pods")
}

// ordinaryApp is a Deployment and a Service as teams write them, with a Release.
const ordinaryApp = `apiVersion: apps/v1
kind: Deployment
metadata: {namespace: NAMESPACE, name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:VERSION
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {tcpSocket: {port: http}}
---
apiVersion: v1
kind: Service
metadata: {namespace: NAMESPACE, name: shop}
spec:
  selector: {app: shop}
  ports: [{name: http, port: 80, targetPort: http}]
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {namespace: NAMESPACE, name: shop}
spec:
  workloads: [{name: shop}]
  services: [{name: shop}]
  observationSeconds: 1
`

// TestHelmWithAReleaseBesideTheChart upgrades before the first promotion, so that the rollback goes to the old Pods' template.
func TestHelmWithAReleaseBesideTheChart(t *testing.T) {
	harness.SharedPool.Join(t)
	chart, _, _ := strings.Cut(ordinaryApp, "---\napiVersion: countersign.dev")
	s := harness.OpenHelmShop(t, strings.NewReplacer("NAMESPACE", "'{{ .Release.Namespace }}'", "VERSION", "{{ .Values.tag }}").Replace(chart))
	s.Helm.Run(t, "install", "shop", s.Chart, "--set", "tag=v1", "--wait", "--timeout", framework.Timeout.String())
	s.Apply(t, "dev", harness.Documents(t, []byte(strings.ReplaceAll(ordinaryApp, "NAMESPACE", s.Namespace)))[2])
	adopted := s.AwaitTested(t)
	s.Helm.Run(t, "upgrade", "shop", s.Chart, "--set", "tag=v2")
	s.Await(t, "the upgrade is the candidate", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate != nil && r.Status.Candidate.Digest != adopted
	})
	digest := s.AwaitTested(t)
	target := s.PromoteCandidate(t, digest).Status.Previous.Digest
	s.Helm.Run(t, "rollback", "shop")
	s.AwaitActive(t, target)
	s.AwaitStable(t)

	s.Helm.Run(t, "uninstall", "shop")
	s.AwaitNothing(t, "pods")
	s.Helm.Run(t, "install", "shop", s.Chart, "--set", "tag=v1")
	s.Await(t, "the active revision serves again", func(r *v1alpha2.Release) bool {
		return r.Status.Phase == v1alpha2.PhaseStable && meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha2.ConditionAvailable) && r.Status.Active.Digest == target
	})
}

// TestReturnToAPlainDeployment takes the steps of docs/user-guide/onboarding.md.
func TestReturnToAPlainDeployment(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.ForAChart(t)
	for _, o := range harness.Documents(t, []byte(strings.NewReplacer("NAMESPACE", s.Namespace, "VERSION", "v1").Replace(ordinaryApp))) {
		s.Apply(t, "dev", o)
	}
	digest := s.AwaitTested(t)
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)
	s.AskToLeave(t)
	if err := harness.DeleteForGood(t, s.People["dev"].Resource("releases", s.Namespace), harness.ShopName); err != nil {
		t.Fatal(err)
	}
	s.AwaitNothing(t, "releases")
	if got := s.AwaitRecorded(t, "Promote Deletion")[1]; !slices.Equal(got.By, []string{harness.Email("dev")}) || !got.Deletion.Unprotected || got.Deletion.Digest != digest {
		t.Errorf("the AuditRecord names %v, and has %+v", got.By, got.Deletion)
	}
	framework.Eventually(t, "the ReleaseIndex has forgotten the application", func() error {
		if index := s.List(t, "releaseindexes")[0].Object; index["left"] != nil || index["promoted"] != nil {
			return fmt.Errorf("got %v", index)
		}
		return nil
	})
	for _, step := range [][2]string{
		{"deployments", `{"spec":{"paused":false}}`},
		{"services", `{"spec":{"selector":{"countersign.dev/release":null,"countersign.dev/workload":null,
			"countersign.dev/color":null,"countersign.dev/revision":null}}}`},
	} {
		if _, err := s.People["dev"].Resource(step[0], s.Namespace).Patch(framework.Context(), harness.ShopName, types.StrategicMergePatchType, []byte(step[1]), metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := harness.DeleteForGood(t, s.People["dev"].Resource("deployments", s.Namespace), "shop-blue"); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(s.ReadService(t).Spec.Selector); got != "map[app:shop]" {
		t.Errorf("the selector is %s", got)
	}
	framework.Eventually(t, "only the Pods of the Deployment run", func() error {
		pods := s.List(t, "pods")
		if len(pods) != 2 || slices.ContainsFunc(pods, func(p unstructured.Unstructured) bool { return p.GetLabels()[v1alpha2.ColorLabel] != "" }) {
			return fmt.Errorf("got %v Pods", len(pods))
		}
		return nil
	})
}
