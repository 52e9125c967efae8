// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package selftest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/revision/digest"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// roundTrip creates a Release as a dry run. The webhook must name the author in a receipt, and sign the
// receipt with a trusted key. A random annotation ensures that no earlier receipt is valid.
func (t *Tester) roundTrip(ctx context.Context) error {
	rel := exampleRelease()
	rel.Spec.Template.Annotations = map[string]string{"try": rand.Text()}
	err := t.Operator.Create(ctx, rel, client.DryRunAll)
	if err != nil && !isDenial(err) && strings.Contains(err.Error(), fmt.Sprintf("webhook %q", t.Manifests.Webhook.Webhooks[0].Name)) {
		return fmt.Errorf("%w: %w", errNoWebhook, err)
	}
	if err != nil {
		return classifyError(err, "the test Release")
	}
	if err := t.checkReceipt(rel); err != nil {
		return newFault("the webhook signed a test Release incorrectly: %w; "+
			"see its log: kubectl logs -n %s -l app.kubernetes.io/component=webhook", err, t.SystemNamespace)
	}
	return nil
}

// checkReceipt verifies that a trusted key signed the receipt of this dry run, with the operator as its author.
func (t *Tester) checkReceipt(rel *v1alpha2.Release) error {
	envelope, err := receipt.ParseAuthorsReceipt(rel.Annotations[v1alpha2.AuthorsReceiptAnnotation])
	if err != nil {
		return err
	}
	got, err := t.Verifier.Authors(envelope)
	if err != nil {
		return err
	}
	revision, err := digest.SpecHash(rel.Spec)
	if err != nil {
		return err
	}
	switch {
	case got.Cluster != t.Cluster || got.Namespace != v1alpha2.ProbeNamespace || got.Name != attemptName || got.Revision != revision:
		return errors.New("the signature belongs to another object")
	case !got.DryRun:
		return errors.New("the signature is not marked as a dry run")
	case !slices.Equal(got.Authors, []string{t.OperatorUser}):
		return fmt.Errorf("the signature names %v instead of %s", got.Authors, t.OperatorUser)
	}
	return nil
}
