// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package selftest

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	dto "github.com/prometheus/client_model/go"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/config/policy"
	"github.com/countersign/countersign/controllers/signingkey"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/revision/digest"
)

const operatorUser = "system:serviceaccount:countersign-system:countersign-operator"

// fixture is a fake API server. Tests can remove its guards.
type fixture struct {
	*Tester
	cluster client.WithWatch
	// gone are policies that do not refuse anything. replaced are policies whose requests
	// another policy of Countersign refuses.
	gone, replaced map[string]bool
	// tamper changes the receipts of the webhook.
	tamper   func(*receipt.Authors)
	signer   *receipt.Signer
	keys     error
	requests atomic.Int32
	changes  atomic.Int32
	// sign is the API server's error when the webhook should sign.
	sign atomicError
	// unwanted is the API server's error when the operator creates an object.
	unwanted error
	// answer is the API server's error for every request. If slow is true, it does not answer in
	// time.
	answer atomicError
	slow   atomic.Bool
	// latency is the time of each request.
	latency atomic.Int64
}

// atomicError is an error that a test can change while the self-test runs.
type atomicError struct{ err atomic.Pointer[error] }

func (a *atomicError) Store(err error) { a.err.Store(&err) }
func (a *atomicError) Load() error     { return ptr.Deref(a.err.Load(), nil) }

// answers returns the error that ends every request, or nil.
func (w *fixture) answers(ctx context.Context) error {
	if w.slow.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(time.Duration(w.latency.Load())):
		return w.answer.Load()
	}
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha2.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	w := &fixture{gone: map[string]bool{}, replaced: map[string]bool{}, tamper: func(*receipt.Authors) {}}
	w.signer = receipt.NewSigner(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	m, err := policy.Read(operatorUser, nil)
	if err != nil {
		t.Fatal(err)
	}
	cluster := fake.NewClientBuilder().WithScheme(scheme).WithObjects(m.Webhook.DeepCopy())
	for _, p := range m.Policies {
		cluster.WithObjects(&p)
	}
	for _, b := range m.Bindings {
		cluster.WithObjects(&b)
	}
	w.cluster = cluster.Build()
	w.Tester = &Tester{
		Operator: interceptor.NewClient(w.cluster, interceptor.Funcs{Create: w.webhook}),
		Probe:    interceptor.NewClient(w.cluster, interceptor.Funcs{Create: w.admit}), Cache: w.cluster, Manifests: m,
		Verifier: receipt.NewVerifier(w.signer.Public()), Keys: func(context.Context) error { w.requests.Add(1); return w.keys },
		Cluster: "c", SystemNamespace: "countersign-system", OperatorUser: operatorUser, Changed: func() { w.changes.Add(1) },
	}
	w.init()
	return w
}

// webhook records and signs the author of a Release.
func (w *fixture) webhook(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
	if w.unwanted != nil {
		return w.unwanted
	}
	if rel, is := o.(*v1alpha2.Release); is {
		w.requests.Add(1)
		if err := cmp.Or(w.answers(ctx), w.sign.Load()); err != nil {
			return err
		}
		revision, err := digest.SpecHash(rel.Spec)
		if err != nil {
			return err
		}
		a := receipt.Authors{Cluster: "c", Namespace: rel.Namespace, Name: rel.Name, Revision: revision, Authors: []string{operatorUser}, Nonce: "x", DryRun: true}
		w.tamper(&a)
		envelope, err := w.signer.SignAuthors(ctx, a)
		if err != nil {
			return err
		}
		rel.Annotations = map[string]string{v1alpha2.AuthorsReceiptAnnotation: receipt.FormatAuthorsReceipt(envelope)}
	}
	return c.Create(ctx, o, opts...)
}

// admit refuses the requests of the probe, as the policies do.
func (w *fixture) admit(ctx context.Context, c client.WithWatch, o client.Object, _ ...client.CreateOption) error {
	w.requests.Add(1)
	if err := w.answers(ctx); err != nil {
		return err
	}
	name := guardVotes
	if _, is := o.(*discoveryv1.EndpointSlice); is {
		name = guardEndpoints
		var index v1alpha2.ReleaseIndex
		err := c.Get(ctx, client.ObjectKey{Namespace: o.GetNamespace(), Name: v1alpha2.IndexName}, &index)
		if index.Services[o.GetLabels()[discoveryv1.LabelServiceName]] == "" {
			return client.IgnoreNotFound(err)
		}
	}
	switch {
	case w.gone[name]:
		return nil
	case w.replaced[name]:
		name = "only-the-operator-writes.countersign.dev"
	}
	return apierrors.NewForbidden(schema.GroupResource{}, o.GetName(),
		fmt.Errorf("ValidatingAdmissionPolicy '%s' with binding '%s' denied request: no", name, name))
}

func (w *fixture) wants(t *testing.T, passed bool, says string) {
	t.Helper()
	if got := w.State(); got.Passed != passed || !strings.Contains(got.Why, says) {
		t.Errorf("the gate is %+v; want it intact %t, saying %q", got, passed, says)
	}
	var m dto.Metric
	if err := stoppedGauge.Write(&m); err != nil || !w.State().Untested && m.GetGauge().GetValue() != oneIf(!passed) {
		t.Errorf("the metric says that it is %v (stopped 1), %v", m.GetGauge().GetValue(), err)
	}
}

func TestResultIsStoredOnlyWhenItChanges(t *testing.T) {
	w := newFixture(t)
	stored := func(reason, says string) (version string) {
		t.Helper()
		w.testGuards(t.Context())
		index := inProbeNamespace(&v1alpha2.ReleaseIndex{}, v1alpha2.IndexName)
		if err := errors.Join(w.publishResult(t.Context()), w.cluster.Get(t.Context(), client.ObjectKeyFromObject(index), index)); err != nil {
			t.Fatal(err)
		}
		if got := index.Annotations; got[v1alpha2.SelfTestAnnotation] != reason || !strings.Contains(got[v1alpha2.SelfTestMessageAnnotation], says) {
			t.Errorf("the ReleaseIndex has %q; want %s, saying %q", got, reason, says)
		}
		return index.ResourceVersion
	}
	if first, second := stored(v1alpha2.SelfTestPassed, "passed"), stored(v1alpha2.SelfTestPassed, "passed"); first != second {
		t.Error("the operator wrote the same result again")
	}
	w.keys = signingkey.ErrChangedByOtherUser
	stored(v1alpha2.ReasonGateBroken, "keys: ")
	w.keys = nil
	stored(v1alpha2.SelfTestPassed, "passed")
}

// Each missing guard stops all promotions.
func TestMissingGuardsBreakTheGate(t *testing.T) {
	rows := map[string]struct {
		change func(*fixture)
		says   string
	}{
		"keys": {func(w *fixture) { w.keys = fmt.Errorf("they are replaced: %w", signingkey.ErrChangedByOtherUser) }, "keys: they are"},
		"other signer": {func(w *fixture) {
			w.signer = receipt.NewSigner(ed25519.NewKeyFromSeed([]byte(strings.Repeat("x", 32))))
		}, "not from a trusted key"},
		"names others":                 {func(w *fixture) { w.tamper = func(a *receipt.Authors) { a.Authors = []string{"alice"} } }, "the signature names [alice]"},
		"names too many":               {func(w *fixture) { w.tamper = func(a *receipt.Authors) { a.Authors = append(a.Authors, "alice") } }, "the signature names"},
		"earlier revision":             {func(w *fixture) { w.tamper = func(a *receipt.Authors) { a.Revision = "x" } }, "belongs to another object"},
		"another cluster":              {func(w *fixture) { w.tamper = func(a *receipt.Authors) { a.Cluster = "d" } }, "belongs to another object"},
		"other namespace":              {func(w *fixture) { w.tamper = func(a *receipt.Authors) { a.Namespace = "prod" } }, "belongs to another object"},
		"other name":                   {func(w *fixture) { w.tamper = func(a *receipt.Authors) { a.Name = "shop" } }, "belongs to another object"},
		"no dry run":                   {func(w *fixture) { w.tamper = func(a *receipt.Authors) { a.DryRun = false } }, "not marked as a dry run"},
		"configuration":                {func(w *fixture) { w.Manifests.Webhook.Name = "other" }, "other is missing"},
		"votes are allowed":            {func(w *fixture) { w.gone[guardVotes] = true }, guardVotes + " allowed a forbidden request"},
		"endpoints are allowed":        {func(w *fixture) { w.gone[guardEndpoints] = true }, guardEndpoints + " allowed a forbidden request"},
		"another policy refuses first": {func(w *fixture) { w.replaced[guardVotes] = true }, "rejected the test for another reason"},
	}
	for name, row := range rows {
		t.Run("sec/53 "+name, func(t *testing.T) {
			w := newFixture(t)
			w.testGuards(t.Context())
			w.wants(t, true, "")
			row.change(w)
			w.testGuards(t.Context())
			w.wants(t, false, row.says)
			if w.changes.Load() != 2 {
				t.Errorf("reported %d times, want once for each change", w.changes.Load())
			}
		})
	}
}

func TestOtherRulesDoNotBreakTheGate(t *testing.T) {
	forbidden := func(why string) error { return apierrors.NewForbidden(schema.GroupResource{}, "x", errors.New(why)) }
	for name, refusal := range map[string]error{
		"a policy":               forbidden("ValidatingAdmissionPolicy 'allowed-registries' with binding 'allowed-registries' denied request: no"),
		"a webhook":              apierrors.NewBadRequest(`admission webhook "validate.kyverno.svc-fail" denied the request: no`),
		"a webhook that is down": apierrors.NewInternalError(errors.New(`failed calling webhook "validation.gatekeeper.sh": connection refused`)),
		"a built-in plugin":      forbidden("unable to validate against any security context constraint"),
	} {
		t.Run(name+" refuses all requests", func(t *testing.T) {
			w := newFixture(t)
			w.answer.Store(refusal)
			w.testGuards(t.Context())
			if selfTest := w.Try(t.Context()); !selfTest.Passed {
				t.Errorf("a promotion waits: %+v", selfTest)
			}
			w.Manifests.Policies[0].Name = "other"
			w.testGuards(t.Context())
			w.wants(t, false, "other is missing")
		})
		t.Run("sec/53 "+name+" clears no fault", func(t *testing.T) {
			w := newFixture(t)
			w.gone[guardVotes] = true
			w.testGuards(t.Context())
			w.answer.Store(refusal)
			w.testGuards(t.Context())
			w.wants(t, false, guardVotes+" allowed a forbidden request")
		})
		t.Run(name+" refuses the index", func(t *testing.T) {
			w := newFixture(t)
			w.unwanted = refusal
			w.testGuards(t.Context())
			w.wants(t, true, "")
			w.gone[guardVotes] = true
			w.testGuards(t.Context())
			w.wants(t, false, guardVotes+" allowed a forbidden request")
		})
	}
	t.Run("missing roles are a fault", func(t *testing.T) {
		w := newFixture(t)
		w.answer.Store(forbidden(`User "probe" cannot create resource "pods"`))
		w.testGuards(t.Context())
		w.wants(t, false, "cannot create resource")
	})
}

// webhookDown is the API server's error if it cannot reach the webhook.
var webhookDown = apierrors.NewInternalError(errors.New(`failed calling webhook "releases.countersign.dev": connection refused`))

// A slow API server does not prove that a guard is missing. For some minutes, only promotions
// wait for an answer. After that, all Releases report it until a test succeeds.
func TestSlowIsNotBroken(t *testing.T) {
	for name, silence := range map[string]func(*fixture){
		"no answer in time": func(w *fixture) { w.slow.Store(true) },
		"too many requests": func(w *fixture) { w.answer.Store(apierrors.NewTooManyRequests("later", 1)) },
		"an error of its own": func(w *fixture) {
			w.answer.Store(apierrors.NewInternalError(errors.New("etcdserver: request timed out")))
		},
		"unavailable": func(w *fixture) { w.answer.Store(apierrors.NewServiceUnavailable("shutting down")) },
		"connection refused": func(w *fixture) {
			w.answer.Store(&url.Error{Op: "Post", URL: "https://10.0.0.1", Err: syscall.ECONNREFUSED})
		},
		"policies not read yet": func(w *fixture) {
			w.answer.Store(apierrors.NewForbidden(schema.GroupResource{}, "x", errors.New("not yet ready to handle request")))
		},
	} {
		t.Run("sec/80 "+name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t)
				w.wants(t, true, "")
				silence(w)
				w.RequestTest()
				time.Sleep(validFor - 2*Period)
				w.wants(t, true, "")
				if selfTest := w.Try(t.Context()); selfTest != noAnswer {
					t.Errorf("a promotion gets %+v, want that it waits", selfTest)
				}
				if w.changes.Load() != 1 {
					t.Errorf("reported %d times, want quiet", w.changes.Load())
				}
				time.Sleep(3 * Period)
				w.wants(t, false, "not verified since 2000-01-01T00:00:")
				if selfTest := w.State(); !selfTest.Untested {
					t.Errorf("it counts as broken: %+v", selfTest)
				}
				w.slow.Store(false)
				w.answer.Store(nil)
				time.Sleep(time.Minute)
				w.wants(t, true, "")
				if selfTest := w.Try(t.Context()); !selfTest.Passed || w.changes.Load() != 3 {
					t.Errorf("got %+v, reported %d times", selfTest, w.changes.Load())
				}
			})
		})
	}
}

func TestASlowAPIServerStopsNoPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.latency.Store(int64(10 * time.Second))
		for range 20 {
			time.Sleep(validFor / 10)
			if selfTest := w.Try(t.Context()); !selfTest.Passed {
				t.Fatalf("a promotion gets %+v", selfTest)
			}
		}
	})
}

// A missing answer neither hides a fault nor clears one.
func TestSlowAndBroken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.gone[guardVotes] = true
		w.RequestTest()
		time.Sleep(time.Second)
		w.wants(t, false, guardVotes+" allowed a forbidden request")
		w.slow.Store(true)
		time.Sleep(2 * validFor)
		w.wants(t, false, guardVotes+" allowed a forbidden request")
		if selfTest := w.State(); selfTest.Untested {
			t.Errorf("nobody knows of the fault: %+v", selfTest)
		}
	})
}

// Without the webhook, nobody can vote. The gate reports that after a few failed calls, but not
// as a changed guard.
func TestWebhookDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.sign.Store(webhookDown)
		w.RequestTest()
		time.Sleep(time.Second)
		w.wants(t, true, "")
		if selfTest := w.Try(t.Context()); selfTest != noAnswer {
			t.Errorf("a promotion gets %+v, want that it waits", selfTest)
		}
		time.Sleep(maxMissed * retryDelay)
		w.wants(t, false, "the webhook does not respond, so no user can vote; to see its Pods: kubectl get pods -n countersign-system")
		if selfTest := w.State(); !selfTest.Untested {
			t.Errorf("it counts as tampering: %+v", selfTest)
		}
		w.sign.Store(nil)
		time.Sleep(2 * retryDelay)
		w.wants(t, true, "")
	})
}

// start runs the self-test continuously, with virtual time.
func start(t *testing.T) *fixture {
	t.Helper()
	w := newFixture(t)
	ctx, cancel := context.WithCancel(t.Context())
	var ended sync.WaitGroup
	ended.Go(func() { _ = w.Start(ctx) })
	t.Cleanup(func() { cancel(); ended.Wait() })
	synctest.Wait()
	return w
}

func TestUntestedGateAllowsNoPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if selfTest := newFixture(t).Try(t.Context()); selfTest.Passed || !selfTest.Untested {
			t.Errorf("got %+v", selfTest)
		}
	})
}

// A standby gets changes long before it leads.
func TestNewLeaderWaitsForItsFirstTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t)
		w.RequestTest()
		time.Sleep(time.Hour)
		time.AfterFunc(firstTestTimeout/2, func() { w.testGuards(t.Context()) })
		if selfTest := w.State(); !selfTest.Passed {
			t.Errorf("the gate is %+v", selfTest)
		}
	})
}

// A promotion sends no request, and still sees a policy that was deleted after the last test.
func TestPromotionComparesTheWatchedPolicies(t *testing.T) {
	w := newFixture(t)
	w.testGuards(t.Context())
	before := w.requests.Load()
	if selfTest := w.Try(t.Context()); !selfTest.Passed {
		t.Errorf("got %+v", selfTest)
	}
	w.Cache = interceptor.NewClient(w.cluster, interceptor.Funcs{
		Get: func(context.Context, client.WithWatch, client.ObjectKey, client.Object, ...client.GetOption) error {
			return errors.New("the cache has stopped")
		},
	})
	if selfTest := w.Try(t.Context()); selfTest != noAnswer {
		t.Errorf("without a cache: got %+v", selfTest)
	}
	w.Cache = w.cluster
	if err := w.cluster.Delete(t.Context(), &w.Manifests.Policies[0]); err != nil {
		t.Fatal(err)
	}
	if selfTest := w.Try(t.Context()); selfTest.Passed || selfTest.Untested || !strings.Contains(selfTest.Why, "is missing") {
		t.Errorf("without a policy: got %+v", selfTest)
	}
	if n := w.requests.Load() - before; n != 0 {
		t.Errorf("the promotions sent %d requests", n)
	}
}

// A promotion also stops for a fault that only a request can find.
func TestPromotionKnowsTheLastTest(t *testing.T) {
	w := newFixture(t)
	w.gone[guardVotes] = true
	w.testGuards(t.Context())
	if selfTest := w.Try(t.Context()); selfTest.Passed || !strings.Contains(selfTest.Why, guardVotes) {
		t.Errorf("got %+v", selfTest)
	}
}

// An event names the first fault, and the metric of each guard reports its own.
func TestFindingsAreReported(t *testing.T) {
	w, recorder := newFixture(t), events.NewFakeRecorder(1)
	w.Recorder = recorder
	passedGauge.WithLabelValues("x").Set(1)
	if w.saveFindings(t.Context(), []finding{{"x", newFault("gone")}, {"y", newFault("changed")}, {"z", nil}}) {
		t.Error("the test has passed")
	}
	if len(recorder.Events) != 1 || !strings.Contains(<-recorder.Events, "promotions are stopped: x: gone") {
		t.Error("no event names the fault")
	}
	var m dto.Metric
	if err := passedGauge.WithLabelValues("x").Write(&m); err != nil || m.GetGauge().GetValue() != 0 {
		t.Errorf("the metric says that the guard works (%v)", err)
	}
}

// An idle gate costs four requests in each period. A changed configuration is tested at once.
func TestSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		time.Sleep(Period + time.Second)
		if n := w.requests.Load(); n != 8 {
			t.Errorf("%d requests for two tests", n)
		}
		w.RequestTest()
		time.Sleep(time.Second)
		if n := w.requests.Load(); n != 12 {
			t.Errorf("%d requests for three tests", n)
		}
	})
}
