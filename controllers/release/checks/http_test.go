// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func target(t *testing.T, handler http.HandlerFunc) Target {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	at, err := netip.ParseAddrPort(strings.TrimPrefix(server.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	return Target{Pod: "shop-0", IP: at.Addr().String(), Port: int32(at.Port())}
}

func replies(code int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }
}

// longTimeout is the timeout of a test that expects an answer, in seconds. It is long enough for a
// slow machine.
const longTimeout = 30

// put sends the request of a check to one Pod, as the Prober does.
func put(t *testing.T, c v1alpha2.Check, to Target, objects ...client.Object) error {
	t.Helper()
	if c.TimeoutSeconds == 0 {
		c.TimeoutSeconds = longTimeout
	}
	return putRun(t, Run{Check: c, Targets: []Target{to}}, to, objects...)
}

func putRun(t *testing.T, run Run, to Target, objects ...client.Object) error {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := errors.Join(corev1.AddToScheme(scheme), v1alpha2.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	ask, err := newAsker(fake.NewClientBuilder().WithScheme(scheme).WithObjects(objects...).Build(), system).newQuestion(t.Context(), shop, run)
	if err != nil {
		return err
	}
	return withTimeout(ask, run)(t.Context(), to)
}

// answers fails the test unless the error contains a text. An empty text means no error.
func answers(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
		t.Errorf("got %v, want %q", err, want)
	}
	if err != nil && strings.Contains(err.Error(), "hidden") {
		t.Errorf("the error repeats the answer: %v", err)
	}
}

func says(body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(body)) }
}

// requires returns status 500 unless the request is right.
func requires(right func(*http.Request) bool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !right(r) {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}
}

func hangs(_ http.ResponseWriter, r *http.Request) {
	select {
	case <-r.Context().Done():
	case <-time.After(10 * time.Second):
	}
}

// raw sends these bytes instead of an HTTP answer.
func raw(answer string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := w.(http.Hijacker).Hijack()
		if err == nil {
			_, _ = conn.Write([]byte(answer))
			_ = conn.Close()
		}
	}
}

func TestHTTP(t *testing.T) {
	path := v1alpha2.HTTPCheck{Path: "/healthz?deep=1"}
	for name, tc := range map[string]struct {
		check   v1alpha2.HTTPCheck
		handler http.HandlerFunc
		timeout int32
		want    string // part of the error; empty for success
	}{
		"200":                 {handler: replies(200)},
		"204":                 {handler: replies(204)},
		"399":                 {handler: replies(399)},
		"400":                 {check: path, handler: replies(400), want: "Pod shop-0 returned 400 Bad Request to /healthz?deep=1"},
		"500":                 {handler: replies(500), want: "500"},
		"a status of its own": {handler: replies(599), want: "Pod shop-0 returned 599 to /"},
		"it requests the path": {check: path, handler: requires(func(r *http.Request) bool {
			return r.Method == http.MethodGet && r.URL.String() == "/healthz?deep=1" && r.Header.Get("User-Agent") == "countersign-check"
		})},
		"method and body": {check: v1alpha2.HTTPCheck{Method: "POST", Body: "ping"}, handler: requires(func(r *http.Request) bool {
			body, _ := io.ReadAll(r.Body)
			return r.Method == "POST" && string(body) == "ping"
		})},
		"headers": {check: v1alpha2.HTTPCheck{HTTPHeaders: []v1alpha2.HTTPHeader{
			{Name: "host", Value: "shop.example"}, {Name: "x-a", Value: "1"}, {Name: "X-A", Value: "2"}, {Name: "user-agent", Value: "me"},
		}}, handler: requires(func(r *http.Request) bool {
			return r.Host == "shop.example" && slices.Equal(r.Header["X-A"], []string{"1", "2"}) && slices.Equal(r.Header["User-Agent"], []string{"me"})
		})},
		"a status that is listed":               {check: v1alpha2.HTTPCheck{Statuses: []v1alpha2.StatusRange{"200", "404"}}, handler: replies(404)},
		"in a range, first":                     {check: v1alpha2.HTTPCheck{Statuses: []v1alpha2.StatusRange{"418-420"}}, handler: replies(418)},
		"in a range, last":                      {check: v1alpha2.HTTPCheck{Statuses: []v1alpha2.StatusRange{"418-420"}}, handler: replies(420)},
		"below a range":                         {check: v1alpha2.HTTPCheck{Statuses: []v1alpha2.StatusRange{"418-420"}}, handler: replies(417), want: "417"},
		"above a range":                         {check: v1alpha2.HTTPCheck{Statuses: []v1alpha2.StatusRange{"418-420"}}, handler: replies(421), want: "421"},
		"one that is not listed":                {check: v1alpha2.HTTPCheck{Statuses: []v1alpha2.StatusRange{"204"}}, handler: replies(200), want: "returned 200 OK"},
		"the text":                              {check: v1alpha2.HTTPCheck{BodyContains: "UP"}, handler: says(`{"status":"UP"}`)},
		"another text":                          {check: v1alpha2.HTTPCheck{BodyContains: "UP"}, handler: says("hidden"), want: "returned 200 OK to /, but its first 64 KiB do not contain the text of bodyContains"},
		"a match":                               {check: v1alpha2.HTTPCheck{BodyMatches: `^version: \d+$`}, handler: says("version: 12")},
		"no match":                              {check: v1alpha2.HTTPCheck{BodyMatches: `^version: \d+$`}, handler: says("hidden: 12"), want: "do not match bodyMatches"},
		"no expression":                         {check: v1alpha2.HTTPCheck{BodyMatches: `(`}, handler: says("("), want: "bodyMatches is not a valid regular expression"},
		"a text beyond the size limit":          {check: v1alpha2.HTTPCheck{BodyContains: "UP"}, handler: says(strings.Repeat(" ", bodyLimit) + "UP"), want: "but its first 64 KiB do not contain"},
		"a text at the end of it":               {check: v1alpha2.HTTPCheck{BodyContains: "UP"}, handler: says(strings.Repeat(" ", bodyLimit-2) + "UP and more")},
		"the body of a failure is not reported": {handler: func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "hidden", http.StatusServiceUnavailable) }, want: "503 Service Unavailable"},
		"a redirect is an answer and is not followed": {handler: func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/" {
				t.Errorf("it asked for %s", r.URL)
			}
			http.Redirect(w, r, "/elsewhere", http.StatusFound)
		}},
		"one that hangs": {handler: hangs, timeout: 1, want: "Pod shop-0 did not respond within 1 s"},
		"an answer that breaks off": {handler: func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "100")
			_, _ = w.Write([]byte("x"))
		}, want: "closed the connection before the end of its response"},
		"a long answer": {handler: says(strings.Repeat("x", 4*bodyLimit))},
		"a head without an end": {handler: func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-A", strings.Repeat("x", 2*headerLimit))
		}, want: "sent an invalid response"},
		"a long head": {handler: func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("X-A", strings.Repeat("x", headerLimit*3/4))
		}},
		"an answer that is not HTTP":  {handler: raw("SSH-2.0-hidden\r\n"), want: "sent an invalid response"},
		"a reason of its own":         {handler: raw("HTTP/1.1 503 hidden\r\n\r\n"), want: "503 Service Unavailable"},
		"nothing at all":              {handler: raw(""), want: "closed the connection"},
		"an invalid path":             {check: v1alpha2.HTTPCheck{Path: "/%zz"}, handler: replies(200), want: "the HTTP request is invalid"},
		"one that does not speak TLS": {check: v1alpha2.HTTPCheck{TLS: &v1alpha2.CheckTLS{InsecureSkipVerify: true}}, handler: replies(200), want: "does not speak TLS"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if tc.check.Path == "" {
				tc.check.Path = "/"
			}
			answers(t, put(t, v1alpha2.Check{HTTP: &tc.check, TimeoutSeconds: tc.timeout}, target(t, tc.handler)), tc.want)
		})
	}
}

func TestPortWithoutAServer(t *testing.T) {
	to := target(t, replies(200))
	to.Port = 0
	http, tcp := v1alpha2.HTTPCheck{Path: "/", Port: intstr.FromString("web")}, v1alpha2.TCPCheck{Port: intstr.FromString("web")}
	answers(t, put(t, v1alpha2.Check{HTTP: &http}, to), "no container port with the name web, but http.port uses it")
	answers(t, put(t, v1alpha2.Check{TCP: &tcp}, to), "no container port with the name web, but tcp.port uses it")
	to.Port = 1 // no program uses this port
	answers(t, put(t, v1alpha2.Check{HTTP: &http}, to), "Pod shop-0 refused the connection")
	answers(t, put(t, v1alpha2.Check{TCP: &tcp}, to), "Pod shop-0 refused the connection")
	err := put(t, v1alpha2.Check{}, to)
	if !isUnclear(err) {
		t.Errorf("a check that asks nothing: %v", err)
	}
}

// A Pod can send any number of bytes, such as certificates, but the check reads only a limited
// number.
func TestReceivedIsBounded(t *testing.T) {
	t.Run("sec/99", func(t *testing.T) {
		conn, err := dialWithReadLimit(t.Context(), "tcp", targetAddress(target(t, raw(strings.Repeat("x", 2*connectionReadLimit)))))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		if _, err := io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(conn); len(got) != connectionReadLimit {
			t.Errorf("%d bytes are taken (%v)", len(got), err)
		}
	})
}

// A Pod that never finishes the TLS handshake cannot keep the connection open.
func TestHandshakeEndsWithTheRequest(t *testing.T) {
	t.Run("sec/99", func(t *testing.T) {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer listener.Close()
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			if conn, err := listener.Accept(); err == nil {
				_, _ = io.Copy(io.Discard, conn)
			}
		}()
		at := listener.Addr().(*net.TCPAddr)
		check := v1alpha2.HTTPCheck{Path: "/", TLS: &v1alpha2.CheckTLS{InsecureSkipVerify: true}}
		answers(t, put(t, v1alpha2.Check{HTTP: &check, TimeoutSeconds: 1}, Target{Pod: "shop-0", IP: at.IP.String(), Port: int32(at.Port)}), "did not respond within 1 s")
		select {
		case <-ended:
		case <-time.After(longTimeout * time.Second):
			t.Error("the connection is still open")
		}
	})
}

func TestTCP(t *testing.T) {
	answers(t, put(t, v1alpha2.Check{TCP: &v1alpha2.TCPCheck{}}, target(t, hangs)), "")
}

// Each request opens a new connection, because an old one can reach a Pod that is no longer a
// target.
func TestConnectionsAreNotKept(t *testing.T) {
	var opened atomic.Int32
	server := httptest.NewUnstartedServer(replies(200))
	server.Config.ConnState = func(_ net.Conn, s http.ConnState) {
		if s == http.StateNew {
			opened.Add(1)
		}
	}
	server.Start()
	defer server.Close()
	at := netip.MustParseAddrPort(strings.TrimPrefix(server.URL, "http://"))
	ask := httpQuestion(v1alpha2.HTTPCheck{Path: "/"}, nil)
	for range 3 {
		if err := ask(t.Context(), Target{Pod: "p", IP: at.Addr().String(), Port: int32(at.Port())}); err != nil {
			t.Fatal(err)
		}
	}
	if n := opened.Load(); n != 3 {
		t.Errorf("%d connections for three questions", n)
	}
}
