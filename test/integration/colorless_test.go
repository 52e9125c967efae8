// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/test/framework"
)

func TestATemplateWithoutServicesStartsAfterItsApproval(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	runs := func(version string) error {
		if o := s.partObject(t, "deployments", shopName); o == nil || !strings.Contains(fmt.Sprint(o.Object["spec"]), ":"+version) {
			return fmt.Errorf("got %v\n%s", o, framework.Describe(s.Release(t)))
		}
		return nil
	}
	var digests []string
	for _, version := range []string{"v1", "v2"} {
		s.Apply(t, "dev", s.manifest(t, version, withoutServices))
		digest := s.AwaitTested(t)
		deployments, err := s.admin.resource("deployments", s.Namespace).List(framework.Context(), metav1.ListOptions{})
		if err != nil || len(deployments.Items) != len(digests) || runs(version) == nil {
			t.Errorf("%s runs before its approval: %v (%v)", version, deployments, err)
		}
		s.Approve(t, "alice", digest)
		s.Approve(t, "bob", digest)
		framework.Eventually(t, "the worker runs "+version, func() error { return runs(version) })
		s.AwaitStable(t)
		digests = append(digests, digest)
	}
	if st := s.Release(t).Status; st.Replicas == 0 || !strings.Contains(st.Selector, v1alpha1.PartLabel) {
		t.Errorf("an autoscaler would see %d Pods by %q", st.Replicas, st.Selector)
	}
	s.Annotate(t, "dev", v1alpha1.RollbackAnnotation, digests[1])
	framework.Eventually(t, "the worker runs v1 again", func() error { return runs("v1") })
}
