// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package web

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/countersign/countersign/test/framework"
)

// chatServer stands for Slack and Teams. The packages of both vendors check what it receives.
type chatServer struct {
	*httptest.Server
	// file lists its channels for the operator.
	file string

	mu sync.Mutex
	// bodies has the messages by the path of their channel.
	bodies map[string][]string
}

func startChat(t framework.T) *chatServer {
	c := &chatServer{file: filepath.Join(t.TempDir(), "channels.yaml"), bodies: map[string][]string{}}
	c.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the operator has canceled the request
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.bodies[r.URL.Path] = append(c.bodies[r.URL.Path], string(body))
	}))
	t.Cleanup(c.Close)
	channels := fmt.Sprintf(`[{namespaces: ["retail*"], slack: "%s/slack"}, {namespaces: ["retail*"], teams: "%[1]s/teams"}]`, c.URL)
	framework.Must(t, os.WriteFile(c.file, []byte(channels), 0o600))
	return c
}

// messagesWith returns the messages of a channel that have a text.
func (c *chatServer) messagesWith(channel, text string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(c.bodies[channel]), func(body string) bool { return !strings.Contains(body, text) })
}

// awaitOneMessage waits until both channels have exactly one message with the first text. It has to have the other parts, too.
func (c *chatServer) awaitOneMessage(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, channel := range []string{"/slack", "/teams"} {
		framework.Eventually(t, channel+" has the message", func() error {
			found := c.messagesWith(channel, text)
			if len(found) != 1 {
				return fmt.Errorf("%s has %d messages with %q: %s", channel, len(found), text, c.messagesWith(channel, ""))
			}
			return contains(found[0], parts...)
		})
	}
}

// checkSlackTypes compiles all messages as values of the type that Slack publishes.
func (c *chatServer) checkSlackTypes(t *testing.T) {
	t.Helper()
	source := `import type { IncomingWebhookSendArguments } from "@slack/webhook";
import type { KnownBlock } from "@slack/types";
export const all: (Omit<IncomingWebhookSendArguments, "blocks"> & { blocks: KnownBlock[] })[] = [` +
		strings.Join(c.messagesWith("/slack", ""), ",\n") + "];\n"
	dir := t.TempDir()
	framework.Must(t, os.Symlink(browserTools(t), filepath.Join(dir, "node_modules")))
	framework.Must(t, os.WriteFile(filepath.Join(dir, "messages.ts"), []byte(source), 0o600))
	tsc := filepath.Join(browserTools(t), "typescript", "bin", "tsc")
	compiler := exec.Command("node", tsc, "--noEmit", "--strict", "--skipLibCheck", "--module", "node16", "messages.ts")
	compiler.Dir = dir
	if output, err := compiler.CombinedOutput(); err != nil {
		t.Errorf("Slack's types refuse a message: %v\n%s", err, output)
	}
}

// showCard validates and renders a message for Teams with Microsoft's library.
func (b browser) showCard(message string) {
	b.Helper()
	run(b, chromedp.Navigate("about:blank"))
	b.loadScript("adaptivecards/dist/adaptivecards.min.js")
	problems := evaluate[[]string](b, `(() => {
		const card = new AdaptiveCards.AdaptiveCard(), context = new AdaptiveCards.SerializationContext(AdaptiveCards.Versions.v1_4);
		card.parse((`+message+`).attachments[0].content, context);
		document.body.replaceChildren(card.render());
		const parsed = Array.from({length: context.eventCount}, (_, i) => context.getEventAt(i));
		return [...parsed, ...card.validateProperties().validationEvents].map(event => event.message);
	})()`)
	if len(problems) > 0 {
		b.Errorf("Microsoft's library refuses a card: %q\n%s", problems, message)
	}
}
