// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/integration/harness"
)

// restoreStage has a Release that waits for the confirmation of a restore, and one with an active revision.
func restoreStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	for name, status := range map[string]func(*unstructured.Unstructured){
		"shop": harness.Set("status.restore", harness.FieldsOf{"digest": harness.DigestOne, "color": "blue"}), "active": harness.Promoted(harness.DigestOne),
	} {
		s.Put(t, "dev", withStamp(harness.Object(t, harness.ReleaseText(name)), harness.Email("dev")))
		s.Alter(t, "operator", "releases/"+name+"/status", status)
	}
	return s
}

func restoreRules() []rule {
	confirms := func(user, digest string) func(*unstructured.Unstructured) {
		return harness.All(harness.Annotate(v1alpha2.RestoreAnnotation, digest), harness.Annotate(v1alpha2.RestoreReceiptAnnotation, "v1 "+harness.Email(user)+" "+digest+" envelope"))
	}
	return []rule{{
		policy: harness.VotesPolicy, row: "sec/371", says: "You cannot confirm a restore of Release ",
		refused: []harness.Attempt{
			{What: "by the namespace's administrator", Who: "mallory", On: "releases/shop", Change: confirms("mallory", harness.DigestOne)},
			{What: "with the receipt of an administrator", Who: "mallory", On: "releases/shop", Change: confirms("admin", harness.DigestOne)},
			{What: "without a receipt", Who: "admin", On: "releases/shop", Change: harness.Annotate(v1alpha2.RestoreAnnotation, harness.DigestOne)},
			{What: "of another digest", Who: "admin", On: "releases/shop", Change: confirms("admin", harness.DigestTwo)},
			{What: "with an active revision", Who: "admin", On: "releases/active", Change: confirms("admin", harness.DigestOne)},
		},
		admitted: []harness.Attempt{
			{What: "by a cluster administrator", Who: "admin", On: "releases/shop", Change: confirms("admin", harness.DigestOne)},
			{What: "with a new receipt for the authors", Who: "admin", On: "releases/shop",
				Change: harness.All(confirms("admin", harness.DigestOne), harness.Annotate(v1alpha2.AuthorsReceiptAnnotation, "v1 again"))},
		},
	}}
}

func TestRestorePolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := restoreStage(t)
	for _, r := range restoreRules() {
		run(t, s, r)
	}
}
