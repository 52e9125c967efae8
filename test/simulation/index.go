// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"cmp"
	"context"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/releaseindex"
	"github.com/countersign/countersign/internal/workload/unmanaged"
	"k8s.io/apimachinery/pkg/types"
)

var indexKey = key{kindIndex, types.NamespacedName{Namespace: namespace, Name: v1alpha2.IndexName}}

// keepIndex runs the real controller of the ReleaseIndex, sometimes with a delay.
func (s *sim) keepIndex() {
	if late := s.parts.late; late.on && !s.calm && late.rng.IntN(8) > 0 {
		s.seen.add("steps without a new index")
		return
	}
	changedAt := max(s.oracle.editedAt, s.oracle.lostAt)
	if s.indexedAt == changedAt {
		return
	}
	s.indexedAt = changedAt
	c := &modelClient{actor: "index", server: s.server, faults: faultless{}}
	_, err := releaseindex.Write(context.Background(), c, namespace, func(i *v1alpha2.ReleaseIndex) error {
		i.Inspected = true // the namespace of the model always had its label
		return nil
	}, func(*v1alpha2.ReleaseIndex, unmanaged.Rules) error { return nil }) // no policy of the model refuses other Pods
	s.must(err)
}

// faultless is an interceptor without faults.
type faultless struct{}

func (faultless) cached(string)            {}
func (faultless) read(string) error        { return nil }
func (faultless) beforeWrite(string) error { return nil }
func (faultless) afterWrite(string) error  { return nil }

// listed checks I1: when a promotion switches a Service, the API server already refuses new
// endpoints for it.
func (o *oracle) listed(c *commitment, service string) {
	found, _ := o.sim.server.get(indexKey).(*v1alpha2.ReleaseIndex)
	if c.reason.Promotes() && (found == nil || found.Services[service] == "") {
		o.sim.violate("I1", "epoch %d promotes %s, but the ReleaseIndex does not protect the endpoints of Service %s",
			c.epoch, c.to.Color, service)
	}
}

// index returns the ReleaseIndex, which is empty until it exists.
func (s *sim) index() *v1alpha2.ReleaseIndex {
	stored, _ := s.server.get(indexKey).(*v1alpha2.ReleaseIndex)
	return cmp.Or(stored, &v1alpha2.ReleaseIndex{})
}
