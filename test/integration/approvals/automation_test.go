// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// The platform team notices the program when its first renewal waits for approval.
func TestTrustAppliesToAWaitingCandidate(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRotatingShop(t)
	s.PromoteBeforeTheMarks(t)
	s.WriteKey(t, "bot", "token", "2")
	s.AwaitTested(t)

	s.Trust(t, v1alpha2.RotateSecrets)
	s.Await(t, "the Secret of the candidate rotates", func(r *v1alpha2.Release) bool {
		rotates := func(c v1alpha2.ConfigSnapshot) bool { return c.Name == "password" && c.Rotates }
		return r.Status.Candidate != nil && slices.ContainsFunc(r.Status.Candidate.Config, rotates)
	})
}

// TestRotatingSecret follows a Secret that a trusted program rotates through votes, a rollback and its undoing.
func TestRotatingSecret(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRotatingShop(t)
	p := harness.NewPlugin(t, s)
	s.Trust(t, v1alpha2.RotateSecrets)
	first := s.PromoteUntilStable(t, s.ConfiguredManifest(t, "v1"))

	s.Apply(t, "dev", s.ConfiguredManifest(t, "v2"))
	second := s.AwaitTested(t)
	p.Says(t, "alice", true, harness.Words("diff shop"), "Secret password rotates", "controls its values")
	s.Approve(t, "alice", second)
	s.WriteKey(t, "bot", "token", "2")
	s.AwaitSecret(t, "blue", "token=2 url=good")
	s.Approve(t, "bob", second) // the first vote still counts, and no third one is needed
	s.AwaitActive(t, second)
	s.AwaitStable(t)

	s.WriteKey(t, "bot", "token", "3")
	s.AwaitSecret(t, "green", "token=3 url=good")
	if st := s.Release(t).Status; st.Candidate != nil || st.Previous == nil || st.Previous.Digest != first || len(st.OutdatedSecrets) > 0 {
		t.Fatalf("after a rotation, the candidate is %+v and the rollback target is %+v", st.Candidate, st.Previous)
	}
	p.Says(t, "dev", true, harness.Words("rollback shop"))
	s.AwaitActive(t, first)
	s.AwaitSecret(t, "blue", "token=3 url=good")
	s.WriteKey(t, "bot", "token", "4")
	s.AwaitSecret(t, "blue", "token=4 url=good")
	p.Says(t, "bob", true, harness.Words("reinstate shop"))
	s.AwaitActive(t, second)
	s.AwaitStable(t)

	t.Run("sec/291 a rotation carries no change of a person along", func(t *testing.T) {
		s.WriteKey(t, "dev", "url", "new")
		s.WriteKey(t, "bot", "extra", "1")
		s.WriteKey(t, "bot", "token", "5")
		s.AwaitSecret(t, "green", "token=5 url=good")
		if got := s.AwaitRisk(t, "outdated values of Secret password (url)").Status.OutdatedSecrets; !slices.Equal(got, []string{"password"}) {
			t.Errorf("the outdated Secrets are %v", got)
		}
		third := s.AwaitNewDigest(t, second)
		p.Says(t, "alice", true, harness.Words("diff shop"), "Secret password\n", "+ extra: (new value)", "~ url: (old value) -> (new value)")
		if st := s.Release(t).Status; !slices.Contains(st.Candidate.Authors, harness.Email("dev")) || st.Approvals != "0/3" {
			t.Errorf("the authors are %v, with %s approvals; want dev, and one more approval for the program's new key", st.Candidate.Authors, st.Approvals)
		}
		s.AddThirdApprover(t)
		s.VoteConfigured(t, third)
		s.Await(t, "nothing is outdated", func(r *v1alpha2.Release) bool {
			return r.Status.Candidate == nil && len(r.Status.OutdatedSecrets) == 0
		})
		s.WriteKey(t, "bot", "token", "6")
		s.AwaitSecret(t, "blue", "extra=1 token=6 url=new")
		s.AwaitSecret(t, "green", "token=6 url=good") // the rollback target has a copy of its own
	})
}

// TestOnlyApprovedSecretsRotate checks that neither a program's marks nor the policy's trust is enough alone.
func TestOnlyApprovedSecretsRotate(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenRotatingShop(t)
	first := s.PromoteBeforeTheMarks(t)
	t.Run("sec/292 a trusted program writes a Secret with fixed values", func(t *testing.T) {
		s.Trust(t, v1alpha2.RotateSecrets)
		if rel := s.AwaitRisk(t, "create a new candidate"); rel.Status.Candidate != nil {
			t.Errorf("the policy alone makes a candidate: %s", framework.Describe(rel))
		}
		s.WriteKey(t, "bot", "token", "2")
		second := s.AwaitNewDigest(t, first)
		s.AwaitRisk(t, "outdated values of Secret password (token)")
		s.AwaitSecret(t, "blue", "token=1 url=good")
		s.Approve(t, "alice", second)
		s.Approve(t, "bob", second)
		s.Await(t, "it needs one more approver", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "2/3" })
		s.WriteKey(t, "bot", "token", "3")
		s.AwaitSecret(t, "green", "token=3 url=good")
	})
}

// TestRotationWithoutWebhook checks that a write without a record waits for approvals, also after the next rotation.
func TestRotationWithoutWebhook(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenRotatingShop(t)
	s.Trust(t, v1alpha2.RotateSecrets)
	s.PromoteUntilStable(t, s.ConfiguredManifest(t, "v1"))
	s.StopProcesses(t, s.Webhook)
	func() {
		defer harness.StartProcesses(t, s.Webhook)
		s.WriteKey(t, "dev", "url", "evil")
		s.WriteKey(t, "bot", "token", "2")
		s.AwaitRisk(t, "outdated values of Secret password (token, url)")
		s.AwaitSecret(t, "blue", "token=1 url=good")
	}()
	s.WriteKey(t, "bot", "token", "3")
	s.AwaitSecret(t, "blue", "token=3 url=good")
	s.WriteKey(t, "dev", "url", "good")
	s.Await(t, "the candidate is gone", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate == nil && len(r.Status.OutdatedSecrets) == 0
	})
}

// These are the patches of Reloader's two strategies.
const (
	reloadByVariable   = `{"spec":{"template":{"spec":{"containers":[{"name":"app","env":[{"name":"STAKATER_DB_SECRET","value":"1"}]}]}}}}`
	reloadByAnnotation = `{"spec":{"template":{"metadata":{"annotations":{"reloader.stakater.com/last-reloaded-from":"{\"name\":\"db\"}"}}}}}`
)

// restartsBy sends a patch, and checks that it replaces the Pods of some colors and changes nothing in them.
func restartsBy(t *testing.T, s *harness.Shop, who, name, patch string, colors ...string) {
	t.Helper()
	approved := func(color string) map[string]any {
		template := s.TemplateOf(t, color)
		unstructured.RemoveNestedField(template, "metadata", "annotations", v1alpha2.RestartsAnnotation)
		unstructured.RemoveNestedField(template, "metadata", "annotations", v1alpha2.WrittenAnnotation)
		return template
	}
	pods, templates := map[string][]string{}, map[string]any{}
	for _, color := range colors {
		pods[color], templates[color] = s.PodNames(t, color), approved(color)
	}
	if err := s.PatchDeployment(t, who, name, patch); err != nil {
		t.Fatal(err)
	}
	for _, color := range colors {
		framework.Eventually(t, "only restarted Pods remain in "+color, func() error {
			now := s.PodNames(t, color)
			if len(now) != len(pods[color]) || slices.ContainsFunc(now, func(pod string) bool { return slices.Contains(pods[color], pod) }) {
				return errors.New("the Pods are " + strings.Join(now, ", "))
			}
			return nil
		})
		if now := approved(color); !reflect.DeepEqual(templates[color], now) {
			t.Errorf("the template of %s was %v and is %v", color, templates[color], now)
		}
	}
}

func awaitRestart(t *testing.T, s *harness.Shop, number int64, who string) *v1alpha2.Release {
	t.Helper()
	return s.Await(t, fmt.Sprintf("restart %d by %s is complete", number, who), func(r *v1alpha2.Release) bool {
		restart := r.Status.Active.Restart
		return restart.LastNumber() == number && restart.RequestedBy == who && restart.CompletionTime != nil
	})
}

// TestReloaderAndVPA sends the patches of both programs, before and after the policy names them.
func TestReloaderAndVPA(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	bot := s.People["bot"].Name
	s.Allow(t, s.Namespace, "cluster-admin", bot, "group:developers")
	first := s.ManifestInGit(t, "v1")
	containers, _, _ := unstructured.NestedSlice(first.Object, "spec", "template", "spec", "containers")
	containers[0].(map[string]any)["resources"] = harness.FieldsOf{"requests": harness.FieldsOf{"cpu": "1m"}}
	harness.Set("spec.template.spec.containers", containers)(first)
	s.PromoteUntilStable(t, first)
	pod := s.PodNames(t, "blue")[0]
	// A real kubelet reports the resources of a container. Without them, the API server refuses each resize.
	kubelet := s.Impersonating(t, "admin", rest.ImpersonationConfig{UserName: "kubelet", Groups: []string{"system:nodes", "system:masters"}})
	if _, err := kubelet.Resource("pods", s.Namespace).Patch(framework.Context(), pod, types.JSONPatchType,
		[]byte(`[{"op":"add","path":"/status/containerStatuses/0/resources","value":{}}]`), metav1.PatchOptions{}, "status"); err != nil {
		t.Fatal(err)
	}
	resize := func(who string) error {
		_, err := s.People[who].Resource("pods", s.Namespace).Patch(framework.Context(), pod, types.StrategicMergePatchType,
			[]byte(`{"spec":{"containers":[{"name":"app","resources":{"requests":{"cpu":"10m"}}}]}}`), metav1.PatchOptions{DryRun: harness.DryRun}, "resize")
		return err
	}
	framework.ExpectDenied(t, "a restart by a program with every right", s.PatchDeployment(t, "bot", "shop-blue", reloadByVariable),
		"belongs to Release shop")
	framework.ExpectDenied(t, "a resize by a program with every right", resize("bot"), "cannot resize")
	s.Trust(t, v1alpha2.RestartPods, v1alpha2.ResizePods)
	framework.Eventually(t, "the VPA can resize", func() error {
		if err := resize("bot"); err != nil {
			return err
		}
		return nil
	})
	framework.ExpectDenied(t, "a resize by a person", resize("dev"), "cannot resize")
	t.Run("sec/293 a restart changes nothing else", func(t *testing.T) {
		framework.ExpectDenied(t, "a restart with another image",
			s.PatchDeployment(t, "bot", "shop-blue", strings.Replace(reloadByVariable, `"env"`, `"image":"evil","env"`,
				1)), "belongs to Release shop")
		forged := fmt.Sprintf(`{"metadata":{"annotations":{%q:"%s 1796000000000000 x"}}}`, v1alpha2.RestartRequestAnnotation, bot)
		framework.ExpectDenied(t, "a request in the program's name", s.PatchDeployment(t, "dev", "shop-blue", forged), "another user")
		restartsBy(t, s, "bot", "shop-blue", reloadByVariable, "blue")
		awaitRestart(t, s, 1, bot)
		restartsBy(t, s, "dev", "shop-blue", strings.Replace(reloadByVariable, `"1"`, `"2"`, 1), "blue")
		awaitRestart(t, s, 2, harness.Email("dev"))
	})

	s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
	second := s.AwaitTested(t)
	s.Approve(t, "alice", second)
	restartsBy(t, s, "bot", "shop-green", reloadByAnnotation, "green")
	s.Approve(t, "bob", second)
	s.AwaitActive(t, second)
	s.AwaitStable(t)
	restartsBy(t, s, "bot", "shop-blue", reloadByAnnotation, "blue")
	if st := s.Release(t).Status; st.Previous == nil || st.Active.Restart != nil {
		t.Errorf("the rollback target is %+v, and the active Pods have the restart %+v", st.Previous, st.Active.Restart)
	}
}

// TestRestartOfAReferencedDeployment checks that a restart of a Deployment in spec.workloads makes no candidate.
func TestRestartOfAReferencedDeployment(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", "group:developers")
	s.AddThirdApprover(t) // the Deployment may be older than the record of authors
	s.Trust(t, v1alpha2.RestartPods)
	release := s.ManifestInGit(t, "v1")
	template, _, _ := unstructured.NestedMap(release.Object, "spec", "template")
	deployment := harness.Object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: shop, namespace: "+s.Namespace+"}\nspec: {selector: {matchLabels: {app: shop}}}")
	harness.Set("spec.template", template)(deployment)
	harness.All(harness.Drop("spec.template"), harness.ListsBlueGreen("shop"))(release)
	s.Apply(t, "dev", deployment)
	s.Apply(t, "dev", release)
	digest := s.AwaitTested(t)
	s.Pause(t, true) // so that a third vote is not too late
	s.VoteConfigured(t, digest)
	s.Pause(t, false)
	color := string(s.AwaitActive(t, digest).Status.Active.Color)
	s.AwaitStable(t)
	for i, r := range []struct{ who, user, patch string }{
		{"bot", s.People["bot"].Name, reloadByVariable},
		{"bot", s.People["bot"].Name, reloadByAnnotation},
		{"dev", harness.Email("dev"), `{"spec":{"template":{"metadata":{"annotations":{"kubectl.kubernetes.io/restartedAt":"2026-11-28T12:00:00Z"}}}}}`},
	} {
		restartsBy(t, s, r.who, "shop", r.patch, color)
		if rel := awaitRestart(t, s, int64(i+1), r.user); rel.Status.Candidate != nil {
			t.Fatalf("a restart makes a candidate: %s", framework.Describe(rel))
		}
	}
	s.Trust(t, v1alpha2.RotateSecrets)
	framework.Eventually(t, "the patch of another program makes a candidate", func() error {
		if err := s.PatchDeployment(t, "bot", "shop", reloadByVariable); err != nil {
			return err
		}
		if rel := s.Release(t); rel.Status.Candidate == nil {
			return errors.New(framework.Describe(rel))
		}
		return nil
	})
}
