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

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/framework"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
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
apiVersion: countersign.dev/v1alpha1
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
	s.allow(t, s.namespace, "release-owner", email("dev"))
	return s
}

// openDevelopersChart is like openHelmShop, but the developer may not delete Releases.
func openDevelopersChart(t *testing.T, template string) *helmShop {
	t.Helper()
	s := &helmShop{shop: openShop(t), chart: t.TempDir()}
	s.forAChart(t)
	s.helm = &helm{world: s.world, home: t.TempDir(), flags: []string{"--namespace", s.namespace, "--kube-context", "dev"}}
	root, err := framework.Root()
	if err != nil {
		t.Fatal(err)
	}
	s.helm.program, err = framework.BuildHelm(t.Context(), root, s.helm.home)
	if err := errors.Join(err, os.Mkdir(filepath.Join(s.chart, "templates"), 0o755),
		os.WriteFile(filepath.Join(s.chart, "Chart.yaml"), []byte("{apiVersion: v2, name: shop, version: 1.0.0}"), 0o644),
		os.WriteFile(filepath.Join(s.chart, "templates", "shop.yaml"), []byte(template), 0o644)); err != nil {
		t.Fatal(err)
	}
	return s
}

// forAChart lets the developer create the Service, and waits until the webhook records the authors of Deployments.
func (s *shop) forAChart(t *testing.T) {
	t.Helper()
	s.deleteService(t)
	s.allow(t, s.namespace, "edit", email("dev"))
	eventually(t, "the namespace has its ReleaseIndex", func() string {
		_, err := s.admin.resource("releaseindexes", s.namespace).Get(within(t), v1alpha1.IndexName, metav1.GetOptions{})
		return text(err)
	})
}

// upgrade installs or upgrades the chart, and gets the revision approved.
func (s *helmShop) upgrade(t *testing.T, tag string) *v1alpha1.ActiveStatus {
	t.Helper()
	s.helm.run(t, "upgrade", "--install", "shop", s.chart, "--set", "tag="+tag)
	digest := s.awaitTested(t)
	s.mustVote(t, "alice", digest)
	s.mustVote(t, "bob", digest)
	return s.awaitActive(t, digest).Status.Active
}

// awaitNothing waits until the namespace has none of these resources.
func (s *shop) awaitNothing(t *testing.T, resources ...string) {
	t.Helper()
	eventually(t, "nothing is left", func() string {
		for _, resource := range resources {
			if left := s.list(t, resource); len(left) > 0 {
				return resource + "/" + left[0].GetName()
			}
		}
		return ""
	})
}

func TestHelmRollsBackAndUninstalls(t *testing.T) {
	together(t)
	s := openHelmShop(t, shopChart)
	first := s.upgrade(t, "v1")
	second := s.upgrade(t, "v2")

	s.helm.run(t, "rollback", "shop", "--wait", "--timeout", patience.String())
	st := s.release(t).Status
	if st.Active.Digest != first.Digest || !slices.Equal(st.Active.Images, first.Images) || s.selector(t) != string(first.Color) {
		t.Fatalf("helm rollback has ended, but %+v is active", st.Active)
	}
	if h := st.History[0]; h.Request != v1alpha1.ByApply || !strings.Contains(h.Message, email("dev")) {
		t.Errorf("the history has %+v", h)
	}

	s.helm.run(t, "rollback", "shop") // to the revision that was rolled back
	if digest := s.awaitTested(t); digest == second.Digest || s.release(t).Status.Active.Digest != first.Digest {
		t.Errorf("another rollback undoes the first one: %s", standing(s.release(t)))
	}

	s.helm.run(t, "uninstall", "shop", "--wait", "--timeout", patience.String())
	s.awaitNothing(t, "releases", "services", "deployments", "pods")
}

// TestHelmWaitsForTheOperator stops the operator. Helm must then report no success, for a new Release or a changed one.
func TestHelmWaitsForTheOperator(t *testing.T) {
	fresh, running := openHelmShop(t, shopChart), openHelmShop(t, shopChart)
	running.upgrade(t, "v1")
	running.awaitStable(t)
	operator := running.operator.controller
	operator.stop()
	t.Cleanup(func() {
		operator.start(t)
		operator.awaitReady(t)
	})
	for name, s := range map[string]*helmShop{"new": fresh, "changed": running} {
		out, err := s.helm.try(t, "upgrade", "--install", "shop", s.chart, "--set", "tag=v2", "--wait", "--timeout", "3s")
		if err == nil || !strings.Contains(out, "not ready") && !strings.Contains(out, "deadline exceeded") {
			t.Errorf("Helm does not wait for a %s Release: %v\n%s", name, err, out)
		}
	}
}

// awaitDeletionWarning deletes the Release as a dry run, until the API server warns with this text.
func (s *shop) awaitDeletionWarning(t *testing.T, text string) {
	t.Helper()
	isOther := func(o *unstructured.Unstructured) bool { return o.GetName() != "deletion-warning.countersign.dev" }
	s.install(t, slices.DeleteFunc(manifests(t, "manager"), isOther))
	var heard strings.Builder
	admin := s.people["admin"]
	admin.hear(t, rest.NewWarningWriter(&heard, rest.WarningWriterOptions{}))
	eventually(t, "the deletion warns", func() string {
		err := admin.resource("releases", s.namespace).Delete(within(t), shopName, metav1.DeleteOptions{DryRun: dryRun})
		if strings.Contains(heard.String(), text) {
			return ""
		}
		return fmt.Sprint("it says ", heard.String(), err)
	})
}

// TestApplicationEndsWithItsLastService deletes the Release first, as Argo CD and kubectl can.
func TestApplicationEndsWithItsLastService(t *testing.T) {
	together(t)
	s := openShop(t)
	s.promote(t, "v1")
	s.awaitDeletionWarning(t, "Deployment shop-blue keeps running as long as one of these Services exists: shop")
	if err := deleteForGood(t, s.people["admin"].resource("releases", s.namespace), shopName); err != nil {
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
apiVersion: countersign.dev/v1alpha1
kind: Release
metadata: {namespace: NAMESPACE, name: shop}
spec:
  workloadRef: {name: shop}
  services: [{name: shop}]
  observationSeconds: 1
`

// TestHelmWithAReleaseBesideTheChart upgrades before the first promotion, so that the rollback goes to the old Pods' template.
func TestHelmWithAReleaseBesideTheChart(t *testing.T) {
	together(t)
	chart, _, _ := strings.Cut(ordinaryApp, "---\napiVersion: countersign.dev")
	s := openHelmShop(t, strings.NewReplacer("NAMESPACE", "'{{ .Release.Namespace }}'", "VERSION", "{{ .Values.tag }}").Replace(chart))
	s.helm.run(t, "install", "shop", s.chart, "--set", "tag=v1", "--wait", "--timeout", patience.String())
	s.mustApply(t, "dev", documents(t, []byte(strings.ReplaceAll(ordinaryApp, "NAMESPACE", s.namespace)))[2])
	adopted := s.awaitTested(t)
	s.helm.run(t, "upgrade", "shop", s.chart, "--set", "tag=v2")
	s.await(t, "the upgrade is the candidate", func(r *v1alpha1.Release) bool { return r.Status.Candidate.Digest != adopted })
	digest := s.awaitTested(t)
	s.mustVote(t, "alice", digest)
	s.mustVote(t, "bob", digest)
	target := s.awaitActive(t, digest).Status.Previous.Digest
	s.helm.run(t, "rollback", "shop")
	s.awaitActive(t, target)
	s.awaitStable(t)

	s.helm.run(t, "uninstall", "shop")
	s.awaitNothing(t, "pods")
	s.helm.run(t, "install", "shop", s.chart, "--set", "tag=v1")
	s.await(t, "the active revision serves again", func(r *v1alpha1.Release) bool {
		return r.Status.Phase == v1alpha1.PhaseStable && meta.IsStatusConditionTrue(r.Status.Conditions, v1alpha1.ConditionAvailable) && r.Status.Active.Digest == target
	})
}

// TestReturnToAPlainDeployment takes the steps of docs/adoption.md.
func TestReturnToAPlainDeployment(t *testing.T) {
	together(t)
	s := openShop(t)
	s.forAChart(t)
	for _, o := range documents(t, []byte(strings.NewReplacer("NAMESPACE", s.namespace, "VERSION", "v1").Replace(ordinaryApp))) {
		s.mustApply(t, "dev", o)
	}
	digest := s.awaitTested(t)
	s.mustVote(t, "alice", digest)
	s.mustVote(t, "bob", digest)
	s.awaitActive(t, digest)
	s.awaitStable(t)
	s.askToLeave(t)
	if err := deleteForGood(t, s.people["dev"].resource("releases", s.namespace), shopName); err != nil {
		t.Fatal(err)
	}
	s.awaitNothing(t, "releases")
	if got := s.awaitRecorded(t, "Promote Deletion")[1]; !slices.Equal(got.By, []string{email("dev")}) || !got.Deletion.Unprotected || got.Deletion.Digest != digest {
		t.Errorf("the AuditRecord names %v, and has %+v", got.By, got.Deletion)
	}
	eventually(t, "the ReleaseIndex has forgotten the application", func() string {
		if index := s.list(t, "releaseindexes")[0].Object; index["left"] != nil || index["promoted"] != nil {
			return fmt.Sprint(index)
		}
		return ""
	})
	for _, step := range [][2]string{
		{"deployments", `{"spec":{"paused":false}}`},
		{"services", `{"spec":{"selector":{"countersign.dev/release":null,"countersign.dev/color":null}}}`},
	} {
		if _, err := s.people["dev"].resource(step[0], s.namespace).Patch(within(t), shopName, types.StrategicMergePatchType, []byte(step[1]), metav1.PatchOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := deleteForGood(t, s.people["dev"].resource("deployments", s.namespace), "shop-blue"); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(s.readService(t).Spec.Selector); got != "map[app:shop]" {
		t.Errorf("the selector is %s", got)
	}
	eventually(t, "only the Pods of the Deployment run", func() string {
		pods := s.list(t, "pods")
		if len(pods) != 2 || slices.ContainsFunc(pods, func(p unstructured.Unstructured) bool { return p.GetLabels()[v1alpha1.ColorLabel] != "" }) {
			return fmt.Sprint(len(pods), " Pods")
		}
		return ""
	})
}
