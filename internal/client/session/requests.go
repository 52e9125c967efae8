// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/server/parallel"
	"github.com/countersign/countersign/internal/text/jsonsize"
)

// A person waits for each round trip, so independent requests run at the same time.
const (
	// ObjectsAtOnce is the limit for the objects of one Release.
	ObjectsAtOnce = 64
	// ReleasesAtOnce is the limit for the Releases of one command.
	ReleasesAtOnce = 32
)

// getEach reads objects by their names, because approvers may not list them. It passes those that exist to visit, in order, until that
// returns false. If the user is not allowed to read them, it adds a note instead of failing, so that the report has all other details.
func getEach[T any, P interface {
	*T
	client.Object
}](ctx context.Context, s *Session, w *view.World, resource string, names []string, visit func(P) (more bool)) error {
	type answer struct {
		object P
		err    error
	}
	get := func(name string, limit int) answer {
		object := P(new(T))
		return answer{object, s.Client.Get(memsize.WithLimit(ctx, limit), s.Key(name), object)}
	}
	for chunk := range slices.Chunk(names, ObjectsAtOnce) {
		// The requests share the memory of one object, and a larger one is read again alone. Only the web server enforces the limit.
		answers, _ := parallel.Map(len(chunk), chunk, func(name string) (answer, error) {
			return get(name, jsonsize.ObjectLimit/len(chunk)), nil
		})
		for i, got := range answers {
			if errors.Is(got.err, jsonsize.ErrTooLarge) && len(chunk) > 1 {
				got = get(chunk[i], jsonsize.ObjectLimit)
			}
			switch {
			case errors.Is(got.err, jsonsize.ErrTooLarge):
				w.TooLarge = true
			case apierrors.IsNotFound(got.err):
			case apierrors.IsForbidden(got.err):
				w.NoteUnread(fmt.Sprintf("You are not allowed to get %s in namespace %s, so some details are missing. "+
					"Ask an administrator for ClusterRole view there", resource, s.Namespace))
			case got.err != nil:
				return s.Explain(got.err, "get", resource)
			case !visit(got.object):
				return nil
			}
		}
	}
	return nil
}

// Answers has what one API server has said about the user and the policies, so that the Releases of one list or decision share it.
// The zero value is ready to use.
type Answers struct{ byQuestion sync.Map }

// Sharing returns the same session, which asks no question that already has an answer.
func (s Session) Sharing(answers *Answers) *Session {
	s.answers = answers
	return &s
}

// askOnce returns the shared answer to a question, which the caller must not modify.
func askOnce[T any](s *Session, question any, ask func() (T, error)) (T, error) {
	if s.answers == nil {
		return ask()
	}
	answer, _ := s.answers.byQuestion.LoadOrStore(question, sync.OnceValues(ask))
	return answer.(func() (T, error))()
}
