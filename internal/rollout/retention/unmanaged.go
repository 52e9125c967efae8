// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/rollout/apply"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/summary"
	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/hook"
	"github.com/countersign/countersign/internal/workload/ledger"
)

// maxUnmanagedWorkloads is the limit of status.unmanagedWorkloads.
const maxUnmanagedWorkloads = 64

const unknownAuthor = "an unknown author"

// listUnmanagedWorkloads tells approvers what their chart or application has beside the Release, and who has changed it since
// the last promotion. For example:
//
//	what happens                                   StatefulSet records
//	the first candidate waits                      no state
//	people promote it                              Unchanged
//	an upgrade changes the web Pods and records    Changed
//	people promote that                            Unchanged
func (u *Planner) listUnmanagedWorkloads() {
	workloads := slices.DeleteFunc(slices.Clone(u.unmanagedWorkloads), v1alpha2.UnmanagedWorkloadStatus.IsHook)
	completed := u.traffic.CompletedSwitch
	hasPromoted := completed != nil && completed.Reason.Promotes()
	switch {
	case u.in.Application.IsUnread && u.approversLackList():
		workloads = markUnread(workloads)
	case u.in.Application.KnownSince.IsZero():
		workloads = slices.DeleteFunc(workloads, v1alpha2.UnmanagedWorkloadStatus.StandsForList)
	default:
		workloads = u.compareWithLastPromotion(workloads)
	}
	if hasPromoted {
		workloads = takeAsBaseline(workloads, u.promoted.Active.Digest)
	}

	var hooks []v1alpha2.UnmanagedWorkloadStatus
	if !hasPromoted {
		hooks = u.hooksOutsideApproval()
	}
	workloads = slices.DeleteFunc(workloads, func(entry v1alpha2.UnmanagedWorkloadStatus) bool { return u.isHookOfChart(entry, hooks) })

	for i := range workloads {
		u.checkRoute(&workloads[i])
	}
	all := slices.Concat(hooks, workloads)
	if len(all) > maxUnmanagedWorkloads {
		all = append(all[:maxUnmanagedWorkloads-1], v1alpha2.UnmanagedWorkloadStatus{Kind: "object", State: v1alpha2.WorkloadUnread})
	}
	u.unmanagedWorkloads = all
	hasFailed := func(entry v1alpha2.UnmanagedWorkloadStatus) bool {
		return entry.State == v1alpha2.WorkloadUnread && !entry.StandsForList()
	}
	if slices.ContainsFunc(all, hasFailed) {
		u.out.Warn("The list of objects that the approval does not cover may be incomplete, because a read failed or there are too many").
			Advise("Check the chart for routes, Roles, NetworkPolicies, and workloads that no Release names")
	}

	for _, job := range hooks {
		switch use := u.in.Spec.Written.UseOfHook(job.Name); {
		case job.State == v1alpha2.HookSkipped:
			u.out.Warn("%s", summary.DescribeUnmanagedWorkload(job)).Advise("Name it in a jobRef in spec.prePromotionJobs, or remove it")
		case use != nil:
			u.out.Warn("%s", summary.DescribeUnmanagedWorkload(job)).
				Advise("The Release did not name it yet, or the webhook did not respond. That run does not count for %s", use)
		}
	}
}

// listingGrace is how long a new candidate or a new leader can lack the list before the status says so. That usually spares two writes.
const listingGrace = 2 * time.Second

// approversLackList reports whether people can vote now, although the operator is still reading the list.
func (u *Planner) approversLackList() bool {
	cand := u.candidate.Status
	if cand == nil || cand.Digest == "" || (cand.TestTime == nil && cand.Size != v1alpha2.NoSize) {
		return false
	}
	firstRequest := slices.MaxFunc([]time.Time{cand.StartTime.Time, u.in.WatchedSince}, time.Time.Compare)
	return u.out.IsDue(firstRequest.Add(listingGrace))
}

// markUnread adds an entry that stands for the missing list. Until that arrives, no object is known to be unchanged.
func markUnread(workloads []v1alpha2.UnmanagedWorkloadStatus) []v1alpha2.UnmanagedWorkloadStatus {
	workloads = slices.DeleteFunc(workloads, v1alpha2.UnmanagedWorkloadStatus.StandsForList)
	for i := range workloads {
		if workloads[i].State == v1alpha2.WorkloadUnchanged {
			workloads[i].State = ""
		}
	}
	return append(workloads, v1alpha2.UnmanagedWorkloadStatus{Kind: v1alpha2.UnreadList, State: v1alpha2.WorkloadUnread})
}

// takeAsBaseline makes the objects those of a revision that has just been promoted.
func takeAsBaseline(workloads []v1alpha2.UnmanagedWorkloadStatus, digest string) (baseline []v1alpha2.UnmanagedWorkloadStatus) {
	for _, workload := range workloads {
		isStanding := ledger.Object{Kind: workload.Kind}.IsStanding()
		if !isStanding || workload.State == v1alpha2.WorkloadRemoved || workload.State == v1alpha2.WorkloadUnread {
			continue
		}
		if workload.State == v1alpha2.WorkloadChanged || workload.State == v1alpha2.WorkloadAdded {
			workload.ChangedWith = digest
		}
		workload.State = v1alpha2.WorkloadUnchanged
		workload.ChangedBy = ""
		workload.ChangedFields = ""
		baseline = append(baseline, workload)
	}
	return baseline
}

// isHookOfChart reports whether an entry is a Job about which hooksOutsideApproval decides.
func (u *Planner) isHookOfChart(entry v1alpha2.UnmanagedWorkloadStatus, hooks []v1alpha2.UnmanagedWorkloadStatus) bool {
	isListed := slices.ContainsFunc(hooks, func(job v1alpha2.UnmanagedWorkloadStatus) bool { return job.Name == entry.Name })
	isStored := slices.ContainsFunc(u.in.Hooks.InNamespace, func(stored hook.Stored) bool { return stored.Job == entry.Name })
	return entry.Kind == string(v1alpha2.JobKind) && (isListed || isStored)
}

// ownBackends returns the backends that are Services of the Release.
func (u *Planner) ownBackends(backends []string) (own []string) {
	for _, backend := range backends {
		if name, _, _ := strings.Cut(backend, ":"); u.in.Service(name) != nil {
			own = append(own, backend)
		}
	}
	return own
}

// checkRoute sets the Problem of a route. A route changes with the apply, but the ports of a Service change only with a switch. So a
// new port number breaks the route until the promotion, and again after a rollback.
func (u *Planner) checkRoute(route *v1alpha2.UnmanagedWorkloadStatus) {
	route.Problem = ""
	for _, backend := range route.Backends {
		name, port, _ := strings.Cut(backend, ":")
		isThatPort := func(p corev1.ServicePort) bool { return p.Name == port || fmt.Sprint(p.Port) == port }
		if svc := u.in.Service(name); svc != nil && svc.Exists && !slices.ContainsFunc(svc.Ports, isThatPort) {
			route.Problem = fmt.Sprintf("Service %s has no port %s", name, port)
		}
	}
	if route.Problem != "" {
		u.out.Warn("%s", summary.DescribeUnmanagedWorkload(*route)).
			Advise("A Service gets new ports only with a promotion. Refer to the port by a name that both revisions have")
	}
}

// warnOfWhatRollbackLeaves lasts until a user applies other manifests than those of the revision that was rolled back.
func (u *Planner) warnOfWhatRollbackLeaves() {
	rolledBack := u.candidate.RolledBack
	if rolledBack == nil || rolledBack.RevisionHash != u.in.RevisionHash {
		return
	}
	if warning := summary.DescribeWhatRollbackLeaves(u.unmanagedWorkloads, rolledBack.Digest); warning != "" {
		u.out.Warn("%s", warning)
	}
}

// lastPromotion returns when people last promoted a revision, or zero. No approver reads the changes before a rollback.
func lastPromotion(status *v1alpha2.ReleaseStatus) time.Time {
	if promotion := world.Find(status.History, func(e *v1alpha2.HistoryEntry) bool { return e.Reason.Promotes() }); promotion != nil {
		return promotion.Time.Time
	}
	if status.Active == nil {
		return time.Time{}
	}
	return status.Active.StartTime.Time
}

// compareWithLastPromotion lists the changed objects first, because the status has space for only some.
func (u *Planner) compareWithLastPromotion(stored []v1alpha2.UnmanagedWorkloadStatus) []v1alpha2.UnmanagedWorkloadStatus {
	application := &u.in.Application
	promotion := lastPromotion(&u.in.Release.Status)
	// After an upgrade or a reinstallation, only the status knows the earlier changes, and no object is known to be unchanged.
	hasMissedTime := application.KnownSince.After(promotion)
	var changed, others []v1alpha2.UnmanagedWorkloadStatus
	for _, object := range application.Objects {
		isSame := func(old *v1alpha2.UnmanagedWorkloadStatus) bool {
			return old.Kind == object.Kind && old.Name == object.Name
		}
		old := cmp.Or(world.Find(stored, isSame), &v1alpha2.UnmanagedWorkloadStatus{})
		entry := describeChanges(object, promotion)
		entry.Backends = u.ownBackends(object.Backends)
		entry.ChangedWith = old.ChangedWith
		switch {
		case entry.State != "":
			changed = append(changed, entry)
			continue
		case !object.IsStanding() || object.IsDeleted() || (object.Application != application.Name && old.Kind == ""):
			continue
		case promotion.IsZero():
		case !hasMissedTime:
			entry.State = v1alpha2.WorkloadUnchanged
		case old.State != v1alpha2.WorkloadUnchanged:
			entry.State = old.State
		}
		others = append(others, entry)
	}
	for _, old := range stored {
		isSame := func(object ledger.Object) bool { return old.Kind == object.Kind && old.Name == object.Name }
		if hasMissedTime && old.State == v1alpha2.WorkloadRemoved && !slices.ContainsFunc(application.Objects, isSame) {
			changed = append(changed, old)
		}
	}
	for _, kind := range application.UnreadKinds {
		changed = append(changed, v1alpha2.UnmanagedWorkloadStatus{Kind: kind, State: v1alpha2.WorkloadUnread})
	}
	return append(changed, others...)
}

// describeChanges says who has changed what since a promotion. The state is empty without such a change, and without a promotion.
func describeChanges(object ledger.Object, promotion time.Time) v1alpha2.UnmanagedWorkloadStatus {
	entry := v1alpha2.UnmanagedWorkloadStatus{Kind: object.Kind, Name: object.Name}
	isNew := object.CreationTime.After(promotion)
	edits := slices.DeleteFunc(slices.Clone(object.Edits), func(edit ledger.Edit) bool {
		return !edit.Time.After(promotion) || (edit.Action == record.Created && !isNew) // The operator can see a creation late.
	})
	switch {
	case promotion.IsZero() || len(edits) == 0:
		return entry
	case object.IsDeleted() && isNew && !object.IsStanding(): // a run, such as a Pod of kubectl run
		entry.State = v1alpha2.WorkloadAdded
	case object.IsDeleted():
		entry.State = v1alpha2.WorkloadRemoved
		edits = edits[len(edits)-1:]
	case isNew:
		entry.State = v1alpha2.WorkloadAdded
	default:
		entry.State = v1alpha2.WorkloadChanged
	}

	var users, paths []string
	for _, edit := range edits {
		users = append(users, cmp.Or(edit.By, unknownAuthor))
		paths = append(paths, edit.Paths...)
	}
	slices.Sort(users)
	slices.Sort(paths)
	if !slices.Equal(users, []string{unknownAuthor}) {
		entry.ChangedBy = strings.Join(users, ", ")
	}
	if entry.State == v1alpha2.WorkloadChanged {
		entry.ChangedFields = wording.Few(slices.Compact(paths), 3)
	}
	return entry
}

// hooksOutsideApproval lists the Jobs of the chart since the last switch that have run without an approval, or that will never run. The
// operator soon forgets a hook that no Release references, so its entry stays as long as there is a candidate.
func (u *Planner) hooksOutsideApproval() (hooks []v1alpha2.UnmanagedWorkloadStatus) {
	inNamespace := u.in.Hooks.InNamespace
	for _, stored := range inNamespace {
		isOlderThanSwitch := u.promoted.Active != nil && !stored.Time.After(u.promoted.Active.StartTime.Time)
		isReferenced := slices.ContainsFunc(u.in.Hooks.Referenced, func(other hook.Stored) bool { return other.Job == stored.Job })
		concernsCandidate := u.candidate.Status != nil && u.in.Spec.Written.UseOfHook(stored.Job) == nil && u.isOfApplication(stored)
		entry := v1alpha2.UnmanagedWorkloadStatus{Kind: string(v1alpha2.JobKind), Name: stored.Job, State: v1alpha2.HookRan}
		switch {
		case isOlderThanSwitch:
		case stored.Ran && isReferenced && u.mayEndWithoutPod(stored):
		case stored.Ran && (isReferenced || concernsCandidate):
			hooks = append(hooks, entry)
		case concernsCandidate && (!stored.IsNamed || hook.IsImmediate(&u.in.Spec.Written, stored.Job)):
			entry.State = v1alpha2.HookSkipped
			hooks = append(hooks, entry)
		}
	}

	for _, old := range u.unmanagedWorkloads {
		isStillStored := slices.ContainsFunc(inNamespace, func(stored hook.Stored) bool { return stored.Job == old.Name })
		if old.IsHook() && !isStillStored && u.candidate.Status != nil {
			hooks = append(hooks, old)
		}
	}
	return hooks
}

// mayEndWithoutPod is for a Job that a jobRef has just named. It is stored as one that may have run, until the operator has found that the
// webhook has delayed its first Pod.
func (u *Planner) mayEndWithoutPod(stored hook.Stored) bool {
	if !stored.IsOrdinary || u.candidate.Status == nil {
		return false
	}
	known := apply.DelayedJobEndsAt(u.candidate.Status)
	if u.in.HasPassed(known) {
		return false
	}
	u.out.WakeBy(known)
	return true
}

// isOfApplication goes by the name if a hook has no mark. Charts begin their names with that of the Helm release.
func (u *Planner) isOfApplication(stored hook.Stored) bool {
	name := u.in.Application.Name
	return stored.Application == name || (stored.Application == "" && strings.HasPrefix(stored.Job, name))
}
