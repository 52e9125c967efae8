// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package stagetest runs tables that test one step of one stage. They reach states that last only a moment in a
// scenario, such as a stale cache or a half-finished switch. Each row starts with the Release of Stable, changes
// it, and lists all effects of the step:
//
//	Scale(green 3)           an action, with its main fields
//	switch Rollback green    a request for a switch
//	event ColorRetired       a notice
//	block X, alarm X         a fault
//	+previous, -previous     the status gains or loses a field
//	active.failureTime=now   a field of the status has a new value
//	wake 30s                 the time until the next decision
//
// Only tests import it.
package stagetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/checklist"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/servicespec"
)

// Case is a World with the results of the steps before the one under test.
type Case struct {
	*world.World
	// Blue, Green and Source belong to the workload shop. Commit adds them to the Instances and Sources of the World.
	Blue, Green world.Instance
	Source      world.Source
	// Status is the status so far. PrePromotion and PostPromotion are its checks.
	Status                      v1alpha2.ReleaseStatus
	PrePromotion, PostPromotion checklist.List
	// Move, Landed and Restoring are about switches, Invalid is about the inspection, and the rest is about votes.
	Move       *effect.SwitchRequest
	Landed     *v1alpha2.SwitchStatus
	Restoring  bool
	Invalid    bool
	Verdict    approval.Verdict
	BreakGlass *approval.BreakGlassRequest
	Ignored    []effect.IgnoredRequest
}

// Commit writes the status so far to the Release, and resolves its spec.
func (p *Case) Commit() *Case {
	p.Status.Checks = slices.Concat(p.PrePromotion, p.PostPromotion)
	p.Release.Status = *p.Status.DeepCopy()
	p.ResolveSpec()
	p.addColors()
	p.knowPortsOfServices()
	return p
}

// SlotIn returns the slot of the workload shop in a color.
func SlotIn(color v1alpha2.Color) v1alpha2.Slot {
	return v1alpha2.Slot{Kind: v1alpha2.Deployment, Workload: "shop", Color: color}
}

// addColors puts Blue and Green into their slots, and names the workload of each Service that selects one of them.
func (p *Case) addColors() {
	p.Instances = slices.DeleteFunc(p.Instances, func(instance world.Instance) bool { return instance.Slot.Color != "" })
	if !p.HasColors() {
		return
	}
	p.Blue.Slot = SlotIn(Blue)
	p.Green.Slot = SlotIn(Green)
	p.Instances = append(p.Instances, p.Blue, p.Green)
	for i := range p.Services {
		svc := &p.Services[i]
		if svc.Color == Blue || svc.Color == Green {
			svc.Workload = "shop"
		} else if svc.Workload == "shop" {
			svc.Workload = ""
		}
	}
}

// addSource makes Source the first source of the World. Its initial content is that of its adopted Pods.
func (p *Case) addSource() {
	source := p.Source
	source.Workload = "shop"
	if adopted := source.Adopted; adopted.Exists {
		source.InitialContent = &v1alpha2.Workload{Kind: v1alpha2.Deployment, Template: adopted.Template}
		source.InitialHash = adopted.TemplateHash
		source.InitialPodsAreMissing = adopted.Total == 0
	}
	p.Sources = slices.Insert(p.Sources, 0, source)
}

// knowPortsOfServices gives each Service a known change that names no author, unless the Case has its changes. So a table shows only the
// authors of the objects that it is about.
func (p *Case) knowPortsOfServices() {
	if p.Changes == nil {
		p.Changes = map[v1alpha2.ConfigRef][]configcopy.Change{}
	}
	for _, svc := range p.Services {
		ref := v1alpha2.ConfigRef{Kind: servicespec.Kind, Name: svc.Name}
		if _, has := p.Changes[ref]; !has {
			p.Changes[ref] = []configcopy.Change{{Rotation: true}}
		}
	}
}

// ResolveSpec sets the Spec and the Sources. With spec.workloads, the template of the Release stands for that of Deployment shop.
func (p *Case) ResolveSpec() {
	release := p.Release
	p.Sources = slices.DeleteFunc(p.Sources, func(source world.Source) bool { return source.Workload == "shop" })
	var objects resolved.Objects
	if len(release.Spec.Workloads) > 0 {
		objects.Deployments = map[string]*appsv1.Deployment{"shop": {Spec: appsv1.DeploymentSpec{Template: release.Spec.Template}}}
		release.Spec.Template = corev1.PodTemplateSpec{}
		p.addSource()
	}
	p.Spec = resolved.From(&release, objects)
}

// Row is a named change, and the effects that follow from it.
type Row = struct {
	Name  string
	Given func(*Case)
	Want  string
}

// NoEffect is what a row wants if the step has no effect.
const NoEffect = ""

// All combines changes.
func All(changes ...func(*Case)) func(*Case) {
	return func(p *Case) {
		for _, change := range changes {
			change(p)
		}
	}
}

// AsIs changes nothing.
func AsIs(*Case) {}

// Tables runs the tables of a stage. It returns that stage for a Case, and S points to a struct.
type Tables[S any] func(*Case) S

// Step compares the effects of a step. The change common applies to all rows.
func (build Tables[S]) Step(t *testing.T, common func(*Case), step func(*Case, S), rows []Row) {
	t.Helper()
	build.Answer(t, common, func(p *Case, s S) any { step(p, s); return "" }, rows)
}

// Answer compares the answer to a question, followed by the effects of asking it.
func (build Tables[S]) Answer(t *testing.T, common func(*Case), ask func(*Case, S) any, rows []Row) {
	t.Helper()
	for _, r := range rows {
		t.Run(r.Name, func(t *testing.T) {
			p := Stable()
			All(common, r.Given)(p)
			s := build(p.Commit())
			before := effects(s)
			answer := fmt.Sprint(ask(p, s))
			parts := slices.Concat([]string{answer}, effects(s), differences("", asJSON(t, p.Release.Status), asJSON(t, statusOf(p, s))))
			parts = slices.DeleteFunc(parts, func(s string) bool { return s == "" || slices.Contains(before, s) })
			if got := strings.Join(parts, ", "); got != r.Want {
				t.Errorf("\n got %q\nwant %q", got, r.Want)
			}
		})
	}
}

// field returns a field of a stage, and whether the stage has it.
func field[T any](stage any, name string) (value T, has bool) {
	if f := reflect.ValueOf(stage).Elem().FieldByName(name); f.IsValid() {
		value, has = f.Interface().(T)
	}
	return value, has
}

func statusOf(p *Case, stage any) v1alpha2.ReleaseStatus {
	st := p.Status
	if owner, is := stage.(interface{ FillStatus(*v1alpha2.ReleaseStatus) }); is {
		owner.FillStatus(&st)
	}
	if checks, has := field[checklist.List](stage, "Checks"); has {
		st.Checks = checks
	}
	return st
}

func effects(stage any) (found []string) {
	if m, _ := field[*effect.SwitchRequest](stage, "SwitchRequest"); m != nil {
		if found = append(found, fmt.Sprintf("switch %s %s", m.Reason, m.To.Color)); m.NewPods {
			found = append(found, "reread "+string(m.To.Color))
		}
	}
	s := stage.(interface{ Output() effect.Output }).Output()
	for _, a := range slices.Concat(s.Actions, s.LaterActions) {
		found = append(found, describeAction(a))
	}
	for _, run := range s.CheckRuns {
		found = append(found, "check "+run.Check.Name)
	}
	for _, n := range s.Events {
		found = append(found, "event "+n.Reason)
	}
	for _, w := range s.Waits {
		found = append(found, [...]string{effect.Warning: "warn " + w.Problem, effect.Denial: "refuse ", effect.Alarm: "alarm ", effect.Blocker: "block "}[w.Severity]+w.Reason)
	}
	if !s.WakeAt.IsZero() {
		found = append(found, "wake "+s.WakeAt.Sub(Noon).String())
	}
	return found
}

func describeAction(a effect.Action) string {
	v := reflect.ValueOf(a)
	verb, parts := v.Type().Name(), []string(nil)
	if f := v.FieldByName("Ref"); f.IsValid() { // the kind, and the colors of the object and of its owners
		refs := []effect.Ref{f.Interface().(effect.Ref)}
		if orphan, is := a.(effect.Orphan); is {
			refs = append(refs, orphan.Owners...)
		}
		verb += refs[0].Kind
		for _, ref := range refs {
			if ref.Kind == effect.Deployment {
				parts = append(parts, strings.TrimPrefix(ref.Name, "shop-"))
			}
		}
	}
	for _, name := range strings.Fields("Service Slot Color To RevisionHash Replicas Config Restore Resume Unroute Deletable Protected Unused Now Begun Policies") {
		switch f := v.FieldByName(name); {
		case !f.IsValid() || f.IsZero() && name != "Replicas":
		case f.Kind() == reflect.String || f.CanInt() || name == "Slot":
			parts = append(parts, fmt.Sprint(f))
		default:
			parts = append(parts, name)
		}
	}
	return strings.TrimSuffix(verb+"("+strings.Join(parts, " ")+")", "()")
}

// asJSON returns a status with each internal field in its place, so that a row can name the ones that change.
func asJSON(t *testing.T, status v1alpha2.ReleaseStatus) (tree any) {
	t.Helper()
	type withoutMarshaler v1alpha2.ReleaseStatus
	raw, err := json.Marshal(withoutMarshaler(status))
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
	for _, key := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(is))))) {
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
		return strings.NewReplacer("+0s", "", "+-", "-").Replace("now+" + at.Sub(Noon).String())
	}
	if len(text) > 16 {
		return "..."
	}
	return text
}

// Says returns the first of some phrases that a message contains.
func Says(message string, phrases ...string) string {
	for _, phrase := range phrases {
		if strings.Contains(message, phrase) {
			return phrase
		}
	}
	return ""
}
