// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

func BuiltDigest(build int) string { return fmt.Sprintf("%064x", build) }

// Trust makes the policy trust the account bot with these actions only.
func (s *Shop) Trust(t *testing.T, may ...v1alpha2.AutomationAction) {
	t.Helper()
	patch, err := json.Marshal(FieldsOf{"spec": FieldsOf{"trustedAutomation": []v1alpha2.TrustedAutomation{{User: s.People["bot"].Name, May: may}}}})
	if err == nil {
		_, err = s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, patch,
			metav1.PatchOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// OnCallShop returns a shop in which on-call engineers can use break-glass.
func OnCallShop(t *testing.T) *Shop {
	s := OpenShop(t)
	s.ChangePolicy(t, `{"breakGlass": {"groups": ["sre-oncall"]}}`)
	s.Allow(t, s.Namespace, "countersign-release-approver", "group:sre-oncall")
	return s
}

func (s *Shop) BreakGlass(t testing.TB, who, value string) error {
	t.Helper()
	return s.TryAnnotate(t, who, v1alpha2.BreakGlassPrefix+who, value)
}

// NeverMoves waits longer than a switch takes, and checks that the Service still selects the color.
func (s *Shop) NeverMoves(t *testing.T, color string) {
	t.Helper()
	framework.Consistently(t, time.Second, "Service shop selects "+color, func() error {
		if got := s.Selector(t); got != color {
			return fmt.Errorf("it selects %q: %s", got, framework.Describe(s.Release(t)))
		}
		return nil
	})
}

// AddThirdApprover allows carol to approve too, so that there are three approvers.
func (s *Shop) AddThirdApprover(t *testing.T) {
	t.Helper()
	s.Allow(t, s.Namespace, "countersign-release-approver", "group:product")
	patch := `[{"op":"add","path":"/spec/rules/0/users","value":["` + Email("carol") + `"]}]`
	_, err := s.Admin.Resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.JSONPatchType, []byte(patch),
		metav1.PatchOptions{})
	if err != nil {
		t.Fatal(err)
	}
}

// TrustPipeline gives the bot the roles that a GitOps tool needs.
func (s *Shop) TrustPipeline(t *testing.T) {
	t.Helper()
	s.Allow(t, s.Namespace, "countersign-release-owner", s.People["bot"].Name)
	framework.Eventually(t, "the pipeline may delete Releases", func() error {
		return s.People["bot"].Resource("releases", s.Namespace).Delete(framework.Context(), ShopName, metav1.DeleteOptions{DryRun: DryRun})
	})
}
