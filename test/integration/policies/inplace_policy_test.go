// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

const (
	ofWorker  = "{countersign.dev/release: shop, countersign.dev/in-place: shop-mail}"
	ofCronJob = "{countersign.dev/release: shop, countersign.dev/cronjob: shop-invoices}"
)

// partGuardStage has a worker and a CronJob of Release shop, the source of that CronJob, and another one.
func partGuardStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	for _, name := range []string{"deployment-controller", "cronjob-controller", "horizontal-pod-autoscaler", "generic-garbage-collector"} {
		s.Actors[name] = s.Account(t, "system:serviceaccount:kube-system:"+name)
	}
	release := harness.Object(t, harness.ReleaseText("shop"))
	harness.All(harness.Drop("spec.template"), harness.ListsBlueGreen(harness.ShopName), harness.ListsInPlace("shop-mail"), harness.ListsCronJobs("shop-invoices"))(release)
	harness.Stamp(harness.Email("dev"))(release)
	s.Put(t, "dev", release)
	s.Put(t, "operator", harness.Object(t, harness.IndexText("shop", "shop", "shop-preview")))
	s.Put(t, "operator", harness.Object(t, harness.WorkloadText("Deployment", "shop-mail-active", ofWorker, ofWorker)))
	s.Put(t, "deployment-controller", harness.Object(t, harness.WorkloadText("ReplicaSet", "shop-mail-active-1", ofWorker, ofWorker)))
	s.Put(t, "operator", harness.Object(t, harness.CronJobManifest("shop-invoices-active", ofCronJob, ofCronJob, ofCronJob)))
	s.Put(t, "cronjob-controller", harness.Object(t, harness.JobText("shop-invoices-active-1", ofCronJob, ofCronJob)))
	s.Put(t, "dev", harness.Object(t, harness.CronJobManifest("own", "{team: shop}", "{}", "{}")))
	s.Put(t, "dev", harness.Object(t, harness.WorkloadText("Deployment", "own", "{}", "{app: own}")))
	s.Put(t, "dev", harness.Object(t, harness.CronJobManifest("shop-invoices", "{team: shop}", "{}", "{}")))
	s.Alter(t, "operator", "cronjobs/shop-invoices", harness.All(harness.Label(v1alpha2.TemplateOfLabel, "shop"), harness.Set("spec.suspend", true)))
	s.SaysSoon(t, harness.Attempt{What: "scaled", Who: "dev", On: "replicasets/shop-mail-active-1/scale", Change: harness.Set("spec.replicas", int64(3))}, " cannot scale ")
	return s
}

func TestPartPolicies(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := partGuardStage(t)
	for _, r := range partGuardRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

func partGuardRules() []rule {
	more, other := harness.Set("spec.replicas", int64(3)), harness.Set("spec.jobTemplate.spec.template.spec.serviceAccountName", "other")
	future := harness.Set("status.lastScheduleTime", "2099-01-01T00:00:00Z")
	noApply, restored := []string{"server-side apply"}, harness.Label("velero.io/restore-name", "monday")
	forgedDigest := harness.Annotate(v1alpha2.DigestAnnotation, harness.DigestOne)
	return []rule{{
		policy: workloadPolicy, row: "sec/985", says: " cannot give the Pods of ",
		refused: []harness.Attempt{
			{What: "a Deployment that looks abandoned", Who: "dev",
				Create: harness.WorkloadText("Deployment", "api-active", "{countersign.dev/in-place: api}",
					"{countersign.dev/release: shop, countersign.dev/in-place: api}")},
		},
		admitted: []harness.Attempt{{What: "other Pod labels", Who: "dev", Create: harness.WorkloadText("Deployment", "made", "{}", "{app: a}")}},
	}, {
		policy: workloadPolicy, row: "sec/350", says: ", because it belongs to Release ",
		refused: []harness.Attempt{
			{What: "another image, as by kubectl rollout undo", Who: "dev", On: "deployments/shop-mail-active", Change: harness.Image("old")},
			{Row: "sec/985", What: "a forged digest", Who: "dev", On: "deployments/shop-mail-active", Change: forgedDigest},
			{Row: "sec/985", What: "a forged digest, through the status", Who: "dev", On: "deployments/shop-mail-active/status",
				Change: forgedDigest, Not: noApply},
			{Row: "sec/985", What: "made to look abandoned", Who: "dev", On: "deployments/shop-mail-active",
				Change: harness.Label(v1alpha2.ReleaseLabel, "")},
			{What: "a worker deleted, which a finalizer could keep at its old version", Who: "dev", On: "deployments/shop-mail-active"},
		},
		admitted: []harness.Attempt{{What: "a worker deleted by the operator", Who: "operator", On: "deployments/shop-mail-active"}},
	}, {
		policy: scalePolicy, row: "sec/350", says: " cannot scale ",
		refused:  []harness.Attempt{{What: "an old ReplicaSet of a worker", Who: "dev", On: "replicasets/shop-mail-active-1/scale", Change: more}},
		admitted: []harness.Attempt{{What: "a worker, by an autoscaler", Who: "horizontal-pod-autoscaler", On: "deployments/shop-mail-active/scale", Change: more}},
	}, {
		policy: harness.JobPolicy, row: "sec/350", says: "change the CronJob in spec.workloads of the Release",
		refused: []harness.Attempt{
			{What: "another template", Who: "dev", On: "cronjobs/shop-invoices-active", Change: other},
			{What: "another schedule", Who: "admin", On: "cronjobs/shop-invoices-active", Change: harness.Set("spec.schedule", "* * * * *")},
			{What: "the Release label removed", Who: "dev", On: "cronjobs/shop-invoices-active", Change: harness.Label(v1alpha2.ReleaseLabel, "")},
			{What: "an annotation of the operator", Who: "dev", On: "cronjobs/shop-invoices-active", Change: harness.Annotate(v1alpha2.EpochAnnotation, "99")},
			{Row: "sec/985", What: "a forged digest", Who: "dev", On: "cronjobs/shop-invoices-active", Change: forgedDigest},
			{What: "another owner", Who: "dev", On: "cronjobs/shop-invoices-active", Change: harness.Set("metadata.ownerReferences", harness.Owners)},
			{What: "a new CronJob whose Jobs have the labels", Who: "dev", Create: harness.CronJobManifest("made", "{}", ofCronJob, "{}")},
			{What: "a new CronJob whose Pods have the labels", Who: "dev", Create: harness.CronJobManifest("made", "{}", "{}", ofCronJob)},
		},
		admitted: []harness.Attempt{
			{What: "changed by the operator", Who: "operator", On: "cronjobs/shop-invoices-active", Change: other},
			{What: "status written by its controller", Who: "cronjob-controller", On: "cronjobs/shop-invoices-active/status",
				Change: harness.Set("status.lastScheduleTime", "2026-11-24T12:00:00Z"), Not: noApply},
			{What: "metadata of another controller", Who: "robot", On: "cronjobs/shop-invoices-active", Change: ofAnotherController},
			{What: "deleted", Who: "dev", On: "cronjobs/shop-invoices-active"},
			{What: "another CronJob", Who: "dev", On: "cronjobs/own", Change: other},
			{What: "restored from a backup", Who: "admin", Create: harness.Transform(harness.CronJobManifest("made", ofCronJob, ofCronJob, ofCronJob), restored)},
		},
	}, {
		policy: harness.JobPolicy, row: "sec/710", says: "You cannot change the status of CronJob ",
		refused:  []harness.Attempt{{What: "a last run in the future", Who: "dev", On: "cronjobs/shop-invoices-active/status", Change: future, Not: noApply}},
		admitted: []harness.Attempt{{What: "another CronJob", Who: "dev", On: "cronjobs/own/status", Change: future, Not: noApply}},
	}, {
		policy: harness.JobPolicy, row: "sec/710", says: " would exceed 64 KiB, ",
		refused:  []harness.Attempt{{What: "an annotation that leaves no room for the epoch", Who: "dev", On: "cronjobs/shop-invoices-active", Change: large}},
		admitted: []harness.Attempt{{What: "another CronJob", Who: "dev", On: "cronjobs/own", Change: large}},
	}, {
		policy: harness.JobPolicy, row: "sec/350", says: ", because only the schedule of Release ",
		refused: []harness.Attempt{
			{What: "kubectl create job --from, with any template", Who: "dev", Create: harness.JobText("made", ofCronJob, ofCronJob)},
			{What: "a Job that claims to come from a backup", Who: "admin", Create: harness.Transform(harness.JobText("made", ofCronJob, ofCronJob), restored)},
			{What: "a scheduled Job whose Pods a Service selects", Who: "cronjob-controller", Create: harness.JobText("made", ofCronJob, ofWorker)},
			{What: "a scheduled Job whose Pods pass for a check", Who: "cronjob-controller", Create: harness.JobText("made", ofCronJob, testLabels)},
			{What: "more Pods for a run", Who: "dev", On: "jobs/shop-invoices-active-1", Change: harness.Set("spec.parallelism", int64(5))},
		},
		admitted: []harness.Attempt{
			{What: "created by the CronJob controller", Who: "cronjob-controller", Create: harness.JobText("made", ofCronJob, ofCronJob)},
			{What: "deleted by the CronJob controller", Who: "cronjob-controller", On: "jobs/shop-invoices-active-1"},
			{What: "a run stopped by a person", Who: "dev", On: "jobs/shop-invoices-active-1"},
		},
	}, {
		policy: templatePolicy, row: "sec/261", says: "You cannot resume ",
		refused: []harness.Attempt{
			{What: "a CronJob resumed", Who: "dev", On: "cronjobs/shop-invoices", Change: harness.Set("spec.suspend", false)},
			{What: "a CronJob moved to another Release", Who: "dev", On: "cronjobs/shop-invoices", Change: harness.Label(v1alpha2.TemplateOfLabel, "other")},
		},
		admitted: []harness.Attempt{{What: "another template of a CronJob", Who: "dev", On: "cronjobs/shop-invoices", Change: other}},
	}, {
		policy: templatePolicy, row: "sec/260", says: "You cannot write who changed ",
		refused: []harness.Attempt{
			{What: "a CronJob's record of another person", Who: "dev", On: "cronjobs/own", Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 alice@example.com x")},
			{What: "another person's name, which the Deployment controller copies from a ReplicaSet", Who: "deployment-controller", On: "deployments/own",
				Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 alice@example.com x"),
				Not:    []string{"json patch", "merge patch", "strategic merge patch", "server-side apply"}},
		},
		admitted: []harness.Attempt{
			{What: "a CronJob's record of one's own", Who: "dev", On: "cronjobs/own", Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+harness.Email("dev")+" x")},
		},
	}}
}

// Without the webhook, a change of spec.workloads has to name its author. Replicas and suspend need no approval.
func TestWorkloadsNeedAnAuthor(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := partGuardStage(t)
	const blueGreen, inPlace, cronJob = 0, 1, 2
	for _, c := range []struct {
		position int
		field    string
		value    any
		isFree   bool
	}{
		{blueGreen, "name", "other", false},
		{cronJob, "name", "other", false},
		{blueGreen, "strategy", "InPlace", false},
		{inPlace, "kind", "CronJob", false},
		{inPlace, "kind", "StatefulSet", false},
		{inPlace, "optional", true, false},
		{blueGreen, "replicas", int64(3), true},
		{inPlace, "replicas", int64(3), true},
		{cronJob, "suspend", true, true},
	} {
		change := func(o *unstructured.Unstructured) {
			workloads := harness.WorkloadsOf(o)
			workloads[c.position].(harness.FieldsOf)[c.field] = c.value
			harness.Set("spec.workloads", workloads)(o)
		}
		err, _ := s.Try(t, s.Actors["dana"], harness.Attempt{On: "releases/shop", Change: change}, "update")
		if !c.isFree {
			framework.ExpectDenied(t, fmt.Sprintf("a change of workloads[%d].%s", c.position, c.field), err, "did not record")
		} else if err != nil {
			t.Errorf("a change of workloads[%d].%s without an author: %v", c.position, c.field, err)
		}
	}
}
