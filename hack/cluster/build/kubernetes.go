// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
)

// Kubernetes selects a release of Kubernetes.
type Kubernetes string

const (
	// Newest is KubernetesVersion. It is always compiled.
	Newest Kubernetes = "newest"
	// Packaged is a supported release from conda-forge, which installs in seconds. Ensure uses Newest
	// if it cannot install it.
	Packaged Kubernetes = "packaged"
	// Demo is Packaged with etcd from conda-forge, which shortens the first `make demo`. Tests avoid it:
	// that etcd is too old for the API server's watch cache and streaming lists, which are disabled.
	Demo Kubernetes = "demo"
	// Oldest is the control plane of the oldest supported minor release. It comes from conda-forge
	// if possible, and is compiled otherwise.
	Oldest Kubernetes = "oldest"
)

// KubernetesVariable is the environment variable that selects the release. Its default is Packaged.
const KubernetesVariable = "COUNTERSIGN_KUBERNETES"

// SelectedKubernetes returns the release that KubernetesVariable selects.
func SelectedKubernetes() Kubernetes {
	return cmp.Or(Kubernetes(os.Getenv(KubernetesVariable)), Packaged)
}

// DemoKubernetes is [SelectedKubernetes] for `make demo`.
func DemoKubernetes() Kubernetes {
	if selected := SelectedKubernetes(); selected != Packaged {
		return selected
	}
	return Demo
}

var controlPlaneNames = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"}

// condaRelease is a release of Kubernetes or Helm in conda-forge.
type condaRelease struct {
	version  string
	packages []string
	programs []string
}

func condaControlPlane(version string) condaRelease {
	return condaRelease{version, []string{"kubernetes-server", "kubernetes-client"}, append([]string{"kubectl"}, controlPlaneNames...)}
}

var condaOldest = condaControlPlane("1.32.3")

func condaPackaged() condaRelease {
	r := condaControlPlane("1.34.3")
	if runtime.GOOS == "linux" {
		r.packages, r.programs = append(r.packages, "kubernetes-node"), kubernetesNames
	}
	return r
}

// ensure returns the directory with the programs of the release, and installs them if they are not
// cached. If that is impossible, it says why and returns an empty string.
func (r condaRelease) ensure(ctx context.Context, out io.Writer) string {
	dir, err := r.install(ctx, out)
	if err != nil {
		fmt.Fprintf(out, "using Kubernetes from its sources instead of conda-forge: %v\n", err)
		return ""
	}
	return dir
}

func (r condaRelease) install(ctx context.Context, out io.Writer) (string, error) {
	cache, err := CacheDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(cache, fmt.Sprintf("conda-forge-v%s-%s-%s", r.version, runtime.GOOS, runtime.GOARCH))
	b, wanted := Binaries{Dir: filepath.Join(dir, "bin")}, target{makes: r.programs}
	if !b.lacks(wanted) {
		return b.Dir, nil
	}
	if err := os.MkdirAll(b.Dir, 0o755); err != nil {
		return "", err
	}
	unlock, err := Lock(ctx, filepath.Join(dir, "lock"), out)
	if err != nil {
		return "", err
	}
	defer unlock()
	if !b.lacks(wanted) {
		return b.Dir, nil // another process has installed it meanwhile
	}
	aside, err := os.MkdirTemp(dir, "installing-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(aside)
	var pinned []string
	for _, name := range r.packages {
		pinned = append(pinned, name+"="+r.version)
	}
	prefix := filepath.Join(aside, "env")
	if err := condaCreate(ctx, out, prefix, pinned); err != nil {
		return "", err
	}
	return b.Dir, b.publish(filepath.Join(prefix, "bin"), wanted)
}
