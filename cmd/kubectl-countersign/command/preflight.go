// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/userfiles"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/server/parallel"
)

// A pipeline must not take a cluster without a gate for a healthy one, so doctor exits with 1 there.
var errNotInstalled = errors.New("Countersign is not installed on this cluster (docs/getting-started/installation.md)")

// preflight prints what doctor can say before the installation.
func (p *plugin) preflight(ctx context.Context, s *session.Session, server view.Server, o doctorOptions) error {
	planned := o.newInstallation(s)
	planned.Policies = approval.Applicable(o.policies, s.Namespace)
	err := parallel.Do(
		func() error { return readSurroundings(ctx, s, planned) },
		func() error { return readRestrictedParts(ctx, s, planned) },
		func() (err error) {
			planned.Others, err = s.OthersWithoutReleases(ctx, o.policies)
			return err
		},
	)
	if err != nil {
		return err
	}
	o.widenList(planned.Others)
	if err := p.printReport(view.PreflightOf(server, *planned)); err != nil {
		return err
	}
	return errNotInstalled
}

// readPolicyFiles returns the ApprovalPolicies in the files of --policy. One of them must cover the namespace.
func (p *plugin) readPolicyFiles(s *session.Session, files userfiles.Manifests) (policies []v1alpha2.ApprovalPolicy, err error) {
	if len(files.Filenames) == 0 {
		return nil, nil
	}
	objects, err := files.Read(p.In)
	if err != nil {
		return nil, err
	}
	for _, text := range objects {
		var object metav1.PartialObjectMetadata
		if yaml.Unmarshal(text, &object) != nil || object.Kind != "ApprovalPolicy" {
			continue
		}
		var policy v1alpha2.ApprovalPolicy
		if err := yaml.UnmarshalStrict(text, &policy); err != nil {
			return nil, fmt.Errorf("ApprovalPolicy %s is not valid: %w", object.Name, err)
		}
		policies = append(policies, policy)
	}
	if !slices.ContainsFunc(policies, func(policy v1alpha2.ApprovalPolicy) bool { return approval.Covers(&policy, s.Namespace) }) {
		return nil, fmt.Errorf("no ApprovalPolicy in %s has namespace %s in spec.namespaces. The flag -n chooses the namespace",
			strings.Join(files.Filenames, ", "), s.Namespace)
	}
	return policies, nil
}

// asIfApplied returns the policies that the cluster would have after kubectl apply.
func asIfApplied(stored, applied []v1alpha2.ApprovalPolicy) []v1alpha2.ApprovalPolicy {
	isReplaced := func(old v1alpha2.ApprovalPolicy) bool {
		return slices.ContainsFunc(applied, func(policy v1alpha2.ApprovalPolicy) bool { return policy.Name == old.Name })
	}
	return slices.Concat(slices.DeleteFunc(slices.Clone(stored), isReplaced), applied)
}
