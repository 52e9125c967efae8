// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"syscall"
)

// serveFaults accepts the requests of Control until the process ends.
func serveFaults(machines []*node) error {
	listener, err := net.Listen("unix", controlSocket)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /{action}/{program}", func(w http.ResponseWriter, r *http.Request) {
		i := slices.IndexFunc(machines, func(n *node) bool { return n.view.node == r.FormValue("node") })
		if i < 0 {
			http.Error(w, "there is no such node", http.StatusNotFound)
		} else if err := machines[i].control(r.Context(), Action(r.PathValue("action")), r.PathValue("program")); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	go func() { _ = http.Serve(listener, mux) }()
	return nil
}

func (n *node) control(ctx context.Context, action Action, program string) error {
	if program == Machine {
		return n.controlMachine(ctx, action)
	}
	switch action {
	case Freeze:
		return n.group.Signal(n.own(program), syscall.SIGSTOP)
	case Thaw:
		return n.group.Signal(n.own(program), syscall.SIGCONT)
	case Kill:
		return n.group.Kill(n.own(program))
	case Restart:
		if err := n.group.Restart(n.own(program)); err != nil {
			return err
		}
		switch program { // the programs after these two end if they get no answer
		case "kube-apiserver":
			return n.waitServing(ctx)
		case "containerd":
			return n.awaitContainerd(ctx)
		}
		return nil
	}
	return fmt.Errorf("unknown action %q", action)
}

func (n *node) controlMachine(ctx context.Context, action Action) error {
	switch {
	case n.view.node == "":
		return fmt.Errorf("cannot %s the machine of the control plane; select one of several nodes", action)
	case action == Kill:
		return n.powerOff(ctx)
	case action == Restart:
		return inOrder(ctx, n.powerOff, n.boot, n.startContainerd, n.startKubelet, n.startProxy)
	}
	return fmt.Errorf("cannot %s a machine", action)
}
