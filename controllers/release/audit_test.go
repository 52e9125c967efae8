// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package release_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/audit"
	"github.com/countersign/countersign/controllers/release"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/rollout/world"
)

// troubled is the real chain, whose API server can refuse records or never answer.
type troubled struct {
	release.Audit
	refuses bool
	silent  chan struct{}
	delay   time.Duration
	full    string
}

func (c *troubled) Capacity() world.Capacity { return world.Capacity{WhyFull: c.full} }
func (c *troubled) Append(ctx context.Context, r *record.Record) error {
	if c.silent != nil {
		<-c.silent
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(c.delay):
	}
	if c.refuses {
		return errors.New("etcd is full")
	}
	return c.Audit.Append(ctx, r)
}

func (r *rig) trouble() *troubled {
	c := &troubled{Audit: r.Audit}
	r.Audit = c
	return c
}

// records returns the records about the Release, and a line that describes them.
func (r *rig) records() (all []*record.Record, described string) {
	r.Helper()
	var list v1alpha2.AuditRecordList
	r.must(r.Client.List(r.Context(), &list))
	var words []string
	for _, item := range list.Items {
		line, err := record.Unpack(item.Data)
		r.must(err)
		one, err := record.Parse(line)
		if r.must(err); one.Release.Name != "" {
			all, words = append(all, one), append(words, strings.TrimPrefix(one.ID, "u1/"))
		}
	}
	return all, strings.Join(words, " ")
}

func (r *rig) wantsRecords(want string) []*record.Record {
	r.Helper()
	all, got := r.records()
	if got != want {
		r.Fatalf("the records are %q, want %q; the Release waits for %s", got, want, r.release().Status.WaitingFor)
	}
	return all
}

// tryFor reconciles once a second, and ignores errors.
func (r *rig) tryFor(seconds int) {
	for range seconds {
		_, _ = r.reconcile()
		r.now = r.now.Add(time.Second)
	}
}

// restart replaces the process of the operator.
func (r *rig) restart() {
	r.Reconciler = release.Reconciler{
		Client: r.Client, Live: r.Live, Slices: r.Slices, Checks: r, Verifier: r.Verifier, SelfTest: r.SelfTest, Cluster: r.Cluster, Now: r.Now, Reporter: r,
		Audit: &audit.Chain{Client: r.Client, Cluster: r.Cluster, Now: r.Now},
	}
}

func bobsSigner() *receipt.Signer {
	return receipt.NewSigner(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{7}, ed25519.SeedSize)))
}

// newColorlessRig returns a rig whose next decision promotes a Release without Services.
func newColorlessRig(t *testing.T) *rig {
	all := objects()
	all[0].(*v1alpha2.Release).Spec.Services = nil
	r := newRig(t, append(all, prodPolicy())...)
	r.Verifier, r.SelfTest = receipt.NewVerifier(bobsSigner().Public()), &fakeSelfTest{}
	r.offer()
	return r
}

// offer lets dev write the current spec, and bob approve it.
func (r *rig) offer() {
	r.author(bobsSigner(), "dev")
	r.tryFor(8)
	r.approve(bobsSigner(), "bob")
}

// I22: The record comes between the commit and the Service, and costs no write of the status.
func TestPromotionHasItsEvidence(t *testing.T) {
	r := newApprovedRig(t, &fakeSelfTest{})
	waited := r.release().Status.Candidate.GateTime
	_, err := r.reconcile()
	r.must(err)
	if want := []string{"status shop", "sync 0", "create 000000000001", "create 000000000002", "patch Service shop"}; !slices.Equal(r.log[:5], want) {
		t.Errorf("it did %q, want %q first", r.log, want)
	}
	st := r.release().Status
	sw := r.wantsRecords("switch/1")[0].Switch
	e := sw.Evidence
	if len(st.Unrecorded) > 0 || sw.From != "" || sw.To != st.Switch.To.Digest || digest.OfContent(e.Content) != sw.To || waited == nil || !e.GateTime.Equal(waited.Time) {
		t.Errorf("the record has %+v and %+v, and the status %+v", sw, e, st)
	}
	if got := fmt.Sprint(e.Policies, e.Authors, e.Required, len(e.Approvals), len(sw.Images)); got != "[prod] [dev] 1 1 1" {
		t.Fatalf("the policies, authors, required seats, seats and images are %s", got)
	}
	if kept := e.PolicyContents; len(kept) != 1 || len(kept[0].Rules) != 1 || kept[0].Rules[0].Name != "qa" || kept[0].ValidFor != time.Hour {
		t.Errorf("the record has the policies %+v", kept)
	}
	signed, err := receipt.Parse(e.Approvals[0].Receipt)
	r.must(err)
	keys := receipt.NewVerifier(receipt.KeySet{Keys: e.Keys}.At(r.now).Trusted...)
	if vote, err := keys.Verify(receipt.Vote, signed.Envelope); err != nil || vote.User != "bob" || vote.Digest != sw.To || e.Approvals[0].Rule != "prod/qa" {
		t.Errorf("the seat %+v proves %+v: %v", e.Approvals[0], vote, err)
	}
}

// I22: The operator tries once, and then waits until the API server accepts records again.
func TestNoRecordNoPromotion(t *testing.T) {
	for name, start := range map[string]func(*testing.T) *rig{
		"with Services":    func(t *testing.T) *rig { return newApprovedRig(t, &fakeSelfTest{}) },
		"without Services": newColorlessRig,
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t)
			chain := r.trouble()
			chain.refuses = true
			r.tryFor(10)
			if st := r.release().Status; st.Active != nil || r.color() == "blue" || len(st.Unrecorded) > 2 || !strings.Contains(st.WaitingFor, "etcd is full") {
				t.Fatalf("the Service selects %s, and the status is %+v", r.color(), st)
			}
			chain.refuses = false
			r.tryFor(15)
			st := r.release().Status
			all, described := r.records()
			if st.Active == nil || len(st.Unrecorded) > 0 || !all[0].Switch.Canceled || !strings.HasSuffix(described, fmt.Sprint(" switch/", st.Active.Epoch)) {
				t.Errorf("the records are %s, and the status is %+v", described, st)
			}
		})
	}
}

func (r *rig) runInBackground() *sync.WaitGroup {
	background := &sync.WaitGroup{}
	r.Background = func(_ types.NamespacedName, work func(context.Context) bool) {
		background.Go(func() { work(r.Context()) })
	}
	return background
}

func TestASlowRecordCancelsNoPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newApprovedRig(t, &fakeSelfTest{})
		defer r.runInBackground().Wait()
		r.trouble().delay = 10 * time.Minute
		r.tryFor(4)
		r.wantsRecords("switch/1")
		if r.color() != "blue" {
			t.Errorf("the Service selects %q", r.color())
		}
	})
}

func TestARollbackInterruptsTheWaitForARecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newColorlessRig(t)
		offer := func(version string) {
			r.tryFor(3)
			rel := r.release()
			rel.Spec.Template.Spec.Containers[0].Image = "v" + version + "@sha256:" + strings.Repeat(version, 64)
			rel.Generation++
			r.must(r.Client.Update(r.Context(), rel))
			r.offer()
		}
		offer("2")
		r.tryFor(3)
		observed := r.release()
		observed.Status.Active.CompletionTime = &metav1.Time{Time: r.now}
		r.must(r.Client.Status().Update(r.Context(), observed))
		offer("3")
		active := r.release().Status.Active
		defer r.runInBackground().Wait()
		r.trouble().delay = time.Hour

		const requestedAfter = time.Minute + time.Second
		time.AfterFunc(requestedAfter, func() {
			r.annotate(func(*v1alpha2.Release) map[string]string {
				return map[string]string{v1alpha2.RollbackAnnotation: active.Digest}
			})
		})
		began := time.Now()
		r.tryFor(4)
		if took := time.Since(began); r.release().Status.Active.Digest != active.Replaced || took < requestedAfter || took > requestedAfter+5*time.Second {
			t.Errorf("after %s, the status is %+v", took, r.release().Status)
		}
	})
}

func TestPromotionWaitsForCapacity(t *testing.T) {
	r := newApprovedRig(t, &fakeSelfTest{})
	chain := r.trouble()
	chain.full = "The bucket is down"
	r.tryFor(3)
	if st := r.release().Status; st.Switch != nil || st.WaitingFor != "capacity for its audit record. The bucket is down" {
		t.Errorf("the switch is %+v, and the Release waits for %s", st.Switch, st.WaitingFor)
	}
	chain.full = ""
	r.tryFor(1)
	r.wantsRecords("switch/1")
}

// I22: The API server never answers, and then the process ends. The next one stores the record.
func TestRollbackWaitsForNoRecord(t *testing.T) {
	r := newColorlessRig(t)
	r.tryFor(3)
	first := r.release().Status.Active.Digest
	rel := r.release()
	rel.Spec.Template.Spec.Containers[0].Image = "v2@sha256:" + strings.Repeat("2", 64)
	rel.Generation++
	r.must(r.Client.Update(r.Context(), rel))
	r.offer()
	r.tryFor(3)
	r.wantsRecords("switch/1 switch/2")
	second := r.release().Status.Active.Digest

	chain := r.trouble()
	chain.silent, chain.refuses, chain.full = make(chan struct{}), true, "no room"
	background := r.runInBackground()
	r.annotate(func(*v1alpha2.Release) map[string]string {
		return map[string]string{v1alpha2.RollbackAnnotation: second}
	})
	r.tryFor(2)
	if st := r.release().Status; st.Active.Digest != first || len(st.Unrecorded) != 1 {
		t.Errorf("the status is %+v", st)
	}
	close(chain.silent)
	background.Wait()

	r.restart()
	r.tryFor(3)
	sw := r.wantsRecords("switch/1 switch/2 switch/3")[2].Switch
	if sw.Reason != v1alpha2.SwitchRollback || sw.From != second || sw.To != first || !strings.HasPrefix(sw.Images[0], "v1@") || len(r.release().Status.Unrecorded) > 0 {
		t.Errorf("the record has %+v, and the status %v", sw, r.release().Status.Unrecorded)
	}
}

func TestDeletionIsRecorded(t *testing.T) {
	for want, refuses := range map[string]bool{"switch/1 deletion": false, "switch/1": true} {
		t.Run(fmt.Sprint("the API server refuses: ", refuses), func(t *testing.T) {
			r := newColorlessRig(t)
			r.tryFor(3)
			r.trouble().refuses = refuses
			r.must(r.Client.Delete(r.Context(), r.release()))
			gone := func() bool { return apierrors.IsNotFound(r.Client.Get(r.Context(), shop, &v1alpha2.Release{})) }
			if r.tryFor(10); gone() == refuses {
				t.Errorf("after 10 seconds, the Release is gone: %t", gone())
			}
			if r.tryFor(15); !gone() {
				t.Fatal("the deletion waits for ever")
			}
			r.wantsRecords(want)
		})
	}
}
