// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/controllers/rules/approval"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// short is the part of a digest that people read: sha256: and 12 digits.
func short(digest string) string {
	if len(digest) > 19 {
		return digest[:19]
	}
	return digest
}

// clip returns a text in one line, and shortens it to the limit of its field in the status.
func clip(s string, n int) string {
	s = approval.OneLine(s)
	if len(s) <= n {
		return s
	}
	return strings.ToValidUTF8(s[:n], "")
}

// sentences joins the parts of a message that are not empty. Like each part, the message has
// no full stop at its end, because it often ends with a command to copy.
func sentences(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ". ")
}

// firstSentence is the first sentence of a message, without the advice after it.
func firstSentence(message string) string {
	first, _, _ := strings.Cut(message, ". ")
	first, _, _ = strings.Cut(first, "; ")
	return first
}

func list(names []string) string { return strings.Join(names, ", ") }

// authorLimit is how many authors the status can hold.
const authorLimit = 64

// allAuthors is the sorted union of both. If there are too many, an empty name replaces the
// rest. It makes the authors unknown, so that none of them can approve.
func allAuthors(a, b []string) []string {
	all := union(a, b)
	if len(all) > authorLimit {
		all = union(all[:authorLimit-1], []string{""})
	}
	return all
}

// union returns the names of both, sorted and without duplicates.
func union(a, b []string) []string {
	out := slices.Concat(a, b)
	slices.Sort(out)
	out = slices.Compact(out)
	if len(out) == 0 {
		return nil
	}
	return out
}

func compare(a, b string) int { return cmp.Compare(a, b) }

// wholeSeconds cuts a time to whole seconds, as metav1.Time stores it.
func wholeSeconds(t time.Time) *metav1.Time {
	m := metav1.NewTime(t.Truncate(time.Second))
	return &m
}

// samePorts compares ports without nodePort, which the API server chooses.
func samePorts(a, b []corev1.ServicePort) bool {
	return slices.EqualFunc(a, b, func(x, y corev1.ServicePort) bool {
		return x.Name == y.Name && x.Port == y.Port && x.TargetPort == y.TargetPort && x.Protocol == y.Protocol && spoken(x) == spoken(y)
	})
}

// spoken is the appProtocol of a port, or empty.
func spoken(p corev1.ServicePort) string {
	if p.AppProtocol == nil {
		return ""
	}
	return *p.AppProtocol
}
