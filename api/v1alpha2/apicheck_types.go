// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// HeadersLabel with the value true allows a CheckTemplate to send the keys of a Secret as headers. Otherwise the owner of a
// CheckTemplate could exfiltrate any Secret in the operator's namespace, such as its signing key.
const HeadersLabel = "countersign.dev/check-headers"

// TryAnnotation on a CheckTemplate makes the operator send its request once. The value is NAMESPACE/RELEASE/ID, with any
// ID. The operator writes the result to status.trial, and removes it when the annotation is gone.
const TryAnnotation = "countersign.dev/try"

// Placeholders in the request of an APICheck, besides QueryNamespace and QueryPods.
const (
	// QueryRelease stands for the name of the Release.
	QueryRelease = "${release}"
	// QueryDeployment stands for the Deployment of the tested color, such as shop-blue.
	QueryDeployment = "${deployment}"
	// QueryDigest stands for the digest that approvers approve.
	QueryDigest = "${digest}"
	// QueryStart stands for the time of the switch, or before the switch for the start of the candidate, in Unix seconds.
	QueryStart = "${start}"
	// QueryNow stands for the time of the request, in Unix seconds.
	QueryNow = "${now}"
	// QueryImage stands for each image of the revision, as NAME@sha256:... The operator sends one request for each.
	QueryImage = "${image}"
	// QueryTicket stands for each attested ticket of the new commits. The operator sends one request for each.
	QueryTicket = "${ticket}"
)

// Defaults of a CheckTemplate with api. Vendor APIs are rate-limited, and respond more slowly than a Pod.
const (
	DefaultAPIPeriodSeconds  = 30
	DefaultAPITimeoutSeconds = 10
)

// APICheck queries an HTTP API, and evaluates its JSON response. The path of url and the values of query, httpHeaders and body can have
// the placeholders ${namespace}, ${release}, ${deployment}, ${pods}, ${digest}, ${start}, ${now}, ${image} and ${ticket}.
// +kubebuilder:validation:XValidation:rule="self.url.matches('^https?://[a-z0-9]([-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/%:@,=+${}]*)?$')",message="url must be https://<host>/<path>, with placeholders only in the path: put parameters into query, and credentials into headersFrom"
// +kubebuilder:validation:XValidation:rule="self.url.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.:/].*)?$') || self.url.startsWith('https:') && !(has(self.tls) && has(self.tls.insecureSkipVerify) && self.tls.insecureSkipVerify)",message="a url outside the cluster needs a verified certificate: use https without insecureSkipVerify, or http://<service>.<namespace>.svc:<port>"
// +kubebuilder:validation:XValidation:rule="self.url.startsWith('https:') || !has(self.tls)",message="url and tls do not match: use https with tls, or http without tls"
// +kubebuilder:validation:XValidation:rule="!has(self.httpHeaders) || self.httpHeaders.all(h, h.name.lowerAscii() != 'authorization')",message="all teams can read a CheckTemplate: put credentials in a Secret, and name it in headersFrom"
type APICheck struct {
	// url is an https URL, or a Service URL, such as http://alertmanager.monitoring.svc:9093/api/v2/alerts. Requests to
	// hosts other than Services use the operator's HTTPS_PROXY.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	URL string `json:"url"`
	// query lists the URL's query parameters. The operator encodes them. Defaults to none.
	// +optional
	// +kubebuilder:validation:MaxProperties=16
	Query map[string]QueryValue `json:"query,omitempty"`
	// body makes the request a POST with the Content-Type application/json. Defaults to a GET without a body.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=4096
	Body string `json:"body,omitempty"`
	// httpHeaders lists headers that are not secret. Defaults to none.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	HTTPHeaders []HTTPHeader `json:"httpHeaders,omitempty"`
	// headersFrom refers to a Secret whose keys are additional headers. Defaults to none.
	// +optional
	HeadersFrom *HeadersSecretRef `json:"headersFrom,omitempty"`
	// tls configures server verification. Defaults to the public CAs.
	// +optional
	TLS *CheckTLS `json:"tls,omitempty"`
	// passes is a CEL expression over the variable answer, the JSON response. True passes, false fails, and any other
	// result or an error is inconclusive. So is a response that is not status 200, is not JSON, or exceeds 1 MiB.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	Passes string `json:"passes"`
	// shows is a CEL expression for text to display to approvers and auditors next to a precondition, such as a ticket
	// number. It is truncated to 128 characters. Defaults to no text.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	Shows string `json:"shows,omitempty"`
}

// QueryValue is the value of a parameter in a URL, with at most 2048 characters.
// +kubebuilder:validation:MaxLength=2048
type QueryValue string

// HeadersSecretRef refers to a Secret in the operator's namespace that has the label countersign.dev/check-headers=true.
type HeadersSecretRef struct {
	// name is the name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// Texts returns the parts of the request that can have placeholders.
func (a *APICheck) Texts() []string {
	texts := []string{a.URL, a.Body}
	for _, name := range slices.Sorted(maps.Keys(a.Query)) {
		texts = append(texts, string(a.Query[name]))
	}
	for _, header := range a.HTTPHeaders {
		texts = append(texts, header.Value)
	}
	return texts
}

// Uses reports whether the request has a placeholder.
func (a *APICheck) Uses(placeholder string) bool {
	return slices.ContainsFunc(a.Texts(), func(text string) bool { return strings.Contains(text, placeholder) })
}

// IsQuery reports whether a check queries an external system about a revision, instead of probing its Pods.
func (c Check) IsQuery() bool { return c.Prometheus != nil || c.API != nil }

// maxPreconditionPeriod limits how old a passed result can be at a promotion, in seconds.
const maxPreconditionPeriod = 300

// AsPrecondition returns the check that the operator runs if a policy names the template as a precondition. Each
// response takes effect immediately, so it has no delay and no thresholds. Its API is nil if the template is of another
// kind.
func (t *CheckTemplate) AsPrecondition() Check {
	period := min(cmp.Or(t.Spec.PeriodSeconds, DefaultAPIPeriodSeconds), maxPreconditionPeriod)
	return Check{
		Name:           t.Name,
		TemplateRef:    &CheckTemplateRef{Name: t.Name},
		API:            t.Spec.API,
		PeriodSeconds:  period,
		TimeoutSeconds: cmp.Or(t.Spec.TimeoutSeconds, DefaultAPITimeoutSeconds),
	}
}

// PreconditionStatus is the result of a policy's precondition for the candidate.
type PreconditionStatus struct {
	// name is the name of the CheckTemplate.
	// +required
	Name string `json:"name"`
	// digest identifies the candidate.
	Digest string `json:"digest" status:"internal"`
	// state is Passed, Failed, Inconclusive if the response is unclear, or Running before the first request.
	// +required
	State CheckState `json:"state"`
	// shows is the result of the CheckTemplate's shows expression. Unset without one.
	// +optional
	Shows string `json:"shows,omitempty"`
	// message says why the state is Inconclusive. It never quotes the response.
	// +optional
	Message string `json:"message,omitempty"`
	// time is when one of the other fields last changed. The operator has polled again since.
	// +required
	Time metav1.Time `json:"time"`
}

// Describe returns a human-readable phrase, such as: change-ticket passed (CHG-481).
func (p PreconditionStatus) Describe() string {
	phrase := p.Name + " is pending"
	switch p.State {
	case CheckPassed:
		phrase = p.Name + " passed"
	case CheckFailed:
		phrase = p.Name + " failed"
	case CheckInconclusive:
		phrase = p.Name + " is inconclusive"
	}
	if detail := cmp.Or(p.Shows, p.Message); detail != "" {
		return phrase + " (" + detail + ")"
	}
	return phrase
}

// PassedImage is an image of a revision that has passed its observation.
type PassedImage struct {
	// time is the end of the last such observation.
	// +required
	Time metav1.Time `json:"time"`
	// served is true if a container of the Pods behind the Services ran the image, so that the checks have tested it. It is
	// false if the revision only named the image, for example in a CronJob.
	// +required
	Served bool `json:"served"`
}

// CheckTemplateStatus is the status of a CheckTemplate.
type CheckTemplateStatus struct {
	// trial is the result of kubectl countersign try. Unset unless that command runs.
	// +optional
	Trial *Trial `json:"trial,omitempty"`
}

// Trial is one request of a CheckTemplate about a Release. It has no effect on that Release.
type Trial struct {
	// id is the value of the annotation countersign.dev/try.
	// +required
	ID string `json:"id"`
	// digest identifies the candidate, or else the active revision. Unset if the Release has neither.
	// +optional
	Digest string `json:"digest,omitempty"`
	// requests lists the first requests as text, without the headers from the Secret.
	// +optional
	// +listType=atomic
	Requests []string `json:"requests,omitempty"`
	// state is Passed, Failed or Inconclusive.
	// +required
	State CheckState `json:"state"`
	// shows is the result of the shows expression. Unset without one.
	// +optional
	Shows string `json:"shows,omitempty"`
	// message says why the state is Inconclusive.
	// +optional
	Message string `json:"message,omitempty"`
}
