// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
)

// pause is how long a tool may pause between two writes. We promise the result of plain Kubernetes for each order of writes
// with such pauses. Kubernetes and the status store times in whole seconds, so a timer can end up to a second early.
const pause = 5 * time.Second

// These timers keep that promise.
const (
	// candidateDelay has one second for the rounding, and one for the watches of the operator.
	candidateDelay = pause + 2*time.Second
	// firstPodsDelay has one more second, because the webhook also has to admit the Release.
	firstPodsDelay = pause + 3*time.Second
)

// rollbackDelay is shorter than a pause, because users suffer while a rollback waits. If a slow apply passes through the previous
// revision, the operator rolls back. The rest of that apply is then a candidate, so people lose nothing that they wrote.
const rollbackDelay = 2 * time.Second

// These timers are longer than a pause. A mistake would cost more than the wait.
const (
	// helmRollbackDelay is how long a slow helm rollback may take from its ConfigMaps and Secrets to its template. A candidate
	// in between would replace the Pods that the rollback needs.
	helmRollbackDelay = 6 * pause
	// hookDelay is how long a tool may take from the end of its last hook to its other objects. That is more than a pause,
	// because the tool first has to notice the end, and to delete the hook. An apply waits so long only if it has just hooks.
	hookDelay = 6 * pause
	// releaseDelay is how long a tool may take from a new workload to the Release that its application already has.
	releaseDelay = 12 * pause
	// hookPoll is how often the operator looks whether a hook with Pods has ended. It is shorter than hookDelay, so it adds no wait.
	hookPoll = 2 * pause
)

// ExpectsMoreWrites reports whether more writes of the same apply can follow a new candidate. They can if the revision consists of more
// objects than the Release, or if another object has caused the candidate. A first candidate does not wait, because it replaces no Pods.
func ExpectsMoreWrites(cand *v1alpha2.CandidateStatus, active *v1alpha2.ActiveStatus) bool {
	if active == nil {
		return false
	}
	releaseIsUnchanged := cand.SpecHash == active.SpecHash
	hasOtherObjects := len(cand.Sources)+len(cand.Config) > 0
	return releaseIsUnchanged || hasOtherObjects
}

// CandidateSettlesAt returns until when a new candidate waits for more writes. It is zero if no more can follow. If the configuration
// has returned to that of the previous revision, a rollback may follow, and the candidate waits longer. active and previous can be nil.
func CandidateSettlesAt(cand *v1alpha2.CandidateStatus, active *v1alpha2.ActiveStatus, previous *v1alpha2.PreviousStatus) time.Time {
	if !ExpectsMoreWrites(cand, active) {
		return time.Time{}
	}
	configHasReturned := previous != nil && slices.Equal(cand.Config, previous.Config) && !slices.Equal(cand.Config, active.Config)
	if configHasReturned {
		return cand.StartTime.Add(helmRollbackDelay)
	}
	return cand.StartTime.Add(candidateDelay)
}

// RollbackSettlesAt returns from when a candidate that equals the previous revision requests a rollback.
func RollbackSettlesAt(cand *v1alpha2.CandidateStatus) time.Time {
	return cand.StartTime.Add(rollbackDelay)
}

// On a slow cluster, a tool needs longer for the rest of its apply, which has up to requestsPerApply requests and admission reviews.
const (
	requestsPerApply = 50
	maxSlowApply     = time.Minute
)

// WorkloadSettlesAt returns until when a new workload or Job starts no Pod, because a Release of the same apply may name it.
// latency is how long a request to the API server currently takes.
func WorkloadSettlesAt(creation time.Time, latency time.Duration) time.Time {
	return creation.Add(firstPodsDelay + min(requestsPerApply*latency, maxSlowApply-firstPodsDelay))
}

// ReleaseIsDueAt replaces WorkloadSettlesAt if the application has a Release that the tool has yet to write. A large chart or a distant
// client can need that long without any pause. The wait has to end, because a tool skips an unchanged Release.
func ReleaseIsDueAt(creation time.Time, latency time.Duration) time.Time {
	return creation.Add(max(releaseDelay, 2*WorkloadSettlesAt(creation, latency).Sub(creation)))
}

// PruningSettlesAt returns the time until which a deployment tool can still prune the objects that a Release has stopped using.
func PruningSettlesAt(unused time.Time) time.Time { return unused.Add(candidateDelay) }

// DelayedJobEndsAt returns by when the operator has completed a Job whose first Pod has waited for the Release of a candidate.
func DelayedJobEndsAt(cand *v1alpha2.CandidateStatus) time.Time { return cand.StartTime.Add(pause) }
