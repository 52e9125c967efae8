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

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/digest"
	"github.com/countersign/countersign/controllers/keys"
	"github.com/countersign/countersign/controllers/receipt"
	dto "github.com/prometheus/client_model/go"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
)

// world is a fake API server. Tests can remove its guards.
type world struct {
	*Tester
	// gone are policies that do not refuse anything. replaced are policies whose requests
	// another policy of Countersign refuses.
	gone, replaced map[string]bool
	// stamp changes the receipts of the webhook.
	stamp   func(*receipt.Authors)
	signer  *receipt.Signer
	keys    error
	asked   atomic.Int32
	changes int
	// sign is the API server's error when the webhook should sign.
	sign error
	// unwanted is the API server's error when the operator creates an object.
	unwanted error
	// answer is the API server's error for every request. If slow is true, it does not answer in
	// time.
	answer error
	slow   atomic.Bool
}

// answers returns the error that ends every request, or nil.
func (w *world) answers(ctx context.Context) error {
	if w.slow.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	return w.answer
}

func newWorld(t *testing.T) *world {
	t.Helper()
	scheme := runtime.NewScheme()
	if err := errors.Join(clientgoscheme.AddToScheme(scheme), v1alpha1.AddToScheme(scheme)); err != nil {
		t.Fatal(err)
	}
	w := &world{gone: map[string]bool{}, replaced: map[string]bool{}, stamp: func(*receipt.Authors) {}}
	w.signer = receipt.NewSigner(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	m := shipped(t, shippedUser)
	operator := interceptor.NewClient(fake.NewClientBuilder().WithScheme(scheme).Build(), interceptor.Funcs{Create: w.webhook})
	probe := interceptor.NewClient(fake.NewClientBuilder().WithScheme(scheme).Build(), interceptor.Funcs{
		Create: func(ctx context.Context, _ client.WithWatch, o client.Object, _ ...client.CreateOption) error {
			return w.guard(ctx, o, "")
		},
		Patch: func(ctx context.Context, _ client.WithWatch, o client.Object, p client.Patch, _ ...client.PatchOption) error {
			data, err := p.Data(o)
			if err != nil {
				return err
			}
			for _, what := range []string{"ownerReferences", "rollback"} {
				if strings.Contains(string(data), what) {
					return w.guard(ctx, o, what)
				}
			}
			return w.guard(ctx, o, "annotations")
		},
		SubResourcePatch: func(ctx context.Context, _ client.Client, _ string, o client.Object, _ client.Patch, _ ...client.SubResourcePatchOption) error {
			return w.guard(ctx, o, "sub")
		},
	})
	w.Tester = &Tester{
		Operator: operator, Probe: probe, Configuration: store(t, m).client(), Manifests: m,
		Verifier: receipt.NewVerifier(w.signer.Public()), Keys: func(context.Context) error { return w.keys },
		Cluster: "c", SystemNamespace: "countersign-system", OperatorUser: shippedUser, Changed: func() { w.changes++ },
	}
	return w
}

// webhook records and signs the author of a Release.
func (w *world) webhook(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.CreateOption) error {
	if w.unwanted != nil {
		return w.unwanted
	}
	if rel, is := o.(*v1alpha1.Release); is {
		w.asked.Add(1)
		if err := cmp.Or(w.answers(ctx), w.sign); err != nil {
			return err
		}
		revision, err := digest.Revision(rel.Spec)
		if err != nil {
			return err
		}
		a := receipt.Authors{Cluster: "c", Namespace: rel.Namespace, Name: rel.Name, Revision: revision, Authors: []string{shippedUser}, Nonce: "x", DryRun: true}
		w.stamp(&a)
		envelope, err := w.signer.SignAuthors(ctx, a)
		if err != nil {
			return err
		}
		rel.Annotations = map[string]string{v1alpha1.AuthorsReceiptAnnotation: receipt.FormatAuthorsReceipt(envelope)}
	}
	return c.Create(ctx, o, opts...)
}

// guard refuses a request with the policy that must refuse it.
func (w *world) guard(ctx context.Context, o client.Object, how string) error {
	if err := w.answers(ctx); err != nil {
		return err
	}
	policy := policyOf(o, how)
	switch {
	case w.gone[policy]:
		return nil
	case w.replaced[policy]:
		policy = "probe-guard.countersign.dev"
	}
	return apierrors.NewForbidden(schema.GroupResource{}, o.GetName(),
		fmt.Errorf("ValidatingAdmissionPolicy '%s' with binding '%s' denied request: no", policy, policy))
}

func policyOf(o client.Object, how string) string {
	switch x := o.(type) {
	case *v1alpha1.Release:
		if len(x.Annotations) > 512 {
			return "release-size.countersign.dev"
		}
		return map[string]string{"": votesPolicy, "ownerReferences": "release-deletion.countersign.dev", "rollback": "release-requests.countersign.dev", "annotations": "release-breakglass.countersign.dev", "sub": "release-status.countersign.dev"}[how]
	case *appsv1.Deployment:
		return map[string]string{"": "workload-guard.countersign.dev", "sub": "scale-guard.countersign.dev"}[how]
	case *corev1.Service:
		if len(x.Spec.Selector) > 0 {
			return "selector-guard.countersign.dev"
		}
		return "service-guard.countersign.dev"
	case *batchv1.Job:
		return "job-guard.countersign.dev"
	case *corev1.Binding:
		return "binding-guard.countersign.dev"
	case *corev1.Pod:
		return "pod-guard.countersign.dev"
	case *discoveryv1.EndpointSlice:
		if x.Labels[v1alpha1.ReleaseLabel] != "" {
			return "endpointslice-guard.countersign.dev"
		}
		return "foreign-endpoints.countersign.dev"
	case *corev1.ConfigMap:
		if len(x.Labels) > 0 {
			return "config-guard.countersign.dev"
		}
		return "keys-guard.countersign.dev"
	}
	return ""
}

func (w *world) wants(t *testing.T, intact bool, says string) {
	t.Helper()
	if got := w.State(); got.Intact != intact || !strings.Contains(got.Why, says) {
		t.Errorf("the gate is %+v; want it intact %t, saying %q", got, intact, says)
	}
	var m dto.Metric
	if err := stopped.Write(&m); err != nil || !w.State().Untested && m.GetGauge().GetValue() != oneIf(!intact) {
		t.Errorf("the metric says that it is %v (stopped 1), %v", m.GetGauge().GetValue(), err)
	}
}

// Before the first test, the gate allows no promotions.
func TestUntested(t *testing.T) {
	w := newWorld(t)
	if w.Check(nil) == nil || w.Try(t.Context(), time.Time{}) == nil || w.asked.Load() != 0 {
		t.Error("it was let through")
	}
	w.wants(t, false, "has not been tested yet")
}

// TestGuards removes one guard after the other.
func TestGuards(t *testing.T) {
	rows := map[string]struct {
		change func(*world)
		says   string
	}{
		"keys":            {func(w *world) { w.keys = fmt.Errorf("they are somebody else's: %w", keys.ErrForeign) }, "keys: they are"},
		"other signer":    {func(w *world) { w.signer = receipt.NewSigner(ed25519.NewKeyFromSeed([]byte(strings.Repeat("x", 32)))) }, "not from a trusted key"},
		"names others":    {func(w *world) { w.stamp = func(a *receipt.Authors) { a.Authors = []string{"alice"} } }, "the receipt names [alice]"},
		"names too many":  {func(w *world) { w.stamp = func(a *receipt.Authors) { a.Authors = append(a.Authors, "alice") } }, "the receipt names"},
		"of before":       {func(w *world) { w.stamp = func(a *receipt.Authors) { a.Revision = "x" } }, "belongs to another object"},
		"another cluster": {func(w *world) { w.stamp = func(a *receipt.Authors) { a.Cluster = "d" } }, "belongs to another object"},
		"other namespace": {func(w *world) { w.stamp = func(a *receipt.Authors) { a.Namespace = "prod" } }, "belongs to another object"},
		"other name":      {func(w *world) { w.stamp = func(a *receipt.Authors) { a.Name = "shop" } }, "belongs to another object"},
		"not dry":         {func(w *world) { w.stamp = func(a *receipt.Authors) { a.DryRun = false } }, "not marked as a dry run"},
		"configuration":   {func(w *world) { w.Manifests.Webhook.Name = "other" }, "other is missing"},
	}
	for _, p := range probes() {
		rows[p.policy+" is gone"] = struct {
			change func(*world)
			says   string
		}{func(w *world) { w.gone[p.policy] = true }, p.policy + " allowed a forbidden request"}
		rows[p.policy+" is replaced"] = struct {
			change func(*world)
			says   string
		}{func(w *world) { w.replaced[p.policy] = true }, p.policy + " cannot be tested"}
	}
	for name, row := range rows {
		t.Run("sec/53 "+name, func(t *testing.T) {
			w := newWorld(t)
			w.init()
			w.test(t.Context(), true)
			w.wants(t, true, "")
			row.change(w)
			w.test(t.Context(), true)
			w.wants(t, false, row.says)
			if w.changes != 2 {
				t.Errorf("told %d times, want once for each change", w.changes)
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
			w := newWorld(t)
			w.init()
			w.answer = refusal
			w.test(t.Context(), true)
			if err := w.Try(t.Context(), time.Time{}); err != nil {
				t.Errorf("a promotion waits: %v", err)
			}
			w.Manifests.Policies[0].Name = "other"
			w.test(t.Context(), true)
			w.wants(t, false, "other is missing")
		})
		t.Run(name+" refuses the fixtures", func(t *testing.T) {
			w := newWorld(t)
			w.init()
			w.unwanted = refusal
			w.gone["foreign-endpoints.countersign.dev"], w.gone["scale-guard.countersign.dev"] = true, true // they find no index
			w.test(t.Context(), true)
			w.wants(t, true, "")
			w.gone[votesPolicy] = true
			w.test(t.Context(), true)
			w.wants(t, false, votesPolicy+" allowed a forbidden request")
		})
	}
	t.Run("missing roles are a fault", func(t *testing.T) {
		w := newWorld(t)
		w.init()
		w.answer = forbidden(`User "probe" cannot create resource "pods"`)
		w.test(t.Context(), true)
		w.wants(t, false, "cannot create resource")
	})
}

// webhookDown is the API server's error if it cannot reach the webhook.
var webhookDown = apierrors.NewInternalError(errors.New(`failed calling webhook "releases.countersign.dev": connection refused`))

// A slow API server does not prove that a guard is missing. For some minutes, each promotion
// continues as soon as its own test gets an answer. After that, all promotions stop until a test
// succeeds.
func TestSlowIsNotBroken(t *testing.T) {
	for name, silence := range map[string]func(*world){
		"no answer in time":   func(w *world) { w.slow.Store(true) },
		"too many requests":   func(w *world) { w.answer = apierrors.NewTooManyRequests("later", 1) },
		"an error of its own": func(w *world) { w.answer = apierrors.NewInternalError(errors.New("etcdserver: request timed out")) },
		"unavailable":         func(w *world) { w.answer = apierrors.NewServiceUnavailable("shutting down") },
		"connection refused":  func(w *world) { w.answer = &url.Error{Op: "Post", URL: "https://10.0.0.1", Err: syscall.ECONNREFUSED} },
		"policies not read yet": func(w *world) {
			w.answer = apierrors.NewForbidden(schema.GroupResource{}, "x", errors.New("not yet ready to handle request"))
		},
	} {
		t.Run("sec/80 "+name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := start(t)
				w.wants(t, true, "")
				silence(w)
				w.Kick()
				time.Sleep(patience - 2*Period)
				w.wants(t, true, "")
				if err := w.Try(t.Context(), time.Time{}); !errors.Is(err, ErrNoAnswer) {
					t.Errorf("a promotion goes on after %v, want that it asks again", err)
				}
				if w.changes != 1 {
					t.Errorf("told %d times, want quiet", w.changes)
				}
				time.Sleep(3 * Period)
				w.wants(t, false, "not verified since 2000-01-01T00:00:")
				if gate := w.State(); !gate.Untested {
					t.Errorf("it counts as broken: %+v", gate)
				}
				w.slow.Store(false)
				w.answer = nil
				time.Sleep(time.Minute)
				w.wants(t, true, "")
				if err := w.Try(t.Context(), time.Time{}); err != nil || w.changes != 3 {
					t.Errorf("got %v, told %d times", err, w.changes)
				}
			})
		})
	}
}

// A missing answer neither hides a fault nor clears one.
func TestSlowAndBroken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.gone[votesPolicy] = true
		w.Kick()
		time.Sleep(time.Second)
		w.wants(t, false, votesPolicy+" allowed a forbidden request")
		w.slow.Store(true)
		time.Sleep(2 * patience)
		w.wants(t, false, votesPolicy+" allowed a forbidden request")
		if gate := w.State(); gate.Untested {
			t.Errorf("nobody knows of the fault: %+v", gate)
		}
	})
}

// Without the webhook, nobody can vote. The gate reports that after a few failed calls, but not
// as a changed guard.
func TestWebhookDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := start(t)
		w.sign = webhookDown
		w.Kick()
		time.Sleep(time.Second)
		w.wants(t, true, "")
		if err := w.Try(t.Context(), time.Time{}); !errors.Is(err, ErrNoAnswer) {
			t.Errorf("got %v", err)
		}
		time.Sleep(misses * again)
		w.wants(t, false, "the webhook does not answer, so nobody can vote; to see its Pods: kubectl get pods -n countersign-system")
		if gate := w.State(); !gate.Untested {
			t.Errorf("it counts as tampering: %+v", gate)
		}
		w.sign = nil
		time.Sleep(2 * again)
		w.wants(t, true, "")
	})
}

// start runs the self-test continuously, with virtual time.
func start(t *testing.T) *world {
	t.Helper()
	w := newWorld(t)
	ctx, cancel := context.WithCancel(t.Context())
	var ended sync.WaitGroup
	ended.Go(func() { _ = w.Start(ctx) })
	t.Cleanup(func() { cancel(); ended.Wait() })
	synctest.Wait()
	return w
}

// The fixture has no finalizer, because nobody could remove it after an uninstallation. A
// finalizer from an earlier version is removed.
func TestFixtureHoldsNothing(t *testing.T) {
	w := newWorld(t)
	w.init()
	for _, when := range []string{"made", "found"} {
		w.test(t.Context(), true)
		fixture := Fixture()
		if err := w.Operator.Get(t.Context(), client.ObjectKeyFromObject(fixture), fixture); err != nil {
			t.Fatal(err)
		}
		if len(fixture.Finalizers) > 0 {
			t.Errorf("%s, it has the finalizers %q", when, fixture.Finalizers)
		}
		fixture.Finalizers = []string{v1alpha1.Finalizer}
		if err := w.Operator.Update(t.Context(), fixture); err != nil {
			t.Fatal(err)
		}
	}
	w.wants(t, true, "")
}

// The test before a promotion finds a broken guard of votes. It cannot clear a fault.
func TestTry(t *testing.T) {
	w := newWorld(t)
	w.init()
	w.test(t.Context(), true)
	if err := w.Try(t.Context(), time.Time{}); err != nil {
		t.Fatal(err)
	}
	w.gone[votesPolicy] = true
	if err := w.Try(t.Context(), time.Time{}); err == nil || !strings.Contains(err.Error(), votesPolicy) {
		t.Errorf("got %v", err)
	}
	w.gone[votesPolicy] = false
	asked := w.asked.Load()
	if err := w.Try(t.Context(), time.Time{}); err == nil || w.asked.Load() != asked {
		t.Errorf("got %v, and it was tried again", err)
	}
	w.test(t.Context(), false)
	w.wants(t, false, votesPolicy)
	w.test(t.Context(), true)
	w.wants(t, true, "")
}

// A promotion stops if another test finds a fault while its own test passes.
func TestFaultDuringTry(t *testing.T) {
	w := newWorld(t)
	w.init()
	w.test(t.Context(), true)
	w.Keys = func(ctx context.Context) error {
		_ = w.record(ctx, []finding{{"x", faultf("gone")}}, 9, true)
		return nil
	}
	if err := w.Try(t.Context(), time.Time{}); err == nil || err.Error() != "x: gone" {
		t.Errorf("got %v", err)
	}
}

// The test before a promotion also proves that a guard answers again.
func TestAnswerBeforePromotion(t *testing.T) {
	g := guard{missed: misses, silence: errNoWebhook}
	if g.learn(nil, 1, false); g.silent() {
		t.Errorf("the guard is %+v", g)
	}
}

// The result is the first fault. An event and the metric of each guard report it, too.
func TestFindingsAreReported(t *testing.T) {
	recorder := events.NewFakeRecorder(1)
	intact.WithLabelValues("x").Set(1)
	err := (&Tester{Recorder: recorder}).record(t.Context(), []finding{{"x", faultf("gone")}, {"y", faultf("changed")}}, 1, true)
	if err == nil || err.Error() != "x: gone" {
		t.Errorf("got %v", err)
	}
	if len(recorder.Events) != 1 || !strings.Contains(<-recorder.Events, "promotions are stopped: x: gone") {
		t.Error("no event names the fault")
	}
	var m dto.Metric
	if err := intact.WithLabelValues("x").Write(&m); err != nil || m.GetGauge().GetValue() != 0 {
		t.Errorf("the metric says that the guard works (%v)", err)
	}
}

// A test cannot clear a fault that a later test found.
func TestOlderTest(t *testing.T) {
	w := newWorld(t)
	w.init()
	w.test(t.Context(), true)
	_ = w.record(t.Context(), []finding{{"x", faultf("gone")}}, 9, false)
	_ = w.record(t.Context(), []finding{{"x", nil}}, 8, true)
	w.wants(t, false, "x: gone")
	_ = w.record(t.Context(), []finding{{"x", nil}}, 10, true)
	w.wants(t, true, "")
}

// Concurrent promotions share a test, but only one that started after they asked.
func TestShared(t *testing.T) {
	w := newWorld(t)
	w.init()
	w.test(t.Context(), true)
	before := w.asked.Load()
	w.trying <- struct{}{} // simulates a running test
	results := make(chan error)
	for range 20 {
		go func() { results <- w.Try(t.Context(), time.Time{}) }()
	}
	time.Sleep(50 * time.Millisecond) // until all are waiting; otherwise, there are more tests
	<-w.trying
	for range 20 {
		if err := <-results; err != nil {
			t.Error(err)
		}
	}
	if n := w.asked.Load() - before; n < 1 || n > 3 {
		t.Errorf("%d tests for 20 promotions at once, want them shared", n)
	}
}

// While a guard is broken, the gate is tested more often. A changed configuration is tested
// immediately.
func TestStart(t *testing.T) {
	w := newWorld(t)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error)
	go func() { ended <- w.Start(ctx) }()
	w.wants(t, true, "")
	before := w.asked.Load()
	w.Kick()
	for deadline := time.Now().Add(5 * time.Second); w.asked.Load() == before; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("it was not tested")
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	w.wants(t, true, "")
}

// Only a vote of the last two seconds replaces the test of the webhook, and only before a promotion.
func TestVoteProvesTheWebhook(t *testing.T) {
	for age, proves := range map[time.Duration]bool{0: true, justSigned: true, justSigned + 1: false, -time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			w := start(t)
			w.sign = webhookDown
			if err := w.Try(t.Context(), time.Now().Add(-age)); (err == nil) != proves {
				t.Errorf("a vote that is %s old: %v", age, err)
			}
			if w.test(t.Context(), true) {
				t.Error("the complete test did not call the webhook")
			}
		})
	}
}
