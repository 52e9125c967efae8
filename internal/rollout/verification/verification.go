// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package verification is the stage that checks the result of the other stages' writes. Deleting or scaling a Deployment does not prove
// that its Pods are gone: a finalizer keeps a ReplicaSet, and a grace period can last for days. So this stage keeps a ledger of the
// content that may run, status.podContent, and terminates each Pod that
//
//   - is behind a Service, although its content is neither promoted nor approved,
//   - has lost its approval to start, or
//   - stays behind a Service after an update has replaced it.
//
// For example, a new in-place workload is approved and then vetoed, and a fix is promoted:
//
//	event            ledger                       result
//	approval         a: Approved                  the workload starts early
//	veto             a: Revoked                   its Pods terminate, whatever has become of their Deployment
//	promotion of b   a: Revoked, b: Promoted      a Pod with a would be removed from the Service
//
// The ledger is committed before the writes that start Pods. Promoted content stays in it for as long as a Pod can have it, because an
// in-place update can leave Pods of several earlier revisions.
//
// It reports what it cannot repair: a listed Service that leads elsewhere, and a Pod with other images than its revision. See outward.go.
//
// The stage also gives each Pod the label with its role, if its revision sets spec.podRoleLabel.
package verification

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/endpoints"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// Verifier computes the next ledger, and the writes that enforce it.
type Verifier struct {
	// in is the input of the decision, and out collects what this stage decides.
	in  *world.World
	out effect.Output

	// ForeignTraffic says how a listed Service reaches unapproved code in spite of the operator's writes, or is nil.
	ForeignTraffic *effect.Wait

	// status has the fields of the earlier stages, and the ledger.
	status v1alpha2.ReleaseStatus
	// terminated has the names of the Pods for which this decision has a write.
	terminated sets.Set[string]
	// activeContent has the content hash of each in-place workload in the active revision, by the name of the workload.
	activeContent map[string]string
}

// FromStatus returns the state that the status stores.
func FromStatus(in *world.World) Verifier {
	v := Verifier{in: in, out: effect.NewOutput(in), terminated: sets.New[string]()}
	v.status.PodContent = slices.Clone(in.Release.Status.PodContent)
	return v
}

// Output returns the writes, events and faults that this stage has decided.
func (v *Verifier) Output() effect.Output { return v.out }

// FillStatus sets the fields of the status that this stage owns.
func (v *Verifier) FillStatus(status *v1alpha2.ReleaseStatus) {
	status.PodContent = v.status.PodContent
}

// Verify updates the ledger, and checks each Pod against it. next has the status of the earlier stages. gateIsClosed is true if
// the candidate must not run approved code.
func Verify(in *world.World, services traffic.Services, next v1alpha2.ReleaseStatus, gateIsClosed bool) Verifier {
	v := FromStatus(in)
	next.PodContent = v.status.PodContent
	v.status = next

	if completed := services.CompletedSwitch; completed != nil {
		v.forgetContentWithoutPods()
		v.recordRestoredContent(completed)
		v.recordInheritedMembers(completed)
	}
	v.recordPromotedContent()
	if services.PatchingSwitch() == nil {
		v.recordApprovedContent(gateIsClosed)
	}
	v.recordAdoptedContent()

	v.verifyEndpoints()
	v.ForeignTraffic = cmp.Or(v.findForeignEndpoints(), v.findRevisionServiceThatLeadsElsewhere())
	if services.PatchingSwitch() == nil {
		v.ForeignTraffic = cmp.Or(v.ForeignTraffic, v.findServiceThatLeadsElsewhere(), v.findWrongImage())
	}
	if slices.ContainsFunc(v.ownServices(), func(svc *world.Service) bool { return svc.Epoch > in.Release.Status.Epoch }) {
		return v // The status is missing or outdated, for example in the middle of a restore.
	}
	isReached := map[v1alpha2.Color]bool{v1alpha2.Blue: services.CanReach(v1alpha2.Blue), v1alpha2.Green: services.CanReach(v1alpha2.Green)}
	for i := range in.Instances {
		instance := &in.Instances[i]
		trafficIsLeaving := isReached[instance.Slot.Color]
		if !trafficIsLeaving && services.PatchingSwitch() == nil {
			v.terminateSurvivors(instance)
		}
	}
	if services.PatchingSwitch() == nil {
		v.out.LastActions = rolePatches(in, &v.status)
	}
	return v
}

// These limit the grace period of a Pod. Open connections to an unapproved endpoint last until its containers are killed. A Pod that
// merely lost its approval gets Kubernetes' default.
const (
	graceOfEndpoint = 1
	graceOfSurvivor = corev1.DefaultTerminationGracePeriodSeconds
)

// verifyEndpoints terminates the unapproved Pods behind the Services. If it cannot be sure about a Pod, it only reports it.
func (v *Verifier) verifyEndpoints() {
	var services []endpoints.Service
	for _, svc := range v.ownServices() {
		services = append(services, endpoints.Service{Name: svc.Name, Selector: svc.Selector, Epoch: svc.Epoch})
	}
	var pods []endpoints.Pod
	for i := range v.in.Instances {
		for _, pod := range v.in.Instances[i].Pods {
			if !pod.Ended {
				pods = append(pods, endpoints.Pod{Name: pod.Name, Slot: v.in.Instances[i].Slot, ContentHash: pod.ContentHash})
			}
		}
	}
	// This decision may have raised the epoch above that of a Service, which would hide that the status is older.
	status := v.status
	status.Epoch = v.in.Release.Status.Epoch
	revisionIsMissing := status.Active == nil || v.activeRevisionIsLost()

	for _, finding := range endpoints.Verify(&status, services, pods) {
		instance := v.in.Instance(finding.Pod.Slot)
		if finding.IsUncertain { // Even revoked content may have been promoted since.
			v.record(instance.Slot.Workload, finding.Pod.ContentHash, v1alpha2.ContentUnknown)
		}
		if finding.IsUncertain || revisionIsMissing {
			v.out.Warn("%s", finding).Advise("The operator leaves it running, because it lacks the status or the revision to compare")
			continue
		}
		pod := world.Find(instance.Pods, func(pod *world.Pod) bool { return pod.Name == finding.Pod.Name })
		v.terminate(instance, pod, graceOfEndpoint, finding.String())
		v.out.Alarm(v1alpha2.ReasonForeignEndpoints, "%s", finding).Advise("The operator removes it from the Service, and terminates it")
	}
}

// terminateSurvivors terminates the Pods that the operator has stopped through their Deployment, and that are still there.
func (v *Verifier) terminateSurvivors(instance *world.Instance) {
	for i := range instance.Pods {
		pod := &instance.Pods[i]
		if pod.Ended || wantsPodsOf(instance, pod.ContentHash) {
			continue
		}
		if pod.Terminating {
			v.out.WakeBy(endOfDrain(pod))
		}
		switch state := v.stateOf(instance, pod); {
		case state == v1alpha2.ContentRevoked:
			v.terminate(instance, pod, graceOfSurvivor, "Pod "+pod.Name+" has lost its approval to start")
		case instance.Slot.Kind == v1alpha2.StatefulSetKind: // Only package inplace stops its promoted Pods, because that needs a quorum.
		case state == v1alpha2.ContentPromoted && !pod.Terminating && v.wasRemoved(instance):
			v.deleteReplicaSet(pod) // It drains like the other Pods of a removed workload.
			v.out.Delete(effect.Pod, pod.Name, pod.UID, "the active revision no longer has the workload of this Pod")
		case state == v1alpha2.ContentPromoted && v.shouldHaveBeenReplaced(instance, pod):
			v.terminate(instance, pod, graceOfSurvivor, "Pod "+pod.Name+" still serves an earlier revision")
		case state != v1alpha2.ContentUnknown && !pod.Terminating && v.awaitsFirstDeployment(instance):
			v.terminate(instance, pod, graceOfSurvivor, "Pod "+pod.Name+" has outlived its Deployment")
		}
	}
}

// shouldHaveBeenReplaced reports whether a Service still selects a Pod with earlier content, although the Pod is neither draining nor
// waiting for an in-place update. With publishNotReadyAddresses, even a terminating Pod receives new connections.
func (v *Verifier) shouldHaveBeenReplaced(instance *world.Instance, pod *world.Pod) bool {
	active := v.status.Active
	entry := world.Find(v.status.InPlaceWorkloads, func(entry *v1alpha2.InPlaceStatus) bool { return entry.Name == instance.Slot.Workload })
	if active == nil || !instance.Slot.IsInPlace() || entry == nil || entry.Written == "" {
		return false
	}
	if pod.ContentHash == instance.RevisionHash || !v1alpha2.ServesTraffic(active.Services, entry.Name) {
		return false
	}
	if pod.Terminating {
		return !endOfDrain(pod).IsZero() && v.in.HasPassed(endOfDrain(pod))
	}
	return active.CompletionTime != nil && instance.IsComplete(instance.Replicas)
}

// endOfDrain returns when the approved grace period of a Pod ends, if its deletion has requested a longer one. Otherwise it is zero.
func endOfDrain(pod *world.Pod) time.Time {
	if pod.GracePeriod <= pod.DeclaredGracePeriod {
		return time.Time{}
	}
	return pod.DeletionTime.Add(pod.DeclaredGracePeriod)
}

// selectorLabels returns the keys by which new Services select a workload that has started early. Until its promotion, such a Service has
// the team's own selector, so a Pod would remain an endpoint without its routing labels.
func (v *Verifier) selectorLabels(instance *world.Instance) (keys []string) {
	for _, svc := range v.ownServices() {
		own, ofOperator := servicespec.Split(svc.Selector)
		if len(ofOperator) == 0 && v.in.NewestBackendOf(svc) == instance.Slot.Backend() {
			keys = append(keys, slices.Sorted(maps.Keys(own))...)
		}
	}
	return keys
}

func wantsPodsOf(instance *world.Instance, hash string) bool {
	return instance.Exists && !instance.Foreign && instance.RevisionHash == hash && instance.Replicas > 0
}

// wasRemoved reports whether the active revision is known to lack a workload, and its Deployment has been deleted.
func (v *Verifier) wasRemoved(instance *world.Instance) bool {
	if instance.Exists || v.status.Active == nil {
		return false
	}
	stored := v.in.StoredRevision(v.status.Active.Digest)
	if stored == nil {
		return false
	}
	namesake := stored.Workload(instance.Slot.Workload)
	return namesake == nil || namesake.Kind != instance.Slot.Kind || namesake.Backend() != instance.Slot.Backend()
}

// awaitsFirstDeployment reports whether the operator has yet to create an in-place Deployment. No update would replace the Pods that are
// already in its slot. Their labels prove nothing, because tenants can change the template of an abandoned Deployment.
func (v *Verifier) awaitsFirstDeployment(instance *world.Instance) bool {
	isOwnAndTerminating := instance.IsTerminating() && !instance.Abandoned && !instance.Foreign
	if instance.Exists || isOwnAndTerminating || !instance.Slot.IsInPlace() {
		return false
	}
	if v.activeRevisionIsLost() {
		return false // The status then lists only the Deployments that exist, so a deleted one would look new.
	}
	isThisWorkload := func(entry v1alpha2.InPlaceStatus) bool { return entry.Name == instance.Slot.Workload }
	if i := slices.IndexFunc(v.in.Release.Status.InPlaceWorkloads, isThisWorkload); i >= 0 {
		return v.in.Release.Status.InPlaceWorkloads[i].Written == "" && v.status.Active != nil && v.status.Active.CompletionTime == nil
	}
	return v.status.Candidate != nil || slices.ContainsFunc(v.status.InPlaceWorkloads, isThisWorkload)
}

func (v *Verifier) activeRevisionIsLost() bool {
	return v.status.Active != nil && v.in.StoredRevision(v.status.Active.Digest) == nil
}

// terminate also deletes the Pod's ReplicaSet if that would replace the Pod, and owns no Pod that has to stay.
func (v *Verifier) terminate(instance *world.Instance, pod *world.Pod, graceSeconds int64, why string) {
	if v.terminated.Has(pod.Name) {
		return
	}
	v.terminated.Insert(pod.Name)
	write := effect.TerminatePod{Name: pod.Name, UID: pod.UID, ContentHash: pod.ContentHash, GraceSeconds: graceSeconds}
	write.SelectorLabels = v.selectorLabels(instance)
	if len(write.SelectorLabels) > 0 {
		write.GraceSeconds = graceOfEndpoint
	}
	for _, svc := range v.ownServices() {
		write.Services = append(write.Services, svc.Name)
	}
	sharesOwner := func(other world.Pod) bool {
		return other.ReplicaSetUID == pod.ReplicaSetUID && other.ContentHash != pod.ContentHash
	}
	isOfCurrentTemplate := instance.IsManaged() && instance.RevisionHash == pod.ContentHash
	if !isOfCurrentTemplate && !slices.ContainsFunc(instance.Pods, sharesOwner) {
		write.ReplicaSet = effect.Ref{Kind: effect.ReplicaSet, Name: pod.ReplicaSet, UID: pod.ReplicaSetUID}
	}
	v.out.Do(write)
	v.out.RecordWarningEvent(effect.EventPodDeleted, why+". The operator terminates it")
}

func (v *Verifier) deleteReplicaSet(pod *world.Pod) {
	if pod.ReplicaSet != "" {
		v.out.Delete(effect.ReplicaSet, pod.ReplicaSet, pod.ReplicaSetUID, "this ReplicaSet has outlived its Deployment")
	}
}

func (v *Verifier) ownServices() (services []*world.Service) {
	for i := range v.in.Services {
		if svc := &v.in.Services[i]; svc.Exists && svc.Owner == v.in.Release.Name {
			services = append(services, svc)
		}
	}
	return services
}
