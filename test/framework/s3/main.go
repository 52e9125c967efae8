// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// S3 is a small S3 server for machines without MinIO. It stores its buckets in a directory, and checks no credentials.
//
//	s3 ADDRESS DIRECTORY
package main

import (
	"log"
	"net/http"
	"os"
	"path/filepath"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3bolt"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: s3 ADDRESS DIRECTORY")
	}
	backend, err := s3bolt.NewFile(filepath.Join(os.Args[2], "buckets.db"))
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(http.ListenAndServe(os.Args[1], gofakes3.New(backend).Server()))
}
