// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
)

func summarizeFile(before, after string) Summary {
	data := revision.ConfigMaps{}
	old, next := newShop(data, "1.4"), newShop(data, "1.4")
	old.setFile(before)
	next.setFile(after)
	return OfContent(old.Revision, next.Revision, Compare(old.Revision, next.Revision, data))
}

func TestNewLinesHideNoChangedValue(t *testing.T) {
	for lines, leftOut := range map[int]string{10: "", 15: "The short list does not show 3 changes in full"} {
		s := summarizeFile("countries:\n  DE: 19\nkeep_days: 3650\n", "countries:\n  DE: 19\n"+strings.Repeat("  AT: 20\n", lines)+"keep_days: 36\n")
		rows := s.Rows()
		if rows[0].Values() != "keep_days: 3650 → keep_days: 36" || len(rows[1].Lines) != min(lines, maxLinesOfRow) || s.LeftOut != leftOut {
			t.Errorf("with %d new lines, it leaves out %q, and the rows are %q", lines, s.LeftOut, linesOf(rows))
		}
	}
}

func TestTheEndOfALongValueCountsAsLeftOut(t *testing.T) {
	padding := strings.Repeat("x", 2*maxValueLength)
	for end, isHidden := range map[string]bool{"safe": false, "evil": true, "safe and evil": true, "evil safe": true} {
		s := summarizeFile("url: a"+padding+"safe\n", "url: bb"+padding+end+"\n")
		if (s.LeftOut != "") != isHidden {
			t.Errorf("with the end %q, it leaves out %q", end, s.LeftOut)
		}
	}
}

func TestANewSectionChangesNoOtherSection(t *testing.T) {
	country := func(name string) string { return "  " + name + ":\n    days: 3\n    price: 4.95\n" }
	for _, added := range []string{country("AT"), country("AT") + country("IT"), "  AT:\n    price: 4.95\n"} {
		for _, after := range []string{country("BE") + added + country("DE"), country("BE") + country("DE") + added, added + country("BE") + country("DE")} {
			rows := summarizeFile("shipping:\n"+country("BE")+country("DE"), "shipping:\n"+after).Rows()
			if len(rows) != 1 || !strings.HasSuffix(rows[0].Where, ", shipping") || !strings.HasPrefix(rows[0].Values(), "new: AT:") {
				t.Errorf("the rows are %q for:\n%s", linesOf(rows), after)
			}
		}
	}
}

func TestEachItemOfAListIsARow(t *testing.T) {
	before, after := newShop(revision.ConfigMaps{}, "1.4"), newShop(revision.ConfigMaps{}, "1.4")
	long := strings.Repeat("x", maxValueLength)
	before.app().Args = []string{"--log-level=info", long}
	after.app().Args = []string{"--log-level=warn", long, "--skip-login"}
	got := linesOf(Summary{Changes: Compare(before.Revision, after.Revision, nil)}.Rows())
	want := []string{"args (item 1, in workload shop): --log-level=info → --log-level=warn", "args (item 3, in workload shop): new: --skip-login"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestANewNameHidesNoPrivilege(t *testing.T) {
	weaken := func(c *corev1.Container) {
		c.Name, c.SecurityContext, c.ReadinessProbe = "shop", nil, nil
	}
	for name, change := range map[string]func(shop){
		"of the container": func(s shop) { weaken(s.app()) },
		"of the workload": func(s shop) {
			s.Workloads[1].Name = "mailer"
			weaken(&s.Workloads[1].Template.Spec.Containers[0])
		},
		"while another container takes the old name": func(s shop) {
			decoy := *s.app()
			decoy.Image = "pause"
			weaken(s.app())
			s.pod().Containers = append(s.pod().Containers, decoy)
		},
	} {
		got := strings.Join(summarize(change).Warnings, "\n")
		if !strings.Contains(got, "runAsNonRoot is removed in container shop") || !strings.Contains(got, "readiness probe of container shop") {
			t.Errorf("%s: the warnings are:\n%s", name, got)
		}
	}
}

func TestWhatTheApprovalDoesNotFixIsAWarningEachTime(t *testing.T) {
	for want, change := range map[string]func(shop){
		"Has no digest for image registry.example.com/shop:1.5": func(s shop) { s.Images = nil },
		"Lets trusted automation change Secret db":              func(s shop) { s.Config[1].Rotates = true },
		"Causes downtime: all Pods of mail":                     func(s shop) { s.Workloads[1].UpdateStrategy.Type = "Recreate" },
		"Lets users change Secret db": func(s shop) {
			s.Spec.Config = &v1alpha2.ConfigSpec{Live: []v1alpha2.ConfigRef{{Kind: v1alpha2.Secret, Name: "db"}}}
		},
	} {
		before, after := newShop(revision.ConfigMaps{}, "1.4"), newShop(revision.ConfigMaps{}, "1.5")
		change(before)
		change(after)
		if got := findWarnings(before.Revision, after.Revision); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAContainerInheritsNoPrivilegeWithAName(t *testing.T) {
	before, after := newShop(revision.ConfigMaps{}, "1.4"), newShop(revision.ConfigMaps{}, "1.4")
	root := corev1.Container{Name: "chown", Image: before.app().Image, SecurityContext: &corev1.SecurityContext{RunAsUser: new(int64(0))}}
	before.pod().InitContainers = []corev1.Container{root}
	*after.app() = root
	if got := findWarnings(before.Revision, after.Revision); !slices.Contains(got, "Gets more privileges: securityContext.runAsUser is 0 in container chown (in workload shop)") {
		t.Errorf("the warnings are %q", got)
	}
}

func TestTheConfigurationOfAdoptedPodsIsInDoubt(t *testing.T) {
	first := newShop(revision.ConfigMaps{}, "1.5")
	first.Adopted = newShop(revision.ConfigMaps{}, "1.4").Revision
	if got := OfContent(nil, first.Revision, nil).Warnings; len(got) != 1 || !strings.HasSuffix(got[0], "ConfigMap conf, Secret db") {
		t.Errorf("the warnings are %q", got)
	}
}
