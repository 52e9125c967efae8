// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package world

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/workload/restart"
)

// clockSkew is how far the clock of the webhook may be ahead. A request from the future would hide all others until then.
const clockSkew = time.Minute

// NewestRestart returns the newer of the requests on a Deployment of the operator and on its source. A request must be
// newer than fulfilled, and from a user who may make it there. Otherwise the result is the zero value. worker is true
// if the Deployment of the operator runs a worker.
//
//guard:i2
func (w *World) NewestRestart(fulfilled int64, worker bool, own, ofSource restart.Request) (newest restart.Request) {
	consider := func(r restart.Request, peopleMayRequest bool) {
		if r.Time <= max(fulfilled, newest.Time) || r.Time > w.Now.Add(clockSkew).UnixMicro() {
			return
		}
		isFromPerson := peopleMayRequest && restart.IsFromPerson(w.People, r.User)
		if isFromPerson || slices.Contains(approval.TrustedTo(w.Policies, v1alpha1.RestartPods), r.User) {
			newest = r
		}
	}
	consider(own, worker) // only trusted programs may restart the Deployment of a color
	consider(ofSource, true)
	return newest
}
