// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestReleasesAreCounted checks that a list with limit 1 returns the number of the remaining
// Releases. The webhook uses this to count them.
func TestReleasesAreCounted(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	for _, name := range []string{"one", "two", "three"} {
		o := harness.Object(t, harness.ReleaseText(name))
		o.SetNamespace(s.Namespace)
		s.Apply(t, "dev", o)
	}
	list, err := s.AsAccount(t, framework.SystemNamespace, framework.WebhookName).Resource("releases", s.Namespace).List(framework.Context(),
		metav1.ListOptions{Limit: 1})
	if err != nil {
		t.Fatal(err)
	}
	if more := list.GetRemainingItemCount(); len(list.Items) != 1 || more == nil || *more != 2 {
		t.Errorf("sec/107: a list of 3 Releases returns %d, with remainingItemCount %v", len(list.Items), more)
	}
}
