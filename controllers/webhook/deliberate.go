// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"maps"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admission/v1"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/wording"
)

// deliberateManagers send only the annotations that their user has named. The plugin and the web UI both set the second one in package
// session, so it does not depend on the name of their binary. A user who gives another tool such a name can only speak for themselves.
var deliberateManagers = []string{"kubectl-annotate", "kubectl-countersign"}

// isDeliberate reports whether a request can speak for its user. A manifest cannot, because another user may have written it.
func isDeliberate(req admission.Request) bool {
	return req.Operation == admissionv1.Update && slices.Contains(deliberateManagers, fieldManagerOf(req))
}

// personalCommandFor returns the command that makes a personal statement. It is empty if the annotation is not such a statement.
// It has placeholders, because the user has not chosen the value in the manifest.
func (r *request) personalCommandFor(key string) string {
	is := func(shorthand, prefix string) bool { return key == shorthand || strings.HasPrefix(key, prefix) }
	isRejection := strings.HasPrefix(key, v1alpha2.VotePrefix) && strings.HasPrefix(r.new.Annotations[key], v1alpha2.RejectPrefix)
	switch {
	case key == v1alpha2.RejectAnnotation, isRejection:
		return r.kubectlShorthand(v1alpha2.RejectAnnotation, "DIGEST")
	case is(v1alpha2.ApproveAnnotation, v1alpha2.VotePrefix):
		return r.kubectlShorthand(v1alpha2.ApproveAnnotation, "DIGEST")
	case key == v1alpha2.WithdrawAnnotation:
		return r.kubectlShorthand(key, "DIGEST")
	case is(v1alpha2.CommentAnnotation, v1alpha2.CommentPrefix):
		return r.kubectlComment()
	case is(v1alpha2.BreakGlassAnnotation, v1alpha2.BreakGlassPrefix):
		return r.kubectlShorthand(v1alpha2.BreakGlassAnnotation, breakGlassSyntax)
	case is(v1alpha2.ReviewAnnotation, v1alpha2.ReviewPrefix):
		return r.kubectlShorthand(v1alpha2.ReviewAnnotation, reviewSyntax)
	case key == v1alpha2.LeaveAnnotation:
		return r.kubectlAnnotate(key + "=true")
	case key == v1alpha2.EndObservationAnnotation:
		return r.kubectlAnnotate(key + "=DIGEST/EPOCH")
	case key == v1alpha2.ReinstateAnnotation, key == v1alpha2.RestoreAnnotation:
		return r.kubectlAnnotate(key + "=DIGEST")
	}
	return ""
}

// requireDeliberateAct keeps all other writes from making, changing or withdrawing a personal statement. It denies a new value, and
// puts a removed one back, so the later steps see no change. For example, Dana has rejected a candidate:
//
//	her helm upgrade has                  result
//	approvals.countersign.dev/dana=DIGEST denied
//	her stored rejection                  no change
//	no such annotation, and --force       the rejection stays
//
// Later steps have the two exceptions: the operator removes obsolete statements, and trusted automation confirms a restore. They
// also deny each statement in a new Release.
func (w *Webhook) requireDeliberateAct(_ context.Context, r *request) error {
	if r.isCreate() || isDeliberate(r.req) {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(r.new.Annotations)) {
		if r.changesAnnotation(key) && key != v1alpha2.RestoreAnnotation && r.personalCommandFor(key) != "" {
			return r.denyInManifest(key)
		}
	}
	if r.user == w.OperatorUser {
		return nil
	}

	var kept []string
	for _, key := range slices.Sorted(maps.Keys(r.old.Annotations)) {
		if r.removesAnnotation(key) && r.personalCommandFor(key) != "" {
			r.restoreAnnotation(key)
			kept = append(kept, key)
		}
	}
	if len(kept) > 0 {
		r.new.Annotations = maps.Clone(r.annotations)
		r.warnOfKept("Countersign kept %s, because a manifest or a patch withdraws nothing. To withdraw your own, run: %s",
			wording.Few(kept, 3), r.kubectlAnnotate("KEY-"))
	}
	return nil
}

func (r *request) denyInManifest(key string) error {
	return deny("InManifest", "A manifest or a patch must not act in the name of the user who applies it.\n"+
		"Remove the annotation %s from it.\nIf this is your own decision, run: %s", key, r.personalCommandFor(key))
}
