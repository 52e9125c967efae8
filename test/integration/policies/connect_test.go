// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"fmt"
	"io"
	"net/http"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// connect opens a connection to a Pod and returns the error. There is always one, because there is
// no kubelet. Only admission causes a Forbidden error.
func connect(t *testing.T, s *harness.Stage, who *harness.Actor, pod, subresource string) error {
	t.Helper()
	client, err := rest.HTTPClientFor(who.Config)
	if err != nil {
		t.Fatal(err)
	}
	url := fmt.Sprintf("%s/api/v1/namespaces/%s/pods/%s/%s?command=sh&container=app&stdout=true&ports=8080", who.Config.Host, s.Namespace,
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
