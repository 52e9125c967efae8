// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/countersign/countersign/hack/cluster/process"
)

// A real cluster has its own network, and so its own 127.0.0.1. One kubeconfig still works inside and
// outside that network, because both have the API server on the same port of their loopback address:
//
//  1. Up opens a free port of this machine, such as 127.0.0.1:23456, and passes the socket to the cluster.
//  2. The API server listens on port 23456 of the cluster's network.
//  3. A socket stays in the network in which it was opened. So Supervise accepts the connections of this
//     machine, and forwards them to the API server. The port closes when the cluster ends.

// hostSocketDescriptor is the file descriptor of that socket in Init and in Supervise.
const hostSocketDescriptor = 4

// openHostSocket listens on a free loopback port, and returns the socket as a file for a child process.
func openHostSocket() (*os.File, error) {
	listener, err := process.ListenOnFreePort()
	if err != nil {
		return nil, err
	}
	defer listener.Close() // the file is a copy, which keeps the port open
	return listener.File()
}

// forwardFromHost forwards the connections of this machine until the process ends. It returns the port
// on which the API server has to listen.
func forwardFromHost() (port int, err error) {
	socket := os.NewFile(hostSocketDescriptor, "host socket")
	defer socket.Close() // otherwise each program of the cluster would inherit it
	listener, err := net.FileListener(socket)
	if err != nil {
		return 0, fmt.Errorf("use the loopback port of this machine: %w", err)
	}
	port = listener.Addr().(*net.TCPAddr).Port
	go forwardConnections(listener, net.JoinHostPort(loopbackAddress, strconv.Itoa(port)))
	return port, nil
}

// forwardConnections connects each client of the listener with the target, until the listener is closed.
func forwardConnections(listener net.Listener, target string) {
	for {
		client, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(pollEvery) // the process has too many open files, until other connections end
			continue
		}
		go forwardConnection(client, target)
	}
}

// forwardConnection copies bytes in both directions. It has no time limit, because a watch can be silent for long.
func forwardConnection(client net.Conn, target string) {
	defer client.Close()
	server, err := net.Dial("tcp", target)
	if err != nil {
		return // the API server is starting, or a test has killed it
	}
	defer server.Close()
	go func() {
		_, _ = io.Copy(server, client)
		_ = server.(*net.TCPConn).CloseWrite() // the client may still wait for the rest of an answer
	}()
	_, _ = io.Copy(client, server)
}
