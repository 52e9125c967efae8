// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxConnections = 16
	databasePort   = ":5432"
	heavyQuery     = "heavy"
)

// database reads one query from each connection, and closes the connection to reject it. After POST /migrate, it rejects v1.
type database struct {
	connections atomic.Int64
	isMigrated  atomic.Bool
}

func runDatabase() {
	var db database
	listener, err := net.Listen("tcp", databasePort)
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("POST /migrate", func(http.ResponseWriter, *http.Request) { db.isMigrated.Store(true) })
	go func() { log.Fatal(newServer(httpAddress).ListenAndServe()) }()
	for {
		connection, err := listener.Accept()
		if err != nil {
			log.Fatal(err)
		}
		go db.serve(connection)
	}
}

func (db *database) serve(connection net.Conn) {
	defer connection.Close()
	open := db.connections.Add(1)
	defer db.connections.Add(-1)

	var statement string
	_, err := fmt.Fscanln(connection, &statement)
	isUnavailable := open > maxConnections || outage.isActive()
	isObsolete := statement == "v1" && db.isMigrated.Load()
	if statement == heavyQuery {
		outage.start(8 * time.Second)
	}
	if err != nil || isUnavailable || isObsolete {
		return
	}
	fmt.Fprintln(connection)
	_, _ = io.Copy(io.Discard, connection) // until the client disconnects
}

// retained protects leaked memory and connections from the garbage collector.
var retained sync.Map

// query succeeds if the application has no database.
func query(statement string, keepsConnection bool) error {
	host := os.Getenv("DATABASE")
	if host == "" {
		return nil
	}
	connection, err := net.DialTimeout("tcp", host+databasePort, time.Second)
	if err != nil {
		return err
	}
	fmt.Fprintln(connection, statement)
	_, err = connection.Read(make([]byte, 1))
	if err == nil && keepsConnection {
		retained.Store(connection, nil)
		return nil
	}
	connection.Close()
	return err
}
