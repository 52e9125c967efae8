// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/restart"
)

// People can run kubectl rollout restart on shop-blue or on their own Deployment shop. pendingRestart returns
// the newer of these requests. It ignores a request from before the operator last wrote the template of
// shop-blue, because that write has already replaced the Pods.
//
//guard:i2
func pendingRestart(w *world.World, deployment *world.Deployment) restart.Request {
	if !deployment.Exists {
		return restart.Request{}
	}
	lastWrite := v1alpha1.ParseNumber(deployment.Template.Annotations[v1alpha1.WrittenAnnotation])
	return w.NewestRestart(lastWrite, false, deployment.RestartRequest, w.Source.RestartRequest)
}
