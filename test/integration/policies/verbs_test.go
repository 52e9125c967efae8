// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestEveryVerb checks that the tests use every verb with which objects can be written.
func TestEveryVerb(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := serviceStage(t)
	for _, tc := range []struct {
		a    harness.Attempt
		want string
	}{
		{harness.Attempt{What: "changed", Who: "dev", On: "services/shop", Change: routeTo("green")},
			"update, json patch, merge patch, strategic merge patch, server-side apply"},
		{harness.Attempt{What: "deleted", Who: "editor", On: "services/shop"}, "delete, delete collection"},
		{harness.Attempt{What: "made", Who: "dev", Create: serviceText("made", "active", "0", "none")},
			"create, create with generateName, create by server-side apply, create by update"},
	} {
		t.Run("sec/23 "+tc.a.What, func(t *testing.T) {
			var tried []string
			for _, verb := range tc.a.Verbs() {
				err, exists := s.Try(t, s.Actors[tc.a.Who], tc.a, verb)
				if exists {
					tried = append(tried, verb)
					framework.ExpectDenied(t, verb, err, "'"+servicePolicy+"'")
				}
			}
			if got := strings.Join(tried, ", "); got != tc.want {
				t.Errorf("the verbs are %s; want %s", got, tc.want)
			}
		})
	}
	t.Run("sec/23 other kinds of patches are refused", func(t *testing.T) {
		for _, kind := range []types.PatchType{types.ApplyCBORPatchType, "application/x-unknown-patch"} {
			force := true
			_, err := s.Actors["dev"].Resource("services", s.Namespace).Patch(framework.Context(), "shop", kind, []byte{0xa0},
				metav1.PatchOptions{Force: &force, FieldManager: "x"})
			framework.ExpectDenied(t, string(kind), err, "Unsupported Media Type")
		}
	})
}
