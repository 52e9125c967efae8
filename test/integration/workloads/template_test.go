// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// chartTemplate has the empty keys that Helm charts leave, and a quantity that is a decimal number.
const chartTemplate = `
apiVersion: v1
kind: PodTemplate
template:
  metadata:
    creationTimestamp: null
    annotations:
    labels: {app: shop}
  spec:
    containers:
    - name: app
      image: countersign.local/demoapp:v1
      env: [{name: EMPTY, value: null}, {name: TWICE, value: a}, {name: TWICE, value: b}]
      ports: [{name: http, containerPort: 8080}]
      readinessProbe: {tcpSocket: {port: http}}
      resources: {limits: {cpu: 0.5}, requests: null}
      volumeMounts:
    volumes:
`

func TestReleaseAcceptsTheTemplateOfADeployment(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	template := harness.Object(t, chartTemplate).Object["template"]
	plain := harness.Object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: plain, namespace: "+s.Namespace+"}\nspec: {selector: {matchLabels: {app: shop}}}")
	harness.Set("spec.template", template)(plain)
	want, err := s.Admin.Of(plain).Create(framework.Context(), plain, metav1.CreateOptions{DryRun: harness.DryRun})
	if err != nil {
		t.Fatal(err)
	}
	// An earlier revision has values in the keys that the chart leaves empty.
	s.Apply(t, "dev", s.ManifestInGit(t, "v0", harness.Set("spec.template.metadata.annotations.a", "b"),
		harness.Set("spec.template.spec.volumes", []any{harness.FieldsOf{"name": "scratch", "emptyDir": harness.FieldsOf{}}})))
	o := s.ManifestInGit(t, "v1")
	harness.Set("spec.template", template)(o)
	s.Apply(t, "dev", o)
	digest, generation := s.AwaitTested(t), s.Release(t).Generation
	s.Apply(t, "dev", o)
	if again := s.Release(t).Generation; again != generation {
		t.Errorf("the same manifest changed the generation from %d to %d", generation, again)
	}
	color := s.PromoteCandidate(t, digest).Status.Active.Color
	got, err := s.Admin.Of(plain).Get(framework.Context(), harness.ShopName+"-"+string(color), metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"metadata.annotations.a", "spec.volumes", "spec.containers"} {
		a, _, _ := unstructured.NestedFieldNoCopy(want.Object, harness.Fields("spec.template."+path)...)
		b, _, _ := unstructured.NestedFieldNoCopy(got.Object, harness.Fields("spec.template."+path)...)
		if list, is := b.([]any); is && path == "spec.containers" {
			list[0].(harness.FieldsOf)["image"] = "countersign.local/demoapp:v1" // without the digest
		}
		if !reflect.DeepEqual(a, b) {
			t.Errorf("%s is %v, but %v in a plain Deployment", path, b, a)
		}
	}
}

func TestMistakesInATemplateAreRefused(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	for says, change := range map[string]func(*unstructured.Unstructured){
		`unknown field "spec.containers[0].imag"`: harness.First("spec.template.spec.containers", "imag", "app:2"),
		`unknown field "spec.HostPID"`:            harness.Set("spec.template.spec.HostPID", true),
		`spec.volumes is "none"; write a list`:    harness.Set("spec.template.spec.volumes", "none"),
	} {
		o := s.ManifestInGit(t, "v1")
		change(o)
		framework.ExpectDenied(t, "server-side apply", s.TryApply(t, "dev", o), "spec.template is not a valid Pod template", says)
		_, err := s.People["dev"].Of(o).Create(framework.Context(), o, metav1.CreateOptions{FieldValidation: metav1.FieldValidationIgnore})
		framework.ExpectDenied(t, "create without validation", err, says)
	}
	// Only the API server sees a duplicate field. kubectl asks it to refuse one.
	twice := strings.Replace(harness.ReleaseText(harness.ShopName), "{name: app,", "{name: app, image: other,", 1)
	_, err := s.People["dev"].Resource("releases", s.Namespace).Patch(framework.Context(), harness.ShopName, types.ApplyPatchType, []byte(twice),
		metav1.PatchOptions{FieldManager: "kubectl", FieldValidation: metav1.FieldValidationStrict})
	framework.ExpectDenied(t, "a duplicate field", err, `"image" already set`)
}

// TestStoredBadTemplateStallsOnlyItsRelease stores a template that the operator cannot decode, while the webhook is missing.
func TestStoredBadTemplateStallsOnlyItsRelease(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	old := s.Promote(t, "v1").Status.Active
	s.AwaitStable(t)
	observed := harness.Set("spec.observationSeconds", int64(300))
	active := s.Promote(t, "v2", harness.WithEdits(observed)).Status.Active
	t.Run("store it", func(t *testing.T) {
		s.WithoutWebhook(t)
		o := s.ManifestInGit(t, "v3", observed, harness.Set("spec.template.spec.volumes", "none"))
		harness.Stamp(harness.Email("dev"))(o)
		s.Apply(t, "dev", o)
	})
	s.Await(t, "the Release stalls and names the field", func(r *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionStalled)
		return c != nil && c.Reason == v1alpha2.ReasonInvalidSpec && strings.Contains(c.Message, "spec.volumes")
	})
	s.Annotate(t, "dev", v1alpha2.RollbackAnnotation, active.RollbackRequest())
	s.AwaitActive(t, old.Digest)
	other := harness.OpenShop(t)
	other.Apply(t, "dev", other.ManifestInGit(t, "v1"))
	other.AwaitTested(t)
}

// kubectl apply stores each object in an annotation, which can have at most 256 KiB.
func TestDefinitionsWorkWithPlainKubectl(t *testing.T) {
	plane := harness.PolicyPool.Join(t)
	for _, c := range []struct{ command, says string }{
		{"apply --dry-run=server -k config/crd", "releases.countersign.dev configured"},
		{"explain release.spec.template", "deployment.spec.template"},
		{"explain release.status.candidate", "the newest revision"},
	} {
		framework.Eventually(t, "kubectl "+c.command, func() error { // the API server publishes a schema after a delay
			args := append(strings.Fields(c.command), "--cache-dir", t.TempDir())
			out, err := plane.Server.TryKubectl(t, framework.Admin, args...)
			if err != nil || !strings.Contains(out, c.says) {
				return errors.New(harness.Text(err) + ": " + out)
			}
			return nil
		})
	}
}
