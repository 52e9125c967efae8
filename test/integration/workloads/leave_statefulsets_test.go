// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"maps"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/statefulset"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// databaseWithConfig has a ConfigMap, so that the operator's Pods use a snapshot.
func (s databaseShop) databaseWithConfig(setting string) *appsv1.StatefulSet {
	set := s.database("v1", setting)
	source := &corev1.ConfigMapEnvSource{Name: "db"}
	set.Spec.Template.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{{ConfigMapRef: source}}
	return set
}

// openLeavingDatabase has a Release with only a StatefulSet, and a developer who may leave.
func openLeavingDatabase(t *testing.T) (databaseShop, *harness.PluginCommand) {
	s := openDatabaseShop(t, 3)
	s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dev"))
	config := &corev1.ConfigMap{Namespace: s.Namespace, Name: "db", Data: map[string]string{"A": "b"}}
	s.Apply(t, "dev", config, s.databaseWithConfig("a"))
	s.awaitMembers(t, "v1/a*", "v1/a*", "v1/a*")
	s.Apply(t, "dev", &v1alpha2.Release{Namespace: s.Namespace, Name: harness.ShopName, Spec: v1alpha2.ReleaseSpec{
		Workloads:          []v1alpha2.WorkloadRef{{Name: "db", Kind: "StatefulSet"}},
		Services:           []v1alpha2.ServiceRef{{Name: "db"}, {Name: "db-first"}},
		ObservationSeconds: s.Manifest("v1").Spec.ObservationSeconds,
	}})
	s.promoteNext(t)
	s.awaitMembers(t, "v1/a", "v1/a", "v1/a")
	s.AwaitStable(t)
	s.awaitEndpointsOfDatabase(t)
	s.requireQuorum(t)
	return s, harness.NewPlugin(t, s.Shop)
}

// expectPlainDatabase also expects a number of snapshots, which have to end with the StatefulSet.
func (s databaseShop) expectPlainDatabase(t *testing.T, wantSnapshots int) {
	t.Helper()
	s.awaitMembers(t, "v1/a*", "v1/a*", "v1/a*")
	s.awaitEndpointsOfDatabase(t)
	set := &appsv1.StatefulSet{}
	framework.Must(t, s.observer.Get(t.Context(), client.ObjectKey{Namespace: s.Namespace, Name: "db"}, set))
	keys := slices.Concat(slices.Collect(maps.Keys(set.Labels)), slices.Collect(maps.Keys(set.Annotations)))
	if statefulset.IsHeld(set) || slices.ContainsFunc(keys, func(key string) bool { return strings.HasPrefix(key, "countersign.dev/") }) {
		t.Errorf("the StatefulSet has the strategy %v, and the keys %q", set.Spec.UpdateStrategy, keys)
	}
	snapshots := 0
	for _, configMap := range s.List(t, "configmaps") {
		if !strings.HasSuffix(configMap.GetName(), ".countersign-copy") {
			continue
		}
		snapshots++
		if owners := configMap.GetOwnerReferences(); len(owners) != 1 || owners[0].UID != set.UID {
			t.Errorf("snapshot %s has the owners %v", configMap.GetName(), owners)
		}
	}
	if snapshots != wantSnapshots {
		t.Errorf("%d snapshots remain, want %d", snapshots, wantSnapshots)
	}
}

func TestLeaveWithAStatefulSet(t *testing.T) {
	harness.SharedPool.Join(t)
	s, p := openLeavingDatabase(t)
	s.forbidSetting(t, "unapproved")
	s.Apply(t, "dev", s.databaseWithConfig("unapproved"))
	s.AwaitCandidate(t)
	p.Says(t, "dev", false, harness.Words("leave shop"), "differ from the version that serves", "changed nothing")

	s.Apply(t, "dev", s.databaseWithConfig("a"))
	s.AwaitStable(t)
	p.Says(t, "dev", true, harness.Words("leave shop"), "Resuming StatefulSet db", "runs without Countersign")
	s.expectPlainDatabase(t, 1)
}

func TestLeaveWithTheStatefulSetOfADeletedRelease(t *testing.T) {
	harness.SharedPool.Join(t)
	s, p := openLeavingDatabase(t)
	s.forbidSetting(t, "unapproved")
	s.mustRun(t, "kubectl delete release/shop")
	s.Apply(t, "dev", s.databaseWithConfig("unapproved"))
	p.Says(t, "dev", false, harness.Words("leave shop"), "StatefulSet db differs from the version that serves")

	s.Apply(t, "dev", s.databaseWithConfig("a"))
	p.Says(t, "dev", true, harness.Words("leave --all"), "Creating Release shop again", "runs without Countersign")
	s.expectPlainDatabase(t, 1)
}

func TestLeaveWithAStatefulSetAfterTheUninstallation(t *testing.T) {
	plane := harness.ExclusivePool.Join(t)
	s, p := openLeavingDatabase(t)
	plane.WithoutProcesses(t, plane.Server.Operator)
	plane.WithoutWebhook(t)
	plane.WithoutPolicies(t)
	plane.WithoutOperatorsRole(t)
	plane.AwaitPolicies(t)

	p.Says(t, "admin", true, harness.Words("leave shop"), "Giving Service db its own selector", "runs without Countersign")
	s.expectPlainDatabase(t, 0)
}
