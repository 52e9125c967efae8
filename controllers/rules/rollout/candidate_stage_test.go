// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/configcopy"
	corev1 "k8s.io/api/core/v1"
)

func TestPickingTheCandidate(t *testing.T) {
	step := func(p *plan) { p.candidate.pick() }
	testStep(t, all(withCandidate, greenGone), step, []row{
		{"the same revision", asIs, noEffect},
		{"a new revision", noCandidate, "event CandidateDetected, +candidate, sequence=3"},
		{"its Deployment exists", all(withCandidate, noDigest), "candidate.digest=..., candidate.policies=..."},
		{"a newer revision", func(p *plan) { p.Revision = "r3" },
			"event CandidateDetected, -candidate.digest, -candidate.readyTime, candidate.revision=r3, candidate.sequence=3, " +
				"-candidate.size, candidate.startTime=now, -candidate.templateHash, -candidate.testTime, -candidate.testedReplicas, " +
				"sequence=3"},
		{"the spec returns to the active revision", func(p *plan) { p.Revision = "r1" }, "-candidate"},
		{"before the first promotion", noActive, noEffect},
		{"during a switch", all(noCandidate, promoting), noEffect},
		{"an invalid spec", all(noCandidate, func(p *plan) { p.Problems = []string{"invalid"} }), noEffect},
		{"a ConfigMap is missing", all(noCandidate, func(p *plan) { p.Config.Missing = []string{"settings"} }), noEffect},
		{"another author", func(p *plan) { p.Authors.Names = []string{"eve"} }, "candidate.authors=[dev eve]"},
		{"an author without a receipt", func(p *plan) { p.Authors = Authors{Names: []string{"eve"}} }, noEffect},
		{"its color has become active", func(p *plan) { p.candidate.status.Color = blue }, "candidate.color=green"},
		{"an unknown author of a ConfigMap", settingsWanted, "candidate.unknownAuthorOf=..."},
	})
}

func TestUnknownAuthorOfTheCandidate(t *testing.T) {
	step := func(p *plan) { p.candidate.addConfigAuthors() }
	testStep(t, withCandidate, step, []row{
		{"all authors are known", asIs, noEffect},
		{"a known person changed a ConfigMap", all(settingsWanted, func(p *plan) {
			ref := v1alpha1.ConfigRef{Kind: settings.Kind, Name: settings.Name}
			p.Config.Changes = map[v1alpha1.ConfigRef][]configcopy.Change{ref: {{Hash: "c1", Authors: []string{"eve"}}}}
		}),
			"candidate.authors=[dev eve]"},
		{"too many authors", manyAuthors, "candidate.unknownAuthorOf=..."},
		{"the adopted Deployment is unchanged", adopting, noEffect},
		{"the adopted Deployment changed", all(adopting, func(p *plan) { p.serving.adopted.Changed = true }),
			"candidate.unknownAuthorOf=Deployment old"},
		{"it changed before an earlier promotion", func(p *plan) { p.serving.adopted = &v1alpha1.AdoptedStatus{Changed: true} }, noEffect},
		{"its reference was removed", all(noActive, func(p *plan) { p.candidate.status.UnknownAuthorOf = "Deployment old" }), noEffect},
		{"a ConfigMap is no longer used", all(noActive, func(p *plan) { p.candidate.status.UnknownAuthorOf = "ConfigMap settings" }),
			"-candidate.unknownAuthorOf"},
	})
}

func TestAuthorOfAReset(t *testing.T) {
	var earlier v1alpha1.ConfigCopy
	reset := all(withCandidate, settingsWanted, func(p *plan) {
		p.serving.active.Config, earlier = settingsOnly, settings
		earlier.Hash = "c2"
	})
	ask := func(p *plan) any {
		p.candidate.addConfigAuthors(earlier)
		p.candidate.addConfigAuthors() // the next decision
		return fmt.Sprint(p.candidate.status.Authors, p.candidate.status.UnknownAuthorOf)
	}
	resetBy := func(names ...string) func(*plan) {
		return func(p *plan) {
			ref := v1alpha1.ConfigRef{Kind: settings.Kind, Name: settings.Name}
			p.Config.Changes = map[v1alpha1.ConfigRef][]configcopy.Change{ref: {{Hash: "c2", Authors: []string{"dev"}}, {Hash: "c1", Authors: names}}}
		}
	}
	var crowd []string
	for i := range authorLimit {
		crowd = append(crowd, fmt.Sprint(i))
	}
	testAnswer(t, reset, ask, []row{
		{"sec/235 by an unknown author", asIs, "[dev]ConfigMap settings back to the active data, candidate.unknownAuthorOf=..."},
		{"sec/235 by more people than the status holds", resetBy(crowd...), "[dev]ConfigMap settings back to the active data, candidate.unknownAuthorOf=..."},
		{"sec/235 by an approver", resetBy("eve"), "[dev eve], candidate.authors=[dev eve]"},
		{"the data never changed", func(*plan) { earlier = settings }, "[dev]"},
		{"another name", func(*plan) { earlier.Name = "other" }, "[dev]"},
		{"another kind", func(*plan) { earlier.Kind = v1alpha1.Secret }, "[dev]"},
		{"other data than the active one", func(p *plan) { p.serving.active.Config = nil }, "[dev]ConfigMap settings, candidate.unknownAuthorOf=..."},
	})
}

// A number that people may have used is never used again.
func TestNumberOfAChangedCandidate(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*plan)
		want   int64
	}{
		"it waits for more changes": {noDigest, 2},
		"it has a digest":           {asIs, 3},
		"it was aborted":            {all(noDigest, aborted), 3},
	} {
		base := all(withCandidate, func(p *plan) { p.Revision, p.candidate.status.StartTime = "r3", *ago(0) })
		ask := func(p *plan) any {
			next := *p.candidate
			next.pick()
			return next.status.Sequence
		}
		testAnswer(t, base, ask, []row{{name, c.change, fmt.Sprint(c.want)}})
	}
}

func manyAuthors(p *plan) {
	for i := range authorLimit + 1 {
		p.candidate.status.Authors = append(p.candidate.status.Authors, fmt.Sprint(i))
	}
}

func digestComputed(p *plan) { noDigest(p); p.candidate.refreshDigest() }

func portChanged(p *plan) { p.Services[0].Ports = []corev1.ServicePort{{Port: 81}} }

func vetoed(p *plan) {
	p.Votes = []approval.Vote{{Slot: "bob", User: "bob", Decision: approval.Reject, Digest: p.candidate.status.Digest, At: noon}}
}

func stricterPolicy(p *plan) { p.Policies[0].ValidFor = time.Minute }

func TestRefreshingTheDigest(t *testing.T) {
	step := func(p *plan) { p.candidate.refreshDigest() }
	testStep(t, all(withCandidate, digestComputed), step, []row{
		{"nothing changed", asIs, noEffect},
		{"the first digest", noDigest, "candidate.digest=..."},
		{"a port changed", portChanged,
			"event CandidateDetected, candidate.digest=..., -candidate.readyTime, candidate.sequence=3, -candidate.testTime, " +
				"candidate.votesEndedBy=..., sequence=3"},
		{"the new digest is stable", all(portChanged, func(p *plan) { p.candidate.refreshDigest() }), noEffect},
		{"a stricter policy", stricterPolicy, noEffect},
		{"a new digest covers the stricter policy", all(stricterPolicy, portChanged),
			"event CandidateDetected, candidate.digest=..., candidate.policies=..., -candidate.readyTime, candidate.sequence=3, " +
				"-candidate.testTime, candidate.votesEndedBy=..., sequence=3"},
		{"the first digest covers the stricter policy", all(stricterPolicy, noDigest), "candidate.digest=..., candidate.policies=..."},
		{"a veto keeps the digest", all(portChanged, vetoed, func(p *plan) { p.Release.Generation = 2 }), "candidate.observedGeneration=2"},
		{"a changed Deployment", all(noDigest, greenChanged), noEffect},
		{"a missing Service", all(noDigest, serviceGone), noEffect},
		{"a fault", all(noDigest, func(p *plan) { p.inspection.block(v1alpha1.ReasonInvalidSpec, "") }), noEffect},
		{"the cluster is unknown", func(p *plan) { p.Cluster = "" }, "block InvalidSpec"},
	})
}

func TestVetoesThatKeepTheDigest(t *testing.T) {
	noPolicy := func(p *plan) { p.Policies = nil }
	testAnswer(t, all(withCandidate, digestComputed, vetoed), func(p *plan) any { return p.candidate.mayBeVetoed() }, []row{
		{"a veto", asIs, "true"},
		{"a rejection without a veto right", func(p *plan) { p.Votes[0].User = "eve" }, "false"},
		{"somebody deleted the policy", noPolicy, "true"},
		{"the authors are unknown", func(p *plan) { p.Authors.Known = false }, "true"},
		{"an approval without a policy", all(noPolicy, func(p *plan) { p.Votes[0].Decision = approval.Approve }), "false"},
		{"an old rejection without a policy", all(noPolicy, func(p *plan) { p.Votes[0].Digest = "other" }), "false"},
	})
}

func TestPoliciesThatTheDigestCovers(t *testing.T) {
	ask := func(p *plan) any { return p.covered(p.candidate.status)[0].ValidFor }
	testAnswer(t, all(withCandidate, digestComputed, stricterPolicy), ask, []row{
		{"the recorded ones if the current ones are stricter", asIs, "1h0m0s"},
		{"the current ones if they are less strict", func(p *plan) { p.Policies[0].ValidFor = 2 * time.Hour }, "2h0m0s"},
		{"the current ones if none are recorded", func(p *plan) { p.candidate.status.Policies = "" }, "1m0s"},
		{"the current ones if a rejection may have become a veto", all(vetoed, func(p *plan) {
			p.Votes[0].User = "eve"
			p.Policies[0].Rules = append(p.Policies[0].Rules, approval.Rule{Name: "security", RequiredApprovals: 1, Groups: []string{"security"}, CanVeto: true})
		}), "1m0s"},
	})
}

func TestPoliciesFitInTheStatus(t *testing.T) {
	ask := func(p *plan) any { return policyJSON(p.Policies) != "" }
	testAnswer(t, asIs, ask, []row{
		{"short", asIs, "true"},
		{"too long", func(p *plan) { p.Policies[0].Name = strings.Repeat("a", policyJSONLimit) }, "false"},
	})
}

func TestDeploymentOfTheCandidate(t *testing.T) {
	ask := func(p *plan) any { return deployed(p.candidate.status, p.Green) }
	testAnswer(t, withCandidate, ask, []row{
		{"unchanged", asIs, "true"},
		{"no hash is recorded yet", func(p *plan) { p.candidate.status.TemplateHash = "" }, "true"},
		{"terminating", greenTerminating, "false"},
		{"foreign", greenForeign, "false"},
		{"changed", greenChanged, "false"},
		{"another revision", func(p *plan) { p.Green.Revision = "r0" }, "false"},
		{"restarted", func(p *plan) { p.Green.Restarts = 1 }, "false"},
	})
}

func TestCandidateMayUseTheIdleColor(t *testing.T) {
	ask := func(p *plan) any { return p.candidate.workable() }
	testAnswer(t, withCandidate, ask, []row{
		{"the color is free", asIs, "true"},
		{"no candidate", noCandidate, "false"},
		{"halted", aborted, "false"},
		{"during a switch", promoting, "false"},
		{"a canceled switch can still happen", canceled, "false"},
		{"a canceled switch just happened", lateSwitchUndone, "false, wake 29s"},
		{"the observation needs the color", all(withPrevious, observed), "false"},
		{"an observation without a previous revision", observed, "true"},
		{"after the observation", withPrevious, "true"},
		{"a rollback needs the color", restoring, "false"},
		{"paused", func(p *plan) { p.Release.Spec.Paused = true }, "false"},
		{"a fault", func(p *plan) { p.candidate.block(v1alpha1.ReasonInvalidSpec, "") }, "false"},
		{"the color has endpoints", greenInUse, "false"},
		{"traffic just left the color", justLeftGreen, "false, wake 2s"},
	})
}

func TestAbortingTheCandidate(t *testing.T) {
	step := func(p *plan) { p.candidate.abort() }
	testStep(t, all(withCandidate, requested(v1alpha1.AbortAnnotation, "d2")), step, []row{
		{"on request", asIs, "event ReleaseHalted, +candidate.halted"},
		{"no candidate", noCandidate, noEffect},
		{"already halted", aborted, noEffect},
		{"during a switch", promoting, noEffect},
		{"no digest and no request", all(noDigest, func(p *plan) { p.Release.Annotations = nil }), noEffect},
	})
}

func TestRetryingTheCandidate(t *testing.T) {
	step := func(p *plan) { p.candidate.retry() }
	testStep(t, all(withCandidate, aborted, requested(v1alpha1.RetryAnnotation, "d2")), step, []row{
		{"the images and the template hash stay", func(p *plan) { p.candidate.status.Images = []string{"app@1"} },
			"event CandidateRetried, -candidate.digest, -candidate.halted, -candidate.readyTime, candidate.sequence=3, " +
				"-candidate.size, candidate.startTime=now, -candidate.testTime, -candidate.testedReplicas, sequence=3"},
		{"no request", func(p *plan) { p.Release.Annotations = nil }, noEffect},
		{"no candidate", noCandidate, noEffect},
		{"sec/225 a veto", vetoed, noEffect},
		{"not halted", func(p *plan) { p.candidate.status.Halted = nil }, noEffect},
		{"after a rollback", func(p *plan) { p.candidate.status.Halted.Reason = v1alpha1.ReasonRolledBack }, noEffect},
		{"during a switch", switchRequested, noEffect},
		{"the spec has changed", func(p *plan) { p.Revision = "r3" }, noEffect},
	})
}

func TestPreparingTheCandidate(t *testing.T) {
	step := func(p *plan) { p.candidate.prepare() }
	testStep(t, withCandidate, step, []row{
		{"it is complete", asIs, noEffect},
		{"no candidate", noCandidate, noEffect},
		{"its size is recorded", func(p *plan) { p.candidate.status.Size = "" }, "candidate.size=Full"},
		{"the deadline starts", untested, "candidate.progressTime=now"},
		{"the deadline continues", all(untested, func(p *plan) { p.candidate.status.ProgressTime = ago(5) }), noEffect},
		{"a pause stops the deadline", func(p *plan) { p.Release.Spec.Paused, p.candidate.status.ProgressTime = true, ago(5) },
			"-candidate.progressTime"},
		{"the adopted images are unknown", all(adopting, adoptedByTag, greenGone), noEffect},
		{"no Deployment", greenGone, "ApplyDeployment(green r2 3)"},
		{"a terminating Deployment", greenTerminating, noEffect},
		{"a ConfigMap cannot be copied", all(greenGone, foreignCopy, func(p *plan) { p.candidate.status.Config = settingsOnly }), noEffect},
		{"the Deployment is restored", func(p *plan) { p.candidate.status.PutBackFrom = "changed" }, "-candidate.putBackFrom"},
		{"the first Pod uses up the quota", func(p *plan) { p.Green.Pods[0].Revision, p.Green.Trouble = "r2"+firstPod, "quota" }, "Scale(green 0)"},
		{"all Pods become ready", func(p *plan) { p.candidate.status.ReadyTime, p.Services[0].Preview.Color = nil, blue },
			"RoutePreview(shop green), event CandidateReady, candidate.readyTime=now"},
		{"Pods are missing", all(greenDown, func(p *plan) { p.candidate.status.ReadyTime = nil }), noEffect},
		{"scaled down during the checks", all(untested, func(p *plan) { *p.Release.Spec.Replicas = 2 }),
			"Scale(green 2), candidate.progressTime=now, candidate.testedReplicas=2"},
		{"scaled down after the checks", func(p *plan) { *p.Release.Spec.Replicas = 2 }, "Scale(green 2)"},
	})
}

func TestDeploymentChangedBeforeTheDigest(t *testing.T) {
	ask := func(p *plan) any { return p.candidate.changedBeforeDigest(p.Green, false) }
	testAnswer(t, all(withCandidate, greenChanged, func(p *plan) { p.candidate.status.PutBackFrom = "changed" }), ask, []row{
		{"restoring it changed nothing", asIs,
			"true, event CandidateDetected, -candidate.digest, -candidate.putBackFrom, -candidate.readyTime, candidate.sequence=3, " +
				"-candidate.templateHash, -candidate.testTime, sequence=3"},
		{"it was not restored yet", func(p *plan) { p.candidate.status.PutBackFrom = "" }, "false, candidate.putBackFrom=changed"},
		{"terminating", greenTerminating, "false"},
		{"foreign", greenForeign, "false"},
		{"another revision", func(p *plan) { p.Green.Revision = "r0" }, "false"},
		{"restarted", func(p *plan) { p.Green.Restarts = 1 }, "false"},
	})
}

func TestWarningForApprovers(t *testing.T) {
	ask := func(p *plan) any { return p.irreversibleWarning() != "" }
	testAnswer(t, asIs, ask, []row{
		{"reversible", asIs, "false"},
		{"irreversible", func(p *plan) { p.Release.Spec.Irreversible = true }, "true"},
	})
}

func previewSized(p *plan) {
	p.Release.Spec.PreviewReplicas, p.candidate.status.Size, p.candidate.status.TestedReplicas = new(int32(1)), v1alpha1.PreviewSize, 1
}

func TestSizeOfTheCandidate(t *testing.T) {
	ask := func(p *plan) any { return p.candidate.size() }
	testAnswer(t, all(withCandidate, previewSized), ask, []row{
		{"a preview", asIs, "1"},
		{"no candidate", noCandidate, "3"},
		{"after it has grown", func(p *plan) { p.candidate.status.Size = v1alpha1.FullSize }, "3"},
		{"previewReplicas was removed", func(p *plan) { p.Release.Spec.PreviewReplicas = nil }, "3"},
	})
}

func TestChoosingTheSize(t *testing.T) {
	step := func(p *plan) { p.candidate.chooseSize(p.Green) }
	testStep(t, all(withPrevious, withCandidate, previewSized, func(p *plan) {
		p.candidate.status.Size, p.candidate.status.ReadyTime, p.candidate.status.TestTime = "", nil, nil
	}), step, []row{
		{"its Pods run as the rollback target", asIs, "candidate.size=Full"},
		{"the rollback target has another template", greenChanged, "candidate.size=Preview"},
		{"the rollback target has another color", func(p *plan) { p.serving.previous.Color = blue }, "candidate.size=Preview"},
		{"no rollback target", noPrevious, "candidate.size=Preview"},
		{"no previewReplicas", all(noPrevious, func(p *plan) { p.Release.Spec.PreviewReplicas = nil }), "candidate.size=Full"},
		{"it never shrinks", all(noPrevious, func(p *plan) { p.candidate.status.Size = v1alpha1.FullSize }), noEffect},
	})
}

func TestGrowingTheCandidate(t *testing.T) {
	step := func(p *plan) { p.candidate.grow() }
	testStep(t, all(withCandidate, previewSized, func(p *plan) { p.candidate.checks = checkList{{Name: "smoke"}} }), step, []row{
		{"tested with fewer Pods", asIs,
			"event CandidateScaledUp, candidate.attempt=1, candidate.progressTime=now, -candidate.readyTime, candidate.size=Full, " +
				"-candidate.testTime, -candidate.testedReplicas, -checks"},
		{"tested with all Pods", func(p *plan) { p.candidate.status.TestedReplicas = 3 }, "candidate.size=Full"},
		{"the checks are not finished", all(untested, func(p *plan) { p.candidate.status.TestedReplicas = 3 }),
			"event CandidateScaledUp, candidate.attempt=1, candidate.progressTime=now, -candidate.readyTime, candidate.size=Full, " +
				"-candidate.testedReplicas, -checks"},
	})
}
