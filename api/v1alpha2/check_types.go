// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"iter"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Checks defines the tests of a revision before and after it receives traffic.
type Checks struct {
	// prePromotion lists the checks of the candidate. They run directly against each candidate Pod
	// once the Pods are ready. All must pass before the candidate can be promoted. Defaults to
	// none.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	PrePromotion []Check `json:"prePromotion,omitempty"`
	// postPromotion lists the checks of the active revision. They run against its Pods during the
	// observation period. If one fails, the operator rolls back. Defaults to none.
	// +optional
	// +listType=map
	// +listMapKey=name
	// +kubebuilder:validation:MaxItems=16
	PostPromotion []Check `json:"postPromotion,omitempty"`
}

// Check is one test. It runs every periodSeconds against every Pod of its workload. A run succeeds
// if every Pod responds as expected. A job runs only once.
// +kubebuilder:validation:XValidation:rule="!has(self.timeoutSeconds) || !has(self.periodSeconds) || self.timeoutSeconds <= self.periodSeconds",message="timeoutSeconds must not be longer than periodSeconds"
// +kubebuilder:validation:XValidation:rule="[has(self.http), has(self.tcp), has(self.grpc), self.?readinessProbe.orValue(false), has(self.prometheus), has(self.templateRef), has(self.job), has(self.jobRef)].exists_one(x, x)",message="a check needs exactly one of http, tcp, grpc, readinessProbe, prometheus, templateRef, job and jobRef"
// +kubebuilder:validation:XValidation:rule="!has(self.api)",message="only a CheckTemplate can have api: ask the platform team for one, and name it in templateRef"
type Check struct {
	// name is the check's unique name.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=40
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Name string `json:"name"`
	// http sends an HTTP request to each Pod and checks the response.
	// +optional
	HTTP *HTTPCheck `json:"http,omitempty"`
	// tcp opens a connection to each Pod and closes it.
	// +optional
	TCP *TCPCheck `json:"tcp,omitempty"`
	// grpc queries each Pod with the gRPC health protocol (grpc.health.v1).
	// +optional
	GRPC *GRPCCheck `json:"grpc,omitempty"`
	// readinessProbe, if true, uses the result of the kubelet's readiness probe, and sends no request. Without such a
	// probe, the check connects to the Pods' first port. Defaults to false.
	// +optional
	ReadinessProbe bool `json:"readinessProbe,omitempty"`
	// prometheus queries an in-cluster Prometheus about the tested Pods, once per run. If the
	// result is not exactly one number, the run is inconclusive. For authentication, headers or an
	// external Prometheus, use templateRef.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self.address.matches('^https?://[a-z0-9]([-a-z0-9]*[a-z0-9])?[.][a-z0-9]([-a-z0-9]*[a-z0-9])?[.]svc([.][-.a-z0-9]*[a-z0-9])?(:[1-9][0-9]{0,4})?(/[-._~a-zA-Z0-9/]*)?$')",message="address must be a Service in the cluster: write http://<service>.<namespace>.svc:<port>, or ask the platform team for a CheckTemplate"
	// +kubebuilder:validation:XValidation:rule="self.address.startsWith('https:') == has(self.tls)",message="address and tls do not match: use https with tls, or http without tls"
	// +kubebuilder:validation:XValidation:rule="!has(self.httpHeaders) && !has(self.secretRef)",message="only a CheckTemplate can have httpHeaders and secretRef: ask the platform team for one, and name it in templateRef"
	Prometheus *PrometheusCheck `json:"prometheus,omitempty"`
	// api is set only by the operator, from a CheckTemplate. A Release cannot set it.
	// +optional
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Type=object
	API *APICheck `json:"api,omitempty"`
	// templateRef refers to a CheckTemplate, whose test the check runs. The template's timings and
	// thresholds override those of the check. Approvals cover the test.
	// +optional
	TemplateRef *CheckTemplateRef `json:"templateRef,omitempty"`
	// job runs a custom Job once, before or after the switch. periodSeconds, timeoutSeconds,
	// successThreshold and failureThreshold do not apply to it.
	// +optional
	Job *JobCheck `json:"job,omitempty"`
	// jobRef names a hook Job of your chart, such as a post-upgrade test. It then runs as this check instead of
	// during the upgrade. Only a postPromotion check can have it.
	// +optional
	JobRef *HookRef `json:"jobRef,omitempty"`
	// workload names the Deployment in spec.workloads whose Pods the check tests. A prePromotion check needs a blue/green
	// workload. Defaults to the first blue/green workload, or else to the first Deployment.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Workload string `json:"workload,omitempty"`
	// initialDelaySeconds is the delay in seconds before the first run, counted from when the check
	// could run. Defaults to 0.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=3600
	InitialDelaySeconds int32 `json:"initialDelaySeconds,omitempty"`
	// periodSeconds is the interval between runs, in seconds. Defaults to 5.
	// +optional
	// +kubebuilder:default=5
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=3600
	PeriodSeconds int32 `json:"periodSeconds,omitempty"`
	// timeoutSeconds is the timeout for a Pod's response, in seconds. It cannot exceed
	// periodSeconds. Defaults to 1.
	// +optional
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=300
	TimeoutSeconds int32 `json:"timeoutSeconds,omitempty"`
	// successThreshold is the number of consecutive runs that must succeed. Only
	// prePromotion checks use it. Defaults to 1.
	// +optional
	// +kubebuilder:default=1
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	SuccessThreshold int32 `json:"successThreshold,omitempty"`
	// failureThreshold is the number of runs that must fail, without a successful run between them, before the check fails.
	// Defaults to 3. Unless you raise this field or periodSeconds, a postPromotion check also fails if all Pods respond
	// incorrectly for 3 seconds.
	// +optional
	// +kubebuilder:default=3
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	FailureThreshold int32 `json:"failureThreshold,omitempty"`
}

// HTTPCheck sends an HTTP/1.1 request. It does not follow redirects: a redirect is a
// response like any other.
// +kubebuilder:validation:XValidation:rule="!has(self.body) || has(self.method) && self.method in ['POST', 'PUT', 'PATCH']",message="this method cannot have a body: set method to POST, PUT or PATCH, or remove body"
// +kubebuilder:validation:XValidation:rule="!has(self.method) || self.method != 'HEAD' || !has(self.bodyContains) && !has(self.bodyMatches)",message="the response to HEAD has no body: set method to GET, or remove bodyContains and bodyMatches"
type HTTPCheck struct {
	// port is the port of the Pod: a number, or the name of a container port in the
	// template.
	// +required
	Port intstr.IntOrString `json:"port"`
	// path is the path of the request and begins with a slash, for example /healthz.
	// Defaults to /.
	// +optional
	// +kubebuilder:default="/"
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:Pattern=`^/[!-~]*$`
	Path string `json:"path,omitempty"`
	// method is the HTTP method of the request. Defaults to GET.
	// +optional
	// +kubebuilder:validation:Enum=GET;HEAD;POST;PUT;PATCH;DELETE;OPTIONS
	Method string `json:"method,omitempty"`
	// httpHeaders lists the headers of the request. The Host header sets the requested host. Do not
	// put secrets here: anyone who can read the Release can read them. Defaults to none.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	HTTPHeaders []HTTPHeader `json:"httpHeaders,omitempty"`
	// body is the body of the request. It needs the method POST, PUT or PATCH. Defaults
	// to none.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=8192
	Body string `json:"body,omitempty"`
	// statuses lists the status codes that count as success: numbers and ranges, such
	// as "200" or "200-299". Defaults to 200-399.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	Statuses []StatusRange `json:"statuses,omitempty"`
	// bodyContains is text that the first 64 KiB of the response must contain. If
	// unset, any text is accepted.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	BodyContains string `json:"bodyContains,omitempty"`
	// bodyMatches is a regular expression (RE2) that must match somewhere in the first
	// 64 KiB of the response. If unset, any text is accepted.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=1024
	BodyMatches string `json:"bodyMatches,omitempty"`
	// tls enables HTTPS. Defaults to plain HTTP.
	// +optional
	TLS *CheckTLS `json:"tls,omitempty"`
}

// StatusRange is an HTTP status code, such as 200, or an inclusive range of them, such
// as 200-299. It must be a string.
// ---
// The schema admits a number only so that a server-side apply reaches the validation, whose error says what to write.
// +kubebuilder:validation:Type=""
// +kubebuilder:validation:XIntOrString
// +kubebuilder:validation:XValidation:rule="type(self) == string",message="write the status in quotes, such as \"200\""
// +kubebuilder:validation:MaxLength=7
// +kubebuilder:validation:Pattern=`^[1-5][0-9][0-9](-[1-5][0-9][0-9])?$`
// +kubebuilder:validation:XValidation:rule="type(self) != string || self.size() < 7 || self.substring(0, 3) <= self.substring(4)",message="a range must begin with the smaller status, for example 200-299"
type StatusRange string

// HTTPHeader is one header of a request.
// +kubebuilder:validation:XValidation:rule="!(self.name.lowerAscii() in ['connection', 'content-length', 'transfer-encoding', 'upgrade', 'te', 'trailer'])",message="the check sets this header itself: remove it"
type HTTPHeader struct {
	// name is the name of the header.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:Pattern=`^[-A-Za-z0-9_]+$`
	Name string `json:"name"`
	// value is the value of the header, in printable ASCII.
	// +required
	// +kubebuilder:validation:MaxLength=1024
	// +kubebuilder:validation:Pattern=`^[ -~]*$`
	Value string `json:"value"`
}

// TCPCheck opens a connection.
type TCPCheck struct {
	// port is the port of the Pod: a number, or the name of a container port in the
	// template.
	// +required
	Port intstr.IntOrString `json:"port"`
}

// GRPCCheck queries the health of a gRPC server. Only the status SERVING is a success.
type GRPCCheck struct {
	// port is the port of the Pod: a number, or the name of a container port in the
	// template.
	// +required
	Port intstr.IntOrString `json:"port"`
	// service is the name of the gRPC service to query. Defaults to the server as a
	// whole.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-._/A-Za-z0-9]+$`
	Service string `json:"service,omitempty"`
	// tls enables TLS. Defaults to plaintext.
	// +optional
	TLS *CheckTLS `json:"tls,omitempty"`
}

// Placeholders in the query of a PrometheusCheck.
const (
	// QueryNamespace stands for the namespace of the Release.
	QueryNamespace = "${namespace}"
	// QueryPods stands for a regular expression that matches the names of the tested
	// Pods, and of Pods that replace them.
	QueryPods = "${pods}"
)

// PrometheusCheck runs an instant query and compares the result with a number.
// +kubebuilder:validation:XValidation:rule="has(self.min) || has(self.max)",message="the check accepts any result: write min, max or both"
type PrometheusCheck struct {
	// address is the URL of an in-cluster Service with the Prometheus API, for example
	// http://prometheus.monitoring.svc:9090. If the API has a path before /api/v1/query, add it.
	// The Service needs a cluster IP, and the operator connects to that. A CheckTemplate can also
	// have an external https URL.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Address string `json:"address"`
	// query is a PromQL query that returns one number. ${namespace} stands for the Release's
	// namespace. ${pods} stands for a regular expression that matches the names of the tested Pods.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	Query string `json:"query"`
	// dataQuery is a PromQL query that has a result only if Prometheus has data about the
	// tested Pods. Without a result, the run is inconclusive. Defaults to a query for two
	// samples of each metric that query selects by ${pods}, or two successful scrapes. Write
	// vector(1) if query needs no data about the Pods.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=2048
	DataQuery string `json:"dataQuery,omitempty"`
	// min is the lowest result that passes: a decimal number, for example "0.99". Unset
	// means no lower limit.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^-?[0-9]{1,15}([.][0-9]{1,9})?$`
	Min string `json:"min,omitempty"`
	// max is the highest result that passes: a decimal number, for example "0.01". Unset
	// means no upper limit.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=32
	// +kubebuilder:validation:Pattern=`^-?[0-9]{1,15}([.][0-9]{1,9})?$`
	Max string `json:"max,omitempty"`
	// tls configures server verification. A Release needs it if address begins with https. In a
	// CheckTemplate, it defaults to the public CAs.
	// +optional
	TLS *CheckTLS `json:"tls,omitempty"`
	// httpHeaders lists the headers of the request, such as X-Scope-OrgID. Only a
	// CheckTemplate can have them. ${namespace} in a value stands for the namespace of the
	// Release. Defaults to none.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	HTTPHeaders []HTTPHeader `json:"httpHeaders,omitempty"`
	// secretRef refers to credentials. Only a CheckTemplate can set it. Defaults to none.
	// +optional
	SecretRef *CheckSecretRef `json:"secretRef,omitempty"`
}

// CheckSecretRef refers to a Secret in the operator's namespace. It has the key token for a
// bearer token, or the keys username and password for basic authentication.
type CheckSecretRef struct {
	// name is the name of the Secret.
	// +required
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`
}

// Environment variables that the operator sets in the containers of a JobCheck.
const (
	// EnvPrefix is the prefix of all these variables. A template must not set variables
	// with this prefix.
	EnvPrefix = "COUNTERSIGN_"
	// EnvRelease, EnvNamespace, EnvColor and EnvDigest are the Release, its namespace, the tested
	// color, and the revision's digest.
	EnvRelease   = "COUNTERSIGN_RELEASE"
	EnvNamespace = "COUNTERSIGN_NAMESPACE"
	EnvColor     = "COUNTERSIGN_COLOR"
	EnvDigest    = "COUNTERSIGN_DIGEST"
	// EnvAddresses lists the addresses of the tested Pods, separated by commas.
	EnvAddresses = "COUNTERSIGN_ADDRESSES"
	// EnvPreviews lists the hosts of the preview Services in the order of
	// spec.services, separated by commas.
	EnvPreviews = "COUNTERSIGN_PREVIEWS"
	// EnvServices lists the hosts of the Services that select the tested Pods in the same way.
	// Before the switch, these are the preview Services.
	EnvServices = "COUNTERSIGN_SERVICES"
)

// JobCheck is a Job that tests a revision. The check passes if the containers of its template
// succeed, and fails if one of them fails. Injected sidecars do not count.
type JobCheck struct {
	// template is the PodTemplateSpec of the Job, up to 32 KiB. Its Pods always get the restartPolicy Never, and
	// backoffLimit controls retries. The operator describes the revision in the environment variables
	// COUNTERSIGN_RELEASE, COUNTERSIGN_NAMESPACE, COUNTERSIGN_COLOR, COUNTERSIGN_DIGEST, COUNTERSIGN_ADDRESSES,
	// COUNTERSIGN_SERVICES and COUNTERSIGN_PREVIEWS. Approvals also cover the ConfigMaps and Secrets that the
	// template refers to. Unknown fields are rejected.
	// +required
	// +kubebuilder:pruning:PreserveUnknownFields
	Template runtime.RawExtension `json:"template"`
	// timeoutSeconds is the timeout of each attempt, in seconds, counted from the start of its
	// containers. After that, the operator stops the Job and the attempt fails. Defaults to 300.
	// +optional
	// +kubebuilder:default=300
	// +kubebuilder:validation:Minimum=5
	// +kubebuilder:validation:Maximum=86400
	TimeoutSeconds int32 `json:"timeoutSeconds,omitempty"`
	// backoffLimit is the number of retries after the test failed. Defaults to 0.
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=10
	BackoffLimit int32 `json:"backoffLimit,omitempty"`
	// ttlSecondsAfterFinished is the number of seconds to keep the finished Job and the
	// logs of its Pods. Defaults to 3600.
	// +optional
	// +kubebuilder:default=3600
	// +kubebuilder:validation:Minimum=60
	// +kubebuilder:validation:Maximum=604800
	TTLSecondsAfterFinished int32 `json:"ttlSecondsAfterFinished,omitempty"`
}

// CheckTLS configures the TLS connection of a check. The minimum version is TLS 1.2.
// +kubebuilder:validation:XValidation:rule="has(self.ca) != (has(self.insecureSkipVerify) && self.insecureSkipVerify)",message="tls needs either ca, or insecureSkipVerify: true to accept any certificate"
// +kubebuilder:validation:XValidation:rule="!has(self.ca) || has(self.serverName)",message="ca needs serverName: add the name that the certificate is valid for"
type CheckTLS struct {
	// ca refers to the CA certificates that verify the certificate of the server.
	// Required unless insecureSkipVerify is true.
	// +optional
	CA *CheckCA `json:"ca,omitempty"`
	// serverName is the name that the certificate must be valid for. The check also
	// sends it to the server. Required with ca.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[A-Za-z0-9]([-.A-Za-z0-9]*[A-Za-z0-9])?$`
	ServerName string `json:"serverName,omitempty"`
	// insecureSkipVerify accepts any certificate. The connection is encrypted, but the
	// identity of the server is not verified. Defaults to false.
	// +optional
	InsecureSkipVerify bool `json:"insecureSkipVerify,omitempty"`
}

// CheckCA refers to certificates in PEM format, in a ConfigMap or Secret in the
// Release's namespace. For a CheckTemplate, the object is in the operator's namespace. The operator
// reads it when the check runs, so approvals cover only the names.
type CheckCA struct {
	ConfigRef `json:",inline"`
	// key is the key of the object that holds the certificates. Defaults to ca.crt.
	// +optional
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-._a-zA-Z0-9]+$`
	Key string `json:"key,omitempty"`
}

// KeyName returns the key that holds the certificates.
func (c CheckCA) KeyName() string {
	if c.Key != "" {
		return c.Key
	}
	return "ca.crt"
}

// Port returns the Pod port that the check connects to, and the field that sets it. It
// returns nil if the check connects to no Pod.
func (c Check) Port() (port *intstr.IntOrString, field string) {
	switch {
	case c.HTTP != nil:
		return &c.HTTP.Port, "http.port"
	case c.TCP != nil:
		return &c.TCP.Port, "tcp.port"
	case c.GRPC != nil:
		return &c.GRPC.Port, "grpc.port"
	}
	return nil, ""
}

// Jobs returns the checks that are Jobs, each with the path of its field in a Release.
func (c *Checks) Jobs() iter.Seq2[string, *JobCheck] {
	return func(yield func(string, *JobCheck) bool) {
		if c == nil {
			return
		}
		for i, check := range slices.Concat(c.PrePromotion, c.PostPromotion) {
			if check.Job == nil {
				continue
			}
			stage := "prePromotion"
			if i >= len(c.PrePromotion) {
				stage = "postPromotion"
			}
			if !yield("spec.checks."+stage+"[name="+check.Name+"].job", check.Job) {
				return
			}
		}
	}
}
