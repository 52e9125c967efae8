// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestTenantDataIsNotExpanded(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", harness.WebOnly, "Deployment shop is new, and first waits for a Release")
	create := func(t *testing.T, manifest string) *unstructured.Unstructured {
		t.Helper()
		sent := harness.Object(t, manifest)
		sent.SetNamespace(s.Namespace)
		stored, err := s.Admin.Of(sent).Create(framework.Context(), sent, metav1.CreateOptions{})
		framework.Must(t, err)
		return stored
	}

	t.Run("sec/970 the webhook receives no Helm Secret", func(t *testing.T) {
		// The webhook signs every Secret that it receives.
		for secretType, want := range map[string]bool{"Opaque": true, "helm.sh/release.v1": false} {
			name := strings.ToLower(secretType[:4])
			secret := create(t, `{apiVersion: v1, kind: Secret, metadata: {name: `+name+`}, type: `+secretType+`, stringData: {release: a}}`)
			if _, got := secret.GetAnnotations()[v1alpha2.ConfigAuthorsAnnotation]; got != want {
				t.Errorf("type %s: signed=%t, want %t", secretType, got, want)
			}
		}
	})

	t.Run("sec/971 an oversized NetworkPolicy is reported, and does not block the promotion", func(t *testing.T) {
		create(t, `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: a}, `+
			`spec: {podSelector: {}, ingress: [`+strings.Repeat("{},", 150_000)+`{}]}}`)
		s.DeployChart(t, "v2", harness.WebOnly)
		s.Await(t, "the status reports the NetworkPolicy", func(r *v1alpha2.Release) bool {
			return slices.ContainsFunc(r.Status.UnmanagedWorkloads, func(other v1alpha2.UnmanagedWorkloadStatus) bool {
				return other.Kind == "NetworkPolicy" && other.Name == "a" && other.State == v1alpha2.WorkloadAdded
			})
		})
		s.AwaitActive(t, s.VoteAtGate(t))
	})
}
