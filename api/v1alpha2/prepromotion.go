// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"iter"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// PrePromotionJob is a Job that runs once for each revision, after the approval and before the switch. An example is
// a database migration. It must be idempotent, because Kubernetes can start a Pod twice.
// +kubebuilder:validation:XValidation:rule="[has(self.command) || has(self.args), has(self.job) && has(self.job.template), has(self.jobRef)].exists_one(is, is)",message="a pre-promotion Job needs either command or args, which run in a workload's Pod template, or jobRef, which names your chart's Job, or job.template"
// +kubebuilder:validation:XValidation:rule="has(self.command) || has(self.args) || !has(self.workload) && !has(self.container) && !has(self.skipInitContainers)",message="workload, container and skipInitContainers need command or args: remove them, or remove job.template and jobRef"
type PrePromotionJob struct {
	// name is the pre-promotion Job's unique name.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=40
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// jobRef names a Job of your manifests, which can be a Helm or Argo CD hook. That Job then starts no Pod, and the
	// operator runs its template after the approval of each revision. If unset, set command, args or job.template.
	// +optional
	JobRef *HookRef `json:"jobRef,omitempty"`

	// command replaces the command and arguments of a container in a workload's Pod template. So the Job has the image,
	// configuration and init containers of each revision. If unset, the container keeps its command.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	Command []string `json:"command,omitempty"`
	// args replaces the arguments of that container. If both command and args are unset, set job.template.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	Args []string `json:"args,omitempty"`
	// workload names the Deployment in spec.workloads whose Pod template runs the command. Defaults to the first
	// blue/green workload, or else to the first Deployment.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Workload string `json:"workload,omitempty"`
	// container names the container that runs the command. The other containers run as its sidecars. Defaults to the only
	// container, or to the one in the annotation kubectl.kubernetes.io/default-container of the template.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Container string `json:"container,omitempty"`
	// skipInitContainers names the init containers and sidecars that the command runs without, such as one that waits for
	// this migration. Defaults to none.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=63
	SkipInitContainers []string `json:"skipInitContainers,omitempty"`

	// job sets the Job's limits, and its Pod template if neither command nor args is set. If unset, the default limits apply.
	// +optional
	Job JobSpec `json:"job,omitzero"`
}

// HookRef names a Job of the application's manifests.
type HookRef struct {
	// name is the name of the Job. If its suffix changes with each upgrade, use a wildcard, as in shop-migrate-*.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9][-.a-z0-9]*\*?$`
	Name string `json:"name"`
	// optional allows a promotion although the Job has never been created, for example a pre-upgrade hook at the
	// first installation. Defaults to false, so a missing Job blocks the promotion.
	// +optional
	Optional bool `json:"optional,omitempty"`
}

// Matches reports whether a Job has the name. It is false for a nil HookRef.
func (r *HookRef) Matches(job string) bool {
	if r == nil {
		return false
	}
	prefix, hasStar := strings.CutSuffix(r.Name, "*")
	return job == r.Name || (hasStar && strings.HasPrefix(job, prefix))
}

// Source identifies the hook among the sources of a revision.
func (r *HookRef) Source() ConfigRef { return ConfigRef{Kind: JobKind, Name: r.Name} }

// HookJobs returns the pre-promotion Jobs that reference a hook.
func (s *ReleaseSpec) HookJobs() []PrePromotionJob {
	return slices.DeleteFunc(slices.Clone(s.PrePromotionJobs), func(job PrePromotionJob) bool { return job.JobRef == nil })
}

// HookChecks returns the checks that name a hook.
func (s *ReleaseSpec) HookChecks() []Check {
	if s.Checks == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Checks.PostPromotion), func(check Check) bool { return check.JobRef == nil })
}

// MaxHooks is how many pre-promotion Jobs and checks of a Release can name a hook.
const MaxHooks = 8

// HookUse is a pre-promotion Job or a check that names a hook.
// +kubebuilder:object:generate=false
type HookUse struct {
	Name    string
	JobRef  *HookRef
	IsCheck bool
}

// String returns, for example, "pre-promotion Job migrate".
func (u HookUse) String() string {
	if u.IsCheck {
		return "check " + u.Name
	}
	return "pre-promotion Job " + u.Name
}

// HookUses returns the pre-promotion Jobs that name a hook, and then the checks that do.
func (s *ReleaseSpec) HookUses() (uses []HookUse) {
	for _, job := range s.HookJobs() {
		uses = append(uses, HookUse{Name: job.Name, JobRef: job.JobRef})
	}
	for _, check := range s.HookChecks() {
		uses = append(uses, HookUse{Name: check.Name, JobRef: check.JobRef, IsCheck: true})
	}
	return uses
}

// UseOfHook returns the first pre-promotion Job or check that names a Job, or nil.
func (s *ReleaseSpec) UseOfHook(job string) *HookUse {
	for _, use := range s.HookUses() {
		if use.JobRef.Matches(job) {
			return &use
		}
	}
	return nil
}

// KnownHooks describes the hooks that a rollback, or a change of Secrets, can create. The webhook may not read the stored revisions and
// hooks from which the operator takes them.
type KnownHooks struct {
	// jobRefs has the names in the jobRefs of the revisions that can get the traffic without new approvals.
	JobRefs []string `json:"jobRefs,omitempty"`
	// immediate has spec.immediateHooks of those revisions.
	Immediate []string `json:"immediate,omitempty"`
	// images has the images of those revisions, as written. Unset without runs.
	Images []string `json:"images,omitempty"`
	// runs has the last run of each pre-upgrade hook that the spec does not name.
	Runs []HookRun `json:"runs,omitempty"`
}

// HookRun identifies what a hook Job has run.
type HookRun struct {
	// job is the name of the Job.
	Job string `json:"job"`
	// hash identifies its Pod spec without the images.
	Hash string `json:"hash"`
	// images has the image of each container.
	Images []string `json:"images,omitempty"`
}

// JobSpec configures a pre-promotion Job, which succeeds if the containers of its template succeed.
// Injected sidecars do not count.
type JobSpec struct {
	// template is the PodTemplateSpec of the Job, up to 32 KiB. restartPolicy can be Never (the default) or
	// OnFailure. Its containers get the same environment variables as those of a check. Approvals also cover
	// the ConfigMaps and Secrets that the template refers to. Unknown fields are rejected. If unset, set
	// command or args.
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	Template runtime.RawExtension `json:"template,omitzero"`
	// timeoutSeconds is the Job's deadline in seconds, including all retries. After that, Kubernetes
	// terminates the Job and it fails. If unset, there is no deadline.
	// +optional
	// +kubebuilder:validation:Minimum=5
	TimeoutSeconds int32 `json:"timeoutSeconds,omitempty"`
	// backoffLimit is the number of retries after a Pod of the Job failed or was evicted. Defaults to 0.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=10
	BackoffLimit int32 `json:"backoffLimit,omitempty"`
	// ttlSecondsAfterFinished is the number of seconds to keep the finished Job and the
	// logs of its Pods. Defaults to 3600.
	// +optional
	// +kubebuilder:default=3600
	// +kubebuilder:validation:Minimum=60
	// +kubebuilder:validation:Maximum=604800
	TTLSecondsAfterFinished int32 `json:"ttlSecondsAfterFinished,omitempty"`
}

// IsCommand reports whether the pre-promotion Job runs in the Pod template of a workload.
func (s *PrePromotionJob) IsCommand() bool { return len(s.Command)+len(s.Args) > 0 }

// Fields returns the same memory as a JobCheck, for code that treats check Jobs and pre-promotion Jobs alike.
// The two types differ only in their defaults and limits.
func (j *JobSpec) Fields() *JobCheck { return (*JobCheck)(j) }

// PodTemplate decodes the template of the Job.
func (j *JobSpec) PodTemplate() (corev1.PodTemplateSpec, error) { return j.Fields().PodTemplate() }

// JobState is the result of a pre-promotion Job.
type JobState string

// Values of JobState.
const (
	// JobPending: the Job has not started. It is suspended, or does not exist yet.
	JobPending JobState = "Pending"
	// JobRunning: the operator has recorded the start, and the Job has not finished.
	JobRunning JobState = "Running"
	// JobSucceeded: the containers of the Job succeeded.
	JobSucceeded JobState = "Succeeded"
	// JobFailed: the Job failed or timed out.
	JobFailed JobState = "Failed"
	// JobUnknown: the Job or its Pod disappeared before the operator saw its result.
	JobUnknown JobState = "Unknown"
)

// PrePromotionJobStatus is the status of a pre-promotion Job that the operator has begun.
type PrePromotionJobStatus struct {
	// name is the name in spec.prePromotionJobs.
	Name string `json:"name"`
	// digest identifies the revision that the Job belongs to.
	Digest string `json:"digest"`
	// state is Pending, Running, Succeeded, Failed or Unknown.
	State JobState `json:"state"`
	// job is the Kubernetes Job.
	Job JobStatus `json:"job"`
	// irreversible is the approved value of spec.irreversible.
	Irreversible bool `json:"irreversible,omitempty" status:"internal"`
	// message says why the Job failed and how to read its logs, or what it waits for.
	// +optional
	Message string `json:"message,omitempty"`
	// startTime is when the operator recorded the start, or when the Job became Pending.
	StartTime metav1.Time `json:"startTime"`
	// completionTime is when the operator saw the result. Unset while the Job runs.
	// +optional
	CompletionTime *metav1.Time `json:"completionTime,omitempty"`
}

// JobsWithTemplate returns the pre-promotion Jobs that have their own template, each with the path of its field in a
// Release.
func (s *ReleaseSpec) JobsWithTemplate() iter.Seq2[string, *JobCheck] {
	return func(yield func(string, *JobCheck) bool) {
		for i := range s.PrePromotionJobs {
			job := &s.PrePromotionJobs[i]
			if !job.IsCommand() && job.JobRef == nil && !yield("spec.prePromotionJobs[name="+job.Name+"].job", job.Job.Fields()) {
				return
			}
		}
	}
}
