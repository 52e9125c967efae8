// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/controllers/audit"
	receipts "github.com/countersign/countersign/internal/approval/receipt"
	auditrecord "github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/client/archive"
	rolloutworld "github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/server/bucket"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// chainStage is a control plane without an operator and without records. Its client has the rights of the operator.
type chainStage struct {
	*harness.ControlPlane
	config *rest.Config
	client client.Client
}

func newChainStage(t *testing.T) *chainStage {
	t.Helper()
	s := &chainStage{ControlPlane: harness.PlaneOf(t)}
	s.config = s.AsAccount(t, framework.SystemNamespace, framework.OperatorName).Config
	s.client = s.Server.AddUser(t, "operator", s.config)
	s.deleteAfter(t, 0)
	t.Cleanup(func() { s.deleteAfter(t, 0) })
	return s
}

// leader returns the chain of a new process.
func (s *chainStage) leader() *audit.Chain {
	return &audit.Chain{Client: s.client, Cluster: "cluster", Now: time.Now}
}

func (s *chainStage) list(t *testing.T) []v1alpha2.AuditRecord {
	t.Helper()
	var list v1alpha2.AuditRecordList
	if err := s.client.List(context.Background(), &list); err != nil {
		t.Fatal(err)
	}
	return list.Items
}

// deleteAfter deletes the later records, as a restore of etcd does.
func (s *chainStage) deleteAfter(t *testing.T, number int64) {
	t.Helper()
	for _, o := range s.list(t) {
		if o.Name > v1alpha2.AuditRecordName(number) {
			if err := s.client.Delete(context.Background(), &o); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// stored returns the records in the cluster, and checks that they form a chain.
func (s *chainStage) stored(t *testing.T) []*auditrecord.Record {
	t.Helper()
	var lines [][]byte
	for _, o := range s.list(t) {
		line, err := auditrecord.Unpack(o.Data)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, line)
	}
	return linkedRecords(t, lines)
}

func linkedRecords(t *testing.T, lines [][]byte) (all []*auditrecord.Record) {
	t.Helper()
	for i, line := range lines {
		r, err := auditrecord.Parse(line)
		if err != nil {
			t.Fatal(err)
		}
		if i > 0 && (r.Number != all[i-1].Number+1 || r.Previous != auditrecord.Hash(lines[i-1])) {
			t.Fatalf("record %d does not follow record %d", r.Number, all[i-1].Number)
		}
		all = append(all, r)
	}
	return all
}

func someRecord(id any) *auditrecord.Record {
	return &auditrecord.Record{Type: auditrecord.TypeDeletion, ID: fmt.Sprint(id), Deletion: &auditrecord.Deletion{}}
}

func appendRecords(t *testing.T, chain *audit.Chain, records ...*auditrecord.Record) {
	t.Helper()
	for _, r := range records {
		if err := framework.Poll(t.Context(), framework.Timeout, func(ctx context.Context) error { return chain.Append(ctx, r) }); err != nil {
			t.Error(err)
		}
	}
}

func appendSome(t *testing.T, chain *audit.Chain, n int) {
	t.Helper()
	for i := range n {
		appendRecords(t, chain, someRecord(i))
	}
}

func controlsOf(records []*auditrecord.Record, kind auditrecord.ControlKind) (found []*auditrecord.Control) {
	for _, r := range records {
		if r.Control != nil && r.Control.Kind == kind {
			found = append(found, r.Control)
		}
	}
	return found
}

// lostAnswer stores the first record, but never answers that request.
type lostAnswer struct {
	client.Client
	once sync.Once
}

func (l *lostAnswer) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	err := l.Client.Create(ctx, o, options...)
	l.once.Do(func() {
		<-ctx.Done()
		err = ctx.Err()
	})
	return err
}

func TestChainHasEachRecordOnce(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := newChainStage(t)
	old, current := s.leader(), s.leader()
	old.Client = &lostAnswer{Client: s.client}
	if err := old.Append(t.Context(), someRecord("lost")); err == nil {
		t.Fatal("a request without an answer succeeded")
	}
	appendRecords(t, old, someRecord("lost"))
	var both sync.WaitGroup
	for i := range 20 {
		both.Go(func() { appendRecords(t, []*audit.Chain{old, current}[i%2], someRecord(i)) })
	}
	both.Wait()
	ids := map[string]bool{}
	all := s.stored(t)
	for _, r := range all {
		ids[r.ID] = true
	}
	if len(all) != 21 || len(ids) != 21 || all[0].Number != 1 {
		t.Errorf("%d records have the IDs %v, want 21 different ones", len(all), slices.Sorted(maps.Keys(ids)))
	}
}

func reviewWithKey(key string) *auditrecord.Record {
	return &auditrecord.Record{Type: auditrecord.TypeReview, Review: &auditrecord.Review{Keys: []receipts.Key{{ID: key}}}}
}

func TestChainAnnouncesAKeyOnceBeforeItsUse(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := newChainStage(t)
	for _, key := range []string{"a", "a", "b"} {
		appendRecords(t, s.leader(), reviewWithKey(key))
	}
	var got []string
	for _, r := range s.stored(t) {
		if r.Control != nil {
			got = append(got, "announce "+r.Control.Keys[0].ID)
		} else {
			got = append(got, r.Review.Keys[0].ID)
		}
	}
	if want := []string{"announce a", "a", "a", "announce b", "b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// keep runs the Keeper of a new leader until the result is called.
func (s *chainStage) keep(t *testing.T, now func() time.Time) (stop func()) {
	t.Helper()
	objects, err := cache.New(s.config, cache.Options{Scheme: s.client.Scheme()})
	if err != nil {
		t.Fatal(err)
	}
	keeper := &audit.Keeper{Chain: s.leader(), Verifier: receipts.NewVerifier(), Cache: objects, SelfTest: func() rolloutworld.SelfTest { return rolloutworld.SelfTest{Passed: true} }}
	keeper.Workloads = func(context.Context, string) map[string][]string {
		return map[string][]string{"pod/cache": {"cache:1"}}
	}
	keeper.Chain.Now = now
	keeper.Deletions = client.ObjectKey{Namespace: framework.SystemNamespace, Name: receipts.PolicyDeletionsConfigMap}
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	start := func(run func(context.Context) error) {
		running.Go(func() {
			if err := run(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	start(objects.Start)
	objects.WaitForCacheSync(ctx)
	start(keeper.Start)
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

func TestKeeperRecordsPoliciesAndTheInventory(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := newChainStage(t)
	namespace := s.NewNamespace(t)
	set := func(name string, approvals int) {
		if approvals == 0 {
			framework.Must(t, s.Admin.Resource("approvalpolicies", "").Delete(framework.Context(), namespace+name, metav1.DeleteOptions{}))
			return
		}
		s.InstallObjects(t, harness.Object(t, fmt.Sprintf("apiVersion: countersign.dev/v1alpha2\nkind: ApprovalPolicy\nmetadata: {name: %s}\n"+
			"spec: {namespaces: [%s], rules: [{name: qa, requiredApprovals: %d, groups: [qa]}]}", namespace+name, namespace, approvals)))
	}
	await := func(inventories int, want map[string][]int) {
		t.Helper()
		framework.Eventually(t, "the records", func() error {
			got, listed := map[string][]int{}, 0
			all := s.stored(t)
			for _, c := range controlsOf(all, auditrecord.ControlPolicy) {
				if name, is := strings.CutPrefix(c.Name, namespace); is && c.Policy == nil {
					got[name] = append(got[name], 0)
				} else if is && strings.HasPrefix(name, "-") {
					got[name] = append(got[name], int(c.Policy.Rules[0].RequiredApprovals))
				}
			}
			for _, r := range all {
				if r.Inventory != nil && slices.ContainsFunc(r.Inventory.Others, func(o auditrecord.Other) bool {
					return reflect.DeepEqual(o, auditrecord.Other{Namespace: namespace, Name: "pod/cache", Images: []string{"cache:1"}})
				}) {
					listed++
				}
			}
			if listed == inventories && reflect.DeepEqual(got, want) {
				return nil
			}
			return fmt.Errorf("%d inventories and %v, want %d and %v", listed, got, inventories, want)
		})
	}
	for _, name := range []string{"-changed", "-deleted", "-same"} {
		set(name, 2)
	}
	today := time.Now()
	stop := s.keep(t, func() time.Time { return today })
	await(1, map[string][]int{"-changed": {2}, "-deleted": {2}, "-same": {2}})
	set("-changed", 1) // and reverted at once
	set("-changed", 2)
	await(1, map[string][]int{"-changed": {2, 1, 2}, "-deleted": {2}, "-same": {2}})
	stop()

	set("-changed", 3)
	set("-deleted", 0)
	stop = s.keep(t, func() time.Time { return today })
	await(1, map[string][]int{"-changed": {2, 1, 2, 3}, "-deleted": {2, 0}, "-same": {2}})
	stop()

	s.keep(t, func() time.Time { return today.Add(24 * time.Hour) })
	await(2, map[string][]int{"-changed": {2, 1, 2, 3}, "-deleted": {2, 0}, "-same": {2}})
}

// smallBound has room for about 25 small records.
const smallBound = 30 << 10

func storeRecords(t *testing.T, keeper *audit.Keeper) {
	t.Helper()
	if err := framework.Poll(t.Context(), framework.Timeout, keeper.UploadAndPrune); err != nil {
		t.Fatal(err)
	}
}

func TestChainSaysWhatItDrops(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := newChainStage(t)
	chain := s.leader()
	chain.Limit, chain.DropsUnsaved = smallBound, true
	appendRecords(t, chain, reviewWithKey("a"))
	appendSome(t, chain, 30)
	if why := chain.Capacity().WhyFull; why != "" {
		t.Errorf("promotions wait in a test cluster: %s", why)
	}
	keeper := &audit.Keeper{Chain: chain}
	storeRecords(t, keeper)
	storeRecords(t, keeper)
	all := s.stored(t)
	dropped, keys := controlsOf(all, auditrecord.ControlDropped), controlsOf(all, auditrecord.ControlKeys)
	if len(all) > 25 || len(dropped) != 1 || dropped[0].Through != all[0].Number-1 || dropped[0].Hash != all[0].Previous {
		t.Errorf("%d records begin at %d, and say that they dropped %+v", len(all), all[0].Number, dropped)
	}
	if len(keys) != 1 || !keys[0].Repeated {
		t.Errorf("the remaining records announce the keys %+v", keys)
	}
}

// uploadedRecords returns the records in a folder, and checks that they form a chain.
func uploadedRecords(t *testing.T, b *bucket.Bucket, folder string) []*auditrecord.Record {
	t.Helper()
	names, err := b.Files(t.Context(), folder, "")
	if err != nil {
		t.Fatal(err)
	}
	var lines [][]byte
	for _, name := range names {
		file, err := b.Get(t.Context(), folder, name)
		if err != nil {
			t.Fatal(err)
		}
		segment, err := io.ReadAll(file)
		if err := errors.Join(err, file.Close()); err != nil {
			t.Fatal(err)
		}
		lines = append(lines, bytes.Split(bytes.TrimSuffix(segment, []byte("\n")), []byte("\n"))...)
	}
	return linkedRecords(t, lines)
}

// exportsFromBoth checks that the cluster's latest records and the bucket's older ones make one archive.
func (s *chainStage) exportsFromBoth(t *testing.T, b *bucket.Bucket, want int64) {
	t.Helper()
	dir := t.TempDir()
	latest, clusterErr := archive.ExportCluster(t.Context(), s.client, dir)
	older, bucketErr := archive.ExportBucket(t.Context(), b, dir)
	v, err := archive.Verify(t.Context(), os.DirFS(dir), archive.Trust{}, nil)
	if err := errors.Join(clusterErr, bucketErr, err); err != nil {
		t.Fatal(err)
	}
	if latest == 0 || older == 0 || latest+older != want || v.Records != want {
		t.Errorf("the export has %d records from the cluster and %d from the bucket, want %d in all: %v", latest, older, want, v.Lines())
	}
}

// startS3 starts an S3 server, and exports its credentials for this process and the operator. Parallel tests cannot use
// t.Setenv, but all servers have the same credentials.
func startS3(t *testing.T) *framework.S3 {
	t.Helper()
	server, err := framework.StartS3(t.Context(), t.TempDir(), nil)
	framework.Must(t, err)
	t.Cleanup(server.Stop)
	t.Log("the server is", server.Name)
	for _, variable := range server.Env {
		name, value, _ := strings.Cut(variable, "=")
		framework.Must(t, os.Setenv(name, value))
	}
	return server
}

func TestChainGoesToABucket(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := newChainStage(t)
	server := startS3(t)
	works, err := bucket.Open(server.URL + "/prefix")
	missing, missingErr := bucket.Open(server.URL + "-missing")
	if err := errors.Join(err, missingErr); err != nil {
		t.Fatal(err)
	}
	leader := func(b *bucket.Bucket) *audit.Keeper {
		keeper := &audit.Keeper{Chain: s.leader(), Bucket: b}
		keeper.Chain.Limit, keeper.Chain.HasBucket = smallBound, true
		return keeper
	}

	keeper := leader(missing)
	appendSome(t, keeper.Chain, 30)
	if err := keeper.UploadAndPrune(t.Context()); err == nil || len(s.stored(t)) != 30 || keeper.Chain.Capacity().WhyFull == "" {
		t.Fatalf("while the bucket refuses (%v), %d records remain, and promotions wait for %q", err, len(s.stored(t)), keeper.Chain.Capacity().WhyFull)
	}
	keeper.Bucket = works
	storeRecords(t, keeper)
	if got := len(uploadedRecords(t, works, "cluster-001")); got != 30 || len(s.stored(t)) != 10 || keeper.Chain.Capacity().WhyFull != "" {
		t.Fatalf("the bucket has %d records and the cluster %d, and promotions wait for %q", got, len(s.stored(t)), keeper.Chain.Capacity().WhyFull)
	}
	if err := works.Create(t.Context(), "cluster-001", auditrecord.SegmentName(1, 30), []byte("other")); err == nil {
		t.Fatal("a segment was overwritten")
	}

	keeper = leader(works)
	appendSome(t, keeper.Chain, 2)
	storeRecords(t, keeper)
	if got := len(uploadedRecords(t, works, "cluster-001")); got != 32 {
		t.Fatalf("after a restart, the folder has %d records, want 32", got)
	}
	s.exportsFromBoth(t, works, 32)

	s.deleteAfter(t, 29)
	keeper = leader(works)
	appendSome(t, keeper.Chain, 4) // the numbers through 32 exist again, with other content
	storeRecords(t, keeper)
	before, after := uploadedRecords(t, works, "cluster-001"), uploadedRecords(t, works, "cluster-002")
	if len(before) != 32 || len(controlsOf(after, auditrecord.ControlRestore)) != 1 || after[len(after)-1].Number != 34 {
		t.Errorf("after a restore, the old folder has %d records, and the new one %d", len(before), len(after))
	}
	if _, err := archive.ExportBucket(t.Context(), works, t.TempDir()); err == nil || !strings.Contains(err.Error(), "cluster-001, cluster-002") {
		t.Errorf("the export of two chains ends with %v", err)
	}
}

// TestOperatorUploadsItsRecords checks the flag and the credentials of the real operator.
func TestOperatorUploadsItsRecords(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	s.AwaitStable(t)
	server := startS3(t)
	s.WithOperatorFlags(t, "--audit-bucket="+server.URL)
	b, err := bucket.Open(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	framework.Eventually(t, "the bucket has the keys, an inventory, the policy and the switch", func() error {
		folders, err := b.Chains(t.Context())
		if len(folders) != 1 {
			return fmt.Errorf("the folders are %v (error: %q)", folders, harness.Text(err))
		}
		found := map[string]bool{}
		for _, r := range uploadedRecords(t, b, folders[0]) {
			switch {
			case r.Inventory != nil, r.Switch != nil && r.Release.Namespace == s.Namespace:
				found[string(r.Type)] = true
			case r.Control == nil:
			case r.Control.Kind == auditrecord.ControlKeys, r.Control.Policy != nil && slices.Contains(r.Control.Policy.Namespaces, s.Namespace):
				found[string(r.Control.Kind)] = true
			}
		}
		if len(found) < 4 {
			return fmt.Errorf("it has %v", found)
		}
		return nil
	})
}
