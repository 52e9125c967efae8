// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	rbac "github.com/countersign/countersign/internal/client/rights"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestDoctorNamesEachWayAndItsRemedy gives one ServiceAccount one right after the other. Each time, the account makes its write, doctor
// names it, and the printed remedy ends that. The writes are dry runs, which pass RBAC and admission.
func TestDoctorNamesEachWayAndItsRemedy(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	s.Promote(t, "v1")
	plugin := harness.NewPlugin(t, s)
	cacheDir := t.TempDir()
	kubectl := func(command string) (string, error) {
		args := append([]string{"--cache-dir", cacheDir, "-n", s.Namespace}, harness.Words(command)...)
		out, err := s.TryKubectl(t, framework.Admin, args...)
		return strings.TrimSpace(out), err
	}
	must := func(t *testing.T, command string) string {
		t.Helper()
		out, err := kubectl(command)
		if err != nil {
			t.Fatalf("kubectl %s: %s", command, out)
		}
		return out
	}
	must(t, "create serviceaccount insider")
	insider := rbac.Object{Kind: "ServiceAccount", Namespace: s.Namespace, Name: "insider"}
	asInsider := "--context=dev --token=" + must(t, "create token insider") + " "
	awaitWrite := func(t *testing.T, write string, isAllowed bool) {
		t.Helper()
		framework.Eventually(t, fmt.Sprintf("kubectl %s is allowed: %t", write, isAllowed), func() error {
			out, _ := kubectl(asInsider + write)
			isRefused := regexp.MustCompile(`(?i)forbidden|denied`).MatchString(out)
			hasPassed := strings.Contains(out, "dry run") || (strings.HasPrefix(write, "exec") && !isRefused) // no kubelet answers
			if hasPassed == isAllowed && isRefused != isAllowed {
				return nil
			}
			return errors.New("it prints: " + out)
		})
	}
	findWay := func(t *testing.T, name string) (view.Finding, *rbac.Grant) {
		t.Helper()
		var checkup view.Checkup
		if err := json.Unmarshal([]byte(plugin.Says(t, "admin", true, harness.Words("doctor -o json"))), &checkup); err != nil {
			t.Fatal(err)
		}
		for _, way := range checkup.Findings {
			for _, grant := range way.Grants {
				if way.Name == name && grant.Subject == insider {
					return way, &grant
				}
			}
		}
		return view.Finding{}, nil
	}

	const (
		dryRun  = " --dry-run=server"
		rules   = "rules: [{name: qa, requiredApprovals: 1, groups: [qa]}]"
		waits   = rules + ", requirements: {start: AfterApproval}"
		refuses = waits + ", unmanagedWorkloads: {action: Deny}"
		redis   = "registry.example.com/redis@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
		runPod  = "run other --image=" + redis + dryRun
	)
	rule := func(verbs, group, resources string) string {
		return fmt.Sprintf("{verbs: [%s], apiGroups: ['%s'], resources: [%s]}", verbs, group, resources)
	}
	here := s.Namespace
	pod := s.PodNames(t, string(s.Release(t).Status.Active.Color))[0]
	for i, tc := range []struct{ way, policy, namespace, rules, write string }{
		{"routes", rules, here, rule("create", "networking.k8s.io", "ingresses"), "create ingress shop --default-backend=shop-preview:80" + dryRun},
		{"deletion", rules, here, rule("delete", "countersign.dev", "releases"), "delete release shop" + dryRun},
		{"ServiceAccounts", rules, here, rule("impersonate", "", "serviceaccounts"), "--as=system:serviceaccount:" + here + ":bot create configmap x" + dryRun},
		{"escalation", rules, here, rule("create, bind", "rbac.authorization.k8s.io", "rolebindings, clusterroles"), "create rolebinding x --clusterrole=admin --user=x" + dryRun},
		{"system namespaces", rules, "kube-system", rule("create", "apps", "deployments"), "-n kube-system create deployment x --image=x" + dryRun},
		{"policy owners", rules, "", rule("delete", "countersign.dev", "approvalpolicies"), "delete approvalpolicy " + here + dryRun},
		{"impersonation", rules, "", rule("impersonate", "", "users, groups"), "--as=x --as-group=system:masters create configmap x" + dryRun},
		{"administrators", rules, "", rule("delete", "admissionregistration.k8s.io", "'*'"), "delete validatingadmissionpolicy votes-are-personal.countersign.dev" + dryRun},
		{"other Pods", rules, here, rule("create", "", "pods"), runPod},
		{"exceptions", waits + ", unmanagedWorkloads: {action: Deny, except: [{name: redis, images: ['" + redis + "']}]}", here, rule("create", "", "pods"), runPod},
		{"debugging", refuses, here, rule("debug", "countersign.dev", "releases") + "," + rule("get, create", "", "pods, pods/exec"), "exec " + pod + " -- true"},
	} {
		t.Run(tc.way, func(t *testing.T) {
			s.SetPolicy(t, tc.policy)
			name := fmt.Sprint(here, "-", i)
			s.InstallObjects(t, harness.Object(t,
				"{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: "+name+"}, rules: ["+tc.rules+"]}"))
			defer must(t, "delete clusterrole "+name)
			binding := "clusterrolebinding " + name
			if tc.namespace != "" {
				binding = "rolebinding " + name + " -n " + tc.namespace
			}
			must(t, "create "+binding+" --clusterrole="+name+" --serviceaccount="+here+":insider")
			defer must(t, "delete "+binding)
			awaitWrite(t, tc.write, true)

			way, grant := findWay(t, tc.way)
			switch {
			case grant == nil:
				t.Fatal("doctor does not name the account")
			case strings.HasPrefix(way.Remedy, "remove each subject from its binding"):
				printed := grant.Binding
				must(t, fmt.Sprintf(`patch %s %s -n %s --type=merge -p {"subjects":null}`, printed.Kind, printed.Name, cmp.Or(printed.Namespace, here)))
			case strings.HasPrefix(way.Remedy, "set unmanagedWorkloads.action: Deny and requirements.start: AfterApproval"), strings.HasPrefix(way.Remedy, "remove unmanagedWorkloads.except"):
				s.SetPolicy(t, refuses)
			default:
				t.Fatalf("the test cannot follow the remedy %q", way.Remedy)
			}
			awaitWrite(t, tc.write, false)
			if _, grant := findWay(t, tc.way); grant != nil {
				t.Errorf("doctor still names %v", grant)
			}
		})
	}

	t.Run("candidates", func(t *testing.T) { // The remedy allows the write, and keeps its Pods from starting.
		s.SetPolicy(t, rules)
		s.Apply(t, "dev", s.ManifestInGit(t, "v2"))
		s.AwaitTested(t)
		plugin.Says(t, "admin", true, harness.Words("doctor"), "- group developers (RoleBinding "+here+"/countersign-release-author", "set requirements.start: AfterApproval")
		s.SetPolicy(t, waits)
		color := string(s.Release(t).Status.Candidate.Color)
		s.AwaitPods(t, color, 0)
	})
	t.Run("groups", func(t *testing.T) {
		s.SetPolicy(t, rules+", breakGlass: {groups: [night-shift]}")
		out := plugin.Says(t, "admin", true, harness.Words("doctor"), "A policy needs group night-shift")
		command := regexp.MustCompile(`create rolebinding .*`).FindString(strings.ReplaceAll(out, "\\\n", ""))
		must(t, strings.ReplaceAll(command, `"`, ""))
		plugin.Says(t, "admin", true, harness.Words("doctor"), "night-shift, qa can read revisions")
	})
	t.Run("without rights", func(t *testing.T) {
		if out := plugin.Says(t, "alice", true, harness.Words("doctor"), "warn your permissions", "You cannot see who can"); strings.Contains(out, "RBAC lets only") {
			t.Errorf("doctor judges bindings that it has not read:\n%s", out)
		}
	})
}
