// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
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

// helmShop is a shop whose developer deploys a chart with Helm 4, and may delete Releases.
type helmShop struct {
	*shop
	helm  *helm
	chart string
}

func openHelmShop(t *testing.T, template string) *helmShop {
	t.Helper()
	s := openDevelopersChart(t, template)
	s.allow(t, s.Namespace, "countersign-release-owner", email("dev"))
	return s
}

// openDevelopersChart is like openHelmShop, but the developer may not delete Releases.
func openDevelopersChart(t *testing.T, template string) *helmShop {
	t.Helper()
	s := &helmShop{shop: openShop(t), chart: t.TempDir()}
	s.forAChart(t)
	s.helm = newHelm(t, s.controlPlane, "--namespace", s.Namespace, "--kube-context", "dev")
	if err := errors.Join(os.Mkdir(filepath.Join(s.chart, "templates"), 0o755),
		os.WriteFile(filepath.Join(s.chart, "Chart.yaml"), []byte("{apiVersion: v2, name: shop, version: 1.0.0}"), 0o644),
		os.WriteFile(filepath.Join(s.chart, "templates", "shop.yaml"), []byte(template), 0o644)); err != nil {
		t.Fatal(err)
	}
	return s
}

// forAChart lets the developer create the Service.
func (s *shop) forAChart(t *testing.T) {
	t.Helper()
	s.deleteService(t)
	s.allow(t, s.Namespace, "edit", email("dev"))
}

// upgrade installs or upgrades the chart, and gets the revision approved.
func (s *helmShop) upgrade(t *testing.T, tag string) *v1alpha2.ActiveStatus {
	t.Helper()
	s.helm.run(t, "upgrade", "--install", "shop", s.chart, "--set", "tag="+tag)
	digest := s.AwaitTested(t)
	return s.PromoteCandidate(t, digest).Status.Active
}

// awaitNothing waits until the namespace has none of these resources.
func (s *shop) awaitNothing(t *testing.T, resources ...string) {
	t.Helper()
	framework.Eventually(t, "nothing is left", func() error {
		for _, resource := range resources {
			if left := s.list(t, resource); len(left) > 0 {
				return errors.New(resource + "/" + left[0].GetName())
			}
		}
		return nil
	})
}

func TestHelmRollsBackAndUninstalls(t *testing.T) {
	sharedPool.join(t)
	s := openHelmShop(t, shopChart)
	first := s.upgrade(t, "v1")
	second := s.upgrade(t, "v2")

	s.helm.run(t, "rollback", "shop", "--wait", "--timeout", framework.Timeout.String())
	st := s.Release(t).Status
	if st.Active.Digest != first.Digest || !slices.Equal(st.Active.Images, first.Images) || s.selector(t) != string(first.Color) {
		t.Fatalf("helm rollback has ended, but %+v is active", st.Active)
	}
	if h := st.History[0]; h.Request != v1alpha2.ByApply || !strings.Contains(h.Message, email("dev")) {
		t.Errorf("the history has %+v", h)
	}

	s.helm.run(t, "rollback", "shop") // to the revision that was rolled back
	if digest := s.AwaitTested(t); digest == second.Digest || s.Release(t).Status.Active.Digest != first.Digest {
		t.Errorf("another rollback undoes the first one: %s", framework.Describe(s.Release(t)))
	}

	s.helm.run(t, "uninstall", "shop", "--wait", "--timeout", framework.Timeout.String())
	s.awaitNothing(t, "releases", "services", "deployments", "pods")
}

// TestHelmWaitsForTheOperator stops the operator. Helm must then report no success, for a new Release or a changed one.
func TestHelmWaitsForTheOperator(t *testing.T) {
	exclusivePool.join(t)
	fresh, running := openHelmShop(t, shopChart), openHelmShop(t, shopChart)
	running.upgrade(t, "v1")
	running.AwaitStable(t)
	running.withoutProcesses(t, running.Operator)
	for name, s := range map[string]*helmShop{"new": fresh, "changed": running} {
		out, err := s.helm.try(t, "upgrade", "--install", "shop", s.chart, "--set", "tag=v2", "--wait", "--timeout", "3s")
		if err == nil || !strings.Contains(out, "not ready") && !strings.Contains(out, "deadline exceeded") {
			t.Errorf("Helm does not wait for a %s Release: %v\n%s", name, err, out)
		}
	}
}

// awaitDeletionWarning deletes the Release as a dry run, until the API server warns with this text.
func (s *shop) awaitDeletionWarning(t *testing.T, want string) {
	t.Helper()
	isOther := func(o *unstructured.Unstructured) bool { return o.GetName() != "deletion-warning.countersign.dev" }
	s.install(t, slices.DeleteFunc(manifests(t, "manager"), isOther)...)
	var heard strings.Builder
	admin := s.people["admin"]
	admin.hear(t, rest.NewWarningWriter(&heard, rest.WarningWriterOptions{}))
	framework.Eventually(t, "the deletion warns", func() error {
		err := admin.resource("releases", s.Namespace).Delete(framework.Context(), shopName, metav1.DeleteOptions{DryRun: dryRun})
		if strings.Contains(heard.String(), want) {
			return nil
		}
		return fmt.Errorf("it says %v (error: %q)", heard.String(), text(err))
	})
}

// TestApplicationEndsWithItsLastService deletes the Release first, as Argo CD and kubectl can.
func TestApplicationEndsWithItsLastService(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.Promote(t, "v1")
	s.awaitDeletionWarning(t, "The active workloads keep running as long as one of these Services exists: shop")
	if err := deleteForGood(t, s.people["admin"].resource("releases", s.Namespace), shopName); err != nil {
		t.Fatal(err)
	}
	s.awaitNothing(t, "releases")
	if left := s.list(t, "deployments"); len(left) != 1 || left[0].GetDeletionTimestamp() != nil || s.selector(t) != "blue" {
		t.Fatalf("the application does not keep serving: %v", left)
	}
	s.deleteService(t)
	s.awaitNothing(t, "deployments", "pods")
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
	sharedPool.join(t)
	chart, _, _ := strings.Cut(ordinaryApp, "---\napiVersion: countersign.dev")
	s := openHelmShop(t, strings.NewReplacer("NAMESPACE", "'{{ .Release.Namespace }}'", "VERSION", "{{ .Values.tag }}").Replace(chart))
	s.helm.run(t, "install", "shop", s.chart, "--set", "tag=v1", "--wait", "--timeout", framework.Timeout.String())
	s.Apply(t, "dev", documents(t, []byte(strings.ReplaceAll(ordinaryApp, "NAMESPACE", s.Namespace)))[2])
	adopted := s.AwaitTested(t)
	s.helm.run(t, "upgrade", "shop", s.chart, "--set", "tag=v2")
	s.Await(t, "the upgrade is the candidate", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate != nil && r.Status.Candidate.Digest != adopted
	})
	digest := s.AwaitTested(t)
	target := s.PromoteCandidate(t, digest).Status.Previous.Digest
	s.helm.run(t, "rollback", "shop")
	s.AwaitActive(t, target)
	s.AwaitStable(t)

	s.helm.run(t, "uninstall", "shop")
	s.awaitNothing(t, "pods")
	s.helm.run(t, "install", "shop", s.chart, "--set", "tag=v1")
	s.Await(t, "the active revision serves again", func(r *v1alpha2.Release) bool {
		return r.Status.Phase == v1alpha2.PhaseStable && meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha2.ConditionAvailable) && r.Status.Active.Digest == target
	})
}

// TestReturnToAPlainDeployment takes the steps of docs/user-guide/onboarding.md.
func TestReturnToAPlainDeployment(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.forAChart(t)
	for _, o := range documents(t, []byte(strings.NewReplacer("NAMESPACE", s.Namespace, "VERSION", "v1").Replace(ordinaryApp))) {
		s.Apply(t, "dev", o)
	}
	digest := s.AwaitTested(t)
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)
	s.askToLeave(t)
	if err := deleteForGood(t, s.people["dev"].resource("releases", s.Namespace), shopName); err != nil {
		t.Fatal(err)
	}
	s.awaitNothing(t, "releases")
	if got := s.awaitRecorded(t, "Promote Deletion")[1]; !slices.Equal(got.By, []string{email("dev")}) || !got.Deletion.Unprotected || got.Deletion.Digest != digest {
		t.Errorf("the AuditRecord names %v, and has %+v", got.By, got.Deletion)
	}
	framework.Eventually(t, "the ReleaseIndex has forgotten the application", func() error {
		if index := s.list(t, "releaseindexes")[0].Object; index["left"] != nil || index["promoted"] != nil {
			return fmt.Errorf("got %v", index)
		}
		return nil
	})
	for _, step := range [][2]string{
		{"deployments", `{"spec":{"paused":false}}`},
		{"services", `{"spec":{"selector":{"countersign.dev/release":null,"countersign.dev/workload":null,
			"countersign.dev/color":null,"countersign.dev/revision":null}}}`},
	} {
		if _, err := s.people["dev"].resource(step[0], s.Namespace).Patch(framework.Context(), shopName, types.StrategicMergePatchType, []byte(step[1]), metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := deleteForGood(t, s.people["dev"].resource("deployments", s.Namespace), "shop-blue"); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(s.readService(t).Spec.Selector); got != "map[app:shop]" {
		t.Errorf("the selector is %s", got)
	}
	framework.Eventually(t, "only the Pods of the Deployment run", func() error {
		pods := s.list(t, "pods")
		if len(pods) != 2 || slices.ContainsFunc(pods, func(p unstructured.Unstructured) bool { return p.GetLabels()[v1alpha2.ColorLabel] != "" }) {
			return fmt.Errorf("got %v Pods", len(pods))
		}
		return nil
	})
}
