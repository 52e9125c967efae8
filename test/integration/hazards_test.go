// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/records"
	"github.com/countersign/countersign/test/framework"
)

func migratesWith(version string) func(*unstructured.Unstructured) {
	return set("spec.template.spec.initContainers", []any{fieldsOf{"name": "configure", "image": "countersign.local/demoapp:" + version}})
}

var mountsData = set("spec.template.spec.volumes", []any{fieldsOf{"name": "data", "persistentVolumeClaim": fieldsOf{"claimName": "data"}}})

// bindClaim creates the claim data, with a volume that the scheduler accepts.
func (s *shop) bindClaim(t *testing.T, mode string) {
	t.Helper()
	s.Apply(t, framework.Admin, object(t, `{apiVersion: v1, kind: PersistentVolume, metadata: {name: `+s.Namespace+`}, spec: {
 capacity: {storage: 1Mi}, accessModes: [`+mode+`], hostPath: {path: /data}, claimRef: {namespace: `+s.Namespace+`, name: data}}}`))
	s.Apply(t, "dev", object(t, `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: `+s.Namespace+`},
 spec: {accessModes: [`+mode+`], storageClassName: "", volumeName: `+s.Namespace+`, resources: {requests: {storage: 1Mi}}}}`))
}

// wantsNeverScaled checks the generation, which Kubernetes increases with each change of the replicas. So it also finds Pods that have ended.
func (s *shop) wantsNeverScaled(t *testing.T, color string) {
	t.Helper()
	for _, set := range s.list(t, "replicasets") {
		replicas, _, _ := unstructured.NestedInt64(set.Object, "spec", "replicas")
		if set.GetLabels()[v1alpha2.ColorLabel] == color && (replicas != 0 || set.GetGeneration() != 1) {
			t.Errorf("ReplicaSet %s has %d replicas in generation %d", set.GetName(), replicas, set.GetGeneration())
		}
	}
}

func TestAnInitContainerDoesNotRunBeforeTheApproval(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	plugin := newPlugin(t, s)
	s.Promote(t, "v1")
	s.AwaitStable(t)

	s.Apply(t, "dev", s.manifest(t, "v2", migratesWith("v2")))
	digest := s.AwaitCandidate(t)
	out := plugin.says(t, "alice", true, words("diff shop"), "through init container configure", "Its Pods and configuration, but no data")
	if strings.Contains(unwrap(out), "has already run") {
		t.Errorf("approvers read that its code has run:\n%s", out)
	}
	plugin.says(t, "admin", true, words("doctor shop"), "set startBeforeApproval: true in spec")
	s.Reject(t, "bob", digest)
	s.AwaitPhase(t, v1alpha2.PhaseRejected)
	s.wantsNeverScaled(t, "green")

	t.Log("the team allows the early start, so the summary and the records say that its code has run")
	s.Apply(t, "dev", s.manifest(t, "v3", migratesWith("v3"), set("spec.startBeforeApproval", true)))
	digest = s.AwaitCandidate(t)
	plugin.says(t, "alice", true, words("diff shop"), "Asks to start before the approval", "Its code has already run")
	s.Reject(t, "bob", digest)
	s.AwaitPhase(t, v1alpha2.PhaseRejected)
	s.Apply(t, "dev", s.manifest(t, "v4", migratesWith("v4")))
	s.PromoteCandidate(t, s.AwaitCandidate(t))

	for i, r := range s.awaitRecorded(t, "Promote Veto Abandonment Veto Abandonment Promote")[1:5] {
		hasRun := i >= 2
		if r.Details.CodeHasRun != hasRun || strings.Contains(records.RowOf(r).Message, "had already run") != hasRun {
			t.Errorf("record %d is %+v, and the candidate has run: %t", i+1, r.Details, hasRun)
		}
	}
}

func TestAWritableClaimDelaysTheStart(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.bindClaim(t, "ReadWriteMany")
	s.Apply(t, "dev", s.manifest(t, "v1", mountsData))
	digest := s.AwaitCandidate(t)
	s.wantsNeverScaled(t, "blue")
	s.PromoteCandidate(t, digest)
}

func TestAnUnsafeWorkloadNeedsAStrategy(t *testing.T) {
	for name, c := range map[string]struct {
		prepare  func(*testing.T, *shop)
		template func(*unstructured.Unstructured)
		says     string
	}{
		"a ReadWriteOnce volume": {
			func(t *testing.T, s *shop) { s.bindClaim(t, "ReadWriteOnce") }, mountsData, "mounts PersistentVolumeClaim data",
		},
		"a data store": {
			func(*testing.T, *shop) {}, set("spec.template.metadata.labels.component", "cache"), "looks like a data store",
		},
		"peers behind a listed Service": {
			func(t *testing.T, s *shop) {
				_, err := s.TryKubectl(t, "dev", "patch", "service", "shop", "-n", s.Namespace, "-p", `{"spec":{"publishNotReadyAddresses":true}}`)
				framework.Must(t, err)
			}, all(), "finds its peers through Service shop",
		},
		"peers behind another Service": {
			func(t *testing.T, s *shop) {
				s.Apply(t, "dev", object(t, `{apiVersion: v1, kind: Service, metadata: {name: ring, namespace: `+s.Namespace+`},
 spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {ring: member}}}`))
			}, set("spec.template.metadata.labels.ring", "member"), "finds its peers through Service ring",
		},
	} {
		t.Run(name, func(t *testing.T) {
			sharedPool.join(t)
			s := openShop(t)
			c.prepare(t, s)
			s.Apply(t, "dev", s.manifest(t, "v1", c.template))
			blocker := s.AwaitCondition(t, v1alpha2.ConditionStalled, v1alpha2.ReasonStrategyRequired).Status.Blockers[0]
			if !strings.Contains(blocker.WaitingFor, c.says) || !strings.Contains(blocker.Advice, "Set strategy: InPlace in spec ") {
				t.Errorf("the blocker is %+v", blocker)
			}
			newPlugin(t, s).says(t, "admin", true, words("doctor shop"), "Release shop: workload shop needs a strategy", c.says)
			s.wantsNeverScaled(t, "blue")

			s.Apply(t, "dev", s.manifest(t, "v1", c.template, set("spec.strategy", "InPlace")))
			s.PromoteCandidate(t, s.AwaitCandidate(t))
			s.AwaitStable(t)
			if got := s.serviceNamed(t, shopName).Spec.Selector[v1alpha2.InPlaceLabel]; got != shopName {
				t.Errorf("the Service selects the in-place workload %q", got)
			}
		})
	}
}
