// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/budget"
)

// endpointsFollowIn is how long proxies get to learn the team's own Pods, before the Pods of the operator end.
const endpointsFollowIn = 5 * time.Second

// runsAsAnnotation names the operator's copy of a CronJob. When the protection ends, the copy loses all labels that name its Release.
const runsAsAnnotation = "countersign.dev/runs-as"

// Leave deletes a Release, and lets the team's own Deployments and CronJobs run again. It calls report before each step that
// takes time. The objects show how far it got, so a second call continues after an interruption.
func (s *Session) Leave(ctx context.Context, name string, report func(step string)) error {
	if err := s.deleteAndEndProtection(ctx, name, report); err != nil {
		return err
	}
	app, err := s.readLeavingApplication(ctx, name)
	if err != nil {
		return err
	}
	steps := []func(context.Context, *leavingApplication, func(string)) error{
		s.stopExclusiveDeployments,
		s.resumeDeployments,
		s.returnServices,
		s.returnBudgets,
		s.endOperatorsWorkloads,
		s.resumeCronJobs,
		s.removeMarks,
	}
	for _, step := range steps {
		if err := step(ctx, app, report); err != nil {
			return fmt.Errorf("%w\nThe application still serves. To continue: kubectl countersign leave %s -n %s", err, name, s.Namespace)
		}
	}
	return nil
}

// leavingApplication has the objects of a deleted Release.
type leavingApplication struct {
	// ownDeployments and ownCronJobs are those that the team wrote.
	ownDeployments []*appsv1.Deployment
	ownCronJobs    []*batchv1.CronJob
	// ofOperator are the Deployments and CronJobs that run in their place.
	ofOperator []client.Object
	// services select the operator's Pods.
	services []*corev1.Service
	// release is the name that the Release had.
	release string
}

// deleteAndEndProtection returns immediately if the Release is gone already.
func (s *Session) deleteAndEndProtection(ctx context.Context, name string, report func(string)) error {
	rel := &v1alpha2.Release{}
	if err := s.Client.Get(ctx, s.Key(name), rel); err != nil {
		return client.IgnoreNotFound(err)
	}
	if err := whyNotLeave(rel); err != nil {
		return err
	}

	// Nothing may change unless the user can finish. The annotation needs the same right as the deletion.
	if err := s.Request(ctx, rel, v1alpha2.LeaveAnnotation, "true"); err != nil {
		return err
	}
	for _, ref := range rel.References() {
		var object client.Object = &appsv1.Deployment{}
		marks := map[string]any{v1alpha2.PausedByAnnotation: name}
		if ref.Kind == v1alpha2.CronJobKind {
			object = &batchv1.CronJob{}
			marks[runsAsAnnotation] = v1alpha2.Slot{Kind: ref.Kind, Workload: ref.Name}.ObjectName()
		}
		object.SetNamespace(s.Namespace)
		object.SetName(ref.Source)
		changes := annotationsPatch(marks)
		if ref.Replicas != nil {
			changes["spec"] = map[string]any{"replicas": *ref.Replicas}
		}
		err := s.mergePatch(ctx, object, changes)
		isAbsent := ref.Optional && apierrors.IsNotFound(err)
		if err != nil && !isAbsent {
			return s.Explain(err, "patch", ref.Resource())
		}
	}

	report("Deleting Release " + name + ". Its Pods keep serving.")
	return s.deleteAndWait(ctx, rel)
}

// whyNotLeave blocks leaving if the team's objects would run something else than the active revision.
func whyNotLeave(rel *v1alpha2.Release) error {
	hasOwnTemplate := len(rel.References()) < len(rel.Workloads())
	status := &rel.Status
	switch {
	case rel.DeletionTimestamp != nil:
		return nil
	case hasOwnTemplate:
		return fmt.Errorf("Release %s has no Deployment that could take over, because it has spec.template\n"+
			"Move that template into a Deployment, list it in spec.workloads, and get that approved first", rel.Name)
	case status.Active != nil && !meta.IsStatusConditionTrue(status.Conditions, v1alpha2.ConditionReleased):
		return fmt.Errorf("the objects of Release %s differ from the version that serves, so leaving would start them without approval\n"+
			"Get them approved, or apply the active version again: %s", rel.Name, wording.PluginCommand(rel, "status"))
	}
	return nil
}

func (s *Session) readLeavingApplication(ctx context.Context, name string) (*leavingApplication, error) {
	var deployments appsv1.DeploymentList
	var cronJobs batchv1.CronJobList
	var services corev1.ServiceList
	for _, list := range []client.ObjectList{&deployments, &cronJobs, &services} {
		if err := s.Client.List(ctx, list, client.InNamespace(s.Namespace)); err != nil {
			return nil, fmt.Errorf("list the objects of namespace %s: %w", s.Namespace, err)
		}
	}

	app := &leavingApplication{release: name}
	for i := range deployments.Items {
		deployment := &deployments.Items[i]
		if deployment.Spec.Template.Labels[v1alpha2.ReleaseLabel] == name {
			app.ofOperator = append(app.ofOperator, deployment)
		} else if deployment.Annotations[v1alpha2.PausedByAnnotation] == name {
			app.ownDeployments = append(app.ownDeployments, deployment)
		}
	}
	copies := sets.New[string]()
	for i := range cronJobs.Items {
		if cronJob := &cronJobs.Items[i]; cronJob.Annotations[v1alpha2.PausedByAnnotation] == name {
			app.ownCronJobs = append(app.ownCronJobs, cronJob)
			copies.Insert(cronJob.Annotations[runsAsAnnotation])
		}
	}
	for i := range cronJobs.Items {
		if cronJob := &cronJobs.Items[i]; copies.Has(cronJob.Name) || cronJob.Labels[v1alpha2.ReleaseLabel] == name {
			app.ofOperator = append(app.ofOperator, cronJob)
		}
	}
	for i := range services.Items {
		svc := &services.Items[i]
		// Kubernetes deletes a revision Service after the operator's Deployments.
		if svc.Spec.Selector[v1alpha2.ReleaseLabel] == name && svc.Labels[v1alpha2.RoleLabel] != v1alpha2.RoleRevision {
			app.services = append(app.services, svc)
		}
	}

	isProtected := func(object client.Object) bool {
		return object.GetLabels()[v1alpha2.ReleaseLabel] != "" && object.GetDeletionTimestamp() == nil
	}
	switch {
	case slices.ContainsFunc(app.ofOperator, isProtected):
		return nil, fmt.Errorf("Release %s was deleted without ending its protection\n"+
			"Create the Release again, and repeat this command", name)
	case len(app.ownDeployments)+len(app.ownCronJobs) == 0:
		return nil, fmt.Errorf("namespace %s has no Release %s, and no Deployment or CronJob that it has paused", s.Namespace, name)
	}
	return app, nil
}

// stopExclusiveDeployments deletes the Deployments with the strategy Recreate, which must not run beside the team's own Pods.
func (s *Session) stopExclusiveDeployments(ctx context.Context, app *leavingApplication, report func(string)) error {
	for _, object := range app.ofOperator {
		if deployment, ok := object.(*appsv1.Deployment); ok && deployment.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
			report("Stopping Deployment " + deployment.Name + ", because its strategy is Recreate.")
			if err := s.deleteAndWait(ctx, deployment, client.PropagationPolicy(metav1.DeletePropagationForeground)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Session) resumeDeployments(ctx context.Context, app *leavingApplication, report func(string)) error {
	for _, deployment := range app.ownDeployments {
		if err := s.mergePatch(ctx, deployment, map[string]any{"spec": map[string]any{"paused": nil}}); err != nil {
			return s.Explain(err, "patch", "deployments")
		}
	}
	for _, deployment := range app.ownDeployments {
		report("Waiting for the Pods of Deployment " + deployment.Name + ".")
		err := wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
			if err := s.Client.Get(ctx, client.ObjectKeyFromObject(deployment), deployment); err != nil {
				return false, err
			}
			return hasRolledOut(deployment)
		})
		if err != nil {
			return fmt.Errorf("the Pods of Deployment %s are not available: %w", deployment.Name, err)
		}
	}
	return nil
}

// hasRolledOut returns an error if Kubernetes cannot create the Pods, for example because a policy denies them.
func hasRolledOut(deployment *appsv1.Deployment) (bool, error) {
	status := &deployment.Status
	if status.ObservedGeneration < deployment.Generation {
		return false, nil
	}
	for _, condition := range status.Conditions {
		if condition.Type == appsv1.DeploymentReplicaFailure && condition.Status == corev1.ConditionTrue {
			return false, errors.New(condition.Message)
		}
	}
	wanted := ptr.Deref(deployment.Spec.Replicas, 1)
	return status.UpdatedReplicas == wanted && status.Replicas == wanted && status.AvailableReplicas == wanted, nil
}

// returnServices removes the operator's labels from the selectors. The Services then select the team's Pods and the active Pods.
func (s *Session) returnServices(ctx context.Context, app *leavingApplication, report func(string)) error {
	for _, svc := range app.services {
		selector := map[string]any{}
		written := labels.Set{}
		for key, value := range svc.Spec.Selector {
			if strings.HasPrefix(key, v1alpha2.GroupVersion.Group+"/") {
				selector[key] = nil
			} else {
				written[key] = value
			}
		}
		isSelected := func(own *appsv1.Deployment) bool {
			return written.AsSelector().Matches(labels.Set(own.Spec.Template.Labels))
		}
		hasWorkload := svc.Spec.Selector[v1alpha2.ColorLabel] != v1alpha2.ColorNone
		losesPods := hasWorkload && !slices.ContainsFunc(app.ownDeployments, isSelected)
		if len(written) == 0 || losesPods {
			return fmt.Errorf("without the labels of Countersign, Service %s would select none of your Pods: "+
				"add their labels to its selector", svc.Name)
		}
		report("Giving Service " + svc.Name + " its own selector.")
		if err := s.mergePatch(ctx, svc, map[string]any{"spec": map[string]any{"selector": selector}}); err != nil {
			return s.Explain(err, "patch", "services")
		}
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(endpointsFollowIn):
		return nil
	}
}

// returnBudgets removes what the operator has added to PodDisruptionBudgets. They then count the team's own Pods again.
func (s *Session) returnBudgets(ctx context.Context, app *leavingApplication, _ func(string)) error {
	var budgets policyv1.PodDisruptionBudgetList
	if err := s.Client.List(ctx, &budgets, client.InNamespace(s.Namespace)); err != nil {
		return s.Explain(err, "list", "poddisruptionbudgets")
	}
	key := budget.AnnotationPrefix + app.release
	for i := range budgets.Items {
		narrowed := &budgets.Items[i]
		if !metav1.HasAnnotation(narrowed.ObjectMeta, key) {
			continue
		}
		if err := s.mergePatch(ctx, narrowed, annotationsPatch(map[string]any{key: nil})); err != nil {
			return s.Explain(err, "patch", "poddisruptionbudgets")
		}
	}
	return nil
}

func (s *Session) endOperatorsWorkloads(ctx context.Context, app *leavingApplication, report func(string)) error {
	for _, object := range app.ofOperator {
		if cronJob, ok := object.(*batchv1.CronJob); ok {
			if err := s.waitForLastJob(ctx, cronJob, report); err != nil {
				return err
			}
		}
		report("Deleting " + object.GetName() + ".")
		err := s.Client.Delete(ctx, object, client.PropagationPolicy(metav1.DeletePropagationBackground))
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete %s: %w", object.GetName(), err)
		}
	}
	return nil
}

// waitForLastJob suspends a CronJob, and waits until its Jobs have finished. Its deletion would end them.
func (s *Session) waitForLastJob(ctx context.Context, cronJob *batchv1.CronJob, report func(string)) error {
	if err := s.mergePatch(ctx, cronJob, map[string]any{"spec": map[string]any{"suspend": true}}); err != nil {
		return s.Explain(err, "patch", "cronjobs")
	}
	if len(cronJob.Status.Active) > 0 {
		report("Waiting for the running Job of CronJob " + cronJob.Name + ".")
	}
	return wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		err := s.Client.Get(ctx, client.ObjectKeyFromObject(cronJob), cronJob)
		return len(cronJob.Status.Active) == 0, err
	})
}

// When a CronJob is resumed, Kubernetes starts the last run that it has missed. The operator's copy has done that run
// already. A new object has missed no run, so resumeCronJobs creates each CronJob again.
// See https://kubernetes.io/docs/concepts/workloads/controllers/cron-jobs/#schedule-suspension
func (s *Session) resumeCronJobs(ctx context.Context, app *leavingApplication, report func(string)) error {
	for _, cronJob := range app.ownCronJobs {
		isWanted := cronJob.Annotations[v1alpha2.ScheduledAnnotation] != ""
		if !isWanted || !ptr.Deref(cronJob.Spec.Suspend, false) {
			continue
		}
		resumed := &batchv1.CronJob{Spec: *cronJob.Spec.DeepCopy()}
		resumed.Namespace = cronJob.Namespace
		resumed.Name = cronJob.Name
		resumed.Labels = cronJob.Labels
		resumed.Annotations = cronJob.Annotations
		resumed.OwnerReferences = cronJob.OwnerReferences
		resumed.ManagedFields = cronJob.ManagedFields
		resumed.Spec.Suspend = nil

		// If admission denies the new object, the old one must stay. The API server tests the name last.
		if err := s.Client.Create(ctx, resumed.DeepCopy(), client.DryRunAll); !apierrors.IsAlreadyExists(err) {
			return s.Explain(cmp.Or(err, errors.New("a user has deleted CronJob "+cronJob.Name)), "create", "cronjobs")
		}
		report("Resuming CronJob " + cronJob.Name + ".")
		uninterrupted := context.WithoutCancel(ctx)
		if err := s.Client.Delete(uninterrupted, cronJob, client.PropagationPolicy(metav1.DeletePropagationBackground)); err != nil {
			return s.Explain(err, "delete", "cronjobs")
		}
		if err := s.Client.Create(uninterrupted, resumed); err != nil {
			return fmt.Errorf("CronJob %s is deleted, so apply its manifest again: %w", cronJob.Name, err)
		}
	}
	return nil
}

func (s *Session) removeMarks(ctx context.Context, app *leavingApplication, _ func(string)) error {
	noMarks := annotationsPatch(map[string]any{v1alpha2.PausedByAnnotation: nil, runsAsAnnotation: nil})
	var all []error
	for _, deployment := range app.ownDeployments {
		all = append(all, s.mergePatch(ctx, deployment, noMarks))
	}
	for _, cronJob := range app.ownCronJobs {
		all = append(all, s.mergePatch(ctx, cronJob, noMarks))
	}
	return errors.Join(all...)
}

func annotationsPatch(annotations map[string]any) map[string]any {
	return map[string]any{"metadata": map[string]any{"annotations": annotations}}
}

func (s *Session) mergePatch(ctx context.Context, object client.Object, changes map[string]any) error {
	data, err := json.Marshal(changes)
	if err != nil {
		return err
	}
	return s.Client.Patch(ctx, object, client.RawPatch(types.MergePatchType, data))
}

func (s *Session) deleteAndWait(ctx context.Context, object client.Object, options ...client.DeleteOption) error {
	if err := s.Client.Delete(ctx, object, options...); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("delete %s: %w", object.GetName(), err)
	}
	return wait.PollUntilContextCancel(ctx, time.Second/4, true, func(ctx context.Context) (bool, error) {
		err := s.Client.Get(ctx, client.ObjectKeyFromObject(object), object)
		return apierrors.IsNotFound(err), client.IgnoreNotFound(err)
	})
}
