// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"cmp"
	"flag"
	"os"
	"testing"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/test/framework"
)

// Main is the TestMain of each package.
func Main(m *testing.M) {
	// The pools limit how many tests run. A test that waits for one pool must not keep the others idle.
	utilruntime.Must(flag.Set("test.parallel", "1000"))
	// The control planes inherit this setting, and then spend less CPU time on garbage collection.
	utilruntime.Must(os.Setenv("GOGC", cmp.Or(os.Getenv("GOGC"), "200")))
	framework.MainIsolated(m, func(t framework.T) {
		framework.RequirePackages(t, "jq")
		framework.HelmBinary(t)
		framework.PluginBinary(t)
		framework.Binary("test", "./framework/s3")(t)
	})
}

// These tell which of the supported Kubernetes releases all control planes run. The packaged one is neither.
var (
	Oldest = build.SelectedKubernetes() == build.Oldest
	Newest = build.SelectedKubernetes() == build.Newest
)
