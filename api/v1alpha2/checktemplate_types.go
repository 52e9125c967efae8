// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// CheckTemplate is a reusable check that any Release can use. A check refers to it with
// templateRef. An ApprovalPolicy can require it by name, as a check or as a precondition.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Stage",type=string,JSONPath=`.spec.stage`
// +kubebuilder:printcolumn:name="Query",type=string,JSONPath=`.spec.prometheus.query`
// +kubebuilder:printcolumn:name="Min",type=string,JSONPath=`.spec.prometheus.min`
// +kubebuilder:printcolumn:name="Max",type=string,JSONPath=`.spec.prometheus.max`
// +kubebuilder:printcolumn:name="URL",type=string,JSONPath=`.spec.api.url`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type CheckTemplate struct {
	metav1.TypeMeta `json:",inline"`
	// metadata is the standard object metadata.
	// +optional
	metav1.ObjectMeta `json:"metadata,omitempty"`
	// spec defines the test.
	// +required
	Spec CheckTemplateSpec `json:"spec"`
	// status has the result of a trial.
	// +optional
	Status CheckTemplateStatus `json:"status,omitzero"`
}

// CheckTemplateSpec defines the test of a CheckTemplate. If it changes, candidates that use it need new approvals.
// +kubebuilder:validation:XValidation:rule="[has(self.http), has(self.tcp), has(self.grpc), self.?readinessProbe.orValue(false), has(self.prometheus), has(self.api), has(self.job)].exists_one(x, x)",message="a CheckTemplate needs exactly one of http, tcp, grpc, readinessProbe, prometheus, api and job"
// +kubebuilder:validation:XValidation:rule="!has(self.timeoutSeconds) || self.timeoutSeconds <= (has(self.periodSeconds) ? self.periodSeconds : has(self.api) ? 30 : 5)",message="timeoutSeconds must not be longer than periodSeconds, which defaults to 5, and to 30 for api"
// +kubebuilder:validation:XValidation:rule="!has(self.api) || !has(self.periodSeconds) || self.periodSeconds >= 10",message="vendor APIs are rate-limited: set periodSeconds to 10 or more"
// +kubebuilder:validation:XValidation:rule="!has(self.job) || !has(self.periodSeconds) && !has(self.timeoutSeconds) && !has(self.successThreshold) && !has(self.failureThreshold)",message="a job runs once: remove periodSeconds, timeoutSeconds and the thresholds, and use job.timeoutSeconds or job.backoffLimit"
type CheckTemplateSpec struct {
	// http sends an HTTP request to each Pod, as in a check.
	// +optional
	HTTP *HTTPCheck `json:"http,omitempty"`
	// tcp opens a connection to each Pod, as in a check.
	// +optional
	TCP *TCPCheck `json:"tcp,omitempty"`
	// grpc queries each Pod with the gRPC health protocol, as in a check.
	// +optional
	GRPC *GRPCCheck `json:"grpc,omitempty"`
	// readinessProbe, if true, uses the result of the kubelet's readiness probe, and sends no request. Without such a
	// probe, the check connects to the Pods' first port. Defaults to false.
	// +optional
	ReadinessProbe bool `json:"readinessProbe,omitempty"`
	// job runs a Job in the namespace of the Release, as in a check.
	// +optional
	Job *JobCheck `json:"job,omitempty"`
	// prometheus is a query, as in a check. Active revisions keep the query that was approved
	// with them, but use the current address, tls, httpHeaders and secretRef.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self.address.matches('^https?://[a-z0-9]([-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')",message="address must be a URL without credentials or parameters: write https://<host>/<path>, and put credentials in secretRef"
	// +kubebuilder:validation:XValidation:rule="self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.:/].*)?$') || self.address.startsWith('https:') && !(has(self.tls) && has(self.tls.insecureSkipVerify) && self.tls.insecureSkipVerify)",message="an address outside the cluster needs a verified certificate: use https without insecureSkipVerify, or http://<service>.<namespace>.svc:<port>"
	// +kubebuilder:validation:XValidation:rule="self.address.startsWith('https:') || !has(self.tls)",message="address and tls do not match: use https with tls, or http without tls"
	// +kubebuilder:validation:XValidation:rule="!has(self.httpHeaders) || self.httpHeaders.all(h, h.name.lowerAscii() != 'authorization')",message="all teams can read a CheckTemplate: put credentials in a Secret, and name it in secretRef"
	Prometheus *PrometheusCheck `json:"prometheus,omitempty"`
	// api queries an HTTP API. Its periodSeconds defaults to 30 and its timeoutSeconds to 10, and a check cannot change
	// them. Active revisions keep the approved query, body and passes, but use the current url, tls, httpHeaders and
	// headersFrom.
	// +optional
	API *APICheck `json:"api,omitempty"`
	// stage is where a Release must use the template if a policy requires it: PrePromotion or
	// PostPromotion. Defaults to PostPromotion for prometheus and api, and to PrePromotion otherwise.
	// +optional
	Stage CheckStage `json:"stage,omitempty"`
	// initialDelaySeconds overrides that field in each check that uses the template. If it is unset
	// and a policy requires the template, the check must keep the default, 0.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=3600
	InitialDelaySeconds int32 `json:"initialDelaySeconds,omitempty"`
	// periodSeconds overrides that field in each check that uses the template. If it is unset and a
	// policy requires the template, the check must keep the default, 5.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=3600
	PeriodSeconds int32 `json:"periodSeconds,omitempty"`
	// timeoutSeconds overrides that field in each check that uses the template. If it is unset and
	// a policy requires the template, the check must keep the default, 1.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=300
	TimeoutSeconds int32 `json:"timeoutSeconds,omitempty"`
	// successThreshold overrides that field in each check that uses the template. If it is unset
	// and a policy requires the template, the check must keep the default, 1.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	SuccessThreshold int32 `json:"successThreshold,omitempty"`
	// failureThreshold overrides that field in each check that uses the template. If it is unset
	// and a policy requires the template, the check must keep the default, 3.
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	FailureThreshold int32 `json:"failureThreshold,omitempty"`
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
// name. The schema allows no spec to have both, so the name proves where the test comes from.
func (c *Checks) Resolve(templates map[string]*CheckTemplate) *Checks {
	resolved := c.DeepCopy()
	for _, check := range resolved.unresolvedChecks() {
		if t := templates[check.TemplateRef.Name]; t != nil {
			*check = t.Spec.Fill(*check)
		}
	}
	return resolved
}

// Fill returns a check with the test of the template, and with the times and thresholds that the template sets.
func (t *CheckTemplateSpec) Fill(c Check) Check {
	t = t.DeepCopy()
	c.HTTP = t.HTTP
	c.TCP = t.TCP
	c.GRPC = t.GRPC
	c.ReadinessProbe = t.ReadinessProbe
	c.Prometheus = t.Prometheus
	c.API = t.API
	c.Job = t.Job
	if t.API != nil {
		c.PeriodSeconds = DefaultAPIPeriodSeconds
		c.TimeoutSeconds = DefaultAPITimeoutSeconds
	}

	c.InitialDelaySeconds = cmp.Or(t.InitialDelaySeconds, c.InitialDelaySeconds)
	c.PeriodSeconds = cmp.Or(t.PeriodSeconds, c.PeriodSeconds)
	c.TimeoutSeconds = cmp.Or(t.TimeoutSeconds, c.TimeoutSeconds)
	c.SuccessThreshold = cmp.Or(t.SuccessThreshold, c.SuccessThreshold)
	c.FailureThreshold = cmp.Or(t.FailureThreshold, c.FailureThreshold)
	return c
}

// Templates returns the names of the CheckTemplates that the checks use, and that are not resolved.
func (c *Checks) Templates() (names []string) {
	for _, check := range c.unresolvedChecks() {
		names = append(names, check.TemplateRef.Name)
	}
	return names
}

// unresolvedChecks returns the checks that name a CheckTemplate, and do not have its test yet.
func (c *Checks) unresolvedChecks() (unresolved []*Check) {
	if c == nil {
		return nil
	}
	for _, stage := range [][]Check{c.PrePromotion, c.PostPromotion} {
		for i := range stage {
			check := &stage[i]
			port, _ := check.Port()
			hasTest := port != nil || check.ReadinessProbe || check.IsQuery() || check.Job != nil
			if check.TemplateRef != nil && !hasTest {
				unresolved = append(unresolved, check)
			}
		}
	}
	return unresolved
}
