// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/session"
	"github.com/countersign/countersign/cmd/client/view"
	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func (p *plugin) statusCommand() *cobra.Command {
	var follow, partial bool
	var chosen selection
	cmd := &cobra.Command{
		Use: "status [RELEASE...]", Short: "Show the state of one Release, or list several", ValidArgsFunction: p.moreNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch one := chosen.isOne(args); {
			case !one && follow:
				return errors.New("--watch requires the name of one Release\nUsage: kubectl countersign status RELEASE --watch")
			case !one:
				return p.overview(cmd, &chosen, args, partial)
			}
			s, err := p.open(cmd.Context())
			if err != nil {
				return err
			}
			if follow {
				return p.watch(cmd.Context(), s, nameOf(args[0]))
			}
			return p.status(cmd.Context(), s, nameOf(args[0]))
		},
	}
	chosen.addFlags(cmd)
	cmd.Flags().BoolVar(&partial, "partial", false, "Succeed even if a cluster does not answer")
	cmd.Flags().BoolVarP(&follow, "watch", "w", false, "Print the state again after each change")
	return cmd
}

func (p *plugin) status(ctx context.Context, s *session.Session, name string) error {
	w, err := s.World(ctx, name)
	if err != nil {
		return err
	}
	return p.print(view.ReportOf(w))
}

// watch prints the status after each change until the context ends. The API server ends
// each watch after some minutes, so watch starts a new one.
func (p *plugin) watch(ctx context.Context, s *session.Session, name string) error {
	last := ""
	for ctx.Err() == nil {
		events, err := s.Client.Watch(ctx, &v1alpha1.ReleaseList{}, client.InNamespace(s.Namespace),
			client.MatchingFieldsSelector{Selector: fields.OneTermEqualSelector("metadata.name", name)})
		if err != nil {
			return s.Explain(err, "watch", "releases")
		}
		last, err = p.follow(ctx, s, name, last, events.ResultChan())
		events.Stop()
		if err != nil {
			return err
		}
	}
	return nil
}

// follow prints the status after each event until the API server ends the watch.
func (p *plugin) follow(ctx context.Context, s *session.Session, name, last string, events <-chan watch.Event) (string, error) {
	for {
		var err error
		if last, err = p.again(ctx, s, name, last); err != nil {
			return last, err
		}
		select {
		case <-ctx.Done():
			return last, nil
		case _, open := <-events:
			if !open {
				return last, nil
			}
		}
	}
}

// again prints the status unless it equals the last one, as after a change of labels.
func (p *plugin) again(ctx context.Context, s *session.Session, name, last string) (string, error) {
	w, err := s.World(ctx, name)
	if ctx.Err() != nil {
		return last, nil // the user pressed Ctrl+C
	}
	if err != nil {
		return last, err
	}
	status := view.ReportOf(w)
	raw, err := json.Marshal(status)
	if err != nil || string(raw) == last {
		return last, err
	}
	switch {
	case last != "" && p.terminal.Color:
		_, _ = fmt.Fprint(p.Out, "\x1b[H\x1b[2J") // clear the screen
	case last != "":
		p.say("---")
	}
	return string(raw), p.print(status)
}

func (p *plugin) explainCommand() *cobra.Command {
	return p.about("explain", "Show why each vote counts or not, and who can still approve", func(cmd *cobra.Command, s *session.Session, name string) error {
		w, err := s.World(cmd.Context(), name)
		if err != nil {
			return err
		}
		if err := s.People(cmd.Context(), w); err != nil {
			return err
		}
		return p.print(view.ReportOf(w))
	})
}

func (p *plugin) diffCommand() *cobra.Command {
	return p.about("diff", "Compare the candidate with the active revision, and verify its digest", func(cmd *cobra.Command, s *session.Session, name string) error {
		w, err := s.World(cmd.Context(), name)
		if err != nil {
			return err
		}
		if err := s.Contents(cmd.Context(), w); err != nil {
			return err
		}
		return p.print(view.DiffOf(w))
	})
}

func (p *plugin) historyCommand() *cobra.Command {
	return p.about("history", "Show past switches, and the revisions that you can roll back to", func(cmd *cobra.Command, s *session.Session, name string) error {
		rel, err := s.Release(cmd.Context(), name)
		if err != nil {
			return err
		}
		return p.print(view.HistoryOf(&view.World{Release: *rel}))
	})
}

func (p *plugin) policiesCommand() *cobra.Command {
	return &cobra.Command{
		Use: "policies", Short: "Show who must approve Releases in the namespace", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := p.connect()
			if err != nil {
				return err
			}
			var policies v1alpha1.ApprovalPolicyList
			err = s.Client.List(cmd.Context(), &policies)
			if apierrors.IsForbidden(err) {
				return fmt.Errorf("you are not allowed to list ApprovalPolicies\nAsk an administrator for a ClusterRoleBinding to ClusterRole policy-viewer\nDetails: %w", err)
			}
			if err != nil {
				return s.Explain(err, "list", "approvalpolicies")
			}
			return p.print(view.PoliciesOf(policies.Items, s.Namespace, s.Now()))
		},
	}
}
