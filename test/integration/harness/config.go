// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// Configured adds a ConfigMap and a Secret to the template.
func Configured(o *unstructured.Unstructured) {
	list, _, err := unstructured.NestedSlice(o.Object, "spec", "template", "spec", "containers")
	if err != nil {
		panic(err)
	}
	list[0].(map[string]any)["envFrom"] = []any{
		map[string]any{"configMapRef": map[string]any{"name": "settings"}},
		map[string]any{"secretRef": map[string]any{"name": "password"}},
	}
	Set("spec.template.spec.containers", list)(o)
}

// ConfiguredManifest returns Release shop with configuration, as it would be in Git.
func (s *Shop) ConfiguredManifest(t testing.TB, version string) *unstructured.Unstructured {
	t.Helper()
	o := s.ManifestInGit(t, version)
	Configured(o)
	return o
}

// Configure changes the ConfigMap and the Secret of the application.
func (s *Shop) Configure(t testing.TB, value string) {
	t.Helper()
	s.ConfigureAs(t, "bot", value)
}

func (s *Shop) ConfigureAs(t testing.TB, who, value string) {
	t.Helper()
	for _, text := range []string{
		"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings}\ndata: {value: " + value + "}",
		"apiVersion: v1\nkind: Secret\nmetadata: {name: password}\nstringData: {value: secret-" + value + "}",
	} {
		o := Object(t, text)
		o.SetNamespace(s.Namespace)
		if _, err := s.People[who].Of(o).Apply(framework.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "kubectl", Force: true}); err != nil {
			t.Fatal(err)
		}
	}
}

// Environment returns the copies that the Pods of a color use.
func (s *Shop) Environment(t testing.TB, color string) (config, secret *unstructured.Unstructured) {
	t.Helper()
	d, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), "shop-"+color, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	list, _, err := unstructured.NestedSlice(d.Object, "spec", "template", "spec", "containers")
	if err != nil {
		t.Fatal(err)
	}
	for _, from := range list[0].(map[string]any)["envFrom"].([]any) {
		for ref, resource := range map[string]string{"configMapRef": "configmaps", "secretRef": "secrets"} {
			r, is := from.(map[string]any)[ref].(map[string]any)
			if !is {
				continue
			}
			o, err := s.Admin.Resource(resource, s.Namespace).Get(framework.Context(), r["name"].(string), metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if resource == "secrets" {
				secret = o
			} else {
				config = o
			}
		}
	}
	return config, secret
}

func (s *Shop) WantsEnvironment(t testing.TB, color, value string) {
	t.Helper()
	config, secret := s.Environment(t, color)
	got, _, _ := unstructured.NestedString(config.Object, "data", "value")
	if got != value || config.GetName() == "settings" || secret.GetName() == "password" {
		t.Errorf("%s has %q from %s and %s, want %q from copies", color, got, config.GetName(), secret.GetName(), value)
	}
}

// VoteConfigured approves as three people. The third approval is required because the author of the
// configuration is unknown.
func (s *Shop) VoteConfigured(t testing.TB, digest string) {
	t.Helper()
	for _, who := range []string{"alice", "bob", "carol"} {
		s.Approve(t, who, digest)
	}
}

// AwaitNewDigest waits until people can vote on a candidate with another digest.
func (s *Shop) AwaitNewDigest(t testing.TB, digest string) string {
	t.Helper()
	rel := s.Await(t, "there is a new candidate", func(r *v1alpha2.Release) bool {
		c := r.Status.Candidate
		return c != nil && c.Digest != "" && c.Digest != digest && c.TestTime != nil && r.Status.Phase == v1alpha2.PhaseAwaitingApproval
	})
	return rel.Status.Candidate.Digest
}

// WithSettings makes the Pods of a Release use ConfigMap settings.
func WithSettings(o *unstructured.Unstructured) {
	Set("spec.template.spec.volumes", []any{FieldsOf{"name": "settings", "configMap": FieldsOf{"name": "settings"}}})(o)
}

func (s *Shop) WriteSettings(t *testing.T, who, value string) {
	t.Helper()
	s.Apply(t, who, Object(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings, namespace: "+s.Namespace+"}\ndata: {value: "+value+"}"))
}

// OpenRotatingShop returns a shop whose ConfigMap is from dev. cert-manager, played by bot, has written its Secret.
func OpenRotatingShop(t *testing.T) *Shop {
	t.Helper()
	s := OpenShop(t)
	s.Allow(t, s.Namespace, "edit", "group:developers")
	framework.Eventually(t, "the webhook records authors", func() error {
		settings := Object(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings, namespace: "+s.Namespace+"}")
		configMaps := s.People["dev"].Of(settings)
		o, err := configMaps.Create(framework.Context(), settings, metav1.CreateOptions{})
		if err == nil && o.GetAnnotations()[v1alpha2.ConfigAuthorsAnnotation] != "" {
			return nil
		}
		return fmt.Errorf("ConfigMap settings has no record (error: %q) (error: %q)", Text(err),
			Text(configMaps.Delete(framework.Context(), "settings", metav1.DeleteOptions{})))
	})
	s.Apply(t, "bot", Object(t, "apiVersion: v1\nkind: Secret\nstringData: {token: '1', url: good}\n"+
		"metadata: {name: password, namespace: "+s.Namespace+", annotations: {cert-manager.io/certificate-name: password}}"))
	return s
}

// WriteKey changes one key of the Secret.
func (s *Shop) WriteKey(t *testing.T, who, key, value string) {
	t.Helper()
	patch := fmt.Appendf(nil, `{"stringData":{%q:%q}}`, key, value)
	if _, err := s.People[who].Resource("secrets", s.Namespace).Patch(framework.Context(), "password", types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
}

// AwaitSecret waits until the Pods of a color have exactly this data, such as "token=1 url=good".
func (s *Shop) AwaitSecret(t *testing.T, color, want string) {
	t.Helper()
	framework.Eventually(t, color+" has "+want, func() error {
		_, secret := s.Environment(t, color)
		data, _, _ := unstructured.NestedStringMap(secret.Object, "data")
		var pairs []string
		for _, key := range slices.Sorted(maps.Keys(data)) {
			value, _ := base64.StdEncoding.DecodeString(data[key])
			pairs = append(pairs, key+"="+string(value))
		}
		if got := strings.Join(pairs, " "); got != want {
			return errors.New("it has " + got)
		}
		return nil
	})
}

func (s *Shop) PromoteUntilStable(t *testing.T, release *unstructured.Unstructured) string {
	t.Helper()
	s.Apply(t, "dev", release)
	digest := s.AwaitTested(t)
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)
	return digest
}

// PromoteBeforeTheMarks promotes v1 with fixed values, before anything shows that a controller renews its Secret.
func (s *Shop) PromoteBeforeTheMarks(t *testing.T) (digest string) {
	t.Helper()
	annotate := func(change string) {
		_, err := s.TryKubectl(t, framework.Admin, "annotate", "secret", "password", "-n", s.Namespace, "cert-manager.io/certificate-name"+change)
		framework.Must(t, err)
	}
	annotate("-")
	s.AddThirdApprover(t)
	s.Apply(t, "dev", s.ConfiguredManifest(t, "v1"))
	digest = s.AwaitTested(t)
	s.VoteConfigured(t, digest)
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	annotate("=password")
	s.AwaitRisk(t, "trustedAutomation")
	return digest
}

func (s *Shop) PatchDeployment(t *testing.T, who, name, patch string) error {
	t.Helper()
	_, err := s.People[who].Resource("deployments", s.Namespace).Patch(framework.Context(), name, types.StrategicMergePatchType,
		[]byte(patch), metav1.PatchOptions{})
	return err
}
