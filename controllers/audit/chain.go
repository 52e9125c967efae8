// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package audit stores the AuditRecords of a cluster, and uploads them to a bucket if one is configured. Package
// record defines their content.
//
//	reconciler -> Chain.Append -> AuditRecord 000000000041 -> Keeper -> bucket
//
// The records form one chain, and the name of each AuditRecord is its number. If an old and a new leader both
// append record 42, the API server rejects the second request, so the chain cannot fork. The price is that the
// operator stores only one record at a time.
//
// The Keeper runs in the leader. It writes the daily inventory, and a record for each change of a policy, of the
// keys or of the gate. It also deletes old records that the bucket or a confirmed export has saved. If nothing saves
// them, Releases warn, and promotions finally wait.
//
// After a restore of etcd, the bucket can have newer AuditRecords than the cluster. The operator then starts a
// new folder instead of overwriting them.
package audit

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/server/paging"
)

const (
	// writeTimeout limits the requests for one record, because other records wait for them. It begins after that wait. A timeout
	// cancels a promotion, so it is only for a request that gets no response at all.
	writeTimeout = 30 * time.Second
	// pageSize is the number of objects in one answer of the API server.
	pageSize = 500
)

// Chain appends records. It is safe for concurrent use, also by several processes.
type Chain struct {
	// Client reads from the API server, without a cache.
	Client client.Client
	// Cluster identifies the cluster.
	Cluster string
	// Now returns the time.
	Now func() time.Time
	// Keys returns the public keys for receipts. It may be nil.
	Keys func() []receipt.Key
	// Limit is the bound for the records in the cluster, in bytes. Zero means none.
	Limit int64
	// HasBucket says that the Keeper uploads the records. Promotions then wait at the bound without a warningPeriod.
	HasBucket bool
	// DropsUnsaved says that the Keeper drops the oldest records at the bound, so that no promotion waits. It excludes HasBucket.
	DropsUnsaved bool

	// urgent counts the running calls of Append, to which AppendChanges yields.
	urgent atomic.Int32

	createLock sync.Once
	// appendLock holds a value while a goroutine appends. It is a channel, so that a caller can stop waiting when its
	// context ends. It protects the next three fields.
	appendLock chan struct{}
	loaded     bool
	headNumber int64
	headHash   string

	// mu protects index.
	mu    sync.Mutex
	index index
}

// Append sets the version, number, previous hash, time and cluster of r, and stores it. Usually that is one request. It never
// rejects a record for lack of capacity, but some types have a quota. After an error the record may exist, and the
// caller appends it again.
func (c *Chain) Append(ctx context.Context, r *record.Record) error {
	c.urgent.Add(1)
	defer c.urgent.Add(-1)
	err := c.withAppendLock(ctx, func() error {
		if hasQuota(r) {
			return c.writeWithinQuota(ctx, r)
		}
		return c.writeWithKeys(ctx, r, nil)
	})
	if err != nil {
		return fmt.Errorf("write the audit record: %w", err)
	}
	return nil
}

// writeWithKeys writes a record after the keys of its receipts. The caller holds appendLock.
func (c *Chain) writeWithKeys(ctx context.Context, r *record.Record, annotations map[string]string) error {
	if err := c.announceKeysIfNew(ctx, keysOf(r)); err != nil {
		return err
	}
	return c.writeRecord(ctx, r, annotations)
}

// limitedSize returns the size of the records that count toward Limit.
func (c *Chain) limitedSize() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.index.size - c.index.changes.size
}

// withAppendLock calls do when the head is known and no other goroutine in this process appends.
func (c *Chain) withAppendLock(ctx context.Context, do func() error) error {
	c.createLock.Do(func() { c.appendLock = make(chan struct{}, 1) })
	select {
	case c.appendLock <- struct{}{}:
		defer func() { <-c.appendLock }()
	case <-ctx.Done():
		return fmt.Errorf("earlier records are still waiting for the API server: %w", ctx.Err())
	}
	if !c.loaded {
		if err := c.loadIndex(ctx); err != nil {
			return fmt.Errorf("find the last record: %w", err)
		}
	}
	return do()
}

// loadIndex reads the metadata of all records, and the content of the last one.
func (c *Chain) loadIndex(ctx context.Context) error {
	found := index{isComplete: true}
	kind := &metav1.PartialObjectMetadataList{}
	kind.SetGroupVersionKind(v1alpha2.GroupVersion.WithKind("AuditRecordList"))
	for stored, err := range paging.List[*metav1.PartialObjectMetadata](ctx, c.Client, kind, paging.Limits{PageSize: pageSize}) {
		if err != nil {
			return err
		}
		found.add(&stored.ObjectMeta)
	}

	if len(found.entries) > 0 {
		last := found.entries[len(found.entries)-1].number
		_, line, err := c.readRecord(ctx, last)
		if err != nil {
			return err
		}
		c.headNumber = last
		c.headHash = record.Hash(line)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.index = found
	c.loaded = true
	return nil
}

// readRecord returns a record and its line. For damaged data, it returns that data as the line. The chain then
// continues, and the verifier names the record.
func (c *Chain) readRecord(ctx context.Context, number int64) (*v1alpha2.AuditRecord, []byte, error) {
	stored := &v1alpha2.AuditRecord{}
	if err := c.Client.Get(ctx, client.ObjectKey{Name: v1alpha2.AuditRecordName(number)}, stored); err != nil {
		return nil, nil, err
	}
	line, err := record.Unpack(stored.Data)
	if err != nil {
		line = fmt.Appendf(nil, "%q", stored.Data)
	}
	return stored, line, nil
}

// writeRecord stores r after the head, with additional annotations. The caller holds appendLock.
//
// For example, the head is record 41, and the API server answers that record 42 already exists. writeRecord then reads
// record 42. If that record equals r except for its time, an earlier request has stored r. Otherwise, writeRecord tries number 43.
func (c *Chain) writeRecord(ctx context.Context, r *record.Record, annotations map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	for {
		r.Version = record.Version
		r.Number = c.headNumber + 1
		r.Previous = c.headHash
		r.Time = c.Now().UTC()
		r.Cluster = c.Cluster
		line, err := r.Line()
		if err != nil {
			return err
		}

		object := c.newAuditRecord(r, line)
		maps.Copy(object.Annotations, annotations)
		err = c.Client.Create(ctx, object)
		if err == nil {
			c.advanceHead(object, line)
			return nil
		}
		if !apierrors.IsAlreadyExists(err) {
			return err
		}

		// Another leader wrote this number, or the answer to an earlier request was lost.
		existing, existingLine, err := c.readRecord(ctx, r.Number)
		if err != nil {
			return err
		}
		c.advanceHead(existing, existingLine)
		if parsed, err := record.Parse(existingLine); err == nil {
			r.Time = parsed.Time
			if ownLine, _ := r.Line(); bytes.Equal(ownLine, existingLine) {
				return nil
			}
		}
	}
}

func (c *Chain) advanceHead(object *v1alpha2.AuditRecord, line []byte) {
	c.headNumber++
	c.headHash = record.Hash(line)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index.add(&object.ObjectMeta)
}

// announceKeysIfNew records the keys if one of them is new. The verifier trusts only keys that an earlier record has announced.
// The caller holds appendLock.
func (c *Chain) announceKeysIfNew(ctx context.Context, used []receipt.Key) error {
	known := strings.Fields(c.latestOf(keysSubject).state)
	if !slices.ContainsFunc(used, func(k receipt.Key) bool { return !slices.Contains(known, k.ID) }) {
		return nil
	}
	all := slices.Clone(c.currentKeys())
	for _, key := range used {
		if !slices.ContainsFunc(all, func(k receipt.Key) bool { return k.ID == key.ID }) {
			all = append(all, key)
		}
	}
	return c.writeRecord(ctx, newControlRecord(record.Control{Kind: record.ControlKeys, Keys: all}), nil)
}

// announceCurrentKeysIfNew records the current keys if one of them is new.
func (c *Chain) announceCurrentKeysIfNew(ctx context.Context) error {
	return c.withAppendLock(ctx, func() error { return c.announceKeysIfNew(ctx, c.currentKeys()) })
}

func (c *Chain) currentKeys() []receipt.Key {
	if c.Keys == nil {
		return nil
	}
	return c.Keys()
}

func (c *Chain) latestOf(subject string) subjectState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.index.latest[subject]
}

// copyIndex returns a copy of the index.
func (c *Chain) copyIndex() index {
	c.mu.Lock()
	defer c.mu.Unlock()
	return index{
		entries: slices.Clip(c.index.entries), // entries never change
		size:    c.index.size,
		latest:  maps.Clone(c.index.latest),
	}
}

func keysOf(r *record.Record) []receipt.Key {
	switch {
	case r.Switch != nil && r.Switch.Evidence != nil:
		return r.Switch.Evidence.Keys
	case r.Review != nil:
		return r.Review.Keys
	case r.Details != nil && r.Details.Candidate != nil:
		return r.Details.Candidate.Keys
	case r.Changes != nil:
		return r.Changes.Keys
	}
	return nil
}

func newControlRecord(c record.Control) *record.Record {
	return &record.Record{Type: record.TypeControl, Control: &c}
}

// newAuditRecord returns the AuditRecord for a line.
func (c *Chain) newAuditRecord(r *record.Record, line []byte) *v1alpha2.AuditRecord {
	o := &v1alpha2.AuditRecord{Data: record.Pack(line), Summary: summaryOf(r)}
	o.Name = v1alpha2.AuditRecordName(r.Number)
	o.Labels = map[string]string{v1alpha2.RecordTypeLabel: string(r.Type), v1alpha2.RecordNumberLabel: strconv.FormatInt(r.Number, 10)}
	if r.Release.Name != "" {
		o.Labels[v1alpha2.RecordNamespaceLabel] = r.Release.Namespace
		o.Labels[v1alpha2.ReleaseLabel] = r.Release.Name
	}
	if r.Namespace != "" {
		o.Labels[v1alpha2.RecordNamespaceLabel] = r.Namespace
	}

	o.Annotations = map[string]string{record.SizeAnnotation: strconv.FormatInt(storedSize(o.Data), 10)}
	if c.Limit > 0 {
		o.Annotations[record.LimitAnnotation] = strconv.FormatInt(c.Limit, 10)
	}
	if c.HasBucket {
		o.Annotations[record.BucketAnnotation] = "true"
	}
	if c.DropsUnsaved {
		o.Annotations[record.DropAnnotation] = "true"
	}
	if subject, state := stateOf(r); subject != "" {
		o.Annotations[subjectAnnotation] = subject
		o.Annotations[stateAnnotation] = state
		o.Annotations[stateFormatAnnotation] = "2"
	}
	return o
}

// storedSize is about the size of an AuditRecord in etcd, which has the data in base64.
func storedSize(data []byte) int64 { return int64(len(data))*4/3 + overhead }

func summaryOf(r *record.Record) string {
	text := string(r.Type)
	switch {
	case r.Switch != nil && r.Switch.Canceled:
		text = "Canceled " + string(r.Switch.Reason)
	case r.Type == record.TypeStart:
		text = "Start"
	case r.Switch != nil:
		text = string(r.Switch.Reason)
	case r.Control != nil:
		text = strings.TrimSpace(string(r.Control.Kind) + " " + r.Control.Name)
	case r.Changes != nil:
		text = "Unapproved changes in " + r.Namespace
	case r.Coverage != nil:
		text = strings.TrimSpace("Coverage " + string(r.Coverage.Event) + " " + r.Namespace)
	}
	if r.Release.Name != "" {
		text += " " + r.Release.Namespace + "/" + r.Release.Name
	}
	return text
}
