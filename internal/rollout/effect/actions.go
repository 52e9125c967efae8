// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package effect

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/mirror"
	"github.com/countersign/countersign/internal/workload/propagation"
)

// Action is one write to the API server. Package act has a case for each implementation.
type Action interface {
	// Why returns the reason of the write for the debug log, as a sentence without a capital letter or a period.
	Why() string
}

// TakeOwnership takes ownership of a Service, so that the admission policies protect it.
type TakeOwnership struct {
	world.Seen
	// Unroute also makes the Service select nothing.
	Unroute bool
	// Restore, if not nil, is the new selector, such as that for the adopted Pods.
	Restore map[string]string
	Epoch   int64
}

// MarkService labels a Service as deletable by users, or removes that label.
type MarkService struct {
	world.Seen
	Deletable bool
	// Annotations changes the marks of package pruning. An empty value removes a key.
	Annotations map[string]string
}

// ApplyDeployment deploys a blue/green workload to a color. Generation 0 means that the Deployment does not exist yet.
type ApplyDeployment struct {
	Slot         v1alpha2.Slot
	Generation   int64
	RevisionHash string
	Replicas     int32
	// Template already uses the snapshots and the image digests.
	Template corev1.PodTemplateSpec
	// HostAliases have the addresses of its revision Services.
	HostAliases []corev1.HostAlias
	// MinReadySeconds and ProgressDeadlineSeconds of the Deployment, as approved with the revision.
	MinReadySeconds, ProgressDeadlineSeconds int32
	// RevisionNumber is that of the candidate. Any other revision has its Digest instead.
	RevisionNumber int64
	Digest         string
	// EndOld terminates the color's old Pods immediately, instead of when the new ones are ready.
	EndOld bool
	// Metadata comes from the team's Deployment. ChangesMetadata is true if the color has inherited other metadata.
	Metadata        propagation.Metadata
	ChangesMetadata bool
}

// InheritMetadata gives a Deployment or CronJob the metadata of the team's object, and keeps its spec.
type InheritMetadata struct {
	Slot     v1alpha2.Slot
	Metadata propagation.Metadata
}

// EndDeferral removes v1alpha2.DeferredReplicasAnnotation from a Deployment in spec.workloads.
type EndDeferral struct {
	Name       string
	Generation int64
}

// StoreRevision creates the ControllerRevision of a revision.
type StoreRevision struct {
	*revision.Stored
	// Label is the value of v1alpha2.RevisionLabel on its Pods, by which a restore finds it.
	Label string
}

// RestoreOriginal creates a deleted ConfigMap or Secret from its snapshot. Kubernetes deletes it with its Owners.
type RestoreOriginal struct {
	v1alpha2.ConfigSnapshot
	Owners []Ref
}

// CopyConfig snapshots a ConfigMap or Secret, if it still has the expected data.
type CopyConfig struct{ v1alpha2.ConfigSnapshot }

// RotateSecret writes the values of some keys of a Secret into its snapshot, if the Secret still has the data with the hash From.
type RotateSecret struct {
	v1alpha2.ConfigSnapshot
	From string
	Keys []string
}

// MarkConfig marks a snapshot as unused, or as used again. The operator marks a snapshot before it deletes it. If the
// snapshot is needed again, the mark changes, and a slow process cannot delete it.
type MarkConfig struct {
	v1alpha2.ConfigRef
	ResourceVersion string
	Unused          bool
}

// Scale sets the replicas of a Deployment, unless that has changed since it was read.
type Scale struct {
	Slot            v1alpha2.Slot
	Generation      int64
	ResourceVersion string
	Replicas        int32
	// Resume also makes a paused Deployment continue.
	Resume bool
	// Because is the reason for this write, which the debug log shows.
	Because string
}

// Restart replaces the Pods of a Deployment by changing an annotation of its template.
type Restart struct {
	Slot       v1alpha2.Slot
	Generation int64
	// Mark is the new value of v1alpha2.RestartsAnnotation.
	Mark int64
}

// RoutePreview makes a preview Service select a color, and creates it with Ports if it does not
// exist.
type RoutePreview struct {
	// Revision is the v1alpha2.RevisionLabel of the Pods, which excludes draining Pods of earlier candidates.
	Revision         string
	Service, Preview string
	Exists           bool
	Selector         map[string]string
	Slot             v1alpha2.Slot
	// Ports is nil for a user-defined preview Service.
	Ports    []corev1.ServicePort
	Headless bool
	// Keys are those of its manifest that the selector keeps.
	Keys map[string]string
	// TakeOver, if not empty, is the resourceVersion of a preview that the Release does not own yet.
	TakeOver string
}

// ShiftTraffic makes Services select a revision. Each write compares the Service with what was read,
// and has a larger epoch than the one before.
type ShiftTraffic struct {
	Epoch int64
	To    v1alpha2.Color
	// Revision is the v1alpha2.RevisionLabel that the Services of blue/green workloads select.
	Revision string
	// Overlap makes Services that select the other color select both.
	Overlap bool
	// Urgent is true for a rollback that must not wait for the webhook.
	Urgent bool
	// Policies are those that approved the promotion. If not nil, the operator reads the policies
	// again from the API server, and writes nothing if they differ.
	Policies []approval.Policy
	// ValidUntil is when an approval expires or a window closes. Afterwards nothing is written,
	// unless the switch has Begun. Zero means never.
	ValidUntil time.Time
	// Begun is true when some Services already select the target. Then the switch continues,
	// because a half-finished one is worse.
	Begun bool
	// Config are the approved ConfigMaps and Secrets. Unless the switch has Begun, the operator reads them and their
	// snapshots again as well.
	Config   []v1alpha2.ConfigSnapshot
	Services []world.Seen
	// Barriers are the indexes of the Services that have to wait for all earlier ones, in ascending order.
	Barriers []int
	// Ports are the new ports of those Services whose ports change, by their names.
	Ports map[string][]corev1.ServicePort
	// Keys are the keys of their manifests that the selectors keep, by the names of the Services.
	Keys map[string]map[string]string
	// Slots has the slot that each Service selects afterward. The zero value selects no Pods.
	Slots map[string]v1alpha2.Slot
}

// Groups splits the Services into those that can switch at the same time. The first Service of a promotion switches alone, because a
// new leader may have canceled that promotion, and its fence then denies the write.
func (s ShiftTraffic) Groups() (groups [][]world.Seen) {
	start := 0
	for end := 1; end <= len(s.Services); end++ {
		beginsPromotion := end == 1 && s.Policies != nil
		if beginsPromotion || end == len(s.Services) || slices.Contains(s.Barriers, end) {
			groups = append(groups, s.Services[start:end])
			start = end
		}
	}
	return groups
}

// Fence raises the epoch of Services but keeps their selectors. So a slow process cannot carry out a
// canceled switch.
type Fence struct {
	Epoch    int64
	Services []world.Seen
}

// PauseSource pauses a Deployment or suspends a CronJob in spec.workloads, and gives it the label of the Release.
type PauseSource struct {
	Name       string
	CronJob    bool
	Generation int64
}

// ShowPods tells a Deployment or StatefulSet in spec.workloads what its status shows.
type ShowPods struct {
	Name          string
	IsStatefulSet bool
	Pods          mirror.Pods
}

// SignalHelm writes the conditions of a Service. It tests the ResourceVersion, because the webhook may just have written them.
type SignalHelm struct {
	Service, ResourceVersion string
	Signal                   mirror.Signal
}

// NarrowBudget tells a PodDisruptionBudget which Deployments of the Release it has to leave out.
type NarrowBudget struct {
	Name string
	// Idle is a result of budget.IdleValue.
	Idle string
}

// OrphanSource removes the label of the Release, and ends ShowPods. Resume also resumes the Deployment or CronJob.
type OrphanSource struct {
	Name       string
	CronJob    bool
	Generation int64
	Resume     bool
	// WasScheduled is that of the world.Source. Shown is true after ShowPods.
	WasScheduled, Shown bool
	// IsDeleted is true if the Release has been deleted. An object that stays paused then gets v1alpha2.PausedByAnnotation.
	IsDeleted bool
}

// NewOrphanSource returns the action for a Deployment or CronJob that a Release no longer uses.
func NewOrphanSource(s world.Source, resume bool) OrphanSource {
	return OrphanSource{
		Name:         s.Name,
		CronJob:      s.CronJob,
		Generation:   s.Generation,
		Resume:       resume,
		WasScheduled: s.WasScheduled,
		Shown:        s.MirroredPods.Generation > 0,
	}
}

// AddFinalizer and RemoveFinalizer change the finalizer of the Release.
type (
	AddFinalizer    struct{}
	RemoveFinalizer struct{}
)

// RemoveAnnotations removes votes and other annotations that no longer have an effect.
type RemoveAnnotations struct {
	Annotations []string
}

// OrphanService removes the labels and annotations of the operator. The Service keeps working, and is managed by its
// users from then on.
type OrphanService struct {
	world.Seen
	// Annotations removes the marks of package pruning.
	Annotations map[string]string
	// Restore and Ports, if not nil, are the selector and the ports of its manifest.
	Restore map[string]string
	Ports   []corev1.ServicePort
}
