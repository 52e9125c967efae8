// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/integration/harness"
)

// This file has the scenarios of TestAdvice in which the policy itself stands in the way.

func breakGlassLine(digest string) string {
	return "kubectl annotate release shop '" + v1alpha2.BreakGlassAnnotation + "=" + digest + ";INC-1;down'"
}

// passFreeze meets each hold that break-glass does not override.
func (s reader) passFreeze(t *testing.T) {
	s.Allow(t, s.Namespace, "view", "group:sre-oncall")
	s.installFirstVersion(t)
	digest := s.awaitVersion(t, "v1")
	request := "kubectl countersign break-glass shop --ticket INC-1 --reason down --digest " + digest

	s.ChangePolicy(t, `{"changeFreeze": {"reason": "holidays"}}`)
	s.awaitOutput(t, "erin", breakGlassLine(digest)+" --dry-run=server", false, "has a change freeze")
	s.run(t, "admin", commandAfter(t, s.fail(t, "erin", request, "spec.windows.exclude"), "to end it with"))
	day := func(offset int) string { return time.Now().UTC().AddDate(0, 0, offset).Format(time.RFC3339) }
	s.ChangePolicy(t, fmt.Sprintf(`{"windows": {"exclude": [{"from": %q, "to": %q}]}}`, day(-1), day(7)))
	s.awaitOutput(t, s.approvers[0], approveLine(digest)+" --dry-run=server", false, "would expire before the next change window")

	s.run(t, "dev", "kubectl countersign pause shop")
	s.run(t, "erin", commandAfter(t, s.fail(t, "erin", request, "the Release is paused"), "repeat your request"))

	vetoer := s.approvers[0]
	s.Reject(t, vetoer, digest)
	s.fail(t, "erin", breakGlassLine(digest), "rejected by "+harness.Email(vetoer))
	denial := s.fail(t, "erin", "kubectl annotate release shop "+v1alpha2.VotePrefix+vetoer+"-", "would change nothing")
	s.run(t, vetoer, strings.ReplaceAll(commandAfter(t, denial, "can withdraw it"), "DIGEST", digest))

	s.awaitVersion(t, "v1")
	s.awaitOutput(t, "erin", request, true, "Used break-glass")
	s.awaitTraffic(t, "v1", 1)
}

// nameAuthorOfPipeline has an active revision that is older than the requirements of the policy.
func (s reader) nameAuthorOfPipeline(t *testing.T) {
	s.installFirstVersion(t)
	s.promoteVersion(t, "v1")
	s.ChangePolicy(t, `{"requirements": {"minObservationSeconds": 3}}`)
	tooShort := s.releaseManifest(t, harness.Set("spec.minReadySeconds", int64(1)))
	s.awaitOutput(t, "dev", applyLine(t, tooShort, "--server-side --force-conflicts --dry-run=server"), false, "write at least 3")
	apply := func(user, version string, observation int64) {
		s.Apply(t, user, s.deploymentManifest(t, version))
		s.Apply(t, user, s.releaseManifest(t, harness.Set("spec.observationSeconds", observation)))
	}
	apply("bot", "v2", 3)
	s.awaitMessage(t, v1alpha2.ConditionApproved, "apply the active revision, wait until")
	s.repeatBreakGlass(t)

	apply("dev", "v1", sampleObservation)
	s.AwaitApproved(t, v1alpha2.ReasonNoCandidate)
	apply("dev", "v2", 3)
	s.promoteVersion(t, "v2", s.extraApprover)

	// The policy does not deny a rollback by apply either.
	apply("dev", "v1", sampleObservation)
	s.awaitTraffic(t, "v1", 1)
}

// repeatBreakGlass needs a candidate with an unknown author, which one request does not promote.
func (s reader) repeatBreakGlass(t *testing.T) {
	s.Allow(t, s.Namespace, "view", "group:sre-oncall")
	digest := s.Release(t).Status.Candidate.Digest
	request := "kubectl countersign break-glass shop --ticket INC-1 --reason down --digest " + digest
	s.run(t, "erin", request)
	s.run(t, "erin", request)
	s.ChangePolicy(t, `{"changeFreeze": {"reason": "holidays"}}`)
	s.run(t, "admin", commandAfter(t, s.awaitOutput(t, "erin", request, false, "has a change freeze"), "to end it with"))
}

var listsReport = harness.Set("spec.workloads", []any{harness.FieldsOf{"name": harness.ShopName}, harness.FieldsOf{"name": "report", "kind": "CronJob", "optional": true}})

func (s reader) reportManifest(t *testing.T) *unstructured.Unstructured {
	container := harness.FieldsOf{"name": "app", "image": "registry/report:v1" + harness.SomeDigest, "securityContext": restricted()}
	job := harness.FieldsOf{"template": harness.FieldsOf{"spec": harness.FieldsOf{"restartPolicy": "Never", "containers": []any{container}}}}
	spec := harness.FieldsOf{"schedule": "0 0 1 1 *", "jobTemplate": harness.FieldsOf{"spec": job}}
	return s.Object("batch/v1", "CronJob", "report", harness.FieldsOf{}, harness.FieldsOf{"spec": spec})
}

func (s reader) awaitWorkloads(t *testing.T, count int) {
	t.Helper()
	s.Await(t, fmt.Sprint("the candidate has ", count, " workloads"), func(r *v1alpha2.Release) bool {
		return r.Status.Candidate != nil && len(r.Status.Candidate.Sources) == count
	})
}

// turnOffOptionalObjects expects that neither removal needs an extra approver.
func (s reader) turnOffOptionalObjects(t *testing.T) {
	optional := harness.FieldsOf{"configMapRef": harness.FieldsOf{"name": "settings", "optional": true}}
	s.WriteSettings(t, "dev", "one")
	s.Apply(t, "dev", s.releaseManifest(t, listsReport))
	s.applyDeployment(t, "v1", harness.First("spec.template.spec.containers", "envFrom", []any{optional}))
	s.Apply(t, "dev", s.reportManifest(t))
	s.awaitWorkloads(t, 2)
	s.promoteVersion(t, "v1")

	s.run(t, "dev", "kubectl delete cronjob report")
	s.awaitMessage(t, v1alpha2.ConditionApproved, "remove the workload and its Services from the Release")
	s.Apply(t, "dev", s.releaseManifest(t))
	s.promoteVersion(t, "v1")

	s.run(t, "dev", "kubectl delete configmap settings")
	s.awaitMessage(t, v1alpha2.ConditionApproved, "remove its optional reference")
	s.applyDeployment(t, "v2")
	s.promoteVersion(t, "v2")
}
