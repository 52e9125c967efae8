// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/summary"
)

// wantsBadNews expects one sentence for each prefix.
func (w *model) wantsBadNews(prefixes ...string) {
	w.t.Helper()
	w.run()
	got := summary.BadNews(&w.rel.Status)
	matches := len(got) == len(prefixes) && w.rel.Status.Candidate != nil
	for i := 0; matches && i < len(got); i++ {
		matches = strings.HasPrefix(got[i], prefixes[i])
	}
	if !matches {
		w.t.Errorf("in phase %s, the bad news is %q, want %q", w.rel.Status.Phase, got, prefixes)
	}
}

func (w *model) rejectWith(user, comment string) {
	w.reject(user)
	metav1.SetMetaDataAnnotation(&w.rel.ObjectMeta, v1alpha2.CommentPrefix+user, comment)
	w.run()
}

// rollBackWith lets mallory roll back, and waits until the restored revision has passed its observation.
func (w *model) rollBackWith(reason string) {
	w.ask(v1alpha2.RollbackAnnotation, w.rel.Status.Active.Digest+";"+reason, "mallory")
	w.run()
	w.ask(v1alpha2.RollbackAnnotation, "", "")
	w.pass(time.Hour)
}

func (w *model) setEnv(name, value string) {
	w.respec(func(spec *v1alpha2.ReleaseSpec) {
		spec.Template = *spec.Template.DeepCopy()
		app := &spec.Template.Spec.Containers[0]
		app.Env = append(app.Env, corev1.EnvVar{Name: name, Value: value})
	})
}

func TestApproversSeeRejections(t *testing.T) {
	scenarios(t, map[string]func(*testing.T){
		"with and without a veto": func(t *testing.T) {
			w := awaiting(t)
			w.rejectWith("alice", "interest is rounded wrongly")
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.wantsBadNews("Rejected by alice, who has no veto: “interest is rounded wrongly”")
			w.rejectWith("bob", "CVE-1")
			w.wantsBadNews("Rejected by alice", "Vetoed by bob: “CVE-1”")
		},
		"not for another candidate, or without a valid receipt": func(t *testing.T) {
			w := awaiting(t)
			w.rejectWith("alice", "no")
			w.edit("v3")
			w.wantsBadNews()
			w.reject("erin")
			forged := w.votes["erin"]
			forged.Invalid = "it has no receipt"
			w.votes["erin"] = forged
			w.wantsBadNews()
		},
		"also when the revision returns with a new digest": func(t *testing.T) {
			w := awaiting(t)
			w.rejectWith("alice", "no")
			w.edit("v1")
			w.run()
			w.edit("v2")
			w.wantsBadNews("Rejected by alice, who has no veto: “no”")
		},
	})
}

func TestApproversSeeRetries(t *testing.T) {
	failed := func(t *testing.T) *model {
		w := stable(t, withChecks)
		w.edit("v2")
		w.outcomes["smoke"] = v1alpha2.CheckFailed
		w.wantsBadNews()
		w.outcomes["smoke"] = v1alpha2.CheckPassed
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"a requested retry": func(t *testing.T) {
			w := failed(t)
			w.outcomes["smoke"] = v1alpha2.CheckRunning
			w.askOfCandidate(v1alpha2.RetryAnnotation)
			w.wantsBadNews("Is a retry after check smoke failed")
			w.outcomes["smoke"], w.results = v1alpha2.CheckPassed, nil
			w.wantsBadNews("Passed check smoke only on a retry")
		},
		"the same revision is applied again": func(t *testing.T) {
			w := failed(t)
			w.edit("v1")
			w.run()
			w.edit("v2")
			w.wantsBadNews("Passed check smoke only on a retry")
		},
		"a fix is no retry": func(t *testing.T) {
			w := failed(t)
			w.setEnv("URL", "right")
			w.wantsBadNews()
		},
		"a Job check passes within its backoffLimit": func(t *testing.T) {
			w := jobbed(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Checks.PrePromotion[0].Job.BackoffLimit = 1 })
			w.run()
			w.failTest()
			w.run()
			w.succeed()
			w.wantsBadNews("Passed check e2e only after 1 failed run")
		},
		"a pre-promotion Job has failed": func(t *testing.T) {
			w := migrating(t)
			w.finish("migrate")
			w.runningStep().Done = true
			w.run()
			w.askOfCandidate(v1alpha2.RetryAnnotation)
			w.wantsBadNews("Is a retry after pre-promotion Job seed failed")
		},
		"a pre-promotion Job was evicted": func(t *testing.T) {
			w := migrating(t)
			w.wantsBadNews()
			job := w.runningStep()
			job.Done, job.HasNoResult = true, true
			w.wantsBadNews("Needed 2 runs of pre-promotion Job migrate")
		},
	})
}

func TestApproversSeeStoppedContent(t *testing.T) {
	const hasV2 = "Has image shop:v2, which mallory rolled back: “v2 charges twice”"
	rolledBack := func(t *testing.T) *model {
		w := stable(t, withChecks)
		w.release("shop:v2")
		w.rollBackWith("v2 charges twice")
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"the image returns with another change, or under another tag": func(t *testing.T) {
			w := rolledBack(t)
			w.setEnv("LEVEL", "debug")
			w.wantsBadNews(hasV2)
			w.edit(strings.Replace(w.rel.Spec.Template.Spec.Containers[0].Image, ":v2", ":v2.1", 1))
			w.wantsBadNews("Has image shop:v2.1, which mallory rolled back")
			w.edit("shop:v3")
			w.wantsBadNews()
		},
		"an automatic rollback": func(t *testing.T) {
			w := stable(t, withChecks)
			w.release("shop:v2")
			w.sick[green] = world.WrongAnswer
			w.pass(time.Minute)
			w.run()
			clear(w.sick)
			w.pass(time.Hour)
			w.setEnv("LEVEL", "debug")
			w.wantsBadNews("Has image shop:v2, which was rolled back. Check live failed")
		},
		"it survives further rollbacks, and whatever an author can do alone": func(t *testing.T) {
			w := rolledBack(t)
			for i := range 3 {
				w.release(fmt.Sprint("shop:bad", i))
				w.rollBackWith("still broken")
			}
			w.outcomes["smoke"] = v1alpha2.CheckFailed
			for i := range 10 {
				w.edit(fmt.Sprint("shop:junk", i))
				w.run()
				w.rejectWith("dev", "")
			}
			if got := len(w.rel.Status.FailedAttempts); got != 4+8+8 {
				t.Errorf("the status has %d setbacks: %+v", got, w.rel.Status.FailedAttempts)
			}
			w.outcomes["smoke"] = v1alpha2.CheckPassed
			w.edit("shop:v2")
			w.wantsBadNews(hasV2)
		},
		"it survives the deletion of the Release": func(t *testing.T) {
			w := servingWithoutColors(t)
			w.releaseMail("v2")
			w.rollBackWith("v2 charges twice")
			w.returnAfterDeletion()
			w.pass(time.Hour)
			w.wantsBadNews("Has image v2@sha256:")
			w.releaseMail("v3")
			w.pass(time.Hour)
			if attempts := w.rel.Status.FailedAttempts; len(attempts) > 0 {
				t.Errorf("after a successful release, the status has %+v", attempts)
			}
		},
		"only a successful release ends it": func(t *testing.T) {
			w := rolledBack(t)
			w.release("shop:v3")
			if got := summary.DescribeStoppedImage(&w.rel.Status, []string{"redis:7", "shop:v2"}); got != hasV2 {
				t.Errorf("during the observation, the warning is %q", got)
			}
			w.pass(time.Hour)
			w.edit("shop:v2")
			w.wantsBadNews()
		},
		"a ConfigMap change returns with another image": func(t *testing.T) {
			w := stable(t, withConfig)
			w.config[settings] = "sha256:s2"
			w.run()
			w.pass(time.Minute)
			w.approveBoth()
			w.run()
			w.rollBackWith("wrong limit")
			w.named = configured
			w.edit("v3")
			w.pass(time.Minute)
			w.wantsBadNews("Repeats a configuration change that mallory rolled back: “wrong limit”")
			w.config[settings] = "sha256:s3"
			w.pass(time.Minute)
			w.wantsBadNews()
		},
		"a variable returns, and was the only change": func(t *testing.T) {
			w := stable(t)
			w.setEnv("LIMIT", "9")
			w.run()
			w.approve("bob")
			w.run()
			w.rollBackWith("")
			w.setEnv("TRY", "again")
			w.wantsBadNews("Repeats a configuration change that mallory rolled back")
		},
		"a veto stays when its approver moves on": func(t *testing.T) {
			w := stable(t)
			w.edit("shop:v2")
			w.run()
			w.reject("bob")
			w.run()
			w.rejectWith("bob", "CVE-1") // The comment follows the veto.
			w.setEnv("LEVEL", "debug")
			w.wantsBadNews("Has image shop:v2, which bob vetoed: “CVE-1”")
			w.withdraw("bob")
			w.wantsBadNews("Has image shop:v2, which bob vetoed: “CVE-1”")
		},
		"an author replaces the candidate before the operator sees the veto": func(t *testing.T) {
			w := stable(t)
			w.edit("shop:v2")
			w.run()
			w.reject("bob")
			w.setEnv("LEVEL", "debug")
			w.wantsBadNews("Has image shop:v2, which bob vetoed")
		},
		"a veto that is withdrawn from its candidate ends": func(t *testing.T) {
			w := awaiting(t)
			w.rejectWith("bob", "wrong tab")
			w.withdraw("bob")
			w.wantsBadNews()
		},
	})
}

func TestApproversSeeInjectedConfig(t *testing.T) {
	agent := v1alpha2.ConfigRef{Kind: v1alpha2.ConfigMap, Name: "agent"}
	s := awaiting(t).observe()
	s.Application.InjectedConfig = []v1alpha2.ConfigRef{agent, password}
	status := rollout.Decide(s).Status
	const want = "The approval does not cover ConfigMap agent, Secret password, which an admission webhook injects into the Pods"
	if got := summary.BadNews(&status); len(got) != 1 || !strings.HasPrefix(got[0], want) {
		t.Errorf("the bad news is %q", got)
	}
}
