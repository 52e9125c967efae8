// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command loadgen sends the load of a test from a Pod, on clusters whose network the test cannot enter. POST /stop on port 8080
// ends the load, and returns its summary as JSON.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"log"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync"
	"time"

	"github.com/countersign/countersign/hack/cluster/load"
)

func main() {
	var options load.Options
	flag.TextVar(&options.Target.Address, "address", netip.AddrPort{}, "ClusterIP and port of the Service")
	path := flag.String("path", "/", "path and query of each request")
	otherPort := flag.Uint("other-port", 0, "port to try when a connection is refused")
	flag.IntVar(&options.Rate, "rate", 0, "requests per second")
	flag.IntVar(&options.Connections, "connections", 0, "number of keep-alive connections")
	flag.DurationVar(&options.Timeout, "timeout", 0, "timeout of each request")
	flag.DurationVar(&options.Duration, "duration", 0, "time after which the load fails if it has not been stopped")
	flag.Parse()
	target, err := url.Parse("http://" + options.Target.Address.String() + *path)
	if err != nil {
		log.Fatal(err)
	}
	options.Target.URL = target
	options.OtherPort = uint16(*otherPort)
	awaitRoute(options.Target.Address)

	ctx, stop := context.WithCancel(context.Background())
	result := sync.OnceValue(func() load.Summary {
		summary, err := load.Run(ctx, options)
		if err != nil {
			log.Fatal(err)
		}
		if ctx.Err() == nil {
			log.Fatal("the load was not stopped within ", options.Duration)
		}
		return summary
	})
	go result()
	http.HandleFunc("POST /stop", func(w http.ResponseWriter, _ *http.Request) {
		stop()
		_ = json.NewEncoder(w).Encode(result()) // the test reports an incomplete response
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}

// awaitRoute waits until this node's kube-proxy routes to the Service. The test cannot check that, because the API server's
// proxy connects directly to a Pod.
func awaitRoute(address netip.AddrPort) {
	for range time.Tick(100 * time.Millisecond) {
		connection, err := net.DialTimeout("tcp", address.String(), time.Second)
		if err == nil {
			_ = connection.Close() // nothing was sent
			return
		}
		log.Print(err)
	}
}
