// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package archive

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/cmd/client/records"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/receipt"
	"github.com/countersign/countersign/controllers/rules/record"
	"github.com/countersign/countersign/controllers/rules/revision"
	"sigs.k8s.io/yaml"
)

// Selector names one record, or else a switch by its Release (NAMESPACE/NAME) and epoch.
type Selector struct {
	Record  int64
	Release string
	Epoch   int64
}

// String names the selected records.
func (s Selector) String() string {
	if s.Record > 0 {
		return fmt.Sprintf("record %d", s.Record)
	}
	return fmt.Sprintf("epoch %d of %s", s.Epoch, s.Release)
}

// selects reports whether a record belongs to the sample. earlier are the rows of the sample so far.
func (s Selector) selects(r *record.Record, earlier []records.Row) bool {
	switch {
	case s.Record > 0:
		return r.Number == s.Record
	case r.Review != nil:
		return slices.ContainsFunc(earlier, func(row records.Row) bool { return row.BreakGlassID == r.BreakGlassID })
	}
	return r.Release.Namespace+"/"+r.Release.Name == s.Release && r.Switch != nil && r.Switch.Epoch == s.Epoch
}

// Sample has all records of a switch. A Release that was created again can have the same epoch again.
type Sample struct {
	*Verification `json:"verification"`
	// Rows has one row for each of Records.
	Rows    []records.Row    `json:"rows"`
	Records []*record.Record `json:"records"`

	selector Selector
}

// NewSample verifies an archive, and selects records.
func NewSample(ctx context.Context, dir fs.FS, trust Trust, selector Selector) (*Sample, error) {
	s := &Sample{selector: selector}
	var err error
	s.Verification, err = Verify(ctx, dir, trust, func(r *record.Record, row records.Row) error {
		if selector.selects(r, s.Rows) {
			s.Rows, s.Records = append(s.Rows, row), append(s.Records, r)
		}
		return nil
	})
	switch {
	case err != nil:
		return nil, err
	case len(s.Rows) == 0 && s.Err() != nil:
		return nil, s.Err()
	case len(s.Rows) == 0:
		return nil, fmt.Errorf("the archive has no event with %s\nList its events: kubectl countersign audit list DIR --kind all", selector)
	}
	for i, r := range s.Records {
		if s.links.Complete(&s.Rows[i]); r.Switch != nil && !r.Switch.Canceled {
			s.Rows[i].Changes = s.changes(dir, r)
		}
	}
	return s, nil
}

// changes compares the two revisions of a switch or a start, with the same function that showed the changes to its approvers.
func (s *Sample) changes(dir fs.FS, r *record.Record) (lines []string) {
	from, to := s.revision(dir, r, r.Switch.From), s.revision(dir, r, r.Switch.To)
	switch {
	case to == nil:
		return []string{"The archive has no revision " + short(r.Switch.To) + " that this program can read."}
	case from == nil && r.Switch.From != "":
		lines = []string{"The archive lacks the earlier revision " + short(r.Switch.From) + ", so everything appears as new."}
	}
	return append(lines, revision.Lines(revision.Diff(from, to, nil))...)
}

// revision returns a revision from the evidence of a record, or else from the record of its promotion. The verification keeps
// no content, so this reads that record again. The digest proves what it finds. It returns nil if it finds nothing.
func (s *Sample) revision(dir fs.FS, r *record.Record, digest string) *revision.Revision {
	content, wanted := records.Revisions(r)[digest], s.links.Approval(digest)
	all, _ := segments(dir)
	for _, file := range all {
		if content == nil && file.first <= wanted && wanted <= file.last {
			_ = file.read(dir, func(number int64, line []byte) error {
				if number == wanted {
					promotion, _ := record.Parse(line)
					content = records.Revisions(promotion)[digest]
				}
				return nil
			})
		}
	}
	stored, err := revision.Decode(content)
	if err != nil {
		return nil
	}
	return &stored.Revision
}

// Print writes the sample in one of Formats, like List.Print.
func (s *Sample) Print(out, aside io.Writer, format string) error {
	if format == "json" {
		encoder := json.NewEncoder(out)
		encoder.SetIndent("", "  ")
		return encoder.Encode(s)
	}
	d := &document{Title: "Evidence for " + s.selector.String(), Verification: s.Verification}
	for i, r := range s.Records {
		d.describe(s.Rows[i], r)
	}
	return d.print(out, aside, format)
}

// table adds a section, unless it has no rows.
func (d *document) table(title string, header []string, rows [][]string) {
	if len(rows) > 0 {
		d.Sections = append(d.Sections, section{Title: title, Header: header, Rows: slices.Values(rows)})
	}
}

// facts adds a section with the pairs of a name and a value that is not empty.
func (d *document) facts(title string, pairs ...string) {
	d.table(title, nil, slices.DeleteFunc(slices.Collect(slices.Chunk(pairs, 2)), func(pair []string) bool { return pair[1] == "" }))
}

// object adds a section with a value as YAML, or as JSON if YAML cannot express it.
func (d *document) object(title string, value any) {
	text, err := yaml.Marshal(value)
	if err != nil {
		text, _ = json.Marshal(value) // only the content of an invalid record has no JSON
	}
	d.Sections = append(d.Sections, section{Title: title, Text: strings.Split(strings.TrimSpace(string(text)), "\n")})
}

func (d *document) describe(row records.Row, r *record.Record) {
	if len(row.Changes) > 0 {
		d.Sections = append(d.Sections, section{Title: fmt.Sprintf("What record %d changed", row.Record), Text: row.Changes})
	}
	outcome := ""
	if row.Canceled {
		outcome = "canceled, so no traffic moved"
	}
	d.facts(fmt.Sprintf("Record %d: %s", row.Record, row.Event),
		"NOT VALID", row.Problem, "Release", strings.Trim(row.Namespace+"/"+row.Name, "/"), "UID", row.UID, "Epoch", number(row.Epoch),
		"Time", clock(row.Time), "Recorded", clock(r.Time), "Outcome", outcome, "From", row.From, "To", row.To, "Object", row.Object, "Approval", labeled("record", number(row.Approval)), "Images", join(row.Images),
		"Code reviews", row.CodeReviews(), "By", row.Actor(), "Message", row.Message, "Tickets", join(row.Tickets), "Break-glass", row.BreakGlassID, "Emergency", row.Review())
	switch {
	case r.Switch != nil && r.Switch.Evidence != nil:
		d.describeEvidence(r.Switch.Evidence)
	case r.Review != nil:
		d.facts("Review", "Reviewer", r.Review.User, "Time", clock(r.Review.Time))
		d.keys(r.Review.Keys)
	case r.Control != nil && r.Control.Policy != nil:
		d.object("Policy "+r.Control.Name, r.Control.Policy)
	case r.Inventory != nil:
		var active, others [][]string
		for _, a := range r.Inventory.Active {
			active = append(active, []string{a.Namespace + "/" + a.Name, number(a.Epoch), a.Digest})
		}
		for _, o := range r.Inventory.Others {
			others = append(others, []string{o.Namespace, o.Name, join(o.Images)})
		}
		d.table("Active revisions", []string{"RELEASE", "EPOCH", "DIGEST"}, active)
		d.table("Other workloads", []string{"NAMESPACE", "WORKLOAD", "IMAGES"}, others)
	}
	d.keys(announcedBy(r))
}

func (d *document) describeEvidence(e *record.Evidence) {
	d.facts("Request", "Revision", number(e.RevisionNumber), "Requested", clock(e.RequestTime), "Open for votes", clock(e.GateTime),
		"Authors", join(e.Authors), "Unknown author of", e.UnknownAuthor, "Policies", join(e.Policies), "Required approvals", strconv.Itoa(e.Required),
		"Rules met by code reviews", join(e.Reviewed), "Verified attestations", number(int64(len(e.Attestations))))
	var sources, seats [][]string
	for _, p := range e.Provenance {
		state := strings.TrimSpace(p.Repository + " " + p.Commit)
		switch {
		case p.Vendor:
			state = "vendor image, needs no attestation"
		case p.Problem != "":
			state = sentences("NO VALID ATTESTATION: "+p.Problem, state)
		case p.Uncut:
			state += "; the previous commit is not in the list, so earlier changes can be missing"
		}
		sources = append(sources, []string{p.Subject, state})
	}
	for _, seat := range e.Seats {
		seats = append(seats, []string{seat.User, clock(seat.Time), seat.Rule})
	}
	d.table("Sources", []string{"SUBJECT", "ATTESTATION"}, sources)
	d.table("Commits", []string{"COMMIT", "AUTHORS", "REVIEWERS", "TITLE AND TICKETS"}, commits(e.Provenance))
	d.results("Checks", e.Checks)
	d.results("Steps", e.Steps)
	d.table("Approvals", []string{"APPROVER", "TIME", "RULE"}, seats)
	if g := e.BreakGlass; g != nil {
		d.facts("Break-glass", "User", g.User, "Time", clock(g.Time), "Ticket", g.Ticket, "Reason", g.Reason, "Review due", clock(g.DueTime))
	}
	d.keys(e.Keys)
	for _, policy := range e.PolicyContents {
		d.object("Policy "+policy.Name+" at the switch", struct {
			approval.Policy
			ValidFor string `json:"validFor"` // the record has nanoseconds
		}{policy, policy.ValidFor.String()})
	}
	d.object("Content of the revision", json.RawMessage(e.Content))
}

// commits returns one row for each commit, with everything that any attestation says about it.
func commits(all []v1alpha1.Provenance) (rows [][]string) {
	type facts struct{ authors, reviewers, texts, tickets []string }
	var order []string
	known := map[string]*facts{}
	for _, p := range all {
		for _, c := range p.Changes {
			if known[c.Commit] == nil {
				known[c.Commit], order = &facts{}, append(order, c.Commit)
			}
			f := known[c.Commit]
			f.authors, f.reviewers, f.texts = union(f.authors, c.Authors...), union(f.reviewers, c.Reviewers...), union(f.texts, c.Title, c.URL)
			if c.ImageUpdate != nil {
				f.texts = union(f.texts, "only updates images")
			}
			for _, t := range c.Tickets {
				f.tickets = union(f.tickets, strings.TrimSpace(t.ID+" "+t.URL))
			}
		}
	}
	for _, commit := range order {
		f := known[commit]
		rows = append(rows, []string{commit, join(f.authors), join(f.reviewers), sentences(append(f.texts, join(f.tickets))...)})
	}
	return rows
}

func union(all []string, more ...string) []string {
	for _, s := range more {
		if !slices.Contains(all, s) {
			all = append(all, s)
		}
	}
	return all
}

func (d *document) results(title string, all []record.Result) {
	var rows [][]string
	for _, r := range all {
		rows = append(rows, []string{r.Name, r.State, clock(r.Time), r.Message})
	}
	d.table(title, []string{"NAME", "RESULT", "TIME", "MESSAGE"}, rows)
}

func (d *document) keys(all []receipt.Key) {
	var rows [][]string
	for _, k := range all {
		rows = append(rows, []string{k.ID, clock(k.CreatedAt), k.Public})
	}
	d.table("Keys", []string{"ID", "CREATED", "PUBLIC KEY"}, rows)
}
