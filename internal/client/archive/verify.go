// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package archive implements kubectl countersign audit. An archive is a directory with an export of a cluster's
// audit trail. An auditor verifies and reads it without a cluster, often a year after the export.
//
// The package first verifies each record alone, and then checks that it continues the previous record. A missing
// record between two others always counts as damage, also if the cluster had dropped that record. Otherwise,
// anyone could remove an old record from an archive.
//
// An archive that is valid today has to stay valid with later versions of the plugin. So the package has its own
// rules for approvals, and does not use package approval, whose rules can change.
package archive

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/client/progress"
	"github.com/countersign/countersign/internal/client/records"
	"github.com/countersign/countersign/internal/text/wording"
)

// Damage names a bad record.
type Damage struct {
	Record int64  `json:"record"`
	Reason string `json:"reason"`
}

// Error returns one line without hidden characters, because the reason can quote the archive.
func (d Damage) Error() string {
	return fmt.Sprintf("the archive is damaged at record %d: %s", d.Record, makePrintable(d.Reason))
}

// makePrintable returns a text in one line, and reveals its hidden characters.
func makePrintable(s string) string { return strings.ReplaceAll(wording.Reveal(s), "\n", `\n`) }

// Verification is the result for an archive whose hashes are valid.
type Verification struct {
	Cluster string `json:"cluster"`
	First   int64  `json:"first"`
	Last    int64  `json:"last"`
	// FirstTime and LastTime are the times of these two records.
	FirstTime time.Time `json:"firstTime"`
	LastTime  time.Time `json:"lastTime"`
	// Records is the number of records, and Verified of those without a problem.
	Records  int64 `json:"records"`
	Verified int64 `json:"verified"`
	// Head is the hash of the last record. AnchoredAt is the record with the hash that the auditor gave, or 0.
	Head       string `json:"head"`
	AnchoredAt int64  `json:"anchoredAt"`
	// Notes say what the archive cannot show. Problems are the first records whose content is not valid.
	Notes    []string `json:"notes,omitempty"`
	Problems []Damage `json:"problems,omitempty"`

	links records.Links
}

// maxListed limits the notes and the problems.
const maxListed = 20

func (v *Verification) addNote(format string, args ...any) {
	switch {
	case len(v.Notes) < maxListed:
		v.Notes = append(v.Notes, fmt.Sprintf(format, args...))
	case len(v.Notes) == maxListed:
		v.Notes = append(v.Notes, "Further notes are omitted.")
	}
}

// Err returns the first problem, or nil.
func (v *Verification) Err() error {
	if len(v.Problems) == 0 {
		return nil
	}
	return v.Problems[0]
}

// IsCanceled reports whether the switch in a row moved no traffic, according to the whole archive.
func (v *Verification) IsCanceled(row records.Row) bool {
	v.links.Complete(&row)
	return row.Canceled
}

// Period returns a sentence with the times of the first and the last record.
func (v *Verification) Period() string {
	return fmt.Sprintf("The archive has records from %s to %s UTC.", formatTime(v.FirstTime), formatTime(v.LastTime))
}

// Lines returns the notes and the problems, and last the result.
func (v *Verification) Lines() (lines []string) {
	for _, note := range v.Notes {
		lines = append(lines, "Note: "+makePrintable(note))
	}
	for _, p := range v.Problems {
		lines = append(lines, fmt.Sprintf("Record %d is NOT VALID: %s.", p.Record, makePrintable(p.Reason)))
	}
	anchor := "not anchored"
	if v.AnchoredAt > 0 {
		anchor = fmt.Sprintf("anchored at record %d", v.AnchoredAt)
	}
	if v.Verified < v.Records {
		result := fmt.Sprintf("DAMAGED: only %d of %d records (%d to %d) are valid, %s.", v.Verified, v.Records, v.First, v.Last, anchor)
		return append(lines, result)
	}
	return append(lines, fmt.Sprintf("Verified %d records (%d to %d), %s.", v.Records, v.First, v.Last, anchor))
}

// segment is a file of an archive.
type segment struct {
	name        string
	first, last int64
}

var (
	segmentName = regexp.MustCompile(`^([0-9]{12})-([0-9]{12})\.jsonl$`)
	hashFormat  = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)
)

func parseSegmentName(name string) (s segment, ok bool) {
	numbers := segmentName.FindStringSubmatch(name)
	if numbers == nil {
		return s, false
	}
	s.name = name
	s.first, _ = strconv.ParseInt(numbers[1], 10, 64) // twelve digits always fit
	s.last, _ = strconv.ParseInt(numbers[2], 10, 64)
	return s, 0 < s.first && s.first <= s.last
}

// listSegments returns the segments in the order of their first records. It ignores other files.
func listSegments(dir fs.FS) (all []segment, err error) {
	files, err := fs.ReadDir(dir, ".")
	if err != nil {
		return nil, fmt.Errorf("read the archive: %w", err)
	}
	for _, file := range files {
		if s, ok := parseSegmentName(file.Name()); ok {
			all = append(all, s)
		}
	}
	return all, nil
}

// readLines passes the lines of a segment to a function, each with the number that the name of the file gives it.
func (s segment) readLines(dir fs.FS, each func(number int64, line []byte) error) error {
	file, err := dir.Open(s.name)
	if err != nil {
		return fmt.Errorf("read the archive: %w", err)
	}
	defer file.Close()

	lines := bufio.NewScanner(file)
	lines.Buffer(nil, record.MaxLine+2)
	number := s.first
	for ; lines.Scan(); number++ {
		if number > s.last {
			return Damage{number, "file " + s.name + " has more lines than its name says"}
		}
		if err := each(number, lines.Bytes()); err != nil {
			return err
		}
	}
	switch err := lines.Err(); {
	case errors.Is(err, bufio.ErrTooLong):
		return Damage{number, fmt.Sprintf("it has more than %d bytes", record.MaxLine)}
	case err != nil:
		return fmt.Errorf("read the archive: %w", err)
	case number <= s.last:
		return Damage{number, "it is missing, because file " + s.name + " ends early"}
	}
	return nil
}

// archiveLine is a line of a segment, with everything that follows from this line alone.
type archiveLine struct {
	// number is the number that the name of the file gives this line.
	number      int64
	firstInFile bool
	line        []byte

	// checkAlone sets the other fields.
	hash     string
	record   *record.Record
	parseErr error
	signers  []string // the public keys of its receipts
	problem  error    // why its content is not valid
}

// checkAlone does the checks that need no other line. They verify signatures, so they run in parallel.
func (e *archiveLine) checkAlone(trust Trust) {
	e.hash = record.Hash(e.line)
	e.record, e.parseErr = record.Parse(e.line)
	if e.parseErr == nil {
		e.signers, e.problem = checkRecord(e.record, trust.attestationKeysFor(e.record))
	}
}

// A batch ends at either limit. So the memory does not depend on the size of a segment.
const (
	batchBytes = 1 << 20
	batchLines = 256
)

// chainVerifier checks the lines of an archive in order.
type chainVerifier struct {
	Verification
	history
	trust Trust
	// onRecord is the optional function that the caller gave to Verify.
	onRecord func(*record.Record, records.Row) error
	// segmentEnds has the hash of the last record of each segment, by its number. It shows whether overlapping segments agree.
	segmentEnds map[int64]string
	// previousHash is the hash of the previous line.
	previousHash string
	// batch has the lines that are read, but not checked yet.
	batch        []archiveLine
	bytesInBatch int
}

// Trust is what an auditor knows from other sources than the archive. All fields are optional.
type Trust struct {
	// Head is the hash of a record.
	Head string
	// AttestationKeys are the public keys of the pipelines. Without them, the keys in the recorded policies verify attestations.
	AttestationKeys []crypto.PublicKey

	// Selects limits AttestationKeys to some records, because other teams have other pipelines. If it is nil, they apply to all.
	Selects func(*record.Record) bool
}

// attestationKeysFor returns the auditor's keys for a record. It is nil if the keys in the recorded policies apply.
func (t Trust) attestationKeysFor(r *record.Record) []crypto.PublicKey {
	if t.Selects != nil && !t.Selects(r) {
		return nil
	}
	return t.AttestationKeys
}

// Verify reads an archive once. The optional function receives each record with its row, except repeated ones.
//
// A broken chain is an error. A record with invalid content is one of the Problems, so that it hides no other record.
func Verify(ctx context.Context, dir fs.FS, trust Trust, onRecord func(*record.Record, records.Row) error) (*Verification, error) {
	head := trust.Head
	if head != "" && !hashFormat.MatchString(head) {
		return nil, errors.New("the head must be sha256: and 64 lower-case hex digits, as audit export prints it")
	}
	all, err := listSegments(dir)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, errors.New("the directory has no records\nCreate an archive: kubectl countersign audit export DIR")
	}

	c := &chainVerifier{trust: trust, onRecord: onRecord, segmentEnds: map[int64]string{}}
	c.history = newHistory(&c.Verification)
	err = c.checkSegments(ctx, dir, all)
	if err == nil && head != "" && c.AnchoredAt == 0 {
		err = Damage{c.Last, "the archive ends here, and no record has the hash of --head. " +
			"Later records are missing, or the chain was changed"}
	}

	var broken Damage
	switch {
	case errors.As(err, &broken) && len(c.Problems) > 0 && c.Problems[0].Record <= broken.Record:
		return nil, c.Err() // the error names the first bad record
	case err != nil:
		return nil, err
	case c.AnchoredAt > 0 && c.AnchoredAt < c.Last:
		c.addNote("Records %d to %d come after the head, so they are not anchored. "+
			"If they cancel or review an anchored record, that does not count.", c.AnchoredAt+1, c.Last)
	}
	c.noteOpenQuestions()
	return &c.Verification, nil
}

// checkSegments reads the lines of all segments, and checks them in batches. It stops at the first error.
func (c *chainVerifier) checkSegments(ctx context.Context, dir fs.FS, all []segment) error {
	for _, s := range all {
		c.segmentEnds[s.last] = ""
	}
	var err error
	for _, s := range all {
		err = s.readLines(dir, func(number int64, line []byte) error {
			c.batch = append(c.batch, archiveLine{number: number, firstInFile: number == s.first, line: bytes.Clone(line)})
			c.bytesInBatch += len(line)
			if c.bytesInBatch < batchBytes && len(c.batch) < batchLines {
				return nil
			}
			return c.checkBatch(ctx)
		})
		if err != nil {
			break
		}
	}
	// The lines that wait in the batch come before the line that ended the reading, so their error comes first.
	return cmp.Or(c.checkBatch(ctx), err)
}

// checkBatch empties the batch. It checks each line alone, and then adds the lines to the chain in order.
func (c *chainVerifier) checkBatch(ctx context.Context) error {
	batch := c.batch
	c.batch = nil
	c.bytesInBatch = 0

	var running sync.WaitGroup
	for i := range batch {
		running.Go(func() { batch[i].checkAlone(c.trust) })
	}
	running.Wait()

	for i := range batch {
		if err := c.addLine(&batch[i]); err != nil {
			return err
		}
	}
	progress.Count(ctx, "verified record", len(batch))
	return ctx.Err()
}

// checkLink checks the place of a line in the chain.
//
// Segments can overlap. For example, one file has records 1 to 6, and another has records 4 to 9. The hash of record 3 is no longer
// known when the second file begins, so nothing checks the link of its record 4. Instead, both files must have the same record 6.
func (c *chainVerifier) checkLink(e *archiveLine) error {
	r := e.record
	if e.firstInFile {
		c.previousHash = c.Head
	}
	followsLastRecord := c.Last > 0 && e.number == c.Last+1
	knowsPreviousHash := !e.firstInFile || followsLastRecord
	switch {
	case c.Last > 0 && e.number > c.Last+1:
		return Damage{c.Last + 1, fmt.Sprintf("it is missing, and the next file begins at record %d", e.number)}
	case e.parseErr != nil:
		return Damage{e.number, e.parseErr.Error()}
	case r.Number != e.number:
		return Damage{e.number, fmt.Sprintf("it is missing, and record %d is in its place", r.Number)}
	case (r.Number == 1) != (r.Previous == ""):
		return Damage{e.number, "each record except the first must name the hash of the previous one"}
	case knowsPreviousHash && r.Previous != c.previousHash:
		return Damage{e.number - 1, fmt.Sprintf("record %d names another hash for it, so one of the two was changed", e.number)}
	}

	if known, isEnd := c.segmentEnds[e.number]; isEnd {
		if known != "" && known != e.hash {
			return Damage{e.number, "two files have different versions of it"}
		}
		c.segmentEnds[e.number] = e.hash
	}
	c.previousHash = e.hash
	return nil
}

// addLine checks a line against the earlier ones, counts its record, and passes the record to onRecord.
func (c *chainVerifier) addLine(e *archiveLine) error {
	if err := c.checkLink(e); err != nil {
		return err
	}
	if e.number <= c.Last {
		return nil // an earlier segment had this record too
	}
	r := e.record
	c.advanceHead(r, e.hash)
	isNew := c.links.Add(r)
	if e.hash == c.trust.Head {
		c.AnchoredAt = r.Number
		c.links.Anchor(r.Number)
	}

	// Each check runs also after an earlier problem, because it remembers the record for the later ones.
	problem := cmp.Or(e.problem, c.checkKeys(r, e.signers))
	if isNew {
		problem = cmp.Or(problem, c.followRecord(r))
	}
	c.Records++
	if problem == nil {
		c.Verified++
	} else if len(c.Problems) < maxListed {
		c.Problems = append(c.Problems, Damage{r.Number, problem.Error()})
	}

	isValidRepetition := !isNew && problem == nil
	if c.onRecord == nil || isValidRepetition {
		return nil
	}
	row := c.links.Row(r)
	if problem != nil {
		row.Problem = problem.Error()
	}
	return c.onRecord(r, row)
}

// advanceHead makes a record the last one of the Verification.
func (c *chainVerifier) advanceHead(r *record.Record, hash string) {
	if c.First == 0 {
		c.First = r.Number
		c.FirstTime = r.Time
		c.Cluster = r.Cluster
		if r.Number > 1 {
			c.addNote("The archive begins at record %d, on %s. It says nothing about earlier changes.", r.Number, formatTime(r.Time))
		}
	}
	if r.Cluster != c.Cluster {
		c.addNote("Record %d continues the chain of cluster %s in cluster %s.", r.Number, c.Cluster, r.Cluster)
	}
	c.Last = r.Number
	c.LastTime = r.Time
	c.Head = hash
	c.Cluster = r.Cluster
}
