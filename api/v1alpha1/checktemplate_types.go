// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// CheckTemplate is a query that the checks of all Releases can use. A check refers to it
// with templateRef, and sets only when and how often the query runs.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:printcolumn:name="Query",type=string,JSONPath=`.spec.prometheus.query`
// +kubebuilder:printcolumn:name="Min",type=string,JSONPath=`.spec.prometheus.min`
// +kubebuilder:printcolumn:name="Max",type=string,JSONPath=`.spec.prometheus.max`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type CheckTemplate struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the standard object metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec defines the query.
	// +required
	Spec CheckTemplateSpec `json:"spec"`
}

// CheckTemplateSpec defines the query of a CheckTemplate.
type CheckTemplateSpec struct {
	// prometheus is the query, as in a check. If it changes, candidates that use it need
	// new approvals. Active revisions keep the query that was approved with them.
	// +required
	Prometheus PrometheusCheck `json:"prometheus"`
}

// CheckTemplateList is a list of CheckTemplates.
// +kubebuilder:object:root=true
type CheckTemplateList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []CheckTemplate `json:"items"`
}

// CheckTemplateRef refers to a CheckTemplate.
type CheckTemplateRef struct {
	// name is the name of the CheckTemplate.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// Resolve returns a copy of the checks with the content of each CheckTemplate instead of
// its name. If a CheckTemplate is missing, the check keeps its templateRef.
func (c *Checks) Resolve(templates map[string]*CheckTemplate) *Checks {
	resolved := c.DeepCopy()
	for _, check := range resolved.byTemplate() {
		if t := templates[check.TemplateRef.Name]; t != nil {
			check.TemplateRef, check.Prometheus = nil, t.Spec.Prometheus.DeepCopy()
		}
	}
	return resolved
}

// Templates returns the names of the CheckTemplates that the checks use.
func (c *Checks) Templates() (names []string) {
	for _, check := range c.byTemplate() {
		names = append(names, check.TemplateRef.Name)
	}
	return names
}

func (c *Checks) byTemplate() (some []*Check) {
	if c == nil {
		return nil
	}
	for _, stage := range [][]Check{c.BeforeSwitch, c.AfterSwitch} {
		for i := range stage {
			if stage[i].TemplateRef != nil {
				some = append(some, &stage[i])
			}
		}
	}
	return some
}
