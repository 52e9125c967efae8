// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/server/paging"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	pageSize     = 500
	segmentBytes = 8 << 20
)

// writer appends records to an archive.
type writer struct {
	dir string
	// last is the number of the last record, also if that record is still pending.
	last int64
	// head is the hash of the last record.
	head string
	// pending has the lines that are not in a file yet.
	pending []byte
	// firstPending is the number of the first record in pending.
	firstPending int64
	// added is the number of new records.
	added int64
	// continuesArchive is true once the cluster is known to continue the archive. The verification names any damage after that.
	continuesArchive bool
}

// newWriter creates the directory if it is missing, and finds the last record of the archive.
func newWriter(dir string) (*writer, error) {
	all, err := openArchive(dir)
	if err != nil {
		return nil, err
	}
	w := &writer{dir: dir}
	if len(all) == 0 {
		return w, nil
	}
	newest := slices.MaxFunc(all, func(a, b segment) int { return cmp.Compare(a.last, b.last) })
	err = newest.readLines(os.DirFS(dir), func(number int64, line []byte) error {
		w.last = number
		w.head = record.Hash(line)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return w, nil
}

// openArchive creates the directory, and returns its segments.
func openArchive(dir string) ([]segment, error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, fmt.Errorf("create the archive: %w", err)
	}
	return listSegments(os.DirFS(dir))
}

// saveSegment writes a temporary file and then renames it, so that an interrupted export leaves no damaged segment.
func saveSegment(dir, name string, data io.Reader) error {
	file, err := os.CreateTemp(dir, ".export-")
	if err != nil {
		return fmt.Errorf("write the archive: %w", err)
	}
	defer os.Remove(file.Name())
	_, err = io.Copy(file, data)
	err = errors.Join(err, file.Chmod(0o640), file.Sync(), file.Close())
	if err == nil {
		err = os.Rename(file.Name(), filepath.Join(dir, name))
	}
	if err != nil {
		return fmt.Errorf("save %s: %w", name, err)
	}
	return nil
}

// ExportCluster adds the records of a cluster that come after those of the archive. It returns their number.
func ExportCluster(ctx context.Context, c client.Reader, dir string) (int64, error) {
	w, err := newWriter(dir)
	if err != nil {
		return 0, err
	}

	var newest int64
	filter := client.MatchingLabelsSelector{Selector: selectFrom(ctx, c, w.last)}
	limits := paging.Limits{PageSize: pageSize}
	for stored, err := range paging.List[*v1alpha2.AuditRecord](ctx, c, &v1alpha2.AuditRecordList{}, limits, filter) {
		if apierrors.IsForbidden(err) {
			err = fmt.Errorf("%w\nThe ClusterRole countersign-release-auditor allows this", err)
		}
		if err != nil {
			return 0, errors.Join(w.savePending(), fmt.Errorf("list the AuditRecords: %w", err))
		}
		if newest, err = w.addRecord(stored); err != nil {
			return 0, errors.Join(w.savePending(), err)
		}
	}

	switch {
	case newest == 0:
		return 0, errors.New("the cluster has no records\nCheck the operator: kubectl countersign doctor")
	case newest < w.last:
		return 0, fmt.Errorf("the cluster's chain ends at record %d, and the archive at record %d\n%s", newest, w.last, otherChainAdvice)
	}
	return w.added, w.savePending()
}

// selectFrom selects a record and all later ones. If the cluster lacks that record or its label, it selects all records.
func selectFrom(ctx context.Context, c client.Reader, number int64) labels.Selector {
	var first v1alpha2.AuditRecord
	err := c.Get(ctx, client.ObjectKey{Name: v1alpha2.AuditRecordName(number)}, &first)
	if err != nil || first.Labels[v1alpha2.RecordNumberLabel] == "" { // the list reports an error that lasts
		return labels.Everything()
	}
	selector, _ := labels.Parse(fmt.Sprint(v1alpha2.RecordNumberLabel, ">", number-1)) // it has only a key and a number
	return selector
}

const otherChainAdvice = "The archive is from another cluster, or the chain was replaced. Keep it, and export into a new directory"

// addRecord adds an AuditRecord to the pending lines, unless the archive already has it. It returns the number of the record.
func (w *writer) addRecord(object *v1alpha2.AuditRecord) (int64, error) {
	number, err := strconv.ParseInt(object.Name, 10, 64)
	if err != nil || number < 1 {
		return 0, fmt.Errorf("the name of AuditRecord %s is not a number, so the operator did not write it", object.Name)
	}
	if number < w.last {
		return number, nil
	}
	line, err := record.Unpack(object.Data)
	if err != nil || bytes.ContainsRune(line, '\n') {
		line = fmt.Appendf(nil, "%q", object.Data) // as in the bucket
	}

	if !w.continuesArchive && w.last > 0 {
		if err := w.checkContinuesArchive(number, line); err != nil {
			return 0, err
		}
	}
	w.continuesArchive = true
	if number == w.last {
		return number, nil
	}

	// The name of a file promises all numbers in its range, so a gap begins a new file.
	if number > w.last+1 || len(w.pending) >= segmentBytes {
		if err := w.savePending(); err != nil {
			return 0, err
		}
	}
	if len(w.pending) == 0 {
		w.firstPending = number
	}
	w.pending = append(w.pending, line...)
	w.pending = append(w.pending, '\n')
	w.last = number
	w.head = record.Hash(line)
	w.added++
	return number, nil
}

// checkContinuesArchive looks at the first record of the cluster that is not older than the last record of the archive. That
// record must be the last record itself, or the next one with the hash of the last. Any other record would damage the archive.
func (w *writer) checkContinuesArchive(number int64, line []byte) error {
	if number > w.last+1 {
		return fmt.Errorf("the cluster no longer has records %d to %d\n"+
			"Fetch them with --bucket. Without a bucket, continue a copy of the confirmed archive, or export into a new directory",
			w.last+1, number-1)
	}
	r, _ := record.Parse(line)
	isHead := record.Hash(line) == w.head
	followsHead := r != nil && number != w.last && r.Previous == w.head
	if !isHead && !followsHead {
		return fmt.Errorf("the cluster's chain does not continue record %d of the archive\n%s", w.last, otherChainAdvice)
	}
	return nil
}

func (w *writer) savePending() error {
	if len(w.pending) == 0 {
		return nil
	}
	data := w.pending
	w.pending = nil
	return saveSegment(w.dir, record.SegmentName(w.firstPending, w.last), bytes.NewReader(data))
}
