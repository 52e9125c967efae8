// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/go-logr/logr/funcr"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

// The log of the webhook uses the same keys as the log of the operator.
func TestRefusalsAreLogged(t *testing.T) {
	was := manifest()
	was.Status.Phase, was.Status.Candidate = v1alpha2.PhaseTesting, &v1alpha2.CandidateStatus{Digest: "sha256:c"}
	now := was.DeepCopy()
	now.Spec.Template.Spec.Containers = nil
	var lines []string
	ctx := log.IntoContext(t.Context(), funcr.New(func(_, args string) { lines = append(lines, args) }, funcr.Options{}))
	webhook(t, prod()).Handle(ctx, updating(t, person(dev), was, now))
	webhook(t, prod()).Handle(ctx, creating(t, person(dev), now))
	for i, want := range []string{`"digest"="sha256:c" "phase"="Testing"`, `"digest"="" "phase"=""`} {
		want = `"level"=0 "msg"="Denied a write" "namespace"="shop" "release"="shop" ` + want + ` "user"="` + dev + `" "reason"="Spec"`
		if len(lines) != 2 || lines[i] != want {
			t.Errorf("it logs\n%q, want\n%q", lines, want)
		}
	}
}

func TestRefusedPoliciesAreLogged(t *testing.T) {
	policy, req := prod(), creating(t, person(dev), manifest())
	policy.Spec.Windows = &v1alpha2.Windows{Allow: []v1alpha2.Window{{Schedule: "never"}}}
	req.Object.Raw = encoded(t, policy)
	var line string
	ctx := log.IntoContext(t.Context(), funcr.New(func(_, args string) { line = args }, funcr.Options{}))
	(&PolicyWebhook{Reader: webhook(t).Reader, Now: noon}).Handle(ctx, req)
	if want := `"level"=0 "msg"="Denied a policy" "policy"="prod" "user"="` + dev + `"`; line != want {
		t.Errorf("it logs %q, want %q", line, want)
	}
}
