// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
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
	together(t)
	s := openShop(t)
	template := object(t, chartTemplate).Object["template"]
	plain := object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: plain, namespace: "+s.namespace+"}\nspec: {selector: {matchLabels: {app: shop}}}")
	set("spec.template", template)(plain)
	want, err := s.admin.of(plain).Create(within(t), plain, metav1.CreateOptions{DryRun: dryRun})
	if err != nil {
		t.Fatal(err)
	}
	// An earlier revision has values in the keys that the chart leaves empty.
	s.mustApply(t, "dev", s.manifest(t, "v0", set("spec.template.metadata.annotations.a", "b"),
		set("spec.template.spec.volumes", []any{fieldsOf{"name": "scratch", "emptyDir": fieldsOf{}}})))
	o := s.manifest(t, "v1")
	set("spec.template", template)(o)
	s.mustApply(t, "dev", o)
	digest, generation := s.awaitTested(t), s.release(t).Generation
	s.mustApply(t, "dev", o)
	if again := s.release(t).Generation; again != generation {
		t.Errorf("the same manifest changed the generation from %d to %d", generation, again)
	}
	s.mustVote(t, "alice", digest)
	s.mustVote(t, "bob", digest)
	color := s.awaitActive(t, digest).Status.Active.Color
	got, err := s.admin.of(plain).Get(within(t), shopName+"-"+string(color), metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"metadata.annotations.a", "spec.volumes", "spec.containers"} {
		a, _, _ := unstructured.NestedFieldNoCopy(want.Object, fields("spec.template."+path)...)
		b, _, _ := unstructured.NestedFieldNoCopy(got.Object, fields("spec.template."+path)...)
		if list, is := b.([]any); is && path == "spec.containers" {
			list[0].(fieldsOf)["image"] = "countersign.local/demoapp:v1" // without the digest
		}
		if !reflect.DeepEqual(a, b) {
			t.Errorf("%s is %v, but %v in a plain Deployment", path, b, a)
		}
	}
}

func TestMistakesInATemplateAreRefused(t *testing.T) {
	together(t)
	s := openShop(t)
	for says, change := range map[string]func(*unstructured.Unstructured){
		`unknown field "spec.containers[0].imag"`: first("spec.template.spec.containers", "imag", "app:2"),
		`unknown field "spec.HostPID"`:            set("spec.template.spec.HostPID", true),
		"spec.volumes of type":                    set("spec.template.spec.volumes", "none"),
	} {
		o := s.manifest(t, "v1")
		change(o)
		refused(t, "server-side apply", s.apply(t, "dev", o), "spec.template is not a valid Pod template", says)
		_, err := s.people["dev"].of(o).Create(within(t), o, metav1.CreateOptions{FieldValidation: metav1.FieldValidationIgnore})
		refused(t, "create without validation", err, says)
	}
	// Only the API server sees a duplicate field. kubectl asks it to refuse one.
	twice := strings.Replace(releaseText(shopName), "{name: app,", "{name: app, image: other,", 1)
	_, err := s.people["dev"].resource("releases", s.namespace).Patch(within(t), shopName, types.ApplyPatchType, []byte(twice),
		metav1.PatchOptions{FieldManager: "kubectl", FieldValidation: metav1.FieldValidationStrict})
	refused(t, "a duplicate field", err, `"image" already set`)
}

// TestStoredBadTemplateStallsOnlyItsRelease stores a template that the operator cannot decode, while the webhook is missing.
func TestStoredBadTemplateStallsOnlyItsRelease(t *testing.T) {
	s := openShop(t)
	old := s.promote(t, "v1").Status.Active
	s.awaitStable(t)
	observed := set("spec.observationSeconds", int64(300))
	active := s.promote(t, "v2", observed).Status.Active
	t.Run("store it", func(t *testing.T) {
		s.withoutWebhook(t)
		o := s.manifest(t, "v3", observed, set("spec.template.spec.volumes", "none"))
		stamp(email("dev"))(o)
		s.mustApply(t, "dev", o)
	})
	s.await(t, "the Release stalls and names the field", func(r *v1alpha1.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionStalled)
		return c != nil && c.Reason == v1alpha1.ReasonInvalidSpec && strings.Contains(c.Message, "spec.volumes")
	})
	if err := s.annotate(t, "dev", v1alpha1.RollbackAnnotation, active.RollbackRequest()); err != nil {
		t.Fatal(err)
	}
	s.awaitActive(t, old.Digest)
	other := openShop(t)
	other.mustApply(t, "dev", other.manifest(t, "v1"))
	other.awaitTested(t)
}

// kubectl apply stores each object in an annotation, which can have at most 256 KiB.
func TestDefinitionsWorkWithPlainKubectl(t *testing.T) {
	w := policies.start(t)
	for _, c := range []struct{ command, says string }{
		{"apply --dry-run=server -k " + filepath.Join(configDirectory, "crd"), "releases.countersign.dev configured"},
		{"explain release.spec.template", "deployment.spec.template"},
		{"explain release.status.candidate", "the newest revision"},
	} {
		eventually(t, "kubectl "+c.command, func() string { // the API server publishes a schema after a delay
			args := append(strings.Fields(c.command), "--kubeconfig", w.plane.Kubeconfig(), "--cache-dir", t.TempDir())
			out, err := exec.CommandContext(within(t), w.plane.Kubectl(), args...).CombinedOutput()
			if err != nil || !strings.Contains(string(out), c.says) {
				return text(err) + ": " + string(out)
			}
			return ""
		})
	}
}
