// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe_test

import (
	"context"
	"slices"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/release/observe"
	"github.com/countersign/countersign/controllers/rules/approval/receipt"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

func TestNoDecisionWaitsForTheOtherObjects(t *testing.T) {
	rel := release()
	policy := &v1alpha1.ApprovalPolicy{ObjectMeta: metav1.ObjectMeta{Name: "all"}, Spec: v1alpha1.ApprovalPolicySpec{
		Namespaces: []string{rel.Namespace}, Rules: []v1alpha1.ApprovalRule{{Name: "qa", RequiredApprovals: 1, Groups: []string{"qa"}}},
	}}
	cache := newReader(t, policy)
	live := newReader(t, &rbacv1.Role{ObjectMeta: metav1.ObjectMeta{Namespace: rel.Namespace, Name: "reader"}})
	live.broken = "DaemonSet"
	var pending []func(context.Context)
	o := observe.Observer{
		Client: cache, Live: live, Slices: cache, Verifier: receipt.NewVerifier(), Cluster: "c1",
		Background: func(read func(context.Context)) { pending = append(pending, read) },
	}
	var revisionHash string
	readAfter := func(wait time.Duration) world.Application {
		w, err := o.Read(t.Context(), rel, nil, noon.Add(wait))
		if err != nil {
			t.Fatal(err)
		}
		revisionHash = w.RevisionHash
		return w.Application
	}

	readAfter(0)
	if got := readAfter(0); !got.IsBeingRead || len(pending) != 1 || live.read["DaemonSet"] > 0 {
		t.Fatalf("it sees %+v, with %d reads in the background and these others: %v", got, len(pending), live.read)
	}
	pending[0](t.Context())
	if got := readAfter(time.Second); len(got.Workloads) != 1 || !slices.Equal(got.UnreadKinds, []string{"DaemonSet"}) || got.IsBeingRead {
		t.Errorf("it sees %+v, want the Role and the failed read", got)
	}
	if got := readAfter(time.Minute); !got.ReadTime.IsZero() || len(pending) != 2 {
		t.Errorf("after a minute, it sees %+v", got)
	}

	rel.Status.Active = &v1alpha1.ActiveStatus{StartTime: metav1.NewTime(noon.Add(time.Minute))}
	rel.Status.Active.RevisionHash = revisionHash
	pending[1](t.Context())
	if got := readAfter(time.Minute + time.Second); !got.IsLate || len(got.Workloads) != 1 {
		t.Errorf("after a promotion that was faster than the list, it sees %+v", got)
	}
	rel.Status.Active.StartTime = metav1.NewTime(noon.Add(time.Minute - time.Second))
	if got := readAfter(time.Minute + time.Second); len(got.Workloads) > 0 {
		t.Errorf("a list that began after the promotion counts for it: %+v", got)
	}
}
