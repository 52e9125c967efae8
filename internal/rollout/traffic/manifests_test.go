// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package traffic

import (
	"fmt"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

func TestNarrowingToTheOldPods(t *testing.T) {
	step := func(p *Case, s *Services) {
		if s.takeOwnership(p.Status.Adopted); s.IsNarrowingSelectors() {
			s.out.RecordEvent("Waits", "")
		}
	}
	narrowed := func(hash string) func(*Case) {
		return func(p *Case) {
			p.Services[0].Selector = servicespec.Join(p.Services[0].Selector, map[string]string{servicespec.HashLabel: hash})
		}
	}
	unowned := func(p *Case) { p.Services[0].Owner = "" }
	tables.Step(t, All(Adopting, owned, func(p *Case) {
		p.Status.Adopted.Deployments[0].PodTemplateHash, p.Release.Spec.Template.Labels = "old", p.Services[0].Selector
	}), step, []Row{
		{"a new Service", unowned, "TakeOwnership(shop Restore), event Waits"},
		{"not listed yet", All(unowned, func(p *Case) { p.Services[0].InIndex = false }), "event Waits"},
		{"an owned Service", AsIs, "TakeOwnership(shop Restore), event Waits, epoch=2"},
		{"narrowed", narrowed("old"), NoEffect},
		{"narrowed to other Pods", narrowed("older"), "TakeOwnership(shop Restore), event Waits, epoch=2"},
		{"unrouted", All(selectsColor(v1alpha2.ColorNone), func(p *Case) { p.Services[0].Color, p.Services[0].Unrouted = "", true }), NoEffect},
	})
}

func TestKeysOfTheManifest(t *testing.T) {
	ask := func(p *Case, s *Services) any {
		own, _ := servicespec.Split(s.selectorWithManifestKeys(&p.Services[0]))
		return fmt.Sprint(own, s.manifestKeysAfter(&v1alpha2.SwitchStatus{To: RevisionIn(Green, "2")}, &p.Services[0]),
			s.manifestKeysAfter(&v1alpha2.SwitchStatus{To: RevisionIn(Green, "2"), OverlapSeconds: 5}, &p.Services[0]))
	}
	tables.Answer(t, func(p *Case) {
		p.Blue.Template.Labels, p.Green.Template.Labels = map[string]string{"app": "shop", "v": "1"}, map[string]string{"app": "shop", "v": "2"}
		p.Services[0].HasOwnerAndEpoch, p.Services[0].Manifest.Selector = true, p.Green.Template.Labels
	}, ask, []Row{
		{"a label that only the candidate has", AsIs, "map[app:shop] map[app:shop v:2] map[app:shop]"},
		{"ports wait", func(p *Case) { p.Services[0].Manifest.Ports = []v1alpha2.ServicePort{{Port: 81}} }, "map[] map[app:shop v:2] map[app:shop]"},
	})
}
