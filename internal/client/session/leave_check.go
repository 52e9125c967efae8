// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/uuid"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/budget"
	"github.com/countersign/countersign/internal/workload/statefulset"
	"github.com/countersign/countersign/internal/workload/unmanaged"
)

// Departure is an application that has passed the checks of CheckLeave.
type Departure struct {
	Namespace, Name string
	// Release is nil if it has been deleted.
	Release *v1alpha2.Release

	app *leavingApplication
	// isGuarded is true if admission protects the application, so that only the operator can end that.
	isGuarded bool
	// isReleaseHidden is true if the user may not read Releases. An uninstallation deletes the roles that allow it.
	isReleaseHidden bool
	// standIn replaces a deleted Release whose application is guarded. Otherwise it is nil.
	standIn *v1alpha2.Release
}

// StartsUnapprovedVersion reports whether the team's objects differ from the version that serves. CheckLeave accepts that only after
// an uninstallation, because no approver can approve them then.
func (d *Departure) StartsUnapprovedVersion() bool {
	return d.Release != nil && whyNotLeave(d.Release) != nil
}

// KeepsOperatorsWorkloads reports whether the operator's workloads keep running, because the team has none that could take over.
func (d *Departure) KeepsOperatorsWorkloads() bool { return !d.app.hasOwnWorkloads() }

// RestartedStatefulSets returns the names of the StatefulSets whose Pods Kubernetes may replace.
func (d *Departure) RestartedStatefulSets() (names []string) {
	for _, set := range d.app.ownStatefulSets {
		if statefulset.IsHeld(set) {
			names = append(names, set.Name)
		}
	}
	return names
}

// workloadsAtOnce limits the memory for one request of the workloads of a cluster.
const workloadsAtOnce = 100

// HeldApplications returns the Releases in the namespace of the session, or in all namespaces if that is empty. It includes the deleted
// Releases that still hold or protect a workload.
func (s *Session) HeldApplications(ctx context.Context) ([]client.ObjectKey, error) {
	found := sets.New[client.ObjectKey]()
	add := func(object client.Object, name string) {
		if name != "" && object.GetNamespace() != v1alpha2.ProbeNamespace {
			found.Insert(client.ObjectKey{Namespace: object.GetNamespace(), Name: name})
		}
	}
	filter := &client.ListOptions{Namespace: s.Namespace}
	limits := paging.Limits{PageSize: workloadsAtOnce}
	lists := map[string]client.ObjectList{
		"deployments": &appsv1.DeploymentList{}, "statefulsets": &appsv1.StatefulSetList{}, "cronjobs": &batchv1.CronJobList{},
	}
	for resource, list := range lists {
		for object, err := range paging.List[client.Object](ctx, s.Client, list, limits, filter) {
			if err != nil {
				return nil, s.Explain(err, "list", resource)
			}
			add(object, holderOf(object))
			if isProtected(object) {
				add(object, object.GetLabels()[v1alpha2.ReleaseLabel])
			}
		}
	}
	limits = paging.Limits{PageSize: ReleasesInPage}
	for rel, err := range paging.List[*v1alpha2.Release](ctx, s.Client, &v1alpha2.ReleaseList{}, limits, filter) {
		if IsUninstalled(err) || apierrors.IsForbidden(err) {
			break // CheckLeave says whether the user needs that permission
		}
		if err != nil {
			return nil, s.Explain(err, "list", "releases")
		}
		add(rel, rel.Name)
	}

	keys := found.UnsortedList()
	slices.SortFunc(keys, func(a, b client.ObjectKey) int { return strings.Compare(a.String(), b.String()) })
	return keys, nil
}

// CheckLeave returns an error if Leave could not finish. It changes nothing. system is the operator's namespace.
func (s *Session) CheckLeave(ctx context.Context, name, system string) (*Departure, error) {
	ctx = context.WithValue(ctx, dryRunKey{}, true)
	d := &Departure{Namespace: s.Namespace, Name: name}
	rel := &v1alpha2.Release{}
	readErr := s.Client.Get(ctx, s.Key(name), rel)
	d.isReleaseHidden = apierrors.IsForbidden(readErr)
	if readErr == nil {
		d.Release = rel
		if s.SawOperator != nil {
			s.SawOperator(rel.Status.OperatorVersion)
		}
	} else if !apierrors.IsNotFound(readErr) && !d.isReleaseHidden {
		return nil, s.Explain(readErr, "get", "releases")
	}

	var err error
	if d.app, err = s.readLeavingApplication(ctx, name, d.Release); err != nil {
		return nil, err
	}
	if d.isGuarded, err = s.isGuarded(ctx, d); err != nil {
		return nil, err
	}
	holdsNothing := d.Release == nil && !d.app.hasOwnWorkloads() && !slices.ContainsFunc(d.app.ofOperator, isProtected)
	if d.isReleaseHidden && (d.isGuarded || holdsNothing) {
		return nil, s.Explain(readErr, "get", "releases")
	}
	if holdsNothing {
		return nil, fmt.Errorf("namespace %s has no Release %s, and no workload that it holds", s.Namespace, name)
	}

	if d.isGuarded {
		err = s.checkOperatorEndsProtection(ctx, d, system)
	} else {
		err = s.checkNoJobRuns(ctx, name)
	}
	if err != nil {
		return nil, err
	}
	return d, s.checkHandover(ctx, d)
}

// isGuarded tries to remove a part of the protection with a dry run. Unlike the admission policies themselves, every user who may
// leave can see the result.
func (s *Session) isGuarded(ctx context.Context, d *Departure) (bool, error) {
	isDenial := func(err error) bool {
		return err != nil && isAdmissionDenial(err.Error()) && strings.Contains(err.Error(), "."+v1alpha2.GroupVersion.Group)
	}
	if d.Release != nil && slices.Contains(d.Release.Finalizers, v1alpha2.Finalizer) {
		result := &v1alpha2.Release{ObjectMeta: metav1.ObjectMeta{Namespace: s.Namespace, Name: d.Name}}
		err := s.mergePatch(ctx, result, map[string]any{"metadata": map[string]any{"finalizers": nil}})
		if isDenial(err) {
			return true, nil
		}
		return slices.Contains(result.Finalizers, v1alpha2.Finalizer), s.Explain(err, "patch", "releases")
	}
	objects := slices.Concat(d.app.ofOperator, d.app.ownWorkloads())
	if len(d.app.ownStatefulSets) > 0 { // Those of a deleted Release have no label, and stay protected as long as its Services do.
		for _, svc := range d.app.services {
			objects = append(objects, svc)
		}
	}
	for _, object := range objects {
		for _, label := range []string{v1alpha2.ReleaseLabel, v1alpha2.TemplateOfLabel} {
			if object.GetLabels()[label] == "" {
				continue
			}
			result := object.DeepCopyObject().(client.Object)
			result.SetLabels(nil)
			err := s.mergePatch(ctx, result, map[string]any{"metadata": map[string]any{"labels": map[string]any{label: nil}}})
			if isDenial(err) {
				return true, nil
			}
			if err != nil {
				return false, fmt.Errorf("you cannot change %s: %w", object.GetName(), err)
			}
			return result.GetLabels()[label] != "", nil
		}
	}
	return false, nil
}

// checkOperatorEndsProtection checks the steps of deleteAndEndProtection, and prepares the stand-in of a deleted Release.
func (s *Session) checkOperatorEndsProtection(ctx context.Context, d *Departure, system string) error {
	if s.OperatorStopped(ctx, system) {
		return errors.New("the operator does not run, and only it can end the protection while Countersign is installed\n" +
			"Start it, or uninstall Countersign. Then repeat this command")
	}
	rel := d.Release
	if rel == nil {
		return s.prepareStandIn(ctx, d)
	}
	available := meta.FindStatusCondition(rel.Status.Conditions, v1alpha2.ConditionAvailable)
	if available != nil && available.Reason == v1alpha2.ReasonNamespaceNotWatched {
		return fmt.Errorf("the operator does not watch namespace %s, so it cannot end the protection\n"+
			"Add the namespace to the Helm value watchNamespaces. Then repeat this command", s.Namespace)
	}
	if err := whyNotLeave(rel); err != nil {
		return err
	}
	// Admission accepts this annotation only from a person who may delete the Release.
	if err := s.Request(ctx, rel, v1alpha2.LeaveAnnotation, "true"); err != nil {
		return err
	}
	if err := s.Client.Delete(ctx, rel.DeepCopy(), client.DryRunAll); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("you cannot delete Release %s: %w", rel.Name, err)
	}
	return nil
}

// whyNotLeave blocks leaving if the team's objects would run something else than the active revision.
func whyNotLeave(rel *v1alpha2.Release) error {
	startsPods := len(rel.References()) > 0
	isReleased := rel.Status.Active == nil || meta.IsStatusConditionTrue(rel.Status.Conditions, v1alpha2.ConditionReleased)
	if rel.DeletionTimestamp != nil || !startsPods || isReleased {
		return nil
	}
	return fmt.Errorf("the objects of Release %s differ from the version that serves, so leaving would start them without approval\n"+
		"Get them approved, or apply the active version again: %s", rel.Name, wording.PluginCommand(rel, "status"))
}

// checkNoJobRuns is for an uninstalled operator, which would have waited for a migration before it deleted its Job.
func (s *Session) checkNoJobRuns(ctx context.Context, release string) error {
	var jobs batchv1.JobList
	err := s.Client.List(ctx, &jobs, client.InNamespace(s.Namespace), client.MatchingLabels{v1alpha2.ReleaseLabel: release})
	if err != nil {
		return s.Explain(err, "list", "jobs")
	}
	for _, job := range jobs.Items {
		if job.Labels[v1alpha2.PrePromotionJobLabel] != "" && job.Status.Active > 0 {
			return fmt.Errorf("the pre-promotion Job %s still runs\nWait for it, or delete it. Then repeat this command", job.Name)
		}
	}
	return nil
}

// checkHandover checks the steps that follow the end of the protection.
func (s *Session) checkHandover(ctx context.Context, d *Departure) error {
	if err := s.checkPermissionsToLeave(ctx, d); err != nil {
		return err
	}
	app := d.app
	if !app.hasOwnWorkloads() {
		// These Pods keep running, but Kubernetes has to be able to replace them.
		for _, deployment := range app.operatorsDeployments() {
			if err := s.checkPodStarts(ctx, deployment, deployment.Spec.Template, false); err != nil {
				return err
			}
		}
		return nil
	}

	if err := app.checkSelectors(); err != nil {
		return err
	}
	if err := s.markOwnWorkloads(ctx, app, d.Release, nil); err != nil {
		return err
	}
	for _, deployment := range app.ownDeployments {
		hasPods := deployment.Spec.Replicas == nil || *deployment.Spec.Replicas > 0
		recreates := deployment.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType
		startsBesideActivePods := hasPods && deployment.Spec.Paused && !recreates
		if err := s.checkPodStarts(ctx, deployment, deployment.Spec.Template, startsBesideActivePods); err != nil {
			return err
		}
	}
	for _, set := range app.ownStatefulSets {
		if err := s.checkPodStarts(ctx, set, templateWithClaims(set), false); err != nil {
			return err
		}
	}
	for _, cronJob := range app.ownCronJobs {
		if err := s.checkPodStarts(ctx, cronJob, cronJob.Spec.JobTemplate.Spec.Template, false); err != nil {
			return err
		}
	}
	return nil
}

// checkPermissionsToLeave uses access reviews, because admission denies even a dry run of these writes until the protection has ended.
func (s *Session) checkPermissionsToLeave(ctx context.Context, d *Departure) error {
	var needed []authorizationv1.ResourceAttributes
	need := func(isNeeded bool, group, resource string, verbs ...string) {
		for _, verb := range verbs {
			if isNeeded {
				needed = append(needed,
					authorizationv1.ResourceAttributes{Namespace: s.Namespace, Group: group, Resource: resource, Verb: verb})
			}
		}
	}
	var budgets policyv1.PodDisruptionBudgetList
	if err := s.Client.List(ctx, &budgets, client.InNamespace(s.Namespace)); err != nil {
		return s.Explain(err, "list", "poddisruptionbudgets")
	}
	isNarrowed := func(b policyv1.PodDisruptionBudget) bool {
		return metav1.HasAnnotation(b.ObjectMeta, budget.AnnotationPrefix+d.Name)
	}
	app := d.app
	need(len(app.ownDeployments)+len(app.operatorsDeployments()) > 0, appsv1.GroupName, "deployments", "get", "patch", "delete")
	need(len(app.ownStatefulSets) > 0, appsv1.GroupName, "statefulsets", "get", "patch")
	need(len(app.ownCronJobs) > 0, batchv1.GroupName, "cronjobs", "get", "patch", "delete", "create")
	need(len(app.services) > 0, corev1.GroupName, "services", "patch")
	need(slices.ContainsFunc(budgets.Items, isNarrowed), policyv1.GroupName, "poddisruptionbudgets", "patch")
	need(d.Release != nil && !d.isGuarded, v1alpha2.GroupVersion.Group, "releases", "delete")

	var missing []string
	for _, what := range needed {
		isAllowed, err := s.isAllowed(ctx, what)
		if err != nil {
			return err
		}
		if !isAllowed {
			missing = append(missing, what.Verb+" "+what.Resource)
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("you are not allowed to %s in namespace %s\nAsk an administrator to run this command, or: %s",
			strings.Join(missing, ", "), s.Namespace, approval.BindRoleCommand(s.Namespace, "edit", "YOU"))
	}
	return nil
}

// checkPodStarts creates a Pod of a workload with a dry run. needsQuota is false if the Pod does not start now, or replaces another.
func (s *Session) checkPodStarts(ctx context.Context, workload client.Object, template corev1.PodTemplateSpec, needsQuota bool) error {
	// Many clusters deny Pods without a controller.
	owner := metav1.OwnerReference{APIVersion: "apps/v1", Kind: "ReplicaSet", UID: uuid.NewUUID(), Controller: new(true)}
	owner.Name = workload.GetName() + "-dry-run"
	prefix := workload.GetName() + "-"
	switch workload.(type) {
	case *batchv1.CronJob:
		owner.APIVersion = "batch/v1"
		owner.Kind = "Job"
	case *appsv1.StatefulSet:
		owner.Kind = string(v1alpha2.StatefulSetKind)
		prefix = owner.Name + "-" // A random suffix can be a number, and admission still denies the members of the StatefulSet.
	}
	template = *template.DeepCopy()
	pod := &corev1.Pod{Spec: template.Spec, ObjectMeta: metav1.ObjectMeta{
		Namespace: s.Namespace, GenerateName: prefix, OwnerReferences: []metav1.OwnerReference{owner},
		Labels: withoutOperatorsKeys(template.Labels), Annotations: withoutOperatorsKeys(template.Annotations),
	}}

	err := s.Client.Create(ctx, pod, client.DryRunAll)
	switch {
	case err == nil, !needsQuota && strings.Contains(err.Error(), "exceeded quota"):
		return nil
	case strings.Contains(err.Error(), "no-unapproved-pods."+v1alpha2.GroupVersion.Group):
		return s.explainUnmanagedPods(ctx, workload, &template.Spec, err)
	case apierrors.IsForbidden(err) && forbiddenUser.MatchString(err.Error()): // regulated teams often may not create Pods
		return s.explainUnmanagedPods(ctx, workload, &template.Spec, nil)
	}
	return fmt.Errorf("Kubernetes could not start the Pods of %s\nRemove the cause, and repeat this command\nDetails: %w",
		workload.GetName(), err)
}

// explainUnmanagedPods says what to do if the ApprovalPolicies deny a Pod without a Release. denial is the response to a dry run.
// If it is nil, the policies themselves decide.
func (s *Session) explainUnmanagedPods(ctx context.Context, workload client.Object, pod *corev1.PodSpec, denial error) error {
	var policies v1alpha2.ApprovalPolicyList
	err := s.Client.List(ctx, &policies)
	if denial == nil && IsUninstalled(err) {
		return nil
	}
	if denial == nil && err != nil {
		return fmt.Errorf("you may neither create Pods nor list ApprovalPolicies, so it is unknown whether the Pods of %s can start\n"+
			"Ask an administrator for ClusterRole countersign-policy-viewer, or to run this command\nDetails: %w", workload.GetName(), err)
	}
	verdict := unmanaged.RulesOf(policies.Items, s.Namespace).Judge(pod)
	if denial == nil && !verdict.Denied() {
		return nil
	}

	policy := verdict.DeniedBy
	if found := deniedByPolicy.FindStringSubmatch(fmt.Sprint(denial)); found != nil {
		policy = found[1]
	}
	if policy == "" {
		return fmt.Errorf("the Pods of %s violate the Pod Security level that an ApprovalPolicy requires of its exceptions\n"+
			"Correct their template, and repeat this command\nDetails: %s", workload.GetName(), verdict.Insecure)
	}
	const report = `{"spec":{"unmanagedWorkloads":{"action":"Report"}}}`
	return fmt.Errorf("ApprovalPolicy %s denies Pods without a Release, so those of %s could not start\n"+
		"Ask a policy owner for an exception in its spec.unmanagedWorkloads.except, or to remove namespace %s from it\n"+
		"To allow such Pods in all of its namespaces: kubectl patch approvalpolicy %[1]s --type=merge -p '%[4]s'",
		policy, workload.GetName(), s.Namespace, report)
}

// deniedByPolicy finds the ApprovalPolicy in a denial of the admission policy no-unapproved-pods.
var deniedByPolicy = regexp.MustCompile(`unmanagedWorkloads\.except of ApprovalPolicy ([-.a-z0-9]+)`)

func withoutOperatorsKeys(metadata map[string]string) map[string]string {
	maps.DeleteFunc(metadata, func(key, _ string) bool { return strings.HasPrefix(key, v1alpha2.GroupVersion.Group+"/") })
	return metadata
}
