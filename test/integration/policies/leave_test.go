// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/integration/harness"
)

// holdStage has the workloads that an uninstallation can leave.
func holdStage(t *testing.T) *harness.Stage {
	s := templateStage(t)
	for _, name := range []string{"left", "resumed"} {
		s.Put(t, "dev", harness.Object(t, strings.ReplaceAll(harness.ReferencedText, "NAME", name)))
		s.Alter(t, "operator", "deployments/"+name, harness.All(harness.Annotate(v1alpha2.PausedByAnnotation, "shop"), harness.Set("spec.paused", name == "left")))
	}
	s.Put(t, "dev", harness.Object(t, harness.InvoicesText))
	s.Alter(t, "operator", "cronjobs/invoices", harness.All(harness.Label(v1alpha2.TemplateOfLabel, "shop"), harness.Set("spec.suspend", true)))
	s.Put(t, "dev", harness.Object(t, statefulSetText("db", held, harness.Annotate(v1alpha2.PausedByAnnotation, "shop"))))
	s.Put(t, "dev", harness.Object(t, statefulSetText("resumed", harness.Annotate(v1alpha2.PausedByAnnotation, "shop"))))
	s.WithoutOperatorsRole(t)
	return s
}

func holdRules() []rule {
	newTemplate := harness.Set("spec.template.spec.serviceAccountName", "other")
	return []rule{{
		policy: harness.HoldPolicy, says: "first run: kubectl countersign leave ",
		refused: []harness.Attempt{
			{What: "the Deployment of a Release", Who: "dev", On: "deployments/shop", Change: newTemplate},
			{What: "the Deployment of a deleted Release", Who: "dev", On: "deployments/left", Change: newTemplate},
			{What: "the StatefulSet of a deleted Release", Who: "dev", On: "statefulsets/db", Change: newTemplate},
			{What: "the template of a CronJob", Who: "dev", On: "cronjobs/invoices",
				Change: harness.Set("spec.jobTemplate.spec.template.spec.serviceAccountName", "other")},
			{What: "the schedule of a CronJob", Who: "dev", On: "cronjobs/invoices", Change: harness.Set("spec.schedule", "0 0 2 1 *")},
		},
		admitted: []harness.Attempt{
			{What: "other replicas", Who: "dev", On: "deployments/shop", Change: harness.Set("spec.replicas", int64(2))},
			{What: "deleted", Who: "dev", On: "deployments/shop"},
			{What: "resumed", Who: "dev", On: "deployments/left", Change: harness.Set("spec.paused", false)},
			{What: "a Deployment that leave has resumed", Who: "dev", On: "deployments/resumed", Change: newTemplate},
			{What: "other replicas of a StatefulSet", Who: "dev", On: "statefulsets/db", Change: harness.Set("spec.replicas", int64(2))},
			{What: "a StatefulSet that leave has resumed", Who: "dev", On: "statefulsets/resumed", Change: newTemplate},
			{What: "another Deployment", Who: "dev", On: "deployments/own", Change: newTemplate},
		},
	}}
}

func TestHoldPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	run(t, holdStage(t), holdRules()[0])
}
