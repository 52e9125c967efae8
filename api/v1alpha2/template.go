// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"encoding/json"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	kjson "sigs.k8s.io/json"
)

const (
	// maxJobTemplate is the maximum size of the template of a Job check, in bytes.
	maxJobTemplate = 32 << 10
	// maxTemplateError limits the length of an error, which can quote any text of the template.
	maxTemplateError = 300
)

// UnmarshalJSON decodes the template on its own, and reports its fault in TemplateError. The template
// has no schema, so the API server stores any object there. An error would fail each list that contains the Release.
func (s *ReleaseSpec) UnmarshalJSON(raw []byte) error {
	type withoutMethods ReleaseSpec
	var spec struct {
		withoutMethods
		Template json.RawMessage `json:"template"`
	}
	if err := kjson.UnmarshalCaseSensitivePreserveInts(raw, &spec); err != nil {
		return err
	}
	*s = ReleaseSpec(spec.withoutMethods)
	template, err := decodeTemplate(spec.Template)
	s.Template = template
	if err != nil {
		s.TemplateError = err.Error()
	}
	return nil
}

// PodTemplate decodes the template of the Job.
func (c *JobCheck) PodTemplate() (corev1.PodTemplateSpec, error) {
	if n := len(c.Template.Raw); n > maxJobTemplate {
		return corev1.PodTemplateSpec{}, fmt.Errorf("it has %d bytes, but only %d are allowed", n, maxJobTemplate)
	}
	return decodeTemplate(c.Template.Raw)
}

// decodeTemplate rejects unknown, duplicate and wrongly cased fields. Otherwise approvers could read a
// field in the manifest that the Pods do not have. As in a Deployment, null means unset.
func decodeTemplate(raw []byte) (template corev1.PodTemplateSpec, err error) {
	if len(raw) == 0 {
		return template, nil
	}
	strict, err := kjson.UnmarshalStrict(raw, &template)
	if err != nil {
		if problems := TypeErrors(raw, &template); len(problems) > 0 {
			err = errors.New(problems[0])
		}
	} else if len(strict) > 0 {
		err = strict[0]
	}
	if err != nil {
		return corev1.PodTemplateSpec{}, fmt.Errorf("%.*s", maxTemplateError, err.Error())
	}
	return template, nil
}
