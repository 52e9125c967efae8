// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"errors"
	"math/rand/v2"
	"net"
	"sync"
)

// A free port is below the ranges of NodePorts and of outgoing connections. Otherwise a Service or a
// connection could take the port before its process opens it.
const (
	firstPort = 12000
	lastPort  = 29999
)

// usedPorts has each port that was returned, because its process may not have opened it yet.
var usedPorts sync.Map

// FreePort returns a random free port of 127.0.0.1 for a process that starts later.
func FreePort() (int, error) {
	listener, err := ListenOnFreePort()
	if err != nil {
		return 0, err
	}
	port := listener.Addr().(*net.TCPAddr).Port
	return port, listener.Close()
}

// ListenOnFreePort listens on a random free port of 127.0.0.1.
func ListenOnFreePort() (*net.TCPListener, error) {
	for range 100 {
		port := firstPort + rand.IntN(lastPort-firstPort+1)
		if _, wasUsed := usedPorts.LoadOrStore(port, true); wasUsed {
			continue
		}
		listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port})
		if err == nil {
			return listener, nil
		}
	}
	return nil, errors.New("found no free loopback port in 100 attempts")
}
