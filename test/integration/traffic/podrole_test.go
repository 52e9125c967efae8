// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// awaitRoles waits until the Pods have these roles, such as "api:v1=active shop:v1=".
func awaitRoles(t *testing.T, s harness.WholeChart, want string) {
	t.Helper()
	framework.Eventually(t, "the roles are "+want, func() error {
		var roles []string
		for _, pod := range s.Pods(t, client.MatchingLabels{}) {
			tag := imageref.Parse(pod.Spec.Containers[0].Image).Tag
			roles = append(roles, pod.Labels["app"]+":"+tag+"="+pod.Labels[v1alpha2.RoleLabel])
		}
		slices.Sort(roles)
		if got := strings.Join(roles, " "); got != want {
			return fmt.Errorf("they are %s", got)
		}
		return nil
	})
}

func TestAPodLearnsItsRole(t *testing.T) {
	harness.SharedPool.Join(t)
	const values = `apps: {shop: {}, api: {}}, release: {podRoleLabel: %t, abortScaleDownDelaySeconds: 600, scaleDownDelaySeconds: 600,
		keepPreviousPods: true, ` + harness.ListsAPI + `}`
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", fmt.Sprintf(values, true))
	awaitRoles(t, s, "api:v1=active shop:v1=active")

	t.Log("a candidate without the field changes no label, and a replacement Pod gets its role")
	s.Propose(t, "v2", fmt.Sprintf(values, false))
	active := s.ActivePods(t)[0]
	framework.Must(t, s.Server.Client(t, framework.Admin).Delete(framework.Context(), &active))
	awaitRoles(t, s, "api:v1=active shop:v1=active shop:v2=")

	s.Propose(t, "v3", fmt.Sprintf(values, true))
	awaitRoles(t, s, "api:v1=active shop:v1=active shop:v3=candidate")
	s.AwaitActive(t, s.VoteAtGate(t))
	awaitRoles(t, s, "api:v3=active shop:v1=previous shop:v3=active")
	s.RollBack(t)
	awaitRoles(t, s, "api:v1=active shop:v1=active shop:v3=previous")
}
