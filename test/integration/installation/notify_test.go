// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// listener receives notifications and traces.
type listener struct {
	*httptest.Server
	reasons, spans chan string
}

// notification is a notification with the fields that the test checks.
type notification struct {
	Type, Subject string
	Data          struct{ Namespace, Release, Reason, Digest string }
}

func listen(t *testing.T, key string) *listener {
	t.Helper()
	webhook, err := standardwebhooks.NewWebhook(key)
	if err != nil {
		t.Fatal(err)
	}
	l := &listener{reasons: make(chan string, 1000), spans: make(chan string, 1000)}
	paths := http.NewServeMux()
	paths.HandleFunc("/events", func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err == nil {
			err = webhook.Verify(body, r.Header)
		}
		var e notification
		if err == nil {
			err = json.Unmarshal(body, &e)
		}
		if err != nil {
			t.Errorf("a notification: %v", err)
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		l.reasons <- e.Data.Namespace + "/" + e.Data.Release + " " + e.Data.Reason + " " + e.Subject
	})
	paths.HandleFunc("/v1/traces", func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		var export collector.ExportTraceServiceRequest
		if err == nil {
			err = proto.Unmarshal(body, &export)
		}
		if err != nil {
			t.Errorf("exported traces: %v", err)
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		for _, of := range export.ResourceSpans {
			for _, scope := range of.ScopeSpans {
				for _, span := range scope.Spans {
					l.spans <- span.Name
				}
			}
		}
	})
	l.Server = httptest.NewServer(paths)
	t.Cleanup(l.Close)
	return l
}

// TestNotificationsAndTracesAreSent checks that the operator sends notifications and traces to the endpoints in its
// flags.
func TestNotificationsAndTracesAreSent(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	const key = "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIz"
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(key+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	l := listen(t, key)
	s.WithOperatorFlags(t, "--notify-url="+l.URL+"/events", "--notify-key-file="+file, "--notify-reasons=TrafficSwitched",
		"--traces-endpoint="+l.URL+"/v1/traces")
	rel := s.Promote(t, "v1")
	s.AwaitStable(t)
	want := s.Namespace + "/" + harness.ShopName + " TrafficSwitched " + rel.Status.Active.Digest
	awaitReceived(t, "the notification "+want, l.reasons, want)
	s.StopProcesses(t, s.Operator) // sends everything that waits
	awaitReceived(t, "the trace of a switch", l.spans, "Promoting")
	if n := len(l.reasons); n > 0 {
		t.Errorf("%d more were sent, such as %q", n, <-l.reasons)
	}
}

func awaitReceived(t *testing.T, what string, received <-chan string, want string) {
	t.Helper()
	var others []string
	framework.Eventually(t, what, func() error {
		for {
			select {
			case h := <-received:
				if h == want {
					return nil
				}
				others = append(others, h)
			default:
				return errors.New("only these arrived: " + fmt.Sprint(others))
			}
		}
	})
}
