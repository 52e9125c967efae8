// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manifests

import (
	"cmp"

	"github.com/countersign/countersign/api/v1alpha2"
)

// addSpecDefaults adds the defaults of the CRD. A test compares both.
func addSpecDefaults(spec *v1alpha2.ReleaseSpec) {
	spec.ObservationSeconds = cmp.Or(spec.ObservationSeconds, 600)
	spec.ProgressDeadlineSeconds = cmp.Or(spec.ProgressDeadlineSeconds, 600)
	spec.ScaleDownDelaySeconds = cmp.Or(spec.ScaleDownDelaySeconds, new(int32(3600)))
	spec.ReadinessGraceSeconds = cmp.Or(spec.ReadinessGraceSeconds, new(int32(15)))
	for _, job := range jobsOf(spec) {
		job.TTLSecondsAfterFinished = cmp.Or(job.TTLSecondsAfterFinished, 3600)
	}
	for i := range spec.PrePromotionJobs {
		if prePromotionJob := &spec.PrePromotionJobs[i]; prePromotionJob.JobRef != nil {
			// The API server adds the default only if the item has the field job
			prePromotionJob.Job.TTLSecondsAfterFinished = cmp.Or(prePromotionJob.Job.TTLSecondsAfterFinished, 3600)
		}
	}
	for _, job := range spec.Checks.Jobs() {
		job.TimeoutSeconds = cmp.Or(job.TimeoutSeconds, 300)
	}
	if spec.Checks == nil {
		return
	}
	for _, stage := range [][]v1alpha2.Check{spec.Checks.PrePromotion, spec.Checks.PostPromotion} {
		for i := range stage {
			c := &stage[i]
			c.PeriodSeconds = cmp.Or(c.PeriodSeconds, 5)
			c.TimeoutSeconds = cmp.Or(c.TimeoutSeconds, 1)
			c.SuccessThreshold = cmp.Or(c.SuccessThreshold, 1)
			c.FailureThreshold = cmp.Or(c.FailureThreshold, 3)
			if c.HTTP != nil {
				c.HTTP.Path = cmp.Or(c.HTTP.Path, "/")
			}
		}
	}
}
