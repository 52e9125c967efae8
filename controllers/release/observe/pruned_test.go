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
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/countersign/countersign/api/v1alpha2"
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

func TestAClaimIsGoneIfTheCurrentHelmVersionLacksIt(t *testing.T) {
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
		"the chart only mounted it": {existingClaim, withoutClaim, "deployed", pruning.Gone},
		"Helm is uninstalling":      {withClaim, withoutClaim, "uninstalling", pruning.Uninstalled},
		"the upgrade has failed":    {withClaim, withoutClaim, "failed", pruning.MayRemain},
	} {
		live := fake.NewClientBuilder().WithObjects(helmVersion(t, 1, "superseded", c.earlier), helmVersion(t, 2, c.status, c.current)).Build()
		claim := world.ObjectName{Kind: "PersistentVolumeClaim", Name: "data"}
		got, err := (&Observer{Live: live}).findInHelmRelease(t.Context(), "prod", claim, pruning.Marks{Tool: application.Helm, Application: "shop"})
		if got != c.want || err != nil {
			t.Errorf("%s: the presence is %d (%v), want %d", name, got, err, c.want)
		}
	}
}

func TestReadingAClaimThatNoRevisionNeeds(t *testing.T) {
	claim := func(annotations map[string]string) client.Object {
		all := labels.Merge(annotations, map[string]string{application.HelmAnnotation: "shop"})
		return &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: "prod", Name: "data", Annotations: all}}
	}
	pod := func(release, claim string) client.Object {
		meta := metav1.ObjectMeta{Namespace: "prod", Name: "db", Labels: map[string]string{v1alpha2.ReleaseLabel: release}}
		source := corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim}}
		return &corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{Volumes: []corev1.Volume{{VolumeSource: source}}}}
	}
	for name, c := range map[string]struct {
		objects []client.Object
		want    pruning.Presence
		usedBy  string
	}{
		"it has lost its marks":     {[]client.Object{claim(nil), pod("", "other")}, pruning.Gone, ""},
		"the previous Pods have it": {[]client.Object{claim(nil), pod("shop", "data")}, pruning.Gone, ""},
		"another workload has it":   {[]client.Object{claim(nil), pod("", "data")}, pruning.Gone, "pod/db"},
		"its team keeps it":         {[]client.Object{claim(map[string]string{"helm.sh/resource-policy": "keep"})}, pruning.MayRemain, ""},
		"a user has deleted it":     {nil, pruning.MayRemain, ""},
	} {
		live := fake.NewClientBuilder().WithObjects(c.objects...).WithObjects(helmVersion(t, 2, "deployed", "kind: Deployment\n")).Build()
		w := &world.World{}
		w.Release.ObjectMeta = metav1.ObjectMeta{Namespace: "prod", Name: "shop"}
		w.Release.Status.KeptObjects = []world.ObjectName{{Kind: "PersistentVolumeClaim", Name: "data"}}
		(&Observer{Live: live, Memory: &Memory{}}).readDependencies(t.Context(), w) // as after a restart
		if got := w.Dependencies[0]; got.Presence != c.want || got.UsedBy != c.usedBy {
			t.Errorf("%s: got %+v, want presence %d and user %q", name, got, c.want, c.usedBy)
		}
	}
}
