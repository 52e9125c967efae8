// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/test/framework"
)

// connect opens a connection to a Pod and returns the error. There is always one, because there is
// no kubelet. Only admission causes a Forbidden error.
func (s *stage) connect(t *testing.T, who *actor, pod, subresource string) error {
	t.Helper()
	client, err := rest.HTTPClientFor(who.config)
	if err != nil {
		t.Fatal(err)
	}
	url := fmt.Sprintf("%s/api/v1/namespaces/%s/pods/%s/%s?command=sh&container=app&stdout=true&ports=8080", who.config.Host, s.Namespace,
		pod, subresource)
	request, err := http.NewRequestWithContext(framework.Context(), http.MethodPost, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Errorf("%s: %s", response.Status, answer)
}
