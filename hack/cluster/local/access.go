// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package local

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/countersign/countersign/hack/cluster/identity"
)

// Inside returns the name of the cluster in whose namespaces this process runs, or an empty string.
func Inside() string { return os.Getenv(inside) }

// Program returns the path of this program, as it was when the cluster started.
func (c *Cluster) Program() string { return c.state.file("cluster") }

// ServiceAccountToken creates a new token of a ServiceAccount.
func (c *Cluster) ServiceAccountToken(ctx context.Context, namespace, name string) (string, error) {
	cfg, err := c.Config(c.adminContext())
	if err != nil {
		return "", err
	}
	return ServiceAccountToken(ctx, cfg, namespace, name)
}

// AddContext adds or replaces a context with a bearer token in the cluster's kubeconfig.
func (c *Cluster) AddContext(name, token string) error {
	if c.state.Form == Existing {
		return errors.New("cannot change the kubeconfig of an existing cluster")
	}
	return AddContext(c.kube, name, token)
}

// adminContext returns the context with administrator rights. For an existing cluster, that is the
// current one.
func (c *Cluster) adminContext() string {
	if c.state.Form == Existing {
		return ""
	}
	return identity.Admin
}

// ServiceAddress returns the ClusterIP of a Service. host is its name, followed by its namespace or
// its full domain.
func (c *Cluster) ServiceAddress(ctx context.Context, host string) (netip.Addr, error) {
	name, rest, _ := strings.Cut(strings.TrimSuffix(strings.TrimSuffix(host, ".cluster.local"), ".svc"), ".")
	namespace := rest
	if namespace == "" {
		namespace = metav1.NamespaceDefault
	}
	cfg, err := c.Config(c.adminContext())
	if err != nil {
		return netip.Addr{}, err
	}
	client, err := kubernetes.NewForConfig(cfg)
	if err != nil {
		return netip.Addr{}, err
	}
	service, err := client.CoreV1().Services(namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return netip.Addr{}, fmt.Errorf("cannot find Service %s: %w", host, err)
	}
	address, err := netip.ParseAddr(service.Spec.ClusterIP)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("Service %s/%s has no ClusterIP", namespace, name)
	}
	return address, nil
}

// Alive reports whether the cluster still runs.
func (c *Cluster) Alive() bool { return c.state.alive() }
