// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
)

// requester is the user who set an annotation to this value, as admission recorded it. It is
// empty if nobody did.
//
//guard:i1
func (s *World) requester(key, value string) string {
	annotations := s.Release.Annotations
	if strings.TrimPrefix(value, v1alpha1.IrreversiblePrefix) == "" || annotations[key] != value {
		return ""
	}
	return clip(cmp.Or(annotations[key+v1alpha1.RequesterSuffix], "somebody without a record"), 253)
}

// requesterOf is the user who requests something for a candidate. The request may name the
// revision number, because it can be older than the digest.
//
//guard:i1
func (s *World) requesterOf(c *v1alpha1.CandidateStatus, key string) string {
	return cmp.Or(s.requester(key, c.Digest), s.requester(key, fmt.Sprint(c.Sequence)))
}

func (s *World) withdrawRollback() string {
	return "To withdraw the request: " + s.annotate(v1alpha1.RollbackAnnotation+"-")
}

// annotate is the command that sets or removes an annotation of the Release.
func (s *World) annotate(assignment string) string {
	return fmt.Sprintf("kubectl annotate release %s -n %s --overwrite %s", s.Release.Name, s.Release.Namespace, assignment)
}

// lookAt is the command that shows the Pods of a revision.
func (s *World) lookAt(r v1alpha1.Content) string {
	return fmt.Sprintf("kubectl get pods -n %s -l %s", s.Release.Namespace, s.selectorOf(r.Color))
}

func (s *World) selectorOf(c v1alpha1.Color) string {
	return fmt.Sprintf("%s=%s,%s=%s", v1alpha1.ReleaseLabel, s.Release.Name, v1alpha1.ColorLabel, c)
}

// full names a revision for people: its color and short digest.
func full(r v1alpha1.Content) string { return fmt.Sprintf("%s (%s)", r.Color, short(r.Digest)) }
