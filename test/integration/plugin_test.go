// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"bytes"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/test/framework"
)

// record is the directory for new golden files of the plugin. The files are about a namespace with
// a readable name: go test -run TestPlugin -args -record=DIRECTORY.
var record = flag.String("record", "", "directory to record scenes for the plugin's golden files in")

// pluginCommand is the built plugin with the kubeconfigs of its users.
type pluginCommand struct {
	*shop
	binary, directory string
}

func newPlugin(t *testing.T, s *shop) *pluginCommand {
	t.Helper()
	return &pluginCommand{shop: s, binary: framework.PluginBinary(t), directory: t.TempDir()}
}

// kubeconfig writes a kubeconfig for a user.
func (p *pluginCommand) kubeconfig(t *testing.T, who string, change func(*rest.Config)) string {
	t.Helper()
	config := rest.CopyConfig(p.people[who].config)
	if change != nil {
		change(config)
	}
	out := api.NewConfig()
	out.Clusters["local"] = &api.Cluster{Server: config.Host, CertificateAuthorityData: config.CAData, CertificateAuthority: config.CAFile}
	out.AuthInfos[who] = &api.AuthInfo{
		Token: config.BearerToken, TokenFile: config.BearerTokenFile,
		ClientCertificateData: config.CertData, ClientKeyData: config.KeyData, ClientCertificate: config.CertFile, ClientKey: config.KeyFile,
	}
	out.Contexts[who] = &api.Context{Cluster: "local", AuthInfo: who, Namespace: p.Namespace}
	out.CurrentContext = who
	file := filepath.Join(p.directory, who+".kubeconfig")
	if err := clientcmd.WriteToFile(*out, file); err != nil {
		t.Fatal(err)
	}
	return file
}

// run runs the plugin as a user. It returns the output, and whether the command succeeded.
func (p *pluginCommand) run(t *testing.T, who string, args ...string) (string, bool) {
	t.Helper()
	return p.runWith(t, p.kubeconfig(t, who, nil), args...)
}

func (p *pluginCommand) runWith(t *testing.T, kubeconfig string, args ...string) (string, bool) {
	t.Helper()
	command := exec.CommandContext(framework.Context(), p.binary, append([]string{"--kubeconfig", kubeconfig}, args...)...)
	var out bytes.Buffer
	command.Stdout, command.Stderr = &out, &out
	err := command.Run()
	t.Logf("kubectl countersign %s\n%s", strings.Join(args, " "), out.String())
	return out.String(), err == nil
}

// says runs the plugin and checks the exit code and parts of the output.
func (p *pluginCommand) says(t *testing.T, who string, well bool, args []string, parts ...string) string {
	t.Helper()
	out, ok := p.run(t, who, args...)
	if ok != well {
		t.Errorf("%s runs %v: success %t, want %t", who, args, ok, well)
	}
	for _, part := range parts {
		if !strings.Contains(out, part) && !strings.Contains(unwrap(out), part) {
			t.Errorf("%s runs %v, which prints\n%s\nwant %q", who, args, out, part)
		}
	}
	return out
}

// unwrap joins the lines that doctor wraps.
func unwrap(out string) string { return strings.Join(strings.Fields(out), " ") }

func words(s string) []string { return strings.Fields(s) }

// TestPlugin uses only the plugin, through the whole life of a Release.
func TestPlugin(t *testing.T) {
	framework.SkipIfShort(t)
	framework.PluginBinary(t) // before the parallel tests start, because the compiler would starve their control planes
	plane := exclusivePool.join(t)
	namespace := "shop"
	if *record == "" {
		namespace = plane.newNamespace(t)
	} else {
		plane.install(t, object(t, "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop}"))
	}
	s := openShopIn(t, plane, namespace)
	for _, who := range []string{"dev", "dana", "alice", "bob"} {
		plane.allow(t, namespace, "view", email(who))
	}
	s.Create(t, policyReaders(t))
	p := newPlugin(t, s)
	t.Run("without rights", p.withoutRights)
	first := p.firstRevision(t)
	second := p.waiting(t)
	p.vetoed(t, second)
	p.gateNotVerified(t, second)
	p.rolledBack(t, first, second)
}

// policyReaders may read all ApprovalPolicies.
func policyReaders(t *testing.T) *unstructured.Unstructured {
	return object(t, `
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
func (p *pluginCommand) withoutRights(t *testing.T) {
	stranger := p.kubeconfig(t, "admin", func(c *rest.Config) {
		c.CertData, c.KeyData, c.CertFile, c.KeyFile, c.BearerToken = nil, nil, "", "", "expired"
	})
	out, ok := p.runWith(t, stranger, "status", shopName)
	if ok || !strings.Contains(out, "Log in again") {
		t.Errorf("with an expired login it says\n%s", out)
	}
	p.addUser(t, "nobody", p.asAccount(t, p.Namespace, "default"))
	p.says(t, "nobody", false, words("status shop"), "you are not allowed to get releases in namespace "+p.Namespace, "countersign-release-viewer")
	p.says(t, "alice", false, words("status shop"), "Release shop not found")
}

func (p *pluginCommand) firstRevision(t *testing.T) string {
	p.Apply(t, "dev", p.manifest(t, "v1", set("spec.observationSeconds", int64(1))))
	digest := p.AwaitTested(t)
	p.says(t, "alice", true, words("status shop"), "AwaitingApproval", "kubectl countersign approve shop")
	p.says(t, "dev", false, words("approve shop --digest "+digest), "You changed this release, so you cannot approve it")
	p.says(t, "alice", false, words("approve shop"), digest, "--digest DIGEST")
	p.says(t, "alice", true, words("approve shop --digest "+digest+" -m tested"), email("alice")+" approved candidate ")
	p.says(t, "bob", true, words("approve shop --digest "+digest), email("bob")+" approved candidate ")
	p.AwaitActive(t, digest)
	p.AwaitStable(t)
	p.says(t, "bob", true, words("status shop"), "Stable", "(active, ")
	p.says(t, "bob", true, words("history shop"), "Promote", email("alice"))
	return digest
}

// waiting applies the second version and gives one of two approvals.
func (p *pluginCommand) waiting(t *testing.T) string {
	p.Apply(t, "dev", p.manifest(t, "v2", set("spec.observationSeconds", int64(300)), set("spec.minReadySeconds", int64(1))))
	digest := p.AwaitTested(t)
	p.says(t, "alice", true, words("diff shop"), "image demoapp (in container app): v1 → v2", "observationSeconds (in the Release): 1 → 300", "Verified: these")
	p.says(t, "alice", true, append(words("approve shop --digest "+digest), "-m", "CHG-481, tested on stage"), "approved")
	p.Await(t, "alice's vote is explained", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "1/2" })
	p.says(t, "bob", true, words("status shop"), "security", "1 more", "members of security", "CHG-481", "You can approve this candidate")
	p.says(t, "dev", true, words("status shop"), "you cannot approve it", "You can reject this candidate")
	p.scene(t, "waiting")
	p.says(t, "alice", false, words("approve shop --digest "+digestTwo), "is not the full digest of a chosen candidate")
	p.says(t, "alice", true, append(words("approve shop --digest "+digest), "-m", "still fine"), "approved")
	p.says(t, "bob", true, words("status shop"), "still fine")
	p.says(t, "alice", true, words("withdraw shop"), "is withdrawn")
	p.says(t, "alice", true, words("withdraw shop"), "nothing to withdraw")
	p.Await(t, "alice's vote is gone", func(r *v1alpha2.Release) bool { return r.Status.Approvals == "0/2" })
	p.says(t, "alice", true, append(words("approve shop --digest "+digest), "-m", "CHG-481, tested on stage"), "approved")
	return digest
}

func (p *pluginCommand) vetoed(t *testing.T, digest string) {
	p.says(t, "bob", true, append(words("reject shop --digest "+digest), "-m", "the image has a known hole"), email("bob")+" rejected")
	p.Await(t, "it is vetoed", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseRejected })
	p.says(t, "dev", true, words("status shop"), "Rejected", email("bob")+" rejected")
	p.scene(t, "vetoed")
	p.says(t, "bob", true, words("withdraw shop"), "is withdrawn")
	p.Await(t, "the rejection is removed", func(r *v1alpha2.Release) bool { return r.Status.Phase == v1alpha2.PhaseAwaitingApproval })
}

// gateNotVerified checks the output while a policy is missing and everybody has approved.
func (p *pluginCommand) gateNotVerified(t *testing.T, digest string) {
	p.says(t, "dev", true, words("pause shop"), "spec.paused of Release "+shopName+" is now true")
	p.AwaitDigest(t)
	p.says(t, "bob", true, append(words("approve shop --digest "+digest), "-m", "the base image is fixed, ours is not affected"), "approved")
	p.awaitApproved(t, v1alpha2.ReasonQuorumMet)
	p.says(t, "admin", true, words("doctor shop"), "passed the self-test", "of their size limit of 100 MiB")
	p.says(t, "alice", true, words("doctor shop"), "warn self-test You are not allowed to read the result of the self-test")
	t.Run("gate", func(t *testing.T) {
		p.withoutObject(t, "validatingadmissionpolicybindings", "votes-are-personal.countersign.dev")
		p.says(t, "dev", true, words("resume shop"), "spec.paused of Release "+shopName+" is now false")
		p.awaitApproved(t, v1alpha2.ReasonGateBroken, "votes-are-personal")
		p.says(t, "admin", false, words("doctor shop"), "ValidatingAdmissionPolicyBinding votes-are-personal.countersign.dev is missing", "the approval gate is broken")
		p.says(t, "alice", false, words("doctor shop"), "ValidatingAdmissionPolicyBinding votes-are-personal.countersign.dev is missing")
		p.scene(t, "gate-broken")
	})
	p.AwaitActive(t, digest)
}

func (p *pluginCommand) rolledBack(t *testing.T, first, second string) {
	p.says(t, "dev", true, words("status shop"), "Observing", "kubectl countersign rollback shop")
	p.says(t, "dev", true, words("rollback shop"), "from v2 to v1")
	p.Await(t, "it is rolled back", func(r *v1alpha2.Release) bool {
		return r.Status.Active.Digest == first && r.Status.Switch.SettleTime != nil && r.Status.Phase == v1alpha2.PhaseRolledBack
	})
	p.says(t, "dev", true, words("status shop"), ": Rolled back", email("dev")+" requested a rollback")
	p.says(t, "dev", true, words("history shop"), "Rolled back to", email("dev")+" requested")
	p.says(t, "dev", true, words("rollback shop"), "changed nothing", "Older versions need new approvals", "kubectl countersign reinstate shop")
	p.scene(t, "rolled-back")
}

// scene records the objects that the plugin reads.
func (p *pluginCommand) scene(t *testing.T, name string) {
	t.Helper()
	if *record == "" {
		return
	}
	var text bytes.Buffer
	objects := []struct{ resource, namespace, name string }{
		{"approvalpolicies", "", p.Namespace}, {"releases", p.Namespace, shopName},
		{"deployments", p.Namespace, shopName + "-blue"}, {"deployments", p.Namespace, shopName + "-green"},
		{"services", p.Namespace, shopName}, {"services", p.Namespace, shopName + "-preview"},
	}
	for _, digest := range p.Await(t, "it exists", func(*v1alpha2.Release) bool { return true }).Status.Digests() {
		objects = append(objects, struct{ resource, namespace, name string }{"controllerrevisions", p.Namespace,
			revision.ObjectName(shopName, digest)})
	}
	for _, from := range objects {
		o, err := p.admin.resource(from.resource, from.namespace).Get(framework.Context(), from.name, metav1.GetOptions{})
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
	if err := os.WriteFile(filepath.Join(*record, name+".yaml"), text.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}
