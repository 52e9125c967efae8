// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// The votes on several Releases have tests with two real API servers, in test/integration/clients.

func TestUnclearSelections(t *testing.T) {
	for args, says := range map[string]string{
		"approve":                       "a Release name, --selector or --all-namespaces is required",
		"rollback --contexts a,b":       "a Release name, --selector or --all-namespaces is required",
		"approve shop -l a=b":           "names and --selector are mutually exclusive",
		"rollback -A --yes --selector=": "--selector is empty",
		"rollback shop --contexts=":     "--contexts has an empty name",
		"approve shop --contexts a,,b":  "--contexts has an empty name",
		"reject -l a=(":                 "--selector is not valid",
		"approve -l a=b":                "no Release matches",
		"approve shop shap":             "Release shap not found",
		"status shop shap":              "Release shap not found",
		"diff":                          "a Release name, --selector or --all-namespaces is required",
		"diff -l a=b":                   "no Release matches",
		"wait shop shap":                "Release shap not found",
		"status -A --watch":             "--watch requires the name of one Release",
	} {
		sit(t, scene(t, "waiting")).wants(t, nil, args, false, says)
	}
}

func TestDiffOfSeveral(t *testing.T) {
	s := sit(t, scene(t, "waiting"))
	rel := s.release(t)
	s.wants(t, nil, "diff -A --contexts a,b", true, "== Changes of a/shop/shop, b/shop/shop", "demoapp:v2", rel.Status.Candidate.Digest)
	s.wants(t, nil, "diff -A --contexts a -o json", true, `"context": "a"`, `"candidate": "`+rel.Status.Candidate.Digest)
	rel.Status.Candidate = nil
	if err := s.client.Update(t.Context(), rel); err != nil {
		t.Fatal(err)
	}
	s.wants(t, nil, "diff -A", true, "Without a candidate: shop/shop")
}

// TestVotesEndAtTheFirstFailure has a write that fails although its dry run passed.
func TestVotesEndAtTheFirstFailure(t *testing.T) {
	for flags, want := range map[string]int{"": 1, " --partial": 2} {
		s, writes := sit(t, scene(t, "waiting")), 0
		s.client = interceptor.NewClient(s.client, interceptor.Funcs{Patch: func(_ context.Context, _ client.WithWatch, _ client.Object, _ client.Patch, options ...client.PatchOption) error {
			if len(new(client.PatchOptions).ApplyOptions(options).DryRun) > 0 {
				return nil
			}
			writes++
			return errors.New("connection reset")
		}})
		s.wants(t, nil, "approve shop --contexts a,b --digest "+s.release(t).Status.Candidate.Digest+flags, false, "connection reset", "cluster-info --context a")
		if writes != want {
			t.Errorf("%d writes with flags %q, want %d", writes, flags, want)
		}
	}
}

func TestRollbackOfSeveralNeedsTheFlagForIrreversible(t *testing.T) {
	s := sit(t, scene(t, "waiting"))
	rel := s.release(t)
	previous(rel)
	rel.Status.Active.Irreversible = true
	if err := s.client.Update(t.Context(), rel); err != nil {
		t.Fatal(err)
	}
	s.wants(t, nil, "rollback -A --yes", false, "rollback shop -n shop --irreversible")
	if got := s.release(t).Annotations[v1alpha2.RollbackAnnotation]; got != "" {
		t.Errorf("the request is %q", got)
	}
	s.wants(t, nil, "rollback -A --yes --irreversible", true, "Requested a rollback of 1 Release")
	if got := s.release(t).Annotations[v1alpha2.RollbackAnnotation]; !strings.HasPrefix(got, v1alpha2.IrreversiblePrefix) {
		t.Errorf("the request is %q", got)
	}
}

func TestListOfSeveralSaysWhatAnApprovalStarts(t *testing.T) {
	s := sit(t, scene(t, "waiting"))
	rel := s.release(t)
	rel.Status.Candidate.Size, rel.Status.Candidate.TestTime = v1alpha2.NoSize, nil
	if err := s.client.Update(t.Context(), rel); err != nil {
		t.Fatal(err)
	}
	s.wants(t, nil, "approve -A", false, "Nothing yet. It starts only after the approval", "ready  shop/shop  The candidate has no Pods and is not tested")
}
