// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
)

// terminationLog is the file from which the kubelet reads the termination message.
const terminationLog = "/dev/termination-log"

// ask runs as the Job of a check. It returns an error unless all Pods of the candidate answer with
// 200.
func ask(path string, getenv func(string) string) error {
	var urls []string
	for address := range strings.FieldsFuncSeq(getenv("COUNTERSIGN_ADDRESSES"), func(r rune) bool { return r == ',' }) {
		urls = append(urls, "http://"+net.JoinHostPort(address, "8080")+path)
	}
	client := &http.Client{Timeout: 5 * time.Second}
	if strings.HasPrefix(path, "http://") {
		urls = []string{path}
		client.Timeout = 15 * time.Second // A network plugin can drop the first DNS query of a new Pod, which is repeated after 5 seconds.
	}
	if len(urls) == 0 {
		return errors.New("COUNTERSIGN_ADDRESSES is empty")
	}
	for _, url := range urls {
		response, err := client.Get(url)
		if err != nil {
			return err
		}
		if err := response.Body.Close(); err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("GET %s: %s", url, response.Status)
		}
	}
	fmt.Printf("%d Pods answer\n", len(urls))
	return nil
}

// lastWords writes the termination message of a failed Job. Outside a container, the file does not
// exist, and the error does not matter.
func lastWords(err error) { _ = os.WriteFile(terminationLog, []byte(err.Error()), 0o644) }
