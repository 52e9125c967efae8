// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// selection has the flags that choose several Releases.
type selection struct {
	labelSelector string
	allNamespaces bool
	contexts      []string
}

func (o *selection) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&o.labelSelector, "selector", "l", "",
		"Select Releases by label, for example app.kubernetes.io/part-of=shop")
	cmd.Flags().BoolVarP(&o.allNamespaces, "all-namespaces", "A", false, "Select Releases in all namespaces")
	cmd.Flags().StringSliceVar(&o.contexts, "contexts", nil, "Select Releases in these contexts of your kubeconfig, for example prod,dr")
}

// namesOneRelease reports whether the user has named exactly one Release.
func (o *selection) namesOneRelease(args []string) bool {
	return len(args) == 1 && o.labelSelector == "" && !o.allNamespaces && len(o.contexts) == 0
}

// completeNames completes the names of a command that takes several.
func (p *plugin) completeNames(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	return p.completeName(cmd, nil, begun)
}

// chosenRelease is a Release that a command reads.
type chosenRelease struct {
	// context is the name in the kubeconfig, or empty for the current context.
	context string
	// session is in the namespace of the Release.
	session *session.Session
	name    string
	// isOnlyArgument is true if the user has named just this Release.
	isOnlyArgument bool
}

// label names the Release as exactly as the user needs it.
func (c chosenRelease) label() string {
	if c.isOnlyArgument {
		return c.name
	}
	return view.Member{Context: c.context, Namespace: c.session.Namespace, Name: c.name}.Label()
}

// explain says which of several Releases an error is about.
func (c chosenRelease) explain(err error) error {
	if c.isOnlyArgument || err == nil {
		return err
	}
	return fmt.Errorf("%s: %w", c.label(), err)
}

// newSelectionCommand returns a command that reads one or more Releases. It fails unless it finds all of them.
func (p *plugin) newSelectionCommand(use, short string, run func(context.Context, []chosenRelease) error) *cobra.Command {
	var o selection
	cmd := &cobra.Command{Use: use + " RELEASE...", Short: short, ValidArgsFunction: p.completeNames}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := o.requireChoice(cmd, args); err != nil {
			return err
		}
		if o.namesOneRelease(args) {
			return p.runOnRelease(cmd.Context(), args[0], func(ctx context.Context, s *session.Session, name string) error {
				return run(ctx, []chosenRelease{{session: s, name: name, isOnlyArgument: true}})
			})
		}
		releases, err := p.findAllReleases(cmd, &o, args)
		if err != nil {
			return err
		}
		return run(cmd.Context(), releases)
	}
	o.addFlags(cmd)
	return cmd
}

// requireChoice rejects a command line that chooses no Release, or that has contradicting flags.
func (o *selection) requireChoice(cmd *cobra.Command, args []string) error {
	if len(args) == 0 && o.labelSelector == "" && !o.allNamespaces {
		return fmt.Errorf("a Release name, --selector or --all-namespaces is required\nUsage: kubectl countersign %s", cmd.Use)
	}
	_, err := o.validateFlags(cmd, args)
	return err
}

// errNoMatch keeps a wrong namespace or label from looking like success.
var errNoMatch = errors.New("no Release matches\nSee their namespaces and labels: kubectl get releases -A --show-labels")

// findAllReleases evaluates the selection. It fails if a name is missing, or if a cluster has no such Release or does not answer.
func (p *plugin) findAllReleases(cmd *cobra.Command, o *selection, args []string) (releases []chosenRelease, err error) {
	clusters, failures, err := p.findReleases(cmd, o, args)
	if err != nil {
		return nil, err
	}
	for _, c := range clusters {
		if c.err == nil && len(c.releases) == 0 {
			c.err = errNoMatch
		}
		if c.err != nil && c.context != "" {
			c.err = fmt.Errorf("context %s: %w", c.context, c.err)
		}
		failures = append(failures, c.err)
		for _, rel := range c.releases {
			releases = append(releases, chosenRelease{context: c.context, session: c.session.In(rel.Namespace), name: rel.Name})
		}
	}
	return releases, errors.Join(failures...)
}

// clusterReleases has the chosen Releases of one cluster. With an error, some or all are missing.
type clusterReleases struct {
	// context is the name in the kubeconfig, or empty for the current context.
	context string
	// session is nil if the plugin could not connect.
	session         *session.Session
	releases        []v1alpha2.Release
	operatorStopped bool
	err             error
}

// findReleases evaluates the selection in all clusters. It also returns an error for each name that no cluster has.
func (p *plugin) findReleases(cmd *cobra.Command, o *selection, args []string) (clusters []*clusterReleases, missing []error, err error) {
	selector, err := o.validateFlags(cmd, args)
	if err != nil {
		return nil, nil, err
	}
	var names []string
	for _, argument := range args {
		if name := releaseNameOf(argument); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	clusters = p.readClusters(cmd.Context(), o, names, selector)

	for _, c := range clusters {
		if c.operatorStopped {
			warning := fmt.Errorf("%s\nDetails: kubectl countersign doctor", view.Stopped)
			_, _ = fmt.Fprintf(p.ErrOut, "Warning: %s\n", session.OneLine(warning, c.context))
		}
	}
	for _, name := range names {
		if !slices.ContainsFunc(clusters, func(c *clusterReleases) bool { return c.mayHaveRelease(name) }) {
			notFound := fmt.Errorf("Release %s %w\nSearch all namespaces: kubectl get releases -A", name, session.ErrNotFound)
			missing = append(missing, notFound)
		}
	}
	return clusters, missing, nil
}

// mayHaveRelease reports whether the cluster has a Release, or the plugin could not find out.
func (c *clusterReleases) mayHaveRelease(name string) bool {
	return c.err != nil || slices.ContainsFunc(c.releases, func(rel v1alpha2.Release) bool { return rel.Name == name })
}

// readClusters reads the chosen Releases of all chosen contexts at the same time.
func (p *plugin) readClusters(ctx context.Context, o *selection, names []string, selector labels.Selector) (clusters []*clusterReleases) {
	contexts := o.contexts
	if len(contexts) == 0 {
		contexts = []string{""}
	}
	var reads sync.WaitGroup
	for i, name := range contexts {
		if slices.Contains(contexts[:i], name) {
			continue
		}
		c := &clusterReleases{context: name}
		clusters = append(clusters, c)
		c.session, c.err = p.connectTo(name)
		if c.err != nil {
			continue
		}
		if o.allNamespaces {
			c.session.Namespace = ""
		}
		reads.Go(func() {
			c.err = c.readReleases(ctx, names, selector)
			c.operatorStopped = c.err == nil && c.session.OperatorStopped(ctx, systemNamespace)
		})
	}
	reads.Wait()
	return clusters
}

// errNamespaceAndAll differs from kubectl, which ignores --namespace. A vote or a rollback would reach more Releases than expected.
var errNamespaceAndAll = errors.New("--namespace and --all-namespaces are mutually exclusive\nUse only one of them")

func hasNamespaceFlag(cmd *cobra.Command) bool { return cmd.Flags().Changed("namespace") }

// validateFlags rejects flags that contradict each other, and returns the selector.
func (o *selection) validateFlags(cmd *cobra.Command, args []string) (labels.Selector, error) {
	if len(args) > 0 && o.labelSelector != "" {
		return nil, errors.New("names and --selector are mutually exclusive\nUse only one of them")
	}
	if o.allNamespaces && hasNamespaceFlag(cmd) {
		return nil, errNamespaceAndAll
	}
	// An empty value is often an unset variable of a script. It must not choose the current cluster, or all Releases.
	contextsAreEmpty := cmd.Flags().Changed("contexts") && len(o.contexts) == 0
	if contextsAreEmpty || slices.Contains(o.contexts, "") {
		return nil, errors.New("--contexts has an empty name\nList your contexts: kubectl config get-contexts")
	}
	if cmd.Flags().Changed("selector") && strings.TrimSpace(o.labelSelector) == "" {
		return nil, errors.New("--selector is empty\nExample: -l app.kubernetes.io/part-of=shop")
	}
	for _, flag := range []string{"context", "cluster", "server", "token"} {
		if len(o.contexts) > 0 && cmd.Flags().Changed(flag) {
			return nil, fmt.Errorf("--contexts and --%s are mutually exclusive\n"+
				"Each context of your kubeconfig has its own cluster and user", flag)
		}
	}
	selector, err := labels.Parse(o.labelSelector)
	if err != nil {
		return nil, fmt.Errorf("--selector is not valid: %w\nExample: -l app.kubernetes.io/part-of=shop", err)
	}
	return selector, nil
}

func (c *clusterReleases) readReleases(ctx context.Context, names []string, selector labels.Selector) error {
	s := c.session
	if len(names) == 0 || s.Namespace == "" {
		var list v1alpha2.ReleaseList
		err := s.Client.List(ctx, &list, client.InNamespace(s.Namespace), client.MatchingLabelsSelector{Selector: selector})
		c.releases = slices.DeleteFunc(list.Items, func(rel v1alpha2.Release) bool {
			return len(names) > 0 && !slices.Contains(names, rel.Name)
		})
		return s.Explain(err, "list", "releases")
	}
	var forbidden error
	for _, name := range names { // a role may allow only some names, and no list
		var rel v1alpha2.Release
		switch err := s.Client.Get(ctx, s.Key(name), &rel); {
		case err == nil:
			c.releases = append(c.releases, rel)
		case apierrors.IsForbidden(err):
			forbidden = err
		case !apierrors.IsNotFound(err) || session.IsUninstalled(err):
			return s.Explain(err, "get", "releases")
		}
	}
	return s.Explain(forbidden, "get", "releases")
}

// printOverview lists the chosen Releases. It shows the clusters that answer, even if others do not.
func (p *plugin) printOverview(cmd *cobra.Command, o *selection, args []string, partial bool) error {
	clusters, failures, err := p.findReleases(cmd, o, args)
	if err != nil {
		return err
	}
	var all view.Clusters
	for _, c := range clusters {
		cluster := view.Cluster{Context: c.context}
		if c.session != nil {
			cluster.Overview = view.OverviewOf(c.session.Namespace, c.releases, c.session.Now())
		}
		if c.err != nil && c.context == "" {
			return c.err
		}
		if c.err != nil {
			cluster.Error = session.OneLine(c.err, c.context)
			failures = append(failures, fmt.Errorf("the list of context %s is not complete", c.context))
		}
		all.Contexts = append(all.Contexts, cluster)
	}

	var r report = all
	if len(o.contexts) == 0 {
		r = all.Contexts[0].Overview
	}
	if err := p.printReport(r); err != nil || partial {
		return err
	}
	return errors.Join(failures...)
}
