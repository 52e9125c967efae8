// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

// applyRevisionService stores a revision Service as the API server does, with a new address.
func (w *model) applyRevisionService(a effect.ApplyRevisionService) {
	w.version++
	w.revisionServices = append(w.revisionServices, world.StoredRevisionService{
		Name:      a.Name,
		UID:       a.Name,
		Label:     a.Label,
		Addresses: []string{fmt.Sprintf("10.96.0.%d", w.version)},
		Selector:  a.Selector("shop"),
		Ports:     a.Ports,
	})
}

func withRevisionServices(t *testing.T) *model {
	t.Helper()
	w := stable(t)
	all := transitions()["revisionServices"]
	w.become(all, all.change)
	return w
}

func TestVerificationCoversRevisionServices(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*world.World)
		says   string
	}{
		"sec/1011 foreign endpoints": {
			func(in *world.World) { in.RevisionServices[0].ForeignEndpoints = "endpointslice/evil" },
			"endpointslice/evil sends traffic of Service shop-countersign-",
		},
		"sec/1010 a selector that cannot be repaired": {
			func(in *world.World) {
				in.RevisionServices[0].Selector = map[string]string{"app": "evil"}
				in.DeniedWrite = "denied"
			},
			"Calls to shop may not reach their own revision",
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := withRevisionServices(t).observe()
			c.change(&in)
			if conditions := fmt.Sprint(rollout.Decide(in).Status.Conditions); !strings.Contains(conditions, c.says) {
				t.Errorf("the conditions are %s", conditions)
			}
		})
	}
}

func TestForeignEndpointsOfARevisionServiceCloseTheGate(t *testing.T) {
	w := withRevisionServices(t)
	w.respec(func(s *v1alpha2.ReleaseSpec) { s.Template = template("v2") })
	w.run()
	in := w.observe()
	in.RevisionServices[len(in.RevisionServices)-1].ForeignEndpoints = "endpointslice/evil"
	if blockers := rollout.Decide(in).Status.Blockers; blockers.Find(v1alpha2.ReasonForeignEndpoints) == nil {
		t.Errorf("the blockers are %+v", blockers)
	}
}

func TestAvailableNamesAPodWithAnOldAddress(t *testing.T) {
	in := withRevisionServices(t).observe()
	deployment := deploymentIn(in, in.Release.Status.Active.Color)
	old := slices.Clone(deployment.Template.Spec.HostAliases)
	old[0].IP = "10.96.9.9"
	deployment.Pods[0].HostAliases = old
	const says = "gets traffic, but it calls the old address of a revision Service. The operator replaces it"
	if conditions := fmt.Sprint(rollout.Decide(in).Status.Conditions); !strings.Contains(conditions, says) {
		t.Errorf("the conditions are %s", conditions)
	}
}

func TestAMeshGetsAWarning(t *testing.T) {
	for hasSetting, w := range map[bool]*model{false: stable(t), true: withRevisionServices(t)} {
		in := w.observe()
		deploymentIn(in, in.Release.Status.Active.Color).Pods[0].Mesh = "Istio"
		warnings := rollout.Decide(in).Status.Warnings
		if slices.ContainsFunc(warnings, func(text string) bool { return strings.Contains(text, "unsupported with Istio") }) != hasSetting {
			t.Errorf("with the setting %t, the warnings are %q", hasSetting, warnings)
		}
	}
}

func TestAWaitingCandidateKeepsItsRevisionServices(t *testing.T) {
	repairsService := func(action effect.Action) bool {
		_, ok := action.(effect.ApplyRevisionService)
		return ok
	}
	replacesPods := func(action effect.Action) bool {
		_, ok := action.(effect.SetHostAliases)
		return ok
	}
	for name, c := range map[string]struct {
		change func(ofCandidate *world.StoredRevisionService)
		want   func(effect.Action) bool
	}{
		"another selector": {func(svc *world.StoredRevisionService) { svc.Selector = map[string]string{"app": "evil"} }, repairsService},
		"deleted":          {func(svc *world.StoredRevisionService) { *svc = world.StoredRevisionService{} }, repairsService},
		"another address":  {func(svc *world.StoredRevisionService) { svc.Addresses = []string{"10.96.1.1"} }, replacesPods},
	} {
		t.Run(name, func(t *testing.T) {
			w := withRevisionServices(t)
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Template = template("v2") })
			w.run()
			w.respec(func(s *v1alpha2.ReleaseSpec) { s.Paused = true })
			w.run()
			in := w.observe()
			c.change(&in.RevisionServices[len(in.RevisionServices)-1])
			if actions := rollout.Decide(in).Actions; !slices.ContainsFunc(actions, c.want) {
				t.Errorf("the actions are %+v", actions)
			}
		})
	}
}
