// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

import . "github.com/countersign/countersign/internal/rollout/stagetest"

func TestOnlyTheServicesOfTheFirstWorkloadShowAnUninstall(t *testing.T) {
	p := Stable()
	p.Status.Active.Services = Routed("mail", "shop")
	p.Status.Active.Services[0].Backend = v1alpha2.Backend{Workload: "mail", Strategy: v1alpha2.InPlace}
	services := FromStatus(p.Commit().World)
	for name, want := range map[string]bool{"shop": true, "mail": false} {
		if got := services.showsUninstall(&world.Service{Name: name}); got != want {
			t.Errorf("Service %s: got %t, want %t", name, got, want)
		}
	}
}
