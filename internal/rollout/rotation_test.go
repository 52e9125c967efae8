// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/rollout"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/restart"
)

// rotatedWorld has an active revision with a rotating Secret. A trusted program has changed key a, and a person key b.
func rotatedWorld(t *testing.T) world.World {
	s := stable(t, withConfig).observe()
	s.Release.Status.Active.Config = slices.Clone(s.Release.Status.Active.Config)
	c := &s.Release.Status.Active.Config[1]
	c.Rotates = true
	s.Secrets = configcopy.Secrets{
		Rotators: []string{"bot"},
		Copies:   map[string]configcopy.Secret{c.Copy: {Seal: configcopy.Seal{Approved: c.Hash}, Values: configcopy.Values{"a": {}, "b": {}}}},
		Originals: map[string]configcopy.Secret{c.Name: {Hash: "new", Values: configcopy.Values{
			"a": {Hash: [16]byte{1}, Writer: "bot"}, "b": {Hash: [16]byte{1}, Writer: "dev"},
		}}},
	}
	return s
}

func TestARotationReachesTheActiveRevision(t *testing.T) {
	d := rollout.Decide(rotatedWorld(t))
	var keys, reasons []string
	for _, a := range d.Actions {
		if r, is := a.(effect.RotateSecret); is && r.From == "new" {
			keys = append(keys, r.Keys...)
		}
	}
	for _, n := range d.Events {
		coverage.notice(n.Reason)
		reasons = append(reasons, n.Reason)
	}
	if !slices.Equal(keys, []string{"a"}) || !slices.Contains(reasons, effect.EventSecretRotated) || !slices.Contains(reasons, effect.EventRiskDetected) {
		t.Errorf("the operator rotates %v, with the events %v", keys, reasons)
	}
	if st := d.Status; !slices.Equal(st.OutdatedSecrets, []string{"password"}) || !strings.Contains(strings.Join(st.Warnings, " "), "Secret password (b)") {
		t.Errorf("%v are outdated, and the warnings are %v", st.OutdatedSecrets, st.Warnings)
	}
}

func TestARestartWaitsForItsRotation(t *testing.T) {
	s := rotatedWorld(t)
	deploymentIn(s, blue).RestartRequest = restart.Request{User: "olga", Time: s.Now.UnixMicro()}
	if r := rollout.Decide(s).Status.Active.Restart; r != nil {
		t.Errorf("the Pods restart with the old value: %+v", r)
	}
	delete(s.Secrets.Originals["password"].Values, "a")
	want := v1alpha2.RestartStatus{Number: 1, RequestedBy: "olga", Workload: "shop", Mark: s.Now.UnixMicro(), RequestTime: s.Timestamp()}
	if r := rollout.Decide(s).Status.Active.Restart; r == nil || *r != want {
		t.Errorf("the restart is %+v", r)
	}
}
