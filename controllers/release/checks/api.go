// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package checks

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/apicheck/apianswer"
	"github.com/countersign/countersign/internal/apicheck/apirequest"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/text/wording"
)

const (
	// apiBodyLimit is the size of the largest answer, in bytes. It is large enough for a whole Release.
	apiBodyLimit = 1 << 20
	// requestsAtOnce is how many images or tickets of one revision the operator asks about at the same time.
	requestsAtOnce = 4
	// maxShown is the length of the result of shows, in characters.
	maxShown = 128
)

// errSaysNo is the only failure of a check of the kind api.
var errSaysNo = errors.New("the response does not pass")

// apiEndpoint is a check of the kind api that is ready to be sent.
type apiEndpoint struct {
	// api has the question of the run, and the address of the current CheckTemplate.
	api   v1alpha2.APICheck
	login []v1alpha2.HTTPHeader
	judge *apianswer.Judge
}

// apiReply is the result of all requests of one round.
type apiReply struct {
	requests []apirequest.Request
	// answer is the zero value if err is unclear.
	answer world.Answer
	// err is nil, errSaysNo or an unclear error.
	err error
}

// askAPI sends the requests of a run. It says yes only if each answer does, and no if any answer does.
func (a *asker) askAPI(ctx context.Context, run Run) apiReply {
	endpoint, err := a.templates.getEndpoint(ctx, run.Check)
	if err != nil {
		return apiReply{err: err}
	}
	now := time.Now()
	subject := run.Subject
	subject.Pods = podsPattern(run.Targets)
	requests, err := apirequest.Build(&endpoint.api, subject, now)
	if err != nil {
		return apiReply{err: unclearError(err.Error())}
	}

	to := server{name: "the server", bodyLimit: apiBodyLimit}
	config, err := a.cas.tlsConfig(ctx, a.templates.namespace, endpoint.api.TLS)
	if err == nil {
		err = to.connectByTemplate(ctx, a, requests[0].URL, config)
	}
	if err != nil {
		return apiReply{requests: requests, err: err}
	}

	parts := make([]partOfReply, len(requests))
	// Each request needs a result even after ctx has ended.
	workqueue.ParallelizeUntil(context.WithoutCancel(ctx), requestsAtOnce, len(requests), func(i int) {
		part := &parts[i]
		body, err := endpoint.send(ctx, &to, requests[i])
		if err == nil {
			part.Verdict, err = endpoint.judge.Evaluate(body, requests[i], subject, now)
		}
		part.hash = sha256.Sum256(body)
		part.err = err
	})
	return endpoint.joinReplies(requests, parts, now)
}

// partOfReply is the result of one request. The Verdict counts only without an error.
type partOfReply struct {
	apianswer.Verdict
	hash [sha256.Size]byte
	err  error
}

// send returns the body of an answer with the status 200.
func (e apiEndpoint) send(ctx context.Context, to *server, request apirequest.Request) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, request.Method, request.URL.String(), strings.NewReader(request.Body))
	if err != nil {
		return nil, errors.New("the request is not valid; check url")
	}
	req.Header.Set("Accept", "application/json")
	if request.Body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	setHeaders(req, slices.Concat(request.Headers, e.login))

	status, body, err := to.fetch(req)
	switch {
	case err != nil || status == http.StatusOK:
		return body, err
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return nil, fmt.Errorf("the server returned %s; ask the platform team to check the credentials", describeStatus(status))
	case status == http.StatusTooManyRequests:
		return nil, fmt.Errorf("the server returned %s; ask the platform team for a longer periodSeconds", describeStatus(status))
	}
	return nil, fmt.Errorf("the server returned %s", describeStatus(status))
}

// joinReplies combines the results of all requests. For example, tickets 7 and 8 are approved, and ticket 9 is not. The answer is then
// a no, and shows only ticket 9.
func (e apiEndpoint) joinReplies(requests []apirequest.Request, parts []partOfReply, now time.Time) apiReply {
	reply := apiReply{requests: requests}
	saysNo := slices.ContainsFunc(parts, func(part partOfReply) bool { return part.err == nil && !part.Yes })
	var shown []string
	var hashes []byte
	for i, part := range parts {
		value := cmp.Or(requests[i].Ticket, requests[i].Image)
		switch {
		case part.err != nil && !saysNo && value != "":
			reply.err = unclearErrorf("for %s, %v", value, part.err)
			return reply
		case part.err != nil && !saysNo:
			reply.err = unclearError(part.err.Error())
			return reply
		case part.err == nil && part.Yes != saysNo:
			shown = append(shown, cmp.Or(e.withoutLogin(part.Shows), value))
		}
		hashes = append(hashes, part.hash[:]...)
	}

	hash := parts[0].hash
	if len(parts) > 1 {
		hash = sha256.Sum256(hashes)
	}
	reply.answer = world.Answer{
		Yes:   !saysNo,
		Time:  now,
		Shows: wording.Shorten(wording.OneLine(strings.Join(slices.Compact(shown), ", ")), maxShown),
		Hash:  fmt.Sprintf("sha256:%x", hash),
	}
	if saysNo {
		reply.err = errSaysNo
	}
	return reply
}

// Some servers repeat the headers of a request in their answer. withoutLogin drops a text that has the secret word of a header.
func (e apiEndpoint) withoutLogin(text string) string {
	for _, header := range e.login {
		words := strings.Fields(header.Value) // such as "Bearer" and a token
		if len(words) > 0 && strings.Contains(text, words[len(words)-1]) {
			return ""
		}
	}
	return text
}

// getEndpoint reads the address and the login of a check from its current CheckTemplate. So the operator never sends a new login to
// an old address, and a team cannot influence where a login goes.
func (t *templateReader) getEndpoint(ctx context.Context, check v1alpha2.Check) (apiEndpoint, error) {
	if check.TemplateRef == nil {
		return apiEndpoint{}, unclearErrorf("only a CheckTemplate can have api")
	}
	name := check.TemplateRef.Name
	question, _ := json.Marshal(check.API) // it always has an encoding
	return t.endpoints.get(ctx, name+string(question), func(ctx context.Context) (endpoint apiEndpoint, err error) {
		template, err := t.readTemplate(ctx, name)
		if err != nil {
			return endpoint, err
		}
		if template.Spec.API == nil {
			return endpoint, unclearErrorf("CheckTemplate %s has no api any more; ask the platform team to restore it", name)
		}

		endpoint.api = *template.Spec.API
		endpoint.api.Query = check.API.Query
		endpoint.api.Body = check.API.Body
		if endpoint.judge, err = apianswer.Compile(check.API); err != nil {
			return endpoint, unclearErrorf("CheckTemplate %s is not valid: %v", name, err)
		}
		if ref := endpoint.api.HeadersFrom; ref != nil {
			endpoint.login, err = t.readHeaders(ctx, types.NamespacedName{Namespace: t.namespace, Name: ref.Name})
		}
		return endpoint, err
	})
}

// readHeaders returns the entries of a Secret that has v1alpha2.HeadersLabel.
func (t *templateReader) readHeaders(ctx context.Context, key types.NamespacedName) (headers []v1alpha2.HTTPHeader, err error) {
	var secret corev1.Secret
	err = t.reader.Get(ctx, key, &secret)
	switch {
	case apierrors.IsNotFound(err):
		return nil, unclearErrorf("Secret %s does not exist, but headersFrom uses it; ask the platform team to create it", key)
	case err != nil:
		return nil, unclearErrorf("the operator cannot read Secret %s, which headersFrom uses", key)
	case secret.Labels[v1alpha2.HeadersLabel] != "true":
		return nil, unclearErrorf("Secret %s is not meant for headersFrom; ask the platform team to give it the label %s=true",
			key, v1alpha2.HeadersLabel)
	}
	for _, name := range slices.Sorted(maps.Keys(secret.Data)) {
		value := strings.TrimSpace(string(secret.Data[name]))
		if strings.ContainsAny(value, "\r\n") {
			return nil, unclearErrorf("a value in Secret %s has several lines; ask the platform team to correct it", key)
		}
		headers = append(headers, v1alpha2.HTTPHeader{Name: name, Value: value})
	}
	return headers, nil
}

// stateOf returns the state that one reply stands for, and why it is inconclusive.
func stateOf(reply apiReply) (state v1alpha2.CheckState, message string) {
	switch {
	case reply.err == nil:
		return v1alpha2.CheckPassed, ""
	case errors.Is(reply.err, errSaysNo):
		return v1alpha2.CheckFailed, ""
	}
	return v1alpha2.CheckInconclusive, reply.err.Error()
}
