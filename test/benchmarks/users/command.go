// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package users measures a release as the users of an application feel it, with Countersign and with
// Argo Rollouts. Both run in Pods of one real cluster, as their manifests install them, and a client
// sends requests at a steady rate.
//
// Each trial gets a new namespace, so that a tool that is stuck after a fault cannot affect the next
// trial. The tools take turns, because the speed of a machine changes.
package users

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/image"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/benchmarks/testbed"
	"github.com/countersign/countersign/test/framework"
)

// Command returns the subcommand.
func Command(t framework.T) *cobra.Command {
	var name string
	var rounds int
	var only []string
	cmd := &cobra.Command{
		Use: "client", Short: "Measure at a client how long a release and a rollback take on a real cluster", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if rounds < 1 || rounds > 20 {
				return errors.New("use 1 to 20 rounds")
			}
			if !build.CanRunContainers() {
				fmt.Println("Skipping the benchmark at a client: it runs containers, which needs root on Linux.")
				return nil
			}
			run(t, name, rounds, only, os.Stdout)
			return nil
		},
	}
	cmd.Flags().IntVar(&rounds, "rounds", 7, "number of rounds; the slow scenarios play in every third one")
	cmd.Flags().StringSliceVar(&only, "only", nil, "scenarios to play: digest, tag, crash, failover or application; all by default")
	cmd.Flags().StringVar(&name, "name", "bench", "name of the cluster; an existing cluster of this name is deleted first")
	return cmd
}

func run(t framework.T, name string, rounds int, only []string, out io.Writer) {
	argo, err := testbed.BuildArgo(t.Context(), t.Output())
	framework.Must(t, err)
	cluster := framework.StartLocal(t, local.UpOptions{Name: name, Form: local.Real}, false)
	cluster.Install(t, framework.InstallOptions{})
	t.Logf("installing Argo Rollouts")
	deployArgo(t, cluster, argo)
	// Countersign needs extra time to resolve a tag, so the table has both ways to name an image.
	pinned := cluster.PinnedDemoImage(t, "v2")
	pinnedFirst := cluster.PinnedDemoImage(t, "v1")
	scenarios := []scenario{
		{id: "digest", image: pinned, fault: "/sick", gate: gateByDigest, recovery: afterErrors, lost: lostInErrors},
		{id: "tag", image: local.DemoImage("v2"), fault: "/sick", gate: gateByTag, recovery: afterErrors, lost: lostInErrors},
		{id: "crash", image: pinned, fault: "/crash", gate: gateOfChart, recovery: afterCrash, lost: lostInCrash, isChart: true},
		{id: "failover", image: pinned, fault: "/sick", gate: gateByDigest, recovery: afterFailover},
	}
	all := results{}
	order := []tool{rollouts, countersign}
	for round := range rounds {
		for i, sc := range scenarios {
			playsSlowOnes := round%3 == 0
			if (sc.recovery != afterErrors && !playsSlowOnes) || (len(only) > 0 && !slices.Contains(only, sc.id)) {
				continue
			}
			sc.keepsConnections = playsSlowOnes && sc.id == "tag"
			for _, with := range order {
				tr := trial{
					scenario: sc, tool: with,
					// The kubelet looks at its containers once a second. Without this, each tool would always meet the same point of that second.
					applyAfter: time.Second * time.Duration(round) / time.Duration(rounds),
					// The rounds spread the fault evenly over the time between two checks.
					faultAfter: calm + time.Second + checkPeriod*time.Duration(2*round+1)/time.Duration(2*rounds),
				}
				t.Logf("round %d of %d: %s, %s", round+1, rounds, with.name, sc.id)
				namespace := fmt.Sprintf("%s-%d-%d", strings.ToLower(with.kind), round+1, i+1)
				framework.RunNested(t, namespace, func(t framework.T) { tr.measure(t, cluster, namespace, all) })
			}
		}
		for _, with := range order {
			if len(only) > 0 && !slices.Contains(only, "application") {
				break
			}
			t.Logf("round %d of %d: %s, application", round+1, rounds, with.name)
			namespace := fmt.Sprintf("%s-%d-application", strings.ToLower(with.kind), round+1)
			framework.RunNested(t, namespace, func(t framework.T) {
				all.add(with.name, afterRollback, measureApplication(t, with, with.newApp(t, cluster, namespace), [2]string{pinnedFirst, pinned}))
				cluster.Kubectl(t, framework.Admin, "delete", "namespace", namespace, "--timeout=120s")
			})
		}
		slices.Reverse(order)
	}
	kubernetes := testbed.ServerVersion(t, cluster)
	fmt.Fprintf(out, "\n%s\nRounds: %d. Requests per second: %d. Argo Rollouts %s, Kubernetes %s, %d CPUs.\n",
		all.table(), rounds, rate, argo.Version, kubernetes, runtime.NumCPU())
	fmt.Fprintf(out, "Gates left out, because the first request of Argo Rollouts was faster than kube-proxy: %d.\n", len(all[cell{rollouts.name, gateAfterRetry}]))
}

// deployArgo applies the manifest of Argo Rollouts, with an image of the controller that was built here.
func deployArgo(t framework.T, cluster *framework.Cluster, argo testbed.Argo) {
	const ref = "countersign.local/argo-rollouts:v1"
	archive, err := os.Create(filepath.Join(t.TempDir(), "argo.tar"))
	framework.Must(t, err)
	framework.Must(t, errors.Join(image.Write(archive, argo.Program, image.Image{Ref: ref}), archive.Close()))
	cluster.LoadImage(t, archive.Name())

	manifest, err := os.ReadFile(argo.Manifest)
	framework.Must(t, err)
	manifest = regexp.MustCompile(`image: \S+/argo-rollouts:\S+\s+imagePullPolicy: Always`).ReplaceAll(manifest, []byte("image: "+ref))
	// The node does not account for its disk, so the scheduler would find no place for a Pod with this limit.
	manifest = regexp.MustCompile(`limits:\s+ephemeral-storage: \S+`).ReplaceAll(manifest, []byte("limits: {}"))
	namespace := rollouts.lease.Namespace
	cluster.Kubectl(t, framework.Admin, "create", "namespace", namespace)
	cluster.KubectlApply(t, framework.Admin, string(manifest), "--server-side", "-n", namespace)
	_, err = cluster.TryKubectl(t, framework.Admin, "wait", "--for=create", "--timeout=120s", "-n", namespace, "lease/"+rollouts.lease.Name)
	if err != nil {
		cluster.SaveArtifacts(t, namespace)
		cluster.Kubectl(t, framework.Admin, "logs", "deployment/argo-rollouts", "-n", namespace, "--tail=20")
		t.Fatalf("Argo Rollouts did not start: %v", err)
	}
}
