// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strings"

	"github.com/countersign/countersign/cmd/kubectl-countersign/command"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/internal/approval/identity/identitytest"
	"github.com/countersign/countersign/internal/client/pages"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/test/framework"
	"github.com/spf13/cobra"
)

// servePages does the same as kubectl countersign web, until ctx ends. It listens outside the network of
// the cluster, where a browser can reach it.
func servePages(ctx context.Context, c *local.Cluster, user string) (address string, err error) {
	config, err := c.Config(user)
	if err != nil {
		return "", err
	}
	s, err := session.New(config, "")
	if err != nil {
		return "", err
	}
	listener, handler, address, err := command.ListenLocally(s, pages.Options{Cluster: c.Name(), SystemNamespace: framework.Namespace, Logins: identitytest.PlatformLogins("")}, 0)
	if err == nil {
		go func() { _ = command.Serve(ctx, listener, handler) }()
	}
	return address, err
}

func pagesCommand() *cobra.Command {
	return &cobra.Command{
		Use: "pages CLUSTER", Short: "Serve the web pages of four people until the cluster stops", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, c, err := attend(cmd, args[0])
			if err != nil {
				return err
			}
			for _, user := range []string{"alice", "bob", "dev", "erin"} {
				address, err := servePages(ctx, c, user)
				if err != nil {
					return err
				}
				fmt.Printf("  %-6s %s\n", user, address)
			}
			os.Stdout.Close() // inBackground waits for this
			<-ctx.Done()
			return nil
		},
	}
}

// leavePages starts pagesCommand in the background, and prints its addresses.
func leavePages(ctx context.Context, c *local.Cluster) error {
	fmt.Println("\nOpen the web pages as one of these people:")
	return inBackground(ctx, c, "pages")
}

var hiddenField = regexp.MustCompile(`<input type="hidden" name="(\w+)" value="([^"]*)">`)

// approveOnPage reads the page of the Release and sends its form, as a browser without JavaScript does.
func (d *demo) approveOnPage(ctx context.Context, user string) {
	if d.Err() != nil {
		return
	}
	address, err := servePages(ctx, d.cluster, user)
	if err != nil {
		d.Fail("serve the pages: %w", err)
	}
	address += "shop/shop"
	d.Say("%s has no kubectl, opens %s and presses Approve", user, address)
	form := url.Values{"do": {"approve"}, "comment": {"CHG-481"}}
	for _, field := range hiddenField.FindAllStringSubmatch(d.page(ctx, http.MethodGet, address, nil, `id="approve"`), -1) {
		form.Set(field[1], field[2])
	}
	// The vote is the last one, so the answer can show the candidate or its promotion. The next step waits for that promotion.
	d.page(ctx, http.MethodPost, address, form, `aria-label="Outcome"`)
}

// page returns a page, which has to contain a text.
func (d *demo) page(ctx context.Context, method, address string, form url.Values, want string) string {
	request, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(form.Encode()))
	if err != nil {
		d.Fail("%w", err)
		return ""
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		d.Fail("%w", err)
		return ""
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK || !strings.Contains(string(body), want) {
		d.Fail("want a page with %q, got %s:\n%s", want, response.Status, body)
	}
	return string(body)
}
