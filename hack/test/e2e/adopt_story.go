// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// existingApp is an application that runs without Countersign: a Deployment and a Service.
const existingApp = `apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: shop}
spec:
  replicas: 2
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec:
      containers:
      - name: app
        image: countersign.local/demoapp:v1
        imagePullPolicy: IfNotPresent
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {namespace: shop, name: shop}
spec: {selector: {app: shop}, ports: [{name: http, port: 80, targetPort: http}]}
`

// adoption reports whether the Pods kept running when the Release adopted the Deployment, and when
// the Release was deleted.
type adoption struct{ keptWhenAdopted, keptWhenDeleted bool }

func runAdoptDemo(ctx context.Context, c *local.Cluster) error {
	d, err := newDemo(ctx, c)
	if err != nil {
		return err
	}
	d.observe = 120 // version 2 fails during its observation, so nobody waits this long
	d.Chapter("An ordinary Deployment and Service receive traffic")
	for _, file := range []string{"namespace", "people", "policy"} {
		d.Do(identity.Admin, "apply", "-f", filepath.Join(samples, file+".yaml"))
	}
	d.Apply(identity.Admin, "the application", existingApp)
	d.Do(identity.Admin, "rollout", "status", "deployment/shop", "-n", "shop", "--timeout=120s")
	var found adoption
	var history []v1alpha1.HistoryEntry
	sum, err := d.underLoad(ctx, func() {
		found.keptWhenAdopted = d.adopt(ctx)
		d.rollBack(ctx)
		history = d.promoteAgain()
		found.keptWhenDeleted = d.deleteRelease(ctx)
	})
	if err := errors.Join(d.Err(), err); err != nil {
		return err
	}
	return d.concludeAdopt(sum, found, history)
}

// applyAdopting applies the sample Release with adoptedDeploymentRef. Its Pods need another value
// of label app, because the existing Service selects Pods by app=shop.
func (d *demo) applyAdopting(version string) {
	manifest := d.sample(version, "  scaleDownDelaySeconds: 5\n  adoptedDeploymentRef:\n    name: shop\n")
	manifest = strings.Replace(manifest, "        app: shop\n", "        app: shop-release\n", 1)
	d.Apply("dev", samples+"/release.yaml with adoptedDeploymentRef: {name: shop}, demoapp:"+version+" and label app=shop-release", manifest)
}

func (d *demo) adopt(ctx context.Context) bool {
	d.Chapter("A Release adopts the Deployment: its Pods keep running until people approve")
	before := d.pods(ctx, "shop")
	d.applyAdopting("v2")
	rel := d.AwaitCandidate(0)
	d.show()
	after := d.pods(ctx, "shop")
	d.Say("active Pods before: %s", strings.Join(before, " "))
	d.Say("active Pods now:    %s", strings.Join(after, " "))
	d.Do(identity.Admin, "get", "service", "shop", "-n", "shop", "-o", "jsonpath={.spec.selector}{\"\\n\"}")
	d.approve("alice", rel)
	d.approve("bob", rel)
	d.awaitSwitch(rel)
	d.show()
	return len(before) == 2 && slices.Equal(before, after)
}

func (d *demo) rollBack(ctx context.Context) {
	d.Chapter("Version 2 becomes unhealthy: the operator rolls back to a copy of the adopted Deployment")
	d.fallSick(ctx)
	d.Await("the copy of the adopted Deployment is active", func(r *v1alpha1.Release) bool {
		return r.Status.Phase == v1alpha1.PhaseHalted && r.Status.Switch.Reason == v1alpha1.SwitchRollback && r.Status.Switch.SettleTime != nil
	})
	d.show()
	d.Do(identity.Admin, "get", "service", "shop", "-n", "shop", "-o", "jsonpath={.spec.selector}{\"\\n\"}")
}

func (d *demo) promoteAgain() []v1alpha1.HistoryEntry {
	d.Chapter("Version 3 is promoted: the adopted Deployment is scaled to zero")
	d.observe = 5
	before := d.current().Status.RevisionNumber
	d.applyAdopting("v3")
	rel := d.AwaitCandidate(before)
	d.approve("alice", rel)
	d.approve("bob", rel)
	d.awaitSwitch(rel)
	end := d.Await("the adopted Deployment is scaled to zero", func(r *v1alpha1.Release) bool {
		return r.Status.Adopted != nil && r.Status.Adopted.DrainTime != nil
	})
	d.show()
	d.Do(identity.Admin, "get", "deployments", "-n", "shop")
	d.history()
	if end == nil {
		return nil
	}
	return end.Status.History
}

func (d *demo) deleteRelease(ctx context.Context) bool {
	d.Chapter("The Release is deleted: the application keeps running")
	active := d.current().Status.Active
	if d.Err() != nil {
		return false
	}
	color := string(active.Color)
	before := d.pods(ctx, "shop-release")
	d.Do(identity.Admin, "delete", "release", "shop", "-n", "shop", "--timeout=60s")
	after := d.pods(ctx, "shop-release")
	d.Do(identity.Admin, "get", "deployments,services,pods", "-n", "shop")
	var given corev1.Service
	if err := d.Client.Get(ctx, client.ObjectKey{Namespace: "shop", Name: "shop"}, &given); err != nil {
		d.Fail("get the Service: %w", err)
	}
	_, ours := given.Labels[v1alpha1.ReleaseLabel]
	stay := slices.DeleteFunc(slices.Clone(before), func(name string) bool { return !strings.HasPrefix(name, "shop-"+color+"-") })
	kept := slices.DeleteFunc(after, func(name string) bool { return !slices.Contains(stay, name) })
	return !ours && len(stay) == 2 && slices.Equal(stay, kept)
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

// concludeAdopt compares the results with the expected ones and prints the result line.
func (d *demo) concludeAdopt(sum load.Summary, found adoption, history []v1alpha1.HistoryEntry) error {
	reasons := inOrder(history)
	want := []string{"Promote to blue", "Rollback to green", "Promote to blue"}
	failed := sum.Failed + sum.Unexpected
	verdict := "ok"
	if failed > 0 || d.real == (sum.Sent == 0) || !found.keptWhenAdopted || !found.keptWhenDeleted || !slices.Equal(reasons, want) {
		verdict = "FAILED"
	}
	fmt.Printf("demo-adopt: %s sent=%d failed=%d sick=%d pods_kept_when_taken_over=%t pods_kept_when_given_back=%t switches=%q\n",
		verdict, sum.Sent, failed, sum.Sick, found.keptWhenAdopted, found.keptWhenDeleted, reasons)
	if verdict != "ok" {
		return fmt.Errorf("the demo failed: see the result line above")
	}
	return nil
}
