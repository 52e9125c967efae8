// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
)

// chatter changes the Services and the scale of the Release just before each write of the operator.
// The resourceVersion that the operator has read is therefore always outdated.
func (s *sim) chatter() {
	if !s.chatting && (s.calm || !s.parts.chatter.chance(300)) {
		return
	}
	s.seen.add("concurrent writes")
	for _, name := range append([]string{"shop-preview"}, activeServices...) {
		if svc, is := s.server.get(serviceKey(name)).(*corev1.Service); is && !isPadded(svc) {
			next := svc.DeepCopy()
			next.Annotations = map[string]string{"chatter": fmt.Sprint(s.server.version)}
			for key, value := range svc.Annotations {
				if key != "chatter" {
					next.Annotations[key] = value
				}
			}
			_, err := s.server.update("chatterer", next)
			s.must(err)
		}
	}
	if rel := s.release(); rel != nil {
		next := rel.DeepCopy()
		next.Spec.Replicas = ptr(1 + *rel.Spec.Replicas%3)
		_, err := s.server.update(autoscaler, next)
		s.must(err)
	}
}

// chatWhileObserved turns chatter on while a new revision is observed.
func (s *sim) chatWhileObserved(before string) {
	a := s.release().Status.Active
	s.chatting = s.parts.chatter.on && a != nil && a.Digest != before && a.CompletionTime == nil
}
