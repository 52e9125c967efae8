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
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/budget"
	"github.com/countersign/countersign/internal/workload/mirror"
	"github.com/countersign/countersign/internal/workload/servicespec"
	"github.com/countersign/countersign/internal/workload/statefulset"
)

// endpointsFollowIn is how long proxies get to learn the team's own Pods, before the Pods of the operator end.
const endpointsFollowIn = 5 * time.Second

// runsAsAnnotation names the operator's copy of a CronJob. When the protection ends, the copy loses all labels that name its Release.
const runsAsAnnotation = "countersign.dev/runs-as"

// Leave deletes a Release, and lets the team's own workloads run again. It calls report before each step that
// takes time. The objects show how far it got, so a second call continues after an interruption.
//
// Who ends the protection depends on what is left:
//
//	Countersign    Release          the protection ends
//	installed      exists           by the operator, which records the user's name
//	installed      was deleted      the same way, after the plugin has created the Release again
//	uninstalled    exists or not    by the plugin, because no admission policy guards the objects
func (s *Session) Leave(ctx context.Context, departure *Departure, report func(step string)) error {
	ctx = withoutWarnings(ctx)
	name := departure.Name
	if departure.isGuarded {
		if err := s.deleteAndEndProtection(ctx, departure, report); err != nil {
			return err
		}
	} else if err := s.markOwnWorkloads(ctx, departure.app, departure.Release, withoutLabelOfRelease); err != nil {
		return err
	}
	app, err := s.readLeavingApplication(ctx, name, nil)
	if err != nil {
		return err
	}
	if departure.isGuarded && slices.ContainsFunc(app.ofOperator, isProtected) {
		return fmt.Errorf("Release %s is deleted, but its workloads are still protected\n"+
			"Create the Release from your manifest, and repeat this command", name)
	}

	steps := []leavingStep{
		s.returnServicesOfAdoptedPods,
		s.stopExclusiveDeployments,
		s.resumeDeployments,
		s.stopDeploymentsWithoutTraffic,
		s.returnServices,
		s.returnBudgets,
		s.endOperatorsWorkloads,
		s.resumeCronJobs,
		s.resumeStatefulSets,
		s.waitForStatefulSets,
		s.findFormerStatefulSets,
	}
	if !app.hasOwnWorkloads() {
		steps = []leavingStep{s.handOverOperatorsWorkloads, s.returnBudgets}
	}
	if !departure.isGuarded {
		app.undeletedRelease = departure.Release
		steps = append(steps, s.deleteLeftovers, s.deleteReleaseWithoutOperator)
	}
	for _, step := range append(steps, s.removeMarks) {
		err := step(ctx, app, report)
		if errors.Is(err, errUnfinishedUpdate) { // A Pod of the StatefulSet may be down.
			return fmt.Errorf("%w\nWhen its Pods are available, finish with: kubectl countersign leave %s -n %s", err, name, s.Namespace)
		}
		if err != nil {
			return fmt.Errorf("%w\nThe application still serves. To continue: kubectl countersign leave %s -n %s", err, name, s.Namespace)
		}
	}
	if departure.isReleaseHidden {
		report(fmt.Sprintf("You are not allowed to read Releases. If Release %s still exists, an administrator deletes it with: "+
			"kubectl countersign leave %[1]s -n %s", name, s.Namespace))
	}
	return nil
}

type leavingStep func(ctx context.Context, app *leavingApplication, report func(string)) error

// leavingApplication has the objects of a Release.
type leavingApplication struct {
	// ownDeployments, ownStatefulSets and ownCronJobs are those that the team wrote.
	ownDeployments  []*appsv1.Deployment
	ownStatefulSets []*appsv1.StatefulSet
	ownCronJobs     []*batchv1.CronJob
	// ofOperator are the Deployments and CronJobs that run in their place. A StatefulSet has no such copy.
	ofOperator []client.Object
	// services are the team's Services that the operator has routed. generatedServices are its own preview and revision Services.
	services, generatedServices []*corev1.Service
	// hasFormerStatefulSet is true if a StatefulSet that the Release no longer lists still runs one of its revisions.
	hasFormerStatefulSet bool
	// release is the name of the Release.
	release string
	// undeletedRelease is the Release if no operator is left to remove its finalizer, or nil.
	undeletedRelease *v1alpha2.Release
}

// hasOwnWorkloads is false for a Release with spec.template.
func (app *leavingApplication) hasOwnWorkloads() bool { return len(app.ownWorkloads()) > 0 }

func (app *leavingApplication) ownWorkloads() (all []client.Object) {
	for _, deployment := range app.ownDeployments {
		all = append(all, deployment)
	}
	for _, set := range app.ownStatefulSets {
		all = append(all, set)
	}
	for _, cronJob := range app.ownCronJobs {
		all = append(all, cronJob)
	}
	return all
}

func (app *leavingApplication) operatorsDeployments() (all []*appsv1.Deployment) {
	for _, object := range app.ofOperator {
		if deployment, ok := object.(*appsv1.Deployment); ok {
			all = append(all, deployment)
		}
	}
	return all
}

// getsTraffic reports whether a Service other than a preview selects the Pods of a Deployment.
func (app *leavingApplication) getsTraffic(deployment *appsv1.Deployment) bool {
	return slices.ContainsFunc(app.services, func(svc *corev1.Service) bool {
		return svc.Labels[v1alpha2.RoleLabel] != v1alpha2.RolePreview && selectsPodsOf(svc.Spec.Selector, deployment)
	})
}

func selectsPodsOf(selector map[string]string, deployment *appsv1.Deployment) bool {
	return len(selector) > 0 && labels.SelectorFromSet(selector).Matches(labels.Set(deployment.Spec.Template.Labels))
}

// replicasToKeep returns the size of the workload that runs in the place of a Deployment, or nil unless that is larger. A deleted
// Release may have overridden the replicas, and people may have scaled what it left.
func (app *leavingApplication) replicasToKeep(own *appsv1.Deployment) *int32 {
	for _, running := range app.operatorsDeployments() {
		podLabels := running.Spec.Template.Labels
		replacesOwn := cmp.Or(podLabels[v1alpha2.InPlaceLabel], podLabels[v1alpha2.WorkloadLabel]) == own.Name
		if replacesOwn && ptr.Deref(running.Spec.Replicas, 1) > ptr.Deref(own.Spec.Replicas, 1) {
			return running.Spec.Replicas
		}
	}
	return nil
}

func isProtected(object client.Object) bool {
	return object.GetLabels()[v1alpha2.ReleaseLabel] != "" && object.GetDeletionTimestamp() == nil
}

// holderOf returns the name of the Release from which a team's workload has yet to return, or an empty string.
func holderOf(object client.Object) string {
	annotations := object.GetAnnotations()
	return cmp.Or(object.GetLabels()[v1alpha2.TemplateOfLabel], annotations[v1alpha2.PausedByAnnotation], annotations[leavingAnnotation])
}

// kindOf returns the kind of a workload. The client leaves that field of an object empty.
func kindOf(workload client.Object) v1alpha2.ConfigKind {
	switch workload.(type) {
	case *batchv1.CronJob:
		return v1alpha2.CronJobKind
	case *appsv1.StatefulSet:
		return v1alpha2.StatefulSetKind
	default:
		return v1alpha2.Deployment
	}
}

// referenceTo returns the entry of spec.workloads that names an object, or nil. rel can be nil.
func referenceTo(rel *v1alpha2.Release, object client.Object) *v1alpha2.WorkloadSpec {
	if rel == nil {
		return nil
	}
	for _, ref := range rel.References() {
		if ref.Source == object.GetName() && ref.Kind == kindOf(object) {
			return &ref
		}
	}
	return nil
}

// deleteAndEndProtection lets the operator end the protection.
func (s *Session) deleteAndEndProtection(ctx context.Context, departure *Departure, report func(string)) error {
	rel := departure.Release
	if rel == nil {
		rel = departure.standIn
		report("Creating Release " + rel.Name + " again, so that the operator can end its protection.")
		if err := s.createStandIn(ctx, rel); err != nil {
			return err
		}
	} else {
		// The user may have taken long to confirm, and other Releases may have left first.
		rel = &v1alpha2.Release{}
		if err := s.Client.Get(ctx, s.Key(departure.Name), rel); err != nil {
			return s.Explain(err, "get", "releases")
		}
		if err := whyNotLeave(rel); err != nil {
			return err
		}
	}

	if err := s.Request(ctx, rel, v1alpha2.LeaveAnnotation, "true"); err != nil {
		return errors.Join(err, s.deleteStandIn(ctx, departure.standIn))
	}
	if err := s.markOwnWorkloads(ctx, departure.app, rel, nil); err != nil {
		return err
	}
	report("Deleting Release " + rel.Name + ". Its Pods keep serving.")
	return s.deleteAndWait(ctx, rel)
}

// withoutLabelOfRelease are the labels of a merge patch that does what the operator does for a deleted Release.
var withoutLabelOfRelease = map[string]any{v1alpha2.TemplateOfLabel: nil}

// markOwnWorkloads stores in the team's objects what the later steps need to know about the Release. rel and newLabels can be nil.
func (s *Session) markOwnWorkloads(ctx context.Context, app *leavingApplication, rel *v1alpha2.Release, newLabels map[string]any) error {
	for _, object := range app.ownWorkloads() {
		marks := map[string]any{v1alpha2.PausedByAnnotation: app.release}
		metadata := map[string]any{"annotations": marks}
		if newLabels != nil {
			metadata["labels"] = newLabels
		}
		changes := map[string]any{"metadata": metadata}

		ref := referenceTo(rel, object)
		if deployment, ok := object.(*appsv1.Deployment); ok {
			var replicas *int32
			if ref != nil {
				replicas = ref.Replicas
			} else if rel == nil && deployment.Spec.Paused {
				replicas = app.replicasToKeep(deployment)
			}
			if replicas != nil {
				changes["spec"] = map[string]any{"replicas": *replicas}
			}
		} else if ref != nil && ref.Kind == v1alpha2.CronJobKind {
			marks[runsAsAnnotation] = v1alpha2.Slot{Kind: ref.Kind, Workload: ref.Name}.ObjectName()
		}
		if err := s.mergePatch(ctx, object.DeepCopyObject().(client.Object), changes); err != nil {
			return s.Explain(err, "patch", v1alpha2.WorkloadSpec{Kind: kindOf(object)}.Resource())
		}
	}
	return nil
}

// readLeavingApplication finds the objects by their labels and annotations, and by the spec of rel, which can be nil.
func (s *Session) readLeavingApplication(ctx context.Context, name string, rel *v1alpha2.Release) (*leavingApplication, error) {
	var deployments appsv1.DeploymentList
	var statefulSets appsv1.StatefulSetList
	var cronJobs batchv1.CronJobList
	var services corev1.ServiceList
	for _, list := range []client.ObjectList{&deployments, &statefulSets, &cronJobs, &services} {
		if err := s.Client.List(ctx, list, client.InNamespace(s.Namespace)); err != nil {
			return nil, fmt.Errorf("list the objects of namespace %s: %w", s.Namespace, err)
		}
	}

	isOwn := func(object client.Object) bool {
		if holder := holderOf(object); holder != "" {
			return holder == name
		}
		return referenceTo(rel, object) != nil
	}
	app := &leavingApplication{release: name}
	for i := range deployments.Items {
		deployment := &deployments.Items[i]
		if deployment.Spec.Template.Labels[v1alpha2.ReleaseLabel] == name {
			app.ofOperator = append(app.ofOperator, deployment)
		} else if isOwn(deployment) {
			app.ownDeployments = append(app.ownDeployments, deployment)
		}
	}
	for i := range statefulSets.Items {
		if set := &statefulSets.Items[i]; isOwn(set) {
			app.ownStatefulSets = append(app.ownStatefulSets, set)
		}
	}
	copies := sets.New[string]()
	for i := range cronJobs.Items {
		if cronJob := &cronJobs.Items[i]; isOwn(cronJob) {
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
		role := svc.Labels[v1alpha2.RoleLabel]
		isGeneratedPreview := role == v1alpha2.RolePreview && !metav1.HasAnnotation(svc.ObjectMeta, v1alpha2.SelectorAnnotation)
		switch {
		case svc.Spec.Selector[v1alpha2.ReleaseLabel] != name && svc.Labels[v1alpha2.ReleaseLabel] != name:
		case isGeneratedPreview || role == v1alpha2.RoleRevision:
			app.generatedServices = append(app.generatedServices, svc)
		default:
			app.services = append(app.services, svc)
		}
	}
	return app, nil
}

// stopExclusiveDeployments deletes the Deployments with the strategy Recreate, which must not run beside the team's own Pods.
func (s *Session) stopExclusiveDeployments(ctx context.Context, app *leavingApplication, report func(string)) error {
	for _, deployment := range app.operatorsDeployments() {
		if deployment.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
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

// stopDeploymentsWithoutTraffic keeps returnServices from giving traffic to other Pods of the operator, such as those of a candidate.
func (s *Session) stopDeploymentsWithoutTraffic(ctx context.Context, app *leavingApplication, report func(string)) error {
	for _, deployment := range app.operatorsDeployments() {
		wouldSelect := func(svc *corev1.Service) bool { return selectsPodsOf(servicespec.Selector(svc), deployment) }
		if app.getsTraffic(deployment) || !slices.ContainsFunc(app.services, wouldSelect) {
			continue
		}
		report("Stopping Deployment " + deployment.Name + ", which gets no traffic.")
		if err := s.deleteAndWait(ctx, deployment, client.PropagationPolicy(metav1.DeletePropagationForeground)); err != nil {
			return err
		}
	}
	return nil
}

// checkSelectors returns an error if a Service that reaches the operator's Pods would reach none of the team's.
func (app *leavingApplication) checkSelectors() error {
	for _, svc := range app.services {
		hasWorkload := svc.Spec.Selector[v1alpha2.ReleaseLabel] != "" && !servicespec.SelectsNothing(svc.Spec.Selector)
		isPreview := svc.Labels[v1alpha2.RoleLabel] == v1alpha2.RolePreview
		if hasWorkload && !isPreview && !app.hasOwnPodsFor(servicespec.Selector(svc)) {
			return fmt.Errorf("without the labels of Countersign, Service %s would select none of your Pods: "+
				"add their labels to its selector", svc.Name)
		}
	}
	return nil
}

func (app *leavingApplication) hasOwnPodsFor(selector map[string]string) bool {
	selectsDeployment := func(deployment *appsv1.Deployment) bool { return selectsPodsOf(selector, deployment) }
	selectsStatefulSet := func(set *appsv1.StatefulSet) bool {
		return statefulset.Selects(selector, set.Name, set.Spec.Template.Labels)
	}
	return slices.ContainsFunc(app.ownDeployments, selectsDeployment) || slices.ContainsFunc(app.ownStatefulSets, selectsStatefulSet)
}

// returnServices gives the Services the selectors and ports of their manifests. They then select the team's Pods and the active Pods.
func (s *Session) returnServices(ctx context.Context, app *leavingApplication, report func(string)) error {
	if err := app.checkSelectors(); err != nil {
		return err
	}
	for _, svc := range app.services {
		selector := map[string]any{}
		for key := range svc.Spec.Selector {
			selector[key] = nil
		}
		for key, value := range servicespec.Selector(svc) {
			selector[key] = value
		}
		spec := map[string]any{"selector": selector}
		if ports := servicespec.WaitingPorts(svc); ports != nil {
			spec["ports"] = ports.WithDefaults()
		}
		report("Giving Service " + svc.Name + " its own selector.")
		if err := s.mergePatch(ctx, svc, map[string]any{"metadata": withoutOperatorsMetadata(svc), "spec": spec}); err != nil {
			return s.Explain(err, "patch", "services")
		}
		if len(mirror.SignalConditions(svc)) > 0 { // The operator is gone, and Helm 4 would wait or fail forever.
			withoutSignal := client.RawPatch(types.StrategicMergePatchType, mirror.Signal{}.Patch("", s.Now()))
			if err := s.Client.Status().Patch(ctx, svc, withoutSignal); err != nil {
				report("Warning: helm --wait fails until an administrator removes status.conditions of Service " + svc.Name + ".")
			}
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
		changes := annotationsPatch(map[string]any{key: nil})
		delete(narrowed.Annotations, key)
		if selector := budget.Selector(narrowed); selector != nil { // the webhook does the same, unless it is uninstalled
			changes["spec"] = map[string]any{"selector": map[string]any{"matchExpressions": selector.MatchExpressions}}
		}
		if err := s.mergePatch(ctx, narrowed, changes); err != nil {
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
	noMarks := annotationsPatch(map[string]any{
		v1alpha2.PausedByAnnotation: nil, runsAsAnnotation: nil, leavingAnnotation: nil,
		v1alpha2.ScheduledAnnotation: nil, v1alpha2.SuspendedAtAnnotation: nil, mirror.Annotation: nil,
	})
	var all []error
	for _, object := range app.ownWorkloads() {
		all = append(all, s.mergePatch(ctx, object, noMarks))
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
	var options []client.PatchOption
	if ctx.Value(dryRunKey{}) != nil {
		options = append(options, client.DryRunAll)
	}
	return s.Client.Patch(ctx, object, client.RawPatch(types.MergePatchType, data), options...)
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
