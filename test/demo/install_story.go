// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/test/framework"
	"github.com/spf13/cobra"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// previous is the commit of version 0.2.0, from which demo-install and make outage upgrade.
const previous = "c768c97b812e5c2ec8ea8db1cda80e83cd52fa35"

const (
	previousTag = "previous"
	currentTag  = "current"
)

func demoInstallCommand() *cobra.Command {
	var keep bool
	var name, from string
	cmd := &cobra.Command{
		Use: "demo-install", Args: cobra.NoArgs,
		Short: "Install with Helm, upgrade under load, kill the leader during a switch, and uninstall, on a separate cluster",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if local.BestForm() != local.Real {
				return errNotReal
			}
			return onEmptyCluster(cmd.Context(), name, keep, func(ctx context.Context, c *local.Cluster) error {
				return runInstallDemo(ctx, c, from)
			})
		},
	}
	cmd.Flags().StringVar(&name, "name", "install", "name of the cluster; an existing cluster of this name is deleted first")
	cmd.Flags().BoolVar(&keep, "keep", false, "leave the cluster running at the end")
	cmd.Flags().StringVar(&from, "from", previous, "revision of this repository whose chart and image are installed first")
	return cmd
}

// installation shows the life of the operator itself: installation, upgrade, crash and removal.
// Three releases happen meanwhile.
type installation struct {
	*demo
	helm string
	// from and to are the charts of the previous and the current version.
	from, to string

	votesKept, podsKept bool
	// takenOver is the time from the end of the hold policy until the new leader finished the
	// switch.
	takenOver time.Duration
	// resumed is the epoch of that switch. Each refused try before it has used up one.
	resumed int64
	history []v1alpha1.HistoryEntry
	left    []string
}

func runInstallDemo(ctx context.Context, c *local.Cluster, from string) error {
	dir, err := os.MkdirTemp("", "countersign-install-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	i := &installation{}
	if err := i.prepare(ctx, c, dir, from); err != nil {
		return err
	}
	if i.demo, err = newDemo(ctx, c); err != nil {
		return err
	}
	switches, err := i.WatchSwitches("shop")
	if err != nil {
		return err
	}
	i.install(ctx)
	i.firstRelease()
	sum, err := i.underLoad(ctx, func() {
		rel := i.waitsForOneMore()
		i.upgrade(ctx, rel)
		i.killLeader(ctx, rel)
		i.thirdRelease(ctx)
		i.uninstallAndBack(ctx)
		i.leave(ctx)
	})
	if err := errors.Join(i.Err(), err); err != nil {
		return fmt.Errorf("%w\n%s", err, framework.Output(ctx, c, i.root, "logs", "deployment/"+framework.Account, "-n", framework.Namespace, "--tail=20"))
	}
	return i.conclude(sum, switches.Seen())
}

// prepare builds Helm and an image and a chart of both versions, and imports the images into the
// node.
func (i *installation) prepare(ctx context.Context, c *local.Cluster, dir, from string) error {
	root, err := framework.Root()
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "building Helm")
	if i.helm, err = framework.BuildHelm(ctx, root, dir); err != nil {
		return err
	}
	tree := filepath.Join(dir, previousTag)
	if err := framework.Export(ctx, root, from, tree); err != nil {
		return fmt.Errorf("%w; fetch the full git history, or choose another revision with --from", err)
	}
	i.from = chartOf(tree)
	fmt.Fprintln(os.Stderr, "building the image of", from)
	if err := importOperator(ctx, c, tree, dir, previousTag); err != nil {
		return err
	}
	fmt.Fprintln(os.Stderr, "building the image and the chart of this checkout")
	if i.to, err = framework.Package(ctx, root, dir, tagged(currentTag)); err != nil {
		return err
	}
	return c.Import(ctx, filepath.Join(dir, "countersign-image.tar"))
}

// tagged returns the operator's image with another tag.
func tagged(tag string) string {
	name, _, _ := strings.Cut(framework.Image, ":")
	return name + ":" + tag
}

func (i *installation) install(ctx context.Context) {
	i.Chapter("The platform team installs the previous version with Helm")
	i.Do(identity.Admin, "create", "namespace", framework.Namespace)
	i.Do(identity.Admin, "label", "namespace", framework.Namespace, "pod-security.kubernetes.io/enforce=restricted")
	i.runHelm("install", "countersign", i.from, "--set", "image.tag="+previousTag)
	i.rolledOut(ctx)
}

func (i *installation) runHelm(args ...string) {
	i.Run(i.helm, append(args, "--namespace", framework.Namespace, "--wait", "--timeout", "3m")...)
}

func (i *installation) rolledOut(ctx context.Context) {
	i.Do(identity.Admin, "rollout", "status", "deployment/"+framework.Account, "deployment/"+framework.Webhook, "-n", framework.Namespace, "--timeout=120s")
	i.awaitWebhook(ctx)
}

// awaitWebhook waits until the nodes route to the webhook's Service. They do so a moment after its
// Pods are ready.
func (i *installation) awaitWebhook(ctx context.Context) {
	if i.Err() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	address, err := i.cluster.ServiceAddress(ctx, framework.Webhook+"."+framework.Namespace)
	if err != nil {
		i.Fail("find the webhook: %w", err)
		return
	}
	for {
		connection, err := i.cluster.DialContext(ctx, "tcp", netip.AddrPortFrom(address, 443).String())
		if err == nil {
			i.Say("The webhook answers at %s", address)
			_ = connection.Close()
			return
		}
		select {
		case <-ctx.Done():
			i.Fail("the webhook cannot be reached: %w", err)
			return
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (i *installation) waitsForOneMore() *v1alpha1.Release {
	i.Chapter("Countersign is upgraded under load while version 2 has one of two approvals")
	before := i.current().Status.RevisionNumber
	i.apply("dev", "v2", "")
	rel := i.AwaitCandidate(before)
	i.approve("alice", rel)
	return i.Await("one of two approvals is given", func(r *v1alpha1.Release) bool { return r.Status.Approvals == "1/2" })
}

func (i *installation) upgrade(ctx context.Context, rel *v1alpha1.Release) {
	i.Do(identity.Admin, "create", "secret", "generic", "countersign-web", "-n", framework.Namespace, "--from-literal=cookie-key="+strings.Repeat("demo", 8))
	i.runHelm("upgrade", "countersign", i.to, "--reset-then-reuse-values", "--set", "image.tag="+currentTag,
		"--set", "web.enabled=true,web.url=https://countersign.example.com,web.issuer=https://login.example.com,web.clientID=countersign")
	i.rolledOut(ctx)
	i.Do(identity.Admin, "rollout", "status", "deployment/countersign-web", "-n", framework.Namespace, "--timeout=2m")
	i.Do(identity.Admin, "delete", "secret", "countersign-web", "-n", framework.Namespace) // Helm does not own it
	i.Do(identity.Admin, "get", "pods", "-n", framework.Namespace, "-o", "custom-columns=POD:.metadata.name,IMAGE:.spec.containers[0].image,READY:.status.containerStatuses[0].ready")
	// Nothing is promoted until the new leader has finished its self-test of the admission
	// policies.
	after := i.Await("the self-test has passed", func(r *v1alpha1.Release) bool {
		held := meta.FindStatusCondition(r.Status.Conditions, v1alpha1.ConditionApproved)
		return r.Status.Phase == v1alpha1.PhaseAwaitingApproval && held != nil && held.Reason != v1alpha1.ReasonGateBroken
	})
	i.show()
	i.votesKept = after.Status.Approvals == "1/2" && digestOf(after) == digestOf(rel)
	if i.Err() == nil && !i.votesKept {
		i.Fail("the upgrade lost a vote: %s approvals of %s before, %s of %s after", rel.Status.Approvals, digestOf(rel), after.Status.Approvals, digestOf(after))
	}
}

func (i *installation) killLeader(ctx context.Context, rel *v1alpha1.Release) {
	i.Chapter("The leader is killed between the recorded decision and the switch")
	i.Do(identity.Admin, "apply", "-f", hold)
	i.awaitHold(ctx, true)
	i.approve("bob", rel)
	i.Await("the switch is recorded", func(r *v1alpha1.Release) bool {
		sw := r.Status.Switch
		return sw != nil && sw.Epoch >= 2 && sw.PatchTime == nil
	})
	leader := i.leader(ctx)
	i.killed(ctx, leader)
	i.Do(identity.Admin, "delete", "-f", hold)
	i.awaitHold(ctx, false)
	since := time.Now()
	i.awaitSwitch(rel)
	i.takenOver, i.resumed = time.Since(since), i.current().Status.Epoch
	i.Say("%s was the leader. %s took over and finished the switch after %.1f s", leader, i.leader(ctx), i.takenOver.Seconds())
	i.show()
	i.AwaitPhase(v1alpha1.PhaseStable)
}

func (i *installation) awaitHold(ctx context.Context, held bool) {
	if i.Err() != nil {
		return
	}
	if err := awaitHold(ctx, i.cluster, "shop", held); err != nil {
		i.Fail("%w", err)
	}
}

// leader returns the name of the Pod that holds the operator's lease.
func (i *installation) leader(ctx context.Context) string {
	var lease coordinationv1.Lease
	if err := i.Client.Get(ctx, client.ObjectKey{Namespace: framework.Namespace, Name: framework.Lease}, &lease); err != nil {
		i.Fail("read the operator's lease: %w", err)
		return ""
	}
	if lease.Spec.HolderIdentity == nil {
		return ""
	}
	pod, _, _ := strings.Cut(*lease.Spec.HolderIdentity, "_")
	return pod
}

// killed kills the process of a Pod, as a crash would.
func (i *installation) killed(ctx context.Context, name string) {
	if i.Err() != nil {
		return
	}
	var pod corev1.Pod
	if err := i.Client.Get(ctx, client.ObjectKey{Namespace: framework.Namespace, Name: name}, &pod); err != nil {
		i.Fail("find the leader: %w", err)
		return
	}
	i.Say("SIGKILL to Pod %s, the leader", name)
	if err := i.cluster.SignalContainer(ctx, pod.Status.ContainerStatuses[0].ContainerID, syscall.SIGKILL); err != nil {
		i.Fail("kill the leader: %w", err)
	}
}

func (i *installation) uninstallAndBack(ctx context.Context) {
	i.Chapter("Countersign is uninstalled by mistake: the applications keep running")
	before := i.pods(ctx, "shop")
	i.uninstall()
	i.Do(identity.Admin, "get", "release,service,deployments", "-n", "shop")
	i.podsKept = len(before) > 0 && slices.Equal(before, i.pods(ctx, "shop"))
	i.Chapter("Countersign is installed again and continues with the existing Releases")
	i.runHelm("install", "countersign", i.to, "--set", "image.tag="+currentTag)
	i.rolledOut(ctx)
	i.Say("The keys are new, so nothing proves who wrote the failed version 3. The developer starts again from the active one")
	i.apply("dev", "v2", "")
	revisionNumber := i.AwaitPhase(v1alpha1.PhaseStable).Status.RevisionNumber
	i.apply("dev", "v4", "")
	rel := i.AwaitCandidate(revisionNumber)
	i.approve("alice", rel)
	i.approve("bob", rel)
	i.awaitSwitch(rel)
	i.history = i.AwaitPhase(v1alpha1.PhaseStable).Status.History
	i.demo.history()
}

func (i *installation) uninstall() {
	i.runHelm("uninstall", "countersign")
	i.Do(identity.Admin, "wait", "--for=delete", "pods", "--all", "-n", framework.Namespace, "--timeout=90s")
	// Otherwise, anybody could restore withdrawn votes until the next installation.
	i.Do(identity.Admin, "wait", "--for=delete", "configmap/"+receipt.KeysConfigMap, "-n", framework.Namespace, "--timeout=90s")
}

func (i *installation) leave(ctx context.Context) {
	i.Chapter("All Releases are deleted and Countersign is removed completely")
	i.Do(identity.Admin, "delete", "releases", "--all", "--all-namespaces", "--wait", "--timeout=60s")
	i.uninstall()
	i.Do(identity.Admin, "delete", "crd", "releases.countersign.dev", "approvalpolicies.countersign.dev", "auditrecords.countersign.dev", "checktemplates.countersign.dev", "releaseindexes.countersign.dev")
	i.Do(identity.Admin, "delete", "namespace", framework.Namespace, "--timeout=120s")
	i.Do(identity.Admin, "get", "service,deployments,pods", "-n", "shop")
	i.left = i.leftOver(ctx)
}

// leftOver returns the cluster-scoped objects that still have countersign in their name.
func (i *installation) leftOver(ctx context.Context) (names []string) {
	for _, list := range []client.ObjectList{
		&admissionregistrationv1.MutatingWebhookConfigurationList{}, &admissionregistrationv1.ValidatingAdmissionPolicyList{},
		&admissionregistrationv1.ValidatingAdmissionPolicyBindingList{}, &rbacv1.ClusterRoleList{}, &rbacv1.ClusterRoleBindingList{},
	} {
		if err := i.Client.List(ctx, list); err != nil {
			i.Fail("list the remaining objects: %w", err)
			return nil
		}
		_ = meta.EachListItem(list, func(o runtime.Object) error {
			if a, err := meta.Accessor(o); err == nil && strings.Contains(a.GetName(), "countersign") {
				names = append(names, a.GetName())
			}
			return nil
		})
	}
	return names
}

// conclude compares the results with the expected ones and prints the result line.
func (i *installation) conclude(sum load.Summary, switches []string) error {
	reasons := inOrder(i.history)
	wantReasons := []string{"Promote to blue", "Promote to green", "Promote to blue", "Rollback to green", "Promote to blue"}
	wantSwitches := []string{"epoch 1 blue"}
	for n, color := range []string{"green", "blue", "green", "blue"} {
		wantSwitches = append(wantSwitches, fmt.Sprintf("epoch %d %s", i.resumed+int64(n), color))
	}
	failed := sum.Failed + sum.Unexpected
	verdict := "ok"
	if failed > 0 || sum.Sent == 0 || !i.votesKept || !i.podsKept || len(i.left) > 0 ||
		!slices.Equal(reasons, wantReasons) || !slices.Equal(switches, wantSwitches) {
		verdict = "FAILED"
		fmt.Printf("# Remaining objects: %q; recorded switches: %q; observed switches: %q\n", i.left, reasons, switches)
	}
	fmt.Printf("demo-install: %s sent=%d failed=%d sick=%d switches=%d votes_kept_by_upgrade=%t leader_killed_to_switched_s=%.1f pods_kept_by_uninstall=%t left_over=%d\n",
		verdict, sum.Sent, failed, sum.Sick, len(switches), i.votesKept, i.takenOver.Seconds(), i.podsKept, len(i.left))
	if verdict != "ok" {
		return errors.New("the demo failed: see the result line above")
	}
	return nil
}

// pods returns the sorted names of the Pods with an app label, without those that are terminating.
func (d *demo) pods(ctx context.Context, app string) (names []string) {
	var pods corev1.PodList
	if err := d.Client.List(ctx, &pods, client.InNamespace("shop"), client.MatchingLabels{"app": app}); err != nil {
		d.Fail("list the Pods: %w", err)
		return nil
	}
	for i := range pods.Items {
		if pods.Items[i].DeletionTimestamp == nil {
			names = append(names, pods.Items[i].Name)
		}
	}
	slices.Sort(names)
	return names
}
