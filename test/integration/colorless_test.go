// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestATemplateWithoutServicesStartsAfterItsApproval(t *testing.T) {
	together(t)
	s := openShop(t)
	runs := func(version string) string {
		if o := s.partObject(t, "deployments", v1alpha1.MainWorker); o == nil || !strings.Contains(fmt.Sprint(o.Object["spec"]), ":"+version) {
			return fmt.Sprint(o) + "\n" + standing(s.release(t))
		}
		return ""
	}
	var digests []string
	for _, version := range []string{"v1", "v2"} {
		s.mustApply(t, "dev", s.manifest(t, version, withoutServices))
		digest := s.awaitTested(t)
		deployments, err := s.admin.resource("deployments", s.namespace).List(within(t), metav1.ListOptions{})
		if err != nil || len(deployments.Items) != len(digests) || runs(version) == "" {
			t.Errorf("%s runs before its approval: %v (%v)", version, deployments, err)
		}
		s.mustVote(t, "alice", digest)
		s.mustVote(t, "bob", digest)
		eventually(t, "the worker runs "+version, func() string { return runs(version) })
		s.awaitStable(t)
		digests = append(digests, digest)
	}
	if st := s.release(t).Status; st.Replicas == 0 || !strings.Contains(st.Selector, v1alpha1.PartLabel) {
		t.Errorf("an autoscaler would see %d Pods by %q", st.Replicas, st.Selector)
	}
	if err := s.annotate(t, "dev", v1alpha1.RollbackAnnotation, digests[1]); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the worker runs v1 again", func() string { return runs("v1") })
}
