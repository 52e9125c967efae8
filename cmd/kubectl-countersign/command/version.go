// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func (p *plugin) versionCommand() *cobra.Command {
	var offline bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the versions of the plugin and of the operator",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			if offline && hasNamespaceFlag(cmd) {
				return errors.New("--client and --namespace are mutually exclusive\nUse only one of them")
			}
			versions := view.Versions{Plugin: v1alpha2.Version}
			if !offline {
				versions.Operator, err = p.operatorVersion(cmd.Context())
			}
			err = errors.Join(p.printReport(versions), err)
			p.warnIfVersionDiffers(versions.Operator)
			return err
		},
	}
	cmd.Flags().BoolVar(&offline, "client", false, "Print only the plugin's version")
	return cmd
}

// operatorVersion reads the version beside the result of the self-test. Only administrators and auditors may
// read that object, so other users get the version from a Release of their namespace.
func (p *plugin) operatorVersion(ctx context.Context) (string, error) {
	s, err := p.connect()
	if err != nil {
		return "", err
	}
	index := &v1alpha2.ReleaseIndex{}
	err = s.Client.Get(ctx, client.ObjectKey{Namespace: v1alpha2.ProbeNamespace, Name: v1alpha2.IndexName}, index)
	if !apierrors.IsForbidden(err) {
		return index.Annotations[v1alpha2.VersionAnnotation], s.Explain(err, "get", "releaseindexes")
	}
	releases, err := readReleases(ctx, s, nil)
	if len(releases) == 0 {
		return "", err
	}
	return releases[0].Status.OperatorVersion, nil
}

// warnIfVersionDiffers warns if the plugin does not fit the operator, once for each command. It does not fail, because a
// rollback must always work.
func (p *plugin) warnIfVersionDiffers(operator string) {
	if problem := view.VersionProblem(operator); problem != "" {
		p.versionWarning.Do(func() { _, _ = fmt.Fprintln(p.ErrOut, "Warning:", problem) })
	}
}
