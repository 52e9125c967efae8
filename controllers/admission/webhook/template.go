// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"gomodules.xyz/jsonpatch/v2"
	appsv1 "k8s.io/api/apps/v1"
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

// checkTemplate refuses a template that no Deployment can have. Only the API server knows all the rules, so
// the webhook sends it a dry run. Without a clear answer, it allows the template, and the status shows any
// problem later.
func (w *Webhook) checkTemplate(ctx context.Context, r *request) error {
	template := r.new.Spec.Template
	if w.DryRun == nil || r.new.Spec.WorkloadRef != nil || r.user == w.OperatorUser || template.Size() > templateBytes ||
		r.old != nil && reflect.DeepEqual(r.old.Spec.Template, template) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, templateWait)
	defer cancel()
	// The Deployment is always invalid, so the API server asks no quota and no validating webhook about it.
	marker := map[string]string{v1alpha1.ReleaseLabel: "template"}
	template.Labels = labels.Merge(template.Labels, marker)
	answer, _ := errors.AsType[*apierrors.StatusError](w.DryRun.Create(ctx, &appsv1.Deployment{
		ObjectMeta: metav1.ObjectMeta{Namespace: v1alpha1.ProbeNamespace, Name: "template"},
		Spec:       appsv1.DeploymentSpec{Replicas: new(int32(-1)), Selector: &metav1.LabelSelector{MatchLabels: marker}, Template: template},
	}, client.DryRunAll))
	if answer == nil || answer.ErrStatus.Details == nil {
		return nil
	}
	var problems []string
	for _, cause := range answer.ErrStatus.Details.Causes {
		if strings.HasPrefix(cause.Field, "spec.template.") {
			problems = append(problems, cause.Field+": "+cause.Message)
		}
	}
	if len(problems) == 0 {
		return nil
	}
	return refuse("Spec", "The spec of Release %s is not valid:%s", r.new.Name, items(problems[:min(len(problems), 8)]))
}
