// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestKubectlShowsVersionsAndAShortStatus(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1", framework.WithReplicas(2), framework.WithHTTPProbe(1))
	s.AwaitStable(t)
	s.Deploy(t, "v2", framework.WithReplicas(2), framework.WithHTTPProbe(1))
	kubectl := func(verb string) string {
		out, err := s.TryKubectl(t, "dev", verb, "release", harness.ShopName, "--namespace", s.Namespace, "--cache-dir", t.TempDir())
		if err != nil {
			t.Fatalf("kubectl %s: %v: %s", verb, err, out)
		}
		return out
	}

	const want = "NAME PHASE AVAILABLE ACTIVE CANDIDATE APPROVALS WAITING-FOR AGE shop AwaitingApproval True v1 v2 0/2 "
	if got := strings.Join(strings.Fields(kubectl("get")), " "); !strings.HasPrefix(got, want) {
		t.Errorf("kubectl get prints %q, want it to begin with %q", got, want)
	}

	const maxLines = 110
	description := kubectl("describe")
	_, status, found := strings.Cut(description, "\nStatus:\n")
	status, _, _ = strings.Cut(status, "\nEvents:")
	if lines := strings.Count(status, "\n"); !found || lines > maxLines {
		t.Errorf("kubectl describe needs %d lines for the status, want at most %d:\n%s", lines, maxLines, description)
	}
}
