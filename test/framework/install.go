// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/hack/cluster/image"
	"github.com/countersign/countersign/hack/cluster/local"
)

// These are the names of an installation.
const (
	SystemNamespace = "countersign-system"
	// OperatorName is the name of the operator's Deployment, ServiceAccount and Lease.
	OperatorName = "countersign-operator"
	// WebhookName is the name of the webhook's Deployment and ServiceAccount.
	WebhookName = "countersign-webhook"
	// OperatorUser is the operator's username in API requests.
	OperatorUser = "system:serviceaccount:" + SystemNamespace + ":" + OperatorName
	// ImageRepository is the operator's image in config/manager and in the chart.
	ImageRepository = "countersign.local/operator"

	defaultImageTag = v1alpha2.Version
)

// InstallOptions configure [Cluster.Install]. By default, it applies config/default if the cluster runs containers, and
// starts processes otherwise.
type InstallOptions struct {
	// Helm installs or upgrades the chart instead.
	Helm *HelmOptions
	// AsProcesses starts processes even on real nodes, so that a test can kill them at an exact moment.
	AsProcesses bool
	// Slow starts processes whose API requests and watch events are late by 0.2 to 1 seconds, and at times by several seconds.
	Slow bool
	// Args are additional flags of both processes.
	Args []string
}

// HelmOptions describe a helm upgrade --install.
type HelmOptions struct {
	// Source is the tree with the chart and the code, such as a [Checkout]. It defaults to this checkout.
	Source string
	// ImageTag is the tag under which the code is loaded into the nodes. Different sources need different tags.
	ImageTag string
	// WebUI adds the web UI to the image, which web.enabled=true needs. It only has an effect on the first use of a tag.
	WebUI bool
	// Args are additional arguments, such as --set.
	Args []string
}

// Install installs or upgrades Countersign, and waits until it is ready.
func (c *Cluster) Install(t T, options InstallOptions) {
	t.Helper()
	switch {
	case options.Helm != nil:
		c.ApplyChart(t, *options.Helm)
		c.AwaitInstallation(t)
	case options.Slow:
		c.slowProxy = c.startSlowProxy(t)
		c.installProcesses(t, options.Args)
		c.Exec(t, c.quietKubectl("apply", "--server-side", "-f", "config/manager/neighbor-warnings.yaml"))
		c.slowProxy.isSlow.Store(true)
	case options.AsProcesses || !c.RunsContainers():
		c.installProcesses(t, options.Args)
	default:
		c.installKustomization(t)
	}
}

// InstallCRDs installs only the CRDs.
func (c *Cluster) InstallCRDs(t T) {
	t.Helper()
	c.applyKustomizations(t)
}

// InstallPolicies installs only the CRDs, the RBAC roles and the admission policies.
func (c *Cluster) InstallPolicies(t T) {
	t.Helper()
	c.applyKustomizations(t, "config/rbac", "config/policy")
}

func (c *Cluster) applyKustomizations(t T, dirs ...string) {
	t.Helper()
	apply := func(dir string) {
		c.Exec(t, c.quietKubectl("apply", "--server-side", "--force-conflicts", "-k", dir))
	}
	apply("config/crd")
	// kubectl wait fails immediately for a CRD that has no conditions yet.
	Eventually(t, "the CRDs are established", func() error {
		_, err := c.TryExec(t, c.quietKubectl("wait", "--for=condition=Established", "-f", "config/crd/bases"))
		return err
	})
	for _, dir := range dirs {
		apply(dir)
	}
}

func (c *Cluster) installProcesses(t T, args []string) {
	t.Helper()
	c.InstallPolicies(t)
	c.PrepareProcesses(t, args...)
	Must(t, c.Webhook.Start())
	Must(t, c.Operator.Start())
	Must(t, c.Operator.AwaitReady(Context()))
	Must(t, c.Webhook.AwaitReady(Context()))
	c.AwaitWebhook(t)
}

func (c *Cluster) installKustomization(t T) {
	t.Helper()
	c.LoadOperatorImage(t, HelmOptions{})
	existing := strings.Fields(c.Exec(t, c.quietKubectl("get", "deployments", "-n", SystemNamespace, "-o", "name")))
	t.Logf("installing config/default")
	c.applyKustomizations(t, "config/default")
	for _, deployment := range existing { // the image has kept its tag
		c.Exec(t, c.quietKubectl("rollout", "restart", deployment, "-n", SystemNamespace))
	}
	c.AwaitInstallation(t)
}

// ApplyChart installs or upgrades the chart. Unlike [Cluster.Install], it does not wait for the Pods.
func (c *Cluster) ApplyChart(t T, options HelmOptions) {
	t.Helper()
	source := cmp.Or(options.Source, Root(t))
	tag := cmp.Or(options.ImageTag, defaultImageTag)
	c.LoadOperatorImage(t, options)
	args := []string{
		"upgrade", "--install", "countersign", filepath.Join(source, "charts", "countersign"),
		"--namespace", SystemNamespace, "--create-namespace", "--set", "image.tag=" + tag,
	}
	c.Exec(t, Command{Path: HelmBinary(t), Args: append(args, options.Args...)})
}

// LoadOperatorImage builds the image for the architecture of this machine, and loads it, once for each tag. [Cluster.Install]
// does so too; call it earlier to keep the compiler from running during a measurement.
func (c *Cluster) LoadOperatorImage(t T, options HelmOptions) {
	t.Helper()
	tag := cmp.Or(options.ImageTag, defaultImageTag)
	if _, isLoaded := c.imageTags.LoadOrStore(tag, true); isLoaded {
		return
	}
	t.Logf("building the operator image")
	source := cmp.Or(options.Source, Root(t))
	operator := image.Image{Ref: ImageRepository + ":" + tag}
	archive := filepath.Join(t.TempDir(), "operator.tar")
	if options.WebUI {
		buildImageWithWebUI(t, source, archive, operator)
	} else {
		Must(t, local.BuildImage(Context(), source, ".", archive, operator))
	}
	c.LoadImage(t, archive)
}

func buildImageWithWebUI(t T, source, archive string, operator image.Image) {
	t.Helper()
	compile := func(name, pkg string) image.Program {
		program := image.Program{Arch: runtime.GOARCH, Name: name, File: archive + "." + name}
		Must(t, image.Compile(Context(), source, pkg, program.File))
		return program
	}
	programs := []image.Program{compile("app", "."), compile("web", "./cmd/countersign-web")}
	file, err := os.Create(archive)
	Must(t, err)
	_, err = image.WriteIndex(file, operator, programs...)
	Must(t, errors.Join(err, file.Close()))
}

// AwaitInstallation waits until both Deployments have rolled out, a current Pod is the leader, and the webhook responds.
func (c *Cluster) AwaitInstallation(t T) {
	t.Helper()
	t.Logf("waiting for the operator")
	for _, name := range []string{OperatorName, WebhookName} {
		_, err := c.TryExec(t, c.quietKubectl("rollout", "status", "deployment/"+name, "-n", SystemNamespace, "--timeout="+Timeout.String()))
		if err != nil {
			c.SaveArtifacts(t, SystemNamespace)
			t.Fatalf("%v", err)
		}
	}
	Eventually(t, "a current Pod is the leader", func() error { return checkLeader(c.Client(t, Admin)) })
	c.AwaitWebhook(t)
}

func checkLeader(admin client.Client) error {
	var pods corev1.PodList
	if err := admin.List(Context(), &pods, client.InNamespace(SystemNamespace)); err != nil {
		return err
	}
	if i := slices.IndexFunc(pods.Items, isTerminating); i >= 0 {
		return fmt.Errorf("Pod %s is still terminating", pods.Items[i].Name)
	}
	var lease coordinationv1.Lease
	if err := admin.Get(Context(), client.ObjectKey{Namespace: SystemNamespace, Name: OperatorName}, &lease); err != nil {
		return err
	}
	holder := ptr.Deref(lease.Spec.HolderIdentity, "")
	if !slices.ContainsFunc(pods.Items, func(pod corev1.Pod) bool { return strings.HasPrefix(holder, pod.Name+"_") }) {
		return fmt.Errorf("the Lease is held by %q", holder)
	}
	return nil
}

// AwaitWebhook waits until the API server calls the webhook.
func (c *Cluster) AwaitWebhook(t T) {
	t.Helper()
	Eventually(t, "the webhook signs a new Release", func() error { return c.ProbeWebhook(t) })
}

// ProbeWebhook returns an error unless the webhook signs the authors of a Release in a dry run.
func (c *Cluster) ProbeWebhook(t T) error {
	t.Helper()
	canary := NewRelease(metav1.NamespaceDefault, "canary", "v1")
	if err := c.Client(t, Admin).Create(Context(), canary, client.DryRunAll); err != nil {
		return err
	}
	if canary.Annotations[v1alpha2.AuthorsReceiptAnnotation] == "" {
		return errors.New("the Release has no signature")
	}
	return nil
}
