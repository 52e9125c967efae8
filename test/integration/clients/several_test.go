// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"bytes"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/cmd/kubectl-countersign/command"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// fleet has Releases shop and mail in cluster prod, and Release shop in cluster dr.
type fleet struct {
	plugin   *harness.PluginCommand
	prod, dr *harness.Shop
	all      []fleetMember
}

type fleetMember struct {
	*framework.App
	in *harness.Shop
}

func newFleetMember(in *harness.Shop, name string) fleetMember {
	return fleetMember{App: &framework.App{Cluster: in.Cluster, Namespace: in.Namespace, Name: name}, in: in}
}

// wholeFleet chooses all Releases of the fleet.
const wholeFleet = " -l app.kubernetes.io/part-of=shop --contexts prod,dr"

// TestOneDecisionForTwoClusters has two API servers, each with its own operator, keys and identity provider.
func TestOneDecisionForTwoClusters(t *testing.T) {
	harness.ExclusivePool.Join(t)
	second := harness.SharedPlane(t)
	f := &fleet{prod: harness.OpenShop(t), dr: harness.OpenShopIn(t, second, second.NewNamespace(t))}
	f.plugin = harness.NewPlugin(t, f.prod)
	f.all = []fleetMember{newFleetMember(f.prod, "mail"), newFleetMember(f.prod, "shop"), newFleetMember(f.dr, "shop")}
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"a script must name the digests that it saw", f.script},
		{"with one cluster unreachable, no vote is cast", f.unreachable},
		{"one command approves three Releases", f.approves},
		{"if one vote would be refused, none is cast", f.oneRefuses},
		{"each vote names a digest that the person saw", f.changesMeanwhile},
		{"each cluster decides alone", f.alone},
		{"an unreachable cluster stops no rollback", f.rollsBack},
	} {
		if !t.Run(step.name, step.run) {
			return // each step continues the one before it
		}
	}
}

func (m fleetMember) applyVersion(t *testing.T, who, version string, changes ...func(*unstructured.Unstructured)) {
	t.Helper()
	if m.Name != harness.ShopName {
		m.in.CreateAsDev(t, framework.Unstructured(t, framework.NewService(m.Namespace, m.Name)))
	}
	o := m.in.ManifestInGit(t, version, append(changes, harness.Set("spec.services", []any{harness.FieldsOf{"name": m.Name}}))...)
	o.SetName(m.Name)
	o.SetLabels(map[string]string{"app.kubernetes.io/part-of": "shop"})
	m.in.Apply(t, who, o)
}

func (f *fleet) digests(t *testing.T) (all []string) {
	t.Helper()
	for _, m := range f.all {
		all = append(all, m.AwaitTested(t))
	}
	return all
}

func naming(digests ...string) string { return " --digest " + strings.Join(digests, ",") }

// kubeconfig has the contexts prod and dr of a person. Nothing listens at the address of context down.
func (f *fleet) kubeconfig(t *testing.T, who string) string {
	t.Helper()
	out := api.NewConfig()
	for name, s := range map[string]*harness.Shop{"prod": f.prod, "dr": f.dr, "down": f.dr} {
		config := s.People[who].Config
		out.Clusters[name] = &api.Cluster{Server: config.Host, CertificateAuthorityData: config.CAData, CertificateAuthority: config.CAFile}
		out.AuthInfos[name] = &api.AuthInfo{Token: config.BearerToken, TokenFile: config.BearerTokenFile}
		out.Contexts[name] = &api.Context{Cluster: name, AuthInfo: name, Namespace: s.Namespace}
	}
	out.Clusters["down"].Server = "https://127.0.0.1:1"
	file := filepath.Join(t.TempDir(), "kubeconfig")
	if err := clientcmd.WriteToFile(*out, file); err != nil {
		t.Fatal(err)
	}
	return file
}

// says runs the built plugin without a terminal.
func (f *fleet) says(t *testing.T, who, args string, succeeds bool, parts ...string) string {
	t.Helper()
	out, ok := f.plugin.RunWith(t, f.kubeconfig(t, who), harness.Words(args)...)
	harness.WantsOutput(t, out, ok == succeeds, parts)
	return out
}

// slowAnswer is a person who reads for a while before they answer.
type slowAnswer struct {
	io.Reader
	meanwhile func()
}

func (a slowAnswer) Read(p []byte) (int, error) {
	a.meanwhile()
	return a.Reader.Read(p)
}

// asks runs the plugin in this process, as in a terminal. It calls meanwhile while the question is open.
func (f *fleet) asks(t *testing.T, who, args, answer string, meanwhile func(), succeeds bool, parts ...string) {
	t.Helper()
	var out bytes.Buffer
	streams := genericiooptions.IOStreams{In: slowAnswer{strings.NewReader(answer + "\n"), meanwhile}, Out: &out, ErrOut: &out}
	flags := genericclioptions.NewConfigFlags(false)
	*flags.KubeConfig = f.kubeconfig(t, who)
	root := command.New(streams, command.Terminal{Interactive: true}, session.FromFlags(flags, streams))
	root.SetArgs(harness.Words(args))
	err := root.ExecuteContext(t.Context())
	t.Logf("kubectl countersign %s\n%s%s", args, out.String(), harness.Text(err))
	harness.WantsOutput(t, out.String()+harness.Text(err), (err == nil) == succeeds, parts)
	if n := strings.Count(out.String(), "[y/N]"); n != 1 {
		t.Errorf("the plugin asked %d questions", n)
	}
}

// wantsVotes compares the votes of a person on all Releases.
func (f *fleet) wantsVotes(t *testing.T, who string, want ...string) {
	t.Helper()
	var got []string
	for _, m := range f.all {
		got = append(got, m.Release(t).Annotations[v1alpha2.VotePrefix+who])
	}
	if !slices.Equal(got, want) {
		t.Errorf("the votes of %s are %q, want %q", who, got, want)
	}
}

func (f *fleet) awaitAllActive(t *testing.T, digests ...string) {
	t.Helper()
	for i, digest := range digests {
		f.all[i].Await(t, "the revision is active", func(r *v1alpha2.Release) bool {
			return r.Status.Active != nil && r.Status.Active.Digest == digest && r.Status.Active.CompletionTime != nil && r.Status.Switch.SettleTime != nil
		})
	}
}

func (f *fleet) script(t *testing.T) {
	for _, m := range f.all {
		m.applyVersion(t, "dev", "v1")
	}
	d := f.digests(t)
	f.says(t, "alice", "status"+wholeFleet, true, "Context prod", "mail", "Context dr", "AwaitingApproval")
	f.says(t, "alice", "approve"+wholeFleet, false, append(d, "--digest is required without a terminal")...)
	f.says(t, "alice", "approve"+wholeFleet+naming(d[:2]...), false, "--digest does not name the full digest of the current candidate", "--context dr")
	f.says(t, "alice", "approve"+wholeFleet+naming(d...)+","+harness.DigestTwo, false, harness.DigestTwo+" is not the full digest")
	f.says(t, "alice", "approve"+wholeFleet+" --context prod", false, "are mutually exclusive")
	f.wantsVotes(t, "alice", "", "", "")
}

func (f *fleet) unreachable(t *testing.T) {
	const chosen = " -l app.kubernetes.io/part-of=shop --contexts prod,down"
	f.says(t, "alice", "approve"+chosen+naming(f.digests(t)...), false, "cannot reach the API server", "the plugin changed no vote", "--partial")
	f.wantsVotes(t, "alice", "", "", "")
	f.says(t, "alice", "status"+chosen, false, "mail", "cannot reach the API server")
}

func (f *fleet) approves(t *testing.T) {
	d := f.digests(t)
	f.says(t, "alice", "approve"+wholeFleet+naming(d...)+" -m CHG-481", true, "Approved 3 Releases.")
	f.wantsVotes(t, "alice", d...)
	f.says(t, "alice", "approve"+wholeFleet+naming(d...), true, "It already has your vote", "There is nothing to do.")
	if got := f.all[2].Release(t).Annotations[v1alpha2.CommentPrefix+"alice"]; got != "CHG-481" {
		t.Errorf("after the repetition, the comment is %q", got)
	}
	f.asks(t, "bob", "approve shop mail --contexts prod,dr", "n", func() {}, false, "canceled")
	f.wantsVotes(t, "bob", "", "", "")
	f.asks(t, "bob", "approve shop mail --contexts prod,dr", "y", func() {}, true, "Approve 3 Releases?", "Approved 3 Releases.")
	f.awaitAllActive(t, d...)
	f.says(t, "bob", "approve"+wholeFleet+naming(d...), true, "There is nothing to do.")
	f.says(t, "bob", "reject"+wholeFleet+naming(d...), false, "is already promoted")
}

// oneRefuses makes alice an author in the last cluster. Only its admission refuses her vote.
func (f *fleet) oneRefuses(t *testing.T) {
	before := f.all[2].Release(t).Annotations[v1alpha2.VotePrefix+"alice"]
	f.dr.Allow(t, f.dr.Namespace, "countersign-release-author", harness.Email("alice"))
	f.all[0].applyVersion(t, "dev", "v2")
	f.all[1].applyVersion(t, "dev", "v2")
	first := []string{f.all[0].Release(t).Status.Active.Digest, f.all[1].Release(t).Status.Active.Digest}
	f.all[0].AwaitTested(t) // meanwhile, RBAC learns the new role
	f.all[2].applyVersion(t, "alice", "v2", harness.Set("spec.minReadySeconds", int64(1)))
	d := f.digests(t)
	out := f.says(t, "alice", "approve"+wholeFleet, false, "Differences between clusters", "Only in dr/")
	const difference = "+ minReadySeconds: 1"
	const image = "Deployment with the Release's name\n  ~ template.spec.containers[app].image" // the same in all three Releases
	if at := strings.Index(out, difference); strings.Count(out, image) != 1 || at < 0 || at > strings.Index(out, image) {
		t.Errorf("want %q, and then %q once:\n%s", difference, image, out)
	}
	f.says(t, "alice", "approve"+wholeFleet+naming(d...), false, "(signed in as alice@example.com)", "the plugin changed no vote")
	f.wantsVotes(t, "alice", first[0], first[1], before)
	f.says(t, "alice", "approve"+wholeFleet+naming(d...)+" --partial", false, "Approved 2 Releases.", "did not reach every Release")
	f.wantsVotes(t, "alice", d[0], d[1], before)
}

func (f *fleet) changesMeanwhile(t *testing.T) {
	var before []string
	for _, m := range f.all {
		before = append(before, m.Release(t).Annotations[v1alpha2.VotePrefix+"bob"])
	}
	f.asks(t, "bob", "approve"+wholeFleet, "y", func() {
		f.all[2].applyVersion(t, "dev", "v3")
		f.all[2].AwaitTested(t)
	}, false, "changed while you were reading", "the plugin changed no vote")
	f.wantsVotes(t, "bob", before...)

	d := f.digests(t)
	late := newFleetMember(f.dr, "late")
	f.asks(t, "bob", "reject"+wholeFleet, "y", func() {
		late.applyVersion(t, "dev", "v1")
		late.AwaitTested(t)
	}, true, "Rejected 3 Releases.")
	f.wantsVotes(t, "bob", v1alpha2.RejectPrefix+d[0], v1alpha2.RejectPrefix+d[1], v1alpha2.RejectPrefix+d[2])
	if got := late.Release(t).Annotations[v1alpha2.VotePrefix+"bob"]; got != "" {
		t.Errorf("a Release that the person never saw has the vote %q", got)
	}
	const three = " shop mail --contexts prod,dr"
	f.says(t, "bob", "reject"+three+naming(d...), true, "There is nothing to do.")
	f.says(t, "bob", "approve"+three+naming(d...), false, "First withdraw your vote")
	f.says(t, "bob", "withdraw"+three, false, "can allow the promotion of "+d[2], "--digest is required")
	f.says(t, "bob", "withdraw"+three+naming(d...), true, "Withdrew your vote on 3 Releases.")
	f.says(t, "bob", "withdraw"+three+naming(d...), true, "There is nothing to do.")
	f.wantsVotes(t, "bob", "", "", "")
}

// alone gives both clusters the vote of bob. Only prod also has that of alice.
func (f *fleet) alone(t *testing.T) {
	d := f.digests(t)
	framework.ExpectDenied(t, "a vote with the digest of the other cluster", f.dr.TryApprove(t, "bob", d[1]), "candidate")
	f.says(t, "bob", "approve shop mail --contexts prod,dr"+naming(d...), true, "Approved 3 Releases.")
	f.awaitAllActive(t, d[:2]...)
	f.all[2].Await(t, "it still waits for qa", func(r *v1alpha2.Release) bool {
		return r.Status.Approvals == "1/2" && r.Status.Active.Digest != d[2]
	})
}

func (f *fleet) rollsBack(t *testing.T) {
	targets := []string{f.all[0].Release(t).Status.Active.Replaced, f.all[1].Release(t).Status.Active.Replaced}
	f.says(t, "dev", "rollback shop mail --contexts down,prod", false, "--yes is required")
	if got := f.all[0].Release(t).Annotations[v1alpha2.RollbackAnnotation]; got != "" {
		t.Errorf("the plugin requested %q without a confirmation", got)
	}
	f.says(t, "dev", "rollback shop mail --contexts down,prod --yes", false, "cannot reach the API server", "Requested a rollback of 2 Releases.")
	for i, target := range targets {
		f.all[i].Await(t, "it is rolled back", func(r *v1alpha2.Release) bool { return r.Status.Active.Digest == target })
	}
	f.says(t, "dev", "rollback shop mail --contexts prod --yes", true, "It was already rolled back", "There is nothing to do.")
}
