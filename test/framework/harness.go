// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package framework installs this checkout of Countersign on a cluster of hack/cluster, for all tests
// and benchmarks. Deploy runs it in Pods, as an installation does. Prepare runs it as processes of
// this machine, which tests can measure, and kill at a chosen moment:
//
//	operator, webhook, err := Prepare(ctx, plane, binary)
//	err = operator.Start()
//	err = operator.AwaitReady(ctx)
package framework

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/image"
	"github.com/countersign/countersign/hack/cluster/local"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
)

const (
	// Namespace has the operator, its keys and its lease.
	Namespace = "countersign-system"
	// Account is the operator's ServiceAccount.
	Account = "countersign-operator"
	// User is the operator's user name in API requests.
	User = "system:serviceaccount:" + Namespace + ":" + Account
	// Webhook is the webhook's Deployment.
	Webhook = "countersign-webhook"
	// Lease is the name of the leader election's Lease.
	Lease = "countersign-operator"
	// Image is the operator's image in config/manager.
	Image = "countersign.local/operator:v1"
)

// Root returns the root directory of this checkout.
func Root() (string, error) {
	sources, err := build.Sources()
	if err != nil {
		return "", err
	}
	return filepath.Join(sources, "..", ".."), nil
}

// Deploy builds the operator's image, imports it into the node and installs config/default. It
// returns when a new Pod leads and the webhook answers.
func Deploy(ctx context.Context, c *local.Cluster, progress io.Writer) error {
	root, err := Root()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "countersign-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fmt.Fprintln(progress, "building the operator's image")
	archive := filepath.Join(dir, "operator.tar")
	if err := local.BuildImage(ctx, root, ".", archive, image.Image{Ref: Image}); err != nil {
		return err
	}
	if err := c.Import(ctx, archive); err != nil {
		return err
	}
	// The image keeps its name, so the Pods of an earlier installation have to be restarted.
	earlier := slices.DeleteFunc([]string{Account, Webhook}, func(name string) bool {
		return strings.Contains(Output(ctx, c, root, "get", "deployment", name, "-n", Namespace), "(NotFound)")
	})
	fmt.Fprintln(progress, "installing config/default")
	if err := Install(ctx, c, "config/default"); err != nil {
		return err
	}
	fmt.Fprintln(progress, "waiting for the operator")
	for _, name := range earlier {
		if err := Kubectl(ctx, c, "rollout", "restart", "deployment/"+name, "-n", Namespace); err != nil {
			return err
		}
	}
	for _, name := range []string{Account, Webhook} {
		if err := Kubectl(ctx, c, "rollout", "status", "deployment/"+name, "-n", Namespace, "--timeout=120s"); err != nil {
			return fmt.Errorf("%w\n%s", err, Output(ctx, c, root, "logs", "deployment/"+name, "-n", Namespace, "--tail=20"))
		}
	}
	if err := Until(ctx, 2*patience, func(ctx context.Context) error { return newPodLeads(ctx, c) }); err != nil {
		return err
	}
	return AwaitWebhook(ctx, c)
}

// newPodLeads returns an error until the Pods of an earlier installation are gone, and a new one holds the Lease.
func newPodLeads(ctx context.Context, c Cluster) error {
	admin, err := clientset(c)
	if err != nil {
		return err
	}
	pods, err := admin.CoreV1().Pods(Namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(pods.Items, func(p corev1.Pod) bool { return p.DeletionTimestamp != nil }); i >= 0 {
		return fmt.Errorf("the earlier Pod %s still exists", pods.Items[i].Name)
	}
	lease, err := admin.CoordinationV1().Leases(Namespace).Get(ctx, Lease, metav1.GetOptions{})
	if err != nil {
		return err
	}
	holder := ptr.Deref(lease.Spec.HolderIdentity, "")
	if !slices.ContainsFunc(pods.Items, func(p corev1.Pod) bool { return strings.HasPrefix(holder, p.Name+"_") }) {
		return fmt.Errorf("the holder of the Lease is %q, which is no current Pod", holder)
	}
	return nil
}

// AwaitWebhook waits until the API server calls the webhook, which then signs the authors of a new Release.
func AwaitWebhook(ctx context.Context, c Cluster) error {
	const canary = `{"apiVersion": "countersign.dev/v1alpha1", "kind": "Release", "metadata": {"name": "canary"}, "spec": {"services": [{"name": "canary"}],
		"template": {"metadata": {"labels": {"app": "canary"}}, "spec": {"containers": [{"name": "app", "image": "canary"}]}}}}`
	admin, err := clientset(c)
	if err != nil {
		return err
	}
	return Until(ctx, patience, func(ctx context.Context) error {
		created, err := admin.Discovery().RESTClient().Post().AbsPath("/apis/countersign.dev/v1alpha1/namespaces/default/releases").
			Param("dryRun", metav1.DryRunAll).SetHeader("Content-Type", "application/json").Body([]byte(canary)).DoRaw(ctx)
		if err != nil || !bytes.Contains(created, []byte(v1alpha1.AuthorsReceiptAnnotation)) {
			return errors.Join(fmt.Errorf("the webhook does not sign a new Release: %s", created), err)
		}
		return nil
	})
}

func clientset(c Cluster) (*kubernetes.Clientset, error) {
	admin, err := c.Config(identity.Admin)
	if err != nil {
		return nil, err
	}
	return kubernetes.NewForConfig(admin)
}

// Cluster is a local.Cluster or a local.ControlPlane.
type Cluster interface {
	Config(user string) (*rest.Config, error)
	Kubeconfig() string
	Kubectl() string
}

// Install applies the CustomResourceDefinitions, waits until the API server serves them, and then
// applies these kustomizations.
func Install(ctx context.Context, c Cluster, dirs ...string) error {
	apply := func(dir string) error {
		return Kubectl(ctx, c, "apply", "--server-side", "--force-conflicts", "-k", dir)
	}
	if err := apply("config/crd"); err != nil {
		return err
	}
	// kubectl wait fails at once for a CustomResourceDefinition without conditions.
	err := Until(ctx, patience, func(ctx context.Context) error {
		return Kubectl(ctx, c, "wait", "--for=condition=Established", "--timeout=60s", "-f", "config/crd/bases")
	})
	for _, dir := range dirs {
		if err == nil {
			err = apply(dir)
		}
	}
	return err
}

// Kubectl runs kubectl as admin in the root directory of this checkout.
func Kubectl(ctx context.Context, c Cluster, args ...string) error {
	root, err := Root()
	if err != nil {
		return err
	}
	if out, err := kubectl(ctx, c, root, args); err != nil {
		return fmt.Errorf("kubectl %s: %w\n%s", strings.Join(args, " "), err, out)
	}
	return nil
}

// Output returns the output of kubectl, including errors, for logs.
func Output(ctx context.Context, c Cluster, dir string, args ...string) string {
	out, err := kubectl(ctx, c, dir, args)
	if err != nil {
		return fmt.Sprintf("%s(%v)", out, err)
	}
	return out
}

func kubectl(ctx context.Context, c Cluster, dir string, args []string) (string, error) {
	cmd := exec.CommandContext(ctx, c.Kubectl(), append([]string{"--kubeconfig=" + c.Kubeconfig()}, args...)...)
	var out bytes.Buffer
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, &out, &out
	run := (*exec.Cmd).Run
	if whole, is := c.(*local.Cluster); is {
		run = whole.Run
	}
	err := run(cmd)
	return out.String(), err
}

// patience is the time limit for each step of a start.
const patience = time.Minute

// Until repeats what until it succeeds. After the time limit, it returns the last error.
func Until(ctx context.Context, limit time.Duration, what func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("timed out after %s", limit))
	defer cancel()
	for {
		last := what(ctx)
		if last == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), last)
		case <-time.After(50 * time.Millisecond):
		}
	}
}
