// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package act applies the writes that package rollout has planned. An object can change between the decision
// and the write, so each write tests the fields that the decision was based on. If they have changed, the API
// server rejects the write, and the operator reconciles again:
//
//	{"op": "test", "path": "/metadata/generation", "value": 7}
//	{"op": "add", "path": "/spec/replicas", "value": 3}
//
// Few writes test the resourceVersion, because people could then delay a rollback by changing a label again and
// again.
//
// The package makes one decision itself. A user can start a change freeze just after the operator has decided
// to promote. So before a promotion changes a Service, the package reads the policies, ConfigMaps and Secrets
// from the API server. If they have changed, or an approval has expired, it moves no traffic.
//
// Other admission controllers may change the Pod templates that the operator writes. The Actor remembers the
// answer of the API server to each write, so the operator does not take such a change for an edit by a person.
package act

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// ErrPoliciesChanged means that a policy changed after the operator decided to promote. The next
// decision cancels the promotion.
var ErrPoliciesChanged = errors.New("a policy changed after the decision to promote")

// ErrTooLate means that the promotion came too late: after the decision, an approval expired or a
// change window closed. The next decision cancels the promotion.
var ErrTooLate = errors.New("an approval expired or a change window closed after the decision to promote")

// IsOutdated reports whether an action stopped because its decision is outdated. The operator then
// decides again.
func IsOutdated(err error) bool {
	return errors.Is(err, ErrPoliciesChanged) || errors.Is(err, ErrConfigChanged) || errors.Is(err, ErrTooLate)
}

// Actor carries out the actions of one decision.
type Actor struct {
	// Client writes, and reads from the cache.
	Client client.Client
	// Live reads from the API server.
	Live client.Reader
	// Hasher hashes the data of ConfigMaps and Secrets.
	Hasher configcopy.Hasher
	Now    func() time.Time
	// HookConfig has the ConfigMaps and Secrets that are hooks, as World.ConfigOfHooks returns them.
	HookConfig map[v1alpha2.ConfigRef]string
	// Concurrency is the number of requests that may run at the same time. Defaults to 1.
	Concurrency int
	// IsOvertaken reports whether something has happened since the decision that can cause a rollback. Optional.
	IsOvertaken func() bool
	// Append stores records for auditors.
	Append func(context.Context, effect.Append) error
	// Written gets the Pod templates that Do writes. It must not be nil.
	Written map[v1alpha2.Slot]world.TemplateWrite
	// Outdated gets the resourceVersions that Deployments had before Do scaled them. The cache waits for all other
	// writes of the operator, but not for these.
	Outdated []string

	// owned are the Services whose fields the current action has taken.
	owned []effect.DisownFields
}

// Do carries out the actions in order, wave by wave, and stops at the first error. If the API server rejects a write that no other
// one depends on, Do returns that error at the end. rel must have the committed status.
func (a *Actor) Do(ctx context.Context, rel *v1alpha2.Release, actions []effect.Action) (denied error) {
	hasProgressed := false // so that a Release that stays urgent still gets all its writes
	for len(actions) > 0 {
		wave := a.nextWave(actions)
		actions = actions[len(wave):]
		if canWait(wave[0]) && hasProgressed && a.IsOvertaken != nil && a.IsOvertaken() {
			return ChangedError("the urgency of the Release")
		}
		hasProgressed = hasProgressed || canWait(wave[0])

		var failed error
		for i, err := range a.doWave(ctx, rel, wave) {
			if IsDenied(err) && isIndependent(wave[i]) {
				denied = cmp.Or(denied, err)
			} else {
				failed = cmp.Or(failed, err)
			}
		}
		a.disownWritten(WithReason(ctx, effect.DisownFields{}.Why()), rel.Namespace)
		switch {
		case apierrors.IsConflict(failed) || IsOutdated(failed):
			return failed
		case failed != nil:
			a.doRemainingPodWrites(ctx, rel, actions)
			return failed
		}
	}
	return denied
}

// isIndependent reports whether no later action of a decision relies on this one.
func isIndependent(action effect.Action) bool {
	switch action := action.(type) {
	case effect.Delete:
		return action.Kind == effect.Pod || action.IsCleanup
	case effect.MarkConfig:
		return action.Unused
	case effect.AlignSelector, effect.DisownFields, effect.StoreRevision, effect.RestoreOriginal, effect.Scale, effect.Restart,
		effect.RotateSecret, effect.ApplyInPlace, effect.ShowPods, effect.RunOnce, effect.NarrowBudget, effect.InheritMetadata,
		effect.EndDeferral, effect.TerminatePod, effect.UnroutePod, effect.TakeBackService, effect.ChangeNodePorts, effect.SetPodRole,
		effect.CreatePinJob, effect.DeleteStaleSlice, effect.ApplyRevisionService, effect.FinishDeletion, effect.SetHostAliases,
		effect.SignalHelm, effect.HoldStatefulSet, effect.SelectRevision, effect.LabelAdoptedPod, effect.ReplacePod:
		return true
	}
	return false
}

// IsDenied reports whether the API server will reject a write until the cause is fixed.
func IsDenied(err error) bool {
	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return false
	}
	return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err) ||
		apierrors.IsRequestEntityTooLargeError(err)
}

func (a *Actor) doAction(ctx context.Context, rel *v1alpha2.Release, action effect.Action) error {
	switch action := action.(type) {
	case effect.AddFinalizer:
		return a.setFinalizer(ctx, rel, true)
	case effect.RemoveFinalizer:
		return a.setFinalizer(ctx, rel, false)
	case effect.TakeOwnership:
		return a.takeOwnership(ctx, rel, action)
	case effect.AlignSelector:
		return a.patchService(ctx, rel.Namespace, action.Seen, serviceChange{selector: action.With})
	case effect.DisownFields:
		return a.disownFields(ctx, rel.Namespace, action)
	case effect.MarkService:
		return a.markService(ctx, rel, action)
	case effect.MarkDependency:
		return a.markDependency(ctx, rel, action)
	case effect.ApplyDeployment:
		return a.applyDeployment(ctx, rel, action)
	case effect.ApplyInPlace:
		return a.applyInPlace(ctx, rel, action)
	case effect.RestoreOriginal:
		return a.restoreOriginal(ctx, rel, action)
	case effect.CopyConfig:
		return a.copyConfig(ctx, rel, action.ConfigSnapshot)
	case effect.RotateSecret:
		return a.rotateSecret(ctx, rel, action)
	case effect.MarkConfig:
		return a.markConfig(ctx, rel, action)
	case effect.StoreRevision:
		return a.storeRevision(ctx, rel, action)
	case effect.StartJob:
		return a.startJob(ctx, rel, action)
	case effect.CreateJob:
		return a.createJob(ctx, rel, action)
	case effect.CreatePinJob:
		return a.createPinJob(ctx, rel, action)
	case effect.Scale:
		return a.scaleDeployment(ctx, rel, action)
	case effect.Restart:
		return a.restartDeployment(ctx, rel, action)
	case effect.ApplyRevisionService:
		return a.applyRevisionService(ctx, rel, action)
	case effect.DropInheritedLabels:
		return a.dropInheritedLabels(ctx, rel, action)
	case effect.FinishDeletion:
		return a.finishDeletion(ctx, rel, action)
	case effect.SetHostAliases:
		return a.setHostAliases(ctx, rel, action)
	case effect.RoutePreview:
		return a.routePreview(ctx, rel, action)
	case effect.Append:
		return a.Append(ctx, action)
	case effect.VerifyGate:
		return a.verifyGate(ctx, rel.Namespace, action)
	case effect.ShiftTraffic:
		return a.shiftTraffic(ctx, rel, action)
	case effect.Fence:
		return a.fenceServices(ctx, rel, action)
	case effect.PauseSource:
		return a.pauseSource(ctx, rel, action)
	case effect.HoldStatefulSet:
		return a.holdStatefulSet(ctx, rel, action)
	case effect.ReleaseStatefulSet:
		return a.releaseStatefulSet(ctx, rel, action)
	case effect.SelectRevision:
		return a.patchStatefulSetStatus(ctx, rel, action.Seen, nil, action.Revision)
	case effect.LabelAdoptedPod:
		return a.labelAdoptedPod(ctx, rel, action)
	case effect.ReplacePod:
		return a.replacePod(ctx, rel, action)
	case effect.ShowPods:
		return a.showPods(ctx, rel, action)
	case effect.SignalHelm:
		return a.signalHelm(ctx, rel, action)
	case effect.InheritMetadata:
		return a.inheritMetadata(ctx, rel, action)
	case effect.EndDeferral:
		return a.endDeferral(ctx, rel, action)
	case effect.NarrowBudget:
		return a.narrowBudget(ctx, rel, action)
	case effect.RunOnce:
		return a.runOnce(ctx, rel, action)
	case effect.OrphanSource:
		return a.orphanSource(ctx, rel, action)
	case effect.RemoveAnnotations:
		return a.removeAnnotations(ctx, rel, action)
	case effect.OrphanService:
		return a.orphanService(ctx, rel, action)
	case effect.Orphan:
		return a.orphanObject(ctx, rel, action)
	case effect.TerminatePod:
		return a.terminatePod(ctx, rel, action)
	case effect.UnroutePod:
		return a.unroutePod(ctx, rel, action)
	case effect.SetPodRole:
		return a.setPodRole(ctx, rel, action)
	case effect.TakeBackService:
		return a.takeBackService(ctx, rel, action)
	case effect.DeleteStaleSlice:
		return a.deleteStaleSlice(ctx, rel.Namespace, action)
	case effect.ChangeNodePorts:
		return a.changeNodePorts(ctx, rel, action)
	case effect.Delete:
		return a.deleteObject(ctx, rel, action)
	}
	return fmt.Errorf("unknown action %T", action)
}

// verifyGate returns an error if the configuration or the policies have changed since the decision, or if its time is over.
func (a *Actor) verifyGate(ctx context.Context, namespace string, v effect.VerifyGate) error {
	if err := a.verifyConfig(ctx, namespace, v.Config); err != nil {
		return err
	}
	if err := a.verifyPolicies(ctx, namespace, v.Policies); err != nil {
		return err
	}
	if !v.ValidUntil.IsZero() && !a.Now().Before(v.ValidUntil) {
		return ErrTooLate
	}
	return nil
}

// verifyPolicies returns ErrPoliciesChanged if the policies in the API server differ from those
// of the decision.
func (a *Actor) verifyPolicies(ctx context.Context, namespace string, judged []approval.Policy) error {
	var policies v1alpha2.ApprovalPolicyList
	if err := a.Live.List(ctx, &policies); err != nil {
		return fmt.Errorf("read the ApprovalPolicies before the switch: %w", err)
	}
	live := approval.Applicable(policies.Items, namespace)
	if !slices.EqualFunc(live, judged, func(a, b approval.Policy) bool { return reflect.DeepEqual(a, b) }) {
		return ErrPoliciesChanged
	}
	return nil
}

// removeAnnotations removes annotations from the Release, unless they have changed.
func (a *Actor) removeAnnotations(ctx context.Context, rel *v1alpha2.Release, s effect.RemoveAnnotations) error {
	p := sameRelease(rel)
	for _, key := range s.Annotations {
		p = p.Test(rel.Annotations[key], "metadata", "annotations", key).Drop("metadata", "annotations", key)
	}
	return a.patchRelease(ctx, rel, p)
}

// sameRelease returns a patch that fails if another Release now has this name.
func sameRelease(rel *v1alpha2.Release) Patch { return Patch{}.Test(rel.UID, "metadata", "uid") }

// patchRelease patches the Release, but does not update rel. The remaining actions belong to the
// same decision, so they need the old values.
func (a *Actor) patchRelease(ctx context.Context, rel *v1alpha2.Release, p Patch) error {
	return a.patch(ctx, &v1alpha2.Release{Namespace: rel.Namespace, Name: rel.Name}, p)
}
