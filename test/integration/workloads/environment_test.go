// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// These are values of the whole chart, in which api is blue/green too.
const (
	listsBlueGreenAPI = `services: [{name: shop}, {name: api}], workloads: [{name: shop}, {name: api}]`
	withBlueGreenAPI  = `apps: {shop: {}, api: {}}, release: {` + listsBlueGreenAPI + `}`
)

// budgetOfChart returns a PodDisruptionBudget for the value "objects".
func budgetOfChart(app string) string {
	return fmt.Sprintf(`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: %s},
		spec: {maxUnavailable: 1, selector: {matchLabels: {app: %[1]s}}}}`, app)
}

func rolloutStatus(t *testing.T, s harness.WholeChart, deployment string) (output string, err error) {
	t.Helper()
	return s.TryKubectl(t, "dev", "-n", s.Namespace, "rollout", "status", "deployment/"+deployment, "--timeout="+framework.Timeout.String())
}

func TestBlueGreenWorkloadsSwitchTogether(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	budgets := `objects: [` + budgetOfChart("shop") + `, ` + budgetOfChart("api") + `]`
	plain := `apps: {shop: {replicas: 2}, api: {}}, ` + budgets
	listed := plain + `, release: {observationSeconds: 600, ` + listsBlueGreenAPI + `}`
	expectServing := func(tag string) {
		t.Helper()
		s.WantsReached(t, "shop", "shop:"+tag+" shop:"+tag)
		s.WantsReached(t, "api", "api:"+tag)
		s.AwaitBudget(t, "shop", 2, 2)
		s.AwaitBudget(t, "api", 1, 1)
	}
	s.DeployChart(t, "v1", plain)
	s.AwaitReached(t, "shop", "shop:v1 shop:v1")
	s.AwaitReached(t, "api", "api:v1")
	s.Propose(t, "v1", listed)

	t.Log("each rollout is complete when its preview works, while the adopted Pods serve")
	s.DeployChart(t, "v2", listed)
	for deployment, preview := range map[string]string{"shop": "shop:v2 shop:v2", "api": "api:v2"} {
		output, err := rolloutStatus(t, s, deployment)
		harness.WantsOutput(t, output, err == nil, []string{"successfully rolled out"})
		s.AwaitReached(t, deployment+"-preview", preview)
	}
	s.AwaitSources(t)
	s.AwaitGate(t)
	s.WantsReached(t, "shop", "shop:v1 shop:v1")
	s.WantsReached(t, "api", "api:v1")

	t.Log("one approval and one rollback cover both")
	color := s.AwaitActive(t, s.VoteAtGate(t)).Status.Active.Color
	expectServing("v2")
	t.Run("sec/21 a developer cannot delete the Deployment of the second workload", func(t *testing.T) {
		err := harness.DeleteBy(framework.Context(), s.People["dev"].Resource("deployments", s.Namespace), "delete", "api-"+string(color),
			metav1.DeleteOptions{})
		framework.ExpectDenied(t, "the deletion", err, "belongs to Release shop")
	})
	s.RollBack(t)
	expectServing("v1")
	s.AwaitRecorded(t, "Promote Rollback")

	t.Log("a broken API fails its rollout, and no Service switches")
	s.DeployChart(t, "v3", `apps: {shop: {replicas: 2}, api: {`+harness.NeverReady+`}}, `+budgets+`,
		release: {progressDeadlineSeconds: 10, `+listsBlueGreenAPI+`}`)
	output, err := rolloutStatus(t, s, "api")
	harness.WantsOutput(t, output, err != nil, []string{"exceeded its progress deadline"})
	expectServing("v1")
}

func TestAChangeOfStrategyIsARevision(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, after, replaced string }{
		"to BlueGreen": {harness.WithAPI, withBlueGreenAPI, "api-active"},
		"to InPlace":   {withBlueGreenAPI, harness.WithAPI, ""},
	} {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenWholeChart(t)
			s.Ship(t, "v1", c.before)
			s.AwaitReached(t, "api", "api:v1")
			s.Propose(t, "v2", c.after)
			s.WantsReached(t, "api", "api:v1")

			s.AwaitActive(t, s.VoteAtGate(t))
			s.WantsReached(t, "api", "api:v2")
			if c.replaced != "" {
				s.AwaitGone(t, "deployments", c.replaced) // so the rollback has to start it again
			}
			s.AwaitStable(t)

			s.RollBack(t)
			s.WantsReached(t, "shop", "shop:v1")
			if got := s.Reached(t, "api"); !strings.HasPrefix(got, "api:v1") || strings.Contains(got, "v2") {
				t.Errorf("Service api reaches %q after the rollback", got)
			}
		})
	}
}

func TestAChartValueTurnsAnOptionalWorkloadOnAndOff(t *testing.T) {
	harness.SharedPool.Join(t)
	const release = `release: {services: [{name: shop}, {name: api}], workloads: [{name: shop}, {name: api, optional: true}]}`
	const off, on = `apps: {shop: {}}, ` + release, `apps: {shop: {}, api: {}}, ` + release
	s := harness.OpenWholeChart(t)
	s.AddThirdApprover(t)
	s.Ship(t, "v1", off)
	generation := s.Release(t).Generation

	if candidate := s.Propose(t, "v2", on); !slices.Equal(candidate.Authors, []string{harness.Email("dev")}) {
		t.Errorf("the authors are %v", candidate.Authors)
	}
	s.AwaitReached(t, "api-preview", "api:v2")
	s.WantsReached(t, "api", "")
	s.AwaitActive(t, s.VoteAtGate(t))
	s.WantsReached(t, "api", "api:v2")
	s.AwaitStable(t)

	digest := s.Propose(t, "v2", off).Digest // with v1, this would be a rollback
	s.WantsReached(t, "api", "api:v2")
	s.Approve(t, "carol", digest)
	s.PromoteCandidate(t, digest)
	s.DeleteAsAdvised(t, "api")
	s.WantsReached(t, "shop", "shop:v2")
	if now := s.Release(t).Generation; now != generation {
		t.Errorf("the generation of the Release has changed from %d to %d", generation, now)
	}
}

func TestARunningDeploymentIsListedAfterTheFirstPromotion(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenWholeChart(t)
	s.Ship(t, "v1", `apps: {shop: {}, api: {}}, release: {paused: false}`)
	s.AwaitReached(t, "api", "api:v1")
	s.Propose(t, "v1", withBlueGreenAPI)
	s.AwaitWarning(t, "no workload for Service api", "irreversible")

	t.Log("its adopted Pod serves alone until the promotion")
	s.Propose(t, "v2", withBlueGreenAPI)
	s.AwaitReached(t, "api-preview", "api:v2")
	s.WantsReached(t, "api", "api:v1")
	active := s.AwaitActive(t, s.VoteAtGate(t)).Status.Active
	s.WantsReached(t, "api", "api:v2")
	s.WantsReached(t, "shop", "shop:v2")
	if !active.Irreversible {
		t.Error("the operator could roll back automatically, and leave Service api without Pods")
	}
}
