// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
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
)

// trust makes the policy trust the account bot with these actions only.
func (s *shop) trust(t *testing.T, may ...v1alpha2.AutomationAction) {
	t.Helper()
	patch, err := json.Marshal(fieldsOf{"spec": fieldsOf{"trustedAutomation": []v1alpha2.TrustedAutomation{{User: s.people["bot"].name, May: may}}}})
	if err == nil {
		_, err = s.admin.resource("approvalpolicies", "").Patch(framework.Context(), s.Namespace, types.MergePatchType, patch,
			metav1.PatchOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// openRotatingShop returns a shop whose ConfigMap is from dev. cert-manager, played by bot, has written its Secret.
func openRotatingShop(t *testing.T) *shop {
	t.Helper()
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", "group:developers")
	framework.Eventually(t, "the webhook records authors", func() error {
		settings := object(t, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: settings, namespace: "+s.Namespace+"}")
		configMaps := s.people["dev"].of(settings)
		o, err := configMaps.Create(framework.Context(), settings, metav1.CreateOptions{})
		if err == nil && o.GetAnnotations()[v1alpha2.ConfigAuthorsAnnotation] != "" {
			return nil
		}
		return fmt.Errorf("ConfigMap settings has no record (error: %q) (error: %q)", text(err),
			text(configMaps.Delete(framework.Context(), "settings", metav1.DeleteOptions{})))
	})
	s.Apply(t, "bot", object(t, "apiVersion: v1\nkind: Secret\nstringData: {token: '1', url: good}\n"+
		"metadata: {name: password, namespace: "+s.Namespace+", annotations: {cert-manager.io/certificate-name: password}}"))
	return s
}

// writeKey changes one key of the Secret.
func (s *shop) writeKey(t *testing.T, who, key, value string) {
	t.Helper()
	patch := fmt.Appendf(nil, `{"stringData":{%q:%q}}`, key, value)
	if _, err := s.people[who].resource("secrets", s.Namespace).Patch(framework.Context(), "password", types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		t.Fatal(err)
	}
}

// awaitSecret waits until the Pods of a color have exactly this data, such as "token=1 url=good".
func (s *shop) awaitSecret(t *testing.T, color, want string) {
	t.Helper()
	framework.Eventually(t, color+" has "+want, func() error {
		_, secret := s.environment(t, color)
		data, _, _ := unstructured.NestedStringMap(secret.Object, "data")
		var pairs []string
		for _, key := range slices.Sorted(maps.Keys(data)) {
			value, _ := base64.StdEncoding.DecodeString(data[key])
			pairs = append(pairs, key+"="+string(value))
		}
		if got := strings.Join(pairs, " "); got != want {
			return errors.New("it has " + got)
		}
		return nil
	})
}

func (s *shop) awaitRisk(t *testing.T, says string) *v1alpha2.Release {
	t.Helper()
	return s.Await(t, "a warning says "+says, func(r *v1alpha2.Release) bool {
		return strings.Contains(strings.Join(r.Status.Warnings, "\n"), says)
	})
}

func (s *shop) promoteUntilStable(t *testing.T, release *unstructured.Unstructured) string {
	t.Helper()
	s.Apply(t, "dev", release)
	digest := s.AwaitTested(t)
	s.PromoteCandidate(t, digest)
	s.AwaitStable(t)
	return digest
}

// promoteBeforeTheMarks promotes v1 with fixed values, before anything shows that a controller renews its Secret.
func (s *shop) promoteBeforeTheMarks(t *testing.T) (digest string) {
	t.Helper()
	annotate := func(change string) {
		_, err := s.TryKubectl(t, framework.Admin, "annotate", "secret", "password", "-n", s.Namespace, "cert-manager.io/certificate-name"+change)
		framework.Must(t, err)
	}
	annotate("-")
	s.addThirdApprover(t)
	s.Apply(t, "dev", s.configuredManifest(t, "v1"))
	digest = s.AwaitTested(t)
	s.voteConfigured(t, digest)
	s.AwaitActive(t, digest)
	s.AwaitStable(t)
	annotate("=password")
	s.awaitRisk(t, "trustedAutomation")
	return digest
}

// The platform team notices the program when its first renewal waits for approval.
func TestTrustAppliesToAWaitingCandidate(t *testing.T) {
	sharedPool.join(t)
	s := openRotatingShop(t)
	s.promoteBeforeTheMarks(t)
	s.writeKey(t, "bot", "token", "2")
	s.AwaitTested(t)

	s.trust(t, v1alpha2.RotateSecrets)
	s.Await(t, "the Secret of the candidate rotates", func(r *v1alpha2.Release) bool {
		rotates := func(c v1alpha2.ConfigSnapshot) bool { return c.Name == "password" && c.Rotates }
		return r.Status.Candidate != nil && slices.ContainsFunc(r.Status.Candidate.Config, rotates)
	})
}

// TestRotatingSecret follows a Secret that a trusted program rotates through votes, a rollback and its undoing.
func TestRotatingSecret(t *testing.T) {
	sharedPool.join(t)
	s := openRotatingShop(t)
	p := newPlugin(t, s)
	s.trust(t, v1alpha2.RotateSecrets)
	first := s.promoteUntilStable(t, s.configuredManifest(t, "v1"))

	s.Apply(t, "dev", s.configuredManifest(t, "v2"))
	second := s.AwaitTested(t)
	p.says(t, "alice", true, words("diff shop"), "Secret password rotates", "controls its values")
	s.Approve(t, "alice", second)
	s.writeKey(t, "bot", "token", "2")
	s.awaitSecret(t, "blue", "token=2 url=good")
	s.Approve(t, "bob", second) // the first vote still counts, and no third one is needed
	s.AwaitActive(t, second)
	s.AwaitStable(t)

	s.writeKey(t, "bot", "token", "3")
	s.awaitSecret(t, "green", "token=3 url=good")
	if st := s.Release(t).Status; st.Candidate != nil || st.Previous == nil || st.Previous.Digest != first || len(st.OutdatedSecrets) > 0 {
		t.Fatalf("after a rotation, the candidate is %+v and the rollback target is %+v", st.Candidate, st.Previous)
	}
	p.says(t, "dev", true, words("rollback shop"))
	s.AwaitActive(t, first)
	s.awaitSecret(t, "blue", "token=3 url=good")
	s.writeKey(t, "bot", "token", "4")
	s.awaitSecret(t, "blue", "token=4 url=good")
	p.says(t, "bob", true, words("reinstate shop"))
	s.AwaitActive(t, second)
	s.AwaitStable(t)

	t.Run("sec/291 a rotation carries no change of a person along", func(t *testing.T) {
		s.writeKey(t, "dev", "url", "new")
		s.writeKey(t, "bot", "extra", "1")
		s.writeKey(t, "bot", "token", "5")
		s.awaitSecret(t, "green", "token=5 url=good")
		if got := s.awaitRisk(t, "outdated values of Secret password (url)").Status.OutdatedSecrets; !slices.Equal(got, []string{"password"}) {
			t.Errorf("the outdated Secrets are %v", got)
		}
		third := s.awaitNewDigest(t, second)
		p.says(t, "alice", true, words("diff shop"), "Secret password\n", "+ extra: (new value)", "~ url: (old value) -> (new value)")
		if st := s.Release(t).Status; !slices.Contains(st.Candidate.Authors, email("dev")) || st.Approvals != "0/3" {
			t.Errorf("the authors are %v, with %s approvals; want dev, and one more approval for the program's new key", st.Candidate.Authors, st.Approvals)
		}
		s.addThirdApprover(t)
		s.voteConfigured(t, third)
		s.Await(t, "nothing is outdated", func(r *v1alpha2.Release) bool {
			return r.Status.Candidate == nil && len(r.Status.OutdatedSecrets) == 0
		})
		s.writeKey(t, "bot", "token", "6")
		s.awaitSecret(t, "blue", "extra=1 token=6 url=new")
		s.awaitSecret(t, "green", "token=6 url=good") // the rollback target has a copy of its own
	})
}

// TestOnlyApprovedSecretsRotate checks that neither a program's marks nor the policy's trust is enough alone.
func TestOnlyApprovedSecretsRotate(t *testing.T) {
	sharedPool.join(t)
	s := openRotatingShop(t)
	first := s.promoteBeforeTheMarks(t)
	t.Run("sec/292 a trusted program writes a Secret with fixed values", func(t *testing.T) {
		s.trust(t, v1alpha2.RotateSecrets)
		if rel := s.awaitRisk(t, "create a new candidate"); rel.Status.Candidate != nil {
			t.Errorf("the policy alone makes a candidate: %s", framework.Describe(rel))
		}
		s.writeKey(t, "bot", "token", "2")
		second := s.awaitNewDigest(t, first)
		s.awaitRisk(t, "outdated values of Secret password (token)")
		s.awaitSecret(t, "blue", "token=1 url=good")
		s.Approve(t, "alice", second)
		s.Approve(t, "bob", second)
		s.Await(t, "it needs one more approver", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "2/3" })
		s.writeKey(t, "bot", "token", "3")
		s.awaitSecret(t, "green", "token=3 url=good")
	})
}

// TestRotationWithoutWebhook checks that a write without a record waits for approvals, also after the next rotation.
func TestRotationWithoutWebhook(t *testing.T) {
	exclusivePool.join(t)
	s := openRotatingShop(t)
	s.trust(t, v1alpha2.RotateSecrets)
	s.promoteUntilStable(t, s.configuredManifest(t, "v1"))
	s.stopProcesses(t, s.Webhook)
	func() {
		defer startProcesses(t, s.Webhook)
		s.writeKey(t, "dev", "url", "evil")
		s.writeKey(t, "bot", "token", "2")
		s.awaitRisk(t, "outdated values of Secret password (token, url)")
		s.awaitSecret(t, "blue", "token=1 url=good")
	}()
	s.writeKey(t, "bot", "token", "3")
	s.awaitSecret(t, "blue", "token=3 url=good")
	s.writeKey(t, "dev", "url", "good")
	s.Await(t, "the candidate is gone", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate == nil && len(r.Status.OutdatedSecrets) == 0
	})
}

// These are the patches of Reloader's two strategies.
const (
	reloadByVariable   = `{"spec":{"template":{"spec":{"containers":[{"name":"app","env":[{"name":"STAKATER_DB_SECRET","value":"1"}]}]}}}}`
	reloadByAnnotation = `{"spec":{"template":{"metadata":{"annotations":{"reloader.stakater.com/last-reloaded-from":"{\"name\":\"db\"}"}}}}}`
)

func (s *shop) patchDeployment(t *testing.T, who, name, patch string) error {
	t.Helper()
	_, err := s.people[who].resource("deployments", s.Namespace).Patch(framework.Context(), name, types.StrategicMergePatchType,
		[]byte(patch), metav1.PatchOptions{})
	return err
}

// restartsBy sends a patch, and checks that it replaces the Pods of some colors and changes nothing in them.
func (s *shop) restartsBy(t *testing.T, who, name, patch string, colors ...string) {
	t.Helper()
	approved := func(color string) map[string]any {
		template := s.templateOf(t, color)
		unstructured.RemoveNestedField(template, "metadata", "annotations", v1alpha2.RestartsAnnotation)
		unstructured.RemoveNestedField(template, "metadata", "annotations", v1alpha2.WrittenAnnotation)
		return template
	}
	pods, templates := map[string][]string{}, map[string]any{}
	for _, color := range colors {
		pods[color], templates[color] = s.pods(t, color), approved(color)
	}
	if err := s.patchDeployment(t, who, name, patch); err != nil {
		t.Fatal(err)
	}
	for _, color := range colors {
		framework.Eventually(t, "only restarted Pods remain in "+color, func() error {
			now := s.pods(t, color)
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

func (s *shop) awaitRestart(t *testing.T, number int64, who string) *v1alpha2.Release {
	t.Helper()
	return s.Await(t, fmt.Sprintf("restart %d by %s is complete", number, who), func(r *v1alpha2.Release) bool {
		restart := r.Status.Active.Restart
		return restart.LastNumber() == number && restart.RequestedBy == who && restart.CompletionTime != nil
	})
}

// TestReloaderAndVPA sends the patches of both programs, before and after the policy names them.
func TestReloaderAndVPA(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	bot := s.people["bot"].name
	s.allow(t, s.Namespace, "cluster-admin", bot, "group:developers")
	first := s.manifest(t, "v1")
	containers, _, _ := unstructured.NestedSlice(first.Object, "spec", "template", "spec", "containers")
	containers[0].(map[string]any)["resources"] = fieldsOf{"requests": fieldsOf{"cpu": "1m"}}
	set("spec.template.spec.containers", containers)(first)
	s.promoteUntilStable(t, first)
	pod := s.pods(t, "blue")[0]
	// A real kubelet reports the resources of a container. Without them, the API server refuses each resize.
	kubelet := s.impersonating(t, "admin", rest.ImpersonationConfig{UserName: "kubelet", Groups: []string{"system:nodes", "system:masters"}})
	if _, err := kubelet.resource("pods", s.Namespace).Patch(framework.Context(), pod, types.JSONPatchType,
		[]byte(`[{"op":"add","path":"/status/containerStatuses/0/resources","value":{}}]`), metav1.PatchOptions{}, "status"); err != nil {
		t.Fatal(err)
	}
	resize := func(who string) error {
		_, err := s.people[who].resource("pods", s.Namespace).Patch(framework.Context(), pod, types.StrategicMergePatchType,
			[]byte(`{"spec":{"containers":[{"name":"app","resources":{"requests":{"cpu":"10m"}}}]}}`), metav1.PatchOptions{DryRun: dryRun}, "resize")
		return err
	}
	framework.ExpectDenied(t, "a restart by a program with every right", s.patchDeployment(t, "bot", "shop-blue", reloadByVariable),
		"belongs to Release shop")
	framework.ExpectDenied(t, "a resize by a program with every right", resize("bot"), "cannot resize")
	s.trust(t, v1alpha2.RestartPods, v1alpha2.ResizePods)
	framework.Eventually(t, "the VPA can resize", func() error {
		if err := resize("bot"); err != nil {
			return err
		}
		return nil
	})
	framework.ExpectDenied(t, "a resize by a person", resize("dev"), "cannot resize")
	t.Run("sec/293 a restart changes nothing else", func(t *testing.T) {
		framework.ExpectDenied(t, "a restart with another image",
			s.patchDeployment(t, "bot", "shop-blue", strings.Replace(reloadByVariable, `"env"`, `"image":"evil","env"`,
				1)), "belongs to Release shop")
		forged := fmt.Sprintf(`{"metadata":{"annotations":{%q:"%s 1796000000000000 x"}}}`, v1alpha2.RestartRequestAnnotation, bot)
		framework.ExpectDenied(t, "a request in the program's name", s.patchDeployment(t, "dev", "shop-blue", forged), "another user")
		s.restartsBy(t, "bot", "shop-blue", reloadByVariable, "blue")
		s.awaitRestart(t, 1, bot)
		s.restartsBy(t, "dev", "shop-blue", strings.Replace(reloadByVariable, `"1"`, `"2"`, 1), "blue")
		s.awaitRestart(t, 2, email("dev"))
	})

	s.Apply(t, "dev", s.manifest(t, "v2"))
	second := s.AwaitTested(t)
	s.Approve(t, "alice", second)
	s.restartsBy(t, "bot", "shop-green", reloadByAnnotation, "green")
	s.Approve(t, "bob", second)
	s.AwaitActive(t, second)
	s.AwaitStable(t)
	s.restartsBy(t, "bot", "shop-blue", reloadByAnnotation, "blue")
	if st := s.Release(t).Status; st.Previous == nil || st.Active.Restart != nil {
		t.Errorf("the rollback target is %+v, and the active Pods have the restart %+v", st.Previous, st.Active.Restart)
	}
}

// TestRestartOfAReferencedDeployment checks that a restart of a Deployment in spec.workloads makes no candidate.
func TestRestartOfAReferencedDeployment(t *testing.T) {
	sharedPool.join(t)
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", "group:developers")
	s.addThirdApprover(t) // the Deployment may be older than the record of authors
	s.trust(t, v1alpha2.RestartPods)
	release := s.manifest(t, "v1")
	template, _, _ := unstructured.NestedMap(release.Object, "spec", "template")
	deployment := object(t, "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: shop, namespace: "+s.Namespace+"}\nspec: {selector: {matchLabels: {app: shop}}}")
	set("spec.template", template)(deployment)
	all(drop("spec.template"), listsBlueGreen("shop"))(release)
	s.Apply(t, "dev", deployment)
	s.Apply(t, "dev", release)
	digest := s.AwaitTested(t)
	s.pause(t, true) // so that a third vote is not too late
	s.voteConfigured(t, digest)
	s.pause(t, false)
	color := string(s.AwaitActive(t, digest).Status.Active.Color)
	s.AwaitStable(t)
	for i, r := range []struct{ who, user, patch string }{
		{"bot", s.people["bot"].name, reloadByVariable},
		{"bot", s.people["bot"].name, reloadByAnnotation},
		{"dev", email("dev"), `{"spec":{"template":{"metadata":{"annotations":{"kubectl.kubernetes.io/restartedAt":"2026-11-28T12:00:00Z"}}}}}`},
	} {
		s.restartsBy(t, r.who, "shop", r.patch, color)
		if rel := s.awaitRestart(t, int64(i+1), r.user); rel.Status.Candidate != nil {
			t.Fatalf("a restart makes a candidate: %s", framework.Describe(rel))
		}
	}
	s.trust(t, v1alpha2.RotateSecrets)
	framework.Eventually(t, "the patch of another program makes a candidate", func() error {
		if err := s.patchDeployment(t, "bot", "shop", reloadByVariable); err != nil {
			return err
		}
		if rel := s.Release(t); rel.Status.Candidate == nil {
			return errors.New(framework.Describe(rel))
		}
		return nil
	})
}
