// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package resolved joins the spec of a Release with the objects that the spec names.
//
// A v1alpha1.ReleaseSpec is always what people wrote. It rarely has a Pod template, because most Releases name
// their Deployments and CronJobs in workloadRefs, and their checks in CheckTemplates. So code that needs a Pod
// template or a check takes a Spec of this package:
//
//	spec := resolved.From(release.Spec, objects)
//	for template := range spec.PodTemplates() {
//
// Each caller of From reads the objects in its own way. The operator reads them from the cluster, the webhook
// reads only a few of them, and a pipeline reads them from rendered manifests. A workload whose object the caller
// has not read stays in the Spec, and is marked as Unread.
package resolved

import (
	"cmp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/countersign/countersign/api/v1alpha1"
)

// Spec is the spec of a Release with the content of the objects that it names. It shares its memory with that spec and
// with these objects, so copy a template before you change it.
type Spec struct {
	// Written is the spec that people wrote. Read its Services and settings here. For its Pod templates, steps,
	// checks and replicas, use the other fields and methods.
	Written v1alpha1.ReleaseSpec
	// Workloads begins with the workload of spec.template or spec.workloadRef. The workers and the CronJobs follow.
	Workloads []Workload
	// Checks have the content of their CheckTemplates. A check with readinessProbe has the request of that probe.
	Checks *v1alpha1.Checks
	// Replicas is the number of Pods of a color: spec.replicas, or else the replicas of the Deployment in
	// spec.workloadRef. It is nil if neither is known.
	Replicas *int32
	// Hooks has the content of the hook Jobs that steps name, by the name in their workloadRef.
	Hooks map[string]v1alpha1.StepJob
	// MinReadySeconds is that of the Release, or else that of the Deployment in spec.workloadRef.
	MinReadySeconds int32
	// Unused has settings of the Deployments that the operator does not take.
	Unused UnusedSettings
}

// UnusedSettings say how Kubernetes would replace the Pods of a Deployment.
type UnusedSettings struct {
	// Recreate is true if its strategy is Recreate.
	Recreate bool
	// NoSurge is true if its maxSurge allows no further Pod.
	NoSurge bool
	// ProgressDeadlineSeconds is the longest one of all Deployments, including the workers.
	ProgressDeadlineSeconds int32
}

// Workload is the blue/green workload, a worker or a CronJob.
type Workload struct {
	// Workload is the content that people approve.
	v1alpha1.Workload
	// Unread is true if the Objects lack the object in its workloadRef. The content then has only Kind, Name and Source.
	Unread bool
	// Replicas is the number of Pods of a worker, from the Release or else from its Deployment. It is nil if neither is known.
	Replicas *int32
	// Suspend says whether a CronJob should start no Jobs. It is nil if the CronJob is Unread, and the Release does not say.
	Suspend *bool
}

// Objects are the objects that a spec names, by their names. With the zero value, From finds only what the spec itself contains.
type Objects struct {
	Deployments    map[string]*appsv1.Deployment
	CronJobs       map[string]*batchv1.CronJob
	CheckTemplates map[string]*v1alpha1.CheckTemplate
	// Hooks are as in Spec.
	Hooks map[string]v1alpha1.StepJob
}

// AddSource adds a *appsv1.Deployment or a *batchv1.CronJob under its name. It ignores other types.
func (o *Objects) AddSource(object any) {
	switch object := object.(type) {
	case *appsv1.Deployment:
		if o.Deployments == nil {
			o.Deployments = map[string]*appsv1.Deployment{}
		}
		o.Deployments[object.Name] = object
	case *batchv1.CronJob:
		if o.CronJobs == nil {
			o.CronJobs = map[string]*batchv1.CronJob{}
		}
		o.CronJobs[object.Name] = object
	}
}

// From resolves a spec. It changes neither the spec nor the objects.
//
// For example, a Release has the Service shop, workloadRef shop, and the worker mail with workloadRef shop-mail. If
// objects has only the Deployment shop, the result has these Workloads:
//
//	Kind       Name  Source     Template        Unread
//	BlueGreen        shop       that of shop    false
//	Worker     mail  shop-mail  empty           true
//
// Without the Service, the first row would be the worker main.
//
//guard:i1
func From(written v1alpha1.ReleaseSpec, objects Objects) Spec {
	spec := Spec{Written: written, Replicas: written.Replicas, MinReadySeconds: written.MinReadySeconds}

	if written.HasColors() {
		spec.Workloads = append(spec.Workloads, objects.blueGreenWorkload(written))
		if deployment := objects.deploymentOf(written.WorkloadRef); deployment != nil {
			spec.Replicas = cmp.Or(written.Replicas, deployment.Spec.Replicas)
			spec.Unused.Recreate = deployment.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType
			spec.MinReadySeconds = cmp.Or(written.MinReadySeconds, deployment.Spec.MinReadySeconds)
			rolling := ptr.Deref(deployment.Spec.Strategy.RollingUpdate, appsv1.RollingUpdateDeployment{})
			spec.Unused.NoSurge = strings.TrimSuffix(rolling.MaxSurge.String(), "%") == "0"
		}
	} else if written.HasMainWorkload() {
		spec.Workloads = append(spec.Workloads, objects.mainWorker(written))
	}
	for _, worker := range written.Workers {
		spec.Workloads = append(spec.Workloads, objects.resolveWorker(worker))
	}
	for _, cronJob := range written.CronJobs {
		spec.Workloads = append(spec.Workloads, objects.resolveCronJob(cronJob))
	}

	for _, deployment := range objects.Deployments {
		deadline := ptr.Deref(deployment.Spec.ProgressDeadlineSeconds, 0)
		spec.Unused.ProgressDeadlineSeconds = max(spec.Unused.ProgressDeadlineSeconds, deadline)
	}
	spec.Checks = written.Checks.Resolve(objects.CheckTemplates)
	spec.UseProbes(spec.Checks)
	return spec.WithHooks(objects.Hooks)
}

// WithHooks returns a copy of the Spec with other hook Jobs. A check that names a hook gets that Job. Like a step, such a
// check is left out until its hook has arrived.
//
//guard:i8
func (s Spec) WithHooks(hooks map[string]v1alpha1.StepJob) Spec {
	s.Hooks = hooks
	written := s.Written.HookChecks()
	if len(written) == 0 {
		return s
	}
	s.Checks = s.Checks.DeepCopy()
	s.Checks.AfterSwitch = slices.DeleteFunc(s.Checks.AfterSwitch, func(check v1alpha1.Check) bool { return check.WorkloadRef != nil })
	for _, check := range written {
		if hook, hasArrived := hooks[check.WorkloadRef.Name]; hasArrived {
			check.Job = &v1alpha1.JobCheck{
				Template:       hook.Template,
				TimeoutSeconds: cmp.Or(hook.TimeoutSeconds, hookTimeoutSeconds),
				BackoffLimit:   min(hook.BackoffLimit, maxHookRetries),
			}
			s.Checks.AfterSwitch = append(s.Checks.AfterSwitch, check)
		}
	}
	return s
}

// These are the default timeout and the largest backoffLimit of a check's Job in the CRD.
const (
	hookTimeoutSeconds = 300
	maxHookRetries     = 10
)

// TestedPod returns the spec of the Pods that a check tests. It is empty if their workload is missing or Unread.
func (s Spec) TestedPod(check v1alpha1.Check) corev1.PodSpec {
	if check.Worker != "" {
		return ptr.Deref(s.Workload(v1alpha1.PartWorker, check.Worker), Workload{}).Template.Spec
	}
	return s.BlueGreenTemplate().Spec
}

// deploymentOf returns the Deployment in a workloadRef. It returns nil if ref is nil, or if the caller has not read the Deployment.
func (o Objects) deploymentOf(ref *v1alpha1.WorkloadRef) *appsv1.Deployment {
	if ref == nil {
		return nil
	}
	return o.Deployments[ref.Name]
}

// blueGreenWorkload takes only the Pod template from a Deployment, because the Release says how a color is replaced.
//
//guard:i1
func (o Objects) blueGreenWorkload(written v1alpha1.ReleaseSpec) Workload {
	workload := Workload{Workload: v1alpha1.Workload{Kind: v1alpha1.BlueGreen, Source: nameOf(written.WorkloadRef)}}
	switch deployment := o.deploymentOf(written.WorkloadRef); {
	case written.WorkloadRef == nil:
		workload.Template = written.Template
	case deployment == nil:
		workload.Unread = true
	default:
		workload.Template = deployment.Spec.Template
	}
	return workload
}

// mainWorker returns the worker that runs spec.template or spec.workloadRef of a Release without Services.
//
//guard:i19
func (o Objects) mainWorker(written v1alpha1.ReleaseSpec) Workload {
	if written.WorkloadRef != nil {
		return o.resolveWorker(v1alpha1.Worker{Name: v1alpha1.MainWorker, Replicas: written.Replicas, WorkloadRef: written.WorkloadRef})
	}
	return Workload{
		Workload: v1alpha1.Workload{
			Kind:            v1alpha1.PartWorker,
			Name:            v1alpha1.MainWorker,
			Template:        written.Template,
			MinReadySeconds: written.MinReadySeconds,
		},
		Replicas: written.Replicas,
	}
}

//guard:i19
func (o Objects) resolveWorker(worker v1alpha1.Worker) Workload {
	workload := Workload{
		Workload: v1alpha1.Workload{Kind: v1alpha1.PartWorker, Name: worker.Name, Source: nameOf(worker.WorkloadRef)},
		Unread:   true,
		Replicas: worker.Replicas,
	}
	if deployment := o.deploymentOf(worker.WorkloadRef); deployment != nil {
		workload.setContent(ContentOf(deployment))
		workload.Replicas = cmp.Or(worker.Replicas, deployment.Spec.Replicas)
	}
	return workload
}

//guard:i19
func (o Objects) resolveCronJob(entry v1alpha1.CronJob) Workload {
	workload := Workload{
		Workload: v1alpha1.Workload{Kind: v1alpha1.PartCronJob, Name: entry.Name, Source: nameOf(entry.WorkloadRef)},
		Unread:   true,
		Suspend:  entry.Suspend,
	}
	if cronJob := o.CronJobs[workload.Source]; cronJob != nil {
		workload.setContent(ContentOf(cronJob))
		// Countersign suspends each CronJob in a workloadRef. The annotation says that its manifest does not.
		manifestSuspends := ptr.Deref(cronJob.Spec.Suspend, false) && cronJob.Annotations[v1alpha1.ScheduledAnnotation] == ""
		workload.Suspend = new(manifestSuspends || ptr.Deref(entry.Suspend, false))
	}
	return workload
}

// setContent replaces everything but the names of a workload.
func (w *Workload) setContent(content v1alpha1.Workload) {
	content.Kind = w.Kind
	content.Name = w.Name
	content.Source = w.Source
	w.Workload = content
	w.Unread = false
}

func nameOf(ref *v1alpha1.WorkloadRef) string {
	if ref == nil {
		return ""
	}
	return ref.Name
}

// ContentOf returns what a worker takes from a *appsv1.Deployment, or what a CronJob of a Release takes from a
// *batchv1.CronJob. The result has no names, and shares its memory with the object. It is empty for other types.
func ContentOf(object any) v1alpha1.Workload {
	switch object := object.(type) {
	case *appsv1.Deployment:
		return v1alpha1.Workload{
			Kind:            v1alpha1.PartWorker,
			Template:        object.Spec.Template,
			Strategy:        object.Spec.Strategy,
			MinReadySeconds: object.Spec.MinReadySeconds,
		}
	case *batchv1.CronJob:
		content := v1alpha1.Workload{Kind: v1alpha1.PartCronJob, CronJob: object.Spec}
		content.CronJob.Suspend = nil // it needs no approval
		return content
	}
	return v1alpha1.Workload{}
}

// Workload returns the workload with a kind and a name, or nil. The blue/green workload has an empty name.
func (s Spec) Workload(kind v1alpha1.PartKind, name string) *Workload {
	i := slices.IndexFunc(s.Workloads, func(w Workload) bool { return w.Kind == kind && w.Name == name })
	if i < 0 {
		return nil
	}
	return &s.Workloads[i]
}

// Contents returns what people approve of each workload.
func (s Spec) Contents() (contents []v1alpha1.Workload) {
	for _, workload := range s.Workloads {
		contents = append(contents, workload.Workload)
	}
	return contents
}

// BlueGreen returns the workload that runs in the colors. It is nil if the Release has no colors.
func (s Spec) BlueGreen() *Workload { return s.Workload(v1alpha1.BlueGreen, "") }

// BlueGreenTemplate returns the Pod template of the colors. It is empty if the Release has no colors, or if the
// caller has not read the Deployment in spec.workloadRef.
func (s Spec) BlueGreenTemplate() corev1.PodTemplateSpec {
	return ptr.Deref(s.BlueGreen(), Workload{}).Template
}

// BlueGreenSource returns the name of the Deployment from which the colors take their Pod template. It is empty
// if the Release has no colors, or if it has spec.template.
func (s Spec) BlueGreenSource() string { return ptr.Deref(s.BlueGreen(), Workload{}).Source }

// Parts returns the workers and CronJobs, including those that are Unread.
func (s Spec) Parts() []Workload {
	if s.BlueGreen() != nil {
		return s.Workloads[1:]
	}
	return s.Workloads
}

// Steps returns the steps that run. A step that names a hook has the Pod template of that Job, and those of its limits that the step
// does not set. The result lacks a step whose hook has not arrived, because a first installation runs no pre-upgrade hook either.
//
//guard:i20
func (s Spec) Steps() (steps []v1alpha1.Step) {
	for _, step := range s.Written.Steps {
		if step.WorkloadRef != nil {
			hook, hasArrived := s.Hooks[step.WorkloadRef.Name]
			if !hasArrived {
				continue
			}
			step.Job.Template = hook.Template
			step.Job.TimeoutSeconds = cmp.Or(step.Job.TimeoutSeconds, hook.TimeoutSeconds)
			step.Job.BackoffLimit = cmp.Or(step.Job.BackoffLimit, hook.BackoffLimit)
		}
		steps = append(steps, step)
	}
	return steps
}

// HasUnread reports whether the content of any workload is unknown.
func (s Spec) HasUnread() bool {
	return slices.ContainsFunc(s.Workloads, func(w Workload) bool { return w.Unread })
}

// WithContent returns a copy of the Spec in which one of its workloads has other content.
func (s Spec) WithContent(kind v1alpha1.PartKind, name string, content v1alpha1.Workload) Spec {
	s.Workloads = slices.Clone(s.Workloads)
	if workload := s.Workload(kind, name); workload != nil {
		workload.setContent(content)
	}
	return s
}
