// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"cmp"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
)

// These users exist on every cluster, like all others of [identity.People]. Each has a kubeconfig context of the same name.
const (
	Admin     = identity.Admin
	Developer = "dev"
	QA        = "alice"
	Security  = "bob"
	OnCall    = "erin"
)

// Scheme has the types of Kubernetes and Countersign.
var Scheme = newScheme()

func newScheme() *runtime.Scheme {
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(v1alpha2.AddToScheme(scheme))
	return scheme
}

// Cluster is a local cluster, a local control plane, or an external cluster such as kind.
type Cluster struct {
	// Local is set for a cluster of [StartCluster] or [OpenCluster], and Plane for one of [StartControlPlane].
	Local *local.Cluster
	Plane *local.ControlPlane
	// Operator and Webhook are set while Countersign runs as processes instead of Pods.
	Operator, Webhook *Process

	access
	external  *externalCluster
	slowProxy *slowProxy
	clients   sync.Map // by user
	imageTags sync.Map // of the operator images that this process has loaded
}

// access is what all kinds of clusters provide.
type access interface {
	Config(user string) (*rest.Config, error)
	// Kubeconfig returns the path of a kubeconfig with a context for each user.
	Kubeconfig() string
	Kubectl() string
}

// ClusterOptions configure [StartCluster].
type ClusterOptions struct {
	// Name distinguishes the cluster from those of other suites. $COUNTERSIGN_NAME replaces its prefix "test".
	Name string
	// Nodes defaults to 1. Several nodes also get DNS and NetworkPolicies.
	Nodes int
}

// KeepVariable is the environment variable that, if set, keeps local clusters and the namespaces of failed tests for debugging.
const KeepVariable = "COUNTERSIGN_E2E_KEEP"

// StartCluster starts a local cluster with real nodes, and deletes it when t ends. It skips the test without root on Linux.
func StartCluster(t T, options ClusterOptions) *Cluster {
	t.Helper()
	RequireRoot(t)
	name := cmp.Or(os.Getenv(local.NameVariable), "test") + "-" + options.Name
	return StartLocal(t, local.UpOptions{Name: name, Form: local.Real, Nodes: options.Nodes}, os.Getenv(KeepVariable) != "")
}

// StartLocal replaces the local cluster of this name. Unless keep is true, it deletes the cluster when t ends.
func StartLocal(t T, options local.UpOptions, keep bool) *Cluster {
	t.Helper()
	down := func() {
		_, err := local.Down(context.WithoutCancel(Context()), options.Name, t.Output())
		Must(t, err)
	}
	down()
	options.Progress = t.Output()
	started, _, err := local.Up(Context(), options)
	Must(t, err)
	if !keep {
		t.Cleanup(down)
	}
	return &Cluster{Local: started, access: started}
}

// OpenCluster connects to a local cluster that is already running.
func OpenCluster(t T, name string) *Cluster {
	t.Helper()
	opened, err := local.Open(Context(), name)
	Must(t, err)
	return &Cluster{Local: opened, access: opened}
}

// StartControlPlane starts a real API server, with the controllers and simulated nodes that the options ask for. It needs no
// root, and stops when t ends.
func StartControlPlane(t T, options local.Options) *Cluster {
	t.Helper()
	SkipIfShort(t)
	if options.Progress == nil {
		options.Progress = t.Output()
	}
	plane, err := local.StartControlPlane(Context(), options)
	Must(t, err)
	t.Cleanup(func() { Must(t, plane.Stop()) })
	return &Cluster{Plane: plane, access: plane}
}

// SkipIfShort skips a test under go test -short.
func SkipIfShort(t T) {
	t.Helper()
	if testing.Testing() && testing.Short() {
		t.Skipf("needs a cluster or a server, which -short excludes")
	}
}

// RequireRoot skips the test unless it can create Linux namespaces. If $CI is set, it fails instead, so that a pipeline
// cannot pass without running anything.
func RequireRoot(t T) {
	t.Helper()
	SkipIfShort(t)
	if build.CanRunContainers() {
		return
	}
	const reason = "the local cluster needs root on Linux; run the same command with sudo"
	if os.Getenv("CI") != "" {
		t.Fatalf(reason)
	}
	t.Skipf(reason)
}

// RunsContainers reports whether the nodes are real.
func (c *Cluster) RunsContainers() bool {
	return c.external != nil || (c.Local != nil && c.Local.Form() == local.Real)
}

// Config returns a new client configuration for a user. It discards the API server's warnings.
func (c *Cluster) Config(t T, user string) *rest.Config {
	t.Helper()
	config, err := c.access.Config(user)
	Must(t, err)
	config.WarningHandler = rest.NoWarnings{}
	return config
}

// Client returns an uncached client for a user of the kubeconfig, or for one of [Cluster.AddUser].
func (c *Cluster) Client(t T, user string) client.WithWatch {
	t.Helper()
	if known, ok := c.clients.Load(user); ok {
		return known.(client.WithWatch)
	}
	return c.AddUser(t, user, c.Config(t, user))
}

// AddUser registers other credentials under a name, such as those of a ServiceAccount. kubectl does not know this name.
func (c *Cluster) AddUser(t T, name string, config *rest.Config) client.WithWatch {
	t.Helper()
	created, err := client.NewWithWatch(config, client.Options{Scheme: Scheme})
	Must(t, err)
	c.clients.Store(name, created)
	return created
}

// WithOwnUsers returns a copy whose [Cluster.AddUser] does not affect c, so that parallel tests can use the same names.
func (c *Cluster) WithOwnUsers() *Cluster {
	copied := &Cluster{Local: c.Local, Plane: c.Plane, Operator: c.Operator, Webhook: c.Webhook, access: c.access, external: c.external}
	for user, known := range c.clients.Range {
		copied.clients.Store(user, known)
	}
	return copied
}

// ServiceAccountKubeconfig returns the path of a kubeconfig with a new token of a ServiceAccount.
func (c *Cluster) ServiceAccountKubeconfig(t T, namespace, name string) string {
	t.Helper()
	admin := c.Config(t, Admin)
	token, err := local.ServiceAccountToken(Context(), admin, namespace, name)
	Must(t, err)
	kubeconfig := identity.NewKubeconfig(admin.Host, admin.CAData)
	identity.AddToken(kubeconfig, name, token)
	file := filepath.Join(t.TempDir(), "kubeconfig")
	Must(t, identity.WriteKubeconfig(kubeconfig, file))
	return file
}

// Apply does what kubectl apply --server-side --force-conflicts does, for typed or unstructured objects. It does not modify them.
func (c *Cluster) Apply(t T, user string, objects ...client.Object) {
	t.Helper()
	for _, object := range objects {
		if err := c.TryApply(t, user, object); err != nil {
			t.Fatalf("%s applies %s: %v", user, client.ObjectKeyFromObject(object), err)
		}
	}
}

// TryApply is [Cluster.Apply] for a request that can be denied.
func (c *Cluster) TryApply(t T, user string, object client.Object) error {
	t.Helper()
	configuration := client.ApplyConfigurationFromUnstructured(Unstructured(t, object))
	return c.Client(t, user).Apply(Context(), configuration, client.FieldOwner("kubectl"), client.ForceOwnership)
}

// Unstructured returns a copy of an object as a manifest. A typed object gets its kind, and loses its status.
func Unstructured(t T, object client.Object) *unstructured.Unstructured {
	t.Helper()
	manifest := &unstructured.Unstructured{}
	encoded, err := json.Marshal(object)
	Must(t, err)
	Must(t, utiljson.Unmarshal(encoded, &manifest.Object))
	if _, isUnstructured := object.(runtime.Unstructured); isUnstructured {
		return manifest
	}
	kind, err := apiutil.GVKForObject(object, Scheme)
	Must(t, err)
	manifest.SetGroupVersionKind(kind)
	delete(manifest.Object, "status")
	return manifest
}

// LoadImage loads the images of an archive into all nodes.
func (c *Cluster) LoadImage(t T, archive string) {
	t.Helper()
	if c.external != nil {
		c.external.loadImage(t, archive)
		return
	}
	Must(t, c.Local.Import(Context(), archive))
}
