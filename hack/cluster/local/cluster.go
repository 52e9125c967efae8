// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/hack/cluster/build"
)

// inside is the variable with the name of the cluster in whose namespaces a program runs.
const inside = "COUNTERSIGN_INSIDE"

// Cluster is a running cluster.
type Cluster struct {
	state *state
	bin   build.Binaries
	kube  string
	// node is the node that On has selected. It is empty for the control plane.
	node string
}

// Open returns the running cluster with this name.
func Open(ctx context.Context, name string) (*Cluster, error) {
	s, err := load(name)
	if errors.Is(err, fs.ErrNotExist) || err == nil && os.Getenv(inside) != name && !s.alive() {
		return nil, fmt.Errorf("cluster %q is not running; start it with `hack/run cluster --name %s up`", name, name)
	}
	if err != nil {
		return nil, err
	}
	bin, err := build.Ensure(ctx, set(s.Form), s.Kubernetes, io.Discard)
	if err != nil {
		return nil, err
	}
	return &Cluster{state: s, bin: bin, kube: s.file("kubeconfig")}, nil
}

// OpenExisting returns the cluster of $KUBECONFIG.
func OpenExisting(ctx context.Context, progress io.Writer) (*Cluster, error) {
	kubeconfig := os.Getenv("KUBECONFIG")
	if kubeconfig == "" {
		return nil, errors.New("--form existing needs the path of a kubeconfig in $KUBECONFIG")
	}
	bin, err := build.Ensure(ctx, build.ControlPlane, build.Packaged, progress) // for kubectl
	if err != nil {
		return nil, err
	}
	return &Cluster{state: &state{Name: "existing", Form: Existing}, bin: bin, kube: kubeconfig}, nil
}

func set(f Form) build.Set {
	if f == Real {
		return build.Real
	}
	return build.Fake
}

// Name returns the cluster's name.
func (c *Cluster) Name() string { return c.state.Name }

// Form returns the cluster's form.
func (c *Cluster) Form() Form { return c.state.Form }

// Kubeconfig returns the path of the kubeconfig, with a context for "admin" and for each person.
// It works inside and outside the cluster's network.
func (c *Cluster) Kubeconfig() string { return c.kube }

// AuditLog returns the path of the API server's audit log. It does not exist for an existing
// cluster.
func (c *Cluster) AuditLog() string { return c.state.file("audit.log") }

// AuthenticationConfiguration returns the path of the JSON file that lists the issuers which the API server accepts.
func (c *Cluster) AuthenticationConfiguration() string { return c.state.file("authentication.json") }

// Kubectl returns the path of kubectl.
func (c *Cluster) Kubectl() string { return c.bin.Path("kubectl") }

// Config returns the client configuration of a user. It works inside and outside the cluster's
// network.
func (c *Cluster) Config(user string) (*rest.Config, error) {
	cfg, err := ConfigFor(c.kube, user)
	if err != nil {
		return nil, err
	}
	if c.separate() {
		cfg.Dial = c.DialContext
	}
	return cfg, nil
}

// Nodes returns the names of the nodes of a real cluster.
func (c *Cluster) Nodes() (names []string) {
	for _, h := range c.state.hosts() {
		names = append(names, h.name)
	}
	return names
}

// On returns the cluster as one of its Nodes sees it. Commands and connections start on that node, and faults
// affect its programs and containers.
func (c *Cluster) On(node string) *Cluster {
	view := *c
	if c.state.hasSeparateNodes() {
		view.node = node
	}
	return &view
}

// separate reports whether this process is outside the namespaces in which commands have to run.
func (c *Cluster) separate() bool {
	return c.state.Form == Real && (c.node != "" || Inside() != c.state.Name)
}

// controlPlaneFile returns the path under which this process finds a file of the control plane's mount namespace.
func (c *Cluster) controlPlaneFile(path string) string {
	if Inside() == c.state.Name {
		return path
	}
	return fmt.Sprintf("/proc/%d/root%s", c.state.Pid, path)
}

// environment returns the environment for programs that use the cluster.
func (c *Cluster) environment() []string {
	env := append(os.Environ(), "KUBECONFIG="+c.kube)
	if c.state.Form == Real {
		env = append(env, inside+"="+c.state.Name)
	}
	// The directories are last in PATH, because one of their programs has the same name as a tool of
	// this machine.
	return append(env, "PATH="+os.Getenv("PATH")+string(filepath.ListSeparator)+filepath.Dir(c.Kubectl())+string(filepath.ListSeparator)+c.bin.Dir)
}

// Status describes a cluster.
type Status struct {
	Name  string
	Form  Form
	Pid   int
	State string // "ready", "starting", "unreachable" or "dead", with details
	Nodes int
	Pods  int
}

// List returns the status of all clusters of this user.
func List(ctx context.Context) ([]Status, error) {
	states, err := all()
	if err != nil {
		return nil, err
	}
	var out []Status
	for _, s := range states {
		out = append(out, describe(ctx, s))
	}
	return out, nil
}

func describe(ctx context.Context, s *state) Status {
	st := Status{Name: s.Name, Form: s.Form, Pid: s.Pid}
	switch {
	case !s.alive():
		st.State = "dead: run `down` to remove its files"
		return st
	case !s.Ready:
		st.State = "starting"
		return st
	}
	c := &Cluster{state: s, kube: s.file("kubeconfig")}
	var err error
	if st.Nodes, st.Pods, err = c.count(ctx); err != nil {
		st.State = "unreachable: " + err.Error()
		return st
	}
	st.State = "ready"
	return st
}

func (c *Cluster) count(ctx context.Context) (nodes, pods int, err error) {
	cfg, err := c.Config(c.adminContext())
	if err != nil {
		return 0, 0, err
	}
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		return 0, 0, err
	}
	n, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return 0, 0, err
	}
	p, err := client.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return 0, 0, err
	}
	return len(n.Items), len(p.Items), nil
}
