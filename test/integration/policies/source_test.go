// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/integration/harness"
)

const templatePolicy = "workloads-run-as-approved.countersign.dev"

// templateStage has a Deployment that a Release lists, and another one.
func templateStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	for _, name := range []string{"shop", "own"} {
		s.Put(t, "dev", harness.Object(t, strings.ReplaceAll(harness.ReferencedText, "NAME", name)))
	}
	s.Alter(t, "operator", "deployments/shop", harness.All(harness.Label(v1alpha2.TemplateOfLabel, "shop"), harness.Set("spec.paused", true)))
	return s
}

func TestTemplatePolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := templateStage(t)
	for _, r := range templateRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

func templateRules() []rule {
	return []rule{{
		policy: templatePolicy, row: "sec/261", says: "You cannot resume ",
		refused: []harness.Attempt{
			{What: "resumed", Who: "dev", On: "deployments/shop", Change: harness.Set("spec.paused", false)},
			{What: "moved to another Release", Who: "dev", On: "deployments/shop", Change: harness.Label(v1alpha2.TemplateOfLabel, "other")},
		},
		admitted: []harness.Attempt{
			{What: "another template", Who: "dev", On: "deployments/shop", Change: harness.Set("spec.template.spec.serviceAccountName", "other")},
			{What: "deleted", Who: "dev", On: "deployments/shop"},
			{What: "resumed by the operator", Who: "operator", On: "deployments/shop", Change: harness.Set("spec.paused", false)},
			{What: "another Deployment", Who: "dev", On: "deployments/own", Change: harness.Set("spec.replicas", int64(2))},
		},
	}, {
		policy: templatePolicy, row: "sec/260", says: "You cannot write who changed ",
		refused: []harness.Attempt{
			{What: "a record of another person", Who: "dev", On: "deployments/own", Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 alice@example.com x")},
			{What: "an invented record below one's own", Who: "dev", On: "deployments/shop",
				Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+harness.Email("dev")+" x,v1 alice@example.com y")},
		},
		admitted: []harness.Attempt{
			{What: "a record of one's own", Who: "dev", On: "deployments/own", Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+harness.Email("dev")+" x")},
		},
	}}
}
