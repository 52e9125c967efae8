// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"crypto/sha256"
	"encoding/hex"
	"reflect"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Worker is a further Deployment, such as a frontend or the consumer of a queue. It has no colors. It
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
	// Internal: a later version can change this field.
	// +optional
	Written string `json:"written,omitempty"`
	// unreadyTime is since when the part fails or has no ready Pod during the observation. Unset
	// otherwise, and while its Pods wait for quota, a node or a volume.
	// Internal: a later version can change this field.
	// +optional
	UnreadyTime *metav1.Time `json:"unreadyTime,omitempty"`
	// failedBefore is true if the worker already failed with its earlier content. Its failure then
	// causes no rollback.
	// Internal: a later version can change this field.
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

// Pod returns the Pod template of the workload.
func (c *Workload) Pod() *corev1.PodTemplateSpec {
	if c.Kind == PartCronJob {
		return &c.CronJob.JobTemplate.Spec.Template
	}
	return &c.Template
}

// HasColors reports whether the Release has a blue and a green Deployment. For that, it needs Services and a main workload.
func (s *ReleaseSpec) HasColors() bool { return len(s.Services) > 0 && s.HasMainWorkload() }

// HasMainWorkload reports whether the spec has a template or a workloadRef. A spec without any workload counts as having an empty template.
func (s *ReleaseSpec) HasMainWorkload() bool {
	hasParts := len(s.Workers)+len(s.CronJobs) > 0
	if s.WorkloadRef != nil || s.TemplateError != "" || !hasParts {
		return true
	}
	return !reflect.ValueOf(&s.Template).Elem().IsZero()
}

// MainWorker is the name of the worker that runs the template or workloadRef of a Release without Services.
const MainWorker = "main"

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
