// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/pruning"
)

// helmVersion returns the Secret in which Helm stores a version of release shop.
func helmVersion(t *testing.T, version int, status, manifest string) *corev1.Secret {
	t.Helper()
	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	fmt.Fprintf(writer, `{"manifest":%q}`, manifest)
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	labels := map[string]string{"owner": "helm", "name": "shop", "status": status, "version": fmt.Sprint(version)}
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "prod", Name: fmt.Sprint("shop.v", version), Labels: labels},
		Data:       map[string][]byte{"release": base64.StdEncoding.AppendEncode(nil, compressed.Bytes())},
	}
}

func TestOnlyAClaimThatHelmWouldHavePrunedIsGone(t *testing.T) {
	const (
		withClaim     = "kind: PersistentVolumeClaim\nmetadata:\n  name: data\n"
		existingClaim = "kind: Deployment\nmetadata:\n  name: shop\nspec: {persistentVolumeClaim: {claimName: data}}\n"
		withoutClaim  = "kind: Deployment\nmetadata:\n  name: shop\n"
	)
	for name, c := range map[string]struct {
		earlier, current, status string
		want                     pruning.Presence
	}{
		"an upgrade has removed it": {withClaim, withoutClaim, "deployed", pruning.Gone},
		"the chart still has it":    {withClaim, withClaim, "deployed", pruning.MayRemain},
		"a rollback restores it":    {withoutClaim, withClaim, "pending-rollback", pruning.MayRemain},
		"the chart only mounted it": {existingClaim, withoutClaim, "deployed", pruning.MayRemain},
		"Helm is uninstalling":      {withClaim, withoutClaim, "uninstalling", pruning.Uninstalled},
		"the upgrade has failed":    {withClaim, withoutClaim, "failed", pruning.MayRemain},
	} {
		live := fake.NewClientBuilder().WithObjects(helmVersion(t, 1, "superseded", c.earlier), helmVersion(t, 2, c.status, c.current)).Build()
		claim := world.ObjectName{Kind: "PersistentVolumeClaim", Name: "data"}
		got := (&Observer{Live: live}).findInHelmRelease(t.Context(), "prod", claim, pruning.Marks{Tool: application.Helm, Application: "shop"})
		if got != c.want {
			t.Errorf("%s: the presence is %d, want %d", name, got, c.want)
		}
	}
}

func TestAnUninstallationKeepsTheLastAnswerAboutAClaim(t *testing.T) {
	versions := []client.Object{
		helmVersion(t, 1, "superseded", "kind: PersistentVolumeClaim\nmetadata:\n  name: data\n"),
		helmVersion(t, 2, "deployed", "kind: Deployment\nmetadata:\n  name: shop\n"),
	}
	observer := &Observer{Live: fake.NewClientBuilder().WithObjects(versions...).Build(), Memory: &Memory{}}
	w := &world.World{}
	w.Release.Namespace = "prod"
	claim := world.Dependency{
		ObjectName: world.ObjectName{Kind: "PersistentVolumeClaim", Name: "data"},
		UID:        "first",
		Marks:      pruning.Marks{Tool: application.Helm, Application: "shop", Added: []string{"helm.sh/resource-policy"}},
	}
	observer.findDependencyInChart(t.Context(), w, claim)

	observer.Live = fake.NewClientBuilder().Build()
	if observer.findDependencyInChart(t.Context(), w, claim) != pruning.Gone {
		t.Error("the dropped claim would stay")
	}
	claim.UID = "second"
	if observer.findDependencyInChart(t.Context(), w, claim) != pruning.MayRemain {
		t.Error("another claim with that name would be deleted")
	}
}
