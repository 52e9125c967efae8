// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package stand starts a test stand for measurements: a real API server with simulated nodes, the
// operator and the webhook. These two run as processes with the arguments, accounts and memory
// limits of their Deployments in config/.
//
//	s, err := stand.Start(ctx, stand.Options{Program: program, Progress: os.Stderr})
//	defer s.Stop()
//	dev, err := s.Client("dev")
package stand

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/client-go/discovery"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
)

// patience is the time limit for each step of the start.
const patience = time.Minute

// Options are the options of Start.
type Options struct {
	// Program is the path that harness.Build returned. If it is empty, the stand has no Countersign.
	Program string
	// Args are more arguments of the operator and the webhook.
	Args []string
	// Memory replaces the memory limit of the operator, in bytes. Optional.
	Memory int64
	// Unlimited turns off the memory limits, which need root on Linux.
	Unlimited bool
	// Progress gets a line for each step.
	Progress io.Writer
}

// Stand is a running test stand.
type Stand struct {
	Plane             *local.ControlPlane
	Operator, Webhook *Part

	options Options
	scheme  *runtime.Scheme
}

// Start starts a test stand. It returns when Releases can be created.
func Start(ctx context.Context, o Options) (_ *Stand, err error) {
	ctrllog.SetLogger(logr.Discard()) // for the clients here; the processes have their own logs
	s := &Stand{options: o, scheme: runtime.NewScheme()}
	utilruntime.Must(clientgoscheme.AddToScheme(s.scheme))
	utilruntime.Must(v1alpha1.AddToScheme(s.scheme))
	s.Plane, err = local.StartControlPlane(ctx, local.Options{
		APIServerArgs: []string{"--profiling"}, ControllerManager: true, FakeNodes: 2, Progress: o.Progress,
	})
	if err != nil {
		return nil, err
	}
	if o.Program == "" {
		return s, nil
	}
	for _, step := range []func(context.Context) error{s.install, s.startParts, s.awaitWebhook} {
		if err := step(ctx); err != nil {
			return nil, errors.Join(err, s.Stop())
		}
	}
	return s, nil
}

// Stop ends all processes and deletes their files.
func (s *Stand) Stop() error {
	var errs []error
	for _, p := range []*Part{s.Operator, s.Webhook} {
		if p != nil {
			errs = append(errs, p.Stop())
		}
	}
	return errors.Join(append(errs, s.Plane.Stop())...)
}

// Client returns a client for one of identity.People, or for admin.
func (s *Stand) Client(user string) (client.WithWatch, error) {
	config, err := s.Plane.Config(user)
	if err != nil {
		return nil, err
	}
	return s.ClientFor(config)
}

// ClientFor returns a client with this configuration.
func (s *Stand) ClientFor(config *rest.Config) (client.WithWatch, error) {
	config.WarningHandler = rest.NoWarnings{}
	return client.NewWithWatch(config, client.Options{Scheme: s.scheme})
}

// Scheme returns a scheme with the kinds of Kubernetes and Countersign.
func (s *Stand) Scheme() *runtime.Scheme { return s.scheme }

func (s *Stand) say(format string, args ...any) {
	fmt.Fprintf(s.options.Progress, format+"\n", args...)
}

// clean deletes the cgroups of earlier test stands that were killed. Cgroups in use remain.
func clean() {
	left, _ := filepath.Glob(filepath.Join(cgroups, "*", groupPrefix+"*"))
	more, _ := filepath.Glob(filepath.Join(cgroups, groupPrefix+"*"))
	for _, dir := range append(left, more...) {
		_ = os.Remove(dir)
	}
}

// ServerVersion asks an API server for its version. Its arguments are the results of a method Config.
func ServerVersion(config *rest.Config, err error) (string, error) {
	if err != nil {
		return "", err
	}
	version, err := discovery.NewDiscoveryClientForConfigOrDie(config).ServerVersion()
	if err != nil {
		return "", err
	}
	return version.GitVersion, nil
}
