// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package verification

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
)

import . "github.com/countersign/countersign/internal/rollout/stagetest"

var mail = v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: "mail"}

// withMail has Service shop on blue, and Service mail on an in-place workload whose Pods run the promoted content rm.
func withMail(p *Case) {
	All(ActiveStored, ledgerHas("rm", v1alpha2.ContentPromoted))(p)
	stored := p.Revisions[0].Stored
	stored.Workloads = append(stored.Workloads, v1alpha2.Workload{Kind: mail.Kind, Name: "mail", Strategy: v1alpha2.InPlace})
	p.Instances = []world.Instance{Running("m")}
	p.Instances[0].Slot = mail
	p.Status.Active.Services = Routed("shop", "mail")
	p.Status.Active.Services[1].Backend = mail.Backend()
	p.Services[0].Selector = SlotIn(Blue).Labels("shop")
	p.Services = append(p.Services, world.Service{
		Name: "mail", Exists: true, Owner: "shop", Workload: "mail", Epoch: 1, Selector: mail.Labels("shop"),
	})
}

func ledgerHas(hash string, state v1alpha2.ContentState) func(*Case) {
	return func(p *Case) {
		p.Status.PodContent = append(p.Status.PodContent, v1alpha2.PodContent{Workload: "mail", Hash: hash, State: state})
	}
}

// withPodX gives mail a first Pod x that runs the content x.
func withPodX(p *Case) {
	p.Instance(mail).Pods[0] = world.Pod{Name: "x", ContentHash: "x", ReplicaSet: "set-x", ReplicaSetUID: "uid-x"}
}

func xTerminates(p *Case)   { p.Instance(mail).Pods[0].Terminating = true }
func xHasEnded(p *Case)     { p.Instance(mail).Pods[0].Ended = true }
func templateIsX(p *Case)   { p.Instance(mail).RevisionHash = "x" }
func noMailService(p *Case) { p.Services = p.Services[:1] }
func statusIsOlder(p *Case) { p.Services[1].Epoch = 2 }

func onlyXOutlivesItsDeployment(p *Case) {
	*p.Instance(mail) = world.Instance{Slot: mail, Pods: p.Instance(mail).Pods[:1]}
}

func verify(p *Case) Verifier {
	services := traffic.FromStatus(p.World)
	services.CompletedSwitch = p.Landed
	return Verify(p.World, services, *p.Release.Status.DeepCopy(), false)
}

// checkRows compares the writes and reports, followed by what the ledger says about the content x.
func checkRows(t *testing.T, common func(*Case), rows []Row) {
	t.Helper()
	for _, row := range rows {
		p := Stable()
		All(withMail, withPodX, common, row.Given)(p)
		v := verify(p.Commit())
		var words []string
		for _, action := range v.out.Actions {
			switch action := action.(type) {
			case effect.TerminatePod:
				words = append(words, fmt.Sprintf("terminate %s %ds %s", action.Name, action.GraceSeconds, action.ReplicaSet.Name))
			case effect.Delete:
				words = append(words, "delete "+action.Name)
			}
		}
		for _, wait := range v.out.Waits {
			words = append(words, [...]string{effect.Warning: "warn", effect.Alarm: "alarm"}[wait.Severity])
		}
		words = append(words, string(v1alpha2.StateOfContent(v.status.PodContent, "mail", "x")))
		if got := strings.Join(strings.Fields(strings.Join(words, " ")), " "); got != row.Want {
			t.Errorf("%s: got %q, want %q", row.Name, got, row.Want)
		}
	}
}

const removed = "terminate x 1s set-x alarm"

func TestAnUnapprovedEndpointIsTerminated(t *testing.T) {
	inBlue := func(p *Case) { p.Blue.Pods[0] = p.Instance(mail).Pods[0] }
	checkRows(t, AsIs, []Row{
		{"in an in-place workload", AsIs, removed},
		{"in a color", All(inBlue, xHasEnded), removed},
		{"a finalizer or a grace period keeps it", xTerminates, removed},
		{"it has no content label", func(p *Case) { p.Instance(mail).Pods[0].ContentHash = "" }, removed},
		{"it has outlived its Deployment", onlyXOutlivesItsDeployment, removed},
		{"it was vetoed", ledgerHas("x", v1alpha2.ContentRevoked), removed + " Revoked"},
		{"its ReplicaSet has promoted Pods", func(p *Case) { p.Instance(mail).Pods[1].ReplicaSetUID = "uid-x" }, "terminate x 1s alarm"},
		{"the Deployment would create its ReplicaSet again", templateIsX, "terminate x 1s alarm"},
		{"it has ended", xHasEnded, NoEffect},
		{"no Service selects it", noMailService, NoEffect},
		{"the Service belongs to another Release", func(p *Case) { p.Services[1].Owner = "other" }, NoEffect},
	})
}

func TestInDoubtTheOperatorOnlyReports(t *testing.T) {
	statusIsMissing := func(p *Case) { p.Status = v1alpha2.ReleaseStatus{} }
	checkRows(t, AsIs, []Row{
		{"the revision is missing", NothingStored, "warn"},
		{"the status is missing", statusIsMissing, strings.Repeat("warn ", 6) + "Unknown"},
		{"the status is older", statusIsOlder, "warn Unknown"},
		{"it may be from before a veto was withdrawn", All(statusIsOlder, ledgerHas("x", v1alpha2.ContentRevoked)), "warn Unknown"},
		{"a repair has raised its epoch since", ledgerHas("x", v1alpha2.ContentUnknown), "warn Unknown"},
	})
}

func TestInheritedPodsCountAsPromoted(t *testing.T) {
	restored := func(p *Case) {
		p.Landed = &v1alpha2.SwitchStatus{Reason: v1alpha2.SwitchRestore, To: RevisionIn(Blue, "1")}
	}
	returned := All(restored, func(p *Case) {
		memory := &v1alpha2.LeftMemory{PodContent: p.Status.PodContent}
		p.RevisionOfDeletedRelease = v1alpha2.LeftRevision{Color: Blue, TemplateHash: "h1", Memory: memory}
		p.Status.PodContent = nil
	})
	abandoned := func(p *Case) { p.Instance(mail).Abandoned = true }
	vetoed := ledgerHas("x", v1alpha2.ContentRevoked)
	checkRows(t, AsIs, []Row{
		{"an earlier Release has abandoned the Deployment", abandoned, "Promoted"},
		{"that lifts no veto", All(vetoed, abandoned), removed + " Revoked"},
		{"an administrator has confirmed the backup", restored, "Promoted"},
		{"the Release returns", All(ledgerHas("x", v1alpha2.ContentPromoted), returned), "Promoted"},
		{"a return lifts no veto", All(vetoed, returned), removed + " Revoked"},
		{"a return approves nothing", returned, removed},
	})
}

func TestTheLedgerKeepsContentWhileAPodCanHaveIt(t *testing.T) {
	switched := func(p *Case) { p.Landed = &v1alpha2.SwitchStatus{Reason: v1alpha2.SwitchPromote} }
	xIsGone := func(p *Case) { p.Instance(mail).Pods = p.Instance(mail).Pods[1:] }
	checkRows(t, All(switched, ledgerHas("x", v1alpha2.ContentPromoted)), []Row{
		{"the update has yet to replace the Pod", AsIs, "Promoted"},
		{"the Pod drains", xTerminates, "Promoted"},
		{"it is gone", xIsGone, NoEffect},
		{"its ReplicaSet can replace it", All(xIsGone, func(p *Case) { p.Instance(mail).WantsExtraPods = true }), "Promoted"},
		{"the Deployment has a stale status", All(xIsGone, func(p *Case) { p.Instance(mail).StatusIsCurrent = false }), "Promoted"},
		{"the Deployment still has the template", All(xIsGone, templateIsX), "Promoted"},
	})
}

func TestPodsThatLostTheirApprovalToStart(t *testing.T) {
	const terminated = "terminate x 30s set-x Revoked"
	checkRows(t, All(noMailService, ledgerHas("x", v1alpha2.ContentApproved)), []Row{
		{"the Deployment has other content", AsIs, terminated},
		{"the Deployment is gone", onlyXOutlivesItsDeployment, terminated},
		{"the Pod has a long grace period", xTerminates, terminated},
		{"the Deployment is scaled to zero", All(templateIsX, func(p *Case) { p.Instance(mail).Replicas = 0 }), "terminate x 30s Revoked"},
		{"the Deployment would replace the Pod", templateIsX, "Revoked"},
		{"the Pod has ended", xHasEnded, "Revoked"},
		{"a switch can still promote it", Promoting, "Approved"},
		{"the status is older than a Service", func(p *Case) { p.Services[0].Epoch = 2 }, "Revoked"},
	})
}

func TestPromotedPodsThatOutliveTheirDeployment(t *testing.T) {
	mailIsRemoved := All(NothingStored, ActiveStored)
	mailIsCronJob := func(p *Case) { p.Revisions[0].Stored.Workloads[1].Kind = v1alpha2.CronJobKind }
	checkRows(t, All(onlyXOutlivesItsDeployment, ledgerHas("x", v1alpha2.ContentPromoted)), []Row{
		{"the active revision has the workload", AsIs, "Promoted"},
		{"it has removed the workload", mailIsRemoved, "delete set-x delete x Promoted"},
		{"a CronJob has taken its name", mailIsCronJob, "delete set-x delete x Promoted"},
		{"the Pod drains", All(mailIsRemoved, xTerminates), "Promoted"},
		{"the revision is missing", NothingStored, "Promoted"},
		{"a candidate would create the Deployment", WithCandidate, "terminate x 30s set-x Promoted"},
		{"without the revision, it may not be new", All(WithCandidate, NothingStored), "Promoted"},
	})
}

func TestAReplacedPodLeavesItsService(t *testing.T) {
	const terminated = "terminate x 30s set-x Promoted"
	updated := func(p *Case) {
		p.Status.InPlaceWorkloads = []v1alpha2.InPlaceStatus{{Kind: mail.Kind, Name: "mail", Written: "a/b"}}
	}
	onlyPodX := func(p *Case) { p.Instance(mail).Pods = p.Instance(mail).Pods[:1] }
	drains := func(since, requested, declared time.Duration) func(*Case) {
		return func(p *Case) {
			pod := &p.Instance(mail).Pods[0]
			pod.Terminating = true
			pod.DeletionTime = p.Now.Add(-since)
			pod.GracePeriod = requested
			pod.DeclaredGracePeriod = declared
		}
	}
	checkRows(t, All(updated, ledgerHas("x", v1alpha2.ContentPromoted)), []Row{
		{"its Deployment does not count it", AsIs, terminated},
		{"the update has yet to replace it", func(p *Case) { p.Instance(mail).Total++ }, "Promoted"},
		{"the observation continues", func(p *Case) { p.Status.Active.CompletionTime = nil }, "Promoted"},
		{"the Deployment was modified", func(p *Case) { p.Status.InPlaceWorkloads[0].Written = "" }, "Promoted"},
		{"it drains for as long as approved", drains(time.Hour, 24*time.Hour, 24*time.Hour), "Promoted"},
		{"its extended grace period has just begun", drains(time.Second, 24*time.Hour, time.Minute), "Promoted"},
		{"it drains for longer than approved", drains(time.Hour, 24*time.Hour, time.Minute), terminated},
		{"it runs the active content", All(onlyPodX, templateIsX, drains(time.Hour, 24*time.Hour, time.Minute)), "Promoted"},
	})
}
