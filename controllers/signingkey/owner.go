// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package signingkey

import (
	"context"
	"fmt"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// ownerReferences returns the ServiceAccount of the operator. It owns the keys, so Kubernetes deletes them when
// Countersign is uninstalled. Until the next installation, anyone can restore votes that were withdrawn, and
// these would count if the keys stayed. Outside a cluster, the operator has no such account.
// See https://kubernetes.io/docs/concepts/architecture/garbage-collection/
func ownerReferences(ctx context.Context, c client.Client) ([]metav1.OwnerReference, error) {
	review := &authenticationv1.SelfSubjectReview{}
	if err := c.Create(ctx, review); err != nil {
		return nil, fmt.Errorf("ask the API server who the operator is: %w", err)
	}
	user := review.Status.UserInfo
	account, isServiceAccount := strings.CutPrefix(user.Username, "system:serviceaccount:")
	if !isServiceAccount || user.UID == "" {
		return nil, nil
	}
	_, name, _ := strings.Cut(account, ":") // account is NAMESPACE:NAME
	return []metav1.OwnerReference{{APIVersion: "v1", Kind: "ServiceAccount", Name: name, UID: types.UID(user.UID)}}, nil
}
