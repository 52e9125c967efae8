// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/image"
)

// DemoImage returns the image of a version of the demo application. Every real cluster has v1 to
// v5.
func DemoImage(version string) string { return "countersign.local/demoapp:" + version }

var demoVersions = []string{"v1", "v2", "v3", "v4", "v5"}

// Run starts a command in the cluster's network, as Start does, and waits for it.
func (c *Cluster) Run(cmd *exec.Cmd) error {
	done, err := c.Start(cmd)
	if err != nil {
		return err
	}
	return <-done
}

// complete sets the command's environment and directory.
func (c *Cluster) complete(cmd *exec.Cmd) (err error) {
	cmd.Env = append(c.environment(), cmd.Env...)
	if cmd.Dir == "" {
		cmd.Dir, err = os.Getwd()
	}
	return err
}

// Import imports the images of an OCI archive into all nodes.
func (c *Cluster) Import(ctx context.Context, archive string) error {
	if c.state.Form != Real {
		return fmt.Errorf("cannot import images into a cluster of form %s", c.state.Form)
	}
	for _, node := range c.Nodes() {
		if err := c.On(node).importIntoNode(ctx, archive); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) importIntoNode(ctx context.Context, archive string) error {
	f, err := os.Open(archive)
	if err != nil {
		return err
	}
	defer f.Close()
	cmd := ctr(ctx, c.bin, "images", "import", "-")
	cmd.Stdin = f
	return runQuietly(cmd, c.Run)
}

// BuildImage writes an archive with images of a Go package. sources is the directory that pkg is
// relative to.
func BuildImage(ctx context.Context, sources, pkg, archive string, images ...image.Image) error {
	program := archive + ".program"
	defer os.Remove(program)
	if err := image.Compile(ctx, sources, pkg, program); err != nil {
		return err
	}
	f, err := os.Create(archive)
	if err != nil {
		return err
	}
	if err := image.Write(f, program, images...); err != nil {
		f.Close()
		return err
	}
	return f.Close()
}

// buildImages writes the archives of the images that every real cluster has.
func buildImages(ctx context.Context, sources, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	err := BuildImage(ctx, sources, "./images/pause", filepath.Join(dir, "pause.tar"), image.Image{Ref: pauseImage})
	if err != nil {
		return err
	}
	return BuildDemoImages(ctx, sources, filepath.Join(dir, "demoapp.tar"))
}

// BuildDemoImages writes an archive with every version of the demo application. sources is the directory hack/cluster.
func BuildDemoImages(ctx context.Context, sources, archive string) error {
	var demo []image.Image
	for _, v := range demoVersions {
		demo = append(demo, image.Image{Ref: DemoImage(v), Env: []string{"VERSION=" + v}})
	}
	// The output of helm create cannot set variables, so another port needs another image.
	demo = append(demo, image.Image{Ref: DemoImage("v3-9090"), Env: []string{"VERSION=v3", "ADDRESS=:9090"}})
	demo = append(demo, image.Image{Ref: DemoImage("v3-crash"), Env: []string{"VERSION=v3", "WORKER_CRASHES=true"}})
	return BuildImage(ctx, sources, "./images/demoapp", archive, demo...)
}

// buildAddons writes the archives of the images in addons.yaml.
func buildAddons(ctx context.Context, sources, dir string) error {
	for name, pkg := range map[string]string{"coredns": "./coredns", "kube-network-policies": "sigs.k8s.io/kube-network-policies/cmd"} {
		archive := filepath.Join(dir, name+".tar")
		if err := BuildImage(ctx, filepath.Join(sources, "addons"), pkg, archive, image.Image{Ref: "countersign.local/" + name + ":1"}); err != nil {
			return err
		}
	}
	return nil
}

// ctr returns a command of containerd's client, in the namespace of the kubelet.
func ctr(ctx context.Context, bin build.Binaries, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, bin.Path("ctr"), append([]string{"--address", containerdSocket, "--namespace", "k8s.io"}, args...)...)
}

func runQuietly(cmd *exec.Cmd, run func(*exec.Cmd) error) error {
	what := strings.Join(cmd.Args, " ") // before Start changes the command
	var out limited
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := run(cmd); err != nil {
		return fmt.Errorf("%s: %w: %s", what, err, out.text)
	}
	return nil
}

// limited keeps the beginning of a program's output.
type limited struct{ text []byte }

func (l *limited) Write(p []byte) (int, error) {
	l.text = append(l.text, p[:min(len(p), 4000-len(l.text))]...)
	return len(p), nil
}
