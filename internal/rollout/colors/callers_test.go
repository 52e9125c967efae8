// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package colors_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/rollout/colors"
	"github.com/countersign/countersign/internal/rollout/effect"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
	"github.com/countersign/countersign/internal/rollout/traffic"
	"github.com/countersign/countersign/internal/rollout/world"
)

// endingPair has a replaced revision in green, whose workload shop calls api. The Pods of shop had the traffic.
func endingPair() *Case {
	p := Stable()
	ReplacedStored(p)
	content := &p.StoredRevision("d0").Revision
	content.Workloads = append(content.Workloads, v1alpha2.Workload{Kind: v1alpha2.Deployment, Name: "api", Strategy: v1alpha2.BlueGreen})
	content.Services = []revision.Service{{Name: "api", Workload: "api", Ports: []corev1.ServicePort{{Port: 80}}}}
	content.AliasedServices = []string{"api"}
	p.Green = Running("0")
	p.Green.Pods = p.Green.Pods[:1]
	p.Green.Pods[0].CreationTime = Ago(600).Time
	return p
}

func terminatingFor(seconds int) func(*Case) {
	return func(p *Case) {
		p.Green.Replicas = 0
		pod := &p.Green.Pods[0]
		pod.Terminating = true
		pod.DeletionTime = p.Now.Add(-world.Seconds(int32(seconds)))
		pod.GracePeriod = world.Seconds(60)
		pod.DeclaredGracePeriod = pod.GracePeriod
	}
}

func TestBackendsEndAfterTheirCallers(t *testing.T) {
	for _, c := range []struct {
		name         string
		change       func(*Case)
		role         colors.Role
		endsTheirAPI bool
	}{
		{"the caller runs", AsIs, colors.Draining, false},
		{"the caller terminates", terminatingFor(40), colors.Draining, false},
		{"the caller has ended", func(p *Case) { p.Green.Pods = nil }, colors.Draining, true},
		{"the caller's node is lost", terminatingFor(61), colors.Draining, true},
		{"a candidate waits a little", terminatingFor(10), colors.Candidate, false},
		{"a candidate has waited enough", terminatingFor(40), colors.Candidate, true},
		{"a rollback does not wait", AsIs, colors.RollbackTarget, true},
		{"the caller never had traffic", func(p *Case) { p.Green.Pods[0].CreationTime = p.Now }, colors.Draining, true},
		{"it calls the usual Service", func(p *Case) { p.StoredRevision("d0").AliasedServices = nil }, colors.Draining, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := endingPair()
			c.change(p)
			in := p.Commit().World
			api := Running("0")
			api.Slot = v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: "api", Color: Green}
			in.Instances = append(in.Instances, api)

			green := in.InColors(Green)
			claim := colors.Claim{Role: c.role, Color: Green, Deployments: green, Replicas: colors.Sizes(green, world.Uniform(0))}
			writes := colors.Write(in, new(effect.NewOutput(in)), traffic.FromStatus(in), []colors.Claim{claim})
			ends := false
			for _, write := range slices.Concat(writes.OfRollback, writes.Usual, writes.OfCandidate) {
				ends = ends || write.(effect.Scale).Slot == api.Slot
			}
			if ends != c.endsTheirAPI {
				t.Errorf("the writes are %+v", writes)
			}
		})
	}
}
