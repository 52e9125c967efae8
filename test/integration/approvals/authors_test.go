// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

var teamOfThree = []string{"dev", "dana", "mallory"}

// letDevelopersApprove makes the three developers the only approvers. All three can also deploy.
func letDevelopersApprove(t *testing.T, s *harness.Shop, required int) {
	t.Helper()
	s.SetPolicy(t, fmt.Sprintf("rules: [{name: team, requiredApprovals: %d, users: [%s, %s, %s]}]",
		required, harness.Email("dev"), harness.Email("dana"), harness.Email("mallory")))
	s.Allow(t, s.Namespace, "edit", "group:developers")
	s.Allow(t, s.Namespace, "countersign-release-approver", "group:developers")
	framework.Eventually(t, "the developers have their rights", func() error {
		_, err := s.People["mallory"].Resource("secrets", s.Namespace).List(framework.Context(), metav1.ListOptions{})
		return err
	})
}

// teamApplication is an ordinary application with a Release beside it. Its optional Secret never exists.
const teamApplication = `apiVersion: v1
kind: ConfigMap
metadata: {name: settings}
data: {limit: "%d"}
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {selector: {app: shop}, ports: [{name: http, port: %d, targetPort: http}]}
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
        image: countersign.local/demoapp:%s
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {tcpSocket: {port: http}}
        envFrom: [{configMapRef: {name: settings}}, {secretRef: {name: tracking, optional: true}}]
---
apiVersion: countersign.dev/v1alpha2
kind: Release
metadata: {name: shop}
spec: {workloads: [{name: shop}], services: [{name: shop}], observationSeconds: 1, scaleDownDelaySeconds: %d}
`

// TestTeamOfThree plays six releases, and each changes other objects. Both colleagues of the deploying person approve each of them.
func TestTeamOfThree(t *testing.T) {
	t.Parallel()
	releases := []struct {
		by, tag            string
		limit, port, delay int
	}{
		{"dev", "v1", 1, 80, 60},
		{"dana", "v2", 1, 80, 60},    // the Deployment
		{"mallory", "v2", 2, 80, 60}, // the ConfigMap
		{"dana", "v3", 3, 80, 61},    // both of them, and then the Release
		{"dev", "v3", 3, 81, 61},     // the Service
		{"mallory", "v3", 3, 81, 62}, // the Release
	}
	tools := map[string]func(t *testing.T, s *harness.HelmShop, who, manifests string){
		"Helm": func(t *testing.T, s *harness.HelmShop, who, manifests string) {
			if err := os.WriteFile(filepath.Join(s.Chart, "templates", "shop.yaml"), []byte(manifests), 0o644); err != nil {
				t.Fatal(err)
			}
			s.Helm.Flags = []string{"--namespace", s.Namespace, "--kube-context", who}
			s.Helm.Run(t, "upgrade", "--install", "shop", s.Chart)
		},
		"kustomize": func(t *testing.T, s *harness.HelmShop, who, manifests string) {
			dir := t.TempDir()
			err := errors.Join(os.WriteFile(filepath.Join(dir, "shop.yaml"), []byte(manifests), 0o644),
				os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte("resources: [shop.yaml]"), 0o644))
			framework.Must(t, err)
			s.Kubectl(t, who, "-n", s.Namespace, "apply", "-k", dir)
		},
	}
	for name, deploy := range tools {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenHelmShop(t, "")
			letDevelopersApprove(t, s.Shop, 2)
			for _, r := range releases {
				deploy(t, s, r.by, fmt.Sprintf(teamApplication, r.limit, r.port, r.tag, r.delay))
				digest := s.AwaitAuthors(t, r.by)
				framework.ExpectDenied(t, "the approval of "+r.by, s.TryApprove(t, r.by, digest), "You changed this release")
				for _, colleague := range teamOfThree {
					if colleague != r.by {
						s.Approve(t, colleague, digest)
					}
				}
				s.AwaitActive(t, digest)
				s.AwaitStable(t)
				if authors := s.AwaitRecord(t, digest).Switch.Evidence.Authors; !slices.Equal(authors, []string{harness.Email(r.by)}) {
					t.Errorf("the AuditRecord names the authors %v, want only %s", authors, r.by)
				}
			}
		})
	}
}

// TestNobodyIsStuckWithoutBeingTold lets all three people of a team change one candidate.
func TestNobodyIsStuckWithoutBeingTold(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	plugin := harness.NewPlugin(t, s)
	letDevelopersApprove(t, s, 1)
	s.WriteSettings(t, "dev", "one")
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithSettings))
	s.Approve(t, "dana", s.AwaitAuthors(t, "dev"))
	s.AwaitStable(t)

	s.WriteSettings(t, "dana", "two")
	s.WriteSettings(t, "mallory", "three")
	s.AwaitAuthors(t, "dana", "mallory")
	s.Apply(t, "dana", s.ManifestInGit(t, "v3", harness.WithSettings))
	s.AwaitAuthors(t, "dana", "mallory")
	for _, command := range []string{"status -o wide", "status"} {
		plugin.Says(t, "dev", true, append(harness.Words(command), harness.ShopName), "Cannot approve", harness.Email("dana"), harness.Email("mallory"), "made a change in ConfigMap settings")
	}

	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.WithSettings))
	s.AwaitAuthors(t, "dev", "dana", "mallory")
	told := framework.Describe(s.Release(t))
	for _, part := range []string{v1alpha2.ReasonUnsatisfiable, "apply the active revision again", harness.Email("dev") + " (made a change in Release shop)"} {
		if !strings.Contains(told, part) {
			t.Errorf("the Release does not say %q: %s", part, told)
		}
	}

	t.Log("the way out works")
	s.WriteSettings(t, "dev", "one")
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithSettings))
	s.AwaitStable(t)
	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.WithSettings))
	s.AwaitAuthors(t, "dev")
}

// mallory writes one line of a file, and takes it back. dana's next upgrade has that line again, as Helm's stored values would.
func TestAWithdrawnLineReturnsWithItsAuthor(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	letDevelopersApprove(t, s, 1)
	file := func(limit, days int) string { return fmt.Sprintf(`"limit: %d\ndays: %d\n"`, limit, days) }
	s.WriteSettings(t, "dev", file(1, 1))
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.WithSettings))
	s.Approve(t, "dana", s.AwaitAuthors(t, "dev"))
	s.AwaitStable(t)

	s.WriteSettings(t, "mallory", file(9, 1))
	s.Await(t, "there is a candidate", func(r *v1alpha2.Release) bool { return r.Status.Candidate != nil })
	s.WriteSettings(t, "mallory", file(1, 1))
	s.Await(t, "there is no candidate", func(r *v1alpha2.Release) bool { return r.Status.Candidate == nil })

	s.WriteSettings(t, "dana", file(2, 2))
	s.AwaitAuthors(t, "dana")
	s.WriteSettings(t, "dana", file(9, 2))
	digest := s.AwaitAuthors(t, "dana", "mallory")
	t.Run("sec/900", func(t *testing.T) {
		framework.ExpectDenied(t, "the approval of her own line", s.TryApprove(t, "mallory", digest), "a withdrawn version")
	})
}

func TestWhoeverCreatesAnObjectAgainIsItsAuthor(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.PromotedChart(t)
	for _, o := range []*unstructured.Unstructured{s.Settings(t, "settings-red", "blue"), s.Web(t, "v2", "settings-red")} {
		s.Delete(t, o)
		s.Apply(t, "dana", o)
	}
	s.Await(t, "the candidate is v2", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate != nil && r.Status.Candidate.Version == "v2"
	})
	s.AwaitAuthors(t, "dana")
}

// TestAuthorsReturnWithTheirChange rolls back the version of dana. Another version is promoted before her change returns.
func TestAuthorsReturnWithTheirChange(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	letDevelopersApprove(t, s, 1)
	ship := func(by, approver string, manifest *unstructured.Unstructured, authors ...string) string {
		t.Helper()
		s.Apply(t, by, manifest)
		digest := s.AwaitAuthors(t, authors...)
		s.Approve(t, approver, digest)
		s.AwaitActive(t, digest)
		s.AwaitStable(t)
		return digest
	}
	first := ship("dev", "dana", s.ManifestInGit(t, "v1"), "dev")
	ship("dana", "dev", s.ManifestInGit(t, "v2"), "dana")
	s.Apply(t, "dev", s.ManifestInGit(t, "v1")) // this is a rollback
	s.AwaitActive(t, first)
	s.AwaitStable(t)
	ship("dev", "dana", s.ManifestInGit(t, "v3"), "dev")

	s.Apply(t, "dev", s.ManifestInGit(t, "v2", harness.Set("spec.minReadySeconds", int64(1))))
	digest := s.AwaitAuthors(t, "dev", "dana")
	t.Run("sec/827", func(t *testing.T) {
		framework.ExpectDenied(t, "the approval of her own change", s.TryApprove(t, "dana", digest), "revision 2, which was rolled back")
	})
}

// TestPortsHaveAuthors lets an approver choose a target port before any Release lists the Service.
func TestPortsHaveAuthors(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	letDevelopersApprove(t, s, 1)
	service := func(name string, port int64) *unstructured.Unstructured {
		o := s.ServiceWith(t, "shop", harness.First("spec.ports", "port", port))
		o.SetName(name)
		return o
	}
	s.DeleteService(t)
	s.Apply(t, "dev", service(harness.ShopName, 80))
	s.Apply(t, "dana", service(harness.ShopName, 9090))
	s.Apply(t, "dev", s.ManifestInGit(t, "v1"))
	digest := s.AwaitAuthors(t, "dev", "dana")
	t.Run("sec/826", func(t *testing.T) {
		framework.ExpectDenied(t, "the approval of her own port", s.TryApprove(t, "dana", digest), "Your change is in Service shop")
	})
	s.Approve(t, "mallory", digest)
	s.AwaitStable(t)

	t.Log("a Service that joins the active revision has its authors too")
	s.Apply(t, "mallory", service("public", 80))
	s.Apply(t, "dev", s.ManifestInGit(t, "v1", harness.ListsServices(harness.ShopName, "public")))
	s.AwaitAuthors(t, "dev", "mallory")
}

// TestRestoreKeepsTheAuthors backs up a candidate whose ConfigMap dana has changed.
func TestRestoreKeepsTheAuthors(t *testing.T) {
	harness.SharedPool.Join(t)
	before := harness.OpenShop(t)
	letDevelopersApprove(t, before, 1)
	before.WriteSettings(t, "dev", "one")
	before.Apply(t, "dev", before.ManifestInGit(t, "v1", harness.WithSettings))
	before.Approve(t, "dana", before.AwaitAuthors(t, "dev"))
	before.AwaitStable(t)
	before.WriteSettings(t, "dana", "two")
	before.AwaitAuthors(t, "dana")

	s := harness.EmptyShop(t)
	s.Restore(t, before.BackUp(t), false)
	s.Confirm(t, "admin")
	s.AwaitAuthors(t, "dana")

	t.Log("a program that no policy trusts cannot name an author")
	forged, err := before.Admin.Resource("configmaps", before.Namespace).Get(framework.Context(), "settings", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	s.Remove(t, "argo", "configmaps", "settings")
	forged.Object["metadata"] = harness.FieldsOf{"name": "settings", "annotations": forged.Object["metadata"].(map[string]any)["annotations"]}
	forged.SetLabels(map[string]string{v1alpha2.RestoredLabel: "r"})
	if _, err := s.People["argo"].Resource("configmaps", s.Namespace).Create(framework.Context(), forged, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	s.Await(t, "the program is an author", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate != nil && slices.Contains(r.Status.Candidate.Authors, s.People["argo"].Name)
	})
}
