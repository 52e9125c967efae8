// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package load

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"syscall"
)

// following returns a dialer for a Service whose port moves. If the last port refuses a connection, it tries the other
// one, and stays there. A request fails if both refuse it.
func following(first netip.AddrPort, otherPort uint16) func(ctx context.Context, network, _ string) (net.Conn, error) {
	addresses := map[bool]string{false: first.String(), true: netip.AddrPortFrom(first.Addr(), otherPort).String()}
	var moved atomic.Bool
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		var d net.Dialer
		at := moved.Load()
		conn, err := d.DialContext(ctx, network, addresses[at])
		if otherPort != 0 && errors.Is(err, syscall.ECONNREFUSED) {
			if conn, err = d.DialContext(ctx, network, addresses[!at]); err == nil {
				moved.Store(!at)
			}
		}
		return conn, err
	}
}
