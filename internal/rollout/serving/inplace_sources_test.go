// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package serving

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/adoption"
	. "github.com/countersign/countersign/internal/rollout/internal/stagetest"
	"github.com/countersign/countersign/internal/rollout/world"
)

var mail = v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: "mail"}

// unpromoted removes mail from the active revision.
func unpromoted(p *Case) {
	p.Status.InPlaceWorkloads = nil
	p.Revisions[0].Stored.Workloads = p.Revisions[0].Stored.Workloads[:1]
}

// withPartSource is a Release whose active part mail comes from an object that the operator has paused.
func withPartSource(p *Case) {
	p.Sources = []world.Source{{Workload: "mail", Name: "mail", Hash: "h", Labeled: true, Paused: true, StatusIsCurrent: true}}
	Referencing(p)
	p.Release.Spec.Workloads = append(p.Release.Spec.Workloads, v1alpha2.WorkloadRef{Name: "mail", Strategy: v1alpha2.InPlace})
	ActiveStored(p)
	worker := v1alpha2.Workload{Kind: v1alpha2.Deployment, Name: "mail", Strategy: v1alpha2.InPlace, Source: "mail"}
	p.Revisions[0].Stored.Workloads = append(p.Revisions[0].Stored.Workloads, worker)
	p.Status.InPlaceWorkloads = []v1alpha2.InPlaceStatus{{Kind: v1alpha2.Deployment, Name: "mail"}}
}

func TestPausingTheSourcesOfParts(t *testing.T) {
	ran := func(p *Case) {
		p.Release.Spec.Workloads[1] = v1alpha2.WorkloadRef{Name: "mail", Kind: "CronJob"}
		p.SourceOf("mail").CronJob = true
		p.SourceOf("mail").InitialContent = &v1alpha2.Workload{}
	}
	tables.Step(t, withPartSource, func(_ *Case, s *State) { adoption.PauseSources(s.in, &s.out, s.promoted()) }, []Row{
		{"it is paused", AsIs, NoEffect},
		{"it runs", func(p *Case) { p.SourceOf("mail").Paused = false }, "PauseSource"},
		{"it has no label", func(p *Case) { p.SourceOf("mail").Labeled = false }, "PauseSource"},
		{"it is missing", func(p *Case) { *p.SourceOf("mail") = world.Source{Workload: "mail"} }, "wake 30s"},
		{"a CronJob misses its runs", All(ran, unpromoted), "warn CronJob mail is suspended, and misses its runs until its first promotion"},
		{"the active revision runs it", ran, NoEffect},
		{"people suspended it", All(ran, unpromoted, func(p *Case) { p.Release.Spec.Workloads[1].Suspend = new(true) }), NoEffect},
	})
}

func TestANewWorkerShowsThePodsOfTheApplication(t *testing.T) {
	runs := func(p *Case) { p.SourceOf("mail").ReplicaSets = []world.ReplicaSet{{Replicas: 1}} }
	broken := func(p *Case) { p.Blue.Ready, p.Green.Ready = 0, 0 }
	shows := func(p *Case, s *State) {
		s.in.SourceOf("mail").Replicas = 2
		s.out.Warn("%s", s.MirroredPods(*s.in.SourceOf("mail"), p.Status.Phase != v1alpha2.PhasePreparing))
	}
	tables.Step(t, withPartSource, shows, []Row{
		{"it waits for its promotion", unpromoted, `warn {"generation":0,"total":2,"ready":2,"available":2}`},
		{"the candidate still starts", All(unpromoted, func(p *Case) { p.Status.Phase = v1alpha2.PhasePreparing }), `warn {"generation":0,"own":true}`},
		{"the application has no ready Pod", All(unpromoted, broken), `warn {"generation":0,"total":2}`},
		{"its old Pods still run", All(unpromoted, runs), `warn {"generation":0,"own":true}`},
		{"it is promoted, and its Deployment is missing", AsIs, `warn {"generation":0,"own":true}`},
	})
}

func TestEndingTheOldPodsOfWorkers(t *testing.T) {
	available := func(p *Case) {
		p.SourceOf("mail").ReplicaSets = []world.ReplicaSet{{Replicas: 1}}
		p.Status.InPlaceWorkloads = []v1alpha2.InPlaceStatus{{Name: "mail", UpToDate: true, Replicas: 2, AvailableReplicas: 2}}
	}
	starting := func(p *Case) { p.Status.InPlaceWorkloads[0].AvailableReplicas = 1 }
	recreates := func(p *Case) {
		p.Revisions[0].Stored.Workloads[1].UpdateStrategy.Type = appsv1.RecreateDeploymentStrategyType
	}
	unapproved := func(p *Case) { p.Revisions[0].Stored.Workloads = nil }
	aged := func(seconds time.Duration) func(*Case) {
		return func(p *Case) { p.SourceOf("mail").CreationTime = Ago(seconds).Time }
	}
	firstAged := func(seconds time.Duration) func(*Case) {
		return func(p *Case) { p.Source.CreationTime = Ago(seconds).Time }
	}
	const deleted = "DeleteReplicaSet, wake 2s"
	const reported = "DeleteReplicaSet, event WorkloadStartedEarly, wake 2s"
	const warned = "warn Deployment mail ran before the Release listed it, so its adopted Pods keep running until the next promotion"
	tables.Step(t, All(withPartSource, available), terminateAdoptedPods, []Row{
		{"the worker is available", AsIs, deleted},
		{"the worker starts", starting, NoEffect},
		{"with Recreate, they end first", All(starting, recreates), deleted},
		{"a rollback would remove the worker", All(WithPrevious, Observed), NoEffect},
		{"nobody approved this Deployment", All(recreates, func(p *Case) { p.Revisions[0].Stored.Workloads[1].Source = "other" }), warned},
		{"it came with the same upgrade", All(unapproved, aged(59)), reported},
		{"it ran for a minute before its entry", All(unapproved, aged(60)), warned},
		{"it came with the Release", All(unapproved, aged(5), firstAged(5), func(p *Case) { p.Release.CreationTimestamp = *Ago(4) }), warned},
		{"it came with the Release of a running application", All(NoActive, aged(5), firstAged(66)), reported},
		{"the whole application is new", All(NoActive, aged(5), firstAged(5)), NoEffect},
		{"it is two seconds younger than the first Deployment", All(NoActive, aged(5), firstAged(7)), NoEffect},
		{"it is exactly one minute younger", All(NoActive, aged(5), firstAged(65)), NoEffect},
		{"it is not paused yet", func(p *Case) { p.SourceOf("mail").Paused = false }, NoEffect},
		{"their Pods are ending", func(p *Case) { p.SourceOf("mail").ReplicaSets, p.SourceOf("mail").HasTerminatingReplicaSet = nil, true }, "wake 2s"},
		{"they are gone", func(p *Case) { p.SourceOf("mail").ReplicaSets = nil }, NoEffect},
	})
}

func TestReleasingAFormerSource(t *testing.T) {
	unlisted := func(p *Case) {
		p.FormerSources = []world.Source{{Name: "mail", Hash: "h", MayRunAlone: true, UnusedSince: Ago(60).Time}}
	}
	tables.Step(t, unlisted, func(_ *Case, s *State) { adoption.PauseSources(s.in, &s.out, s.promoted()) }, []Row{
		{"no revision has it", AsIs, "OrphanSource(Resume)"},
		{"a policy refuses its Pods", func(p *Case) { p.FormerSources[0].MayRunAlone = false }, "OrphanSource"},
		{"the same apply may delete it", func(p *Case) { p.FormerSources[0].UnusedSince = Ago(2).Time }, "wake 5s"},
		{"the active revision runs it", func(p *Case) { p.Status.Active.Sources = []v1alpha2.Source{p.FormerSources[0].Ref()} }, NoEffect},
	})
}

func TestCheckingAWorker(t *testing.T) {
	checked := func(p *Case) {
		All(Observed, WithPrevious, withPartSource)(p)
		p.Status.Active.PostPromotion = []v1alpha2.Check{{Name: "front", Workload: "mail", HTTP: &v1alpha2.HTTPCheck{Port: intstr.FromInt32(80)}}}
		p.Status.InPlaceWorkloads[0].Written = "a/b"
		p.Instances = []world.Instance{Running("w")}
		p.Instances[0].Slot = mail
		p.Instances[0].Pods = []world.Pod{{Name: "mail-1", IP: "10.0.0.9", Ready: true, RevisionHash: p.Instances[0].RevisionHash}}
	}
	fails := func(fault world.CheckFault) func(*Case) {
		return func(p *Case) {
			p.CheckResults = []world.CheckResult{
				{Stage: v1alpha2.StagePostPromotion, Name: "front", Digest: "d1", State: v1alpha2.CheckFailed, Pod: "mail-1", Unreachable: fault},
			}
			p.CheckResults = p.ResultsWithoutStoppedPods()
		}
	}
	for _, row := range []Row{
		{"it has the active content", AsIs, "[{mail-1 10.0.0.9 80}] false"},
		{"it has older content", func(p *Case) { p.Status.InPlaceWorkloads[0].Written = "" }, "[] false"},
		{"it answers wrongly", fails(0), "[{mail-1 10.0.0.9 80}] true"},
		{"a NetworkPolicy may hide it", fails(world.Unreachable), "[{mail-1 10.0.0.9 80}] false"},
	} {
		p := Stable()
		All(checked, row.Given)(p)
		s := tables(p.Commit())
		s.observeActiveRevision()
		if got := fmt.Sprint(s.out.CheckRuns[0].Targets, s.SwitchRequest != nil); got != row.Want {
			t.Errorf("%s: the targets and the rollback are %s, want %s", row.Name, got, row.Want)
		}
	}
}
