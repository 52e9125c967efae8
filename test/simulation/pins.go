// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
)

// isPin reports whether a Job or Pod only shows which images some tags stand for. The label alone would also exempt the Pod
// of a Deployment from the judges.
func isPin(o client.Object) bool {
	if o.GetLabels()[v1alpha2.PinLabel] == "" {
		return false
	}
	_, isJob := o.(*batchv1.Job)
	controller := metav1.GetControllerOfNoCopy(o)
	return isJob || (controller != nil && controller.Kind == "Job")
}

// pullImages gives each such Job a Pod that has ended, and deletes the Pods of the Jobs that are gone. In one of three simulations,
// half of these Pods are evicted before they report their images.
func (s *sim) pullImages() {
	jobs := live(s, kindJob, func(j *batchv1.Job) bool { return isPin(j) })
	for _, pod := range s.server.shelves[kindPod].sorted(isPin) {
		if !slices.ContainsFunc(jobs, func(j *batchv1.Job) bool { return metav1.IsControlledBy(pod, j) }) {
			s.must(s.server.drop(jobController, keyOf(pod)))
		}
	}

	for _, j := range jobs {
		if !finished(j) {
			s.endPinPod(j)
			s.finish(j, batchv1.JobCondition{Type: batchv1.JobFailed, Status: corev1.ConditionTrue})
		}
	}
}

func (s *sim) endPinPod(j *batchv1.Job) {
	pod := &corev1.Pod{ObjectMeta: *j.Spec.Template.ObjectMeta.DeepCopy(), Spec: *j.Spec.Template.Spec.DeepCopy()}
	pod.Namespace = namespace
	pod.Name = j.Name + "-" + string(j.UID)
	pod.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(j, batchv1.SchemeGroupVersion.WithKind("Job"))}
	created, err := s.server.create(jobController, pod)
	s.must(err)

	pod = created.DeepCopyObject().(*corev1.Pod)
	pod.Status.Phase = corev1.PodFailed
	isEvicted := !s.parts.tags.reportsUnstarted && s.parts.tags.chance(500)
	for _, c := range pod.Spec.Containers {
		status := corev1.ContainerStatus{Name: c.Name}
		switch {
		case isEvicted:
		case imported(c.Image):
			status.ImageID = s.stored(c.Image)
		default:
			status.ImageID = repositoryOf(c.Image) + "@" + s.stored(c.Image)
			s.seen.add("tags pinned without a start")
		}
		pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses, status)
	}
	_, err = s.server.updateStatus("kubelet", pod)
	s.must(err)
}

// pinRunsNothing checks I21: the only Job that needs no approval has a command that cannot start, and gets no data.
// It also checks I4, because the judges of Pods do not look at the Pod of that Job.
func (o *oracle) pinRunsNothing(j *batchv1.Job) {
	pod := j.Spec.Template.Spec
	canRun := func(c corev1.Container) bool {
		harmless := corev1.Container{ // Any other field, such as a probe or a lifecycle hook, is a violation.
			Name:                     c.Name,
			Image:                    c.Image,
			ImagePullPolicy:          c.ImagePullPolicy,
			Command:                  []string{"/."},
			SecurityContext:          c.SecurityContext,
			Resources:                c.Resources,
			TerminationMessagePath:   "/dev/termination-log",
			TerminationMessagePolicy: c.TerminationMessagePolicy,
		}
		return !equality.Semantic.DeepEqual(c, harmless)
	}
	if len(pod.InitContainers) > 0 || slices.ContainsFunc(pod.Containers, canRun) {
		o.sim.violate("I21", "Job %s can run a program before the approval", j.Name)
	}
	hasToken := pod.AutomountServiceAccountToken == nil || *pod.AutomountServiceAccountToken
	if len(pod.Volumes) > 0 || hasToken {
		o.sim.violate("I21", "Job %s gets a volume or a token before the approval", j.Name)
	}
	if j.Labels[v1alpha2.ColorLabel] != "" || j.Spec.Template.Labels[v1alpha2.ColorLabel] != "" {
		o.sim.violate("I4", "Job %s has a color label", j.Name)
	}
}
