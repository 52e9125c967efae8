// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
)

func TestASyncThatEndsAPauseWarns(t *testing.T) {
	paused := stored(t)
	paused.Spec.Paused = true
	resume := func(rel *v1alpha2.Release) { rel.Spec.Paused = false }

	write{by: person(bot), was: paused, change: resume, warns: "resumes Release shop"}.run(t)
	write{by: person(dev), was: paused, change: resume}.run(t)
}

func TestANewReleaseOfArgoCDWarnsOfSyncWaves(t *testing.T) {
	rel := manifest()
	rel.Annotations = map[string]string{"argocd.argoproj.io/tracking-id": "shop:countersign.dev/Release:shop/shop"}
	write{warns: "Put the Release into the last wave"}.judge(t, webhook(t, prod()), creating(t, person(dev), rel))

	synced := stored(t)
	synced.Annotations["argocd.argoproj.io/tracking-id"] = rel.Annotations["argocd.argoproj.io/tracking-id"]
	write{by: person(dev), was: synced, change: func(rel *v1alpha2.Release) { rel.Spec.MinReadySeconds = 5 }}.run(t)
}
