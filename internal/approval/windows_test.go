// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approval_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

func berlin(t interface {
	Helper()
	Fatal(...any)
}) *time.Location {
	t.Helper()
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// at parses a time.
func at(text string) time.Time {
	when, err := time.Parse("2006-01-02T15:04:05Z07:00", text)
	if err != nil {
		panic(err)
	}
	return when
}

func weekly(schedule string, d time.Duration) []approval.Window {
	return []approval.Window{{Schedule: schedule, Duration: d}}
}

// TestWindows checks whether windows are open, and when they change next. The clocks in Berlin
// change on 2026-03-29 from 2:00 to 3:00, and on 2026-10-25 from 3:00 to 2:00. Both times, it is
// 01:00 UTC.
func TestWindows(t *testing.T) {
	office := approval.Windows{Allow: weekly("0 9 * * 1-5", 8*time.Hour), TimeZone: "Europe/Berlin"}
	frozen := approval.Windows{Allow: office.Allow, TimeZone: "Europe/Berlin", Exclude: []approval.Window{{From: at("2026-12-21T00:00:00Z"), To: at("2027-01-04T00:00:00Z")}}}
	night := approval.Windows{Exclude: weekly("30 2 * * *", 4*time.Hour), TimeZone: "Europe/Berlin"}
	early := approval.Windows{Allow: weekly("30 2 * * *", time.Hour), TimeZone: "Europe/Berlin"}
	across := approval.Windows{Exclude: weekly("0 22 * * 6", 10*time.Hour), TimeZone: "Europe/Berlin"}
	for name, tc := range map[string]struct {
		reason  string
		windows approval.Windows
		now     string
		open    bool
		next    string // when the windows open or close next, or empty for never
	}{
		"None":                  {"without windows, traffic can move at any time", approval.Windows{}, "2026-11-24T12:00:00Z", true, ""},
		"Open":                  {"the time is in the window", office, "2026-11-24T12:00:00Z", true, "2026-11-24T16:00:00Z"},
		"FirstMoment":           {"it opens exactly when the schedule says", office, "2026-11-24T08:00:00Z", true, "2026-11-24T16:00:00Z"},
		"BeforeFirstMoment":     {"it is closed until the window starts", office, "2026-11-24T07:59:59Z", false, "2026-11-24T08:00:00Z"},
		"LastMoment":            {"it stays open for the whole duration", office, "2026-11-24T15:59:59Z", true, "2026-11-24T16:00:00Z"},
		"AfterLastMoment":       {"it is closed after the window ends", office, "2026-11-24T16:00:00Z", false, "2026-11-25T08:00:00Z"},
		"Weekend":               {"on Saturday, the next window is on Monday", office, "2026-11-28T12:00:00Z", false, "2026-11-30T08:00:00Z"},
		"Summer":                {"schedules use local time, not UTC", office, "2026-07-01T07:00:00Z", true, "2026-07-01T15:00:00Z"},
		"Excluded":              {"an exclusion overrides an allowed window", frozen, "2026-12-22T12:00:00Z", false, "2027-01-04T08:00:00Z"},
		"BeforeExcluded":        {"it closes when the exclusion begins", approval.Windows{Exclude: frozen.Exclude}, "2026-12-20T12:00:00Z", true, "2026-12-21T00:00:00Z"},
		"AfterExcluded":         {"past exclusions have no effect", frozen, "2027-01-04T12:00:00Z", true, "2027-01-04T16:00:00Z"},
		"SpringWeekendToMonday": {"the clocks change before the next window", office, "2026-03-28T12:00:00Z", false, "2026-03-30T07:00:00Z"},
		"AutumnWeekendToMonday": {"the clocks change in autumn, too", office, "2026-10-24T12:00:00Z", false, "2026-10-26T08:00:00Z"},
		"SpringExcludeSkipped":  {"an exclusion takes effect even if its start is in the skipped hour", night, "2026-03-29T01:00:00Z", false, "2026-03-29T04:30:00Z"},
		"SpringExcludeBefore":   {"it is open until the skipped hour", night, "2026-03-29T00:59:59Z", true, "2026-03-29T01:00:00Z"},
		"SpringAllowSkipped":    {"a window that starts in the skipped hour ends at its usual local time", early, "2026-03-29T01:10:00Z", true, "2026-03-29T01:30:00Z"},
		"SpringAllowOver":       {"the next window is on the next day", early, "2026-03-29T01:30:00Z", false, "2026-03-30T00:30:00Z"},
		"AutumnExcludeFirst":    {"an excluded time that occurs twice is excluded the first time", night, "2026-10-25T00:30:00Z", false, "2026-10-25T01:00:00Z"},
		"AutumnBetween":         {"between the two occurrences, the local time is not excluded", night, "2026-10-25T01:10:00Z", true, "2026-10-25T01:30:00Z"},
		"AutumnExcludeSecond":   {"an excluded time that occurs twice is excluded the second time", night, "2026-10-25T01:30:00Z", false, "2026-10-25T05:30:00Z"},
		"SpringAcross":          {"an exclusion across a skipped hour ends at its local time", across, "2026-03-29T05:59:00Z", false, "2026-03-29T06:00:00Z"},
		"AutumnAcross":          {"an exclusion across a repeated hour ends at its local time", across, "2026-10-25T06:59:00Z", false, "2026-10-25T07:00:00Z"},
	} {
		t.Run(name, func(t *testing.T) {
			p := with(policy("prod", users("qa", 1, "bob")), func(p *approval.Policy) { p.Windows, p.ValidFor = tc.windows, 10000*time.Hour })
			now := at(tc.now)
			v := approval.Evaluate([]approval.Policy{p}, approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true},
				[]approval.Vote{{Suffix: "bob", User: "bob", Decision: approval.Approve, Digest: candidate, At: now}}, now)
			if got := v.Outcome == approval.Approved; got != tc.open || !v.QuorumMet {
				t.Fatalf("%s: open is %v (%s), quorum %v", tc.reason, got, v.Message, v.QuorumMet)
			}
			next := v.OpensAt
			if tc.open {
				if next = v.ValidUntil; next.Equal(now.Add(10000 * time.Hour)) {
					next = time.Time{}
				}
			} else if v.Reason != v1alpha2.ReasonOutsideWindow || v.Outcome != approval.Pending {
				t.Errorf("%s: %v %s", tc.reason, v.Outcome, v.Reason)
			}
			want := time.Time{}
			if tc.next != "" {
				want = at(tc.next)
			}
			if !next.Equal(want) {
				t.Errorf("%s: next is %s, want %s", tc.reason, next.UTC(), want)
			}
		})
	}
}

// Two policies have the same windows. The message names the first one.
func TestClosed(t *testing.T) {
	exclude := func(from, to time.Time) approval.Windows {
		return approval.Windows{Exclude: []approval.Window{{From: from, To: to}}}
	}
	later := noon().Add(time.Hour)
	for name, tc := range map[string]struct {
		windows approval.Windows
		says    string
		changes time.Time
	}{
		"the second window is open": {approval.Windows{Allow: append(weekly("0 9 * * *", time.Hour), weekly("0 12 * * *", time.Hour)...)}, "", later},
		"closed for an hour":        {exclude(noon(), later), "policy a are closed now", later},
		"closed for ten years":      {exclude(noon(), noon().AddDate(10, 0, 0)), "policy a are closed, and none opens later", time.Time{}},
		"closed in the past":        {exclude(noon().Add(-time.Hour), noon()), "", time.Time{}},
		"an unused time zone":       {approval.Windows{TimeZone: "Local"}, "", time.Time{}},
	} {
		closed, changes := approval.WhyWindowsClosed([]approval.Policy{{Name: "b", Windows: tc.windows}, {Name: "a", Windows: tc.windows}}, noon())
		why := closed.String()
		if !strings.Contains(why, tc.says) || (why == "") != (tc.says == "") || !changes.Equal(tc.changes) {
			t.Errorf("%s: got %q until %s, want %q until %s", name, why, changes, tc.says, tc.changes)
		}
	}
}

// The windows change exactly at the announced time, also when the clocks change.
func TestWindowsChangeAtTheAnnouncedTime(t *testing.T) {
	zone := berlin(t)
	schedule := rapid.Custom(func(t *rapid.T) approval.Window {
		return approval.Window{
			Schedule: rapid.SampledFrom([]string{"0 2 * * *", "30 2 * * 0", "15 1 * * *", "0 */3 * * *", "59 23 28,29 3,10 *", "*/20 3 * * 6,0"}).Draw(t, "schedule"),
			Duration: time.Duration(rapid.IntRange(1, 300).Draw(t, "minutes")) * time.Minute,
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		var policies []approval.Policy
		for _, name := range []string{"p", "q"} {
			w := approval.Windows{TimeZone: "Europe/Berlin", Allow: rapid.SliceOfN(schedule, 0, 2).Draw(t, "allow"), Exclude: rapid.SliceOfN(schedule, 0, 2).Draw(t, "exclude")}
			policies = append(policies, approval.Policy{Name: name, Windows: w})
		}
		day := rapid.SampledFrom([]string{"2026-03-28T12:00:00Z", "2026-10-24T12:00:00Z", "2026-06-06T12:00:00Z"}).Draw(t, "day")
		now := at(day).Add(time.Duration(rapid.IntRange(0, 48*60).Draw(t, "minute")) * time.Minute)
		closed, next := approval.WhyWindowsClosed(policies, now)
		if closed.Reason == "" {
			return
		}
		if next.IsZero() {
			next = now.Add(72 * time.Hour) // it never opens
		}
		// The search is limited. If it ends without an answer, next is only when to search again, and nobody is told that time.
		// These windows have fewer than 100 beginnings and ends in a day, so the search covers at least three days.
		announced := approval.NextWindow(policies, now)
		why, _ := approval.WhyWindowsClosed(policies, next)
		switch opens := why.Reason == ""; {
		case opens && announced != approval.FormatTime(next):
			t.Fatalf("at %s it is to open at %q, and opens at %s", now.In(zone), announced, next.In(zone))
		case !opens && announced != "":
			t.Fatalf("at %s it is to open at %s, and does not", now.In(zone), announced)
		case !opens && next.Before(now.Add(72*time.Hour)):
			t.Fatalf("at %s the search ends at %s already", now.In(zone), next.In(zone))
		}
		areOpen := approval.WindowsAreOpen(policies)
		for then := now; then.Before(next) && then.Before(now.Add(72*time.Hour)); then = then.Add(time.Minute) {
			if areOpen(then) {
				t.Fatalf("at %s it is to open at %s, and is open at %s", now.In(zone), next.In(zone), then.In(zone))
			}
		}
	})
}

// TestBrokenWindows checks that invalid windows block all promotions and have an explanation.
func TestBrokenWindows(t *testing.T) {
	for name, tc := range map[string]struct {
		reason  string
		windows approval.Windows
		says    string
	}{
		"NoSuchZone":      {"a zone that does not exist", approval.Windows{Allow: weekly("0 9 * * *", time.Hour), TimeZone: "Europe/Atlantis"}, `windows.timeZone "Europe/Atlantis" is not in the time zone database; write one such as Europe/Berlin`},
		"LocalZone":       {"the time zone of the operator's machine is not allowed", approval.Windows{Allow: weekly("0 9 * * *", time.Hour), TimeZone: "Local"}, "is not in the time zone database"},
		"Path":            {"a path is not a time zone", approval.Windows{Allow: weekly("0 9 * * *", time.Hour), TimeZone: "../etc/passwd"}, "is not in the time zone database"},
		"FourFields":      {"a schedule has five fields", approval.Windows{Allow: weekly("0 9 * *", time.Hour)}, `windows.allow[0].schedule "0 9 * *" is invalid`},
		"SixFields":       {"a schedule does not have six fields", approval.Windows{Allow: weekly("0 0 9 * * *", time.Hour)}, "windows.allow[0].schedule"},
		"Hour24":          {"each field has a range", approval.Windows{Exclude: weekly("0 24 * * *", time.Hour)}, "windows.exclude[0].schedule"},
		"ZoneInside":      {"a schedule has no time zone", approval.Windows{Allow: weekly("TZ=UTC 0 9 * * *", time.Hour)}, "has invalid characters"},
		"Descriptor":      {"words such as @every are not allowed", approval.Windows{Allow: weekly("@every 1h", time.Hour)}, "has invalid characters"},
		"NoDuration":      {"a window needs a duration", approval.Windows{Allow: weekly("0 9 * * *", 0)}, "windows.allow[0].duration"},
		"Empty":           {"an empty exclusion is invalid", approval.Windows{Exclude: []approval.Window{{}}}, "windows.exclude[0]"},
		"Backwards":       {"a window has to end after it begins", approval.Windows{Exclude: []approval.Window{{From: noon(), To: noon()}}}, "from and a later to"},
		"HalfOpen":        {"a window needs both ends", approval.Windows{Exclude: []approval.Window{{From: noon()}}}, "from and a later to"},
		"Endless":         {"a window needs a beginning", approval.Windows{Exclude: []approval.Window{{To: noon()}}}, "from and a later to"},
		"Both":            {"a window has a schedule or times", approval.Windows{Exclude: []approval.Window{{Schedule: "0 9 * * *", Duration: time.Hour, From: noon(), To: noon().Add(time.Hour)}}}, "from and a later to"},
		"ScheduleWithEnd": {"a schedule has a duration instead of an end", approval.Windows{Exclude: []approval.Window{{Schedule: "0 9 * * *", Duration: time.Hour, To: noon()}}}, "from and a later to"},
		"February30":      {"February has no 30th day", approval.Windows{Allow: weekly("0 9 30 2 *", time.Hour)}, `windows.allow[0].schedule "0 9 30 2 *" never occurs`},
		"sec/100 Days":    {"an exclusion on a day that does not exist is invalid", approval.Windows{Exclude: weekly("0 9 31 2,4,6,9,11 *", time.Hour)}, "never occurs, because no year has this day"},
		"AllExcluded":     {"every allowed time is excluded", approval.Windows{Allow: weekly("0 9 * * 1", time.Hour), Exclude: weekly("0 8 * * *", 3*time.Hour)}, "windows never open"},
		"EveryMinute":     {"the exclusions cover every minute", approval.Windows{Exclude: weekly("* * * * *", time.Minute)}, "windows never open"},
		"AlwaysExclude":   {"the exclusion covers the whole day", approval.Windows{Exclude: weekly("0 0 * * *", 24*time.Hour)}, "windows never open"},
	} {
		t.Run(name, func(t *testing.T) {
			p := with(policy("prod", users("qa", 1, "bob")), func(p *approval.Policy) { p.Windows = tc.windows })
			if got := strings.Join(approval.Problems(p, noon()), "; "); !strings.Contains(got, tc.says) {
				t.Errorf("%s: the problems are %q, want %q", tc.reason, got, tc.says)
			}
			v := approval.Evaluate([]approval.Policy{p}, approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true}, []approval.Vote{yes("bob")}, noon())
			if v.Outcome == approval.Pending && v.Reason == v1alpha2.ReasonOutsideWindow && strings.Contains(v.Message, "policy prod") {
				checkSentences(t, v)
				return
			}
			t.Errorf("%s: %v %s: %s", tc.reason, v.Outcome, v.Reason, v.Message)
		})
	}
}

// A window that is over blocks nothing, although the windows never change again.
func TestWindowIsOver(t *testing.T) {
	p := with(policy("prod", users("qa", 1, "bob")), func(p *approval.Policy) {
		p.Windows = approval.Windows{Exclude: []approval.Window{{From: noon().Add(-2 * time.Hour), To: noon().Add(-time.Hour)}}}
	})
	if got := approval.Problems(p, noon()); len(got) > 0 {
		t.Errorf("got %q", got)
	}
}

func TestAnApprovalCountsOnlyIfItLastsUntilTheWindow(t *testing.T) {
	subject := approval.Subject{Digest: candidate, Authors: []string{"dev"}, AuthorsKnown: true}
	p := with(policy("prod", users("qa", 1, "bob")), validFor(24*time.Hour), func(p *approval.Policy) { p.Windows.Allow = weekly("0 9 1 1 *", time.Hour) })
	opens := time.Date(noon().Year()+1, time.January, 1, 9, 0, 0, 0, time.UTC)
	from := opens.Add(-24*time.Hour + time.Minute)
	evaluate := func(votedAt, now time.Time) approval.Verdict {
		vote := yes("bob")
		vote.At = votedAt
		return approval.Evaluate([]approval.Policy{p}, subject, []approval.Vote{vote}, now)
	}

	early := from.Add(-time.Hour)
	v := evaluate(early, early)
	if v.Reason != v1alpha2.ReasonAwaitingApproval || v.Votes[0].Counted || !v.ApproveFrom.Equal(from) || !v.OpensAt.Equal(opens) {
		t.Errorf("an early approval: %+v", v)
	}
	for _, text := range []string{v.Message, v.Votes[0].Why} {
		if !strings.Contains(text, "before the next change window") || strings.Contains(text, "automatically") {
			t.Errorf("people read %q", text)
		}
	}
	if v := evaluate(early, from); v.Votes[0].Counted || !v.ApproveFrom.IsZero() {
		t.Errorf("an early approval, when people can approve again: %+v", v)
	}
	if v := evaluate(from, from); v.Reason != v1alpha2.ReasonOutsideWindow || !v.Votes[0].Counted {
		t.Errorf("an approval at the time that the message names: %+v", v)
	}
	if v := evaluate(from, opens); v.Outcome != approval.Approved {
		t.Errorf("that approval, when the window opens: %+v", v)
	}
}

// TestProblemsOfRules checks that Problems finds rules that nobody can satisfy.
func TestProblemsOfRules(t *testing.T) {
	for name, tc := range map[string]struct {
		policy approval.Policy
		says   string
	}{
		"sound":                 {policy("prod", users("qa", 1, "bob")), ""},
		"nobody":                {policy("prod", users("qa", 1)), "rule qa cannot be satisfied, because "},
		"the second":            {policy("prod", users("qa", 1, "bob"), users("lead", 0, "erin")), "rule lead cannot be satisfied, because "},
		"no rules":              {policy("prod"), ""},
		"without a name":        {policy("prod", users("", 1, "bob")), ""},
		"unused time zone":      {approval.Policy{WithoutApproval: true, Windows: approval.Windows{TimeZone: "Local"}}, ""},
		"closed for years":      {approval.Policy{Windows: approval.Windows{Exclude: []approval.Window{{From: noon(), To: noon().AddDate(10, 0, 0)}}}}, "windows never open"},
		"a change freeze alone": {approval.Policy{Name: "freeze", ChangeFreeze: "x"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			if got := strings.Join(approval.Problems(tc.policy, noon()), "; "); !strings.Contains(got, tc.says) || tc.says == "" && got != "" {
				t.Errorf("the problems are %q, want %q", got, tc.says)
			}
		})
	}
}

// A long exclusion may consist of many short ones. It still ends.
func TestLongExclusionEnds(t *testing.T) {
	p := with(policy("prod", users("qa", 1, "bob")), func(p *approval.Policy) { p.Windows.Exclude = weekly("* * 20-31 12 *", time.Minute) })
	now := at("2026-12-20T12:00:00Z")
	if got := approval.Problems(p, now); len(got) > 0 {
		t.Errorf("got %q", got)
	}
	looks := 0
	for closed, next := approval.WhyWindowsClosed([]approval.Policy{p}, now); closed.Reason != ""; closed, next = approval.WhyWindowsClosed([]approval.Policy{p}, now) {
		if looks++; !next.After(now) || looks > 100 || strings.Contains(closed.String(), "foreseen") {
			t.Fatalf("at %s it looks again at %s: %s", now, next, closed)
		}
		now = next
	}
	if want := at("2027-01-01T00:00:00Z"); !now.Equal(want) {
		t.Errorf("it opens at %s, want %s", now, want)
	}
}

// leapfrog returns two policies whose windows are never open at the same time. They also have as
// many windows on rare days as a policy can have.
func leapfrog() (policies []approval.Policy) {
	for i, minutes := range []string{"*/2", "1-59/2"} {
		w := approval.Windows{Allow: weekly("0 0 * * *", 24*time.Hour), Exclude: weekly(minutes+" * * * *", time.Minute)}
		for len(w.Allow) < 16 {
			w.Allow = append(w.Allow, weekly("59 23 29 2 *", time.Minute)...)
		}
		for len(w.Exclude) < 32 {
			w.Exclude = append(w.Exclude, weekly("59 23 29 2 *", time.Minute)...)
		}
		policies = append(policies, with(policy(fmt.Sprint("p", i), users("qa", 1, "bob")), func(p *approval.Policy) { p.Windows = w }))
	}
	return policies
}

// The search for the next opening stops soon, even for the worst windows.
func TestSearchIsBounded(t *testing.T) {
	t.Run("sec/100", func(t *testing.T) {
		closed, next := approval.WhyWindowsClosed(leapfrog(), noon())
		if closed.Reason == "" || !next.After(noon()) || next.After(noon().Add(time.Hour)) {
			t.Errorf("it searches until %s: %s", next, closed)
		}
	})
}

func TestWindowsFromSpec(t *testing.T) {
	from, to := metav1.NewTime(at("2026-12-21T00:00:00Z").In(berlin(t))), metav1.NewTime(at("2027-01-04T00:00:00Z"))
	got := approval.FromSpec("p", v1alpha2.ApprovalPolicySpec{ChangeFreeze: &v1alpha2.ChangeFreeze{Reason: "an incident"}, UnknownAuthorPolicy: "Strange", Windows: &v1alpha2.Windows{
		TimeZone: "Europe/Berlin", Allow: []v1alpha2.Window{{Schedule: "0 9 * * *", Duration: metav1.Duration{Duration: time.Hour}}},
		Exclude: []v1alpha2.Exclusion{{Schedule: "0 10 * * *", Duration: &metav1.Duration{Duration: time.Minute}}, {From: &from, To: &to}},
	}})
	if got.ChangeFreeze != "an incident" || !got.DenyUnknownAuthor {
		t.Errorf("got %+v", got)
	}
	w := got.Windows
	if w.TimeZone != "Europe/Berlin" || w.Allow[0] != weekly("0 9 * * *", time.Hour)[0] || w.Exclude[0] != weekly("0 10 * * *", time.Minute)[0] ||
		!w.Exclude[1].From.Equal(from.Time) || w.Exclude[1].From.Location() != time.UTC || !w.Exclude[1].To.Equal(to.Time) {
		t.Errorf("got %+v", w)
	}
}

func TestNextWindow(t *testing.T) {
	office := approval.Windows{Allow: []approval.Window{{Schedule: "0 9 * * *", Duration: 8 * time.Hour}}}
	never := approval.Windows{Exclude: []approval.Window{{Schedule: "0 0 * * *", Duration: 24 * time.Hour}}}
	for name, tc := range map[string]struct {
		windows approval.Windows
		now     string
		want    string
	}{
		"closed":     {office, "2026-11-24T18:00:00Z", "2026-11-25 09:00 UTC"},
		"open":       {office, "2026-11-24T10:00:00Z", ""},
		"never open": {never, "2026-11-24T10:00:00Z", ""},
	} {
		if got := approval.NextWindow([]approval.Policy{{Name: "p", Windows: tc.windows}}, at(tc.now)); got != tc.want {
			t.Errorf("%s: the next window is at %q, want %q", name, got, tc.want)
		}
	}
}
