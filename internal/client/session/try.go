// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
)

const (
	// trialPoll is how often the plugin looks for the result of a trial.
	trialPoll = 250 * time.Millisecond
	// trialDelay is how long the operator may take besides the timeout of the request.
	trialDelay = 30 * time.Second
)

// Try lets the operator send the request of a CheckTemplate about a Release, and returns the template with its status.trial.
func (s *Session) Try(ctx context.Context, name, release string) (*v1alpha2.CheckTemplate, error) {
	template := &v1alpha2.CheckTemplate{}
	template.Name = name
	id := s.Namespace + "/" + release + "/" + rand.Text()
	if err := s.annotateForTrial(ctx, template, id); err != nil {
		return nil, fmt.Errorf("only the owners of CheckTemplate %s can try it: %w", name, err)
	}
	// All teams can read a CheckTemplate, so the result should not stay there. The next trial replaces it in any case.
	defer func() { _ = s.annotateForTrial(context.WithoutCancel(ctx), template.DeepCopy(), nil) }()

	timeout := time.Duration(template.AsPrecondition().TimeoutSeconds)*time.Second + trialDelay
	err := wait.PollUntilContextTimeout(ctx, trialPoll, timeout, false, func(ctx context.Context) (bool, error) {
		*template = v1alpha2.CheckTemplate{}
		template.Name = name
		if err := s.Client.Get(ctx, client.ObjectKey{Name: name}, template); err != nil {
			return false, err
		}
		return template.Status.Trial != nil && template.Status.Trial.ID == id, nil
	})
	if errors.Is(err, context.DeadlineExceeded) {
		return nil, errors.New("the operator has not responded\nCheck that it runs: kubectl get deployments -n countersign-system")
	}
	return template, err
}

// annotateForTrial sets v1alpha2.TryAnnotation. The value nil removes it.
func (s *Session) annotateForTrial(ctx context.Context, template *v1alpha2.CheckTemplate, value any) error {
	annotations := map[string]any{v1alpha2.TryAnnotation: value}
	return s.mergePatch(ctx, template, map[string]any{"metadata": map[string]any{"annotations": annotations}})
}
