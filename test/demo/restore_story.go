// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
	"github.com/spf13/cobra"
)

func demoRestoreCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use: "demo-restore", Short: "Back up a Release, delete its cluster, and restore it into an empty one", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if local.BestForm() != local.Real {
				return errNotReal
			}
			r := &restoreDemo{}
			if err := onCluster(cmd.Context(), name, false, r.backUp); err != nil {
				return err
			}
			if err := onEmptyCluster(cmd.Context(), name, false, r.restore); err != nil {
				return err
			}
			fmt.Println(r.result)
			return nil
		},
	}
	cmd.Flags().StringVar(&name, "name", demoCluster, "name of both clusters; an existing cluster of this name is deleted first")
	return cmd
}

// restoreDemo is all that survives the first cluster.
type restoreDemo struct {
	backup framework.Backup
	result string
}

// usesConfig makes the sample use a ConfigMap and a Secret.
const usesConfig = "        envFrom: [{configMapRef: {name: settings}}, {secretRef: {name: db}}]\n"

func (d *demo) applyConfigured(version string) {
	manifest := strings.Replace(d.sample(version, ""), "        imagePullPolicy", usesConfig+"        imagePullPolicy", 1)
	d.Apply("dev", samples+"/release.yaml with demoapp:"+version+", a ConfigMap and a Secret", manifest)
}

func (d *demo) applySamples(files ...string) {
	for _, file := range files {
		d.Do(identity.Admin, "apply", "-f", filepath.Join(samples, file+".yaml"))
	}
}

func (r *restoreDemo) backUp(ctx context.Context, c *local.Cluster) error {
	d, err := newDemo(ctx, c)
	if err != nil {
		return err
	}
	d.observe = 1
	d.Chapter("In the first cluster, version 1 is approved, and version 2 waits with one approval")
	d.applySamples("namespace", "people", "policy")
	d.AwaitGoverned()
	d.Do("dev", "apply", "-f", filepath.Join(samples, "service.yaml"))
	d.Do("dev", "create", "configmap", "settings", "-n", "shop", "--from-literal=COLOR=teal")
	d.Do("dev", "create", "secret", "generic", "db", "-n", "shop", "--from-literal=PASSWORD=example")
	d.applyConfigured("v1")
	rel := d.AwaitCandidate(0)
	d.approve("alice", rel)
	d.approve("bob", rel)
	d.AwaitPhase(v1alpha1.PhaseStable)
	d.applyConfigured("v2")
	d.approve("alice", d.AwaitCandidate(rel.Status.RevisionNumber))
	d.show()
	d.Chapter("A backup takes the objects of the namespace, as Velero does. Then the cluster is lost, with its keys")
	admin, err := c.Config(identity.Admin)
	if err := errors.Join(d.Err(), err); err != nil {
		return err
	}
	r.backup, err = framework.BackUp(ctx, admin, "shop")
	return err
}

func (r *restoreDemo) restore(ctx context.Context, c *local.Cluster) error {
	admin, err := c.Config(identity.Admin)
	if err := errors.Join(err, framework.Install(ctx, c)); err != nil { // a backup has the CustomResourceDefinitions
		return err
	}
	d, err := newDemo(ctx, c)
	if err != nil {
		return err
	}
	d.Chapter("The backup is restored into an empty cluster, without the status: version 1 serves")
	d.applySamples("namespace")
	if err := errors.Join(d.Err(), r.backup.Restore(ctx, admin, "shop", false)); err != nil {
		return err
	}
	d.Do(identity.Admin, "rollout", "status", "deployment/shop-blue", "-n", "shop", "--timeout=120s")
	if err := framework.Until(ctx, time.Minute, func(ctx context.Context) error { return answers(ctx, c) }); err != nil {
		return errors.Join(d.Err(), err)
	}
	var restored *v1alpha1.Release
	sum, err := d.underLoad(ctx, func() { restored = d.confirmRestore(ctx) })
	if err := errors.Join(d.Err(), err); err != nil {
		return err
	}
	votes, image := len(restored.Status.Votes)+len(restored.Status.Active.Approvers), restored.Status.History[0].Image
	if votes > 0 || sum.OK != sum.Sent || len(sum.Versions) != 1 || sum.Versions[0].Version != "v1" {
		return fmt.Errorf("restore: %s is active with %d votes, and the client saw %s", image, votes, sum)
	}
	r.result = fmt.Sprintf("restore: ok serving=v1 votes=%d requests=%d failed=%d", votes, sum.Sent, sum.Failed)
	d.releaseAfterRestore(restored)
	return d.Err()
}

// answers returns an error until the Service answers requests.
func answers(ctx context.Context, c *local.Cluster) error {
	work, err := os.MkdirTemp("", "countersign-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	var sum load.Summary
	report := filepath.Join(work, "load.json")
	err = c.Run(exec.CommandContext(ctx, c.Program(), "--name", c.Name(), "load", "--url", "http://shop.shop/", "--rate", "10", "--duration", "1s", "--report", report))
	raw, readErr := os.ReadFile(report)
	if err := errors.Join(err, readErr, json.Unmarshal(raw, &sum)); err != nil || sum.OK == sum.Sent {
		return err
	}
	return fmt.Errorf("the restored Service does not answer yet: %s", sum)
}

func (d *demo) confirmRestore(ctx context.Context) *v1alpha1.Release {
	d.Chapter("The platform team installs Countersign: the operator changes nothing, and asks for a confirmation")
	if err := framework.Deploy(ctx, d.cluster, os.Stderr); err != nil {
		d.Fail("install Countersign: %w", err)
	}
	d.applySamples("people", "policy")
	rel := d.Await("the restore waits for a confirmation", func(r *v1alpha1.Release) bool { return r.Status.Restore != nil })
	if d.Err() != nil {
		return rel
	}
	d.show()
	d.Do(identity.Admin, "get", "release", "shop", "-n", "shop", "-o", `jsonpath={.status.conditions[?(@.type=="Stalled")].message}{"\n"}`)
	d.Chapter("Only a cluster administrator can confirm it. Version 2 is a candidate again, without its approval")
	confirm := []string{"annotate", "release", "shop", "-n", "shop", "--overwrite", v1alpha1.RestoreAnnotation + "=" + rel.Status.Restore.Digest}
	d.Refused("dev", []string{"Only cluster administrators"}, confirm...)
	d.Do(identity.Admin, confirm...)
	rel = d.AwaitCandidate(0)
	d.show()
	return rel
}

func (d *demo) releaseAfterRestore(restored *v1alpha1.Release) {
	d.Chapter("Version 2 needs the usual two approvals, and a rollback returns to the restored revision")
	d.approve("alice", restored)
	d.approve("bob", restored)
	d.awaitSwitch(restored)
	d.Do("dev", "annotate", "release", "shop", "-n", "shop", v1alpha1.RollbackAnnotation+"="+digestOf(restored))
	d.Await("the restored revision is active again", func(r *v1alpha1.Release) bool {
		return r.Status.Active.Digest == restored.Status.Active.Digest && r.Status.Switch.SettleTime != nil
	})
	d.history()
}
