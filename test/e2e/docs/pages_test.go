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
)

// clusterName is a separate cluster, so that the tests do not change the one of `make cluster`.
const clusterName = "docs"

const (
	// readme is the first page, which starts the cluster.
	readme = "README.md"
	// These pages come last, because they uninstall Countersign and install it in another way.
	quickstart = "docs/getting-started/quickstart.md"
	install    = "docs/getting-started/installation.md"
)

var record = flag.Bool("record", false, "write "+picture+" from the output of "+picturePage)

func TestMain(m *testing.M) { framework.Main(m) }

// TestPages has a subtest for each page with commands. They run in order, because they share a kubeconfig and its current context.
func TestPages(t *testing.T) {
	framework.RequireRoot(t)
	documents, err := read(framework.Root(t))
	framework.Must(t, err)
	for _, d := range documents {
		framework.Must(t, d.validate())
	}
	checkout := framework.Share(func(t framework.T) string { return setUpCheckout(t, documents[0]) })

	for _, d := range documents {
		if !slices.ContainsFunc(d.parts, part.isExecutable) {
			continue
		}
		t.Run(filepath.Base(d.name), func(t *testing.T) {
			dir := checkout(t)
			if d.name == readme {
				return // the setup has run it
			}
			transcript := runDocument(t, d, dir)
			if *record && d.name == picturePage {
				framework.Must(t, os.WriteFile(filepath.Join(framework.Root(t), picture), draw(transcript), 0o644))
			}
		})
	}
}

// setUpCheckout copies the checkout, and runs the page that starts the cluster in that copy.
func setUpCheckout(t framework.T, firstPage document) (dir string) {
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
	runDocument(t, firstPage, dir)
	return dir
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

// read returns all documents in the order in which they run.
func read(root string) ([]document, error) {
	names, err := filepath.Glob(filepath.Join(root, "docs", "*", "*.md"))
	if err != nil {
		return nil, err
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Compare(filepath.Base(a), filepath.Base(b)) })
	var documents []document
	for _, file := range append([]string{filepath.Join(root, readme), filepath.Join(root, picturePage)}, names...) {
		source, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		name, err := filepath.Rel(root, file)
		if err != nil {
			return nil, err
		}
		d, err := parse(filepath.ToSlash(name), source)
		if err != nil {
			return nil, err
		}
		documents = append(documents, d)
	}
	slices.SortStableFunc(documents, func(a, b document) int { return order(a.name) - order(b.name) })
	return documents, nil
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
