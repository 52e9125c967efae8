// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/restart"
	"github.com/countersign/countersign/controllers/rules/rollout/world"
)

// restartRequest returns the newest request for a color, from its own or the referenced Deployment. Each write of
// the color's template replaces its Pods, and so fulfills all earlier requests.
//
//guard:i2
func restartRequest(w *world.World, color *world.Deployment) restart.Request {
	if !color.Exists {
		return restart.Request{}
	}
	return w.NewestRestart(v1alpha1.ParseNumber(color.Template.Annotations[v1alpha1.WrittenAnnotation]), false, color.RestartRequest, w.Source.RestartRequest)
}
