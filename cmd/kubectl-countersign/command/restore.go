// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/fields"
)

func (p *plugin) restoreCommand() *cobra.Command {
	var everywhere, yes bool
	cmd := &cobra.Command{
		Use:               "restore [RELEASE]",
		Short:             "Confirm that Releases come from your backup (for cluster administrators)",
		ValidArgsFunction: p.completeName,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && everywhere {
				return errors.New("--all-namespaces takes no name\nUsage: kubectl countersign restore -A")
			}
			if everywhere && hasNamespaceFlag(cmd) {
				return errNamespaceAndAll
			}
			s, err := p.connectAndCheckOperator(cmd.Context())
			if err != nil {
				return err
			}
			var selector fields.Selector
			if everywhere {
				s.Namespace = ""
			} else if len(args) > 0 {
				selector = fields.OneTermEqualSelector("metadata.name", releaseNameOf(args[0]))
			}
			return p.confirmRestores(cmd.Context(), s, selector, yes)
		},
	}
	cmd.Flags().BoolVarP(&everywhere, "all-namespaces", "A", false, "Confirm the Releases of all namespaces")
	cmd.Flags().BoolVar(&yes, "yes", false,
		"Skip the prompt. Use it only if no tenant could write to the cluster before Countersign was installed")
	return cmd
}

// confirmRestores lists the Releases that wait for a confirmation, and confirms exactly these revisions.
func (p *plugin) confirmRestores(ctx context.Context, s *session.Session, selector fields.Selector, yes bool) error {
	var waiting []*v1alpha2.Release
	table := tabwriter.NewWriter(p.Out, 0, 0, 3, ' ', 0)
	_, _ = fmt.Fprintln(table, "NAMESPACE\tRELEASE\tCOLOR\tIMAGE")
	for rel, err := range s.Releases(ctx, selector) {
		if err != nil {
			return err
		}
		if found := rel.Status.Restore; found != nil {
			waiting = append(waiting, rel)
			_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", rel.Namespace, rel.Name, found.Color, found.Image)
		}
	}
	if len(waiting) == 0 {
		p.printLine("No Release waits for the confirmation of a restore.")
		return nil
	}
	err := table.Flush()
	if !yes {
		const question = "These revisions become active without approval. Do they come from your backup?"
		err = errors.Join(err, p.askToConfirm(question, "--yes", "Check that these revisions come from your backup, then add --yes"))
	}
	if err != nil {
		return err
	}
	var failed []error
	for _, rel := range waiting {
		if err := s.Annotate(ctx, rel, map[string]any{v1alpha2.RestoreAnnotation: rel.Status.Restore.Digest}); err != nil {
			failed = append(failed, fmt.Errorf("confirm Release %s in namespace %s: %w", rel.Name, rel.Namespace, err))
		}
	}
	p.printLine("Confirmed %d of %d restores.", len(waiting)-len(failed), len(waiting))
	return errors.Join(failed...)
}
