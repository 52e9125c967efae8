// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"regexp"
	"strings"
	"testing"

	jsonpatch "github.com/evanphx/json-patch/v5"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/advice"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// This file runs the rows of TestAdvice that need no Release of their own.

// manifestWith returns a valid manifest in which the merge patches have changed one part.
func (s reader) manifestWith(t *testing.T, at string, patches ...harness.FieldsOf) *unstructured.Unstructured {
	o := s.ManifestInGit(t, "v1", s.meetPolicy, harness.First("spec.template.spec.containers", "securityContext", restricted()))
	spec := o.Object["spec"].(harness.FieldsOf)
	pod := spec["template"].(harness.FieldsOf)["spec"].(harness.FieldsOf)
	addCheck := func(stage string, check harness.FieldsOf) harness.FieldsOf {
		if spec["checks"] == nil {
			spec["checks"] = harness.FieldsOf{}
		}
		list, _ := spec["checks"].(harness.FieldsOf)[stage].([]any)
		spec["checks"].(harness.FieldsOf)[stage] = append(list, check)
		return check
	}

	part := harness.FieldsOf{}
	switch at {
	case "Release":
		part = o.Object
	case "spec":
		part = spec
	case "pod":
		part = pod
	case "container":
		part = pod["containers"].([]any)[0].(harness.FieldsOf)
	case "prePromotion", "postPromotion":
		part = addCheck(at, harness.FieldsOf{"name": "extra"})
	case "required check":
		part = spec["checks"].(harness.FieldsOf)["prePromotion"].([]any)[0].(harness.FieldsOf)
	case "ApprovalPolicy":
		policy, err := s.Admin.Resource("approvalpolicies", "").Get(framework.Context(), s.Namespace, metav1.GetOptions{})
		framework.Must(t, err)
		part = policy.Object["spec"].(harness.FieldsOf)
		fallthrough
	case "CheckTemplate":
		o.Object = harness.FieldsOf{"apiVersion": o.GetAPIVersion(), "kind": at, "metadata": harness.FieldsOf{"name": s.Namespace + "-other"}, "spec": part}
	default:
		t.Fatalf("a manifest has no part %q", at)
	}
	for _, patch := range patches {
		merged := mergePatch(t, part, patch)
		clear(part)
		maps.Copy(part, merged)
	}
	return o
}

func mergePatch(t *testing.T, original, patch harness.FieldsOf) (merged harness.FieldsOf) {
	encoded, err := jsonpatch.MergePatch(harness.Raw(t, original), harness.Raw(t, patch))
	framework.Must(t, err)
	framework.Must(t, json.Unmarshal(encoded, &merged))
	return merged
}

// fixManifests expects that each fix is accepted, and ends its message.
func (s reader) fixManifests(t *testing.T, rows []advice.Row) {
	send := func(t *testing.T, o *unstructured.Unstructured) (output string, err error) {
		user := s.As(t, "dev")
		if o.GetKind() != "Release" {
			user = s.As(t, "admin")
		}
		listener := *user
		heard := &harness.Warnings{}
		listener.Hear(t, heard)
		_, err = listener.Of(o).Create(framework.Context(), o, metav1.CreateOptions{DryRun: harness.DryRun})
		return strings.Join(append(heard.All(), harness.Text(err)), "\n"), err
	}
	if s.isRegulated { // The webhook reads the policy and its CheckTemplate from caches.
		framework.Eventually(t, "the webhook knows the policy", func() error {
			output, _ := send(t, s.manifestWith(t, "spec", harness.FieldsOf{"checks": nil}))
			if !strings.Contains(output, "prePromotion does not use") {
				return errors.New(output)
			}
			return nil
		})
	}
	for _, row := range rows {
		t.Run(row.Fragments()[0], func(t *testing.T) {
			output, _ := send(t, s.manifestWith(t, row.At, row.Mistake))
			wantsAdvice(t, row, output)
			output, err := send(t, s.manifestWith(t, row.At, row.Mistake, row.Fix))
			if err != nil || advice.Shows(output, row.Fragments()[0]) {
				t.Errorf("after the fix: %s", output)
			}
		})
	}
}

var (
	// lastCommand ends with its sentence or its line.
	lastCommand  = regexp.MustCompile(`(?s).*(kubectl [^\n]*?)(\. |\.?\n)`)
	writeCommand = regexp.MustCompile(`^kubectl (annotate|create|delete|label|patch|scale|set) `)
)

// followCommands expects that each command fails, and that its advice succeeds. None of them changes the Release.
func (s reader) followCommands(t *testing.T, rows []advice.Row) {
	s.Allow(t, s.Namespace, "view", "group:qa")
	s.Apply(t, "dev", s.releaseManifest(t, listsReport))
	s.applyDeployment(t, "v1")
	s.Apply(t, "dev", s.reportManifest(t))
	s.awaitWorkloads(t, 2)
	s.promoteVersion(t, "v1")
	s.applyDeployment(t, "v2")
	digest := s.awaitVersion(t, "v2")
	active := s.Release(t).Status.Active
	placeholders := strings.NewReplacer("DIGEST", digest, "ACTIVE", active.Digest, "RELEASE", harness.ShopName,
		"COLOR", string(active.Color), "POD", s.PodNames(t, string(active.Color))[0], "APPROVER", s.approvers[0])

	for _, row := range rows {
		t.Run(row.Fragments()[0], func(t *testing.T) {
			complete := func(line string) string {
				for placeholder, value := range row.Fill {
					line = strings.ReplaceAll(line, placeholder, value)
				}
				if writeCommand.MatchString(line) {
					line += " --dry-run=server"
				}
				return placeholders.Replace(line)
			}
			output := s.fail(t, complete(row.Who), complete(row.Run), "")
			wantsAdvice(t, row, output)
			then := row.Then
			if then == "" {
				then = findInMessage(t, output+"\n", lastCommand.String())
			}
			s.run(t, complete(cmp.Or(row.ThenWho, row.Who)), complete(then))
		})
	}
}
