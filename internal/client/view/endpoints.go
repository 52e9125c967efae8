// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/endpoints"
)

// GuardEndpoints covers the Pods behind the Services of a Release.
const GuardEndpoints = "endpoints"

// Endpoints is the result of comparing the endpoints of a Release's Services with its status.
type Endpoints struct {
	Release string
	// Services is the number of compared Services.
	Services int
	Findings []endpoints.Finding
	Foreign  []ForeignEndpoint
	// Unread says why the comparison is incomplete, or is empty.
	Unread string
}

// ForeignEndpoint is an address behind a routed Service that belongs to no Pod with the Release's routing labels.
type ForeignEndpoint struct{ Service, Slice, Address string }

func (c *Checkup) checkEndpoints(namespace string, e Endpoints) {
	for _, finding := range e.Findings {
		state := StateFail
		if finding.IsUncertain {
			state = StateWarn
		}
		c.addFinding(GuardEndpoints, state, "Release %s: %s", e.Release, finding)
		c.advise("inspect the Pod", "kubectl describe pod "+finding.Pod.Name+" -n "+namespace)
	}
	for _, foreign := range e.Foreign {
		c.addFinding(GuardEndpoints, StateFail, "Release %s: Service %s has endpoint %s, which is not a Pod of the Release",
			e.Release, foreign.Service, foreign.Address)
		c.advise("find out what added the endpoint", "kubectl describe endpointslice "+foreign.Slice+" -n "+namespace)
	}
	switch {
	case e.Unread != "":
		c.addFinding(GuardEndpoints, StateWarn, "Release %s: %s", e.Release, e.Unread)
	case e.Services > 0 && len(e.Findings)+len(e.Foreign) == 0:
		c.addFinding(GuardEndpoints, StatePass, "Release %s: no unapproved endpoint in %s",
			e.Release, wording.Plural(e.Services, "Service"))
	}
}
