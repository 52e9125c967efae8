// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package apirequest builds the HTTP requests of an api check by substituting its placeholders:
//
//	requests, err := apirequest.Build(template.Spec.API, subject, time.Now())
//
// Developers choose some of the values, such as the name of a ticket. Escaping cannot make them safe, because a value often
// lands in the query language of the server, where a quote or a space would alter the query. So each placeholder has a
// fixed alphabet, and a request with any other value is never sent. Package apianswer evaluates the response.
package apirequest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/wording"
)

// AskedRevision is the revision that a request queries.
type AskedRevision struct {
	Namespace, Release, Digest string
	// Deployment runs the revision. It is empty for a Release without colors.
	Deployment string
	// Pods is a regular expression for the names of the tested Pods. It is empty for a precondition.
	Pods string
	// Start is when the revision got its traffic, or else when it became the candidate.
	Start time.Time
	// Images are all images of the revision, as NAME@sha256:...
	Images Values
	// ServingImages are those Images that the containers of the Pods behind the Services run. It is empty without colors.
	ServingImages []string
	// Tickets are the attested tickets of the new commits.
	Tickets Values
}

// Values is a complete list, or says why there is none.
type Values struct {
	List    []string
	Problem string
}

// maxValues limits the requests for one answer.
const maxValues = 64

// Get returns the list. A query for each element of an empty list would always pass, so that is an error too.
func (v Values) Get() ([]string, error) {
	switch {
	case v.Problem != "" || len(v.List) == 0:
		return nil, errors.New(cmp.Or(v.Problem, "the revision has no ticket or image to query"))
	case len(v.List) > maxValues:
		return nil, fmt.Errorf("the revision has more than %d tickets or images; split it into smaller releases", maxValues)
	}
	return v.List, nil
}

// Request is an HTTP request without credentials.
type Request struct {
	// Method is GET, or POST if there is a Body.
	Method  string
	URL     *url.URL
	Headers []v1alpha2.HTTPHeader
	Body    string
	// Image or Ticket is the value that this request queries, if the check has that placeholder.
	Image, Ticket string
}

// String formats the request for display, with one line for each parameter and header.
func (r Request) String() string {
	address := *r.URL
	address.RawQuery = ""
	lines := []string{r.Method + " " + address.String()}
	query := r.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		lines = append(lines, "parameter "+name+": "+query.Get(name))
	}
	for _, header := range r.Headers {
		lines = append(lines, "header "+header.Name+": "+header.Value)
	}
	if r.Body != "" {
		lines = append(lines, "body: "+r.Body)
	}
	return strings.Join(lines, "\n")
}

// No alphabet has a quote, a space, a backslash or a character with a meaning in a URL, except the slash of an image. Each value
// begins with a letter or a digit, so it cannot be the path segment "..".
var (
	objectName = regexp.MustCompile(`^[a-z0-9][-.a-z0-9]{0,252}$`)
	seconds    = regexp.MustCompile(`^[0-9]{1,12}$`)
	alphabets  = map[string]*regexp.Regexp{
		v1alpha2.QueryNamespace:  objectName,
		v1alpha2.QueryRelease:    objectName,
		v1alpha2.QueryDeployment: objectName,
		v1alpha2.QueryPods:       regexp.MustCompile(`^[a-z0-9][-.a-z0-9\[\]{}|]*$`),
		v1alpha2.QueryDigest:     regexp.MustCompile(`^sha256:[0-9a-f]{64}$`),
		v1alpha2.QueryStart:      seconds,
		v1alpha2.QueryNow:        seconds,
		v1alpha2.QueryImage:      regexp.MustCompile(`^[A-Za-z0-9]+([-_]+[A-Za-z0-9]+|[./:][A-Za-z0-9]+)*@sha256:[0-9a-f]{64}$`),
		v1alpha2.QueryTicket:     regexp.MustCompile(`^[A-Za-z0-9]{1,64}([-._][A-Za-z0-9]{1,64}){0,4}$`),
	}
)

// Build returns one request, or one for each image or ticket. Its errors are messages for the team of the Release.
func Build(api *v1alpha2.APICheck, subject AskedRevision, now time.Time) (requests []Request, err error) {
	values := map[string]string{
		v1alpha2.QueryNamespace:  subject.Namespace,
		v1alpha2.QueryRelease:    subject.Release,
		v1alpha2.QueryDeployment: subject.Deployment,
		v1alpha2.QueryPods:       subject.Pods,
		v1alpha2.QueryDigest:     subject.Digest,
		v1alpha2.QueryStart:      strconv.FormatInt(subject.Start.Unix(), 10),
		v1alpha2.QueryNow:        strconv.FormatInt(now.Unix(), 10),
	}

	var repeated string
	var list []string
	switch {
	case api.Uses(v1alpha2.QueryTicket):
		repeated = v1alpha2.QueryTicket
		list, err = subject.Tickets.Get()
	case api.Uses(v1alpha2.QueryImage):
		repeated = v1alpha2.QueryImage
		list, err = subject.Images.Get()
	default:
		request, err := fillRequest(api, values)
		return []Request{request}, err
	}
	if err != nil {
		return nil, err
	}

	for _, value := range list {
		values[repeated] = value
		request, err := fillRequest(api, values)
		if err != nil {
			return nil, err
		}
		requests = append(requests, request)
	}
	return requests, nil
}

// fillRequest replaces all placeholders in a single pass, so a value can never bring in another placeholder.
func fillRequest(api *v1alpha2.APICheck, values map[string]string) (Request, error) {
	var plain, escaped []string
	for _, placeholder := range placeholdersOf(api) {
		value := values[placeholder]
		alphabet := alphabets[placeholder]
		switch {
		case alphabet == nil || value == "":
			return Request{}, fmt.Errorf("the CheckTemplate uses %s, which has no value here", placeholder)
		case !alphabet.MatchString(value):
			return Request{}, fmt.Errorf("the operator does not send %q as %s, because its characters could alter the query",
				wording.Shorten(value, 64), placeholder)
		}
		plain = append(plain, placeholder, value)
		escaped = append(escaped, placeholder, url.PathEscape(value))
	}
	fill := strings.NewReplacer(plain...).Replace

	address, err := url.Parse(strings.NewReplacer(escaped...).Replace(api.URL))
	if err != nil || (address.Scheme != "http" && address.Scheme != "https") {
		return Request{}, errors.New("the url of the CheckTemplate is not valid")
	}
	query := url.Values{}
	for name, value := range api.Query {
		query.Set(name, fill(string(value)))
	}
	address.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20") // some servers take a plus literally

	request := Request{Method: "GET", URL: address, Image: values[v1alpha2.QueryImage], Ticket: values[v1alpha2.QueryTicket]}
	if api.Body != "" {
		request.Method = "POST"
		request.Body = fill(api.Body)
	}
	for _, header := range api.HTTPHeaders {
		request.Headers = append(request.Headers, v1alpha2.HTTPHeader{Name: header.Name, Value: fill(header.Value)})
	}
	return request, nil
}

// anyPlaceholder also matches a misspelled placeholder, and one without its closing brace.
var anyPlaceholder = regexp.MustCompile(`\$\{[^}]{0,32}\}?`)

func placeholdersOf(api *v1alpha2.APICheck) (found []string) {
	for _, text := range api.Texts() {
		found = append(found, anyPlaceholder.FindAllString(text, -1)...)
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// Problems returns the mistakes in the placeholders of a check, each with what to write instead. The schema of a CheckTemplate
// keeps them out of the scheme and the host.
func Problems(api *v1alpha2.APICheck) (problems []string) {
	known := strings.Join(slices.Sorted(maps.Keys(alphabets)), ", ")
	for _, placeholder := range placeholdersOf(api) {
		if alphabets[placeholder] == nil {
			problems = append(problems, fmt.Sprintf("spec.api has the unknown placeholder %q; use one of %s", placeholder, known))
		}
	}
	if api.Uses(v1alpha2.QueryImage) && api.Uses(v1alpha2.QueryTicket) {
		problems = append(problems, "spec.api uses both ${image} and ${ticket}; write one CheckTemplate for each of them")
	}
	for name := range api.Query {
		if anyPlaceholder.MatchString(name) {
			problems = append(problems, fmt.Sprintf("spec.api.query has a placeholder in the name %q; use it only in a value", name))
		}
	}
	for _, header := range api.HTTPHeaders {
		if strings.EqualFold(header.Name, "Host") && anyPlaceholder.MatchString(header.Value) {
			problems = append(problems, "spec.api.httpHeaders has a placeholder in the header Host; write a fixed host")
		}
	}
	return problems
}
