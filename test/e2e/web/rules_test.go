// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"html"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/countersign-web/server"
	"github.com/countersign/countersign/cmd/kubectl-countersign/command"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/internal/client/pages"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/test/framework"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// agent is an HTTP client with cookies. It can send requests that a browser would not.
type agent struct {
	testing.TB
	*http.Client
	site string
}

type answer struct {
	testing.TB
	header http.Header
	url    *url.URL
	body   string
}

func newAgent(t testing.TB, site string) agent {
	transport := front.Client().Transport.(*http.Transport).Clone()
	transport.TLSClientConfig.RootCAs = transport.TLSClientConfig.RootCAs.Clone()
	transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(cluster.Plane.CA())
	return agent{t, &http.Client{Transport: transport, Jar: check(cookiejar.New(nil))}, site}
}

func (a agent) send(method, path, form string, headers ...string) answer {
	a.Helper()
	request := check(http.NewRequest(method, a.site+path, strings.NewReader(form)))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for pair := range slices.Chunk(headers, 2) {
		request.Header.Set(pair[0], pair[1])
	}
	request.Host = request.Header.Get("Host")
	response, err := a.Do(request)
	if err != nil {
		a.Fatal(err)
	}
	defer response.Body.Close()
	return answer{a.TB, response.Header, response.Request.URL, html.UnescapeString(string(check(io.ReadAll(response.Body))))}
}

func (a agent) get(path string, headers ...string) answer { return a.send("GET", path, "", headers...) }

// callback begins a login, and returns the path to which the issuer sends the person.
func (a agent) callback(user, next string) string {
	return regexp.MustCompile(`id="` + user + `" href="` + a.site + `([^"]+)`).FindStringSubmatch(a.get("/login?next=" + url.QueryEscape(next)).body)[1]
}

func (a agent) signIn(user, next string) answer { return a.get(a.callback(user, next)) }

func (a answer) has(parts ...string) {
	a.Helper()
	if err := contains(a.body, parts...); err != nil {
		a.Error(err)
	}
}

// host serves the pages in this process, with other options.
func host(t *testing.T, api *rest.Config, o server.OIDC) string {
	site := httptest.NewUnstartedServer(nil)
	o.URL, o.Issuer, o.ClientSecret = "https://"+site.Listener.Addr().String(), cluster.Plane.Issuer().URL, secret
	o.CookieKey, o.Client = bytes.Repeat([]byte("k"), 32), newAgent(t, "").Client
	site.Config.Handler = check(server.New(api, pages.Options{}, o))
	site.StartTLS()
	t.Cleanup(site.Close)
	issue(o.URL, nil)
	return o.URL
}

func TestVotes(t *testing.T) {
	s, bob := newShop(t, "votes"), newAgent(t, front.URL)
	bob.signIn("bob", "/me")
	form := "do=approve&comment=CHG-9&digest=" + s.candidate()
	t.Run("sec/227 only a form of the site votes", func(t *testing.T) {
		bob.TB, s.TB = t, t
		bob.get(s.path + "?" + form)
		bob.send("POST", s.path+"?"+form, "")
		for _, header := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Origin", "https://evil.example.com"}, {"Origin", "null"}} {
			bob.send("POST", s.path, form, header...).has("cross-origin")
		}
		if !s.wantVote("") {
			counts.forged++
		}
		for _, path := range []string{s.path, "/nothing", "/style.css"} {
			headers := fmt.Sprint(bob.get(path, "Origin", "https://evil.example.com").header)
			if err := contains(headers, "default-src 'none'", "frame-ancestors 'none'", "form-action 'self'", "no-store", "no-referrer", "!Access-Control"); err != nil {
				t.Error(err)
			}
		}
	})
	t.Run("admission decides", func(t *testing.T) {
		dev := newAgent(t, front.URL)
		dev.signIn("dev", "/me")
		dev.send("POST", s.path, form).has("Nothing was saved", "cannot approve it (signed in as dev@example.com)", "CHG-9", "!admission webhook")
	})
	t.Run("sec/228 the vote is for the changes that the page showed", func(t *testing.T) {
		bob.TB, s.TB = t, t
		bob.send("POST", s.path, form+"&active=other").has("The active revision changed", "CHG-9")
		s.update("v2", corev1.EnvVar{Name: "A", Value: "\u202e"})
		s.candidate()
		bob.send("POST", s.path, form).has("The candidate changed", "CHG-9", `\u202e`, "!\u202e")
		s.wantVote("")
	})
	t.Run("sec/232 changes that are too large can only be rejected", func(t *testing.T) {
		bob.TB, s.TB = t, t
		var env []corev1.EnvVar
		for _, name := range []string{"a", "b", "c", "d", "e"} {
			must(as("dev").Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: s.namespace, Name: name}, Data: map[string]string{"a": strings.Repeat("'", 1e6)}}))
			from := &corev1.ConfigMapKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: name}, Key: "a"}
			env = append(env, corev1.EnvVar{Name: name, ValueFrom: &corev1.EnvVarSource{ConfigMapKeyRef: from}})
		}
		for _, n := range []int{1, 5} { // too large to show, and too large to read
			s.update("v3", env[:n]...)
			bob.send("POST", s.path, "do=approve&digest="+s.candidate()).has("Nothing was saved", "too large for this page", `id="reject"`, `!id="approve"`)
		}
		s.wantVote("")
	})
	t.Run("an old tab does not replace a veto", func(t *testing.T) {
		bob.TB, s.TB = t, t
		s.update("v4", corev1.EnvVar{Name: "A"})
		digest := s.candidate()
		bob.send("POST", s.path, "do=reject&digest="+digest)
		bob.send("POST", s.path, "do=approve&digest="+digest).has("You have rejected")
		bob.send("POST", s.path, "do=withdraw&own=approve&digest="+digest).has("You have rejected")
		s.wantVote(v1alpha1.RejectPrefix + digest)
	})
	t.Run("sec/233 a faulty spec does not keep a veto out", func(t *testing.T) {
		bob.TB, s.TB = t, t
		s.update("v5", corev1.EnvVar{Name: "A"})
		digest := s.candidate()
		missing := &corev1.ConfigMapKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: "missing"}, Key: "a"}
		s.update("v5", corev1.EnvVar{Name: "A", ValueFrom: &corev1.EnvVarSource{ConfigMapKeyRef: missing}})
		bob.get(s.path).has(`id="reject"`, `!id="approve"`, "Somebody has changed the spec, so nobody can approve", "demoapp:v5", "!configMapKeyRef")
		bob.send("POST", s.path, "do=reject&digest="+digest)
		s.update("v5", corev1.EnvVar{Name: "A"})
		s.phase(v1alpha1.PhaseHalted)
	})
	t.Run("the Release is gone", func(t *testing.T) {
		bob.TB = t
		kubectl(t, "delete", "release", "shop", "-n", s.namespace)
		bob.send("POST", s.path, form).has("This release does not exist", "Your vote was not saved", "CHG-9")
	})
}

func TestLogin(t *testing.T) {
	const signInPage = "<h1>Sign in</h1>"
	t.Run("sec/229 only to the site itself", func(t *testing.T) {
		for _, next := range []string{"//evil.example.com", `/\evil.example.com`, "https://evil.example.com", "@evil.example.com", "/\t/evil.example.com"} {
			if got := newAgent(t, front.URL).signIn("bob", next).url.String(); got != front.URL+"/" {
				t.Errorf("%q ends at %s", next, got)
			}
		}
		newAgent(t, front.URL).get("/login", "Host", "evil.example.com", "X-Forwarded-Host", "evil.example.com").has(signInPage, "!evil")
	})
	t.Run("sec/229 only in the browser that began it", func(t *testing.T) {
		victim, stolen := newAgent(t, front.URL), newAgent(t, front.URL).callback("mallory", "/me")
		victim.get(stolen).has("did not begin the login")
		_, state, _ := strings.Cut(victim.callback("bob", "/me"), "&")
		victim.get(stolen).has("did not begin the login")
		victim.get(strings.Split(stolen, "&")[0] + "&" + state).has("invalid_grant")
	})
	t.Run("sec/229 only with a valid ID token", func(t *testing.T) {
		site := host(t, config("admin"), server.OIDC{ClientID: "pages", AccessToken: true})
		newAgent(t, site).signIn("bob", "/me").has("bob@example.com")
		cluster.Plane.Issuer().Register(identity.Client{Redirect: site + "/callback", Secret: secret, Forged: true})
		newAgent(t, site).signIn("bob", "/me").has("The login failed", "signature")
		for _, edit := range []func(*identity.Claims){
			func(c *identity.Claims) { c.Nonce = "other" },
			func(c *identity.Claims) { c.Audience = []string{"other"} },
			func(c *identity.Claims) { c.Issuer = "https://other.example.com" },
			func(c *identity.Claims) { c.Expiry = c.NotBefore },
		} {
			issue(site, edit)
			newAgent(t, site).signIn("bob", "/me").has("The login failed")
		}
	})
	t.Run("sec/229 cookies", func(t *testing.T) {
		issue(front.URL, func(c *identity.Claims) { c.Groups = append(c.Groups, strings.Repeat("many", 1500)) })
		defer issue(front.URL, nil)
		a := newAgent(t, front.URL)
		callback := a.callback("bob", "/")
		a.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
		lines := a.get(callback).header.Values("Set-Cookie")
		a.CheckRedirect = nil
		for _, line := range lines {
			plain, _ := base64.RawURLEncoding.DecodeString(check(http.ParseSetCookie(line)).Value)
			if err := contains(line+string(plain), "__Host-", "HttpOnly", "Secure", "SameSite=Lax", "!eyJhbGc"); err != nil || len(line) > 3800 {
				t.Errorf("a cookie of %d bytes: %v", len(line), err)
			}
		}
		for range 2 { // once for each process
			a.get("/me").has("manymany")
		}
		agent{t, a.Client, host(t, config("admin"), server.OIDC{ClientID: identity.Audience})}.get("/me").has(signInPage) // same key, other site
		a.Jar.SetCookies(check(url.Parse(front.URL)), []*http.Cookie{{Name: "__Host-login-1", Value: strings.Repeat("A", 3600), Path: "/"}})
		a.get("/me").has(signInPage)
	})
	t.Run("the API server does not accept it", func(t *testing.T) {
		newAgent(t, host(t, config("admin"), server.OIDC{ClientID: "pages"})).signIn("bob", "/").
			has("does not accept your login", "issuer "+cluster.Plane.Issuer().URL, "audience pages", "kubectl countersign web")
	})
	t.Run("the API server is away", func(t *testing.T) {
		a := newAgent(t, host(t, &rest.Config{Host: "https://" + freeAddress()}, server.OIDC{ClientID: identity.Audience}))
		a.signIn("bob", "/").has("The cluster does not answer")
		a.send("POST", "/a/b", "do=approve&comment=CHG-9").has("Your vote was not saved", "CHG-9", "Review again")
	})
	newAgent(t, health).get("/metrics").has(`countersign_web_request_duration_seconds_count{code="200"`)
}

// serveLocally returns the address of the pages, without the final slash.
func serveLocally(t *testing.T, s *session.Session) string {
	listener, handler, address, err := command.ListenLocally(s, pages.Options{SystemNamespace: framework.Namespace}, 0)
	must(err)
	go func() { _ = command.Serve(t.Context(), listener, handler) }()
	return strings.TrimSuffix(address, "/")
}

func TestLoopback(t *testing.T) {
	t.Run("sec/230", func(t *testing.T) {
		address := check(url.Parse(serveLocally(t, check(session.New(config("bob"), "")))))
		a := newAgent(t, "http://127.0.0.1:"+address.Port())
		a.get(address.Path + "/me").has("bob@example.com")
		a.get(address.Path+"/me", "Host", "evil.example.com:"+address.Port()).has("Use the address")
		for _, path := range []string{"/", "/me", address.Path[:20] + "/me", address.Path + "x/me"} {
			a.get(path).has("Use the address", "!"+address.Path)
		}
		if c, err := net.DialTimeout("tcp", "127.0.0.2:"+address.Port(), time.Second); err == nil {
			t.Error("it listens on other addresses", c.Close())
		}
	})
}

// Admission prevents this change, so this test makes it on the way to the page.
func TestPagesVerifyWhatTheyRead(t *testing.T) {
	s, bob := newShop(t, "tampered"), check(session.New(config("bob"), ""))
	active := s.promote().Status.Active.Digest
	bob.Client = interceptor.NewClient(bob.Client, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
			err := c.Get(ctx, key, o)
			if d, is := o.(*appsv1.ControllerRevision); is {
				d.Data.Raw = bytes.ReplaceAll(d.Data.Raw, []byte("demoapp:v2"), []byte("harmless"))
			}
			return err
		},
	})
	a := newAgent(t, serveLocally(t, bob))
	a.send("POST", s.path, "do=approve&digest="+active).has("Users get v1", "!Nothing was saved") // sent twice
	s.update("v2")
	a.send("POST", s.path, "do=approve&active="+active+"&digest="+s.candidate()).has("Nothing was saved", "has other content", "!harmless", `!id="approve"`)
	s.wantVote(active)
}

// The person has nothing but a RoleBinding to release-approver.
func TestApproverOfOneNamespace(t *testing.T) {
	s := newShop(t, "narrow")
	active := s.promote().Status.Active.Digest
	s.update("v2")
	form := "do=approve&active=" + active + "&digest=" + s.candidate()
	defer issue(front.URL, nil)
	issue(front.URL, func(c *identity.Claims) { c.Groups, c.ID = []string{"reviewers"}, "" })
	newAgent(t, front.URL).signIn("carol", s.path).has("does not prove that you signed in personally", `!id="approve"`)

	issue(front.URL, func(c *identity.Claims) { c.Groups = []string{"reviewers"} })
	a := newAgent(t, front.URL)
	a.signIn("carol", "/").has("1 release waits for you", "only these namespaces: narrow.")
	a.get(s.path).has("Your approval counts if a policy names you", `id="approve"`, "!You have no veto", "Verified: these", "shop v1 → v2")
	a.get(s.path + "/history").has("approved by alice@example.com")
	a.get("/default/shop").has("You do not have access")
	a.send("POST", s.path, form).has("You approved this candidate")
	s.await(func(r *v1alpha1.Release) bool { return r.Status.Approvals == "1/2" })
	kubectl(t, "create", "clusterrolebinding", "narrow-policies", "--clusterrole=policy-viewer", "--group=policy-readers")
	issue(front.URL, func(c *identity.Claims) { c.Groups = []string{"reviewers", "policy-readers"} })
	newAgent(t, front.URL).signIn("erin", s.path).has("Your approval is not needed", `!id="approve"`, `id="reject"`)
}

func TestLinks(t *testing.T) {
	s := newShop(t, "links")
	rel, want := s.phase(v1alpha1.PhaseAwaitingApproval), front.URL+s.path
	if got := rel.Annotations["link.argocd.argoproj.io/external-link"]; got != want {
		t.Errorf("Argo CD links to %q", got)
	}
	if err := contains(view.ReportOf(&view.World{Release: *rel}).Text(view.Style{}), want); err != nil {
		t.Error(err)
	}
	eventually(t, func() error {
		var list corev1.EventList
		must(as("admin").List(t.Context(), &list, client.InNamespace(s.namespace), client.MatchingFields{"reason": "ChecksPassed"}))
		return contains(list.String(), want)
	})
}
