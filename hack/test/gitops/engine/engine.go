// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package engine defines how hack/test/gitops controls a GitOps tool. The tool runs as a separate
// program. It reads a Request from stdin and writes an Answer to stdout, each as one line of JSON.
package engine

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
)

// Request is an operation for the tool.
type Request struct {
	// Do is the operation, one of the constants below.
	Do string `json:"do"`
	// Mode selects how the tool applies objects. Each tool has its own modes.
	Mode string `json:"mode"`
	// Git are the manifests in Git.
	Git []json.RawMessage `json:"git,omitempty"`
	// Live is the object for Judge and Act.
	Live json.RawMessage `json:"live,omitempty"`
	// Action is the name of the action for Act.
	Action string `json:"action,omitempty"`
}

// Operations.
const (
	// Sync applies the manifests in Git and then compares them with the cluster.
	Sync = "sync"
	// Compare compares the manifests in Git with the cluster, without writing anything.
	Compare = "compare"
	// Prune deletes the objects in Request.Git, as if they were no longer in Git.
	Prune = "prune"
	// Judge returns the health of Request.Live.
	Judge = "judge"
	// Act runs an action on Request.Live.
	Act = "act"
)

// Answer is the result of a request.
type Answer struct {
	// Error is the error message, or empty.
	Error string `json:"error,omitempty"`
	// Diffs are the differences between Git and the cluster.
	Diffs []string `json:"diffs,omitempty"`
	// Verdicts has the object's state by the name of each check, for example "health".
	Verdicts map[string]string `json:"verdicts,omitempty"`
	// Message explains the state.
	Message string `json:"message,omitempty"`
	// Actions are the available actions.
	Actions []string `json:"actions,omitempty"`
}

// Serve answers requests until stdin ends. It sends all other output of the program to stderr.
func Serve(handle func(Request) (Answer, error)) error {
	out := json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr
	in := json.NewDecoder(bufio.NewReader(os.Stdin))
	for {
		var request Request
		switch err := in.Decode(&request); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return fmt.Errorf("read a request: %w", err)
		}
		answer, err := handle(request)
		if err != nil {
			answer.Error = err.Error()
		}
		if err := out.Encode(answer); err != nil {
			return fmt.Errorf("answer: %w", err)
		}
	}
}
