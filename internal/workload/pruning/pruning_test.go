// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package pruning

import (
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

func TestMarks(t *testing.T) {
	const flux = "metadata: {labels: {kustomize.toolkit.fluxcd.io/name: shop}}"
	for name, c := range map[string]struct{ service, want string }{
		"no tool":         {"", ""},
		"Helm":            {"metadata: {annotations: {meta.helm.sh/release-name: shop}}", "helm.sh/resource-policy"},
		"the team's mark": {"metadata: {annotations: {meta.helm.sh/release-name: shop, helm.sh/resource-policy: keep}}", ""},
		"Flux":            {flux, "kustomize.toolkit.fluxcd.io/prune"},
		"a forged list":   {"metadata: {annotations: {countersign.dev/added-annotations: countersign.dev/epoch, countersign.dev/epoch: '1'}}", ""},
		"Argo CD after Helm": {
			"metadata: {annotations: {meta.helm.sh/release-name: shop, argocd.argoproj.io/tracking-id: 'shop:/Service:a/b'}}",
			"argocd.argoproj.io/compare-options,argocd.argoproj.io/sync-options",
		},
	} {
		svc := &corev1.Service{}
		if err := yaml.UnmarshalStrict([]byte("{"+c.service+"}"), svc); err != nil {
			t.Fatal(err)
		}
		written := maps.Clone(svc.Annotations)
		addition := MarksOf(svc).Addition()
		svc.Annotations = labels.Merge(svc.Annotations, addition)
		if addition[addedAnnotation] != c.want || MarksOf(svc).Addition() != nil {
			t.Errorf("%s: the operator adds %v, and then %v", name, addition, MarksOf(svc).Addition())
		}
		for key := range MarksOf(svc).Removal() {
			delete(svc.Annotations, key)
		}
		if !maps.Equal(svc.Annotations, written) {
			t.Errorf("%s: the removal leaves %v", name, svc.Annotations)
		}
	}
}
