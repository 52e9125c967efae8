// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/workload/servicespec"
	"github.com/countersign/countersign/internal/workload/statefulset"
)

// returnsWithin is how long the operator gets to find the revision that a deleted Release has left.
const returnsWithin = 2 * time.Minute

// prepareStandIn rebuilds a deleted Release from its active revision. Only the operator can end the protection of what that Release has
// left, and it acts only on a Release. So a deleted Release leaves like any other, with the same checks and the same audit record.
func (s *Session) prepareStandIn(ctx context.Context, d *Departure) error {
	mayDelete, err := s.isAllowedOnReleases(ctx, "delete")
	if err != nil {
		return err
	}
	if !mayDelete {
		return fmt.Errorf("you are not allowed to end the protection of Release %s\nAsk an administrator to run: %s",
			d.Name, approval.BindRoleCommand(s.Namespace, "countersign-release-owner", "YOU"))
	}

	const advice = "Create the Release from your manifest, and repeat this command"
	for _, svc := range d.app.services {
		if servicespec.WaitingPorts(svc) != nil {
			return fmt.Errorf("the new ports of Service %s are not approved\n%s", svc.Name, advice)
		}
	}
	active, err := s.readLeftRevision(ctx, d.app)
	if err != nil {
		return err
	}
	if active == nil {
		return fmt.Errorf("Release %s was deleted without ending its protection, and its revision is no longer stored\n%s", d.Name, advice)
	}
	d.standIn = &v1alpha2.Release{Namespace: s.Namespace, Name: d.Name, Spec: standInSpec(active, d.app)}
	if err := s.Client.Create(ctx, d.standIn.DeepCopy(), client.DryRunAll); err != nil {
		return fmt.Errorf("Release %s was deleted without ending its protection, and you cannot create it again\n%s\nDetails: %w",
			d.Name, advice, err)
	}
	return nil
}

// readLeftRevision returns the revision that the operator's workloads run, or nil.
func (s *Session) readLeftRevision(ctx context.Context, app *leavingApplication) (*revision.Stored, error) {
	var list appsv1.ControllerRevisionList
	err := s.Client.List(ctx, &list, client.InNamespace(s.Namespace), client.MatchingLabels{v1alpha2.ReleaseLabel: app.release})
	if err != nil {
		return nil, s.Explain(err, "list", "controllerrevisions")
	}
	running := slices.Clone(app.ofOperator)
	for _, set := range app.ownStatefulSets {
		running = append(running, set)
	}
	var active *revision.Stored
	var activeCreated time.Time
	for _, object := range list.Items {
		stored, err := revision.Decode(object.Data.Raw)
		if err != nil || statefulset.IsOwnRevision(object.Name) {
			continue
		}
		isRunBy := func(workload client.Object) bool {
			deployment, ok := workload.(*appsv1.Deployment)
			if ok && deployment.Spec.Template.Labels[v1alpha2.ColorLabel] != "" {
				return deployment.Spec.Template.Labels[v1alpha2.RevisionLabel] == object.Labels[v1alpha2.RevisionLabel]
			}
			return workload.GetAnnotations()[v1alpha2.DigestAnnotation] == stored.Digest
		}
		// Revisions that differ only in their settings can have the same Pods.
		if slices.ContainsFunc(running, isRunBy) && !object.CreationTimestamp.Time.Before(activeCreated) {
			active = stored
			activeCreated = object.CreationTimestamp.Time
		}
	}
	return active, nil
}

// standInSpec returns the spec from which a revision was made. It is paused, so that changed objects start no candidate.
func standInSpec(active *revision.Stored, app *leavingApplication) v1alpha2.ReleaseSpec {
	spec := v1alpha2.ReleaseSpec(active.Spec)
	spec.Paused = true
	for _, workload := range active.Workloads {
		if workload.Source == "" {
			spec.Template = workload.Template
			spec.Strategy = workload.Strategy
			spec.StartBeforeApproval = workload.StartBeforeApproval
			for _, running := range app.operatorsDeployments() {
				spec.Replicas = running.Spec.Replicas
			}
			continue
		}
		ref := v1alpha2.WorkloadRef{Name: workload.Source, Kind: string(workload.Kind), Optional: workload.Optional}
		ref.ReversibleImages = workload.ReversibleImages
		if workload.Kind == v1alpha2.Deployment {
			ref.Strategy = workload.Strategy
			ref.StartBeforeApproval = workload.StartBeforeApproval
			if i := slices.IndexFunc(app.ownDeployments, func(own *appsv1.Deployment) bool { return own.Name == ref.Name }); i >= 0 {
				ref.Replicas = app.replicasToKeep(app.ownDeployments[i])
			}
		}
		spec.Workloads = append(spec.Workloads, ref)
	}

	// A revision also has the tests of the CheckTemplates, which a Release must not repeat.
	if spec.Checks != nil {
		for _, checks := range [][]v1alpha2.Check{spec.Checks.PrePromotion, spec.Checks.PostPromotion} {
			for i, check := range checks {
				if check.TemplateRef != nil {
					checks[i] = (&v1alpha2.CheckTemplateSpec{}).Fill(check)
				}
			}
		}
	}
	return spec
}

// createStandIn waits until the Release may leave. If it may not, createStandIn deletes it again, and the application stays protected.
func (s *Session) createStandIn(ctx context.Context, standIn *v1alpha2.Release) error {
	if err := s.Client.Create(ctx, standIn); err != nil {
		return s.Explain(err, "create", "releases")
	}
	const advice = "Create the Release from your manifest, and see what it waits for. Then repeat this command"
	rel := &v1alpha2.Release{}
	err := wait.PollUntilContextTimeout(ctx, time.Second/2, returnsWithin, true, func(ctx context.Context) (bool, error) {
		*rel = v1alpha2.Release{}
		if err := s.Client.Get(ctx, client.ObjectKeyFromObject(standIn), rel); err != nil || rel.Status.Active == nil {
			return false, err
		}
		if whyNotLeave(rel) == nil {
			return true, nil
		}
		if rel.Status.Candidate == nil {
			return false, nil
		}
		if name := changedObject(&rel.Status); name != "" {
			return false, fmt.Errorf("%s differs from the version that serves, so leaving would start it without approval", name)
		}
		return true, nil
	})
	if wait.Interrupted(err) {
		err = errors.New("the operator has not reported that its objects are those of the version that serves")
		if released := meta.FindStatusCondition(rel.Status.Conditions, v1alpha2.ConditionReleased); released != nil {
			err = fmt.Errorf("%w: %s", err, released.Message)
		}
	}
	if err != nil {
		return errors.Join(fmt.Errorf("Release %s cannot leave: %w\n%s", standIn.Name, err, advice), s.deleteStandIn(ctx, standIn))
	}
	return nil
}

// changedObject names a workload, ConfigMap or Secret in which the candidate differs from the active revision. The candidate of a
// stand-in proves no difference, because a revision does not tell which defaults its spec had written out.
func changedObject(status *v1alpha2.ReleaseStatus) string {
	for _, source := range status.Candidate.Sources {
		if source.Kind != v1alpha2.JobKind && !slices.Contains(status.Active.Sources, source) {
			return string(source.Kind) + " " + source.Name
		}
	}
	for _, config := range status.Candidate.Config {
		isSame := func(active v1alpha2.ConfigSnapshot) bool {
			return active.Kind == config.Kind && active.Name == config.Name && (active.Hash == config.Hash || active.Rotates)
		}
		if !slices.ContainsFunc(status.Active.Config, isSame) {
			return string(config.Kind) + " " + config.Name
		}
	}
	return ""
}

// deleteStandIn also works after a timeout. Helm does not take over a Release that it has not created. standIn can be nil.
func (s *Session) deleteStandIn(ctx context.Context, standIn *v1alpha2.Release) error {
	if standIn == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), returnsWithin)
	defer cancel()
	return s.deleteAndWait(ctx, standIn)
}
