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
	"context"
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
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/image"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/framework"
)

// Command returns the subcommand.
func Command() *cobra.Command {
	var name string
	var rounds int
	var only []string
	cmd := &cobra.Command{
		Use: "client", Short: "Measure at a client how long a release and a rollback take on a real cluster", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if rounds < 1 || rounds > 20 {
				return errors.New("use 1 to 20 rounds")
			}
			if local.BestForm() != local.Real {
				fmt.Println("Skipping the benchmark at a client: it runs containers, which needs root on Linux.")
				return nil
			}
			return run(cmd.Context(), name, rounds, only, os.Stdout, os.Stderr)
		},
	}
	cmd.Flags().IntVar(&rounds, "rounds", 7, "number of rounds; the slow scenarios play in every third one")
	cmd.Flags().StringSliceVar(&only, "only", nil, "scenarios to play: digest, tag, crash or failover; all by default")
	cmd.Flags().StringVar(&name, "name", "bench", "name of the cluster; an existing cluster of this name is deleted first")
	return cmd
}

func run(ctx context.Context, name string, rounds int, only []string, out, progress io.Writer) (err error) {
	argo, err := stand.BuildArgo(ctx, progress)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "countersign-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if _, err := local.Down(ctx, name, progress); err != nil {
		return err
	}
	c, _, err := local.Up(ctx, local.UpOptions{Name: name, Form: local.Real, Progress: progress})
	if err != nil {
		return err
	}
	defer func() {
		_, downErr := local.Down(context.WithoutCancel(ctx), name, progress)
		err = errors.Join(err, downErr)
	}()
	if err := framework.Deploy(ctx, c, progress); err != nil {
		return err
	}
	fmt.Fprintln(progress, "installing Argo Rollouts")
	if err := deployArgo(ctx, c, argo, dir); err != nil {
		return err
	}
	s, err := story.New(ctx, c, dir, types.NamespacedName{}, io.Discard)
	if err != nil {
		return err
	}
	// Countersign needs extra time to resolve a tag, so the table has both ways to name an image.
	pinned := s.DemoImage("v2")
	scenarios := []scenario{
		{id: "digest", image: pinned, fault: "/sick", gate: gateByDigest, recovery: afterErrors, lost: lostInErrors},
		{id: "tag", image: local.DemoImage("v2"), fault: "/sick", gate: gateByTag, recovery: afterErrors, lost: lostInErrors},
		{id: "crash", image: pinned, fault: "/crash", gate: gateOfChart, recovery: afterCrash, lost: lostInCrash, IsChart: true},
		{id: "failover", image: pinned, fault: "/sick", gate: gateByDigest, recovery: afterFailover},
	}
	if s.Err() != nil {
		return s.Err()
	}
	all, order := results{}, []tool{rollouts, countersign}
	for round := range rounds {
		for i, sc := range scenarios {
			playsSlowOnes := round%3 == 0
			if (sc.recovery != afterErrors && !playsSlowOnes) || (len(only) > 0 && !slices.Contains(only, sc.id)) {
				continue
			}
			sc.keepsConnections = playsSlowOnes && sc.id == "tag"
			for _, with := range order {
				t := trial{
					scenario: sc, tool: with, ctx: ctx, cluster: c, dir: dir, progress: progress,
					Namespace: fmt.Sprintf("%s-%d-%d", strings.ToLower(with.kind), round+1, i+1),
					// The kubelet looks at its containers once a second. Without this, each tool would always meet the same point of that second.
					applyAfter: time.Second * time.Duration(round) / time.Duration(rounds),
					// The rounds spread the fault evenly over the time between two checks.
					faultAfter: calm + time.Second + checkPeriod*time.Duration(2*round+1)/time.Duration(2*rounds),
				}
				fmt.Fprintf(progress, "round %d of %d: %s, %s\n", round+1, rounds, with.name, sc.id)
				if err := t.measure(all); err != nil {
					return fmt.Errorf("%s: %w", with.name, err)
				}
			}
		}
		slices.Reverse(order)
	}
	kubernetes, err := stand.ServerVersion(c.Config(identity.Admin))
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "\n%s\nRounds: %d. Requests per second: %d. Argo Rollouts %s, Kubernetes %s, %d CPUs.\n",
		all.table(), rounds, rate, argo.Version, kubernetes, runtime.NumCPU())
	fmt.Fprintf(out, "Gates left out, because the first request of Argo Rollouts was faster than kube-proxy: %d.\n", len(all[cell{rollouts.name, gateAfterRetry}]))
	return nil
}

// deployArgo applies the manifest of Argo Rollouts, with an image of the controller that was built here.
func deployArgo(ctx context.Context, c *local.Cluster, argo stand.Argo, dir string) error {
	const namespace, ref = "argo-rollouts", "countersign.local/argo-rollouts:v1"
	archive, err := os.Create(filepath.Join(dir, "argo.tar"))
	if err != nil {
		return err
	}
	if err := errors.Join(image.Write(archive, argo.Program, image.Image{Ref: ref}), archive.Close()); err != nil {
		return err
	}
	manifest, err := os.ReadFile(argo.Manifest)
	if err != nil {
		return err
	}
	manifest = regexp.MustCompile(`image: \S+/argo-rollouts:\S+\s+imagePullPolicy: Always`).ReplaceAll(manifest, []byte("image: "+ref))
	// The node does not account for its disk, so the scheduler would find no place for a Pod with this limit.
	manifest = regexp.MustCompile(`limits:\s+ephemeral-storage: \S+`).ReplaceAll(manifest, []byte("limits: {}"))
	file := filepath.Join(dir, "argo.yaml")
	if err := errors.Join(os.WriteFile(file, manifest, 0o600), c.Import(ctx, archive.Name())); err != nil {
		return err
	}
	for _, args := range [][]string{
		{"create", "namespace", namespace},
		{"apply", "--server-side", "-n", namespace, "-f", file},
		{"wait", "--for=create", "--timeout=120s", "-n", namespace, "lease/argo-rollouts-controller-lock"},
	} {
		if err := framework.Kubectl(ctx, c, args...); err != nil {
			return fmt.Errorf("%w\n%s\n%s", err,
				framework.Output(ctx, c, dir, "describe", "pods", "-n", namespace),
				framework.Output(ctx, c, dir, "logs", "deployment/argo-rollouts", "-n", namespace, "--tail=20"))
		}
	}
	return nil
}
