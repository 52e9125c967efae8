// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"maps"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
)

var manifestManagers = []string{
	"helm", "kubectl", "kubectl-client-side-apply", "kubectl-replace", "kubectl-edit", "kubectl-patch", "kubectl-label", "argocd-controller",
}

func TestAManifestMakesNoStatement(t *testing.T) {
	vetoed := stored(t, voted(t, "bob", qa, v1alpha2.RejectPrefix+candidate))
	table := map[string]write{}
	for _, manager := range manifestManagers {
		for name, tc := range map[string]struct {
			was                 *v1alpha2.Release
			key, value, command string
		}{
			"approval":           {nil, vote + "bob", candidate, "countersign.dev/approve=DIGEST"},
			"rejection":          {nil, vote + "bob", v1alpha2.RejectPrefix + candidate, "countersign.dev/reject=DIGEST"},
			"veto into approval": {vetoed, vote + "bob", candidate, "countersign.dev/approve=DIGEST"},
			"comment":            {vetoed, comment + "bob", "fine by me", "countersign.dev/comment=TEXT"},
			"break-glass":        {nil, breakGlass + "bob", inc, breakGlassRun},
			"review":             {stored(t, pending(1)), review + "bob", "use0", reviewRun},
			"reinstatement":      {nil, v1alpha2.ReinstateAnnotation, candidate, "countersign.dev/reinstate=DIGEST"},
			"end of observation": {nil, v1alpha2.EndObservationAnnotation, served + "/1", "countersign.dev/end-observation=DIGEST/EPOCH"},
			"leave":              {nil, v1alpha2.LeaveAnnotation, "true", "countersign.dev/leave=true"},
		} {
			table[manager+" "+name] = write{reason: "sec/1014: a manifest does not speak for its user", manager: manager, was: tc.was,
				change: set(tc.key, tc.value), refused: "InManifest", says: []string{"Remove the annotation " + tc.key, tc.command}}
		}
	}
	cases(t, table)
}

// withEveryStatement returns a Release on which bob has made each kind of statement.
func withEveryStatement(t *testing.T) *v1alpha2.Release {
	rel := stored(t, voted(t, "bob", qa, v1alpha2.RejectPrefix+candidate), withBreakGlass(t, "bob", qa), notes(
		comment+"bob", "it loses orders",
		review+"bob", "use0", reviewReceipt+"bob", "v1 "+qa+" use0 envelope",
		v1alpha2.RestoreAnnotation, another, v1alpha2.RestoreReceiptAnnotation, "v1 "+qa+" "+another+" envelope",
	))
	maps.DeleteFunc(rel.Annotations, func(key, _ string) bool { return !strings.Contains(key, "countersign.dev/") })
	for key := range personalCommands {
		notes(key, "true", key+v1alpha2.RequesterSuffix, qa)(rel)
	}
	return rel
}

func TestAManifestWithdrawsNoStatement(t *testing.T) {
	was := withEveryStatement(t)
	isUnchanged := func(t *testing.T, got *v1alpha2.Release) {
		t.Helper()
		if !maps.Equal(got.Annotations, was.Annotations) {
			t.Errorf("the annotations are %v, want %v", got.Annotations, was.Annotations)
		}
	}
	table := map[string]write{}
	for _, manager := range manifestManagers {
		kept := write{reason: "sec/1014: the owner's manifest withdraws nothing", manager: manager, was: was, check: isUnchanged}
		kept.change = func(*v1alpha2.Release) {}
		table[manager+" repeats all"] = kept
		kept.change = func(rel *v1alpha2.Release) { rel.Annotations, rel.UID = nil, "" }
		table[manager+" replaces the Release"] = kept
		for _, key := range []string{
			vote + "bob", comment + "bob", breakGlass + "bob", review + "bob",
			v1alpha2.ReinstateAnnotation, v1alpha2.EndObservationAnnotation, v1alpha2.LeaveAnnotation, v1alpha2.RestoreAnnotation,
		} {
			kept.change = drop(key)
			kept.warns = "Countersign kept " + key
			table[manager+" removes "+key] = kept
		}
	}
	cases(t, table)
}

func TestDeliberateActs(t *testing.T) {
	table := map[string]write{}
	for _, manager := range []string{"kubectl-annotate", "kubectl-countersign"} {
		table[manager+" approves"] = write{manager: manager, change: set(vote+"bob", candidate), check: counts("bob=" + qa + " approve")}
		for _, key := range []string{vote + "bob", comment + "bob", breakGlass + "bob", v1alpha2.LeaveAnnotation, v1alpha2.RestoreAnnotation} {
			table[manager+" withdraws "+key] = write{manager: manager, was: withEveryStatement(t), change: drop(key), want: map[string]string{key: "-"}}
		}
	}
	cases(t, table)
}

func TestAManifestCanStillRequestARollback(t *testing.T) {
	asked := canRollBack(t, notes(v1alpha2.RollbackAnnotation, served, rollbackBy, qa))
	cases(t, map[string]write{
		"rollback": {manager: "kubectl-patch", was: canRollBack(t), change: set(v1alpha2.RollbackAnnotation, served), want: map[string]string{rollbackBy: qa}},
		"abort":    {manager: "helm", change: set(v1alpha2.AbortAnnotation, candidate), want: map[string]string{v1alpha2.AbortAnnotation: candidate}},
		"cancel":   {manager: "kubectl-edit", was: asked, change: drop(v1alpha2.RollbackAnnotation), want: map[string]string{rollbackBy: "-"}},
	})
}
