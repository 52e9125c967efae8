// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package telemetry

import (
	"fmt"
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
)

// These are the triggers of a rollback.
const (
	triggerFailure = "failure"
	triggerRequest = "request"
)

var rollbackTriggers = []string{triggerFailure, triggerRequest}

// longBuckets are the buckets for times from seconds to days.
var longBuckets = []float64{1, 5, 15, 60, 300, 900, 3600, 4 * 3600, 24 * 3600, 7 * 24 * 3600}

// The help text of a metric says what it measures, and what to do about it.
var (
	phaseGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "countersign_release_phase",
		Help: "1 for the current phase of a Release. Other phases have no series. To see its blockers: kubectl get release NAME -n " +
			"NAMESPACE",
	}, []string{"namespace", "name", "phase"})
	versionGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "countersign_release_active_info",
		Help: "1 for the active version, with its revision number and the image of its first container. To see who approved it: kubectl " +
			"countersign history NAME -n NAMESPACE",
	}, []string{"namespace", "name", "revision", "image"})
	stalledGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "countersign_release_stalled",
		Help: "1 while a Release cannot continue without manual action. The label reason comes from its Stalled condition, whose message " +
			"says what to do: kubectl describe release NAME -n NAMESPACE",
	}, []string{"namespace", "name", "reason"})
	waitingSinceGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "countersign_approval_waiting_since_timestamp_seconds",
		Help: "Time when a tested candidate started to wait for its promotion. Remind the approvers who have not responded. To see who " +
			"is missing: kubectl get release NAME -n NAMESPACE",
	}, []string{"namespace", "name"})
	overdueReviewsGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "countersign_review_overdue",
		Help: "Uses of break-glass whose review is overdue. status.breakGlassReviews of the Release lists them, with the users who " +
			"cannot review them.",
	}, []string{"namespace", "name"})
	outdatedSecretsGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "countersign_outdated_secrets",
		Help: "Secrets whose new values the active revision does not use yet, because they need an approval. " +
			"status.outdatedSecrets lists them. Release a version with the new values before the old ones expire.",
	}, []string{"namespace", "name"})
	missingObjectsGauge = prometheus.NewGaugeVec(prometheus.GaugeOpts{
		Name: "countersign_missing_objects",
		Help: "Deleted objects without which the active or the previous revision cannot start a Pod. status.requiredObjects lists them. " +
			"Create them again, unless they were deleted on purpose.",
	}, []string{"namespace", "name"})
	transitions = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "countersign_phase_transitions_total",
		Help: "Phase transitions of all Releases. If many go to Failed, candidates keep failing: check their templates.",
	}, []string{"from", "to"})
	phaseDurations = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "countersign_phase_duration_seconds",
		Help:    "Time that revisions spent in a phase. If Preparing or Testing take long, check images, probes and checks.",
		Buckets: longBuckets,
	}, []string{"phase"})
	approvalWaits = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "countersign_approval_wait_seconds",
		Help: "Time that tested candidates waited for approval, by outcome. " +
			"If it is long, add approvers or change windows to the ApprovalPolicy.",
		Buckets: longBuckets,
	}, []string{"outcome"})
	switchDurations = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "countersign_switch_duration_seconds",
		Help: "Time from the decision to switch until all Services select the target (patch), and until all their endpoints belong to it " +
			"(settle). If it is long, check the load of the API server and of the cluster's controllers.",
		Buckets: []float64{.005, .01, .02, .04, .08, .16, .32, .64, 1.3, 2.5, 5, 10, 30},
	}, []string{"reason", "step"})
	rollbacks = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "countersign_rollbacks_total",
		Help: "Rollbacks, by trigger: the revision failed (failure) or a user requested it (request). For the cause, see the event " +
			"RolledBack of the Release.",
	}, []string{"namespace", "name", "trigger"})
	breakGlass = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "countersign_break_glass_total",
		Help: "Candidates that were promoted with break-glass. The event BreakGlassUsed of the Release says who used it and why. " +
			"Review each use.",
	})
	votes = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "countersign_votes_total",
		Help: "Approvals and rejections, by whether they count. If many do not count, see status.votes of the Release for the reasons.",
	}, []string{"counted"})
	idleReconciles = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "countersign_idle_reconciles_total",
		Help: "Reconciles of Releases that wrote nothing. Compare it with controller_runtime_reconcile_total. If it grows " +
			"much faster, look for an object that changes all the time",
	})
	conflicts = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "countersign_conflicts_total",
		Help: "Write conflicts: the API server rejected a write because the object had changed. The operator then reconciles again. If " +
			"there are many, find out what else writes the same objects: kubectl get release NAME -n NAMESPACE -o yaml " +
			"--show-managed-fields",
	})
)

// Collectors returns the metrics of the operator's decisions.
func Collectors() []prometheus.Collector {
	return []prometheus.Collector{
		phaseGauge, versionGauge, stalledGauge, waitingSinceGauge, overdueReviewsGauge, outdatedSecretsGauge, missingObjectsGauge,
		transitions, phaseDurations, approvalWaits, switchDurations, rollbacks, breakGlass, votes, conflicts, idleReconciles,
	}
}

// seriesLabels are the label values of a Release's current series. They are needed to remove these
// series later.
type seriesLabels struct {
	phase v1alpha2.Phase
	// stalledReason is the reason of the condition Stalled, or empty.
	stalledReason string
	// revision and image describe the active revision. revision is empty if there is none.
	revision, image string
}

func seriesLabelsOf(status *v1alpha2.ReleaseStatus) seriesLabels {
	labels := seriesLabels{phase: status.Phase}
	if c := meta.FindStatusCondition(status.Conditions, v1alpha2.ConditionStalled); c != nil {
		labels.stalledReason = c.Reason
	}
	if active := status.Active; active != nil {
		labels.revision = fmt.Sprint(active.RevisionNumber)
		if i := slices.IndexFunc(status.History, func(e v1alpha2.HistoryEntry) bool { return e.Digest == active.Digest }); i >= 0 {
			labels.image = status.History[i].Image
		}
	}
	return labels
}

// updateMetrics updates the metrics after a decision was committed.
func (r *Reporter) updateMetrics(rel *v1alpha2.Release, before v1alpha2.ReleaseStatus, phases []revisionPhase) {
	now := rel.Status
	if now.Phase != before.Phase {
		transitions.WithLabelValues(string(before.Phase), string(now.Phase)).Inc()
	}
	for _, v := range now.Votes {
		if !hadVote(before.Votes, v) {
			votes.WithLabelValues(fmt.Sprint(v.Counted)).Inc()
		}
	}
	for _, p := range phases {
		phaseDurations.WithLabelValues(string(p.phase)).Observe(p.seconds())
		if p.phase == v1alpha2.PhaseAwaitingApproval {
			approvalWaits.WithLabelValues(p.outcome).Observe(p.seconds())
		}
	}
	r.updateGauges(rel)
	measureSwitch(rel, before.Switch)
}

func measureSwitch(rel *v1alpha2.Release, before *v1alpha2.SwitchStatus) {
	sw := rel.Status.Switch
	if sw == nil {
		return
	}
	if before == nil || before.Epoch != sw.Epoch {
		before = &v1alpha2.SwitchStatus{}
	}
	if sw.PatchTime != nil && before.PatchTime == nil {
		switchDurations.WithLabelValues(string(sw.Reason), "patch").Observe(sw.PatchTime.Sub(sw.StartTime.Time).Seconds())
		switch {
		case sw.Reason == v1alpha2.SwitchRollback && sw.RequestedBy != "":
			rollbacks.WithLabelValues(rel.Namespace, rel.Name, triggerRequest).Inc()
		case sw.Reason == v1alpha2.SwitchRollback:
			rollbacks.WithLabelValues(rel.Namespace, rel.Name, triggerFailure).Inc()
		case sw.Reason == v1alpha2.SwitchBreakGlass:
			breakGlass.Inc()
		}
	}
	if sw.SettleTime != nil && before.SettleTime == nil {
		switchDurations.WithLabelValues(string(sw.Reason), "settle").Observe(sw.SettleTime.Sub(sw.StartTime.Time).Seconds())
	}
}

// updateGauges updates the gauges of a Release. It also works for the first decision after a restart.
func (r *Reporter) updateGauges(rel *v1alpha2.Release) {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := types.NamespacedName{Namespace: rel.Namespace, Name: rel.Name}
	now := seriesLabelsOf(&rel.Status)
	if was := r.series[name]; was != now {
		deleteLabeledSeries(name, was)
	}
	if r.series == nil {
		r.series = map[types.NamespacedName]seriesLabels{}
	}
	r.series[name] = now

	phaseGauge.WithLabelValues(name.Namespace, name.Name, string(now.phase)).Set(1)
	if now.revision != "" {
		versionGauge.WithLabelValues(name.Namespace, name.Name, now.revision, now.image).Set(1)
	}
	for _, trigger := range rollbackTriggers {
		rollbacks.WithLabelValues(name.Namespace, name.Name, trigger) // Prometheus then sees the first rollback as an increase
	}
	if now.stalledReason != "" {
		stalledGauge.WithLabelValues(name.Namespace, name.Name, now.stalledReason).Set(1)
	}
	since := 0.0
	if at := waitingSince(&rel.Status); at != nil {
		since = float64(at.Unix())
	}
	setOrDelete(waitingSinceGauge, name, since)
	setOrDelete(overdueReviewsGauge, name, overdueReviews(rel))
	setOrDelete(outdatedSecretsGauge, name, float64(len(rel.Status.OutdatedSecrets)))
	setOrDelete(missingObjectsGauge, name, missingObjects(&rel.Status))
}

// setOrDelete sets a series. If the value is 0, it removes the series.
func setOrDelete(gauge *prometheus.GaugeVec, name types.NamespacedName, value float64) {
	if value == 0 {
		gauge.DeleteLabelValues(name.Namespace, name.Name)
		return
	}
	gauge.WithLabelValues(name.Namespace, name.Name).Set(value)
}

func deleteLabeledSeries(name types.NamespacedName, was seriesLabels) {
	phaseGauge.DeleteLabelValues(name.Namespace, name.Name, string(was.phase))
	versionGauge.DeleteLabelValues(name.Namespace, name.Name, was.revision, was.image)
	stalledGauge.DeleteLabelValues(name.Namespace, name.Name, was.stalledReason)
}

// deleteSeries removes the series of a deleted Release.
func (r *Reporter) deleteSeries(name types.NamespacedName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	deleteLabeledSeries(name, r.series[name])
	delete(r.series, name)
	for _, trigger := range rollbackTriggers {
		rollbacks.DeleteLabelValues(name.Namespace, name.Name, trigger)
	}
	setOrDelete(waitingSinceGauge, name, 0)
	setOrDelete(overdueReviewsGauge, name, 0)
	setOrDelete(outdatedSecretsGauge, name, 0)
	setOrDelete(missingObjectsGauge, name, 0)
}

// missingObjects leaves out what only a revision without Pods needs. People delete such objects on purpose, and the alert would
// fire until the next promotion.
func missingObjects(status *v1alpha2.ReleaseStatus) (n float64) {
	for _, object := range status.RequiredObjects {
		if object.Missing && (!object.OnlyForRollback || status.Previous != nil) {
			n++
		}
	}
	return n
}

func overdueReviews(rel *v1alpha2.Release) (n float64) {
	for i := range rel.Status.BreakGlassReviews {
		if rel.Status.BreakGlassReviews[i].Overdue && rel.DeletionTimestamp == nil {
			n++
		}
	}
	return n
}

func hadVote(votes []v1alpha2.VoteStatus, v v1alpha2.VoteStatus) bool {
	return slices.ContainsFunc(votes, func(h v1alpha2.VoteStatus) bool {
		return h.Key == v.Key && h.User == v.User && h.Decision == v.Decision && h.Counted == v.Counted
	})
}
