// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/statefulset"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestGuardsOfAListedStatefulSet(t *testing.T) {
	harness.SharedPool.Join(t)
	s := openDatabaseShop(t, 1)
	s.onboard(t)
	dev := s.Client(t, "dev")
	key := client.ObjectKey{Namespace: s.Namespace, Name: "db"}
	withPartition := func(partition int32) *appsv1.StatefulSet {
		manifest := s.database("v1", "a")
		manifest.Spec.UpdateStrategy.RollingUpdate = &appsv1.RollingUpdateStatefulSetStrategy{Partition: &partition}
		return manifest
	}

	t.Run("ordinary writes keep the hold and the Pod", func(t *testing.T) {
		before := s.awaitMembers(t, "v1/a")
		expectHeld := func(after string) {
			stored := &appsv1.StatefulSet{}
			framework.Must(t, dev.Get(t.Context(), key, stored))
			if !statefulset.IsHeld(stored) || stored.Annotations[v1alpha2.DigestAnnotation] == "" {
				t.Errorf("after %s, it has %+v and %v", after, stored.Spec.UpdateStrategy, stored.Annotations)
			}
		}
		for range 2 {
			framework.Must(t, dev.Apply(t.Context(), client.ApplyConfigurationFromUnstructured(framework.Unstructured(t, withPartition(0))),
				client.FieldOwner("kubectl")))
			expectHeld("a server-side apply of the partition 0")
		}
		framework.Must(t, dev.Update(t.Context(), s.database("v1", "a")))
		expectHeld("kubectl replace")

		s.mustRun(t, "kubectl delete statefulset/db --cascade=orphan")
		larger := s.database("v1", "a")
		larger.Spec.VolumeClaimTemplates[0].Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("2Gi")}
		s.Apply(t, "dev", larger)
		s.AwaitCandidate(t)
		if after := s.awaitMembers(t, "v1/a"); after[0] != before[0] {
			t.Errorf("the Pod was replaced: %v, %v", before, after)
		}
	})

	t.Run("the webhook denies what no Release can hold", func(t *testing.T) {
		for patch, says := range map[string]string{
			`{"spec":{"updateStrategy":{"type":"OnDelete"}}}`:                                                                             "has the update strategy OnDelete",
			`{"spec":{"updateStrategy":{"rollingUpdate":{"partition":1}}}}`:                                                               "has the partition 1",
			`{"metadata":{"ownerReferences":[{"apiVersion":"example.com/v1","kind":"Cluster","name":"db","uid":"x","controller":true}]}}`: "belongs to Cluster db",
		} {
			err := dev.Patch(t.Context(), s.database("v1", "a"), client.RawPatch(types.MergePatchType, []byte(patch)), client.DryRunAll)
			framework.ExpectDenied(t, patch, err, "Release shop cannot hold StatefulSet db", says)
		}
		staged := withPartition(2)
		staged.Name = "staged"
		staged.Spec.Replicas = new(int32(0))
		s.Apply(t, "dev", staged)
		framework.ExpectDenied(t, "a Release that lists it", s.TryApply(t, "dev", s.releaseOfStatefulSet("other", "staged")), "has the partition 2")
	})

	t.Run("sec/1029 a manifest that claims to come from a backup", func(t *testing.T) {
		forged := s.database("v1", "a")
		forged.Name = "forged"
		forged.Labels = map[string]string{v1alpha2.ReleaseLabel: harness.ShopName, v1alpha2.RestoredLabel: "monday"}
		framework.ExpectDenied(t, "it", s.Client(t, framework.Admin).Create(t.Context(), forged, client.DryRunAll), "has an active revision")
	})

	t.Run("sec/1026 a second Release does not end the protection of the volumes", func(t *testing.T) {
		s.applyShop(t, "v1", false)
		s.mustRun(t, "kubectl delete statefulset/db --cascade=foreground")
		s.Apply(t, "dev", s.releaseOfStatefulSet("other", "db"))
		s.Apply(t, "dev", s.database("v1", "a"))
		otherVolumes := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"ordinals":{"start":5}}}`))
		framework.Consistently(t, 5*time.Second, "other ordinals are denied", func() error {
			if err := dev.Patch(t.Context(), s.database("v1", "a"), otherVolumes, client.DryRunAll); !strings.Contains(harness.Text(err), "ordinals") {
				return fmt.Errorf("got the error %q", harness.Text(err))
			}
			return nil
		})
	})
}

func (s databaseShop) releaseOfStatefulSet(name, set string) *v1alpha2.Release {
	return &v1alpha2.Release{
		Namespace: s.Namespace, Name: name,
		Spec: v1alpha2.ReleaseSpec{Workloads: []v1alpha2.WorkloadRef{{Name: set, Kind: "StatefulSet"}}},
	}
}

func TestGuardsOfAStatefulSetThatJoins(t *testing.T) {
	t.Parallel()
	open := func(t *testing.T) databaseShop {
		harness.SharedPool.Join(t)
		s := openDatabaseShop(t, 1)
		s.applyShop(t, "v1", false)
		s.promoteNext(t)
		s.AwaitStable(t)
		return s
	}
	approve := func(t *testing.T, s databaseShop, digest string) {
		s.Approve(t, framework.QA, digest)
		s.Approve(t, framework.Security, digest)
	}

	t.Run("sec/1027 it stops if it leaves the spec before its promotion", func(t *testing.T) {
		s := open(t)
		s.Repolicy(t, `[{"op":"add","path":"/spec/requirements","value":{"start":"AfterApproval","podSecurity":"baseline"}},
			{"op":"add","path":"/spec/unmanagedWorkloads","value":{"action":"Deny"}}]`)
		s.applyShop(t, "v2", true)
		s.Apply(t, "dev", s.database("v1", "broken"))
		approve(t, s, s.AwaitCandidate(t))
		s.awaitMembers(t, "v1/broken")
		s.applyShop(t, "v1", false)
		s.awaitMembers(t)
	})

	t.Run("sec/1028 no protected Service moves to its adopted Pods", func(t *testing.T) {
		s := open(t)
		s.Apply(t, "dev", s.database("v1", "unapproved"))
		s.awaitMembers(t, "v1/unapproved*")
		s.applyShop(t, "v1", true)
		s.AwaitCandidate(t)
		s.Apply(t, "dev", s.database("v1", "a"))
		front := framework.NewService(s.Namespace, "front") // A blue/green workload needs a Service.
		front.Spec.Selector = s.Manifest("v1").Spec.Template.Labels
		s.Apply(t, "dev", front)
		s.mustRun(t, `kubectl patch release shop --type=json -p '[{"op":"add","path":"/spec/services/-","value":{"name":"front"}}]'`)
		service := framework.NewService(s.Namespace, harness.ShopName)
		service.Spec.Selector = map[string]string{"app": "db"}
		s.Apply(t, "dev", service)
		s.Await(t, "the candidate is blocked", func(r *v1alpha2.Release) bool {
			return strings.Contains(r.Status.WaitingFor, "Service shop would move to Pods that StatefulSet db has started")
		})

		t.Log("With the earlier selector, the StatefulSet joins.")
		service.Spec.Selector = front.Spec.Selector
		s.Apply(t, "dev", service)
		s.Await(t, "the blocker has ended", func(r *v1alpha2.Release) bool {
			return r.Status.Blockers.Find(v1alpha2.ReasonServiceUnsupported) == nil
		})
		s.promoteNext(t)
		s.awaitMembers(t, "v1/a")
	})
}
