// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/pod-security-admission/api"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/userfiles"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/server/parallel"
)

// systemNamespace is where the operator runs by default.
const systemNamespace = "countersign-system"

// connectAndCheckOperator connects to the cluster. It warns if the operator is not running, because then nothing follows
// from a request, and the status is old. It does not warn if the user may not read the operator's Deployment.
func (p *plugin) connectAndCheckOperator(ctx context.Context) (*session.Session, error) {
	s, err := p.connect()
	if err != nil {
		return nil, err
	}
	if s.OperatorStopped(ctx, systemNamespace) {
		_, _ = fmt.Fprintf(p.ErrOut, "Warning: %s\nDetails: kubectl countersign doctor\n", view.Stopped)
	}
	return s, nil
}

type doctorOptions struct {
	operatorNamespace string
	strict            bool
	// policies are those of --policy.
	policies []v1alpha2.ApprovalPolicy
}

func (o doctorOptions) newInstallation(s *session.Session) *view.Installation {
	return &view.Installation{Namespace: s.Namespace, OperatorNamespace: o.operatorNamespace, Now: s.Now(), Unread: map[string]string{}}
}

// widenList names all workloads for a user who tries a policy.
func (o doctorOptions) widenList(others *view.Others) {
	if others != nil {
		others.ListsAll = len(o.policies) > 0
	}
}

func (p *plugin) doctorCommand() *cobra.Command {
	var o doctorOptions
	var policyFiles userfiles.Manifests
	cmd := &cobra.Command{
		Use:               "doctor [RELEASE]",
		Short:             "Check the approval gate, and list who could bypass approval",
		ValidArgsFunction: p.completeName,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := p.connect()
			if err != nil {
				return err
			}
			if o.policies, err = p.readPolicyFiles(s, policyFiles); err != nil {
				return err
			}
			return p.doctor(cmd.Context(), s, o, args)
		},
	}
	cmd.Flags().StringVar(&o.operatorNamespace, "system-namespace", systemNamespace, "Namespace of the operator")
	cmd.Flags().BoolVar(&o.strict, "strict", false, "Exit with 1 on a warning, and not only on a failure")
	cmd.Flags().StringSliceVar(&policyFiles.Filenames, "policy", nil, "File with ApprovalPolicies that the report takes as applied")
	return cmd
}

func (p *plugin) doctor(ctx context.Context, s *session.Session, o doctorOptions, args []string) error {
	installation, err := readInstallation(ctx, s, o, args)
	if err != nil {
		if server, unknown := s.Discover(ctx); unknown == nil && !server.HasCountersign {
			return p.preflight(ctx, s, server, o)
		}
		return err
	}
	o.widenList(installation.Others)
	checkup := view.CheckupOf(installation)
	if err := p.printReport(checkup); err != nil {
		return err
	}
	switch {
	case checkup.Count(view.StateFail) > 0:
		return ErrBroken
	case o.strict && checkup.Count(view.StateWarn) > 0:
		return errors.New("--strict allows no warnings: fix the checks that are marked warn")
	}
	return nil
}

// readInstallation reads the parts of the approval gate that the user is allowed to read.
func readInstallation(ctx context.Context, s *session.Session, o doctorOptions, args []string) (*view.Installation, error) {
	installed := o.newInstallation(s)
	// Each read sets its own fields.
	return installed, parallel.Do(
		func() error { return readReleasesAndEndpoints(ctx, s, args, installed) },
		func() error { return readRestrictedParts(ctx, s, installed) },
		func() error { return readPoliciesAndOthers(ctx, s, o, installed) },
		func() error { return readSurroundings(ctx, s, installed) },
		func() (err error) {
			installed.Manifests, err = s.Manifests(ctx)
			return err
		},
		func() (err error) {
			installed.Records, err = readRecordStore(ctx, s)
			return err
		},
		func() error {
			installed.Logins, installed.People = s.Voters(ctx)
			return nil
		},
	)
}

// readSurroundings reads what a cluster also has without Countersign.
func readSurroundings(ctx context.Context, s *session.Session, installed *view.Installation) error {
	return parallel.Do(
		func() (err error) {
			installed.RBAC, installed.HiddenRBAC, err = s.RBAC(ctx, s.Namespace, installed.OperatorNamespace, metav1.NamespaceSystem)
			return err
		},
		func() (err error) {
			installed.Routes, installed.HiddenRoutes, err = s.Routes(ctx)
			return err
		},
		func() (err error) {
			installed.Person, err = s.WhoAmI(ctx)
			return err
		},
	)
}

func readReleasesAndEndpoints(ctx context.Context, s *session.Session, args []string, installed *view.Installation) (err error) {
	if installed.Releases, err = readReleases(ctx, s, args); err != nil {
		return err
	}
	var deleted []v1alpha2.Release
	if len(args) == 0 {
		if deleted, err = s.DeletedReleases(ctx); err != nil {
			return err
		}
	}
	installed.Endpoints, err = s.Endpoints(ctx, slices.Concat(installed.Releases, deleted))
	return err
}

func readPoliciesAndOthers(ctx context.Context, s *session.Session, o doctorOptions, installed *view.Installation) (err error) {
	w := &view.World{}
	if err := s.ReadPolicies(ctx, w); err != nil {
		return err
	}
	w.Policies = asIfApplied(w.Policies, o.policies)
	installed.Policies = approval.Applicable(w.Policies, s.Namespace)
	installed.PoliciesHidden = w.PoliciesHidden
	installed.Others, err = s.Others(ctx, w)
	return err
}

// readRestrictedParts adds the objects that many users may not read. If a read is forbidden, g.Unread says so.
func readRestrictedParts(ctx context.Context, s *session.Session, installed *view.Installation) error {
	operatorNamespace := installed.OperatorNamespace
	index := &v1alpha2.ReleaseIndex{}
	indexErr := s.Client.Get(ctx, client.ObjectKey{Namespace: v1alpha2.ProbeNamespace, Name: v1alpha2.IndexName}, index)
	deployments := &appsv1.DeploymentList{}
	deploymentsErr := s.Client.List(ctx, deployments, client.InNamespace(operatorNamespace))
	namespace := &corev1.Namespace{}
	namespaceErr := s.Client.Get(ctx, client.ObjectKey{Name: s.Namespace}, namespace)

	for _, read := range []struct {
		guard, resource string
		err             error
	}{
		{view.GuardSelfTest, "the result of the self-test", indexErr},
		{view.GuardProcesses, "deployments of namespace " + operatorNamespace, deploymentsErr},
		{view.GuardPodSecurity, "namespace " + s.Namespace, namespaceErr},
	} {
		switch {
		case read.err == nil || apierrors.IsNotFound(read.err):
		case apierrors.IsForbidden(read.err):
			installed.Unread[read.guard] = "You are not allowed to read " + read.resource
		default:
			return s.Explain(read.err, "get", read.resource)
		}
	}

	installed.SelfTest = index.Annotations
	installed.Processes = deployments.Items
	installed.PodSecurity = namespace.Labels[api.EnforceLevelLabel]
	installed.Unlabeled = namespace.Name != "" && namespace.Labels[v1alpha2.GovernedLabel] != "true"
	return nil
}

// readRecordStore adds up the sizes of the audit records, if the user is allowed to list them.
func readRecordStore(ctx context.Context, s *session.Session) (store view.RecordStore, err error) {
	kind := &metav1.PartialObjectMetadataList{}
	kind.SetGroupVersionKind(v1alpha2.GroupVersion.WithKind("AuditRecordList"))
	for stored, err := range paging.List[*metav1.PartialObjectMetadata](ctx, s.Client, kind, paging.Limits{PageSize: 500}) {
		switch {
		case apierrors.IsForbidden(err) || apierrors.IsNotFound(err):
			return view.RecordStore{}, nil
		case err != nil:
			return store, s.Explain(err, "list", "auditrecords")
		}
		size, _ := strconv.ParseInt(stored.Annotations[record.SizeAnnotation], 10, 64)
		store.Count++
		if !record.Type(stored.Labels[v1alpha2.RecordTypeLabel]).IsOfUnapprovedChanges() {
			store.Size += size
		}
		// The last record of the list decides about the limit and the bucket.
		store.Limit, _ = strconv.ParseInt(stored.Annotations[record.LimitAnnotation], 10, 64)
		store.HasBucket = stored.Annotations[record.BucketAnnotation] == "true"
		store.DropsUnsaved = stored.Annotations[record.DropAnnotation] == "true"
	}
	return store, nil
}

// readReleases returns the named Release or, without a name, all Releases of the namespace.
func readReleases(ctx context.Context, s *session.Session, args []string) ([]v1alpha2.Release, error) {
	if len(args) == 1 {
		rel, err := s.Release(ctx, releaseNameOf(args[0]))
		if err != nil {
			return nil, err
		}
		return []v1alpha2.Release{*rel}, nil
	}
	var list v1alpha2.ReleaseList
	if err := s.Client.List(ctx, &list, client.InNamespace(s.Namespace)); err != nil {
		return nil, s.Explain(err, "list", "releases")
	}
	return list.Items, nil
}
