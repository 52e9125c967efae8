// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/framework"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	patience = time.Minute
	secret   = "of-the-client"
)

// The tests share one installation.
var (
	cluster *stand.Stand
	// front is the proxy before the two processes.
	front *httptest.Server
	// health is the URL of the probes and metrics of one of them.
	health string
	// chat gets the messages for Slack and Teams.
	chat *chatServer
)

// counts are printed at the end.
var counts struct{ pages, violations, forged int }

func TestMain(m *testing.M) {
	if flag.Parse(); testing.Short() {
		return // all tests need a real API server
	}
	dir := check(os.MkdirTemp("", "countersign-web-"))
	defer os.RemoveAll(dir)
	var replicas []string
	var turn atomic.Int64
	front = httptest.NewUnstartedServer(&httputil.ReverseProxy{ErrorLog: silent, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", replicas[turn.Add(1)%2]
	}})
	front.Config.ErrorLog = silent
	front.StartTLS()
	defer front.Close()

	program := check(framework.Build(context.Background(), dir))
	chat = startChat(dir)
	defer chat.Close()
	args := []string{"--web-url=" + front.URL, "--chat-file=" + chat.file}
	cluster = check(stand.Start(context.Background(), stand.Options{Program: program, Args: args, Unlimited: true, Progress: io.Discard}))
	defer func() { must(cluster.Stop()) }()
	for name, content := range map[string]string{"cookie-key": strings.Repeat("k", 32), "client-secret": secret + "\n", "ca.crt": string(cluster.Plane.CA())} {
		must(os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	pages := filepath.Join(dir, "web")
	must(build.Program(context.Background(), "../../..", "./cmd/countersign-web", pages))
	for range 2 {
		address, probes := freeAddress(), freeAddress()
		replica := check(process.Start(process.Spec{Name: "web", Path: pages, Log: filepath.Join(dir, address), Args: []string{
			"--url=" + front.URL, "--issuer=" + cluster.Plane.Issuer().URL, "--client-id=" + identity.Audience, "--secrets=" + dir,
			"--api-server=" + config("admin").Host, "--api-server-ca=" + filepath.Join(dir, "ca.crt"), "--cluster-name=prod-eu",
			"--namespaces=default narrow", "--bind-address=" + address, "--health-probe-bind-address=" + probes,
		}}))
		defer replica.Stop(time.Second)
		replicas, health = append(replicas, address), "http://"+probes
		must(framework.Until(context.Background(), patience, func(context.Context) error {
			response, err := http.Get(health + "/healthz")
			if err != nil {
				return err
			}
			return response.Body.Close()
		}))
	}
	issue(front.URL, nil)
	m.Run()
	fmt.Printf("web: pages=%d axe_violations=%d forged=%d\n", counts.pages, counts.violations, counts.forged)
}

var silent = log.New(io.Discard, "", 0)

// must and check are for the setup, whose errors end all tests.
func must(err error) {
	if err != nil {
		panic(err)
	}
}

func check[T any](value T, err error) T {
	must(err)
	return value
}

func freeAddress() string { return fmt.Sprint("127.0.0.1:", check(process.FreePort())) }

func config(user string) *rest.Config { return check(cluster.Plane.Config(user)) }

func as(user string) client.Client { return check(cluster.Client(user)) }

// issue registers a site at the issuer. edit changes its ID tokens, unless it is nil.
func issue(site string, edit func(*identity.Claims)) {
	cluster.Plane.Issuer().Register(identity.Client{Redirect: site + "/callback", Secret: secret, Edit: edit})
}

func kubectl(t testing.TB, args ...string) {
	t.Helper()
	if err := framework.Kubectl(t.Context(), cluster.Plane, args...); err != nil {
		t.Fatal(err)
	}
}

func eventually(t testing.TB, what func() error) {
	t.Helper()
	if err := framework.Until(t.Context(), patience, func(context.Context) error { return what() }); err != nil {
		t.Fatal(err)
	}
}

// shop is Release shop in a namespace of its own. It needs one approval from qa and one from security.
type shop struct {
	testing.TB
	namespace, path string
}

func newShop(t testing.TB, namespace string) shop {
	t.Helper()
	s := newNamespace(t, namespace)
	must(as("dev").Create(t.Context(), stand.Service(namespace, "shop")))
	must(as("dev").Create(t.Context(), stand.Release(namespace, "shop", "v1")))
	s.candidate()
	return s
}

// newNamespace creates the namespace of a shop, with its policy.
func newNamespace(t testing.TB, namespace string) shop {
	t.Helper()
	s := shop{t, namespace, "/" + namespace + "/shop"}
	kubectl(t, "create", "namespace", namespace)
	kubectl(t, "create", "rolebinding", "approvers", "-n", namespace, "--clusterrole=release-approver", "--group=security", "--group=reviewers")
	must(as("admin").Create(t.Context(), &v1alpha1.ApprovalPolicy{ObjectMeta: metav1.ObjectMeta{Name: namespace}, Spec: v1alpha1.ApprovalPolicySpec{
		Namespaces: []string{namespace}, ValidFor: metav1.Duration{Duration: 24 * time.Hour}, Rules: []v1alpha1.ApprovalRule{
			{Name: "qa", RequiredApprovals: 1, Groups: []string{"qa"}},
			{Name: "security", RequiredApprovals: 1, Groups: []string{"security", "reviewers"}, CanVeto: true},
		},
	}}))
	kubectl(t, "wait", "--for=create", "releaseindex/"+v1alpha1.IndexName, "-n", namespace, "--timeout=60s")
	return s
}

func (s shop) await(done func(*v1alpha1.Release) bool) (rel *v1alpha1.Release) {
	s.Helper()
	admin := as("admin")
	eventually(s, func() error {
		rel = &v1alpha1.Release{}
		if err := admin.Get(s.Context(), client.ObjectKey{Namespace: s.namespace, Name: "shop"}, rel); err != nil || done(rel) {
			return err
		}
		return fmt.Errorf("the Release is %s, and waits for %q", rel.Status.Phase, rel.Status.WaitingFor)
	})
	return rel
}

func (s shop) phase(phase v1alpha1.Phase) *v1alpha1.Release {
	s.Helper()
	return s.await(func(r *v1alpha1.Release) bool {
		return r.Status.Phase == phase && r.Status.ObservedGeneration == r.Generation
	})
}

func (s shop) candidate() string {
	s.Helper()
	return s.phase(v1alpha1.PhaseAwaitingApproval).Status.Candidate.Digest
}

// update changes the Release as its author.
func (s shop) update(version string, env ...corev1.EnvVar) {
	s.Helper()
	next := stand.Release(s.namespace, "shop", version)
	next.Spec.Template.Spec.Containers[0].Env = env
	must(as("dev").Patch(s.Context(), next, client.MergeFrom(stand.Release(s.namespace, "shop", ""))))
}

func (s shop) preview(address string) {
	s.Helper()
	kubectl(s, "--context=dev", "patch", "release", "shop", "-n", s.namespace, "--type=merge", "-p",
		fmt.Sprintf(`{"spec":{"template":{"metadata":{"annotations":{%q:%q}}}}}`, v1alpha1.PreviewURLAnnotation, address))
}

func (s shop) annotate(user string, annotations ...string) {
	s.Helper()
	kubectl(s, append([]string{"--context", user, "annotate", "release", "shop", "-n", s.namespace, "--overwrite"}, annotations...)...)
}

func (s shop) approve(user, comment string) {
	s.Helper()
	before := s.phase(v1alpha1.PhaseAwaitingApproval).Status
	s.annotate(user, v1alpha1.VotePrefix+user+"="+before.Candidate.Digest, v1alpha1.CommentPrefix+user+"="+comment)
	s.await(func(r *v1alpha1.Release) bool { return r.Status.Approvals != before.Approvals })
}

func (s shop) promote() *v1alpha1.Release {
	s.Helper()
	s.approve("alice", "fine")
	s.approve("bob", "fine")
	return s.phase(v1alpha1.PhaseStable)
}

// wantVote checks the vote of bob. An empty value means none.
func (s shop) wantVote(want string) bool {
	s.Helper()
	got := s.await(func(*v1alpha1.Release) bool { return true }).Annotations[v1alpha1.VotePrefix+"bob"]
	if got != want {
		s.Errorf("the vote of bob is %q, want %q", got, want)
	}
	return got == want
}

// contains checks that a text has all wanted parts, and none that begins with an exclamation mark.
func contains(text string, parts ...string) error {
	for _, part := range parts {
		if word, unwanted := strings.CutPrefix(part, "!"); strings.Contains(text, word) == unwanted {
			return fmt.Errorf("want %q in:\n%s", part, text)
		}
	}
	return nil
}
