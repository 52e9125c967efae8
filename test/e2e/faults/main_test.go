// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package faults

import (
	"flag"
	"runtime"
	"strconv"
	"testing"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/countersign/countersign/test/framework"
)

func TestMain(m *testing.M) {
	// The scenarios mostly wait, but the kubelet writes the status of one Pod after the other. With 10 scenarios on two
	// cores, it reported a ready Pod 26 seconds late.
	utilruntime.Must(flag.Set("test.parallel", strconv.Itoa(3*runtime.NumCPU())))
	framework.Main(m)
}
