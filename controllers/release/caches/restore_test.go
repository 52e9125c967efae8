// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/countersign/countersign/controllers/release/caches"
)

func TestWatchFromTheFutureStopsTheProcess(t *testing.T) {
	const list, watch = "fieldSelector=a&limit=1", "fieldSelector=a&labelSelector=b&watch=true&resourceVersion="
	for name, c := range map[string]struct {
		query  string
		status int
		sent   []string
		stops  bool
	}{
		"a watch from the past":      {watch + "99", 200, []string{list, watch + "99"}, false},
		"a watch from now":           {watch + "100", 200, []string{list, watch + "100"}, false},
		"a watch from the future":    {watch + "101", 200, []string{list}, true},
		"an API server that starts":  {watch + "101", 503, []string{list}, false},
		"a watch without a version":  {watch, 200, []string{watch}, false},
		"a request that is no watch": {"resourceVersion=101", 200, []string{"resourceVersion=101"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			var sent []string
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				sent = append(sent, r.URL.RawQuery)
				w.WriteHeader(c.status)
				fmt.Fprint(w, `{"metadata":{"resourceVersion":"100"}}`)
			}))
			defer server.Close()
			var stopped error
			client := http.Client{Transport: caches.RestoreDetector{Next: http.DefaultTransport, Stop: func(err error) { stopped = err }}}
			if response, err := client.Get(server.URL + "/api/v1/pods?" + c.query); err == nil {
				response.Body.Close()
			}
			if errors.Is(stopped, caches.ErrRestored) != c.stops || !slices.Equal(sent, c.sent) {
				t.Errorf("it sent %q and stopped with %v, want %q and a stop: %t", sent, stopped, c.sent, c.stops)
			}
		})
	}
}
