// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/hack/cluster/process"
)

// The credentials and the bucket of an S3 server.
const (
	s3User     = "countersign"
	s3Password = "only-for-tests"
	s3Bucket   = "records"
)

// S3 is a running S3 server with one bucket. It is MinIO if the program minio is in the PATH, and gofakes3 otherwise.
type S3 struct {
	// Name is MinIO or gofakes3.
	Name string
	// URL is the value of --audit-bucket. Env has the variables with the credentials, as NAME=VALUE.
	URL string
	Env []string

	running *process.Process
}

// StartS3 starts a server that keeps its data in dir, also for a later start. Without a cluster, it listens on
// loopback. With a real cluster, it listens on the node's address, for Pods and for commands of Cluster.Run.
func StartS3(ctx context.Context, dir string, c *local.Cluster) (*S3, error) {
	data := filepath.Join(dir, "data")
	port, err := process.FreePort()
	if err := errors.Join(err, os.MkdirAll(data, 0o755)); err != nil {
		return nil, err
	}
	address, transport := fmt.Sprint("127.0.0.1:", port), &http.Transport{DisableKeepAlives: true}
	spec := process.Spec{Name: "MinIO", Log: filepath.Join(dir, "s3.log")}
	if c != nil {
		admin, err := c.Config(identity.Admin)
		if err != nil {
			return nil, err
		}
		address, transport.DialContext, spec.Start = fmt.Sprint(local.Ranges()[0].Addr().Next(), ":", port), admin.Dial, c.Start
	}
	if spec.Path, err = exec.LookPath("minio"); err == nil {
		spec.Args = []string{"server", "--quiet", "--address", address, "--certs-dir", filepath.Join(dir, "certs"), data}
		spec.Env = []string{"MINIO_ROOT_USER=" + s3User, "MINIO_ROOT_PASSWORD=" + s3Password, "MINIO_BROWSER=off", "MINIO_UPDATE=off"}
	} else {
		spec.Name, spec.Path, spec.Args = "gofakes3", filepath.Join(dir, "s3"), []string{address, data}
		root, err := build.Root()
		if err == nil {
			err = build.Program(ctx, filepath.Join(root, "test"), "./framework/s3", spec.Path)
		}
		if err != nil {
			return nil, err
		}
	}
	client, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(s3User, s3Password, ""), Transport: transport, Region: "us-east-1", MaxRetries: 1})
	if err != nil {
		return nil, err
	}
	s := &S3{
		Name: spec.Name, URL: "http://" + address + "/" + s3Bucket,
		Env: []string{"AWS_ACCESS_KEY_ID=" + s3User, "AWS_SECRET_ACCESS_KEY=" + s3Password, "AWS_REGION=us-east-1"},
	}
	if s.running, err = process.Start(spec); err != nil {
		return nil, err
	}
	err = Poll(ctx, Timeout, func(ctx context.Context) error {
		if exists, err := client.BucketExists(ctx, s3Bucket); exists || err != nil {
			return err
		}
		return client.MakeBucket(ctx, s3Bucket, minio.MakeBucketOptions{ObjectLocking: true})
	})
	if err != nil {
		s.Stop()
		return nil, errors.Join(err, s.running.Err())
	}
	return s, nil
}

// Stop ends the server.
func (s *S3) Stop() { s.running.Stop(0) }
