// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"crypto/sha256"
	"encoding/hex"
	"iter"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Worker is a Deployment without a Service, such as the consumer of a queue. It has no colors. It
// changes after a promotion, and changes back after a rollback.
type Worker struct {
	// name identifies the worker among the workers and CronJobs of the Release.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// replicas is the number of Pods. Changes need no approval. Defaults to the replicas of the
	// Deployment in workloadRef.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=10000
	Replicas *int32 `json:"replicas,omitempty"`
	// workloadRef names the Deployment whose template, strategy and minReadySeconds the worker uses.
	// The operator pauses that Deployment, so a change of it only makes a candidate.
	// +required
	// +kubebuilder:validation:XValidation:rule="self.?kind.orValue('Deployment') == 'Deployment'",message="kind must be Deployment: name a CronJob in spec.cronJobs"
	WorkloadRef *WorkloadRef `json:"workloadRef,omitempty"`

	// Template, Strategy and MinReadySeconds are not in the API. A reader copies them from the Deployment in
	// WorkloadRef. Only MainAsWorker makes a worker without a WorkloadRef.
	Template        corev1.PodTemplateSpec    `json:"-"`
	Strategy        appsv1.DeploymentStrategy `json:"-"`
	MinReadySeconds int32                     `json:"-"`
}

// CronJob is a scheduled task. It has no colors. It changes after a promotion, and changes back after a
// rollback. A Job that is already running finishes.
type CronJob struct {
	// name identifies the CronJob among the workers and CronJobs of the Release.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// suspend stops new Jobs from starting. Changes need no approval. Defaults to false.
	// +optional
	Suspend *bool `json:"suspend,omitempty"`
	// workloadRef names the CronJob whose spec the Release runs. The operator suspends that CronJob, so a
	// change of it only makes a candidate.
	// +required
	// +kubebuilder:validation:XValidation:rule="self.?kind.orValue('CronJob') == 'CronJob'",message="kind must be CronJob: name a Deployment in spec.workers"
	WorkloadRef *WorkloadRef `json:"workloadRef,omitempty"`

	// Spec is not in the API. A reader copies it from the CronJob in WorkloadRef.
	Spec batchv1.CronJobSpec `json:"-"`
}

// PartKind says how a workload changes: Worker (in place), CronJob (for its next Job) or BlueGreen (by a switch of traffic).
type PartKind string

// Values of PartKind.
const (
	PartWorker  PartKind = "Worker"
	PartCronJob PartKind = "CronJob"
	BlueGreen   PartKind = "BlueGreen"
)

// PartStatus is the state of the Deployment or CronJob that runs a part.
type PartStatus struct {
	// kind is Worker or CronJob.
	Kind PartKind `json:"kind"`
	// name is the name of the part in the spec.
	Name string `json:"name"`
	// upToDate is true when the object has the content of the active revision, and a worker has no
	// older Pods.
	UpToDate bool `json:"upToDate"`
	// replicas is the number of Pods that a worker should have.
	// +optional
	Replicas int32 `json:"replicas,omitempty"`
	// availableReplicas is the number of available Pods of a worker.
	// +optional
	AvailableReplicas int32 `json:"availableReplicas,omitempty"`
	// suspended is true if a CronJob starts no Jobs.
	// +optional
	Suspended bool `json:"suspended,omitempty"`
	// runRequest is the value of countersign.dev/run for which the operator last created a Job. Unset if there was none.
	// +optional
	RunRequest int64 `json:"runRequest,omitempty"`
	// message says what is wrong. Unset if nothing is.
	// +optional
	Message string `json:"message,omitempty"`
	// written identifies what the operator last wrote, and what admission made of it. Unset until the
	// object has the content of the active revision.
	// +optional
	Written string `json:"written,omitempty"`
	// unreadyTime is since when the part fails or has no ready Pod during the observation. Unset
	// otherwise, and while its Pods wait for quota, a node or a volume.
	// +optional
	UnreadyTime *metav1.Time `json:"unreadyTime,omitempty"`
	// failedBefore is true if the worker already failed with its earlier content. Its failure then
	// causes no rollback.
	// +optional
	FailedBefore bool `json:"failedBefore,omitempty"`
}

// Workload is what a revision runs in one place: in its color, in a worker or in a CronJob. A color has only Template,
// a worker also has Strategy and MinReadySeconds, and a CronJob has only CronJob.
// +kubebuilder:object:generate=true
type Workload struct {
	Kind PartKind `json:"kind"`
	// Name is empty for the kind BlueGreen, of which a revision has one at most.
	Name string `json:"name"`
	// Source is the name of the object in its workloadRef. It is empty for spec.template.
	Source          string                    `json:"source,omitempty"`
	Template        corev1.PodTemplateSpec    `json:"template,omitzero"`
	Strategy        appsv1.DeploymentStrategy `json:"strategy,omitzero"`
	MinReadySeconds int32                     `json:"minReadySeconds,omitempty"`
	CronJob         batchv1.CronJobSpec       `json:"cronJob,omitzero"`
}

// Pod returns the Pod template of the part.
func (c *Workload) Pod() *corev1.PodTemplateSpec {
	if c.Kind == PartCronJob {
		return &c.CronJob.JobTemplate.Spec.Template
	}
	return &c.Template
}

// Parts returns the workers and then the CronJobs. They share their memory with the spec. A part is
// empty until a reader has put the content of its workloadRef into the spec.
func (s *ReleaseSpec) Parts() (parts []Workload) {
	for _, w := range s.Workers {
		parts = append(parts, Workload{Kind: PartWorker, Name: w.Name, Source: w.WorkloadRef.name(), Template: w.Template, Strategy: w.Strategy, MinReadySeconds: w.MinReadySeconds})
	}
	for _, c := range s.CronJobs {
		parts = append(parts, Workload{Kind: PartCronJob, Name: c.Name, Source: c.WorkloadRef.name(), CronJob: c.Spec})
	}
	return parts
}

// SetPart puts the content of its workloadRef into the worker or CronJob with a name.
func (s *ReleaseSpec) SetPart(name string, content Workload) {
	for i := range s.Workers {
		if w := &s.Workers[i]; w.Name == name {
			w.Template, w.Strategy, w.MinReadySeconds = content.Template, content.Strategy, content.MinReadySeconds
		}
	}
	for i := range s.CronJobs {
		if c := &s.CronJobs[i]; c.Name == name {
			c.Spec = content.CronJob
		}
	}
}

// Workloads returns the blue/green workload, if the Release has Services, and then its parts.
func (s *ReleaseSpec) Workloads() []Workload {
	if s.Colorless() {
		return s.Parts()
	}
	return append([]Workload{{Kind: BlueGreen, Source: s.WorkloadRef.name(), Template: s.Template}}, s.Parts()...)
}

func (r *WorkloadRef) name() string {
	if r == nil {
		return ""
	}
	return r.Name
}

// PartTemplates returns the Pod templates of the workers and CronJobs, each with what messages call it.
func (s *ReleaseSpec) PartTemplates() iter.Seq2[string, *corev1.PodTemplateSpec] {
	return func(yield func(string, *corev1.PodTemplateSpec) bool) {
		for i := range s.Workers {
			if w := &s.Workers[i]; !yield(SpecOf(PartWorker, w.WorkloadRef)+".template", &w.Template) {
				return
			}
		}
		for i := range s.CronJobs {
			if c := &s.CronJobs[i]; !yield(SpecOf(PartCronJob, c.WorkloadRef)+".jobTemplate.spec.template", &c.Spec.JobTemplate.Spec.Template) {
				return
			}
		}
	}
}

// SpecOf is what messages call the spec that has the content of a part. Without a workloadRef, it is that of the Release.
func SpecOf(kind PartKind, ref *WorkloadRef) string {
	if ref == nil {
		return "spec"
	}
	return string(kind.ObjectKind()) + " " + ref.Name + ": spec"
}

// Colorless reports whether the Release has no Services. It then has no blue and no green Deployment, only parts.
func (s *ReleaseSpec) Colorless() bool { return len(s.Services) == 0 }

// MainWorker is the name of the worker that runs the template or workloadRef of a Release without Services.
const MainWorker = "main"

// MainAsWorker moves the template or workloadRef of a Release without Services to the worker MainWorker. It
// leaves other specs as they are, and changes no memory that the spec shares with a copy.
func (s *ReleaseSpec) MainAsWorker() {
	if !s.Colorless() || s.WorkloadRef == nil && len(s.Template.Spec.Containers) == 0 {
		return
	}
	main := Worker{Name: MainWorker, Replicas: s.Replicas, WorkloadRef: s.WorkloadRef, Template: s.Template}
	if s.WorkloadRef == nil {
		main.MinReadySeconds = s.MinReadySeconds
	}
	s.Workers = slices.Concat([]Worker{main}, s.Workers)
	s.WorkloadRef, s.Template = nil, corev1.PodTemplateSpec{}
}

// maxPartName is Kubernetes' limit for the name of a CronJob.
const maxPartName = 52

// PartName returns the name of the Deployment or CronJob that runs a part, for example shop-mail-active. Charts
// already use shop-mail.
func PartName(release, part string) string {
	return ShortName(release+"-"+part, release+"/"+part, "-active", maxPartName)
}

// RunName returns the name of the Job for a value of RunAnnotation.
func RunName(release, part string, request int64) string {
	return PartName(release, part) + "-" + strconv.FormatInt(request, 10)
}

// MaxName is Kubernetes' limit for the name of a Service, and for the value of a label.
const MaxName = 63

// ShortName returns a name with a suffix. If the result would be longer than limit, a hash of id replaces the end of the name.
func ShortName(name, id, suffix string, limit int) string {
	const digits = 8
	if len(name)+len(suffix) > limit {
		sum := sha256.Sum256([]byte(id))
		name = strings.TrimRight(name[:limit-len(suffix)-digits-1], "-.") + "-" + hex.EncodeToString(sum[:])[:digits]
	}
	return name + suffix
}
