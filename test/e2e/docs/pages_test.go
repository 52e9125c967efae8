// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package docs

import (
	"cmp"
	"context"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/framework/page"
)

// clusterName is a separate cluster, so that the tests do not change the one of `make cluster`.
const clusterName = "docs"

const (
	// readme is the first page, which starts the cluster.
	readme = "README.md"
	// These pages come last, because they uninstall Countersign and install it in another way.
	quickstart = "docs/getting-started/quickstart.md"
	install    = "docs/getting-started/installation.md"
	// gitOpsGuide needs Argo CD and Flux, so the suite gitops runs it.
	gitOpsGuide = "docs/getting-started/regulated-gitops.md"
)

var record = flag.Bool("record", false, "write "+picture+" from the output of "+picturePage)

func TestMain(m *testing.M) { framework.Main(m) }

// TestPages has a subtest for each page with commands. They run in order, because they share a kubeconfig and its current context.
func TestPages(t *testing.T) {
	framework.RequireRoot(t)
	pages, err := read(framework.Root(t))
	framework.Must(t, err)
	checkout := framework.Share(func(t framework.T) string { return setUpCheckout(t, pages[0]) })

	for _, d := range pages {
		if !d.HasCommands() || d.Name == gitOpsGuide {
			continue
		}
		t.Run(filepath.Base(d.Name), func(t *testing.T) {
			dir := checkout(t)
			if d.Name == readme {
				return // the setup has run it
			}
			transcript := runPage(t, d, dir)
			if *record && d.Name == picturePage {
				framework.Must(t, os.WriteFile(filepath.Join(framework.Root(t), picture), draw(transcript), 0o644))
			}
		})
	}
}

// setUpCheckout copies the checkout, and runs the page that starts the cluster in that copy.
func setUpCheckout(t framework.T, firstPage page.Page) (dir string) {
	dir, err := clone(framework.Context(), framework.Root(t))
	framework.Must(t, err)
	deleteCluster := func() {
		_, err := local.Down(context.WithoutCancel(framework.Context()), clusterName, t.Output())
		framework.Must(t, err)
	}
	deleteCluster()
	if os.Getenv(framework.KeepVariable) == "" {
		t.Cleanup(func() { framework.Must(t, os.RemoveAll(dir)) })
		t.Cleanup(deleteCluster)
	}
	runPage(t, firstPage, dir)
	return dir
}

// runPage runs a page in the copy of the checkout, and returns the commands that a reader sees.
func runPage(t framework.T, p page.Page, dir string) []page.Exchange {
	terminal := page.Open(t, p, page.Options{Dir: dir, Env: []string{local.NameVariable + "=" + clusterName}})
	defer terminal.Close()
	defer func() {
		if t.Failed() {
			saveArtifacts(t)
		}
	}()
	return terminal.RunAll()
}

// saveArtifacts saves the namespace that a page has selected for kubectl, or else that of the samples.
func saveArtifacts(t framework.T) {
	if _, err := local.Open(framework.Context(), clusterName); err != nil {
		t.Logf("no artifacts: %v", err)
		return
	}
	cluster := framework.OpenCluster(t, clusterName)
	kubeconfig, err := clientcmd.LoadFromFile(cluster.Kubeconfig())
	framework.Must(t, err)
	// The framework expects that the current context is the administrator's.
	cluster.Kubectl(t, framework.Admin, "config", "use-context", framework.Admin)
	defer cluster.Kubectl(t, framework.Admin, "config", "use-context", kubeconfig.CurrentContext)
	cluster.SaveArtifacts(t, cmp.Or(kubeconfig.Contexts[kubeconfig.CurrentContext].Namespace, "shop"))
}

// read returns all pages in the order in which they run.
func read(root string) ([]page.Page, error) {
	names, err := filepath.Glob(filepath.Join(root, "docs", "*", "*.md"))
	if err != nil {
		return nil, err
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(filepath.Base(a), filepath.Base(b)) })
	var pages []page.Page
	for _, file := range append([]string{filepath.Join(root, readme), filepath.Join(root, picturePage)}, names...) {
		name, err := filepath.Rel(root, file)
		if err != nil {
			return nil, err
		}
		d, err := page.Read(root, filepath.ToSlash(name))
		if err != nil {
			return nil, err
		}
		pages = append(pages, d)
	}
	slices.SortStableFunc(pages, func(a, b page.Page) int { return order(a.Name) - order(b.Name) })
	return pages, nil
}

func order(name string) int {
	switch name {
	case readme:
		return 0
	case quickstart:
		return 2
	case install:
		return 3
	default:
		return 1
	}
}
