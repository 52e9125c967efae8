// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

func TestACronJobRunsNothingThatCameWithOrAfterItsRelease(t *testing.T) {
	t.Parallel()
	const ours = "shop-invoices-active"
	invoices := func(t *testing.T, s harness.RunningChart, version string) *unstructured.Unstructured {
		o := invoices(t, s, version)
		harness.First("spec.jobTemplate.spec.template.spec.containers", "envFrom", []any{harness.FieldsOf{"configMapRef": harness.FieldsOf{"name": "script"}}})(o)
		return o
	}
	changeCronJob := func(t *testing.T, s harness.RunningChart) { s.Apply(t, "dev", invoices(t, s, "v2")) }
	changeScript := func(t *testing.T, s harness.RunningChart) {
		s.Apply(t, "dev", s.Settings(t, "script", "never-approved"))
	}

	for name, c := range map[string]struct {
		beforeRelease, duringStall func(*testing.T, harness.RunningChart)
		// warning is empty if the CronJob has to keep its schedule.
		warning string
	}{
		"it is changed during the stall":     {duringStall: changeCronJob, warning: "CronJob shop-invoices was changed after"},
		"its ConfigMap is changed then":      {duringStall: changeScript, warning: "ConfigMap script was changed after"},
		"it is changed in the same apply":    {beforeRelease: changeCronJob, warning: "CronJob shop-invoices was changed after"},
		"its ConfigMap is in the same apply": {beforeRelease: changeScript, warning: "ConfigMap script was changed after"},
		"it is deleted and created again": {warning: "starts no Job until the first promotion", duringStall: func(t *testing.T, s harness.RunningChart) {
			framework.Must(t, s.Admin.Resource("cronjobs", s.Namespace).Delete(framework.Context(), "shop-invoices", metav1.DeleteOptions{}))
			changeCronJob(t, s)
		}},
		"its ConfigMap is deleted and created again": {warning: "ConfigMap script was changed after", duringStall: func(t *testing.T, s harness.RunningChart) {
			nextSecond := s.Release(t).CreationTimestamp.Add(time.Second)
			time.Sleep(time.Until(nextSecond)) // both times have whole seconds
			s.Delete(t, s.Settings(t, "script", "original"))
			changeScript(t, s)
		}},
		"the change is undone": {duringStall: func(t *testing.T, s harness.RunningChart) {
			changeCronJob(t, s)
			s.Apply(t, "dev", invoices(t, s, "v1"))
		}},
		"another object is changed": {duringStall: func(t *testing.T, s harness.RunningChart) {
			s.Apply(t, "dev", s.Settings(t, "settings-red", "blue"))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			harness.SharedPool.Join(t)
			s := harness.OpenRunningChart(t)
			s.Apply(t, "dev", s.Settings(t, "script", "original"))
			s.Apply(t, "dev", invoices(t, s, "v1"))
			ranLongAgo(t, s.ChartParts, "shop-invoices")
			s.AwaitPods(t, "app=invoices", 1)
			if c.beforeRelease != nil {
				c.beforeRelease(t, s)
			}

			s.Arrive(t, harness.ListsCronJobs("shop-invoices"), harness.ListsInPlace("shop-mail"))
			s.AwaitField(t, "cronjobs", "shop-invoices", "spec.suspend", true)
			s.Await(t, "the stalled Release says that the CronJob does not run", harness.HasWarning("starts no Job until the first promotion"))
			if c.duringStall != nil {
				c.duringStall(t, s)
			}
			s.Apply(t, "dev", s.Mail(t, "v1"))
			digest := s.AwaitTested(t)

			if c.warning == "" {
				s.AwaitContent(t, "cronjobs", ours, "invoices-v1")
				return
			}
			rel := s.Await(t, "the status says why the CronJob does not run", harness.HasWarning(c.warning))
			if copied := s.PartObject(t, "cronjobs", "shop-invoices"); copied != nil {
				t.Errorf("the operator runs %v", copied)
			}
			if warnings := fmt.Sprint(rel.Status.Warnings); strings.Contains(warnings, "create job") {
				t.Errorf("the status advises to run the unapproved template: %s", warnings)
			}
			s.PromoteCandidate(t, digest)
			s.AwaitContent(t, "cronjobs", ours, "invoices-v")
		})
	}
}
