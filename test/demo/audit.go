// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"os"
	"strings"

	"k8s.io/cli-runtime/pkg/genericiooptions"

	"github.com/countersign/countersign/cmd/kubectl-countersign/command"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/test/framework"
)

// showAuditList exports the audit trail, and lists it as an auditor does.
func (d *demo) showAuditList(t framework.T) {
	d.printHeading(t, "The auditor gets a verified list of who wrote and approved each change")
	archive, err := os.MkdirTemp("", "evidence")
	framework.Must(t, err)
	defer os.RemoveAll(archive)

	_, afterLabel, _ := strings.Cut(d.runPlugin(t, "audit", "export", archive), "Head: ")
	head, _, _ := strings.Cut(afterLabel, "\n")
	list := d.runPlugin(t, "audit", "list", archive, "--head", head, "--release", d.Name)
	for _, want := range []string{"Rollback", "dev@example.com", "alice@example.com", "bob@example.com", "anchored at record"} {
		if !strings.Contains(list, want) {
			t.Errorf("the list lacks %q", want)
		}
	}
}

// runPlugin runs the code of kubectl countersign in this process, so that the demo need not link another binary.
func (d *demo) runPlugin(t framework.T, args ...string) (output string) {
	t.Logf("$ kubectl countersign %s", strings.Join(args, " "))
	var printed strings.Builder
	out := io.MultiWriter(&printed, t.Output())
	connect := func(string) (*session.Session, error) { return session.New(d.Config(t, framework.Admin), "") }
	root := command.New(genericiooptions.IOStreams{In: strings.NewReader(""), Out: out, ErrOut: out}, command.Terminal{}, connect)
	root.SetArgs(args)
	framework.Must(t, root.ExecuteContext(framework.Context()))
	return printed.String()
}
