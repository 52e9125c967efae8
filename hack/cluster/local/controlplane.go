// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/process"
)

// Options describe a control plane. The zero value starts etcd and an API server, which is enough
// to test admission, RBAC and custom resources.
type Options struct {
	// Dir gets certificates, data and logs. By default, a temporary directory is used, which Stop
	// deletes.
	Dir string
	// ControllerManager also starts the controllers of Kubernetes, which create Pods,
	// EndpointSlices and default ServiceAccounts.
	ControllerManager bool
	// FakeNodes is the number of simulated nodes. One or more also start the scheduler and the
	// controllers. Pods on these nodes become Ready without containers, except those with
	// annotation local.countersign.dev/unready. With local.countersign.dev/ignores-sigterm, a deleted Pod stays Terminating.
	FakeNodes int
	// Oldest starts the control plane of the oldest supported release. Otherwise $COUNTERSIGN_KUBERNETES
	// selects the release, which defaults to the packaged one.
	Oldest bool
	// MutatingAdmissionPolicies enables that API on a release where it is still beta. See
	// [ControlPlane.MutatingAdmissionPolicyVersion].
	MutatingAdmissionPolicies bool
	// APIServerArgs are additional arguments of the API server. They override the default ones.
	APIServerArgs []string
	// Progress gets a line for each step and for each program that has to be built. It may be nil.
	Progress io.Writer

	// only for a whole cluster
	endpoint  endpoint
	scheduler bool
	binaries  build.Set
	release   build.Kubernetes
}

// ControlPlane is a running API server with its etcd, and optional controllers.
type ControlPlane struct {
	opts      Options
	bin       build.Binaries
	dir       string
	temporary bool
	ca        *identity.Authority
	issuer    *identity.Issuer
	group     *process.Group
	admin     *rest.Config
}

// attempts is how often a start is tried. Another program may take a port between its choice and
// its use.
const attempts = 3

// StartControlPlane starts an API server on free loopback ports. It returns when the API server is
// ready and accepts the tokens of identity.People. It needs no root. ctx only limits the start.
// Call Stop to end it. On Linux, it also ends together with this process.
func StartControlPlane(ctx context.Context, opts Options) (*ControlPlane, error) {
	if opts.Progress == nil {
		opts.Progress = io.Discard
	}
	if opts.FakeNodes > 0 {
		opts.ControllerManager, opts.scheduler, opts.binaries = true, true, build.Fake
	}
	if opts.Oldest {
		opts.release = build.Oldest
	}
	if opts.release == "" {
		opts.release = build.SelectedKubernetes()
	}
	bin, err := build.Ensure(ctx, opts.binaries, opts.release, opts.Progress)
	if err != nil {
		return nil, err
	}
	for attempt := 1; ; attempt++ {
		c, err := startOnce(ctx, opts, bin)
		if err == nil {
			return c, nil
		}
		if attempt == attempts || !strings.Contains(err.Error(), "address already in use") {
			return nil, err
		}
		fmt.Fprintf(opts.Progress, "retrying after error: %v\n", err)
	}
}

func startOnce(ctx context.Context, opts Options, bin build.Binaries) (_ *ControlPlane, err error) {
	c := &ControlPlane{opts: opts, bin: bin, dir: opts.Dir, group: process.NewGroup()}
	if c.dir == "" {
		c.temporary = true
		if c.dir, err = os.MkdirTemp("", "countersign-"); err != nil {
			return nil, err
		}
	}
	defer func() {
		if err != nil {
			_ = c.Stop()
		}
	}()
	if !opts.endpoint.fixed {
		if c.opts.endpoint, err = loopback(); err != nil {
			return nil, err
		}
	}
	for _, step := range []func(context.Context) error{
		c.prepareIdentities, c.startEtcd, c.startAPIServer, c.waitServing, c.grantRights, c.startControllers, c.startFakeNodes,
	} {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func (c *ControlPlane) prepareIdentities(context.Context) (err error) {
	if c.ca, err = identity.NewAuthority(filepath.Join(c.dir, "pki")); err != nil {
		return err
	}
	if c.issuer, err = identity.NewIssuer(c.ca); err != nil {
		return err
	}
	e := c.opts.endpoint
	serving, err := c.ca.Server("kube-apiserver", loopbackAddress, e.address, e.serviceIP(),
		"localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc")
	if err != nil {
		return err
	}
	if err := c.ca.Write("apiserver", serving); err != nil {
		return err
	}
	toKubelet, err := c.ca.Client("kube-apiserver", "system:masters")
	if err != nil {
		return err
	}
	if err := c.ca.Write("apiserver-kubelet", toKubelet); err != nil {
		return err
	}
	return c.writePeople()
}

// writePeople writes the kubeconfig with a context for each person.
func (c *ControlPlane) writePeople() error {
	pair, err := c.ca.Client("admin@example.com", "system:masters")
	if err != nil {
		return err
	}
	cfg := identity.NewKubeconfig(c.opts.endpoint.loopbackURL(), c.ca.PEM())
	identity.AddPair(cfg, identity.Admin, pair)
	if err := c.addTokens(cfg); err != nil {
		return err
	}
	if err := identity.WriteKubeconfig(cfg, c.Kubeconfig()); err != nil {
		return err
	}
	c.admin, err = c.Config(identity.Admin)
	return err
}

func (c *ControlPlane) addTokens(cfg *api.Config) error {
	for _, p := range identity.People() {
		token, err := c.issuer.Token(p, time.Now())
		if err != nil {
			return fmt.Errorf("token of %s: %w", p.Name, err)
		}
		identity.AddToken(cfg, p.Name, token)
	}
	return nil
}

// renewTokens replaces the tokens of all people and keeps the other contexts.
func (c *ControlPlane) renewTokens() error {
	cfg, err := clientcmd.LoadFromFile(c.Kubeconfig())
	if err != nil {
		return err
	}
	if err := c.addTokens(cfg); err != nil {
		return err
	}
	return identity.WriteKubeconfig(cfg, c.Kubeconfig())
}

// Kubeconfig returns the path of the kubeconfig, with a context for "admin" and for each person.
func (c *ControlPlane) Kubeconfig() string { return filepath.Join(c.dir, "kubeconfig") }

// AuditLog returns the path of the audit log. It has one line of JSON for each request, at level
// Metadata.
func (c *ControlPlane) AuditLog() string { return filepath.Join(c.dir, "audit.log") }

// Dir returns the directory of certificates, data and logs.
func (c *ControlPlane) Dir() string { return c.dir }

// Kubectl returns the path of kubectl.
func (c *ControlPlane) Kubectl() string { return c.bin.Path("kubectl") }

// MutatingAdmissionPolicyVersion returns the version of admissionregistration.k8s.io that serves
// MutatingAdmissionPolicies: "v1", "v1beta1", or "" if they are unavailable.
func (c *ControlPlane) MutatingAdmissionPolicyVersion() string {
	switch {
	case c.bin.Kubernetes == build.Newest:
		return "v1"
	case c.bin.Kubernetes != build.Oldest && c.opts.MutatingAdmissionPolicies:
		return "v1beta1"
	default:
		return ""
	}
}

// CA returns the certificate of the cluster's certificate authority in PEM.
func (c *ControlPlane) CA() []byte { return c.ca.PEM() }

// Config returns the client configuration of a person or of "admin", without a rate limit.
func (c *ControlPlane) Config(user string) (*rest.Config, error) {
	return ConfigFor(c.Kubeconfig(), user)
}

// ServiceAccountConfig returns the client configuration of a ServiceAccount, with a new token.
func (c *ControlPlane) ServiceAccountConfig(ctx context.Context, namespace, name string) (*rest.Config, error) {
	token, err := ServiceAccountToken(ctx, c.admin, namespace, name)
	if err != nil {
		return nil, err
	}
	cfg := rest.AnonymousClientConfig(c.admin)
	cfg.BearerToken, cfg.QPS = token, -1
	return cfg, nil
}

// Pid returns the process ID of a program such as kube-apiserver.
func (c *ControlPlane) Pid(program string) int { return c.group.Pid(program) }

// Failed returns a channel that receives the error of the first program that ended unexpectedly.
func (c *ControlPlane) Failed() <-chan error { return c.group.Failed() }

// Stop ends all programs and deletes a temporary directory.
func (c *ControlPlane) Stop() error {
	c.group.Stop(0) // kill at once, because the data is deleted anyway
	var errs []error
	if c.issuer != nil {
		errs = append(errs, c.issuer.Close())
	}
	if c.temporary {
		errs = append(errs, os.RemoveAll(c.dir))
	}
	return errors.Join(errs...)
}

func (c *ControlPlane) client() (*kubernetes.Clientset, error) {
	return kubernetes.NewForConfig(c.admin)
}

func (c *ControlPlane) say(format string, args ...any) {
	fmt.Fprintf(c.opts.Progress, format+"\n", args...)
}

// Issuer returns the issuer whose tokens the API server accepts.
func (c *ControlPlane) Issuer() *identity.Issuer { return c.issuer }
