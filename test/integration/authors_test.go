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

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

var teamOfThree = []string{"dev", "dana", "mallory"}

// setPolicy replaces the policy of the namespace. spec has its fields without the namespaces, as YAML in flow style.
func (s *shop) setPolicy(t *testing.T, spec string) {
	t.Helper()
	encoded, err := yaml.YAMLToJSONStrict(fmt.Appendf(nil, "{namespaces: [%s], %s}", s.Namespace, spec))
	framework.Must(t, err)
	s.repolicy(t, fmt.Sprintf(`[{"op":"replace","path":"/spec","value":%s}]`, encoded))
}

// letDevelopersApprove makes the three developers the only approvers. All three can also deploy.
func (s *shop) letDevelopersApprove(t *testing.T, required int) {
	t.Helper()
	s.setPolicy(t, fmt.Sprintf("rules: [{name: team, requiredApprovals: %d, users: [%s, %s, %s]}]",
		required, email("dev"), email("dana"), email("mallory")))
	s.allow(t, s.Namespace, "edit", "group:developers")
	s.allow(t, s.Namespace, "countersign-release-approver", "group:developers")
	framework.Eventually(t, "the developers have their rights", func() error {
		_, err := s.people["mallory"].resource("secrets", s.Namespace).List(framework.Context(), metav1.ListOptions{})
		return err
	})
}

// awaitAuthors waits for a tested candidate with exactly these authors, and returns its digest.
func (s *shop) awaitAuthors(t *testing.T, names ...string) string {
	t.Helper()
	var want []string
	for _, name := range names {
		want = append(want, email(name))
	}
	slices.Sort(want)
	return s.Await(t, fmt.Sprint("the authors are ", want), func(r *v1alpha2.Release) bool {
		c := r.Status.Candidate
		isTested := c != nil && c.TestTime != nil && c.ObservedGeneration == r.Generation && r.Status.Phase == v1alpha2.PhaseAwaitingApproval
		return isTested && slices.Equal(c.Authors, want) && len(c.UnknownAuthors) == 0
	}).Status.Candidate.Digest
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
	tools := map[string]func(t *testing.T, s *helmShop, who, manifests string){
		"Helm": func(t *testing.T, s *helmShop, who, manifests string) {
			if err := os.WriteFile(filepath.Join(s.chart, "templates", "shop.yaml"), []byte(manifests), 0o644); err != nil {
				t.Fatal(err)
			}
			s.helm.flags = []string{"--namespace", s.Namespace, "--kube-context", who}
			s.helm.run(t, "upgrade", "--install", "shop", s.chart)
		},
		"kustomize": func(t *testing.T, s *helmShop, who, manifests string) {
			dir := t.TempDir()
			err := errors.Join(os.WriteFile(filepath.Join(dir, "shop.yaml"), []byte(manifests), 0o644),
				os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte("resources: [shop.yaml]"), 0o644))
			framework.Must(t, err)
			s.Kubectl(t, who, "-n", s.Namespace, "apply", "-k", dir)
		},
	}
	for name, deploy := range tools {
		t.Run(name, func(t *testing.T) {
			sharedPool.join(t)
			s := openHelmShop(t, "")
			s.letDevelopersApprove(t, 2)
			for _, r := range releases {
				deploy(t, s, r.by, fmt.Sprintf(teamApplication, r.limit, r.port, r.tag, r.delay))
				digest := s.awaitAuthors(t, r.by)
				framework.ExpectDenied(t, "the approval of "+r.by, s.TryApprove(t, r.by, digest), "You changed this release")
				for _, colleague := range teamOfThree {
					if colleague != r.by {
						s.Approve(t, colleague, digest)
					}
				}
				s.AwaitActive(t, digest)
				s.AwaitStable(t)
				if authors := s.awaitRecord(t, digest).Switch.Evidence.Authors; !slices.Equal(authors, []string{email(r.by)}) {
					t.Errorf("the AuditRecord names the authors %v, want only %s", authors, r.by)
				}
			}
		})
	}
}

// withSettings makes the Pods of a Release use ConfigMap settings.
func withSettings(o *unstructured.Unstructured) {
	set("spec.template.spec.volumes", []any{fieldsOf{"name": "settings", "configMap": fieldsOf{"name": "settings"}}})(o)
}

func (s *shop) writeSettings(t *testing.T, who, value string) {
	t.Helper()
	s.Apply(t, who, object(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings, namespace: "+s.Namespace+"}\ndata: {value: "+value+"}"))
}

// TestNobodyIsStuckWithoutBeingTold lets all three people of a team change one candidate.
func TestNobodyIsStuckWithoutBeingTold(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	plugin := newPlugin(t, s)
	s.letDevelopersApprove(t, 1)
	s.writeSettings(t, "dev", "one")
	s.Apply(t, "dev", s.manifest(t, "v1", withSettings))
	s.Approve(t, "dana", s.awaitAuthors(t, "dev"))
	s.AwaitStable(t)

	s.writeSettings(t, "dana", "two")
	s.writeSettings(t, "mallory", "three")
	s.awaitAuthors(t, "dana", "mallory")
	s.Apply(t, "dana", s.manifest(t, "v3", withSettings))
	s.awaitAuthors(t, "dana", "mallory")
	for _, command := range []string{"status -o wide", "status"} {
		plugin.says(t, "dev", true, append(words(command), shopName), "Cannot approve", email("dana"), email("mallory"), "made a change in ConfigMap settings")
	}

	s.Apply(t, "dev", s.manifest(t, "v2", withSettings))
	s.awaitAuthors(t, "dev", "dana", "mallory")
	told := framework.Describe(s.Release(t))
	for _, part := range []string{v1alpha2.ReasonUnsatisfiable, "apply the active revision again", email("dev") + " (made a change in Release shop)"} {
		if !strings.Contains(told, part) {
			t.Errorf("the Release does not say %q: %s", part, told)
		}
	}

	t.Log("the way out works")
	s.writeSettings(t, "dev", "one")
	s.Apply(t, "dev", s.manifest(t, "v1", withSettings))
	s.AwaitStable(t)
	s.Apply(t, "dev", s.manifest(t, "v2", withSettings))
	s.awaitAuthors(t, "dev")
}

// mallory writes one line of a file, and takes it back. dana's next upgrade has that line again, as Helm's stored values would.
func TestAWithdrawnLineReturnsWithItsAuthor(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.letDevelopersApprove(t, 1)
	file := func(limit, days int) string { return fmt.Sprintf(`"limit: %d\ndays: %d\n"`, limit, days) }
	s.writeSettings(t, "dev", file(1, 1))
	s.Apply(t, "dev", s.manifest(t, "v1", withSettings))
	s.Approve(t, "dana", s.awaitAuthors(t, "dev"))
	s.AwaitStable(t)

	s.writeSettings(t, "mallory", file(9, 1))
	s.Await(t, "there is a candidate", func(r *v1alpha2.Release) bool { return r.Status.Candidate != nil })
	s.writeSettings(t, "mallory", file(1, 1))
	s.Await(t, "there is no candidate", func(r *v1alpha2.Release) bool { return r.Status.Candidate == nil })

	s.writeSettings(t, "dana", file(2, 2))
	s.awaitAuthors(t, "dana")
	s.writeSettings(t, "dana", file(9, 2))
	digest := s.awaitAuthors(t, "dana", "mallory")
	t.Run("sec/900", func(t *testing.T) {
		framework.ExpectDenied(t, "the approval of her own line", s.TryApprove(t, "mallory", digest), "a withdrawn version")
	})
}

func TestWhoeverCreatesAnObjectAgainIsItsAuthor(t *testing.T) {
	sharedPool.join(t)
	s := promotedChart(t)
	for _, o := range []*unstructured.Unstructured{s.settings(t, "settings-red", "blue"), s.web(t, "v2", "settings-red")} {
		s.delete(t, o)
		s.Apply(t, "dana", o)
	}
	s.Await(t, "the candidate is v2", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate != nil && r.Status.Candidate.Version == "v2"
	})
	s.awaitAuthors(t, "dana")
}

// TestAuthorsReturnWithTheirChange rolls back the version of dana. Another version is promoted before her change returns.
func TestAuthorsReturnWithTheirChange(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.letDevelopersApprove(t, 1)
	ship := func(by, approver string, manifest *unstructured.Unstructured, authors ...string) string {
		t.Helper()
		s.Apply(t, by, manifest)
		digest := s.awaitAuthors(t, authors...)
		s.Approve(t, approver, digest)
		s.AwaitActive(t, digest)
		s.AwaitStable(t)
		return digest
	}
	first := ship("dev", "dana", s.manifest(t, "v1"), "dev")
	ship("dana", "dev", s.manifest(t, "v2"), "dana")
	s.Apply(t, "dev", s.manifest(t, "v1")) // this is a rollback
	s.AwaitActive(t, first)
	s.AwaitStable(t)
	ship("dev", "dana", s.manifest(t, "v3"), "dev")

	s.Apply(t, "dev", s.manifest(t, "v2", set("spec.minReadySeconds", int64(1))))
	digest := s.awaitAuthors(t, "dev", "dana")
	t.Run("sec/827", func(t *testing.T) {
		framework.ExpectDenied(t, "the approval of her own change", s.TryApprove(t, "dana", digest), "revision 2, which was rolled back")
	})
}

// TestPortsHaveAuthors lets an approver choose a target port before any Release lists the Service.
func TestPortsHaveAuthors(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.letDevelopersApprove(t, 1)
	service := func(name string, port int64) *unstructured.Unstructured {
		o := s.serviceWith(t, "shop", first("spec.ports", "port", port))
		o.SetName(name)
		return o
	}
	s.deleteService(t)
	s.Apply(t, "dev", service(shopName, 80))
	s.Apply(t, "dana", service(shopName, 9090))
	s.Apply(t, "dev", s.manifest(t, "v1"))
	digest := s.awaitAuthors(t, "dev", "dana")
	t.Run("sec/826", func(t *testing.T) {
		framework.ExpectDenied(t, "the approval of her own port", s.TryApprove(t, "dana", digest), "Your change is in Service shop")
	})
	s.Approve(t, "mallory", digest)
	s.AwaitStable(t)

	t.Log("a Service that joins the active revision has its authors too")
	s.Apply(t, "mallory", service("public", 80))
	s.Apply(t, "dev", s.manifest(t, "v1", listsServices(shopName, "public")))
	s.awaitAuthors(t, "dev", "mallory")
}

func listsServices(names ...string) func(*unstructured.Unstructured) {
	var services []any
	for _, name := range names {
		services = append(services, fieldsOf{"name": name})
	}
	return set("spec.services", services)
}

// TestRestoreKeepsTheAuthors backs up a candidate whose ConfigMap dana has changed.
func TestRestoreKeepsTheAuthors(t *testing.T) {
	sharedPool.join(t)
	before := openShop(t)
	before.letDevelopersApprove(t, 1)
	before.writeSettings(t, "dev", "one")
	before.Apply(t, "dev", before.manifest(t, "v1", withSettings))
	before.Approve(t, "dana", before.awaitAuthors(t, "dev"))
	before.AwaitStable(t)
	before.writeSettings(t, "dana", "two")
	before.awaitAuthors(t, "dana")

	s := emptyShop(t)
	s.restore(t, before.backUp(t), false)
	s.confirm(t, "admin")
	s.awaitAuthors(t, "dana")

	t.Log("a program that no policy trusts cannot name an author")
	forged, err := before.admin.resource("configmaps", before.Namespace).Get(framework.Context(), "settings", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	s.remove(t, "argo", "configmaps", "settings")
	forged.Object["metadata"] = fieldsOf{"name": "settings", "annotations": forged.Object["metadata"].(map[string]any)["annotations"]}
	forged.SetLabels(map[string]string{v1alpha2.RestoredLabel: "r"})
	if _, err := s.people["argo"].resource("configmaps", s.Namespace).Create(framework.Context(), forged, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	s.Await(t, "the program is an author", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate != nil && slices.Contains(r.Status.Candidate.Authors, s.people["argo"].name)
	})
}
