// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/rollout/effect"
	"github.com/countersign/countersign/controllers/telemetry/notify"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TestRelay sends a notification with the operator's own sender. A local server stands in for both chats.
func TestRelay(t *testing.T) {
	posts := make(chan string, 8)
	chat := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		posts <- r.URL.Path + " " + string(body)
	}))
	defer chat.Close()
	key, file := "whsec_"+strings.Repeat("a", 44), filepath.Join(t.TempDir(), "key")
	signatures, err := standardwebhooks.NewWebhook(key)
	if err := errors.Join(err, os.WriteFile(file, []byte(key), 0o600)); err != nil {
		t.Fatal(err)
	}
	handler := newRelayHandler(signatures, chat.URL+"/slack", chat.URL+"/teams")
	handler(httptest.NewRecorder(), httptest.NewRequest("POST", "/", strings.NewReader(`{"data":{"reason":"ChecksPassed","phase":"AwaitingApproval"}}`)))
	if len(posts) > 0 {
		t.Fatal("it posts without a signature")
	}

	receiver := httptest.NewServer(handler)
	defer receiver.Close()
	sender, err := notify.New(notify.Options{URL: receiver.URL, KeyFile: file, RetryFor: time.Minute, Cluster: "c", Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = sender.Start(t.Context()) }()
	rel := &v1alpha1.Release{ObjectMeta: metav1.ObjectMeta{Namespace: "prod", Name: "shop"}}
	rel.Status.Phase, rel.Status.URL = v1alpha1.PhaseAwaitingApproval, rel.PageURL("https://countersign.example.com")
	posted := func(text string) {
		for _, begins := range []string{`/slack {"text":`, `/teams {"attachments":`} {
			select {
			case got := <-posts:
				if !strings.HasPrefix(got, begins) || !strings.Contains(got, text) || !strings.Contains(got, ".com/prod/shop") {
					t.Errorf("got %s", got)
				}
			case <-time.After(time.Minute):
				t.Fatalf("no post begins with %s", begins)
			}
		}
	}
	rel.Spec.Services, rel.Status.Candidate = []v1alpha1.ServiceRef{{Name: "shop"}}, &v1alpha1.CandidateStatus{TestTime: new(metav1.Now())}
	sender.Notify(rel, effect.Event{Reason: effect.EventChecksPassed})
	posted("shop in prod is tested and waits for you")
	rel.Spec.Steps, rel.Status.Candidate = []v1alpha1.Step{{Name: "migrate"}}, &v1alpha1.CandidateStatus{}
	sender.Notify(rel, effect.Event{Reason: effect.EventApprovalRequested})
	posted("has not started yet, and waits for you. After the approval, it runs these steps: migrate.")
}
