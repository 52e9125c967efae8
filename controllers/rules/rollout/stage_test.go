// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// The files *_stage_test.go test one step of one stage. They reach states that last only a moment in a
// scenario, such as a stale cache or a half-finished switch. Each row starts with the Release of stable
// (states_test.go), changes it, and lists all effects of the step:
//
//	Scale(green 3)           an action, with its main fields
//	switch Rollback green    a request for a switch
//	event ColorRetired       a notice
//	block X, alarm X         a fault
//	+previous, -previous     the status gains or loses a field
//	active.failureTime=now   a field of the status has a new value
//	wake 30s                 the time until the next decision
type row struct {
	name  string
	given func(*plan)
	want  string
}

// noEffect is what a row wants if the step does nothing.
const noEffect = ""

func all(changes ...func(*plan)) func(*plan) {
	return func(p *plan) {
		for _, change := range changes {
			change(p)
		}
	}
}

func asIs(*plan) {}

// testStep compares the effects of a step. The change common applies to all rows.
func testStep(t *testing.T, common, step func(*plan), rows []row) {
	t.Helper()
	testAnswer(t, common, func(p *plan) any { step(p); return "" }, rows)
}

// testAnswer compares the answer to a question, followed by the effects of asking it.
func testAnswer(t *testing.T, common func(*plan), ask func(*plan) any, rows []row) {
	t.Helper()
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) {
			p := stable()
			all(common, r.given)(p)
			p.traffic.active, p.inspection.active = p.serving.active, p.serving.active
			st := p.status()
			p.Release.Status = *st.DeepCopy()
			before := effects(p)
			answer := fmt.Sprint(ask(p))
			parts := slices.Concat([]string{answer}, effects(p), differences("", asJSON(t, p.Release.Status), asJSON(t, p.status())))
			parts = slices.DeleteFunc(parts, func(s string) bool { return s == "" || slices.Contains(before, s) })
			if got := strings.Join(parts, ", "); got != r.want {
				t.Errorf("\n got %q\nwant %q", got, r.want)
			}
		})
	}
}

func effects(p *plan) (found []string) {
	if m := p.traffic.next; m != nil {
		found = append(found, fmt.Sprintf("switch %s %s", m.reason, m.to.Color))
	}
	if c := p.traffic.enters; c != "" {
		found = append(found, "reread "+string(c))
	}
	for _, s := range p.stages() {
		for _, a := range s.actions {
			found = append(found, describeAction(a))
		}
		for _, run := range s.runs {
			found = append(found, "check "+run.Check.Name)
		}
		for _, n := range s.notices {
			found = append(found, "event "+n.Reason)
		}
		for _, f := range s.blockers {
			found = append(found, "block "+f.reason)
		}
		for _, f := range s.alarms {
			found = append(found, "alarm "+f.reason)
		}
		if !s.wakeAt.IsZero() {
			found = append(found, "wake "+s.wakeAt.Sub(noon).String())
		}
	}
	return found
}

func describeAction(a Action) string {
	v := reflect.ValueOf(a)
	var parts []string
	for _, name := range strings.Fields("Service Color Colors To Revision Replicas Images Config Template Restore Unroute Deletable Unused Now Begun Policies") {
		switch f := v.FieldByName(name); {
		case !f.IsValid() || f.IsZero() && name != "Replicas":
		case f.Kind() == reflect.String || f.CanInt() || name == "Colors":
			parts = append(parts, fmt.Sprint(f))
		default:
			parts = append(parts, name)
		}
	}
	return strings.TrimSuffix(v.Type().Name()+"("+strings.Join(parts, " ")+")", "()")
}

func asJSON(t *testing.T, v any) (tree any) {
	t.Helper()
	raw, err := json.Marshal(v)
	if err == nil {
		err = json.Unmarshal(raw, &tree)
	}
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// differences lists the fields that differ between two JSON values.
func differences(path string, before, after any) (found []string) {
	was, is := members(before), members(after)
	switch {
	case reflect.DeepEqual(before, after):
		return nil
	case after == nil:
		return []string{"-" + path}
	case is == nil:
		return []string{path + "=" + describeValue(after)}
	case was == nil:
		return []string{"+" + path}
	}
	for _, key := range union(slices.Collect(maps.Keys(was)), slices.Collect(maps.Keys(is))) {
		found = append(found, differences(strings.TrimPrefix(path+"."+key, "."), was[key], is[key])...)
	}
	return found
}

// members are the fields of an object, or the objects in a list by their name, digest or color.
func members(v any) map[string]any {
	found, _ := v.(map[string]any)
	items, _ := v.([]any)
	for _, item := range items {
		object, _ := item.(map[string]any)
		for _, key := range []string{"name", "digest", "color"} {
			if id, has := object[key].(string); has {
				if found == nil {
					found = map[string]any{}
				}
				found[id] = object
				break
			}
		}
	}
	return found
}

// describeValue leaves out hashes and messages, so that rows do not depend on them.
func describeValue(v any) string {
	if items, is := v.([]any); is {
		var parts []string
		for _, item := range items {
			parts = append(parts, describeValue(item))
		}
		return fmt.Sprint(parts)
	}
	text := fmt.Sprint(v)
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return strings.NewReplacer("+0s", "", "+-", "-").Replace("now+" + at.Sub(noon).String())
	}
	if len(text) > 16 {
		return "..."
	}
	return text
}

// faultSays returns the first of some phrases that the message of a fault contains.
func faultSays(s *stage, phrases ...string) string {
	return says(fmt.Sprint(s.blockers, s.alarms), phrases...)
}

func says(message string, phrases ...string) string {
	for _, phrase := range phrases {
		if strings.Contains(message, phrase) {
			return phrase
		}
	}
	return ""
}
