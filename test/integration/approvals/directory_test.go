// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package approvals

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// peopleJobSetup creates the repository of the policies. No test can reach GitHub, so gh answers from files.
const peopleJobSetup = `
git init -q --bare -b main origin.git && git clone -q origin.git checkout
mkdir checkout/policies && touch checkout/policies/README pulls
git -C checkout add . && git -C checkout -c user.name=a -c user.email=a@example.com commit -qm Begin
git -C checkout push -q origin HEAD:main
cat >gh <<'END'
#!/bin/sh
case "$1 $2" in
"api graphql") cat ../members.json ;;
"pr list") cat ../pulls ;;
"pr create") echo 1 >>../pulls ;;
esac
END
chmod +x gh
`

// peopleJob runs the sample workflow that writes the list of people.
type peopleJob struct {
	*testing.T
	dir string
}

func (j peopleJob) shell(script string, env ...string) (string, error) {
	cmd := exec.CommandContext(j.Context(), "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir = j.dir
	cmd.Env = slices.Concat(os.Environ(), env, []string{"PATH=" + j.dir + ":" + os.Getenv("PATH"), "GIT_CONFIG_GLOBAL=" + os.DevNull})
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return string(out), nil
}

// run plays the job for an organization with some developers, a bot, and an SSO name that no account has claimed.
func (j peopleJob) run(developers int) error {
	member := func(login string, id int) any {
		return harness.FieldsOf{"samlIdentity": harness.FieldsOf{"nameId": strings.ToLower(login) + "@example.com"}, "user": harness.FieldsOf{"login": login, "databaseId": id}}
	}
	members := []any{member("Acme-Updater", 9999), harness.FieldsOf{"samlIdentity": harness.FieldsOf{"nameId": "invited@example.com"}, "user": nil}}
	for id := developers; id > 0; id-- {
		members = append(members, member(fmt.Sprint("Dev", id), id))
	}
	var pages []byte
	for page := range slices.Chunk(members, 100) {
		nodes, _ := json.Marshal(page) // it has only plain values
		pages = fmt.Appendf(pages, `{"data": {"organization": {"samlIdentityProvider": {"externalIdentities": {"nodes": %s}}}}}`, nodes)
	}
	if err := os.WriteFile(filepath.Join(j.dir, "members.json"), pages, 0o600); err != nil {
		j.Fatal(err)
	}

	var workflow struct {
		Env  map[string]string
		Jobs map[string]struct{ Steps []struct{ Run string } }
	}
	raw, err := os.ReadFile(filepath.Join(harness.ConfigDirectory, "samples", "directory", "people.yaml"))
	if err != nil {
		j.Fatal(err)
	}
	if err := yaml.Unmarshal(raw, &workflow); err != nil {
		j.Fatal(err)
	}
	var env []string
	for name, value := range workflow.Env {
		env = append(env, name+"="+value)
	}
	script := "cd checkout && git reset -q --hard origin/main\n"
	for _, step := range workflow.Jobs["people"].Steps {
		script += step.Run
	}
	_, err = j.shell(script, env...)
	return err
}

// TestAJobListsFourHundredPeople checks that the API server and the webhook accept what the sample job writes, and that the
// sample policy for code reviews then counts the people in each of these policies.
func TestAJobListsFourHundredPeople(t *testing.T) {
	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip("the workflow needs jq on the PATH")
	}
	plane := harness.SharedPool.Join(t)
	j := peopleJob{t, t.TempDir()}
	if _, err := j.shell(peopleJobSetup); err != nil {
		t.Fatal(err)
	}
	for _, developers := range []int{399, 400} {
		if err := j.run(developers); err != nil {
			t.Fatal(err)
		}
	}
	for _, developers := range []int{0, 1793} {
		if err := j.run(developers); err == nil || !strings.Contains(err.Error(), "but expected 1 to") {
			t.Errorf("with %d developers, the job must fail: %v", developers, err)
		}
	}
	if pulls, err := j.shell("cat pulls"); err != nil || pulls != "1\n" {
		t.Errorf("the job must open one pull request, and then update it: %q, %v", pulls, err)
	}

	written, err := j.shell("git -C origin.git show people:policies/people.yaml")
	if err != nil {
		t.Fatal(err)
	}
	rules, err := os.ReadFile(filepath.Join(harness.ConfigDirectory, "samples", "policies", "code-reviews.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var all []v1alpha2.ApprovalPolicy
	for _, o := range append(harness.Documents(t, []byte(written)), harness.Documents(t, rules)...) {
		accepted, err := plane.Admin.Of(o).Create(framework.Context(), o, metav1.CreateOptions{DryRun: harness.DryRun, FieldValidation: "Strict"})
		if err != nil {
			t.Fatalf("policy %s: %v", o.GetName(), err)
		}
		var policy v1alpha2.ApprovalPolicy
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(accepted.Object, &policy); err != nil {
			t.Fatal(err)
		}
		all = append(all, policy)
	}
	if len(all) != 3 || len(all[0].Spec.People) != 256 || len(all[1].Spec.People) != 144 {
		t.Fatalf("the job must write two policies, with 256 and 144 people:\n%s", written)
	}

	for _, c := range []struct{ author, reviewer, problem string }{
		{"github:dev400#400", "github:dev1#1", ""},
		{"github:dev1#1", "github:dev400#400", ""},
		{"dev400@example.com", "github:dev400#400", "is one of its authors"},
		{"github:dev1#1", "github:acme-updater#9999", "no policy lists its reviewer"},
	} {
		change := v1alpha2.Change{Authors: []string{c.author}, Reviewers: []string{c.reviewer}}
		teams := map[string][]string{"github:acme/developers": change.Reviewers}
		got := approval.CountReviews(approval.Applicable(all, "app-shop"), []v1alpha2.Change{change}, teams, nil)
		if (len(got.Rules) == 1) != (c.problem == "") || !strings.Contains(got.Problem, c.problem) {
			t.Errorf("%s reviews %s: the review meets %v: %s", c.reviewer, c.author, got.Rules, got.Problem)
		}
	}
}
