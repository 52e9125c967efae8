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
	// new approvals. Active revisions keep the query that was approved with them, but use
	// the current address, tls, httpHeaders and secretRef.
	// +required
	// +kubebuilder:validation:XValidation:rule="self.address.matches('^https?://[a-z0-9]([-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')",message="address must be a URL without a login or parameters: write https://<host>/<path>, and put a login into secretRef"
	// +kubebuilder:validation:XValidation:rule="self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.:/].*)?$') || self.address.startsWith('https:') && !(has(self.tls) && has(self.tls.insecureSkipVerify) && self.tls.insecureSkipVerify)",message="an address outside the cluster needs a verified certificate: use https without insecureSkipVerify, or http://<service>.<namespace>.svc:<port>"
	// +kubebuilder:validation:XValidation:rule="self.address.startsWith('https:') || !has(self.tls)",message="address and tls do not match: use https with tls, or http without tls"
	// +kubebuilder:validation:XValidation:rule="!has(self.httpHeaders) || self.httpHeaders.all(h, h.name.lowerAscii() != 'authorization')",message="all teams can read a CheckTemplate: put the login into a Secret, and name it in secretRef"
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

// Resolve returns a copy of the checks with the content of each CheckTemplate beside its
// name. The schema allows no spec to have both, so the name proves where the query comes from.
func (c *Checks) Resolve(templates map[string]*CheckTemplate) *Checks {
	resolved := c.DeepCopy()
	for _, check := range resolved.byTemplate() {
		if t := templates[check.TemplateRef.Name]; t != nil {
			check.Prometheus = t.Spec.Prometheus.DeepCopy()
		}
	}
	return resolved
}

// Templates returns the names of the CheckTemplates that the checks use, and that are not resolved.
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
			if stage[i].TemplateRef != nil && stage[i].Prometheus == nil {
				some = append(some, &stage[i])
			}
		}
	}
	return some
}
