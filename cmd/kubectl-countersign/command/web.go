// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package command

import (
	"errors"
	"fmt"
	"html"
	"io"
	"net/url"
	"os"
	"strings"

	"github.com/countersign/countersign/internal/client/pages"
	"github.com/pkg/browser"
	"github.com/spf13/cobra"
)

func (p *plugin) webCommand() *cobra.Command {
	var o pages.Options
	var port int
	var open bool
	cmd := &cobra.Command{
		Use:               "web [RELEASE]",
		Short:             "Review and approve Releases in the web UI",
		ValidArgsFunction: p.completeName,
		Args:              cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := p.connectAndCheckOperator(cmd.Context())
			if err != nil {
				return err
			}
			person, err := s.WhoAmI(cmd.Context())
			if err != nil {
				return err
			}
			o.Cluster = strings.TrimPrefix(s.Server, "https://")
			o.Namespaces = []string{s.Namespace}
			o.Logins, o.People = s.Voters(cmd.Context())
			listener, handler, address, err := ListenLocally(s, o, port)
			if err != nil {
				return err
			}
			if len(args) == 1 {
				address += s.Namespace + "/" + releaseNameOf(args[0])
			} else if hasNamespaceFlag(cmd) {
				address += "?namespace=" + url.QueryEscape(s.Namespace)
			}
			p.printLine("Open %s\nKeep this URL private: it lets any user of this machine vote as %s. Press Ctrl+C to stop.",
				address, person.User)
			if open {
				removeFile := p.openBrowser(address)
				defer removeFile()
			}
			return Serve(cmd.Context(), listener, handler)
		},
	}
	cmd.Flags().IntVar(&port, "port", 0, "Port on 127.0.0.1. Defaults to a free one")
	cmd.Flags().BoolVar(&open, "open", true, "Open the browser")
	cmd.Flags().StringVar(&o.SystemNamespace, "system-namespace", systemNamespace, "Namespace of the operator")
	return cmd
}

// openBrowser passes the address in a private file, because all users of a machine can read the arguments of a process.
func (p *plugin) openBrowser(address string) (removeFile func()) {
	warn := func(err error) {
		if err != nil {
			_, _ = fmt.Fprintf(p.ErrOut, "Cannot start a browser, so open the URL yourself: %v\n", err)
		}
	}
	file, err := os.CreateTemp("", "countersign-*.html")
	if err != nil {
		warn(err)
		return func() {}
	}
	_, err = fmt.Fprintf(file, `<!doctype html><meta http-equiv="refresh" content="0; url=%s">`, html.EscapeString(address))
	warn(errors.Join(err, file.Close()))
	browser.Stdout = io.Discard
	browser.Stderr = io.Discard
	go func() { warn(browser.OpenFile(file.Name())) }() // some browsers return only when they are closed
	return func() { _ = os.Remove(file.Name()) }
}
