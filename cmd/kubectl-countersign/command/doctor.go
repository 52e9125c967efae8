// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"fmt"
	"strconv"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/record"
	"github.com/spf13/cobra"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/pod-security-admission/api"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// systemNamespace is where the operator runs by default.
const systemNamespace = "countersign-system"

// open connects to the cluster. It warns if the operator is not running, because then nothing follows
// from a request, and the status is old. It does not warn if the user may not read its Deployment.
func (p *plugin) open(ctx context.Context) (*session.Session, error) {
	s, err := p.connect()
	if err != nil {
		return nil, err
	}
	if s.OperatorStopped(ctx, systemNamespace) {
		_, _ = fmt.Fprintf(p.ErrOut, "Warning: %s\nDetails: kubectl countersign doctor\n", view.Stopped)
	}
	return s, nil
}

func (p *plugin) doctorCommand() *cobra.Command {
	var system string
	cmd := &cobra.Command{
		Use: "doctor [RELEASE]", Short: "Check whether the approval gate is intact", ValidArgsFunction: p.names, Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := p.connect()
			if err != nil {
				return err
			}
			gate, err := readGate(cmd.Context(), s, system, args)
			if err != nil {
				return err
			}
			checkup := view.CheckupOf(gate)
			if err := p.print(checkup); err != nil || checkup.Intact() {
				return err
			}
			return ErrBroken
		},
	}
	cmd.Flags().StringVar(&system, "system-namespace", systemNamespace, "Namespace of the operator")
	return cmd
}

// readGate reads the parts of the approval gate that the user is allowed to read.
func readGate(ctx context.Context, s *session.Session, system string, args []string) (*view.Gate, error) {
	g := &view.Gate{Unread: map[string]string{}}
	var err error
	if g.Releases, err = selected(ctx, s, args); err != nil {
		return nil, err
	}
	index, processes, namespace := &v1alpha1.ReleaseIndex{}, &appsv1.DeploymentList{}, &corev1.Namespace{}
	g.Logins, g.People = s.Voters(ctx)
	var impersonation error
	if g.Logins.TrustImpersonation() {
		g.Impersonators, impersonation = s.Impersonators(ctx)
	}
	for _, part := range []struct {
		guard, resource string
		read            error
	}{
		{view.GuardProxies, "ClusterRoles and their bindings", impersonation},
		{view.GuardSelfTest, "the result of the self-test", s.Client.Get(ctx, client.ObjectKey{Namespace: v1alpha1.ProbeNamespace, Name: v1alpha1.IndexName}, index)},
		{view.GuardProcesses, "deployments of namespace " + system, s.Client.List(ctx, processes, client.InNamespace(system))},
		{view.GuardPodSecurity, "namespace " + s.Namespace, s.Client.Get(ctx, client.ObjectKey{Name: s.Namespace}, namespace)},
	} {
		switch {
		case part.read == nil || apierrors.IsNotFound(part.read):
		case apierrors.IsForbidden(part.read):
			g.Unread[part.guard] = "You are not allowed to read " + part.resource + ". Ask the platform team to run: kubectl countersign doctor"
		default:
			return nil, s.Explain(part.read, "get", part.resource)
		}
	}
	w := &view.World{}
	if err := s.Policies(ctx, w); err != nil {
		return nil, err
	}
	g.Policies = approval.Applicable(w.Policies, s.Namespace)
	if g.Others, err = s.Others(ctx, w); err != nil {
		return nil, err
	}
	if g.Records, err = readRecordStore(ctx, s); err != nil {
		return nil, err
	}
	if g.Person, err = s.WhoAmI(ctx); err != nil {
		return nil, err
	}
	g.SelfTest, g.Processes, g.Namespace, g.PodSecurity = index.Annotations, processes.Items, s.Namespace, namespace.Labels[api.EnforceLevelLabel]
	g.Unlabeled = namespace.Name != "" && namespace.Labels[v1alpha1.GovernedLabel] != "true"
	return g, nil
}

// readRecordStore adds up the sizes of the audit records, if the user is allowed to list them.
func readRecordStore(ctx context.Context, s *session.Session) (store view.RecordStore, err error) {
	for next := ""; ; {
		page := &metav1.PartialObjectMetadataList{}
		page.SetGroupVersionKind(v1alpha1.GroupVersion.WithKind("AuditRecordList"))
		switch err := s.Client.List(ctx, page, client.Limit(500), client.Continue(next)); {
		case apierrors.IsForbidden(err) || apierrors.IsNotFound(err):
			return view.RecordStore{}, nil
		case err != nil:
			return store, s.Explain(err, "list", "auditrecords")
		}
		for i := range page.Items {
			says := page.Items[i].Annotations
			size, _ := strconv.ParseInt(says[record.SizeAnnotation], 10, 64)
			store.Limit, _ = strconv.ParseInt(says[record.LimitAnnotation], 10, 64)
			store.Count, store.Size, store.HasBucket = store.Count+1, store.Size+size, says[record.BucketAnnotation] == "true"
		}
		if next = page.Continue; next == "" {
			return store, nil
		}
	}
}

// selected returns the named Release or, without a name, all Releases of the namespace.
func selected(ctx context.Context, s *session.Session, args []string) ([]v1alpha1.Release, error) {
	if len(args) == 1 {
		rel, err := s.Release(ctx, args[0])
		if err != nil {
			return nil, err
		}
		return []v1alpha1.Release{*rel}, nil
	}
	var list v1alpha1.ReleaseList
	if err := s.Client.List(ctx, &list, client.InNamespace(s.Namespace)); err != nil {
		return nil, s.Explain(err, "list", "releases")
	}
	return list.Items, nil
}
