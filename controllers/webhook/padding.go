// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

// PaddingPath is the URL path of the webhook for writes with a padded status. Its matchConditions select them.
const PaddingPath = "/deny-padding"

func denyPadding(_ context.Context, req admission.Request) admission.Response {
	return admission.Denied(kindAndName(req) + " is too large for Countersign to review, " +
		"because a list in its status has more than 1,000 items. Remove the status from the manifest.")
}
