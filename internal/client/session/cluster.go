// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/view"
)

// discover needs no role. A read of a Release would not do, because RBAC denies it also if that kind does not exist.
func discover(ctx context.Context, config *rest.Config) (view.Server, error) {
	server, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return view.Server{}, err
	}
	groups, err := server.ServerGroupsWithContext(ctx)
	if err != nil {
		return view.Server{}, err
	}
	version, err := server.ServerVersionWithContext(ctx)
	if err != nil {
		return view.Server{}, err
	}
	isOurs := func(group metav1.APIGroup) bool { return group.Name == v1alpha2.GroupVersion.Group }
	return view.Server{Version: version.GitVersion, HasCountersign: slices.ContainsFunc(groups.Groups, isOurs)}, nil
}
