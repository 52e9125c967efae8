// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

import (
	"cmp"
	"encoding/json"

	"github.com/countersign/countersign/api/v1alpha2"
)

// archivedKind is the format of versions 0.1.0 to 0.3.0. The operator no longer deploys it, but audit archives contain it.
const archivedKind = "countersign.dev/revision/v1"

// IsArchived reports whether a version before 0.4.0 wrote the revision.
func (r *Revision) IsArchived() bool { return r.Kind == archivedKind }

// convertArchived fills in the fields that the old format named differently or left implicit. Content and Digest stay the same.
func (s *Stored) convertArchived() error {
	old := &archivedFormat{}
	if err := json.Unmarshal([]byte(s.Content), old); err != nil {
		return err
	}
	for r := &s.Revision; r != nil && old != nil; r = r.Adopted {
		old.convertSpec(&r.Spec)
		defaultBackend := r.convertArchivedWorkloads()
		for i := range min(len(r.Services), len(old.Services)) {
			r.Services[i].Workload = cmp.Or(old.Services[i].Workload, defaultBackend)
		}
		old = old.Adopted
	}
	return nil
}

// convertArchivedWorkloads returns the name that it gives to the blue/green workload, which had none. The name stays empty
// if a worker is named after the Release, as the old format allowed.
func (r *Revision) convertArchivedWorkloads() (name string) {
	isNameFree := r.Workload(r.Name) == nil
	for i := range r.Workloads {
		workload := &r.Workloads[i]
		workload.Strategy = v1alpha2.InPlace
		if workload.Kind == "BlueGreen" {
			workload.Strategy = v1alpha2.BlueGreen
		}
		if workload.Kind != v1alpha2.CronJobKind {
			workload.Kind = v1alpha2.Deployment
		}
		if workload.Name == "" && isNameFree {
			name = r.Name
			workload.Name = name
		}
	}
	return name
}

// archivedFormat has the fields of the old format that Revision no longer decodes.
type archivedFormat struct {
	Spec struct {
		Steps  []archivedJob `json:"steps"`
		Checks *struct {
			PrePromotion  []archivedCheck `json:"beforeSwitch"`
			PostPromotion []archivedCheck `json:"afterSwitch"`
		} `json:"checks"`
	} `json:"spec"`
	Services []struct {
		Workload string `json:"worker"`
	} `json:"services"`
	Adopted *archivedFormat `json:"adopted"`
}

type archivedJob struct {
	v1alpha2.PrePromotionJob
	archivedTarget
}

type archivedCheck struct {
	v1alpha2.Check
	archivedTarget
}

// archivedTarget has the fields that are now named jobRef and workload.
type archivedTarget struct {
	WorkloadRef *v1alpha2.HookRef `json:"workloadRef"`
	Worker      string            `json:"worker"`
}

func (old *archivedFormat) convertSpec(into *Settings) {
	for _, job := range old.Spec.Steps {
		job.JobRef = job.WorkloadRef
		job.Workload = job.Worker
		into.PrePromotionJobs = append(into.PrePromotionJobs, job.PrePromotionJob)
	}
	if checks := old.Spec.Checks; checks != nil {
		into.Checks = &v1alpha2.Checks{PrePromotion: convertChecks(checks.PrePromotion), PostPromotion: convertChecks(checks.PostPromotion)}
	}
}

func convertChecks(archived []archivedCheck) (checks []v1alpha2.Check) {
	for _, check := range archived {
		check.JobRef = check.WorkloadRef
		check.Workload = check.Worker
		checks = append(checks, check.Check)
	}
	return checks
}
