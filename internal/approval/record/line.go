// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"sync"

	"github.com/countersign/countersign/api/v1alpha2"
)

// MaxLine is the largest size of a line, in bytes.
const MaxLine = 4 << 20

// Line returns the record as one line of JSON, without a line break.
func (r *Record) Line() ([]byte, error) {
	line, err := json.Marshal(r)
	if err == nil && len(line) > MaxLine {
		return nil, fmt.Errorf("the record has %d bytes, but only %d are allowed", len(line), MaxLine)
	}
	return line, err
}

// archivedReinstate is the reason of a reinstatement in the records of the API v1alpha1.
const archivedReinstate v1alpha2.SwitchReason = "Undo"

// Parse reads a line. It does not verify it.
func Parse(line []byte) (*Record, error) {
	r := &Record{}
	if err := json.Unmarshal(line, r); err != nil {
		return nil, fmt.Errorf("it is not a record: %w", err)
	}
	if r.Version != Version {
		return nil, fmt.Errorf("it has version %d, and this binary reads version %d", r.Version, Version)
	}
	if r.Switch != nil && r.Switch.Reason == archivedReinstate {
		r.Switch.Reason = v1alpha2.SwitchReinstate
	}
	if r.Control != nil && r.Control.Policy != nil {
		if err := readRenamedFields(line, r.Control.Policy); err != nil {
			return nil, fmt.Errorf("it is not a record: %w", err)
		}
	}
	return r, nil
}

// readRenamedFields fills in the fields of a policy that had other names in the API v1alpha1, so that auditors still see them.
func readRenamedFields(line []byte, policy *v1alpha2.ApprovalPolicySpec) error {
	var archived struct {
		Control struct {
			Policy struct {
				UnmanagedWorkloads any `json:"otherWorkloads"`
				TrustedPrograms    any `json:"trustedPrograms"`
			} `json:"policy"`
		} `json:"control"`
	}
	archived.Control.Policy.UnmanagedWorkloads = &policy.UnmanagedWorkloads
	archived.Control.Policy.TrustedPrograms = &policy.TrustedAutomation
	return json.Unmarshal(line, &archived)
}

// Hash returns "sha256:" and the 64 hex digits of a line without its line break.
func Hash(line []byte) string {
	sum := sha256.Sum256(line)
	return "sha256:" + hex.EncodeToString(sum[:])
}

// PolicyHash returns the hash of the spec of a policy.
func PolicyHash(spec *v1alpha2.ApprovalPolicySpec) string {
	text, _ := json.Marshal(spec) // it came from JSON
	return Hash(text)
}

// PolicyVersion identifies one write of the spec of a policy. It begins with the PolicyHash, and is empty before the policy exists.
//
// A user can restore an earlier spec while the webhook is down. The hash alone would then match the old receipt, and
// name the first author of that spec again. So the version also has the UID and the generation.
func PolicyVersion(p *v1alpha2.ApprovalPolicy) string {
	switch p.Generation {
	case 0:
		return ""
	case 1: // the webhook sees a new policy before it has a UID
		return PolicyHash(&p.Spec)
	}
	return fmt.Sprintf("%s/%s/%d", PolicyHash(&p.Spec), p.UID, p.Generation)
}

// SegmentName returns the name of the file that has the records from first to last.
func SegmentName(first, last int64) string { return fmt.Sprintf("%012d-%012d.jsonl", first, last) }

// packers has gzip writers, because a new one allocates over 1 MiB.
var packers = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return w
}}

// Pack returns the field data of an AuditRecord.
func Pack(line []byte) []byte {
	var packed bytes.Buffer
	w := packers.Get().(*gzip.Writer)
	defer packers.Put(w)
	w.Reset(&packed)
	_, _ = w.Write(line) // a buffer takes every write
	_ = w.Close()
	return packed.Bytes()
}

// Unpack returns the line in the field data of an AuditRecord.
func Unpack(data []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("unpack the record: %w", err)
	}
	line, err := io.ReadAll(io.LimitReader(r, MaxLine+1))
	if err == nil && len(line) > MaxLine {
		err = fmt.Errorf("it has more than %d bytes", MaxLine)
	}
	if err != nil {
		return nil, fmt.Errorf("unpack the record: %w", err)
	}
	return line, nil
}
