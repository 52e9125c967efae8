// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package caches

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ErrRestored means that the process remembers objects that the cluster has forgotten.
var ErrRestored = errors.New("etcd was restored from a backup, so the process has to start again with empty caches")

// RestoreDetector is a transport that notices a restore of etcd.
//
// A restore lowers the resource versions, and ends all watches. Each informer then continues its watch
// at a version from the future. The API server accepts that, and sends no events until it reaches this
// version, which can take hours. So RestoreDetector first asks for the current version.
type RestoreDetector struct {
	Next http.RoundTripper
	// Stop ends the process. Its argument wraps ErrRestored.
	Stop func(error)
}

// RoundTrip implements http.RoundTripper.
func (d RestoreDetector) RoundTrip(request *http.Request) (*http.Response, error) {
	query := request.URL.Query()
	seen, _ := strconv.ParseUint(query.Get("resourceVersion"), 10, 64)
	if query.Get("watch") != "true" || seen == 0 {
		return d.Next.RoundTrip(request)
	}

	// Ask for the current resource version with a list of one object.
	list := request.Clone(request.Context())
	for key := range query {
		if key != "fieldSelector" { // RBAC may allow only one name
			query.Del(key)
		}
	}
	query.Set("limit", "1")
	list.URL.RawQuery = query.Encode()
	list.Header.Set("Accept", "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1")
	response, err := d.Next.RoundTrip(list)
	if err != nil || response.StatusCode != http.StatusOK {
		return response, err // the informer tries again
	}
	defer response.Body.Close()
	var current struct{ Metadata metav1.ListMeta }
	if err := json.NewDecoder(response.Body).Decode(&current); err != nil {
		return nil, fmt.Errorf("read the current resource version: %w", err)
	}

	now, err := strconv.ParseUint(current.Metadata.ResourceVersion, 10, 64)
	if err == nil && now < seen {
		err := fmt.Errorf("%w (resource version %d is now %d)", ErrRestored, seen, now)
		d.Stop(err)
		return nil, err
	}
	return d.Next.RoundTrip(request)
}

// WrappedRoundTripper lets client-go find the transport, to close its idle connections.
func (d RestoreDetector) WrappedRoundTripper() http.RoundTripper { return d.Next }
