// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/records"
	"github.com/countersign/countersign/controllers/rules/record"
)

// Kinds are the values of Query.Kind.
var Kinds = []string{"changes", "emergencies", "control", "inventory", "all"}

// Query selects the rows of a list.
type Query struct {
	Kind string
	// From is the first moment, and Before is the first one that is too late. Zero means no limit.
	From, Before time.Time
	// Namespace hides the Releases of other namespaces. Records about the whole cluster stay.
	Namespace string
}

func (q Query) title() string {
	title := map[string]string{
		"changes": "Changes", "emergencies": "Emergency changes", "control": "Changes of the control", "inventory": "Inventories", "all": "Records",
	}[q.Kind]
	const layout = time.DateTime + " UTC"
	return title + labeled(" in namespace", q.Namespace) + labeled(" from", timeIn(layout, q.From)) + labeled(" before", timeIn(layout, q.Before))
}

func (q Query) covers(row records.Row) bool {
	return !row.Time.Before(q.From) && (q.Before.IsZero() || row.Time.Before(q.Before)) &&
		(q.Namespace == "" || row.Namespace == "" || row.Namespace == q.Namespace)
}

// List is a verified list. Its rows wait in a temporary file, so that it prints exactly the bytes that it verified.
type List struct {
	*Verification
	query Query
	rows  *os.File
	keys  map[string]bool
	err   error
}

// NewList verifies an archive, and selects its rows. The caller must close the list.
func NewList(ctx context.Context, dir fs.FS, trust Trust, q Query) (*List, error) {
	file, err := os.CreateTemp("", "countersign-audit-")
	if err != nil {
		return nil, fmt.Errorf("create a file for the rows: %w", err)
	}
	l, buffer := &List{query: q, rows: file, keys: map[string]bool{}}, bufio.NewWriter(file)
	l.Verification, err = Verify(ctx, dir, trust, func(r *record.Record, row records.Row) error {
		unchanged := !l.announcesKey(r) && len(row.Changes) == 0 && (r.Inventory != nil || r.Control != nil && r.Control.Repeated)
		revokes := r.Switch != nil && r.Switch.Canceled // the row of the earlier record says so
		if !q.covers(row) || revokes && q.Kind != "all" || unchanged && q.Kind == "control" {
			return nil
		}
		return json.NewEncoder(buffer).Encode(row)
	})
	if err == nil {
		err = buffer.Flush()
	}
	if err != nil {
		l.Close()
		return nil, err
	}
	if q.exceeds(l.FirstTime, l.LastTime) {
		l.Notes = append(l.Notes, "The period exceeds the archive. The list says nothing about the time before its first record, or after its last one.")
	}
	return l, nil
}

// exceeds reports whether a limit of the period is outside these times.
func (q Query) exceeds(first, last time.Time) bool {
	return slices.ContainsFunc([]time.Time{q.From, q.Before}, func(limit time.Time) bool {
		return !limit.IsZero() && (limit.Before(first) || limit.After(last))
	})
}

// announcesKey reports whether a record is the first one with a key.
func (l *List) announcesKey(r *record.Record) (first bool) {
	for _, key := range announcedBy(r) {
		first, l.keys[key.Public] = first || !l.keys[key.Public], true
	}
	return first
}

// Close removes the temporary file.
func (l *List) Close() {
	_ = l.rows.Close()
	_ = os.Remove(l.rows.Name())
}

func (l *List) shows(row records.Row) bool {
	switch l.query.Kind {
	case "changes":
		return row.Name != "" && row.Type != record.TypeReview
	case "emergencies":
		return row.Emergency || row.Type == record.TypeReview
	case "control":
		return row.Type == record.TypeControl || row.Type == record.TypeInventory || row.Event == string(v1alpha1.SwitchRestore)
	case "inventory":
		return row.Type == record.TypeInventory
	}
	return true
}

// each yields the rows of the list.
func (l *List) each(yield func(records.Row) bool) {
	if _, err := l.rows.Seek(0, io.SeekStart); err != nil {
		l.err = err
		return
	}
	for decoder := json.NewDecoder(l.rows); ; {
		var row records.Row
		if err := decoder.Decode(&row); err != nil {
			if !errors.Is(err, io.EOF) {
				l.err = fmt.Errorf("read the rows: %w", err)
			}
			return
		}
		if l.links.Complete(&row); !yield(row) {
			return
		}
	}
}

// Print writes the list in one of Formats. A CSV file has only the rows, so the rest goes to the second writer.
func (l *List) Print(out, aside io.Writer, format string) error {
	var totals records.Totals
	for row := range l.each {
		totals.Add(row)
	}
	if format == "json" {
		return errors.Join(l.printJSON(out, totals.Summary()), l.err)
	}
	header, cells := columns(format)
	d := document{Title: l.query.title(), Verification: l.Verification, Sections: []section{{Header: header, Rows: l.cells(cells)}}}
	if l.query.Kind != "control" && l.query.Kind != "inventory" {
		d.Summary = totals.Summary().Text()
	}
	return errors.Join(d.print(out, aside, format), l.err)
}

func (l *List) cells(of func(records.Row) []string) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		for row := range l.each {
			if l.shows(row) && !yield(of(row)) {
				return
			}
		}
	}
}

func (l *List) printJSON(out io.Writer, totals records.Summary) error {
	start, err := json.Marshal(map[string]any{"verification": l.Verification, "totals": totals})
	if err != nil {
		return err
	}
	w, comma := bufio.NewWriter(out), ""
	_, _ = fmt.Fprintf(w, `%s,"rows":[`, start[:len(start)-1]) // Flush returns the error
	for row := range l.each {
		if !l.shows(row) {
			continue
		}
		line, err := json.Marshal(row)
		if err != nil {
			return err
		}
		_, _ = fmt.Fprintf(w, "%s\n%s", comma, line)
		comma = ","
	}
	_, _ = w.WriteString("\n]}\n")
	return w.Flush()
}

// columns returns the header of a format, and the function that makes the cells of a row.
func columns(format string) ([]string, func(records.Row) []string) {
	if format == "csv" {
		return strings.Fields("record time type event canceled namespace release uid epoch from to object approval images authors unknownAuthor unattested tests " +
				"approvers tickets waitSeconds by message emergency breakGlassID dueTime reviewer reviewTime keys problem standard codeReviewers"),
			func(r records.Row) []string {
				wait := ""
				if r.WaitSeconds != nil {
					wait = strconv.FormatInt(*r.WaitSeconds, 10)
				}
				return []string{
					number(r.Record), stamp(r.Time), string(r.Type), r.Event, strconv.FormatBool(r.Canceled), r.Namespace, r.Name, r.UID, number(r.Epoch),
					r.From, r.To, r.Object, number(r.Approval), join(r.Images), join(r.Authors), r.UnknownAuthor, strconv.FormatBool(r.Unattested), join(r.Tests),
					join(r.Approvers), join(r.Tickets), wait, r.Actor(), message(r),
					strconv.FormatBool(r.Emergency), r.BreakGlassID, stamp(r.DueTime), r.Reviewer, stamp(r.ReviewTime), join(r.Keys), r.Problem,
					strconv.FormatBool(r.Standard), join(r.Reviewers),
				}
			}
	}
	header := []string{"RECORD", "TIME (UTC)", "EVENT", "RELEASE", "EPOCH", "DIGEST", "IMAGES", "AUTHORS", "TESTS", "APPROVERS", "DETAILS"}
	return header, func(r records.Row) []string {
		digest, images := cmp.Or(r.To, r.From), join(r.Images)
		if format != "wide" {
			digest, images = longDigest.ReplaceAllString(digest, "$1"), longDigest.ReplaceAllString(images, "$1")
		}
		if r.Canceled {
			r.Event += " (canceled)"
		}
		if r.UnknownAuthor != "" {
			r.Authors = append(r.Authors, "an unknown author")
		}
		return []string{
			number(r.Record), clock(r.Time), r.Event, strings.Trim(r.Namespace+"/"+r.Name, "/"), number(r.Epoch), digest, images, join(r.Authors), join(r.Tests),
			cmp.Or(join(r.Approvers), labeled("see record", number(r.Approval))), details(r),
		}
	}
}

// longDigest matches a digest. Its group is the short form.
var longDigest = regexp.MustCompile(`(sha256:[0-9a-f]{12})[0-9a-f]{52}`)

// details quotes the text that users wrote, so that it cannot imitate a review.
func details(r records.Row) string {
	text, tickets := message(r), slices.Clone(r.Tickets)
	if text != "" && r.Type != record.TypeControl && (r.Emergency || r.By != "") {
		text = strconv.Quote(text)
	}
	for i, ticket := range tickets {
		if strings.ContainsFunc(ticket, func(c rune) bool { return c <= ' ' || c > '~' || c == ';' || c == '"' }) {
			tickets[i] = strconv.Quote(ticket)
		}
	}
	unattested := ""
	if r.Unattested {
		unattested = "no attestation"
	}
	return sentences(labeled("NOT VALID:", r.Problem), r.Object, r.CodeReviews(), unattested, join(tickets), labeled("break-glass", r.BreakGlassID), labeled("by", r.Actor()), text, r.Review(), labeled("keys", join(r.Keys)))
}

// message returns the message of a row, with the changes of a policy.
func message(r records.Row) string {
	if len(r.Changes) == 0 {
		return r.Message
	}
	return r.Message + ": " + strings.Join(r.Changes, "; ")
}
