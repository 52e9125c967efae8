// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/rollout/world"
	appsv1 "k8s.io/api/apps/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// I9, I21: The operator confirms a start like a promotion. The last case shows that nothing else holds the candidate.
func TestStartsAreConfirmed(t *testing.T) {
	for name, tc := range map[string]struct {
		fault *world.SelfTest
		// change happens between the decision and its commit.
		change func(*rig)
		starts bool
	}{
		"the gate is broken":   {fault: &world.SelfTest{Why: "a policy is missing"}},
		"the approval expires": {change: func(r *rig) { r.now = r.now.Add(time.Hour) }},
		"the vote is withdrawn": {change: func(r *rig) {
			rel := r.release()
			delete(rel.Annotations, v1alpha2.VotePrefix+"bob")
			delete(rel.Annotations, v1alpha2.ReceiptPrefix+"bob")
			r.must(r.Client.Update(r.Context(), rel))
		}},
		"a change freeze begins": {change: func(r *rig) {
			policy := &v1alpha2.ApprovalPolicy{}
			r.must(r.Client.Get(r.Context(), client.ObjectKey{Name: "prod"}, policy))
			policy.Spec.ChangeFreeze = &v1alpha2.ChangeFreeze{Reason: "INC-1"}
			r.must(r.Client.Update(r.Context(), policy))
		}},
		"nothing changes": {starts: true},
	} {
		t.Run(name, func(t *testing.T) {
			all := objects()
			spec := &all[0].(*v1alpha2.Release).Spec
			spec.PreviewReplicas, spec.Template.Spec.Containers[0].Image = new(int32(0)), "shop@sha256:"+strings.Repeat("a", 64)
			r := newRig(t, append(all, prodPolicy())...)
			signer := receipt.NewSigner(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{7}, ed25519.SeedSize)))
			r.Verifier, r.SelfTest = receipt.NewVerifier(signer.Public()), &fakeSelfTest{fault: tc.fault}
			r.author(signer, "dev")
			r.settle()
			d, key := &appsv1.Deployment{}, client.ObjectKey{Namespace: "prod", Name: "shop-blue"}
			r.must(r.Client.Get(r.Context(), key, d))
			d.Status.ObservedGeneration = d.Generation
			r.must(r.Client.Status().Update(r.Context(), d))
			r.approve(signer, "bob")
			plain, scaled := r.Client, false
			r.Client = interceptor.NewClient(plain.(client.WithWatch), interceptor.Funcs{
				SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, _ ...client.SubResourcePatchOption) error {
					if sub == "scale" {
						scaled = true
						return nil
					}
					if change := tc.change; change != nil {
						tc.change = nil
						change(r)
					}
					return c.SubResource(sub).Patch(ctx, o, p)
				},
			})
			for range 3 {
				_, _ = r.reconcile() // a commit may fail
			}
			if st := r.release().Status; scaled != tc.starts || (st.Candidate.Size == v1alpha2.FullSize) != tc.starts {
				t.Errorf("scaled: %t, the size is %s, and it waits for %s", scaled, st.Candidate.Size, st.WaitingFor)
			}
		})
	}
}
