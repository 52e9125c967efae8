// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package act

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
)

// WithDebugLog returns a client that writes a line to the debug log for each write, except for those of subresources. The
// line has no content of the object, because that can be the data of a Secret.
func WithDebugLog(c client.Client) client.Client { return loggingClient{c} }

type loggingClient struct{ client.Client }

func (c loggingClient) Create(ctx context.Context, object client.Object, options ...client.CreateOption) error {
	return c.logWrite(ctx, "create", object, c.Client.Create(ctx, object, options...))
}

func (c loggingClient) Update(ctx context.Context, object client.Object, options ...client.UpdateOption) error {
	return c.logWrite(ctx, "update", object, c.Client.Update(ctx, object, options...))
}

func (c loggingClient) Patch(ctx context.Context, object client.Object, patch client.Patch, options ...client.PatchOption) error {
	return c.logWrite(ctx, "patch", object, c.Client.Patch(ctx, object, patch, options...))
}

func (c loggingClient) Delete(ctx context.Context, object client.Object, options ...client.DeleteOption) error {
	return c.logWrite(ctx, "delete", object, c.Client.Delete(ctx, object, options...))
}

func (c loggingClient) logWrite(ctx context.Context, verb string, object client.Object, err error) error {
	if log.FromContext(ctx).V(1).Enabled() {
		kind, _ := c.GroupVersionKindFor(object) // the request has failed with the same error
		LogWrite(ctx, verb, kind.Kind+"/"+object.GetName(), err)
	}
	return err
}

// WithReason returns a context in which LogWrite names the reason of a write.
func WithReason(ctx context.Context, reason string) context.Context {
	logger := log.FromContext(ctx)
	if !logger.V(1).Enabled() {
		return ctx
	}
	return log.IntoContext(ctx, logger.WithValues("reason", reason))
}

// LogWrite writes a request to the debug log, such as the verb patch for the object Service/shop. err is its result.
func LogWrite(ctx context.Context, verb, object string, err error) {
	debug := log.FromContext(ctx).V(1)
	if err != nil {
		debug.Info("A write failed", "verb", verb, "object", object, "error", err.Error())
		return
	}
	debug.Info("Wrote an object", "verb", verb, "object", object)
}
