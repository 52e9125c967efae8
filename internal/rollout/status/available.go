// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/text"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

// availableCondition says whether the application serves traffic, whatever happens to the candidate.
func (r *report) availableCondition() condition {
	switch {
	case r.in.Restore != nil:
		return r.availableConditionOfRestore()
	case r.status.Active == nil:
		return r.availableConditionBeforeFirstPromotion()
	case r.in.IsScaledToZero():
		return conditionFalse(v1alpha2.ReasonScaledToZero, scaledToZeroMessage)
	}

	active := r.status.Active
	if why := r.whyServiceIsUnavailable(); why != "" {
		return conditionFalse(v1alpha2.ReasonUnavailable, why)
	}
	if r.isUnavailable() {
		return r.outageCondition()
	}
	if failure, hasFailed := r.failedCheckCondition(); hasFailed {
		return failure
	}
	if doubt := cmp.Or(r.foreignTraffic(), r.Observation.UnreachableCheck); doubt != nil {
		return conditionUnknown(doubt.Reason, doubt.String())
	}
	if why := r.Promoted.Checks.DescribeInconclusive(active.Digest); why != "" {
		if active.CompletionTime == nil { // Only a measurement shows health.
			return conditionUnknown(v1alpha2.ReasonChecksInconclusive, why)
		}
		return conditionTrue(v1alpha2.ReasonChecksInconclusive,
			why+". The observation ended without a result, because a newer revision waited")
	}
	serves := fmt.Sprintf("Revision %s%s %s", wording.ShortDigest(active.Digest), r.in.InColorPhrase(active.Color), r.in.ServesPhrase())
	return conditionTrue(v1alpha2.ReasonServing, text.Sentences(serves, r.drainingNote()))
}

// failedCheckCondition reports an outage only for a check that tests the present. A query covers a range of time, so it keeps failing for
// minutes after the last error.
func (r *report) failedCheckCondition() (c condition, hasFailed bool) {
	active := r.status.Active
	for _, check := range active.PostPromotion {
		result := r.Promoted.Checks.Find(active.Digest, check.Name)
		if result == nil || result.State != v1alpha2.CheckFailed {
			continue
		}
		failure := fmt.Sprintf("Check %s failed: %s", result.Name, result.Message)
		if check.Prometheus == nil && check.API == nil {
			return conditionFalse(v1alpha2.ReasonCheckFailed, failure), true
		}
		c = conditionUnknown(v1alpha2.ReasonCheckFailed, text.Sentences(failure, "It also counts earlier errors, so these may have ended"))
		hasFailed = true
	}
	return c, hasFailed
}

// availableConditionOfRestore says whether the revision from a backup serves traffic.
func (r *report) availableConditionOfRestore() condition {
	restored := r.in.RestoredDeployment()
	if slices.ContainsFunc(r.in.Services, func(svc world.Service) bool { return svc.Endpoints.HasReady(restored.Slot.Color) }) {
		return conditionTrue(v1alpha2.ReasonRestorePending, fmt.Sprintf("The restored Pods in %s serve traffic", restored.Slot))
	}
	return conditionFalse(v1alpha2.ReasonRestorePending,
		fmt.Sprintf("No restored Pod in %s is ready%s", restored.Slot, r.in.TroubleSuffixOf(restored)))
}

// availableConditionBeforeFirstPromotion says whether Pods from before this Release serve traffic.
func (r *report) availableConditionBeforeFirstPromotion() condition {
	if r.Candidate.Adoption.Serves() {
		return conditionTrue(v1alpha2.ReasonAdoptedServing,
			fmt.Sprintf("The adopted Pods of Deployment %s serve traffic, because no revision has been promoted yet",
				text.List(r.Candidate.Adoption.ServingDeployments())))
	}
	if message := r.earlierPodsMessage(); message != "" {
		return conditionTrue(v1alpha2.ReasonAdoptedServing, message)
	}
	if len(r.in.Services) == 0 {
		return conditionFalse(v1alpha2.ReasonNothingPromoted, "No revision has been promoted yet, so the operator runs no workload")
	}
	return conditionFalse(v1alpha2.ReasonNothingPromoted, "No revision has been promoted yet, so the Services have no endpoints")
}

// earlierPodsMessage says which Pods from before this Release serve traffic: those of a deleted Release with the same name,
// or those that a Service selected before. It is empty if there are no such Pods.
func (r *report) earlierPodsMessage() string {
	for _, ref := range r.in.Spec.Written.Services {
		svc := r.in.Service(ref.Name)
		if svc == nil || (svc.Owner != "" && svc.Owner != r.in.Release.Name) {
			continue
		}
		for _, color := range []v1alpha2.Color{v1alpha2.Blue, v1alpha2.Green} {
			if svc.Color == color && svc.Endpoints.Of(color) > 0 && r.in.MayServe(r.status.Active, color) {
				return fmt.Sprintf("Deployment %s of an earlier Release still serves Service %s, because no revision has been promoted yet",
					v1alpha2.SlotOf(v1alpha2.Deployment, svc.Selector).ObjectName(), svc.Name)
			}
		}
		selectsNoColor := svc.Color == "" || svc.Color == v1alpha2.Adopted
		if selectsNoColor && svc.Endpoints.Other > 0 && !r.in.StartedEarly(svc.Slot()) {
			return fmt.Sprintf("Service %s still sends traffic to the Pods that it selected before, "+
				"because no revision has been promoted yet", svc.Name)
		}
	}
	return ""
}

// whyServiceIsUnavailable names a Service that does not reach the active revision. It is empty if there is no such Service.
func (r *report) whyServiceIsUnavailable() string {
	active := r.status.Active
	for _, deployment := range r.essentialDeployments() {
		unserved := world.Find(r.in.Services, func(svc *world.Service) bool {
			isRoutedToIt := r.in.MayWriteSelector(svc) && active.SlotBehind(svc.Name) == deployment.Slot
			return isRoutedToIt && !svc.Endpoints.HasReady(deployment.Slot.Color) && !r.isFollowingSwitch(svc)
		})
		if unserved != nil {
			return fmt.Sprintf("Service %s has no ready endpoint in %s%s", unserved.Name, deployment.Slot, r.in.TroubleSuffixOf(deployment))
		}
	}
	for _, ref := range r.in.Spec.Written.Services {
		svc := r.in.Service(ref.Name)
		lacksRoute := svc != nil && svc.Exists && !active.Routes(ref.Name)
		if !lacksRoute || active.RevisionHash != r.in.RevisionHash {
			continue
		}
		if r.in.JoinsActiveRevision(active, svc) {
			return fmt.Sprintf("The operator has yet to route Service %s to the active revision", ref.Name)
		}
		return fmt.Sprintf("Service %s gets no traffic, because it was recreated with unapproved ports. "+
			"Change the template of the Release, and get that approved", ref.Name)
	}
	return ""
}

// firstEndpointsWithin is how long Kubernetes may take to add the ready Pods to a Service that a switch routes for the first time.
const firstEndpointsWithin = 10 * time.Second

// isFollowingSwitch reports whether a Service lacks active endpoints only because a switch is on its way. Selectors, endpoints and the
// status change one after another, and the Pods of either revision respond meanwhile.
func (r *report) isFollowingSwitch(svc *world.Service) bool {
	sw := r.Traffic.SwitchInFlight()
	if sw == nil {
		return false
	}
	endpoints := svc.Endpoints
	responds := endpoints.Blue+endpoints.Green+endpoints.Other > endpoints.Terminating
	isNew := !responds && sw.Reason.Promotes() && !r.out.IsDue(sw.StartTime.Add(firstEndpointsWithin))
	return (responds || isNew) && meta.IsStatusConditionTrue(r.in.Release.Status.Conditions, v1alpha2.ConditionAvailable)
}

// foreignTraffic names an object or a Pod that takes traffic from a Service of the active revision, or returns nil.
func (r *report) foreignTraffic() *effect.Wait {
	active := r.status.Active
	if active == nil || r.Traffic.SwitchInFlight() != nil {
		return r.Verification.ForeignTraffic
	}

	getsTraffic := func(pod world.Pod) bool { return pod.IsServing() && pod.ContentHash == active.Label() }
	for _, deployment := range r.in.EnvironmentOf(&active.RevisionStatus) {
		pod := deployment.OutdatedPod(getsTraffic)
		if pod == nil {
			continue
		}
		flaw := "does not run the active revision"
		if deployment.HasOtherAddresses(*pod) {
			flaw = "calls the old address of a revision Service"
		}
		return effect.NewWait(v1alpha2.ReasonForeignEndpoints, "Pod %s gets traffic, but it %s", pod.Name, flaw).
			Advise("The operator replaces it")
	}
	return r.Verification.ForeignTraffic
}

// drainingNote says which Pods of a revision that was rolled back still run. A rollback ends only when they have ended,
// because their clients can keep connections open.
func (r *report) drainingNote() string {
	rolledBack := r.status.RolledBack
	if rolledBack == nil {
		return ""
	}
	cand := r.status.Candidate
	if cand != nil && cand.RevisionHash == rolledBack.RevisionHash && cand.Halted == nil {
		return "" // the revision is the candidate again, so its Pods should run
	}
	stillRuns := func(pod world.Pod) bool { return pod.RevisionHash == rolledBack.Label() && !pod.Ended }
	if !slices.ContainsFunc(r.in.InColors(rolledBack.Color).Pods(), stillRuns) {
		return ""
	}
	return fmt.Sprintf("The failed Pods of %s have not terminated yet, and open connections still reach "+
		"them (abortScaleDownDelaySeconds: %d)",
		rolledBack.Color, r.in.AbortDelaySeconds())
}

// essentialDeployments returns the Deployments that the application needs to be available: those that serve traffic, or all if it has
// no Services. It leaves out those that are scaled to zero.
func (r *report) essentialDeployments() []*world.Instance {
	active := r.status.Active
	if active == nil {
		return nil
	}
	return slices.DeleteFunc(r.in.InstancesOf(&active.RevisionStatus), func(d *world.Instance) bool {
		isEssential := len(active.Services) == 0 || v1alpha2.ServesTraffic(active.Services, d.Slot.Workload)
		return !isEssential || !d.Slot.Kind.KeepsPods() || r.in.WantsNoPods(d.Slot.Workload)
	})
}

// unavailableDeployment returns an essential Deployment without a ready Pod, or nil.
func (r *report) unavailableDeployment() *world.Instance {
	for _, deployment := range r.essentialDeployments() {
		if deployment.Ready == 0 {
			return deployment
		}
	}
	return nil
}

func (r *report) isUnavailable() bool { return r.unavailableDeployment() != nil }

func (r *report) outageCondition() condition {
	slot := r.unavailableDeployment().Slot
	return conditionFalse(v1alpha2.ReasonUnavailable,
		fmt.Sprintf("No Pod of the active revision in %s is ready. Check its Pods: %s", slot, r.in.PodsCommandOf(slot)))
}
