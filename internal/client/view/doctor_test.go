// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"os"
	"strings"
	"testing"
	"unicode/utf8"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/client/rights"
	"github.com/countersign/countersign/internal/workload/unmanaged"
)

// troubledInstallation has many findings, with names of a given length.
func troubledInstallation(nameLength int) *Installation {
	name := strings.Repeat("n", nameLength)
	return &Installation{
		Namespace: name, OperatorNamespace: name, Unlabeled: true,
		Processes: []appsv1.Deployment{{Name: OperatorName, Namespace: name}},
		Policies: []approval.Policy{{
			Name: name, Rules: []approval.Rule{{Groups: []string{name}}}, BreakGlass: &approval.BreakGlass{Groups: []string{name}},
		}},
		Releases: []v1alpha2.Release{{}},
		Endpoints: []Endpoints{{
			Release:  &v1alpha2.Release{Name: name},
			Services: map[string]*corev1.Service{name: {ObjectMeta: metav1.ObjectMeta{Name: name}}},
		}},
		Others: &Others{Namespace: name, Workloads: map[string]unmanaged.Proposal{
			name: {WorkloadException: v1alpha2.WorkloadException{Name: "db", Commands: []string{name + "\n  pass  forged"}}}, name + "2": {},
		}},
		Records: RecordStore{Size: 80, Limit: 100},
	}
}

func TestDoctorFitsIn120Columns(t *testing.T) {
	for nameLength := 1; nameLength <= 253; nameLength += 6 {
		installed := troubledInstallation(nameLength)
		installed.Releases[0].Status.Warnings = []string{strings.Repeat("größer ", 60) + strings.Repeat("\x1b", 80) + "\n  pass  forged END"}
		c := CheckupOf(installed)
		c.Findings[0].Grants = []rights.Grant{{Subject: rights.Object{Kind: "Group", Name: installed.Namespace}}}
		text := c.Text(Style{})
		for line := range strings.SplitSeq(text, "\n") {
			if utf8.RuneCountInString(line) > 120 || strings.HasPrefix(line, "  pass  forged") {
				t.Fatalf("with names of %d characters, doctor prints the line\n%s", nameLength, line)
			}
		}
		if strings.Count(text, "größer") != 60 || !strings.Contains(text, "END") {
			t.Fatalf("a part of the message is lost:\n%s", text)
		}
	}
}

func TestAWrappedCommandStillWorks(t *testing.T) {
	const command = "kubectl create rolebinding approvers -n shop --clusterrole=countersign-release-approver --group=qa"
	lines := Finding{Command: command}.lines(50)
	inShell := strings.ReplaceAll(strings.Join(lines, "\n"), "\\\n", "")
	if strings.Contains(inShell, "\n") || strings.Join(strings.Fields(inShell), " ") != command || len(lines) < 3 {
		t.Errorf("the lines are %q", lines)
	}
}

func TestEachWarningOfDoctorHasARemedy(t *testing.T) {
	withoutPermissions := &Installation{
		PoliciesHidden: true, HiddenRBAC: []string{"rolebindings"},
		Unread: map[string]string{GuardProcesses: "x", GuardSelfTest: "x", GuardPodSecurity: "x"},
	}
	for _, installed := range []*Installation{troubledInstallation(4), withoutPermissions, {}} {
		for _, f := range CheckupOf(installed).Findings {
			needsRemedy := f.State == StateFail || f.State == StateWarn
			if needsRemedy && f.Remedy == "" {
				t.Errorf("%+v has no remedy", f)
			}
		}
	}
}

func TestDoctorWarnsIfItCannotListRoutes(t *testing.T) {
	visible := CheckupOf(&Installation{}).Count(StateWarn)
	if hidden := CheckupOf(&Installation{HiddenRoutes: []string{"ingresses"}}).Count(StateWarn); hidden != visible+1 {
		t.Errorf("doctor has %d warnings, and %d if it can list routes", hidden, visible)
	}
}

func TestPreflightSupportsTheVersionsOfTheChart(t *testing.T) {
	chart, err := os.ReadFile("../../../charts/countersign/Chart.yaml")
	if err != nil || !strings.Contains(string(chart), `kubeVersion: ">=`+OldestKubernetes+`.0-0"`) {
		t.Errorf("the chart does not require Kubernetes %s (%v)", OldestKubernetes, err)
	}
	for version, failures := range map[string]int{"v1.31.9": 1, "v1.32.0-eks-1": 0, "v1.34.1+k3s1": 0, "v1.32.0-gke.1": 0, "": 1} {
		if got := PreflightOf(Server{Version: version}, Installation{Person: &Person{}}).Count(StateFail); got != failures {
			t.Errorf("%q has %d failures, want %d", version, got, failures)
		}
	}
}
