// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/rollout/internal/text"
	"github.com/countersign/countersign/internal/workload/restart"
	corev1 "k8s.io/api/core/v1"
)

// Deployment is a color's Deployment and its Pods.
type Deployment struct {
	// NotNeeded is true for a Release without colors. All other fields are then empty. Such a
	// workload is always complete, so each stage goes on without waiting for Pods.
	NotNeeded bool
	// Exists is false as soon as its deletion starts. It has a ResourceVersion until it is gone.
	Exists bool
	// Foreign is true when the Deployment does not have the labels of the Release.
	Foreign         bool
	Name, UID       string
	ResourceVersion string
	// OwnedByServices is true while Services own the Deployment, because a deleted Release has left it to them.
	OwnedByServices bool
	// Inherited is the value of propagation.Annotation.
	Inherited string
	// Generation grows with each change of its spec.
	Generation int64
	// RevisionHash is that of the spec that its template was made from.
	RevisionHash string
	// Template as the API server keeps it, with its defaults.
	Template     corev1.PodTemplateSpec
	TemplateHash string
	// Restarts is the number of the last restart in its template, or 0.
	Restarts int64
	// RestartRequest is a request that is newer than its Pods, and that the user may make. Empty if there is none.
	RestartRequest restart.Request
	// Replicas wanted in the Deployment's spec.
	Replicas int32
	// Paused is true when somebody paused the Deployment. Its ReplicaSets keep Pods then that it would
	// replace.
	Paused bool
	// StatusIsCurrent is true when the status of the Deployment is for its newest spec.
	StatusIsCurrent bool
	// Total, Updated, Ready and Available Pods as the Deployment counts them.
	Total, Updated, Ready, Available int32
	// WantsExtraPods is true when its ReplicaSets together want more than Replicas. One of another template could start Pods later.
	WantsExtraPods bool
	Pods           []Pod
	// Trouble is why Kubernetes cannot create its Pods, for example a full quota. Empty if it can.
	Trouble string
	// OverQuota is true if a ResourceQuota is that trouble.
	OverQuota bool
}

// DeploymentName is the name of a color's Deployment.
func DeploymentName(release string, c v1alpha1.Color) string { return release + "-" + string(c) }

// AdoptedDeployment is the ReplicaSet of the Source that serves traffic before the first promotion.
type AdoptedDeployment struct {
	Deployment
	// PodTemplateHash is the label pod-template-hash of its Pods. Template does not have that label.
	PodTemplateHash string
	// ChangeCause is its annotation kubernetes.io/change-cause, which Kubernetes copies from the Deployment.
	ChangeCause string
	// OtherWorkload names another workload with Pods that a Service of the Release selects too, or is empty.
	OtherWorkload string
}

// InitialRevision is the revision that ran when the Release arrived. Its Images are those that the old Pods report.
type InitialRevision struct {
	revision.Revision
	// Missing says which of its ConfigMaps and Secrets the operator cannot copy.
	Missing []string
	// CopiesOfDeletedOriginals are the copies whose original somebody has deleted, and that the spec no longer uses.
	CopiesOfDeletedOriginals []v1alpha1.ConfigCopy
}

// Pod is one Pod of a color.
type Pod struct {
	Name, UID, IP, RevisionHash string
	Ready, Terminating          bool
	// CreationTime is when Kubernetes created the Pod, in whole seconds.
	CreationTime time.Time
	// DeletionTime is when somebody deleted the Pod, if it is Terminating.
	DeletionTime time.Time
	// GracePeriod is how long after that time its node has to kill it. It is zero after a forced deletion.
	GracePeriod time.Duration
	// OnLostNode is true if it is not ready only because its node does not answer.
	OnLostNode bool
	// Ended is true when it has succeeded or failed. Then it gets no more traffic.
	Ended bool
	// EvictionTime is when the kubelet has ended it for exceeding one of its own limits, or zero.
	EvictionTime time.Time
	// Failed is true when it is not ready by its own fault: a container crashed, or its readiness probe no longer succeeds.
	Failed bool
	// Unschedulable is true while it fits on no node, or waits for its PersistentVolumeClaims.
	Unschedulable bool
	// StartTime is since when its containers run, if it has not become ready yet. Zero otherwise.
	StartTime time.Time
	// Crashes is how often a container has ended, if it last ended with an error. RestartTime is since when it runs again.
	Crashes     int32
	RestartTime time.Time
	// Trouble is why it is not ready, or empty if unknown. InitContainer names the one that still runs, which is no trouble.
	Trouble, InitContainer string
	// Crash describes a container that ended with an error, with its termination message. It is empty if there is none.
	Crash string
	// Images that its containers run, by container: as the Pod names them if that has a
	// digest, or else as the kubelet reports them. Empty before a container starts.
	Images map[string]string
}

// IsServing reports whether the Pod gets the traffic of its color.
func (p Pod) IsServing() bool { return p.Ready && !p.Terminating }

// HasNoOwner reports whether no ReplicaSet controls the Pod.
func (p Pod) HasNoOwner() bool { return p.RevisionHash == "" }

// HasNoColors reports whether the Release has only workers and CronJobs. Its Services, if it has any, reach workers.
func (w *World) HasNoColors() bool { return !w.Spec.Written.HasColors() }

// InColorPhrase returns " in blue" or " in green" for a message, and nothing for a Release without colors.
func (w *World) InColorPhrase(c v1alpha1.Color) string {
	if w.HasNoColors() {
		return ""
	}
	return " in " + string(c)
}

// ServesPhrase says in a message what an active revision does.
func (w *World) ServesPhrase() string {
	if w.HasNoColors() {
		return "is active"
	}
	return "serves traffic"
}

// Deployment of a color.
func (w *World) Deployment(c v1alpha1.Color) Deployment {
	if w.HasNoColors() {
		return Deployment{NotNeeded: true}
	}
	switch c {
	case v1alpha1.Blue:
		return w.Blue
	case v1alpha1.Adopted:
		return w.AdoptedDeployment.Deployment
	}
	return w.Green
}

// IsComplete reports whether at least n Pods are available, and all Pods have the newest template.
//
//guard:i1
func (d Deployment) IsComplete(n int32) bool {
	if d.NotNeeded {
		return true
	}
	countsAreReliable := d.Exists && !d.Foreign && d.StatusIsCurrent
	hasOnlyNewestPods := !d.WantsExtraPods && d.Total == d.Updated
	hasEnoughPods := d.Replicas >= n && d.Updated >= n && d.Available >= n
	return countsAreReliable && hasOnlyNewestPods && hasEnoughPods
}

// IsTerminating reports whether a Deployment is being deleted, so that its name is still in use.
func (d Deployment) IsTerminating() bool { return !d.Exists && d.ResourceVersion != "" }

// DeploymentIsUnchanged reports whether the Deployment of a revision is as it was approved.
//
//guard:i1
func (w *World) DeploymentIsUnchanged(r v1alpha1.RevisionStatus) bool {
	deployment := w.Deployment(r.Color)
	if deployment.NotNeeded {
		return true
	}
	return deployment.Exists && !deployment.Foreign && deployment.TemplateHash == r.TemplateHash
}

// IdleColor is the color for the next candidate. It is never a color that still serves traffic for
// a deleted Release of the same name.
func (w *World) IdleColor(active *v1alpha1.ActiveStatus, c *v1alpha1.CandidateStatus) v1alpha1.Color {
	if active != nil {
		return active.Color.Other()
	}
	if c != nil && c.Digest != "" {
		return c.Color
	}
	if w.ColorIsInUse(v1alpha1.Blue) && w.MayServe(nil, v1alpha1.Blue) {
		return v1alpha1.Green
	}
	return v1alpha1.Blue
}

// TroubleSuffix says why Pods of a color are not available, after a colon. It is empty if that is unknown.
func (w *World) TroubleSuffix(c v1alpha1.Color) string {
	if trouble := w.HealthOf(w.Deployment(c), 0, w.Now).Trouble; trouble != "" {
		return ": " + text.Clip(trouble, 384)
	}
	return ""
}

// TroubleOrInitSuffix is like TroubleSuffix, but also names an init container that has not finished.
func (w *World) TroubleOrInitSuffix(c v1alpha1.Color) string {
	if initializes := w.HealthOf(w.Deployment(c), 0, w.Now).InitMessage; initializes != "" && w.TroubleSuffix(c) == "" {
		return ": " + initializes
	}
	return w.TroubleSuffix(c)
}

// WhyNotReady says why the Pods cannot take a rollback, after the word "it".
func (d Deployment) WhyNotReady() string {
	if pod := d.OutdatedPod(Pod.IsServing); pod != nil {
		return "shares its color with Pod " + pod.Name + " of another revision"
	}
	return "has no ready Pod"
}

// UnschedulablePods is the number of Pods that wait for a node or a volume.
func (d Deployment) UnschedulablePods() (n int32) {
	for _, pod := range d.Pods {
		if pod.Unschedulable {
			n++
		}
	}
	return n
}

// PodsWithoutCapacity is the number of Pods that wait for quota, a node or a volume.
func (d Deployment) PodsWithoutCapacity() int32 {
	n := d.UnschedulablePods()
	if d.OverQuota {
		n += max(0, d.Replicas-d.Updated)
	}
	return min(n, d.Replicas)
}

// PodsWithCapacity is the number of the other Pods.
func (d Deployment) PodsWithCapacity() int32 { return d.Replicas - d.PodsWithoutCapacity() }

// RunningOutdatedPod returns a Pod that runs an earlier revision, or nil. A terminating Pod can run for hours, and it would
// get the traffic of the color as soon as no other Pod is ready.
//
//guard:i1
func (d Deployment) RunningOutdatedPod() *Pod {
	return d.OutdatedPod(func(pod Pod) bool { return !pod.Ended })
}

// OutdatedPod is the first of some Pods that OutdatedPods returns, or nil.
func (d Deployment) OutdatedPod(some func(Pod) bool) *Pod {
	return Find(d.OutdatedPods(), func(pod *Pod) bool { return some(*pod) })
}

// OutdatedPods are the Pods that do not run the revision and the images of the workload. A first Pod that
// terminates runs them: the images of the workload are those that it started with.
//
//guard:i1
func (d Deployment) OutdatedPods() (outdated []Pod) {
	pinned := d.PinnedImages()
	for _, pod := range d.Pods {
		isEndingFirstPod := pod.Terminating && pod.RevisionHash == d.RevisionHash+v1alpha1.FirstPodSuffix
		hasRevision := pod.RevisionHash == d.RevisionHash || isEndingFirstPod
		if !hasRevision || runsOtherImage(pod, pinned) {
			outdated = append(outdated, pod)
		}
	}
	return outdated
}

// PinnedImage is the digest by which a template names the image of a container.
type PinnedImage struct{ Container, Digest string }

// PinnedImages returns the images that the template names by their digest, in the order of its containers.
func (d Deployment) PinnedImages() (pinned []PinnedImage) {
	for _, c := range slices.Concat(d.Template.Spec.InitContainers, d.Template.Spec.Containers) {
		if digest := imageref.Parse(c.Image).Digest; digest != "" {
			pinned = append(pinned, PinnedImage{Container: c.Name, Digest: digest})
		}
	}
	return pinned
}

// runsOtherImage reports whether a Pod runs another image than the digests of its template.
// A tag can stand for another image when the same template is made again.
func runsOtherImage(pod Pod, pinned []PinnedImage) bool {
	return slices.ContainsFunc(pinned, func(image PinnedImage) bool {
		id := pod.Images[image.Container]
		return id != "" && !strings.HasSuffix(id, image.Digest)
	})
}
