// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/wording"
)

// askPrecondition sends the requests of a precondition once. Each reply causes a reconcile, because a yes that stays the same still
// gets a later time.
func (p *Prober) askPrecondition(ctx context.Context, release types.NamespacedName, st *runState, run Run) {
	var reply apiReply
	ask := func(ctx context.Context, _ Target) error {
		reply = p.askAPI(ctx, run)
		return reply.err
	}
	began := time.Now()
	_ = p.limiterOf(run).withLimit(withTimeout(ask, run), release, run)(ctx, Target{}) // reply has the error
	if ctx.Err() != nil {
		return
	}

	p.mu.Lock()
	st.addReply(reply, time.Now())
	p.mu.Unlock()
	measureRound(run, reply.err, time.Since(began).Seconds())
	p.onChange(release)
}

// addReply keeps the last clear answer of a precondition. Stage gate decides how long that answer counts.
func (st *runState) addReply(reply apiReply, now time.Time) {
	st.result.State, st.result.Message = stateOf(reply)
	st.result.At = now
	if st.result.State != v1alpha2.CheckInconclusive {
		st.result.Answer = reply.answer
	}
}

// A Trial shows at most maxTrialRequests, each with maxTrialText characters.
const (
	maxTrialRequests = 8
	maxTrialText     = 8192
)

// Try sends the requests of a run of the kind api once. It reads the CheckTemplate and its login with live, and uses no cache.
// namespace is the operator's own.
func Try(ctx context.Context, live client.Reader, namespace string, run Run) v1alpha2.Trial {
	ctx, cancel := context.WithTimeout(ctx, fromSeconds(run.Check.TimeoutSeconds))
	defer cancel()
	reply := newAsker(live, namespace).askAPI(ctx, run)

	trial := v1alpha2.Trial{Digest: run.Digest, Shows: reply.answer.Shows}
	trial.State, trial.Message = stateOf(reply)
	for _, request := range reply.requests[:min(len(reply.requests), maxTrialRequests)] {
		trial.Requests = append(trial.Requests, wording.Shorten(request.String(), maxTrialText))
	}
	return trial
}
