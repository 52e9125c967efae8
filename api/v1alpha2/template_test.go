// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

func TestTemplatesAreDecodedStrictly(t *testing.T) {
	const app = `"containers":[{"name":"app","image":"app:1"}]`
	valid := corev1.PodTemplateSpec{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: "app:1"}}}}
	for name, tc := range map[string]struct{ raw, says string }{
		"a valid template":      {`{"spec":{` + app + `}}`, ""},
		"null means unset":      {`{"metadata":{"creationTimestamp":null,"labels":null},"spec":{"volumes":null,` + app + `}}`, ""},
		"an unknown field":      {`{"spec":{"containers":[{"name":"app","imag":"app:1"}]}}`, `unknown field "spec.containers[0].imag"`},
		"a wrongly cased field": {`{"spec":{` + app + `,"HostPID":true}}`, `unknown field "spec.HostPID"`},
		"a duplicate field":     {`{"spec":{` + app + `,` + app + `}}`, `duplicate field "spec.containers"`},
		"a wrong type":          {`{"spec":{"containers":"app"}}`, "spec.containers"},
		"a wrong quantity":      {`{"spec":{"overhead":{"cpu":"much"}}}`, `spec.overhead["cpu"] is "much"; write a quantity`},
		"a very long field":     {`{"` + strings.Repeat("x", 9000) + `":1}`, "unknown field"},
	} {
		t.Run(name, func(t *testing.T) {
			want := corev1.PodTemplateSpec{}
			if tc.says == "" {
				want = valid
			}
			var list ReleaseList
			text := `{"items":[{"spec":{"template":` + tc.raw + `,"paused":true}},{"spec":{"template":{"spec":{` + app + `}}}}]}`
			if err := json.Unmarshal([]byte(text), &list); err != nil {
				t.Fatalf("one template fails the whole list: %v", err)
			}
			got, other := list.Items[0].Spec, list.Items[1].Spec
			if (got.TemplateError == "") != (tc.says == "") || !strings.Contains(got.TemplateError, tc.says) || len(got.TemplateError) > maxTemplateError {
				t.Errorf("the error is %q, want %q", got.TemplateError, tc.says)
			}
			if !reflect.DeepEqual(got.Template, want) || !got.Paused || !reflect.DeepEqual(other, ReleaseSpec{Template: valid}) {
				t.Errorf("the specs are %+v and %+v", got, other)
			}
			job := JobCheck{Template: runtime.RawExtension{Raw: []byte(tc.raw)}}
			if template, err := job.PodTemplate(); (err == nil) != (tc.says == "") || !reflect.DeepEqual(template, want) {
				t.Errorf("the template of a Job is %+v, with error %v", template, err)
			}
		})
	}
}

func TestJobTemplateHasASizeLimit(t *testing.T) {
	job := JobCheck{Template: runtime.RawExtension{Raw: []byte(`{"metadata":{"annotations":{"a":"` + strings.Repeat("x", 32<<10) + `"}}}`)}}
	if _, err := job.PodTemplate(); err == nil || !strings.Contains(err.Error(), "but only 32768 are allowed") {
		t.Errorf("the error is %v", err)
	}
}
