// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package memsize

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/countersign/countersign/internal/text/jsonsize"
)

type limitKey struct{}

// WithLimit returns a context in which a read fails with jsonsize.ErrTooLarge if the decoded response would exceed limit bytes.
// It never raises an existing limit. The client must use LimitResponses. Do not use the context for a watch.
func WithLimit(ctx context.Context, limit int) context.Context {
	if existing, ok := ctx.Value(limitKey{}).(int); ok {
		limit = min(limit, existing)
	}
	return context.WithValue(ctx, limitKey{}, limit)
}

// LimitResponses enforces WithLimit. Pass it to rest.Config.Wrap. There is no default limit, because an informer that rejected
// one tenant's object would stop for all tenants.
func LimitResponses(next http.RoundTripper) http.RoundTripper { return transport{next} }

type transport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	limit, hasLimit := request.Context().Value(limitKey{}).(int)
	if err != nil || !hasLimit || request.Method != http.MethodGet {
		return response, err
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, int64(limit)+1))
	_ = response.Body.Close()
	if err != nil {
		return nil, err
	}
	if decodedSize(body) > limit {
		return nil, fmt.Errorf("%w: the response needs more than %d MiB of memory", jsonsize.ErrTooLarge, limit>>20)
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// WrappedRoundTripper lets client-go close the idle connections of the underlying transport.
func (t transport) WrappedRoundTripper() http.RoundTripper { return t.next }

const (
	// protobufPrefix is defined in https://kubernetes.io/docs/reference/using-api/api-concepts/#protobuf-encoding.
	protobufPrefix = "k8s\x00"
	// fieldBytes is the cost of a string or message. Kubernetes also encodes empty strings, so a large struct has many fields.
	fieldBytes = 64
	// maxDepth exceeds the nesting of the built-in types that Countersign reads.
	maxDepth = 24
)

func decodedSize(body []byte) int {
	if message, ok := bytes.CutPrefix(body, []byte(protobufPrefix)); ok {
		return len(body) + fieldBytes*countFields(message, maxDepth)
	}
	return jsonsize.Of(body)
}

// countFields counts the strings and messages in a Protobuf message. It has no schema, so it also tries to parse each string as a
// message. That can only raise the count, and usually fails within a few bytes.
func countFields(message []byte, depth int) (count int) {
	for depth > 0 {
		number, wireType, tagLength := protowire.ConsumeTag(message)
		if tagLength < 0 || wireType == protowire.StartGroupType { // Kubernetes does not use groups
			break
		}
		message = message[tagLength:]
		length := protowire.ConsumeFieldValue(number, wireType, message)
		if length < 0 {
			break
		}
		if wireType == protowire.BytesType {
			nested, _ := protowire.ConsumeBytes(message)
			count += 1 + countFields(nested, depth-1)
		}
		message = message[length:]
	}
	return count
}
