// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	batchv1 "k8s.io/api/batch/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/demo/story"
	"github.com/countersign/countersign/test/framework"
)

// changeRelease has the image, and the checks after the switch.
const changeRelease = `apiVersion: countersign.dev/v1alpha1
kind: Release
metadata: {namespace: shop, name: shop}
spec:
  services: [{name: shop}]
  steps: [{name: migrate, args: [migrate]}]
  template:
    spec:
      containers:
      - name: app
        image: %s
        ports: [{name: http, containerPort: 8080}]
        readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2, timeoutSeconds: 5}
%s`

const (
	inStaging    = "  observationSeconds: 2\n"
	inProduction = `  observationSeconds: 15
  checks:
    afterSwitch:
    - {name: alerts, templateRef: {name: no-alert}}
    - {name: errors, templateRef: {name: error-rate}}
`
)

const stagingReader = `
{apiVersion: v1, kind: ServiceAccount, metadata: {namespace: default, name: production}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: read-releases}
rules: [{apiGroups: [countersign.dev], resources: [releases], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: production}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: read-releases}
subjects: [{kind: ServiceAccount, namespace: default, name: production}]
`

const changeLogins = `
apiVersion: v1
kind: Secret
metadata: {namespace: %[1]s, name: gitea-login, labels: {countersign.dev/check-headers: "true"}}
stringData: {Authorization: %[2]q}
---
apiVersion: v1
kind: Secret
metadata: {namespace: %[1]s, name: staging-reader, labels: {countersign.dev/check-headers: "true"}}
stringData: {Authorization: %[3]q}
---
{apiVersion: v1, kind: ConfigMap, metadata: {namespace: %[1]s, name: staging-ca}, data: {ca.crt: %[4]q}}
`

// changeStory releases to production only what has passed in a second cluster, and has an approved ticket.
type changeStory struct {
	// Story is production.
	*story.Story
	staging                 *story.Story
	cluster, stagingCluster *local.Cluster
	systems                 outsideSystems
	root, dir, plugin       string
	// revision is the number of the last candidate in production.
	revision int64

	shipped, held, rolledBack, failed int
}

func demoChangeCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use: "demo-change", Short: "Require a ticket and staging, and roll back on an alert, on two separate clusters", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if local.BestForm() != local.Real {
				return errNotReal
			}
			return runChangeDemo(cmd.Context(), name)
		},
	}
	cmd.Flags().StringVar(&name, "name", demoCluster, "name of the cluster; an existing cluster of this name is deleted first")
	return cmd
}

func runChangeDemo(ctx context.Context, name string) error {
	alertmanager, err := findOutsideSystems(ctx)
	if err != nil {
		return err
	}
	c := &changeStory{}
	if c.root, err = framework.Root(); err != nil {
		return err
	}
	if c.dir, err = os.MkdirTemp("", "countersign-change-"); err != nil {
		return err
	}
	defer os.RemoveAll(c.dir)
	c.plugin = filepath.Join(c.dir, "kubectl-countersign")
	defer c.systems.stop()
	if err := errors.Join(build.Program(ctx, c.root, "./cmd/kubectl-countersign", c.plugin), c.systems.start(ctx, c.dir, alertmanager)); err != nil {
		return err
	}

	err = onCluster(ctx, name+"-staging", false, func(ctx context.Context, staging *local.Cluster) error {
		c.stagingCluster = staging
		return onCluster(ctx, name, false, c.play)
	})
	if err == nil {
		err = c.audit(ctx)
	}
	verdict := "ok"
	if err == nil && c.failed > 0 {
		err = errors.New("the demo failed: see the result line above")
	}
	if err != nil {
		verdict = "FAILED"
	}
	fmt.Printf("change: %s shipped=%d held=%d/2 rolled_back=%d failed=%d\n", verdict, c.shipped, c.held, c.rolledBack, c.failed)
	return err
}

func (c *changeStory) play(ctx context.Context, production *local.Cluster) (err error) {
	c.cluster = production
	shop := types.NamespacedName{Namespace: "shop", Name: "shop"}
	if c.Story, err = story.New(ctx, production, c.dir, shop, os.Stdout); err != nil {
		return err
	}
	if c.staging, err = story.New(ctx, c.stagingCluster, c.dir, shop, os.Stdout); err != nil {
		return err
	}
	agent, stopAgent := context.WithCancel(ctx)
	defer stopAgent()
	go wait.UntilWithContext(agent, func(ctx context.Context) { _ = c.systems.countRequests(ctx, 0) }, time.Second) // a later point follows

	c.prepare(ctx)
	c.Chapter("Version 1 runs in production. Alertmanager and InfluxDB watch it")
	c.awaitStable(c.approve(c.propose(c.DemoImage("v1"))))
	c.requirePreconditions(ctx)
	if c.Err() != nil {
		return c.Err()
	}

	sender, err := story.StartLoad(production, c.dir, "http://shop.shop/", loadRate/2)
	if err != nil {
		return err
	}
	c.shipWithTicket(ctx)
	c.skipStagingAndFireAlert(ctx)
	sum, err := sender.Stop(ctx)
	c.Say("Requests of the client: %s", sum)
	c.failed = sum.Failed + sum.Sick + sum.Unexpected
	if sum.OK == 0 {
		c.Fail("the client has got no answer")
	}
	c.Run(c.plugin, "audit", "export", "archive")
	return errors.Join(err, c.Err())
}

func (c *changeStory) must(err error) {
	if err != nil {
		c.Fail("%w", err)
	}
}

func (c *changeStory) prepare(ctx context.Context) {
	c.Chapter("The staging cluster needs no approval, and lets production read its Releases")
	setStage(c.staging, "http")
	c.staging.Do(identity.Admin, "patch", "approvalpolicy", "shop", "--type=merge", "-p", `{"spec":{"rules":null,"promotion":"WithoutApproval"}}`)
	c.staging.Apply(identity.Admin, "an account for production", stagingReader)
	token, tokenErr := c.stagingCluster.ServiceAccountToken(ctx, "default", "production")
	authority := framework.Output(ctx, c.stagingCluster, c.dir, "get", "configmap", "kube-root-ca.crt", "-o", `jsonpath={.data.ca\.crt}`)
	services, err := c.systems.exposeAll(ctx, c.cluster, c.stagingCluster)
	c.must(errors.Join(c.staging.Err(), tokenErr, err))

	c.Chapter("The platform team of production applies four samples, and their logins")
	setStage(c.Story, "http")
	c.Do(identity.Admin, "create", "namespace", "monitoring")
	c.Do(identity.Admin, "create", "namespace", "tickets")
	c.Apply(identity.Admin, "Services for Alertmanager, InfluxDB, Gitea and the API server of staging", services)
	c.Apply(identity.Admin, "the logins", fmt.Sprintf(changeLogins, framework.Namespace, c.systems.ticketLogin(), "Bearer "+token, authority))
	for _, sample := range []string{"alertmanager", "influxdb", "gitea", "staging"} {
		file := "config/samples/checktemplates/" + sample + ".yaml"
		text, err := os.ReadFile(filepath.Join(c.root, file))
		c.must(err)
		c.Apply(identity.Admin, file, strings.ReplaceAll(string(text), "staging.example.com", "staging.default.svc"))
	}
}

func (c *changeStory) requirePreconditions(ctx context.Context) {
	c.Chapter("They try the error rate with many errors. A trial has no effect on the Release")
	c.must(c.systems.countRequests(ctx, 100))
	c.try("error-rate", "No.")
	c.Chapter("They require a ticket and staging, for each Release of the namespace")
	c.Do(identity.Admin, "patch", "approvalpolicy", "shop", "--type=merge", "-p", `{"spec":{"requirements":{"preconditions":["change-ticket","staging"]}}}`)
}

func (c *changeStory) shipWithTicket(ctx context.Context) {
	image := c.DemoImage("v2")
	c.passStaging("2", image)
	c.Chapter("People approve version 2. Its ticket is open, but not approved yet")
	digest := c.propose(image)
	ticket := c.systems.openTicket(digest)
	c.approve(digest)
	c.awaitHeldBy(ctx, "change-ticket", image)
	c.try("change-ticket", "No.")

	c.Chapter("The change manager approves the ticket. Nobody votes again")
	c.must(c.systems.approveTicket(ticket))
	c.awaitStable(digest)
	if c.Err() == nil && !c.hasMigrated(ctx, image) {
		c.Fail("version 2 has no migration")
	}
	if c.Err() == nil {
		c.shipped++
	}
}

func (c *changeStory) skipStagingAndFireAlert(ctx context.Context) {
	c.Chapter("Version 3 has its votes and an approved ticket, but has skipped staging")
	image := c.DemoImage("v3")
	digest := c.propose(image)
	c.must(c.systems.approveTicket(c.systems.openTicket(digest)))
	c.approve(digest)
	c.awaitHeldBy(ctx, "staging", image)

	c.passStaging("3", image)
	c.Await("version 3 has the traffic", func(rel *v1alpha1.Release) bool { return rel.Status.Active.Digest == digest })
	c.Chapter("Version 3 has the traffic, and passes its probes. But an alert fires")
	c.must(c.systems.fireAlert(ctx, "CheckoutFails"))
	rel := c.Await("version 3 is rolled back", func(rel *v1alpha1.Release) bool { return rel.Status.RolledBack != nil })
	c.Run(c.plugin, "history", "shop", "-n", "shop")
	if c.Err() == nil && rel.Status.RolledBack.Evidence.Check != "alerts" {
		c.Fail("the rollback has another cause: %s", rel.Status.RolledBack.Evidence.Message)
	}
	if c.Err() == nil {
		c.rolledBack++
	}
}

func (c *changeStory) passStaging(version, image string) {
	if c.Err() != nil {
		return
	}
	c.Chapter("Version " + version + " passes its observation in the staging cluster")
	c.staging.DemoImage("v" + version) // the node then knows the image by its digest
	c.staging.Apply("dev", "the Release", fmt.Sprintf(changeRelease, image, inStaging))
	_, digest, _ := strings.Cut(image, "@")
	c.staging.Await("the image has passed", func(rel *v1alpha1.Release) bool {
		_, hasPassed := rel.Status.PassedImages[digest]
		return hasPassed
	})
	c.must(c.staging.Err())
}

// propose applies an image in production, and returns the digest of the tested candidate.
func (c *changeStory) propose(image string) string {
	c.Apply("dev", "the Release", fmt.Sprintf(changeRelease, image, inProduction))
	rel := c.AwaitCandidate(c.revision)
	c.revision = rel.Status.RevisionNumber
	return digestOf(rel)
}

func (c *changeStory) approve(digest string) string {
	for _, user := range []string{"alice", "bob"} {
		c.Do(user, "annotate", "release", "shop", "-n", "shop", "--overwrite", v1alpha1.VotePrefix+user+"="+digest)
	}
	return digest
}

func (c *changeStory) awaitStable(digest string) {
	c.Await("the revision is stable", func(rel *v1alpha1.Release) bool {
		return rel.Status.Phase == v1alpha1.PhaseStable && rel.Status.Active.Digest == digest
	})
	c.Do(identity.Admin, "get", "release", "shop", "-n", "shop")
}

// awaitHeldBy waits until the candidate has all votes, one precondition says no, and the other one says yes.
func (c *changeStory) awaitHeldBy(ctx context.Context, name, image string) {
	isUnexpected := func(p v1alpha1.PreconditionStatus) bool {
		if p.Name == name {
			return p.State != v1alpha1.CheckFailed
		}
		return p.State != v1alpha1.CheckPassed
	}
	c.Await("only "+name+" holds the candidate", func(rel *v1alpha1.Release) bool {
		approved := meta.FindStatusCondition(rel.Status.Conditions, v1alpha1.ConditionApproved)
		return approved.Reason == v1alpha1.ReasonPreconditionNotMet && !slices.ContainsFunc(rel.Status.Preconditions, isUnexpected)
	})
	c.Do(identity.Admin, "get", "release", "shop", "-n", "shop")
	c.Run(c.plugin, "explain", "shop", "-n", "shop", "--context", "alice")
	if c.Err() == nil && c.hasMigrated(ctx, image) {
		c.Fail("the migration of %s has a Job, although %s says no", image, name)
	}
	c.Say("Its migration has not run")
	if c.Err() == nil {
		c.held++
	}
}

func (c *changeStory) hasMigrated(ctx context.Context, image string) bool {
	var jobs batchv1.JobList
	c.must(c.Client.List(ctx, &jobs, client.InNamespace("shop")))
	return slices.ContainsFunc(jobs.Items, func(job batchv1.Job) bool { return job.Spec.Template.Spec.Containers[0].Image == image })
}

func (c *changeStory) try(template, verdict string) {
	if output := c.Run(c.plugin, "try", "shop", "-n", "shop", "--template", template); !strings.Contains(output, verdict) {
		c.Fail("the verdict of %s is not %q", template, verdict)
	}
}

// audit plays the auditor, when both clusters are gone.
func (c *changeStory) audit(ctx context.Context) error {
	c.Chapter("An auditor reads the record of version 2 offline")
	fmt.Println("$ kubectl-countersign audit show archive shop/shop 2")
	cmd := exec.CommandContext(ctx, c.plugin, "audit", "show", "archive", "shop/shop", "2")
	cmd.Dir = c.dir
	cmd.Env = []string{} // without a kubeconfig
	out, err := cmd.CombinedOutput()
	fmt.Println("  " + strings.ReplaceAll(strings.TrimSpace(string(out)), "\n", "\n  "))
	if err == nil && !strings.Contains(string(out), "change-ticket says yes (ticket 1); staging says yes") {
		err = errors.New("the record lacks the ticket")
	}
	return err
}
