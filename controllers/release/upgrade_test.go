// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release_test

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/audit"
	"github.com/countersign/countersign/controllers/release/observe"
	"github.com/countersign/countersign/controllers/signingkey"
	"github.com/countersign/countersign/internal/revision/configcopy"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Each file in testdata has the objects that a published version left in a real API server: a Release with in-place workloads,
// a CronJob, pre-promotion Jobs, a ConfigMap and a Secret, or one with a StatefulSet. It is paused, and its candidate is approved.
// docs/reference/stability.md promises what this test checks. If the test fails, fix the code, and never change these files.
func TestAnUpgradeEndsNoVoteAndRestartsNoPod(t *testing.T) {
	files, _ := filepath.Glob("testdata/v*.yaml")
	if len(files) == 0 {
		t.Fatal("testdata has no versions")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			r := upgraded(t, file)
			before, workloads := r.release().Status, r.workloads()
			for range 5 {
				r.now = r.now.Add(10 * time.Second)
				_, err := r.reconcile()
				r.must(err)
			}
			after := r.release().Status
			if got := r.workloads(); !reflect.DeepEqual(got, workloads) {
				t.Errorf("the workloads changed from\n%v\nto\n%v", workloads, got)
			}
			if after.Candidate == nil || after.Candidate.Digest != before.Candidate.Digest || after.Approvals != before.Approvals ||
				!meta.IsStatusConditionTrue(after.Conditions, v1alpha2.ConditionApproved) || after.OperatorVersion != v1alpha2.Version {
				t.Fatalf("the candidate %s lost its approvals: %+v", before.Candidate.Digest, after)
			}

			rel := r.release()
			rel.Spec.Paused, rel.Generation = false, rel.Generation+1
			r.must(r.Client.Update(t.Context(), rel))
			for range 5 {
				r.now = r.now.Add(10 * time.Second)
				_, err := r.reconcile()
				r.must(err)
			}
			// The first thing that needs the approval and an AuditRecord is the pre-promotion Job, or else the switch.
			if len(rel.Spec.PrePromotionJobs) == 0 {
				if status := r.release().Status; status.Active.Digest != before.Candidate.Digest {
					t.Errorf("the old approvals did not promote the candidate: %+v", status)
				}
				return
			}
			var jobs batchv1.JobList
			r.must(r.Client.List(t.Context(), &jobs))
			for i := range jobs.Items {
				if jobs.Items[i].Status.Succeeded == 0 {
					return
				}
			}
			t.Errorf("the old approvals did not start the Job: %+v", r.release().Status)
		})
	}
}

// upgraded returns this version of the operator with the objects and the keys of a file.
func upgraded(t *testing.T, file string) *rig {
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	decoder := serializer.NewCodecFactory(newRig(t).Client.Scheme(), serializer.EnableStrict).UniversalDeserializer()
	var all []client.Object
	for _, document := range bytes.Split(raw, []byte("\n---\n")) {
		o, _, err := decoder.Decode(document, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, o.(client.Object))
	}
	r := newRig(t, all...)
	r.now = r.release().Status.Candidate.StartTime.Add(time.Minute)
	var system corev1.Namespace
	r.must(r.Client.Get(t.Context(), client.ObjectKey{Name: "kube-system"}, &system))
	ring := &signingkey.Ring{Client: r.Client, Namespace: "countersign-system", Verifier: r.Verifier, Now: r.Now}
	r.must(ring.Load(t.Context()))
	key, err := signingkey.ConfigKey(t.Context(), r.Client, ring.Namespace)
	r.must(err)
	r.Cluster, r.SelfTest, r.Hasher, r.Memory = string(system.UID), &fakeSelfTest{}, configcopy.NewHasher(key), &observe.Memory{}
	r.Audit = &audit.Chain{Client: r.Client, Cluster: r.Cluster, Now: r.Now, Keys: ring.Keys}
	return r
}

// workloads returns the specs of all workloads by name, and the revision and the Pods of each StatefulSet.
func (r *rig) workloads() map[string]any {
	var deployments appsv1.DeploymentList
	var cronJobs batchv1.CronJobList
	var statefulSets appsv1.StatefulSetList
	r.must(r.Client.List(r.Context(), &deployments))
	r.must(r.Client.List(r.Context(), &cronJobs))
	r.must(r.Client.List(r.Context(), &statefulSets))
	specs := map[string]any{}
	for _, set := range statefulSets.Items {
		var pods corev1.PodList
		r.must(r.Client.List(r.Context(), &pods, client.MatchingLabels(set.Spec.Selector.MatchLabels)))
		specs["StatefulSet "+set.Name] = []any{set.Spec, set.Status.CurrentRevision, pods.Items}
	}
	for i := range deployments.Items {
		specs["Deployment "+deployments.Items[i].Name] = deployments.Items[i].Spec
	}
	for i := range cronJobs.Items {
		specs["CronJob "+cronJobs.Items[i].Name] = cronJobs.Items[i].Spec
	}
	return specs
}
