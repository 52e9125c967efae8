// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/summary"
)

func (p *plugin) leaveCommand() *cobra.Command {
	var timeout time.Duration
	leave := func(ctx context.Context, s *session.Session, name string) error {
		const question = "This deletes Release %s, and moves its traffic from %s to the version in your own Deployments (%s). Leave?"
		rel := &v1alpha2.Release{}
		err := s.Client.Get(ctx, s.Key(name), rel)
		if client.IgnoreNotFound(err) != nil { // Leave can also continue after the deletion
			return s.Explain(err, "get", "releases")
		}
		if err == nil {
			p.warnIfVersionDiffers(rel.Status.OperatorVersion)
			versions := summary.VersionsOf(&rel.Status)
			active := cmp.Or(versions.Active, "the running Pods")
			if err := p.confirmTraffic(question, name, active, cmp.Or(versions.Candidate, active)); err != nil {
				return err
			}
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if err := s.Leave(ctx, name, func(step string) { p.printLine("%s", step) }); err != nil {
			return err
		}
		p.printLine("The application runs without Countersign. "+
			"Remove Release %s from your manifests, or the next apply creates it again.", name)
		return nil
	}
	cmd := p.newReleaseCommand("leave", "Delete a Release, and return its traffic to your own Deployments", leave)
	cmd.Long = cmd.Short + ".\n\nYou need the ClusterRole countersign-release-owner, and permission to edit the application. Auditors " +
		"see your name.\nThe active Pods serve until yours are available. If the command is interrupted, run it again."
	cmd.Flags().DurationVar(&timeout, "timeout", 15*time.Minute, "Timeout, such as 10m")
	return p.withYesFlag(cmd)
}
