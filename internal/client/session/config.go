// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"maps"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/parallel"
)

// ConfigDiffers reports whether a ConfigMap or Secret has other data than its snapshot. It leaves out a rotating Secret, and each
// object that is missing or that the user may not read.
func (s *Session) ConfigDiffers(ctx context.Context, snapshots []v1alpha2.ConfigSnapshot) bool {
	differences, _ := parallel.Map(ObjectsAtOnce, snapshots, func(snapshot v1alpha2.ConfigSnapshot) (bool, error) {
		if snapshot.Rotates {
			return false, nil
		}
		original, hasOriginal := s.readData(ctx, snapshot.Kind, snapshot.Name)
		if !hasOriginal {
			return false, nil
		}
		copied, hasCopy := s.readData(ctx, snapshot.Kind, snapshot.Copy)
		return hasCopy && !equality.Semantic.DeepEqual(original, copied), nil
	})
	return slices.Contains(differences, true)
}

// readData asks for the permission first, because security teams alert on denied requests for Secrets.
func (s *Session) readData(ctx context.Context, kind v1alpha2.ConfigKind, name string) (data map[string][]byte, isRead bool) {
	key := s.Key(name)
	resource := strings.ToLower(string(kind)) + "s"
	get := authorizationv1.ResourceAttributes{Namespace: key.Namespace, Verb: "get", Resource: resource, Name: name}
	if allowed, _ := s.isAllowed(ctx, get); !allowed {
		return nil, false
	}
	if kind == v1alpha2.Secret {
		var secret corev1.Secret
		err := s.Client.Get(ctx, key, &secret)
		return secret.Data, err == nil
	}

	var configMap corev1.ConfigMap
	err := s.Client.Get(ctx, key, &configMap)
	data = map[string][]byte{}
	maps.Copy(data, configMap.BinaryData)
	for key, value := range configMap.Data {
		data[key] = []byte(value)
	}
	return data, err == nil
}
