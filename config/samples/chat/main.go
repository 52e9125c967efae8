// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command chat is an example receiver of notifications. It posts to Slack and Microsoft Teams when a release
// waits for approvals. docs/web.md explains how to run it.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// event has the fields of a notification that the message needs.
type event struct {
	Data struct {
		Namespace, Release, Reason, Phase, URL string
		Steps                                  []string
		Tested                                 bool
	}
}

type object = map[string]any

func main() {
	signatures, err := standardwebhooks.NewWebhook(os.Getenv("KEY"))
	if err != nil || os.Getenv("KEY") == "" {
		log.Fatal("Set KEY to the key of the notifications")
	}
	handler := newRelayHandler(signatures, os.Getenv("SLACK_URL"), os.Getenv("TEAMS_URL"))
	server := &http.Server{Addr: ":8080", ReadTimeout: 10 * time.Second, Handler: handler}
	log.Fatal(server.ListenAndServe())
}

func newRelayHandler(signatures *standardwebhooks.Webhook, slack, teams string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var e event
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
		if err != nil || signatures.Verify(body, r.Header) != nil || json.Unmarshal(body, &e) != nil {
			http.Error(w, "not a signed notification", http.StatusUnauthorized)
			return
		}
		asksForVotes := e.Data.Reason == "ChecksPassed" || e.Data.Reason == "ApprovalRequested"
		if !asksForVotes || e.Data.Phase != "AwaitingApproval" {
			return
		}
		state := "has not started yet,"
		if e.Data.Tested {
			state = "is tested"
		}
		// Names of Kubernetes objects and of steps contain no markup. Escape any other text that you add.
		text := fmt.Sprintf("Release %s in %s %s and waits for you.", e.Data.Release, e.Data.Namespace, state)
		if len(e.Data.Steps) > 0 {
			text += " After the approval, it runs these steps: " + strings.Join(e.Data.Steps, ", ") + "."
		}
		slackErr := postMessage(slack, object{"text": fmt.Sprintf("%s <%s|Review it>", text, e.Data.URL)})
		teamsErr := postMessage(teams, newTeamsCard(text, e.Data.URL))
		if err := errors.Join(slackErr, teamsErr); err != nil {
			log.Print(err)
			w.WriteHeader(http.StatusBadGateway) // the operator retries
		}
	}
}

// newTeamsCard is the body for a webhook of Teams Workflows.
func newTeamsCard(text, link string) object {
	return object{"type": "message", "attachments": []object{{
		"contentType": "application/vnd.microsoft.card.adaptive",
		"content": object{
			"type": "AdaptiveCard", "version": "1.4",
			"body":    []object{{"type": "TextBlock", "text": text, "wrap": true}},
			"actions": []object{{"type": "Action.OpenUrl", "title": "Review it", "url": link}},
		},
	}}}
}

func postMessage(address string, message object) error {
	body, err := json.Marshal(message)
	if err != nil || address == "" {
		return err
	}
	response, err := (&http.Client{Timeout: 4 * time.Second}).Post(address, "application/json", bytes.NewReader(body))
	if err != nil {
		return errors.Unwrap(err) // without the address, which is a secret
	}
	defer response.Body.Close()
	if response.StatusCode >= 300 {
		return fmt.Errorf("the chat answered %s", response.Status)
	}
	return nil
}
