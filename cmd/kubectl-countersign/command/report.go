// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/server/parallel"
)

func (p *plugin) statusCommand() *cobra.Command {
	var watch, partial bool
	var chosen selection
	printStatus := withWorld(func(ctx context.Context, s *session.Session, w *view.World) error {
		return p.printReport(p.readStatus(ctx, s, w))
	})
	cmd := &cobra.Command{
		Use:               "status [RELEASE...]",
		Short:             "Show the state of one Release and who can approve it, or list several",
		ValidArgsFunction: p.completeNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			oneRelease := chosen.namesOneRelease(args)
			switch {
			case oneRelease && watch:
				return p.runOnRelease(cmd.Context(), args[0], p.watchStatus)
			case oneRelease:
				return p.runOnRelease(cmd.Context(), args[0], printStatus)
			case watch:
				return errors.New("--watch requires the name of one Release\nUsage: kubectl countersign status RELEASE --watch")
			}
			return p.printOverview(cmd, &chosen, args, partial)
		},
	}
	chosen.addFlags(cmd)
	cmd.Flags().BoolVar(&partial, "partial", false, "Succeed even if a cluster is unreachable")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "Watch for changes")
	return cmd
}

func (p *plugin) readStatus(ctx context.Context, s *session.Session, w *view.World) view.Report {
	s.TryReadPerson(ctx, w)
	s.ReadPods(ctx, w)
	w.HasTerminal = p.terminal.Interactive
	return view.ReportOf(w)
}

// watchStatus prints the status after each change until the context ends. The API server ends
// each watch after some minutes, so watchStatus starts a new watch.
func (p *plugin) watchStatus(ctx context.Context, s *session.Session, name string) error {
	last := "" // the status that was printed last, as JSON
	for {
		err := p.watchStatusOnce(ctx, s, name, &last)
		if ctx.Err() != nil {
			return nil // the user pressed Ctrl+C
		}
		if err != nil {
			return err
		}
	}
}

// watchStatusOnce prints the status after each event until the API server ends the watch.
func (p *plugin) watchStatusOnce(ctx context.Context, s *session.Session, name string, last *string) error {
	events, err := s.Client.Watch(ctx, &v1alpha2.ReleaseList{}, client.InNamespace(s.Namespace),
		client.MatchingFieldsSelector{Selector: fields.OneTermEqualSelector("metadata.name", name)})
	if err != nil {
		return s.Explain(err, "watch", "releases")
	}
	defer events.Stop()
	for open := true; open; {
		if err := p.printStatusIfChanged(ctx, s, name, last); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case _, open = <-events.ResultChan():
		case <-time.After(5 * time.Second): // the restart of a Pod need not change the Release
		}
	}
	return nil
}

// printStatusIfChanged prints the status unless it equals the last one, as after a change of labels.
func (p *plugin) printStatusIfChanged(ctx context.Context, s *session.Session, name string, last *string) error {
	w, err := s.World(ctx, name)
	if err != nil {
		return err
	}
	status := p.readStatus(ctx, s, w)
	raw, err := json.Marshal(status)
	if err != nil || string(raw) == *last {
		return err
	}
	switch {
	case *last == "": // the first status needs no separator
	case p.terminal.IsScreen:
		_, _ = fmt.Fprint(p.Out, "\x1b[H\x1b[2J") // clear the screen
	default:
		p.printLine("---")
	}
	*last = string(raw)
	return p.printReport(status)
}

func (p *plugin) diffCommand() *cobra.Command {
	run := func(ctx context.Context, releases []chosenRelease) error {
		diffs, err := parallel.Map(session.ReleasesAtOnce, releases, func(chosen chosenRelease) (view.DiffInContext, error) {
			diff, err := readDiff(ctx, chosen)
			return view.DiffInContext{Context: chosen.context, Diff: diff}, chosen.explain(err)
		})
		switch {
		case err != nil:
			return err
		case releases[0].isOnlyArgument:
			return p.printReport(diffs[0].Diff)
		}
		return p.printReport(view.Diffs{Releases: diffs})
	}
	return p.newSelectionCommand("diff", "Show what the candidate changes, or else what the last switch has changed", run)
}

func readDiff(ctx context.Context, chosen chosenRelease) (view.Diff, error) {
	w, err := chosen.session.World(ctx, chosen.name)
	if err != nil {
		return view.Diff{}, err
	}
	if err := chosen.session.ReadDiff(ctx, w); err != nil {
		return view.Diff{}, err
	}
	return view.DiffOf(w), nil
}

func (p *plugin) historyCommand() *cobra.Command {
	history := func(_ context.Context, s *session.Session, rel *v1alpha2.Release) error {
		return p.printReport(view.HistoryOf(&view.World{Release: *rel, Now: s.Now()}))
	}
	return p.newReleaseCommand("history", "Show the latest promotions and rollbacks, and who caused them", withRelease(history))
}

func (p *plugin) policiesCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "policies",
		Short: "Show who must approve Releases in the namespace",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := p.connect()
			if err != nil {
				return err
			}
			var policies v1alpha2.ApprovalPolicyList
			err = s.Client.List(cmd.Context(), &policies)
			if apierrors.IsForbidden(err) {
				return fmt.Errorf("you are not allowed to list ApprovalPolicies\n"+
					"Ask an administrator for a ClusterRoleBinding to ClusterRole countersign-policy-viewer\nDetails: %w", err)
			}
			if err != nil {
				return s.Explain(err, "list", "approvalpolicies")
			}
			return p.printReport(view.PoliciesOf(policies.Items, s.Namespace, s.Now()))
		},
	}
}
