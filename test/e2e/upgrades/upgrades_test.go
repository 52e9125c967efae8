// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package upgrades

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/framework/simulated"
)

const (
	defaultSeeds   = "1-7,29"
	defaultChanges = "15"
)

func TestMain(m *testing.M) {
	// A seed mostly waits. With many more, Helm pauses for longer than the operator's apply window.
	utilruntime.Must(flag.Set("test.parallel", strconv.Itoa(2*runtime.NumCPU())))
	framework.MainIsolated(m, func(t framework.T) {
		framework.HelmBinary(t)
		framework.Helm3Binary(t)
	})
}

var sharedCluster = framework.Share(func(t framework.T) *simulated.Cluster {
	framework.HelmBinary(t) // the compiler would starve a running control plane
	framework.Helm3Binary(t)
	cluster := simulated.Start(t, local.Options{})
	policy := framework.NewPolicy("upgrades")
	policy.Spec.Namespaces = []string{"shop-*"}
	policy.Spec.Rules = []v1alpha2.ApprovalRule{{Name: "one", RequiredApprovals: 1, Groups: []string{"qa", "security"}, CanVeto: true}}
	cluster.Create(t, policy)
	cluster.GrantEverywhere(t, "countersign-release-approver", "qa", "security")
	cluster.GrantEverywhere(t, "countersign-release-owner", "developers") // to delete the Release and its Services
	return cluster
})

func TestRandomUpgrades(t *testing.T) {
	framework.SkipIfShort(t)
	seeds, err := parseSeeds(cmp.Or(os.Getenv("COUNTERSIGN_UPGRADES_SEEDS"), defaultSeeds))
	framework.Must(t, err)
	length, err := strconv.Atoi(cmp.Or(os.Getenv("COUNTERSIGN_UPGRADES_CHANGES"), defaultChanges))
	framework.Must(t, err)

	for _, seed := range seeds {
		t.Run(fmt.Sprintf("seed-%03d", seed), func(t *testing.T) {
			t.Parallel()
			s := generateScenario(seed, length)
			if os.Getenv("COUNTERSIGN_UPGRADES_SHRINK") != "" {
				runAndShrink(t, s)
				return
			}
			(&run{scenario: s}).execute(t)
		})
	}
}

// runAndShrink logs the shortest part of a failed scenario that has the same kind of failure. The test fails in any case.
func runAndShrink(t *testing.T, s scenario) {
	shortest := &run{scenario: s}
	t.Run("complete", shortest.execute)
	if shortest.failureKind == "" {
		return
	}
	candidates := shortest.appliedPart().shorter()
	for len(candidates) > 0 {
		attempt := &run{scenario: candidates[0]}
		candidates = candidates[1:]
		t.Run("shorter", attempt.execute)
		if attempt.failureKind == shortest.failureKind {
			shortest = attempt
			candidates = shortest.appliedPart().shorter()
		}
	}
	t.Logf("shortest failing scenario: %s", shortest.appliedPart())
}

// parseSeeds expands a list such as "1-3,29".
func parseSeeds(list string) (seeds []uint64, err error) {
	for item := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(item, "-")
		if !isRange {
			to = from
		}
		first, firstErr := strconv.ParseUint(from, 10, 32)
		last, lastErr := strconv.ParseUint(to, 10, 32)
		if firstErr != nil || lastErr != nil || last < first {
			return nil, fmt.Errorf("invalid seeds %q; write a list such as 1-100 or 17,29", list)
		}
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds, nil
}

func TestParseSeeds(t *testing.T) {
	for list, want := range map[string][]uint64{"7": {7}, "1-3,29": {1, 2, 3, 29}, "3-1": nil, "1-": nil, "all": nil} {
		got, err := parseSeeds(list)
		if !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("parseSeeds(%q) = %v, %v; want %v", list, got, err, want)
		}
	}
}
