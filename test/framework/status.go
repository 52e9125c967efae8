// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
)

// Await waits until the Release satisfies a condition, and returns it. It uses a watch, so it also sees states that last
// only a moment, and it outlasts a restart of the API server. what completes the sentence "waiting until …".
func (a *App) Await(t T, what string, condition func(*v1alpha2.Release) bool) *v1alpha2.Release {
	t.Helper()
	release, err := a.TryAwait(t, Timeout, condition)
	if err != nil {
		t.Fatalf("waiting until %s: %v", what, err)
	}
	return release
}

// TryAwait is [App.Await] with a timeout. The error describes the last status.
func (a *App) TryAwait(t T, timeout time.Duration, condition func(*v1alpha2.Release) bool) (release *v1alpha2.Release, err error) {
	t.Helper()
	admin := a.Client(t, Admin)
	err = Poll(Context(), timeout, func(ctx context.Context) error {
		current := &v1alpha2.Release{}
		if err := admin.Get(ctx, a.Key(), current); err != nil {
			return err
		}
		release = current
		return watchUntil(ctx, admin, release, condition)
	})
	return release, err
}

// watchUntil keeps release up to date until it satisfies the condition, or until the watch ends.
func watchUntil(ctx context.Context, admin client.WithWatch, release *v1alpha2.Release, condition func(*v1alpha2.Release) bool) error {
	if condition(release) {
		return nil
	}
	watcher, err := admin.Watch(ctx, &v1alpha2.ReleaseList{}, client.InNamespace(release.Namespace), client.MatchingFields{"metadata.name": release.Name})
	if err != nil {
		return err
	}
	defer watcher.Stop()
	for {
		select {
		case event := <-watcher.ResultChan():
			changed, isRelease := event.Object.(*v1alpha2.Release)
			if !isRelease || event.Type == watch.Deleted {
				return errors.New(Describe(release))
			}
			// A watch starts at the state of the API server's cache, which can be older than the preceding GET.
			order, err := resourceversion.CompareResourceVersion(changed.ResourceVersion, release.ResourceVersion)
			if err != nil {
				return err
			}
			if order > 0 {
				*release = *changed
			}
		case <-time.After(maxPollInterval): // the condition can also depend on other objects
		}
		if condition(release) {
			return nil
		}
	}
}

// Describe summarizes the status for a failure message.
func Describe(release *v1alpha2.Release) string {
	status := release.Status
	text := fmt.Sprintf("phase %s, approvals %s, waiting for %q", status.Phase, status.Approvals, status.WaitingFor)
	for _, c := range status.Conditions {
		text += fmt.Sprintf("\n  %s=%s %s: %s", c.Type, c.Status, c.Reason, c.Message)
	}
	for _, c := range status.Checks {
		text += fmt.Sprintf("\n  check %s is %s: %s", c.Name, c.State, c.Message)
	}
	for _, v := range status.Votes {
		text += fmt.Sprintf("\n  vote %s by %s counted=%t: %s", v.Key, v.User, v.Counted, v.Message)
	}
	return text
}

// AwaitGoverned waits until the namespace has its ReleaseIndex. From then on, the webhook records the authors of its
// ConfigMaps, Secrets and Services.
func (a *App) AwaitGoverned(t T) {
	t.Helper()
	Eventually(t, "a policy governs namespace "+a.Namespace, func() error {
		return a.Client(t, Admin).Get(Context(), client.ObjectKey{Namespace: a.Namespace, Name: v1alpha2.IndexName}, &v1alpha2.ReleaseIndex{})
	})
}

// AwaitDigest waits until the newest spec has a digest, which can be long before it is tested.
func (a *App) AwaitDigest(t T) (digest string) {
	t.Helper()
	return a.Await(t, "the candidate has a digest", hasCurrentCandidate).Status.Candidate.Digest
}

// AwaitCandidate waits until the newest spec awaits approval, and returns its digest.
func (a *App) AwaitCandidate(t T) (digest string) {
	t.Helper()
	return a.AwaitCandidateAfter(t, 0).Status.Candidate.Digest
}

// AwaitCandidateAfter waits until a candidate with a higher revision number awaits approval. Use it after a change that keeps
// the generation of the Release, such as one of a Deployment or a ConfigMap.
func (a *App) AwaitCandidateAfter(t T, revisionNumber int64) *v1alpha2.Release {
	t.Helper()
	return a.Await(t, "the candidate awaits approval", func(r *v1alpha2.Release) bool {
		return hasCurrentCandidate(r) && r.Status.Phase == v1alpha2.PhaseAwaitingApproval && r.Status.Candidate.RevisionNumber > revisionNumber
	})
}

// AwaitTested is [App.AwaitCandidate] for a candidate that must also have passed its checks.
func (a *App) AwaitTested(t T) (digest string) {
	t.Helper()
	return a.Await(t, "the tested candidate awaits approval", func(r *v1alpha2.Release) bool {
		return hasCurrentCandidate(r) && r.Status.Phase == v1alpha2.PhaseAwaitingApproval && r.Status.Candidate.TestTime != nil
	}).Status.Candidate.Digest
}

func hasCurrentCandidate(r *v1alpha2.Release) bool {
	candidate := r.Status.Candidate
	return candidate != nil && candidate.Digest != "" && candidate.ObservedGeneration == r.Generation
}

// AwaitActive waits until a revision is active, and its Services have only its endpoints.
func (a *App) AwaitActive(t T, digest string) *v1alpha2.Release {
	t.Helper()
	return a.Await(t, "revision "+digest+" is active", func(r *v1alpha2.Release) bool {
		hasSettled := r.Status.Switch != nil && r.Status.Switch.SettleTime != nil
		return hasSettled && r.Status.Active != nil && r.Status.Active.Digest == digest
	})
}

// AwaitPhase waits until the status of the newest spec has a phase.
func (a *App) AwaitPhase(t T, phase v1alpha2.Phase) *v1alpha2.Release {
	t.Helper()
	return a.Await(t, "the phase is "+string(phase), func(r *v1alpha2.Release) bool {
		return r.Status.Phase == phase && r.Status.ObservedGeneration == r.Generation
	})
}

// AwaitStable waits until the observation period has ended.
func (a *App) AwaitStable(t T) *v1alpha2.Release {
	t.Helper()
	return a.AwaitPhase(t, v1alpha2.PhaseStable)
}

// AwaitRolledBack waits until the newest revision has been rolled back.
func (a *App) AwaitRolledBack(t T) *v1alpha2.Release {
	t.Helper()
	return a.Await(t, "the revision is rolled back", func(r *v1alpha2.Release) bool {
		return r.Status.Phase == v1alpha2.PhaseRolledBack && r.Status.Switch != nil && r.Status.Switch.Reason == v1alpha2.SwitchRollback
	})
}

// AwaitCondition waits until a condition of the newest spec is True with a reason.
func (a *App) AwaitCondition(t T, conditionType, reason string) *v1alpha2.Release {
	t.Helper()
	return a.Await(t, "condition "+conditionType+" has the reason "+reason, HasCondition(conditionType, reason))
}

// HasCondition returns the condition of [App.AwaitCondition].
func HasCondition(conditionType, reason string) func(*v1alpha2.Release) bool {
	return func(r *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, conditionType)
		isTrue := c != nil && c.Status == metav1.ConditionTrue
		return isTrue && c.Reason == reason && r.Status.ObservedGeneration == r.Generation
	}
}
