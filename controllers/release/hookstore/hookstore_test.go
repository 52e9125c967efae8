// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package hookstore

import (
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/application"
	"github.com/countersign/countersign/internal/workload/hook"
)

func TestTheLastRunOfAHookStaysWhileItsApplicationHasARelease(t *testing.T) {
	now := time.Now()
	yesterday := now.Add(-24 * time.Hour)
	all := []hook.Stored{
		{Job: "backup-1", Application: "shop", Time: yesterday.Add(-time.Hour)},
		{Job: "backup-2", Application: "shop", Time: yesterday},
		{Job: "smoke", Application: "shop", Time: yesterday, IsAfterUpgrade: true},
		{Job: "seed", Application: "shop", Time: yesterday, IsOrdinary: true},
		{Job: "foreign", Application: "blog", Time: yesterday},
	}
	var rel v1alpha2.Release
	rel.Labels = map[string]string{application.InstanceLabel: "shop"}

	wanted := selectWanted(all, nil, []v1alpha2.Release{rel}, now)
	if !slices.EqualFunc(wanted, []string{"backup-2"}, func(one hook.Stored, job string) bool { return one.Job == job }) {
		t.Errorf("it keeps %+v", wanted)
	}
	if wanted := selectWanted(all, nil, nil, now); len(wanted) > 0 {
		t.Errorf("without a Release, it keeps %+v", wanted)
	}
}
