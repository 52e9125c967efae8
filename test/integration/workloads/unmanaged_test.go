// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package workloads

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/workload/unmanaged"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestReportsAgreeWithTheRefusal gives the Pods of TestUnmanagedWorkloadsPolicy to the rule in Go.
func TestReportsAgreeWithTheRefusal(t *testing.T) {
	rules := unmanaged.Rules{Apply: true}
	if err := yaml.UnmarshalStrict([]byte(harness.RefusalsText), &rules.DenyRules); err != nil {
		t.Fatal(err)
	}
	for _, row := range harness.OtherPods {
		var pod corev1.Pod
		if err := yaml.UnmarshalStrict([]byte(row.Text), &pod); err != nil {
			t.Fatal(err)
		}
		if got := rules.Judge(&pod.Spec); got.Allowed != row.Allowed {
			t.Errorf("%s: %+v, want allowed=%t", row.What, got, row.Allowed)
		}
	}
}

// TestUnmanagedWorkloadsAreReportedAndThenRefused begins in a namespace without a Release.
func TestUnmanagedWorkloadsAreReportedAndThenRefused(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Allow(t, s.Namespace, "edit", harness.Email("dev"))
	// warns applies a manifest until the warnings have this text.
	warns := func(manifest, want string, dry ...string) {
		t.Helper()
		o := harness.Object(t, manifest)
		o.SetNamespace(s.Namespace)
		framework.Eventually(t, o.GetKind()+" "+o.GetName()+" gets the warning: "+want, func() error {
			heard, dev := &harness.Warnings{}, s.People["dev"]
			dev.Hear(t, heard)
			_, err := dev.Of(o).Apply(framework.Context(), o.GetName(), o, metav1.ApplyOptions{FieldManager: "kubectl", Force: true, DryRun: dry})
			if got := strings.Join(heard.All(), "\n"); err != nil || !strings.Contains(got, want) || want != "" && strings.Count(got, "no Release") > strings.Count(want, "no Release") {
				return fmt.Errorf("got %v (error: %q)", got, harness.Text(err))
			}
			return nil
		})
	}
	redis := harness.UnmanagedWorkload("Deployment", "redis", "{app: redis}", "registry/redis:7")
	warns(redis, "Deployment redis belongs to no Release yet, so it runs without approval", harness.DryRun...)
	for _, kind := range []string{"StatefulSet", "Job", "CronJob"} {
		warns(harness.UnmanagedWorkload(kind, "made", "{app: made}", "registry/app:v1"), kind+" made belongs to no Release", harness.DryRun...)
	}
	warns(harness.Transform(harness.UnmanagedWorkload("Job", "hook", "{app: hook}", "registry/app:v1"), harness.Set("metadata.annotations", harness.FieldsOf{"helm.sh/hook": "pre-upgrade"})), "no Release, so it runs without approval. Name it in a jobRef", harness.DryRun...)
	queue := func(version string) *unstructured.Unstructured {
		return harness.Object(t, harness.Transform(harness.UnmanagedWorkload("StatefulSet", "queue", "{app: queue}", "registry/queue:"+version),
			harness.All(harness.Set("metadata.namespace", s.Namespace), harness.Set("spec.replicas", int64(0)))))
	}
	s.Apply(t, "dev", queue("v1"))
	warns(harness.OtherPod("registry/app:v1", "", "", ""), "Pod made belongs to no Release, so it runs without approval", harness.DryRun...)
	warns(redis, "")
	plugin := harness.NewPlugin(t, s)
	doctor := func(want string) {
		t.Helper()
		framework.Eventually(t, "doctor says: "+want, func() error {
			if out, _ := plugin.Run(t, "admin", "doctor"); !strings.Contains(harness.Unwrap(out), want) {
				return errors.New(out)
			}
			return nil
		})
	}
	doctor("has Pods that no Release runs: deployment/redis. They can change without approval")
	doctor(`- name: "deployment-redis"`)
	running := s.List(t, "pods")[0].GetName()

	s.Repolicy(t, `[{"op":"add","path":"/spec/requirements","value":{"start":"AfterApproval","podSecurity":"baseline"}},
		{"op":"add","path":"/spec/unmanagedWorkloads","value":{"action":"Deny","except":[{"name":"db","images":["`+harness.DbImage+`"]}]}}]`)
	framework.Eventually(t, "a Pod is refused", func() error {
		pod := harness.Object(t, harness.OtherPod("registry/evil", "", "", ""))
		if _, err := s.Admin.Resource("pods", s.Namespace).Create(framework.Context(), pod, metav1.CreateOptions{DryRun: harness.DryRun}); !strings.Contains(harness.Text(err), "of ApprovalPolicy "+s.Namespace) {
			return fmt.Errorf("got the error %q", harness.Text(err))
		}
		return nil
	})
	warns(harness.UnmanagedWorkload("Deployment", "evil", "{app: evil}", "registry/evil"), "Deployment evil belongs to no Release yet, so it cannot run")
	framework.ExpectDenied(t, "a change that would end the Pods of a StatefulSet", s.TryApply(t, "dev", queue("v2")),
		"You cannot change the Pods of StatefulSet queue")
	s.Apply(t, "dev", queue("v1"))
	db := harness.UnmanagedWorkload("StatefulSet", "db", "{app: db}", harness.DbImage)
	warns(harness.Transform(db, harness.First("spec.template.spec.containers", "args", []any{"sh"})),
		`no Release, so it cannot run (ApprovalPolicy `+s.Namespace+`). Exception db lacks "sh" in commands`, harness.DryRun...)
	warns(harness.Transform(db, harness.Set("spec.template.spec.hostPID", true)), "StatefulSet db has an exception, but starts no Pod, because it does not meet the Pod Security level", harness.DryRun...)
	_, err := s.Admin.Resource("pods", s.Namespace).Create(framework.Context(), harness.Object(t, harness.OtherPod(harness.DbImage, "", "hostPID: true,", "")),
		metav1.CreateOptions{DryRun: harness.DryRun})
	framework.ExpectDenied(t, "sec/711 an exception with the processes of its node", err, "requires the Pod Security level baseline")
	warns(strings.Replace(db, "StatefulSet", "Deployment", 1), "")

	pinned := func(digit string) string { return "countersign.local/demoapp@sha256:" + strings.Repeat(digit, 64) }
	warns(harness.UnmanagedWorkload("Deployment", "shop", "{app: shop}", pinned("5")), "Deployment shop belongs to no Release yet")
	s.Apply(t, "dev", harness.Object(t, "{apiVersion: countersign.dev/v1alpha2, kind: Release, metadata: {name: shop, namespace: "+s.Namespace+
		"}, spec: {workloads: [{name: shop}], services: [{name: shop}], previewReplicas: 0}}"))
	s.AwaitDigest(t)
	heard := &harness.Warnings{}
	s.CaptureWarnings(t, "dev", heard)
	probed := harness.First("spec.template.spec.containers", "readinessProbe", harness.FieldsOf{"tcpSocket": harness.FieldsOf{"port": int64(8080)}})
	s.Apply(t, "dev", harness.Object(t, harness.Transform(harness.UnmanagedWorkload("Deployment", "shop", "{app: shop}", pinned("6")),
		harness.All(probed, harness.Set("metadata.namespace", s.Namespace)))))
	if got := strings.Join(heard.All(), "\n"); strings.Contains(got, "no Release") {
		t.Errorf("a Deployment that a Release names gets the warnings %q", got)
	}
	s.Await(t, "the new template is the candidate", func(r *v1alpha2.Release) bool {
		return r.Status.Candidate != nil && r.Status.Candidate.Digest != "" && r.Status.RevisionNumber > 1
	})
	digest := s.AwaitDigest(t)
	s.PromoteCandidate(t, digest)

	framework.Eventually(t, "only the older Pod, the exception and the Release run", func() error {
		apps := map[string]bool{}
		for _, pod := range s.List(t, "pods") {
			if app := pod.GetLabels()["app"]; app != "redis" || pod.GetName() == running && pod.GetDeletionTimestamp() == nil {
				apps[app] = true
			}
		}
		if got := fmt.Sprint(apps); got != "map[db:true redis:true shop:true]" {
			return errors.New(got)
		}
		return nil
	})
	doctor("no Release runs: deployment/redis. They keep running, but ApprovalPolicy " + s.Namespace + " denies their replacements")
}
