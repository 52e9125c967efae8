// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/restart"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// clockSkew is how far the clock of the webhook may be ahead. A request from the future would hide all others until then.
const clockSkew = time.Minute

// restartRequest returns the newest request for a color, from its own or the referenced Deployment. Each write of
// the color's template replaces its Pods, and so fulfills all earlier requests.
//
//guard:i2
func restartRequest(w *world.World, color *world.Workload) (newest restart.Request) {
	written := v1alpha1.ParseNumber(color.Template.Annotations[v1alpha1.WrittenAnnotation])
	for i, r := range []restart.Request{color.RestartRequest, w.Source.RestartRequest} {
		if !color.Exists || r.Time <= max(written, newest.Time) || r.Time > w.Now.Add(clockSkew).UnixMicro() {
			continue
		}
		if ofSource := i == 1; ofSource && w.People.IsPerson(r.User) || slices.Contains(approval.TrustedTo(w.Policies, v1alpha1.RestartPods), r.User) {
			newest = r
		}
	}
	return newest
}
