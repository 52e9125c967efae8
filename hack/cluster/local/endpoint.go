// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"

	"github.com/countersign/countersign/hack/cluster/process"
)

// endpoint has the addresses and ports of a control plane.
type endpoint struct {
	address  string // of the API server, for Pods and for the programs of the cluster
	bind     string // address that the API server listens on
	port     int
	etcd     int // client port, always on 127.0.0.1
	peer     int
	manager  int // secure port of the controller manager
	schedule int // secure port of the scheduler
	services netip.Prefix
	fixed    bool // true in a separate network, where all ports are free
}

const loopbackAddress = "127.0.0.1"

// serviceRange is the range of ClusterIPs, in every form.
var serviceRange = netip.MustParsePrefix("10.96.0.0/16")

func (e endpoint) url() string {
	return "https://" + net.JoinHostPort(e.address, strconv.Itoa(e.port))
}

// loopbackURL returns the address for people's tools. It also works outside the network of a real cluster.
func (e endpoint) loopbackURL() string {
	return "https://" + net.JoinHostPort(loopbackAddress, strconv.Itoa(e.port))
}

func (e endpoint) etcdURL() string { return fmt.Sprintf("http://127.0.0.1:%d", e.etcd) }

func (e endpoint) peerURL() string { return fmt.Sprintf("http://127.0.0.1:%d", e.peer) }

// serviceIP returns the ClusterIP of Service "kubernetes", which is the first of the range.
func (e endpoint) serviceIP() string { return e.services.Addr().Next().String() }

// reconciler returns the API server's endpoint reconciler type. The API server cannot publish a
// loopback address to Pods.
func (e endpoint) reconciler() string {
	if e.fixed {
		return "lease"
	}
	return "none"
}

func loopback() (endpoint, error) {
	e := endpoint{address: loopbackAddress, bind: loopbackAddress, services: serviceRange}
	for _, port := range []*int{&e.port, &e.etcd, &e.peer, &e.manager, &e.schedule} {
		free, err := process.FreePort()
		if err != nil {
			return e, err
		}
		*port = free
	}
	return e, nil
}
