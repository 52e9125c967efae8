// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/internal/workload/application"
)

func writeBy(manager string, at time.Time) metav1.ManagedFieldsEntry {
	return metav1.ManagedFieldsEntry{
		Manager: manager, Time: new(metav1.NewTime(at)), Operation: metav1.ManagedFieldsOperationApply,
		APIVersion: "v1", FieldsType: "FieldsV1", FieldsV1: metav1.NewFieldsV1("{}"),
	}
}

// Helm writes the Release after all workloads, so a large chart or a distant client puts a long time between them.
func TestANewWorkloadWaitsForTheReleaseOfASlowApply(t *testing.T) {
	for name, c := range map[string]struct {
		// age is that of the workload. writer has written the Release writtenAfter its creation.
		age, writtenAfter time.Duration
		writer, chart     string
		wantAllowed       bool
	}{
		"Helm has yet to reach the Release":          {52 * time.Second, -time.Hour, "helm", "shop", false},
		"a vote is not the apply":                    {13 * time.Second, time.Second, "kubectl-annotate", "shop", false},
		"Helm has written a Release that omits it":   {13 * time.Second, time.Second, "helm", "shop", true},
		"the Release belongs to another application": {13 * time.Second, -time.Hour, "helm", "blog", true},
		"Helm has skipped an unchanged Release":      {80 * time.Second, -time.Hour, "helm", "shop", true},
		"a second Release may follow":                {3 * time.Second, time.Second, "helm", "shop", false},
	} {
		for kind, workload := range map[string]client.Object{
			"Deployment": &appsv1.Deployment{}, "StatefulSet": &appsv1.StatefulSet{}, "CronJob": &batchv1.CronJob{}, "Job": &batchv1.Job{},
		} {
			creation := noon().Add(-c.age)
			rel := manifest()
			rel.Annotations = map[string]string{application.HelmAnnotation: c.chart}
			rel.ManagedFields = []metav1.ManagedFieldsEntry{writeBy(c.writer, creation.Add(c.writtenAfter))}
			workload.SetNamespace(rel.Namespace)
			workload.SetName("mail")
			workload.SetUID(types.UID(name + kind))
			workload.SetAnnotations(map[string]string{application.HelmAnnotation: "shop"})
			workload.SetCreationTimestamp(metav1.NewTime(creation))
			workload.SetManagedFields([]metav1.ManagedFieldsEntry{writeBy("helm", creation)})

			w := webhook(t)
			w.Live = fake.NewClientBuilder().WithScheme(scheme(t)).WithObjects(rel, workload).WithReturnManagedFields().Build()
			req := admission.Request{Namespace: rel.Namespace}
			req.Object.Raw = []byte(`{"metadata":{"ownerReferences":[{"kind":"` + kind + `","name":"mail","controller":true}]}}`)
			if response := w.handleFirstPods(t.Context(), req); response.Allowed != c.wantAllowed {
				t.Errorf("%s: the first child of a %s gets %+v", name, kind, response.Result)
			}
		}
	}
}

// On a first installation, only the speed of the API server shows that the Release may be late.
func TestOneQuickReadDoesNotEndTheWaitOnASlowCluster(t *testing.T) {
	for uid, c := range map[types.UID]struct {
		firstRead time.Duration
		wantWait  bool
	}{"slow": {500 * time.Millisecond, true}, "quick": {time.Millisecond, false}} {
		workload := &appsv1.Deployment{
			Namespace: "shop", UID: uid, CreationTimestamp: metav1.NewTime(noon().Add(-15 * time.Second)),
			Annotations: map[string]string{application.HelmAnnotation: "shop"},
		}
		for _, latency := range []time.Duration{c.firstRead, time.Millisecond} {
			if why, err := webhook(t).whyApplyMayGoOn(t.Context(), workload, latency); err != nil || (why != "") != c.wantWait {
				t.Errorf("on a %s cluster, a read of %s gives %q, %v", uid, latency, why, err)
			}
		}
	}
}
