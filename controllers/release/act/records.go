// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// createRecord stores a promoted revision in a ControllerRevision, for later rollbacks. The
// Release owns it. If an object with this name exists, it stays as it is: package observe
// verifies its data before a rollback.
func (a *Actor) createRecord(ctx context.Context, rel *v1alpha1.Release, k effect.CreateRecord) error {
	data, err := json.Marshal(k.RevisionRecord)
	if err != nil {
		return fmt.Errorf("encode the data of ControllerRevision %s/%s: %w", rel.Namespace, k.Name, err)
	}
	record := &appsv1.ControllerRevision{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: rel.Namespace, Name: k.Name, Labels: inherit(rel, nil, map[string]string{v1alpha1.ReleaseLabel: rel.Name}),
			Annotations:     map[string]string{v1alpha1.DigestAnnotation: k.Revision.Digest},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(rel, v1alpha1.GroupVersion.WithKind("Release"))},
		},
		Data: runtime.RawExtension{Raw: data}, Revision: k.Revision.RevisionNumber,
	}
	if err := a.Client.Create(ctx, record); err != nil && !apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("create ControllerRevision %s/%s: %w", rel.Namespace, k.Name, err)
	}
	return nil
}
