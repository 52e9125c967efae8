// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/advice"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// TestAdvice follows the rows of package advice under each sample policy. It makes a mistake, does what the message says, and expects
// that the problem ends. It takes each command from the real message, and fills in only the placeholders.
func TestAdvice(t *testing.T) {
	t.Parallel()
	rows, err := advice.Table()
	framework.Must(t, err)
	for _, sample := range []string{"light", "regulated"} {
		join := func(name string, follow func(reader, *testing.T)) {
			t.Run(sample+"/"+name, func(t *testing.T) {
				harness.SharedPool.Join(t)
				follow(openReader(t, sample), t)
			})
		}
		var manifests, commands []advice.Row
		for _, row := range rows {
			switch {
			case row.Only != "" && row.Only != sample:
			case row.Mistake != nil:
				manifests = append(manifests, row)
			case row.Run != "":
				commands = append(commands, row)
			case row.Scenario != "":
				join(row.Scenario, func(s reader, t *testing.T) {
					adviceScenarios[row.Scenario](s, t)
					wantsAdvice(t, row, strings.Join(*s.seen, "\n"))
				})
			}
		}
		join("manifests and commands", func(s reader, t *testing.T) {
			s.fixManifests(t, manifests)
			s.followCommands(t, commands)
		})
	}
}

func wantsAdvice(t *testing.T, row advice.Row, output string) {
	t.Helper()
	for _, fragment := range row.Fragments() {
		if !advice.Shows(output, fragment) {
			t.Errorf("want %q in:\n%s", fragment, output)
		}
	}
}

// reader has the application of the guides: a Service, a Deployment, and a Release that lists both.
type reader struct {
	harness.Team
	plugin      *harness.PluginCommand
	isRegulated bool
	// approvers satisfy the policy. An unknown author also needs extraApprover.
	approvers     []string
	extraApprover string
	// seen has the outputs and the messages so far.
	seen         *[]string
	kubectlCache string
}

// sampleObservation replaces the minimum of the sample regulated, so that no test waits a minute for each promotion.
const sampleObservation = int64(2)

func openReader(t *testing.T, sample string) reader {
	t.Helper()
	base := harness.OpenShop(t)
	s := reader{Shop: base, plugin: harness.NewPlugin(t, base), seen: new([]string), kubectlCache: t.TempDir()}
	s.Allow(t, s.Namespace, "edit", "group:developers")
	service := s.ServiceInGit(t)
	harness.Set("spec.selector", harness.FieldsOf{"app": harness.ShopName})(service)
	s.CreateAsDev(t, service)

	raw, err := os.ReadFile(filepath.Join(harness.ConfigDirectory, "samples", "policies", sample+".yaml"))
	framework.Must(t, err)
	objects := harness.Documents(t, raw)
	policy := objects[0]
	harness.Set("spec.namespaces", []any{s.Namespace})(policy)
	s.approvers = []string{"dana"}
	s.extraApprover = "mallory"
	s.isRegulated = sample == "regulated"
	if s.isRegulated {
		s.approvers = []string{"alice", "bob"}
		s.extraApprover = "quinn"
		objects[1].SetName(s.Namespace)
		s.Create(t, objects[1])
		harness.Set("spec.requirements.checkTemplates", []any{s.Namespace})(policy)
		harness.Set("spec.requirements.minObservationSeconds", sampleObservation)(policy)
	}
	spec, err := json.Marshal(policy.Object["spec"])
	framework.Must(t, err)
	s.Repolicy(t, fmt.Sprintf(`[{"op":"replace","path":"/spec","value":%s}]`, spec))
	s.Allow(t, s.Namespace, "countersign-release-approver", "group:sre-oncall")
	s.AwaitValid(t, "True", "")
	return s
}

// restricted lets a container meet the Pod Security level of the sample regulated.
func restricted() harness.FieldsOf {
	return harness.FieldsOf{
		"runAsNonRoot": true, "allowPrivilegeEscalation": false,
		"capabilities": harness.FieldsOf{"drop": []any{"ALL"}}, "seccompProfile": harness.FieldsOf{"type": "RuntimeDefault"},
	}
}

// meetPolicy gives a Release the tests that the policy requires.
func (s reader) meetPolicy(o *unstructured.Unstructured) {
	harness.Set("spec.observationSeconds", sampleObservation)(o)
	if s.isRegulated {
		harness.Checks("prePromotion", harness.FieldsOf{"name": "healthy", "templateRef": harness.FieldsOf{"name": s.Namespace}})(o)
	}
}

func (s reader) releaseManifest(t *testing.T, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	return s.ManifestInGit(t, "v1", harness.Drop("spec.template"), harness.Drop("spec.replicas"), harness.ListsBlueGreen(harness.ShopName), s.meetPolicy, harness.All(changes...))
}

func (s reader) deploymentManifest(t *testing.T, version string, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	secure := harness.First("spec.template.spec.containers", "securityContext", restricted())
	return s.Deployment(t, harness.ShopName, version, harness.Set("spec.replicas", int64(1)), secure, harness.All(changes...))
}

func (s reader) applyDeployment(t *testing.T, version string, changes ...func(*unstructured.Unstructured)) {
	t.Helper()
	s.Apply(t, "dev", s.deploymentManifest(t, version, changes...))
}

// installFirstVersion applies v1. The changes are for the Release.
func (s reader) installFirstVersion(t *testing.T, changes ...func(*unstructured.Unstructured)) {
	t.Helper()
	s.Apply(t, "dev", s.releaseManifest(t, changes...))
	s.applyDeployment(t, "v1")
}

// awaitVersion waits until a version awaits approval, and returns its digest.
func (s reader) awaitVersion(t *testing.T, version string) (digest string) {
	t.Helper()
	return s.Await(t, version+" awaits approval", func(r *v1alpha2.Release) bool {
		candidate := r.Status.Candidate
		isCurrent := candidate != nil && candidate.Version == version && candidate.ObservedGeneration == r.Generation
		isTested := isCurrent && (candidate.TestTime != nil || s.isRegulated)
		return isTested && candidate.Digest != "" && r.Status.Phase == v1alpha2.PhaseAwaitingApproval
	}).Status.Candidate.Digest
}

// promoteVersion uses only the approvals that the rules require, and those of more people.
func (s reader) promoteVersion(t *testing.T, version string, more ...string) {
	t.Helper()
	digest := s.awaitVersion(t, version)
	for _, approver := range slices.Concat(more, s.approvers) {
		s.Approve(t, approver, digest)
	}
	s.AwaitActive(t, digest)
	s.awaitTraffic(t, version, 1)
	s.AwaitStable(t)
}

// awaitTraffic waits until the Service leads to a number of Pods that all run one version. It does not read the Release.
func (s reader) awaitTraffic(t *testing.T, version string, pods int) {
	t.Helper()
	admin := s.Client(t, framework.Admin)
	framework.Eventually(t, fmt.Sprintf("the Service leads to %d Pods of %s", pods, version), func() error {
		var list discoveryv1.EndpointSliceList
		ofService := client.MatchingLabels{discoveryv1.LabelServiceName: harness.ShopName}
		if err := admin.List(framework.Context(), &list, client.InNamespace(s.Namespace), ofService); err != nil {
			return err
		}
		var tags []string
		for _, slice := range list.Items {
			for _, endpoint := range slice.Endpoints {
				var pod corev1.Pod
				key := client.ObjectKey{Namespace: s.Namespace, Name: endpoint.TargetRef.Name}
				if err := admin.Get(framework.Context(), key, &pod); err != nil {
					return err
				}
				image, _, _ := strings.Cut(pod.Spec.Containers[0].Image, "@")
				tags = append(tags, image[strings.LastIndex(image, ":")+1:])
			}
		}
		if !slices.Equal(tags, slices.Repeat([]string{version}, pods)) {
			return fmt.Errorf("it leads to %v", tags)
		}
		return nil
	})
}

// awaitMessage waits until a condition of the newest spec has a text, and returns its whole message.
func (s reader) awaitMessage(t *testing.T, conditionType, part string) string {
	t.Helper()
	release := s.Await(t, fmt.Sprintf("%s says %q", conditionType, part), func(r *v1alpha2.Release) bool {
		c := meta.FindStatusCondition(r.Status.Conditions, conditionType)
		return c != nil && c.ObservedGeneration == r.Generation && strings.Contains(c.Message, part)
	})
	message := meta.FindStatusCondition(release.Status.Conditions, conditionType).Message
	t.Logf("%s: %s", conditionType, message)
	return s.see(message)
}

// see notes that the user has read a message.
func (s reader) see(message string) string {
	*s.seen = append(*s.seen, message)
	return message
}

// try runs a command line of kubectl or of the plugin.
func (s reader) try(t *testing.T, user, line string) (out string, succeeded bool) {
	t.Helper()
	if arguments, isPlugin := strings.CutPrefix(line, "kubectl countersign "); isPlugin {
		out, succeeded = s.plugin.Run(t, user, harness.Words(arguments)...)
		return s.see(out), succeeded
	}
	out, err := s.ShellWithCache(t, user, line, s.kubectlCache)
	return s.see(out), err == nil
}

// fail runs a command line once, and expects it to fail with a text.
func (s reader) fail(t *testing.T, user, line, part string) string {
	t.Helper()
	out, succeeded := s.try(t, user, line)
	if succeeded || !strings.Contains(harness.Unwrap(out), part) {
		t.Fatalf("%s runs %s, which should fail with %q:\n%s", user, line, part, out)
	}
	return out
}

// run runs a command line once, and expects it to succeed.
func (s reader) run(t *testing.T, user, line string) string {
	t.Helper()
	out, succeeded := s.try(t, user, line)
	if !succeeded {
		t.Fatalf("%s runs %s, which fails:\n%s", user, line, out)
	}
	return out
}

// awaitOutput repeats a command line until it has a result and prints a text, because RBAC and admission read from caches.
// The command must be idempotent.
func (s reader) awaitOutput(t *testing.T, user, line string, succeeds bool, part string) (out string) {
	t.Helper()
	framework.Eventually(t, fmt.Sprintf("%s prints %q", line, part), func() error {
		var succeeded bool
		out, succeeded = s.try(t, user, line)
		if succeeded != succeeds || !strings.Contains(harness.Unwrap(out), part) {
			return errors.New(out)
		}
		return nil
	})
	return out
}

// findInMessage returns the first group of a regular expression.
func findInMessage(t *testing.T, message, pattern string) string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(message)
	if match == nil {
		t.Fatalf("nothing matches %s in:\n%s", pattern, message)
	}
	return match[1]
}

// commandAfter returns the command that follows some words of a message, up to the end of its clause or line.
func commandAfter(t *testing.T, message, lead string) string {
	t.Helper()
	return findInMessage(t, message, `(?m)`+regexp.QuoteMeta(lead)+`:?\s+(kubectl .*?)(?:[.;] |\.?$)`)
}

// documentedCommand returns the command that the reference of reasons suggests.
func (s reader) documentedCommand(t *testing.T, reason string) string {
	t.Helper()
	source, err := os.ReadFile(filepath.Join(framework.Root(t), "api", "v1alpha2", "conditions.go"))
	framework.Must(t, err)
	command := findInMessage(t, string(source), `// Run: (.*)\n\tReason`+reason+` = `)
	return strings.NewReplacer("RELEASE", harness.ShopName, "NAMESPACE", s.Namespace, "POLICY", s.Namespace).Replace(command)
}

// applyLine returns the command line that applies a manifest.
func applyLine(t *testing.T, o *unstructured.Unstructured, flags string) string {
	t.Helper()
	encoded, err := o.MarshalJSON()
	framework.Must(t, err)
	return fmt.Sprintf("kubectl apply %s -f - <<'END'\n%sEND", flags, encoded)
}

func approveLine(digest string) string {
	return "kubectl annotate release shop " + v1alpha2.ApproveAnnotation + "=" + digest
}
