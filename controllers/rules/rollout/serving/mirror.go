// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"cmp"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/mirror"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// showPods tells each Deployment in a workloadRef which Pods serve in its place. These writes come last, because
// nothing depends on them.
func (s *State) showPods() {
	for _, source := range s.in.AllSources() {
		if source.CronJob || !source.PausedByRelease() {
			continue
		}
		w, replaced := s.inPlaceOf(source)
		pods := mirror.Pods{Generation: source.Generation, Own: !replaced}
		if replaced {
			pods.Total, pods.Ready, pods.Available = share(w.Total, w, source), share(w.Ready, w, source), share(min(w.Ready, w.Available), w, source)
			pods.Total = max(pods.Total, pods.Ready)
		}
		if pods != source.MirroredPods || !source.StatusMatchesMirror {
			s.out.LastActions = append(s.out.LastActions, effect.ShowPods{Name: source.Name, Pods: pods})
			s.out.WakeBy(s.in.Now.Add(world.PollInterval)) // without the webhook, the write changes no status
		}
	}
}

// inPlaceOf returns the workload whose Pods a Deployment shows, or false if it shows its own Pods.
//
// A new worker has no Pods until its promotion, so it shows those of the application. Otherwise Helm and Flux would
// wait for people, and then undo the upgrade.
func (s *State) inPlaceOf(source world.PartSource) (world.Deployment, bool) {
	own := s.in.Part(world.PartID{Kind: v1alpha1.PartWorker, Name: source.Part}).Deployment
	switch {
	case s.Active != nil && source.Part != "" && own.Exists && !own.Foreign:
		return own, true
	case source.Part != "" && (len(source.ReplicaSets) > 0 || s.runsPart(source.Part)):
		return own, false
	case s.Active == nil:
		return s.in.AdoptedDeployment.Deployment, source.Part != ""
	case s.in.HasNoServices():
		running := world.Find(s.in.Parts, func(p *world.Part) bool { return p.Total > 0 })
		return cmp.Or(running, &world.Part{}).Deployment, true
	}
	return s.in.Deployment(s.Active.Color), true
}

// share converts a number of Pods of a workload to the size of its source. The sizes differ if the Release has its own
// replicas, and tools call a Deployment ready only with exactly the number in its spec.
func share(n int32, of world.Deployment, source world.PartSource) int32 {
	return int32(int64(min(n, of.Replicas)) * int64(source.Replicas) / int64(max(1, of.Replicas)))
}
