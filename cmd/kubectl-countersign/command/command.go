// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
)

// plugin holds the streams and options that all commands share.
type plugin struct {
	genericiooptions.IOStreams
	// connectTo connects to a context of the kubeconfig. The empty name is the current context.
	connectTo session.Connect
	// output is the value of --output.
	output   string
	terminal Terminal
	// yes is the value of --yes.
	yes bool
	// versionWarning keeps a command from warning twice about the version of the operator.
	versionWarning sync.Once
}

// Terminal describes the terminal of the user.
type Terminal struct {
	// Interactive is true if the plugin can ask the user to confirm.
	Interactive bool
	// IsScreen is true if the output goes to a terminal, which can be redrawn.
	IsScreen bool
	// Color is true if the output may have colors.
	Color bool
}

// report is the result of a command. Its fields are the JSON and YAML output.
type report interface{ Text(view.Style) string }

// New returns the root command, kubectl countersign.
func New(streams genericiooptions.IOStreams, terminal Terminal, connect session.Connect) *cobra.Command {
	p := &plugin{IOStreams: streams, terminal: terminal}
	p.connectTo = func(kubeContext string) (*session.Session, error) {
		s, err := connect(kubeContext)
		if err == nil {
			s.SawOperator = p.warnIfVersionDiffers
		}
		return s, err
	}
	root := &cobra.Command{
		Use:   "kubectl-countersign",
		Short: "Review, approve and roll back Releases",
		Long: "Review, approve and roll back Releases.\n\n" +
			"Plain kubectl can do the same: approvals, rejections and requests are annotations on the Release.",
		SilenceUsage:  true,
		SilenceErrors: true,
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl countersign"},
	}
	root.SetIn(streams.In)
	root.SetOut(streams.Out)
	root.SetErr(streams.ErrOut)
	p.addCommands(root)
	p.addOutputFlags(root)
	addHabits(root)
	addExamples(root)
	return root
}

// WaitsOnPurpose reports whether a command says itself what it waits for, or runs until the user ends it.
func WaitsOnPurpose(cmd *cobra.Command) bool {
	return slices.Contains([]string{"wait", "web", "logs", "try"}, cmd.Name()) || cmd.Flags().Changed("watch")
}

// addCommands groups the commands by the people who use them.
func (p *plugin) addCommands(root *cobra.Command) {
	addGroup := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title})
		for _, cmd := range commands {
			cmd.GroupID = title
			root.AddCommand(cmd)
		}
	}
	addGroup("For all users:", p.statusCommand(), p.historyCommand(), p.logsCommand(), p.webCommand())
	addGroup("For on-call engineers:",
		p.rollbackCommand(), p.reinstateCommand(), p.restartCommand(), p.breakGlassCommand(), p.endObservationCommand(),
		p.pauseCommand("pause", "Pause a Release (rollbacks still work)", true),
		p.withYesFlag(p.pauseCommand("resume", "Resume a paused Release", false)),
	)
	addGroup("For developers and pipelines:",
		p.initCommand(), p.waitCommand(), p.runCommand(), p.attestCommand(),
		p.withYesFlag(p.candidateCommand("abort", "Abort the candidate (the active version stays)", v1alpha2.AbortAnnotation)),
		p.withYesFlag(p.candidateCommand("retry", "Retry a stopped candidate without changes", v1alpha2.RetryAnnotation)),
	)
	addGroup("For approvers:",
		p.diffCommand(), p.withdrawCommand(),
		p.voteCommand(session.VerbApprove, "Approve the candidate"),
		p.voteCommand(session.VerbReject, "Reject the candidate (blocks it if you have a veto)"),
	)
	addGroup("For platform teams:", p.doctorCommand(), p.policiesCommand(), p.tryCommand(), p.restoreCommand(), p.leaveCommand())
	addGroup("For leads and auditors:", p.auditCommand())
	root.AddCommand(p.versionCommand())
}

// addOutputFlags gives --output only to the commands whose output it changes. The audit commands have their own formats.
func (p *plugin) addOutputFlags(root *cobra.Command) {
	add := func(description string, formats []string, commands ...string) {
		for _, name := range commands {
			cmd, _, _ := root.Find(strings.Fields(name)) // a test uses the flag of each command
			cmd.Flags().StringVarP(&p.output, "output", "o", "", "Output format: "+description)
			cmd.PreRunE = func(*cobra.Command, []string) error {
				if p.output != "" && !slices.Contains(formats, p.output) {
					return fmt.Errorf("unknown output format %q: use %s", p.output, description)
				}
				return nil
			}
		}
	}
	add("json, yaml or wide (all details)", []string{"json", "yaml", "wide"}, "status", "diff", "history")
	add("json or yaml", []string{"json", "yaml"}, "policies", "doctor", "try", "version", "attest")
	add("wide (all details)", []string{"wide"}, "approve", "reject", "break-glass", "break-glass review")
}

func (p *plugin) connect() (*session.Session, error) { return p.connectTo("") }

func (p *plugin) outputStyle() view.Style {
	return view.Style{Wide: p.output == "wide", Color: p.terminal.Color}
}

func (p *plugin) printReport(r report) error {
	switch p.output {
	case "json":
		encoder := json.NewEncoder(p.Out)
		encoder.SetEscapeHTML(false) // keeps <, > and & readable
		encoder.SetIndent("", "  ")
		return encoder.Encode(r)
	case "yaml":
		raw, err := yaml.Marshal(r)
		if err != nil {
			return fmt.Errorf("write the report: %w", err)
		}
		_, err = p.Out.Write(raw)
		return err
	}
	_, err := fmt.Fprint(p.Out, r.Text(p.outputStyle()))
	return err
}

func (p *plugin) printLine(format string, args ...any) {
	_, _ = fmt.Fprintf(p.Out, format+"\n", args...)
}

// action is what a command does with one Release. T is the name of the Release, or what the plugin has read about it.
type action[T any] func(context.Context, *session.Session, T) error

// withRelease reads the Release for an action.
func withRelease(run action[*v1alpha2.Release]) action[string] {
	return withResultOf((*session.Session).Release, run)
}

// withWorld reads the Release and the objects around it for an action.
func withWorld(run action[*view.World]) action[string] {
	return withResultOf((*session.Session).World, run)
}

// withResultOf returns an action that takes the name of a Release, calls read, and passes the result to run.
func withResultOf[T any](read func(*session.Session, context.Context, string) (T, error), run action[T]) action[string] {
	return func(ctx context.Context, s *session.Session, name string) error {
		found, err := read(s, ctx, name)
		if err != nil {
			return err
		}
		return run(ctx, s, found)
	}
}

// newReleaseCommand returns a command whose only argument is the name of a Release.
func (p *plugin) newReleaseCommand(use, short string, run action[string]) *cobra.Command {
	return &cobra.Command{
		Use:               use + " RELEASE",
		Short:             short,
		ValidArgsFunction: p.completeName,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return fmt.Errorf("exactly one Release name is required\nUsage: %s RELEASE", cmd.CommandPath())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return p.runOnRelease(cmd.Context(), args[0], run) },
	}
}

// runOnRelease connects to the cluster, and runs an action on the Release that an argument names.
func (p *plugin) runOnRelease(ctx context.Context, argument string, run action[string]) error {
	s, err := p.connectAndCheckOperator(ctx)
	if err != nil {
		return err
	}
	return run(ctx, s, releaseNameOf(argument))
}

// releaseNameOf accepts both shop and release/shop, as kubectl get -o name prints it.
func releaseNameOf(argument string) string {
	kind, name, _ := strings.Cut(argument, "/")
	kind, _, _ = strings.Cut(kind, ".") // without the API group
	if name != "" && slices.Contains([]string{"rel", "release", "releases"}, kind) {
		return name
	}
	return argument
}

// completeName lists the Releases of the namespace for shell completion.
func (p *plugin) completeName(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	s, err := p.connect()
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	names, err := s.Names(cmd.Context())
	if err != nil {
		return nil, cobra.ShellCompDirectiveError
	}
	return names, cobra.ShellCompDirectiveNoFileComp
}

// ErrBroken makes doctor exit with 1 if a part of the approval gate is broken.
var ErrBroken = errors.New("the approval gate is broken: fix the checks that are marked fail")
