// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// The limits keep a flood of Releases from causing a second flood.
const (
	templateBytes = 32 << 10
	templateWait  = time.Second
)

// defaultReplicas sets spec.replicas, because the scale subresource needs it. The schema cannot do that: with a
// workloadRef, the Deployment sizes a Release that has no replicas of its own.
func defaultReplicas(r *request) []jsonpatch.Operation {
	if spec := r.new.Spec; spec.Replicas != nil || spec.WorkloadRef != nil || r.old != nil && r.old.Spec.Replicas == nil && !r.revisionChanged {
		return nil
	}
	return []jsonpatch.Operation{jsonpatch.NewOperation("add", "/spec/replicas", 1)}
}

// checkTemplate refuses a template that no Deployment or Job can have. Only the API server knows all the rules, so
// the webhook sends it a dry run of each changed one. Without a clear answer, it allows the template, and the status
// shows any problem later.
func (w *Webhook) checkTemplate(ctx context.Context, r *request) error {
	if w.DryRun == nil || r.user == w.OperatorUser || !r.revisionChanged {
		return nil
	}
	var before []trial
	if r.old != nil {
		before = trials(&r.old.Spec)
	}
	ctx, cancel := context.WithTimeout(ctx, templateWait)
	defer cancel()
	var problems []string
	for _, t := range trials(&r.new.Spec) {
		if slices.ContainsFunc(before, func(was trial) bool { return reflect.DeepEqual(was, t) }) {
			continue
		}
		answer, _ := errors.AsType[*apierrors.StatusError](w.DryRun.Create(ctx, t.object, client.DryRunAll))
		if answer == nil || answer.ErrStatus.Details == nil {
			continue
		}
		for _, cause := range answer.ErrStatus.Details.Causes {
			if rest, is := strings.CutPrefix(cause.Field, t.from); is && cause.Field != "spec.replicas" {
				problems = append(problems, t.field+rest+": "+cause.Message)
			}
		}
	}
	if len(problems) == 0 {
		return nil
	}
	return refuse("Spec", "The spec of Release %s is not valid:%s", r.new.Name, items(problems[:min(len(problems), 8)]))
}

// trial is an object for a dry run. It is always invalid, so the API server asks no quota and no validating webhook about it.
type trial struct {
	object client.Object
	// from is the path of the tested fields in the object, and field is their path in the Release.
	from, field string
}

// trials returns a trial for the Pod template and for each step of a spec, except large ones.
func trials(spec *v1alpha1.ReleaseSpec) (all []trial) {
	testable := func(t *corev1.PodTemplateSpec) bool { return len(t.Spec.Containers) > 0 && t.Size() <= templateBytes }
	if template := *spec.Template.DeepCopy(); testable(&template) {
		anyImages(&template.Spec)
		marker := map[string]string{v1alpha1.ReleaseLabel: "template"}
		template.Labels = labels.Merge(template.Labels, marker)
		all = append(all, trial{&appsv1.Deployment{
			ObjectMeta: metav1.ObjectMeta{Namespace: v1alpha1.ProbeNamespace, Name: "template"},
			Spec:       appsv1.DeploymentSpec{Replicas: new(int32(-1)), Selector: &metav1.LabelSelector{MatchLabels: marker}, Template: template},
		}, "spec.", "spec."})
	}
	for i := range spec.Steps {
		template, _ := spec.Steps[i].Job.PodTemplate() // checkSpec reports the error
		template.Spec.RestartPolicy = corev1.RestartPolicyNever
		anyImages(&template.Spec)
		if testable(&template) {
			all = append(all, trial{&batchv1.CronJob{
				ObjectMeta: metav1.ObjectMeta{Namespace: v1alpha1.ProbeNamespace, Name: "Invalid"},
				Spec:       batchv1.CronJobSpec{Schedule: "@daily", JobTemplate: batchv1.JobTemplateSpec{Spec: batchv1.JobSpec{Template: template}}},
			}, "spec.jobTemplate.spec.", "spec.steps[name=" + spec.Steps[i].Name + "].job."})
		}
	}
	return all
}

// anyImages gives all images one name. The API server only tests that a template has them, so most updates need no dry run.
func anyImages(pod *corev1.PodSpec) {
	for _, containers := range [][]corev1.Container{pod.InitContainers, pod.Containers} {
		for i := range containers {
			if containers[i].Image != "" {
				containers[i].Image = "image"
			}
		}
	}
}
