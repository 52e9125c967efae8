// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command image writes the operator's image as an OCI archive, and a list of the modules in it. It
// needs neither a container engine nor a registry. The same sources and the same Go version give
// the same bytes.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/image"
	"github.com/spf13/cobra"
)

// architectures are the common architectures of Linux nodes.
var architectures = []string{"amd64", "arm64"}

// sources are the programs of the image.
var sources = []struct{ name, pkg string }{{"app", "."}, {"web", "./cmd/countersign-web"}}

func main() {
	var dir, ref string
	cmd := &cobra.Command{
		Use: "image", Short: "Write the operator's image and its software bill of materials", Args: cobra.NoArgs,
		SilenceUsage: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			root, err := build.Root()
			if err != nil {
				return err
			}
			return write(cmd.Context(), root, dir, ref, cmd.OutOrStdout())
		},
	}
	cmd.Flags().StringVar(&dir, "dir", "dist", "directory for countersign-image.tar and countersign.cdx.json")
	cmd.Flags().StringVar(&ref, "ref", "countersign.local/operator:v0.6.0", "name and tag of the image; the tag is its version")
	if err := cmd.ExecuteContext(context.Background()); err != nil {
		os.Exit(1)
	}
}

func write(ctx context.Context, root, dir, ref string, progress io.Writer) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	aside, err := os.MkdirTemp("", "countersign-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(aside)
	var programs []image.Program
	for _, arch := range architectures {
		fmt.Fprintln(progress, "building for linux/"+arch)
		for _, source := range sources {
			p := image.Program{Arch: arch, Name: source.name, File: filepath.Join(aside, arch+"-"+source.name)}
			if err := image.CompileFor(ctx, arch, root, source.pkg, p.File); err != nil {
				return err
			}
			programs = append(programs, p)
		}
	}
	_, version, _ := strings.Cut(filepath.Base(ref), ":")
	archive := filepath.Join(dir, "countersign-image.tar")
	err = create(archive, func(w io.Writer) error {
		digest, err := image.WriteIndex(w, image.Image{Ref: ref, Labels: labels(version, revision(ctx, root))}, programs...)
		if err == nil {
			fmt.Fprintf(progress, "Wrote %s to %s, with digest %s\n", ref, archive, digest)
		}
		return err
	})
	if err != nil {
		return err
	}
	bill := filepath.Join(dir, "countersign.cdx.json")
	err = create(bill, func(w io.Writer) error { return writeBill(w, version, programs...) })
	if err != nil {
		return err
	}
	fmt.Fprintf(progress, "Wrote its software bill of materials to %s (CycloneDX)\n", bill)
	return nil
}

// create writes a file atomically.
func create(file string, fill func(io.Writer) error) error {
	f, err := os.Create(file + ".part")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := fill(f); err != nil {
		f.Close()
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return os.Rename(f.Name(), file)
}

// labels returns the labels of the OCI image specification, except those with a time.
func labels(version, revision string) map[string]string {
	all := map[string]string{
		"org.opencontainers.image.title":       "Countersign",
		"org.opencontainers.image.description": "Blue/green releases on Kubernetes with approvals",
		"org.opencontainers.image.licenses":    "Apache-2.0",
		"org.opencontainers.image.source":      "https://github.com/countersign/countersign",
		"org.opencontainers.image.version":     version,
	}
	if revision != "" {
		all["org.opencontainers.image.revision"] = revision
	}
	return all
}

// revision returns the commit of the sources, with suffix -dirty if files were changed. It is empty
// outside of a repository.
func revision(ctx context.Context, root string) string {
	head, err := exec.CommandContext(ctx, "git", "-C", root, "rev-parse", "HEAD").Output()
	if err != nil {
		return ""
	}
	changes, err := exec.CommandContext(ctx, "git", "-C", root, "status", "--porcelain").Output()
	if err != nil || len(changes) > 0 {
		return strings.TrimSpace(string(head)) + "-dirty"
	}
	return strings.TrimSpace(string(head))
}
