// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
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
	"github.com/countersign/countersign/test/framework"
)

// TestAdvice makes the mistakes that the guides and samples invite. Each case does what the message says, and expects that the
// problem ends. It takes each command from the real message, and fills in only the placeholders.
func TestAdvice(t *testing.T) {
	for _, tc := range []struct {
		problem string
		follow  func(reader, *testing.T)
	}{
		{"an approval has expired", reader.renewApproval},
		{"no policy covers the namespace", reader.addNamespaceToPolicy},
		{"objects are missing", reader.createMissingObjects},
		{"a live ConfigMap has an unknown author", reader.resolveLiveConfig},
		{"a hook was not applied", reader.applyMissingHook},
		{"the chart has no hook", reader.markHookOptional},
		{"requirements are not met", reader.meetRequirements},
		{"an unmanaged Pod is denied", reader.allowUnmanagedPod},
		{"a RoleBinding is missing", reader.bindRoles},
		{"an administrator cannot approve", reader.bindApprovalRole},
		{"an approval is denied", reader.correctApprovals},
		{"the promotion is on hold", reader.liftHolds},
		{"the candidate is halted", reader.retryCandidate},
		{"the version was rolled back", reader.continueAfterRollback},
		{"a break-glass review is pending", reader.reviewBreakGlass},
		{"a managed Deployment cannot be changed", reader.changeOwnDeployment},
		{"a value has the wrong type", reader.correctTypes},
		{"the Release was deleted", reader.leaveAfterDeletion},
	} {
		t.Run(tc.problem, func(t *testing.T) {
			sharedPool.join(t)
			tc.follow(openReader(t), t)
		})
	}
}

// reader has the application of the guides: a Service, a Deployment, and a Release that lists both.
type reader struct {
	team
	plugin *pluginCommand
}

func openReader(t *testing.T) reader {
	t.Helper()
	s := openShop(t)
	s.allow(t, s.Namespace, "edit", "group:developers")
	service := s.serviceInGit(t)
	set("spec.selector", fieldsOf{"app": shopName})(service)
	s.createAsDev(t, service)
	return reader{team: team{shop: s}, plugin: newPlugin(t, s)}
}

func (s reader) releaseManifest(t *testing.T, changes ...func(*unstructured.Unstructured)) *unstructured.Unstructured {
	return s.manifest(t, "v1", drop("spec.template"), drop("spec.replicas"), listsBlueGreen(shopName), all(changes...))
}

func (s reader) applyDeployment(t *testing.T, version string, changes ...func(*unstructured.Unstructured)) {
	t.Helper()
	s.Apply(t, "dev", s.deployment(t, shopName, version, set("spec.replicas", int64(1)), all(changes...)))
}

// installFirstVersion applies v1. The changes are for the Release.
func (s reader) installFirstVersion(t *testing.T, changes ...func(*unstructured.Unstructured)) {
	t.Helper()
	s.Apply(t, "dev", s.releaseManifest(t, changes...))
	s.applyDeployment(t, "v1")
}

// awaitVersion waits until a version is tested and awaits approval, and returns its digest.
func (s reader) awaitVersion(t *testing.T, version string) (digest string) {
	t.Helper()
	return s.Await(t, version+" awaits approval", func(r *v1alpha2.Release) bool {
		candidate := r.Status.Candidate
		isCurrent := candidate != nil && candidate.Version == version && candidate.ObservedGeneration == r.Generation
		return isCurrent && candidate.Digest != "" && candidate.TestTime != nil && r.Status.Phase == v1alpha2.PhaseAwaitingApproval
	}).Status.Candidate.Digest
}

func (s reader) promoteVersion(t *testing.T, version string) {
	t.Helper()
	s.PromoteCandidate(t, s.awaitVersion(t, version))
	s.awaitTraffic(t, version, 1)
	s.AwaitStable(t)
}

// awaitTraffic waits until the Service leads to a number of Pods that all run one version. It does not read the Release.
func (s reader) awaitTraffic(t *testing.T, version string, pods int) {
	t.Helper()
	admin := s.Client(t, framework.Admin)
	framework.Eventually(t, fmt.Sprintf("the Service leads to %d Pods of %s", pods, version), func() error {
		var list discoveryv1.EndpointSliceList
		ofService := client.MatchingLabels{discoveryv1.LabelServiceName: shopName}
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
	return message
}

// try runs a command line of kubectl or of the plugin.
func (s reader) try(t *testing.T, user, line string) (out string, succeeded bool) {
	t.Helper()
	if arguments, isPlugin := strings.CutPrefix(line, "kubectl countersign "); isPlugin {
		return s.plugin.run(t, user, words(arguments)...)
	}
	out, err := s.shell(t, user, line)
	return out, err == nil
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
		if succeeded != succeeds || !strings.Contains(unwrap(out), part) {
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
	return strings.NewReplacer("RELEASE", shopName, "NAMESPACE", s.Namespace, "POLICY", s.Namespace).Replace(command)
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
