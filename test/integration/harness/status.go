// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"encoding/json"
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
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/test/framework"
)

// AwaitAuthors waits for a tested candidate with exactly these authors, and returns its digest.
func (s *Shop) AwaitAuthors(t *testing.T, names ...string) string {
	t.Helper()
	var want []string
	for _, name := range names {
		want = append(want, Email(name))
	}
	slices.Sort(want)
	return s.Await(t, fmt.Sprint("the authors are ", want), func(r *v1alpha2.Release) bool {
		c := r.Status.Candidate
		isTested := c != nil && c.TestTime != nil && c.ObservedGeneration == r.Generation && r.Status.Phase == v1alpha2.PhaseAwaitingApproval
		return isTested && slices.Equal(c.Authors, want) && len(c.UnknownAuthors) == 0
	}).Status.Candidate.Digest
}

func (s *Shop) AwaitRisk(t *testing.T, says string) *v1alpha2.Release {
	t.Helper()
	return s.Await(t, "a warning says "+says, func(r *v1alpha2.Release) bool {
		return strings.Contains(strings.Join(r.Status.Warnings, "\n"), says)
	})
}

// Add creates an object in the namespace. fields is the rest of its manifest.
func (s *Shop) Add(t *testing.T, apiVersion, kind, name, fields string) *unstructured.Unstructured {
	t.Helper()
	o := Object(t, fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: %s, namespace: %s}\n%s", apiVersion, kind, name, s.Namespace,
		fields))
	s.InstallObjects(t, o)
	return o
}

// AwaitWarning waits for a warning that has all parts.
func (s *Shop) AwaitWarning(t *testing.T, parts ...string) {
	t.Helper()
	s.Await(t, fmt.Sprintf("a warning says %q", parts), func(r *v1alpha2.Release) bool {
		return slices.ContainsFunc(r.Status.Warnings, func(warning string) bool {
			return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(warning, part) })
		})
	})
}

// AwaitPods waits until a color has this many Pods.
func (s *Shop) AwaitPods(t *testing.T, color string, want int) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("%s has %d Pods", color, want), func() error {
		if pods := s.PodNames(t, color); len(pods) != want {
			return fmt.Errorf("got %v", pods)
		}
		return nil
	})
}

// Annotations returns the annotations that a change adds to an empty object.
func Annotations(change func(*unstructured.Unstructured)) map[string]any {
	o := &unstructured.Unstructured{Object: map[string]any{}}
	change(o)
	return o.Object
}

// AwaitIgnored waits until the status explains a vote, and checks that the vote does not count.
func (s *Shop) AwaitIgnored(t *testing.T, suffix string) {
	t.Helper()
	rel := s.Await(t, "the vote in slot "+suffix+" is explained", func(r *v1alpha2.Release) bool {
		for _, v := range r.Status.Votes {
			if v.Key == suffix {
				return true
			}
		}
		return false
	})
	for _, v := range rel.Status.Votes {
		if v.Key == suffix && (v.Counted || v.Message == "") {
			t.Errorf("%s; want the vote in slot %s not to count", framework.Describe(rel), suffix)
		}
	}
}

// LoseReadiness marks the Pods of a color as not ready, as the kubelet does after a failed probe.
func (s *Shop) LoseReadiness(t *testing.T, color string) {
	t.Helper()
	kubelet := s.Impersonating(t, "admin", rest.ImpersonationConfig{UserName: "kubelet", Groups: []string{"system:nodes", "system:masters"}})
	pods := kubelet.Resource("pods", s.Namespace)
	list, err := pods.List(framework.Context(), metav1.ListOptions{LabelSelector: v1alpha2.ColorLabel + "=" + color})
	if err != nil || len(list.Items) == 0 {
		t.Fatalf("%d Pods of %s: %v", len(list.Items), color, err)
	}
	for i := range list.Items {
		patch := `{"status":{"conditions":[{"type":"Ready","status":"False"},{"type":"ContainersReady","status":"False"}],` +
			`"containerStatuses":[{"name":"app","ready":false,"state":{"terminated":{"exitCode":1}}}]}}`
		_, err := pods.Patch(framework.Context(), list.Items[i].GetName(), types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{},
			"status")
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TemplateOf returns the Pod template of a color's Deployment.
func (s *Shop) TemplateOf(t *testing.T, color string) map[string]any {
	t.Helper()
	d, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), ShopName+"-"+color, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	template, _, err := unstructured.NestedMap(d.Object, "spec", "template")
	if err != nil {
		t.Fatal(err)
	}
	return template
}

// Stored returns the content behind a digest, as approvers read it.
func (s *Shop) Stored(t *testing.T, digest string) (stored *revision.Stored) {
	t.Helper()
	framework.Eventually(t, "the revision is stored", func() error {
		o, err := s.Admin.Resource("controllerrevisions", s.Namespace).Get(framework.Context(), revision.ObjectName(ShopName, digest),
			metav1.GetOptions{})
		if err != nil {
			return err
		}
		data, err := json.Marshal(o.Object["data"])
		if err == nil {
			stored, err = revision.Decode(data)
		}
		return err
	})
	if stored.Digest != digest {
		t.Fatalf("the content of %s has the digest %s", digest, stored.Digest)
	}
	return stored
}

func (s *Shop) AwaitSize(t *testing.T, color string, want int64) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("Deployment shop-%s has %d replicas", color, want), func() error {
		o, err := s.Admin.Resource("deployments", s.Namespace).Get(framework.Context(), ShopName+"-"+color, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if got, _, _ := unstructured.NestedInt64(o.Object, "spec", "replicas"); got != want {
			return fmt.Errorf("it has %d", got)
		}
		return nil
	})
}

func (s *Shop) List(t *testing.T, resource string) []unstructured.Unstructured {
	t.Helper()
	list, err := s.Admin.Resource(resource, s.Namespace).List(framework.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return list.Items
}

// Pause sets spec.paused, which does not affect votes. It returns when people can vote on the
// candidate, unless it can be promoted.
func (s *Shop) Pause(t *testing.T, paused bool) {
	t.Helper()
	if err := s.TryPatch(t, "dev", map[string]any{"spec": map[string]any{"paused": paused}}); err != nil {
		t.Fatalf("pause %t: %v", paused, err)
	}
	if paused {
		s.AwaitDigest(t)
	}
}

func (s *Shop) AwaitApproved(t *testing.T, reason string, says ...string) {
	t.Helper()
	s.Await(t, "Approved says "+reason, func(r *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionApproved)
		return c != nil && c.Reason == reason && c.ObservedGeneration == r.Generation && !slices.ContainsFunc(says, func(part string) bool {
			return !strings.Contains(c.Message, part)
		})
	})
}

func (s *Shop) AwaitStalled(t *testing.T, reason string) *v1alpha2.Release {
	t.Helper()
	return s.Await(t, "it stalls: "+reason, func(r *v1alpha2.Release) bool {
		for _, c := range r.Status.Conditions {
			if c.Type == v1alpha2.ConditionStalled && c.Reason == reason {
				return true
			}
		}
		return false
	})
}

// AwaitRiskEvent waits for an event RiskDetected with a text.
func (s *Shop) AwaitRiskEvent(t *testing.T, text string) {
	t.Helper()
	framework.Eventually(t, "an event says "+text, func() error {
		events, err := s.Shell(t, "admin", "kubectl get events --field-selector reason=RiskDetected")
		if !strings.Contains(events, text) {
			return fmt.Errorf("got %s", events)
		}
		return err
	})
}
