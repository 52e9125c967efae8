// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package build

import (
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
)

// prebuilt is a package that replaces programs of hack/cluster/runtime.
type prebuilt struct {
	from     installer
	spec     string
	dir      string // of the programs, relative to the environment's prefix
	programs []string
}

// conda-forge has neither containerd nor kwok. Debian's containerd is old, so only the demo uses it.
var (
	prebuiltEtcd       = prebuilt{condaForge, "etcd=3.4.16", "bin", []string{"etcd"}}
	prebuiltRunc       = prebuilt{condaForge, "runc=1.4.1", "bin", []string{"runc"}}
	prebuiltCNI        = prebuilt{condaForge, "cni-plugins=1.3.0", "lib/cni", []string{"bridge", "loopback", "host-local"}}
	prebuiltContainerd = prebuilt{debian, "containerd", "usr/bin", []string{"containerd", "containerd-shim-runc-v2", "ctr"}}
)

// prebuiltFor returns the packages for a release. Newest has none, so that it also tests the source builds.
func prebuiltFor(set Set, release Kubernetes) (packages []prebuilt) {
	if release == Demo {
		packages = append(packages, prebuiltEtcd)
	}
	if set == Real && release != Newest {
		packages = append(packages, prebuiltRunc, prebuiltCNI)
	}
	if set == Real && release == Demo {
		packages = append(packages, prebuiltContainerd)
	}
	return packages
}

// usePrebuilt selects the programs of a package, and installs it if necessary. Otherwise they remain to be compiled.
func (b Binaries) usePrebuilt(ctx context.Context, p prebuilt, out io.Writer) {
	// Every command on a cluster gets here, some without a network, so a failed installation must not be repeated.
	isCompiled := !b.lacks(target{makes: p.programs})
	if isCompiled && !p.isInstalled() {
		return
	}
	prefix, err := p.from.ensure(ctx, out, p.spec)
	if err != nil {
		fmt.Fprintf(out, "cannot install %s, compiling it instead: %v\n", p.spec, err)
		return
	}
	b.use(filepath.Join(prefix, p.dir), p.programs)
}

func (p prebuilt) isInstalled() bool {
	dir, err := environmentDir(p.from.origin, p.spec)
	if err != nil {
		return false
	}
	_, err = os.Stat(filepath.Join(dir, environmentMarker))
	return err == nil
}

// remaining returns the targets without the programs that b takes from elsewhere.
func (b Binaries) remaining(all []target) (wanted []target) {
	isProvided := func(name string) bool { return b.elsewhere[path.Base(name)] != "" }
	for _, t := range all {
		if t.module == "kube" && isProvided("kubectl") {
			continue
		}
		t.pkgs = slices.DeleteFunc(slices.Clone(t.pkgs), isProvided)
		t.makes = slices.DeleteFunc(slices.Clone(t.makes), isProvided)
		if len(t.makes) > 0 {
			wanted = append(wanted, t)
		}
	}
	return wanted
}
