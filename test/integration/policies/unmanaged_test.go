// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func othersRules() []rule {
	podOf := func(kind, labels string) string {
		return harness.OtherPod("registry/app:v1", "", "", "labels: "+labels+", ownerReferences: [{apiVersion: apps/v1, kind: "+kind+", name: x, uid: x, controller: true}],")
	}
	debug := harness.Set("spec.ephemeralContainers", []any{harness.FieldsOf{"name": "debug", "image": "busybox"}})
	newImage := func(path, image string) func(*unstructured.Unstructured) {
		return harness.First(path+".containers", "image", image)
	}
	start := rule{
		policy: harness.OthersPolicy, row: "sec/340", says: "because it belongs to no Release",
		refused: []harness.Attempt{
			{What: "a Pod of an administrator", Who: "admin", Create: harness.OtherPod("registry/evil", "", "", "")},
			{What: "a Pod of a Deployment", Who: "replicaset-controller", Create: podOf("ReplicaSet", "{app: own}")},
			{What: "a Pod of a Job", Who: "job-controller", Create: podOf("Job", "{app: own}")},
			{What: "a Pod of a deleted Release", Who: "replicaset-controller", Create: podOf("ReplicaSet", "{countersign.dev/release: gone}")},
			{What: "a new image in a running Pod", Who: "dev", On: "pods/old", Change: newImage("spec", "registry/evil")},
		},
		admitted: []harness.Attempt{
			{What: "a Pod of a color", Who: "replicaset-controller", Create: podOf("ReplicaSet", "{countersign.dev/release: shop, countersign.dev/color: blue}")},
			{What: "a Pod of an application that stays protected", Who: "replicaset-controller", Create: podOf("ReplicaSet", "{countersign.dev/release: left, countersign.dev/color: blue}")},
			{What: "a Pod of a check", Who: "job-controller", Create: podOf("Job", "{countersign.dev/release: shop, countersign.dev/check: e2e}")},
			{What: "a label on a running Pod", Who: "dev", On: "pods/old", Change: harness.Label("team", "till")},
			{What: "a running Pod deleted", Who: "dev", On: "pods/old"},
			{What: "a Deployment before its Release", Who: "dev", Create: harness.UnmanagedWorkload("Deployment", "made", "{app: made}", "registry/app:v1")},
		},
	}
	for _, pod := range harness.OtherPods {
		if a := (harness.Attempt{What: pod.What, Who: "dev", Create: pod.Text}); pod.Allowed {
			start.admitted = append(start.admitted, a)
		} else {
			start.refused = append(start.refused, a)
		}
	}
	privileged := harness.Set("spec.ephemeralContainers", []any{harness.FieldsOf{"name": "debug", "image": "busybox", "securityContext": harness.FieldsOf{"capabilities": harness.FieldsOf{"add": []any{"SYS_ADMIN"}}}}})
	return []rule{start, {
		policy: harness.OthersPolicy, row: "sec/711", says: " requires the Pod Security level ",
		refused: []harness.Attempt{
			{What: "an exception with the processes of its node", Who: "dev", Create: harness.OtherPod(harness.DbImage, "", "hostPID: true,", "")},
			{What: "a debug container with a capability", Who: "debugger", On: "pods/old/ephemeralcontainers", Change: privileged, Not: []string{"server-side apply"}},
		},
		admitted: []harness.Attempt{{What: "an exception that meets the level", Who: "dev", Create: harness.OtherPod(harness.DbImage, "", "", "")}},
	}, {
		policy: harness.OthersPolicy, row: "sec/16", says: "You cannot run commands in Pod ",
		refused:  []harness.Attempt{{What: "a debug container", Who: "tenant", On: "pods/old/ephemeralcontainers", Change: debug, Not: []string{"server-side apply"}}},
		admitted: []harness.Attempt{{What: "a debug container, with the verb debug", Who: "debugger", On: "pods/old/ephemeralcontainers", Change: debug, Not: []string{"server-side apply"}}},
	}, {
		policy: harness.OthersPolicy, row: "sec/340", says: "because a deleted Release left it",
		refused: []harness.Attempt{{What: "a new image", Who: "dev", On: "deployments/gone-blue", Change: newImage("spec.template.spec", "registry/evil")}},
		admitted: []harness.Attempt{
			{What: "scaled", Who: "dev", On: "deployments/gone-blue", Change: harness.Set("spec.replicas", int64(0))},
			{What: "taken over by the operator", Who: "operator", On: "deployments/gone-blue", Change: newImage("spec.template.spec", "registry/app:v2")},
			{What: "a new image in another Deployment", Who: "dev", On: "deployments/own", Change: newImage("spec.template.spec", "registry/app:v2")},
		},
	}, {
		policy: scalePolicy, row: "sec/340", says: " cannot scale ",
		refused: []harness.Attempt{{What: "more Pods of a deleted Release", Who: "dev", On: "deployments/gone-blue/scale", Change: harness.Set("spec.replicas", int64(9))}},
		admitted: []harness.Attempt{
			{What: "fewer Pods of a deleted Release", Who: "dev", On: "deployments/gone-blue/scale", Change: harness.Set("spec.replicas", int64(0))},
			{What: "more Pods of an application that stays protected", Who: "dev", On: "deployments/left-blue/scale", Change: harness.Set("spec.replicas", int64(9))},
			{What: "more Pods of another Deployment", Who: "dev", On: "deployments/own/scale", Change: harness.Set("spec.replicas", int64(9))},
			{What: "more replicas in another Deployment", Who: "dev", On: "deployments/own", Change: harness.Set("spec.replicas", int64(9))},
		},
	}}
}

func TestUnmanagedWorkloadsPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := harness.OthersStage(t)
	for _, r := range othersRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
	t.Run("sec/340 a Pod that only claims the label of a Release", func(t *testing.T) {
		err, _ := s.Try(t, s.Actors["dev"], harness.Attempt{Create: harness.OtherPod("registry/evil", "", "", "labels: {countersign.dev/release: shop},")}, harness.CreateVerbs[0])
		framework.ExpectDenied(t, "the Pod", err, podPolicy)
	})
	for _, sub := range []string{"exec", "attach"} {
		t.Run("sec/16 "+sub+" needs the verb debug", func(t *testing.T) {
			framework.ExpectDenied(t, sub, connect(t, s, s.Actors["tenant"], "old", sub), harness.OthersPolicy, "the verb debug")
			framework.ExpectDenied(t, sub+" without a node", connect(t, s, s.Actors["debugger"], "old", sub), "does not have a host assigned")
		})
	}
	t.Run("without a refusal, everything starts", func(t *testing.T) {
		s.Put(t, "operator", harness.Object(t, harness.IndexText("shop")))
		s.SaysSoon(t, harness.Attempt{Who: "dev", Create: harness.OtherPod("registry/evil", "", "", "")}, "")
		framework.ExpectDenied(t, "exec without a node", connect(t, s, s.Actors["tenant"], "old", "exec"), "does not have a host assigned")
	})
}
