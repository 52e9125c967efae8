// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/internal/workload/servicespec"
)

// Request is an API request from the API server's audit log.
type Request struct {
	User, Verb, Resource, Subresource, Namespace, Name string

	// Disowns is true if the request only removes the operator from metadata.managedFields.
	Disowns        bool
	Code           int
	Received, Done time.Time
}

// Requests reads an audit log. The requests are in the order in which they ended.
func Requests(file string) ([]Request, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var all []Request
	lines := bufio.NewScanner(f)
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var e struct {
			Stage string
			Verb  string
			// RequestURI has the field manager.
			RequestURI string
			User       struct{ Username string }
			// ImpersonatedUser is the user of --as.
			ImpersonatedUser struct{ Username string }

			ObjectRef      struct{ Resource, Subresource, Namespace, Name string }
			ResponseStatus struct{ Code int }

			RequestReceivedTimestamp, StageTimestamp time.Time
		}
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			continue // the API server may still be writing the last line
		}
		if e.Stage != "ResponseComplete" && e.Verb != "watch" {
			continue
		}
		if e.ImpersonatedUser.Username != "" {
			e.User.Username = e.ImpersonatedUser.Username // the self-test impersonates other users
		}
		all = append(all, Request{
			User: e.User.Username, Verb: e.Verb, Resource: e.ObjectRef.Resource, Subresource: e.ObjectRef.Subresource,
			Namespace: e.ObjectRef.Namespace, Name: e.ObjectRef.Name, Code: e.ResponseStatus.Code,
			Received: e.RequestReceivedTimestamp, Done: e.StageTimestamp, Disowns: strings.Contains(e.RequestURI, "fieldManager="+servicespec.DisownManager),
		})
	}
	return all, lines.Err()
}

// Between returns the requests that a user sent between two times.
func Between(all []Request, user string, from, to time.Time) []Request {
	var out []Request
	for _, r := range all {
		if r.User == user && !r.Received.Before(from) && r.Received.Before(to) {
			out = append(out, r)
		}
	}
	return out
}

// Switches returns when the operator wrote a Service, once for each write.
func Switches(all []Request, operator, namespace, service string) []time.Time {
	var out []time.Time
	for _, r := range all {
		if r.User == operator && r.Verb == "patch" && r.Resource == "services" && r.Namespace == namespace && r.Name == service && r.Code == 200 && !r.Disowns {
			out = append(out, r.Done)
		}
	}
	return out
}

// LastVote returns the time of the last vote on a Release before another time.
func LastVote(all []Request, users []string, namespace, release string, before time.Time) (time.Time, error) {
	var last time.Time
	for _, r := range all {
		if slices.Contains(users, r.User) && r.Verb == "patch" && r.Resource == "releases" && r.Subresource == "" &&
			r.Namespace == namespace && r.Name == release && r.Code == 200 && r.Done.Before(before) && r.Done.After(last) {
			last = r.Done
		}
	}
	if last.IsZero() {
		return last, fmt.Errorf("the audit log has no vote on Release %s/%s before %s", namespace, release, before)
	}
	return last, nil
}
