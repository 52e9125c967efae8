// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestEvictionsByOwnFault(t *testing.T) {
	w := &World{Now: time.Unix(1000, 0)}
	evicted := func(ago int32) Pod { return Pod{Ended: true, EvictionTime: w.Now.Add(-Seconds(ago))} }
	serving, starting := Pod{Ready: true}, Pod{StartTime: w.Now}
	for name, tc := range map[string]struct {
		pods           []Pod
		atFault, loops bool
	}{
		"no Pod is left serving":   {[]Pod{evicted(1), starting}, true, false},
		"another Pod serves":       {[]Pod{evicted(1), starting, serving}, false, false},
		"for the third time":       {[]Pod{evicted(1), evicted(60), evicted(120), serving}, false, true},
		"one was before the start": {[]Pod{evicted(1), evicted(60), evicted(400), serving}, false, false},
		"long ago":                 {[]Pod{evicted(30), starting}, false, false},
		"a drain":                  {[]Pod{{Ended: true}, starting}, false, false},
	} {
		got := w.HealthOf(&Instance{Pods: tc.pods}, 600, w.Now.Add(-5*time.Minute))
		if got.HasPodAtFault != tc.atFault || got.CrashLoops != tc.loops {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestTimeToRecover(t *testing.T) {
	var d Instance
	d.Template.Spec.Containers = []corev1.Container{{ReadinessProbe: &corev1.Probe{InitialDelaySeconds: 7, PeriodSeconds: 10, SuccessThreshold: 2}}}
	for want, pod := range map[int32]Pod{0: {Ready: true}, 20: {}, 30: {Ready: true, Crashes: 3}, 97: {Crashes: 3}, 357: {Crashes: 99}} {
		d.Pods = []Pod{pod}
		if got := d.TimeToRecover(); got != Seconds(want) {
			t.Errorf("%+v needs %s, want %d seconds", pod, got, want)
		}
	}
}
