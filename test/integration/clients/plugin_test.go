// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestPlugin uses only the plugin, through the whole life of a Release.
func TestPlugin(t *testing.T) {
	framework.SkipIfShort(t)
	framework.PluginBinary(t) // before the parallel tests start, because the compiler would starve their control planes
	plane := harness.ExclusivePool.Join(t)
	namespace := "shop"
	if *harness.Record == "" {
		namespace = plane.NewNamespace(t)
	} else {
		plane.InstallObjects(t, harness.Object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}"))
	}
	s := harness.OpenShopIn(t, plane, namespace)
	for _, who := range []string{"dev", "dana", "alice", "bob"} {
		plane.Allow(t, namespace, "view", harness.Email(who))
	}
	s.Create(t, policyReaders(t))
	p := harness.NewPlugin(t, s)
	t.Run("without rights", func(t *testing.T) { withoutRights(t, p) })
	first := firstRevision(t, p)
	second := waiting(t, p)
	vetoed(t, p, second)
	gateNotVerified(t, p, second)
	rolledBack(t, p, first, second)
}

// policyReaders may read all ApprovalPolicies.
func policyReaders(t *testing.T) *unstructured.Unstructured {
	return harness.Object(t, `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: test-policy-readers}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: countersign-release-viewer}
subjects:
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: qa}
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: security}
- {apiGroup: rbac.authorization.k8s.io, kind: Group, name: developers}
`)
}

// withoutRights checks the errors for users without rights and with an expired login.
func withoutRights(t *testing.T, p *harness.PluginCommand) {
	stranger := p.KubeconfigOf(t, "admin", func(c *rest.Config) {
		c.CertData, c.KeyData, c.CertFile, c.KeyFile, c.BearerToken = nil, nil, "", "", "expired"
	})
	out, ok := p.RunWith(t, stranger, "status", harness.ShopName)
	if ok || !strings.Contains(out, "Log in again") {
		t.Errorf("with an expired login it says\n%s", out)
	}
	p.AddActor(t, "nobody", p.AsAccount(t, p.Namespace, "default"))
	p.Says(t, "nobody", false, harness.Words("status shop"), "you are not allowed to get releases in namespace "+p.Namespace, "countersign-release-viewer")
	p.Says(t, "alice", false, harness.Words("status shop"), "Release shop not found")
}

func firstRevision(t *testing.T, p *harness.PluginCommand) string {
	p.Apply(t, "dev", p.ManifestInGit(t, "v1", harness.Set("spec.observationSeconds", int64(1))))
	digest := p.AwaitTested(t)
	p.Says(t, "alice", true, harness.Words("status shop"), "AwaitingApproval", "kubectl countersign approve shop")
	p.Says(t, "dev", false, harness.Words("approve shop --digest "+digest), "You changed this release, so you cannot approve it")
	p.Says(t, "alice", false, harness.Words("approve shop"), digest, "--digest DIGEST")
	p.Says(t, "alice", true, harness.Words("approve shop --digest "+digest+" -m tested"), harness.Email("alice")+" approved candidate ")
	p.Says(t, "bob", true, harness.Words("approve shop --digest "+digest), harness.Email("bob")+" approved candidate ")
	p.AwaitActive(t, digest)
	p.AwaitStable(t)
	p.Says(t, "bob", true, harness.Words("status shop"), "Stable", "(active, ")
	p.Says(t, "bob", true, harness.Words("history shop"), "Promote", harness.Email("alice"))
	return digest
}

// waiting applies the second version and gives one of two approvals.
func waiting(t *testing.T, p *harness.PluginCommand) string {
	p.Apply(t, "dev", p.ManifestInGit(t, "v2", harness.Set("spec.observationSeconds", int64(300)), harness.Set("spec.minReadySeconds", int64(1))))
	digest := p.AwaitTested(t)
	p.Says(t, "alice", true, harness.Words("diff shop"), "image demoapp (in container app): v1 → v2", "observationSeconds (in the Release): 1 → 300", "Verified: these")
	p.Says(t, "alice", true, append(harness.Words("approve shop --digest "+digest), "-m", "CHG-481, tested on stage"), "approved")
	p.Await(t, "alice's vote is explained", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "1/2" })
	p.Says(t, "bob", true, harness.Words("status shop"), "security", "1 more", "members of security", "CHG-481", "You can approve this candidate")
	p.Says(t, "dev", true, harness.Words("status shop"), "you cannot approve it", "You can reject this candidate")
	scene(t, p, "waiting")
	p.Says(t, "alice", false, harness.Words("approve shop --digest "+harness.DigestTwo), "is not the full digest of a chosen candidate")
	p.Says(t, "alice", true, append(harness.Words("approve shop --digest "+digest), "-m", "still fine"), "approved")
	p.Says(t, "bob", true, harness.Words("status shop"), "still fine")
	p.Says(t, "alice", true, harness.Words("withdraw shop"), "is withdrawn")
	p.Says(t, "alice", true, harness.Words("withdraw shop"), "nothing to withdraw")
	p.Await(t, "alice's vote is gone", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "0/2" })
	p.Says(t, "alice", true, append(harness.Words("approve shop --digest "+digest), "-m", "CHG-481, tested on stage"), "approved")
	return digest
}

func vetoed(t *testing.T, p *harness.PluginCommand, digest string) {
	p.Says(t, "bob", true, append(harness.Words("reject shop --digest "+digest), "-m", "the image has a known hole"), harness.Email("bob")+" rejected")
	p.Await(t, "it is vetoed", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseRejected })
	p.Says(t, "dev", true, harness.Words("status shop"), "Rejected", harness.Email("bob")+" rejected")
	scene(t, p, "vetoed")
	p.Says(t, "bob", true, harness.Words("withdraw shop"), "is withdrawn")
	p.Await(t, "the rejection is removed", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseAwaitingApproval })
}

// gateNotVerified checks the output while a policy is missing and everybody has approved.
func gateNotVerified(t *testing.T, p *harness.PluginCommand, digest string) {
	p.Says(t, "dev", true, harness.Words("pause shop"), "spec.paused of Release "+harness.ShopName+" is now true")
	p.AwaitDigest(t)
	p.Says(t, "bob", true, append(harness.Words("approve shop --digest "+digest), "-m", "the base image is fixed, ours is not affected"), "approved")
	p.AwaitApproved(t, v1alpha2.ReasonQuorumMet)
	p.Says(t, "admin", true, harness.Words("doctor shop"), "passed the self-test", "of their size limit of 100 MiB")
	p.Says(t, "alice", true, harness.Words("doctor shop"), "warn self-test You are not allowed to read the result of the self-test")
	t.Run("gate", func(t *testing.T) {
		p.WithoutObject(t, "validatingadmissionpolicybindings", "votes-are-personal.countersign.dev")
		p.Says(t, "dev", true, harness.Words("resume shop"), "spec.paused of Release "+harness.ShopName+" is now false")
		p.AwaitApproved(t, v1alpha2.ReasonGateBroken, "votes-are-personal")
		p.Says(t, "admin", false, harness.Words("doctor shop"), "ValidatingAdmissionPolicyBinding votes-are-personal.countersign.dev is missing", "the approval gate is broken")
		p.Says(t, "alice", false, harness.Words("doctor shop"), "ValidatingAdmissionPolicyBinding votes-are-personal.countersign.dev is missing")
		scene(t, p, "gate-broken")
	})
	p.AwaitActive(t, digest)
}

func rolledBack(t *testing.T, p *harness.PluginCommand, first, second string) {
	p.Says(t, "dev", true, harness.Words("status shop"), "Observing", "kubectl countersign rollback shop")
	p.Says(t, "dev", true, harness.Words("rollback shop"), "from v2 to v1")
	p.Await(t, "it is rolled back", func(r *v1alpha2.Release) bool {
		return r.Status.Active.Digest == first && r.Status.Switch.SettleTime != nil && r.Status.Phase == v1alpha2.PhaseRolledBack
	})
	p.Says(t, "dev", true, harness.Words("status shop"), ": Rolled back", harness.Email("dev")+" requested a rollback")
	p.Says(t, "dev", true, harness.Words("history shop"), "Rolled back to", harness.Email("dev")+" requested")
	p.Says(t, "dev", true, harness.Words("rollback shop"), "changed nothing", "Older versions need new approvals", "kubectl countersign reinstate shop")
	scene(t, p, "rolled-back")
}

// scene records the objects that the plugin reads.
func scene(t *testing.T, p *harness.PluginCommand, name string) {
	t.Helper()
	if *harness.Record == "" {
		return
	}
	var text bytes.Buffer
	objects := []struct{ resource, namespace, name string }{
		{"approvalpolicies", "", p.Namespace}, {"releases", p.Namespace, harness.ShopName},
		{"deployments", p.Namespace, harness.ShopName + "-blue"}, {"deployments", p.Namespace, harness.ShopName + "-green"},
		{"services", p.Namespace, harness.ShopName}, {"services", p.Namespace, harness.ShopName + "-preview"},
	}
	for _, digest := range p.Await(t, "it exists", func(*v1alpha2.Release) bool { return true }).Status.Digests() {
		objects = append(objects, struct{ resource, namespace, name string }{"controllerrevisions", p.Namespace,
			revision.ObjectName(harness.ShopName, digest)})
	}
	for _, from := range objects {
		o, err := p.Admin.Resource(from.resource, from.namespace).Get(framework.Context(), from.name, metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		o.SetManagedFields(nil)
		raw, err := yaml.Marshal(o.Object)
		if err != nil {
			t.Fatal(err)
		}
		text.WriteString("---\n" + string(raw))
	}
	if err := os.WriteFile(filepath.Join(*harness.Record, name+".yaml"), text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}
