// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package digest

import (
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
)

// SourceContent returns what a part takes from the Deployment or CronJob in its workloadRef. It shares its memory with the object.
func SourceContent(object any) v1alpha1.Workload {
	switch o := object.(type) {
	case *appsv1.Deployment:
		return v1alpha1.Workload{Kind: v1alpha1.PartWorker, Template: o.Spec.Template, Strategy: o.Spec.Strategy, MinReadySeconds: o.Spec.MinReadySeconds}
	case *batchv1.CronJob:
		content := v1alpha1.Workload{Kind: v1alpha1.PartCronJob, CronJob: o.Spec}
		content.CronJob.Suspend = nil
		return content
	}
	return v1alpha1.Workload{}
}

// SourceHash identifies that content in the records of its authors. The webhook cannot know whether a Deployment will
// be a worker, so the hash begins with that of the Pod template alone.
//
//guard:i6
func SourceHash(content v1alpha1.Workload) (string, error) {
	template, err := TemplateHash(*content.Pod())
	if err != nil {
		return "", err
	}
	whole, err := PartHash(content)
	return fmt.Sprintf("%s+%s", template, whole), err
}

// TemplateOfSource returns the TemplateHash in a SourceHash.
func TemplateOfSource(hash string) string {
	template, _, _ := strings.Cut(hash, "+")
	return template
}
