// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package load

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"time"
)

// keeper sends one request after another on the same connection, until the server closes it. Unlike
// Go's HTTP client, it never repeats a request that failed because the server closed the
// connection.
type keeper struct {
	*runner
	conn net.Conn
	from *bufio.Reader
	nth  int
}

// keep runs one keeper for each connection. They share the rate.
func (r *runner) keep(ctx context.Context) {
	for i := range r.opts.Connections {
		r.wait.Go(func() {
			k := &keeper{runner: r}
			r.pace(ctx, i, r.opts.Connections, func(due time.Duration) { r.add(k.request(due)) })
			k.drop()
		})
	}
	r.wait.Wait()
}

func (k *keeper) request(due time.Duration) result {
	out := k.sending(due)
	response, err := k.ask()
	out.nth = k.nth
	if err != nil {
		k.reset()
		return k.ended(out, err)
	}
	out = k.read(out, response)
	if out.err != nil || response.Close {
		k.drop()
	}
	return out
}

func (k *keeper) ask() (*http.Response, error) {
	request, err := http.NewRequest(http.MethodGet, k.opts.Target.URL.String(), http.NoBody)
	if err != nil {
		return nil, err
	}
	until := time.Now().Add(k.opts.Timeout)
	if k.conn == nil {
		k.nth = 0
		dialer := net.Dialer{Deadline: until}
		if k.conn, err = dialer.Dial("tcp", k.opts.Target.Address.String()); err != nil {
			k.conn, k.nth = nil, 1
			return nil, err
		}
		k.from = bufio.NewReader(k.conn)
		k.tally.opened()
	}
	k.nth++
	if err := k.conn.SetDeadline(until); err != nil {
		return nil, err
	}
	if err := request.Write(k.conn); err != nil {
		return nil, err
	}
	return http.ReadResponse(k.from, request)
}

// reset aborts a connection that has failed. After an ordinary close, the node would remember a dead Pod for five minutes, and send it
// any later connection that happens to have the same source port.
func (k *keeper) reset() {
	if conn, isOpen := k.conn.(*net.TCPConn); isOpen {
		_ = conn.SetLinger(0) // the request has already failed
	}
	k.drop()
}

func (k *keeper) drop() {
	if k.conn != nil {
		k.conn.Close()
		k.conn = nil
	}
}
