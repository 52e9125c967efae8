// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
)

func TestUseURL(t *testing.T) {
	c := &admissionregistrationv1.MutatingWebhookConfiguration{Webhooks: make([]admissionregistrationv1.MutatingWebhook, 2)}
	c.Webhooks[0].ClientConfig.Service = &admissionregistrationv1.ServiceReference{Path: new("/mutate")}
	c.Webhooks[1].ClientConfig.Service = &admissionregistrationv1.ServiceReference{}
	useURL(c, "https://127.0.0.1:9443/")
	if got := c.Webhooks[0].ClientConfig; got.Service != nil || *got.URL != "https://127.0.0.1:9443/mutate" {
		t.Errorf("got %+v", got)
	}
	if got := c.Webhooks[1].ClientConfig; *got.URL != "https://127.0.0.1:9443" {
		t.Errorf("got %s", *got.URL)
	}
}
