// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

// adviceScenarios are for the rows of TestAdvice that need their own Release.
var adviceScenarios = map[string]func(reader, *testing.T){
	"renewApproval":          reader.renewApproval,
	"addNamespaceToPolicy":   reader.addNamespaceToPolicy,
	"createMissingObjects":   reader.createMissingObjects,
	"useLiveConfig":          reader.useLiveConfig,
	"resolveLiveConfig":      reader.resolveLiveConfig,
	"applyMissingHook":       reader.applyMissingHook,
	"markHookOptional":       reader.markHookOptional,
	"meetRequirements":       reader.meetRequirements,
	"allowUnmanagedPod":      reader.allowUnmanagedPod,
	"bindRoles":              reader.bindRoles,
	"bindApprovalRole":       reader.bindApprovalRole,
	"correctApprovals":       reader.correctApprovals,
	"liftHolds":              reader.liftHolds,
	"retryFailedCheck":       reader.retryFailedCheck,
	"retryAbortedCandidate":  reader.retryAbortedCandidate,
	"continueAfterRollback":  reader.continueAfterRollback,
	"reviewBreakGlass":       reader.reviewBreakGlass,
	"changeOwnDeployment":    reader.changeOwnDeployment,
	"correctTypes":           reader.correctTypes,
	"leaveAfterDeletion":     reader.leaveAfterDeletion,
	"debugCopyOfPod":         reader.debugCopyOfPod,
	"passFreeze":             reader.passFreeze,
	"nameAuthorOfPipeline":   reader.nameAuthorOfPipeline,
	"turnOffOptionalObjects": reader.turnOffOptionalObjects,
}

// renewApproval is idle for a minute, which is the minimum of validFor.
func (s reader) renewApproval(t *testing.T) {
	s.ChangePolicy(t, `{"validFor": "1m"}`)
	s.installFirstVersion(t)
	digest := s.awaitVersion(t, "v1")
	s.run(t, "alice", approveLine(digest))
	s.Await(t, "the approval has expired", func(r *v1alpha2.Release) bool {
		return slices.ContainsFunc(r.Status.Votes, func(v v1alpha2.VoteStatus) bool {
			return strings.Contains(s.see(v.Message), "it has expired")
		})
	})

	s.run(t, "alice", "kubectl annotate release shop "+v1alpha2.WithdrawAnnotation+"="+digest)
	s.run(t, "alice", approveLine(digest))
	s.Approve(t, "bob", digest)
	s.awaitTraffic(t, "v1", 1)
}

func (s reader) addNamespaceToPolicy(t *testing.T) {
	s.ChangePolicy(t, `{"namespaces": ["not-`+s.Namespace+`"]}`)
	s.awaitOutput(t, "dev", applyLine(t, s.releaseManifest(t), "--dry-run=server"), true, "ask the platform team for one")
	s.installFirstVersion(t)
	s.awaitMessage(t, v1alpha2.ConditionApproved, "ask the platform team to add the namespace to one")

	s.run(t, "admin", s.documentedCommand(t, v1alpha2.ReasonNoPolicy))
	candidate := s.Await(t, "a policy judges the candidate", func(r *v1alpha2.Release) bool {
		reason := meta.FindStatusCondition(r.Status.Conditions, v1alpha2.ConditionApproved).Reason
		return reason != v1alpha2.ReasonNoPolicy && r.Status.Candidate != nil && r.Status.Candidate.Digest != ""
	}).Status.Candidate

	// The objects have known authors only if they were written before the namespace lost its label.
	if len(candidate.UnknownAuthors) == 0 {
		s.awaitOutput(t, s.approvers[0], approveLine(s.awaitVersion(t, "v1"))+" --dry-run=server", true, "")
		s.promoteVersion(t, "v1")
		return
	}
	if s.isRegulated {
		s.ChangePolicy(t, `{"unknownAuthorPolicy": "`+s.awaitRelaxedPolicy(t)+`"}`)
	}
	s.awaitOutput(t, s.extraApprover, approveLine(s.awaitVersion(t, "v1")), true, "")
	s.promoteVersion(t, "v1")
}

// awaitRelaxedPolicy returns the value of unknownAuthorPolicy that the status advises.
func (s reader) awaitRelaxedPolicy(t *testing.T) string {
	t.Helper()
	return findInMessage(t, s.awaitMessage(t, v1alpha2.ConditionApproved, "set unknownAuthorPolicy"), `set unknownAuthorPolicy to (\w+)`)
}

func (s reader) createMissingObjects(t *testing.T) {
	s.Apply(t, "dev", s.releaseManifest(t))
	s.awaitMessage(t, v1alpha2.ConditionStalled, "Deployment shop in spec.workloads does not exist. Create it in namespace "+s.Namespace)
	reads := func(extraIsOptional bool) func(*unstructured.Unstructured) {
		return harness.First("spec.template.spec.containers", "envFrom", []any{
			harness.FieldsOf{"configMapRef": harness.FieldsOf{"name": "settings"}},
			harness.FieldsOf{"secretRef": harness.FieldsOf{"name": "login"}},
			harness.FieldsOf{"secretRef": harness.FieldsOf{"name": "other", "optional": extraIsOptional}},
		})
	}
	s.applyDeployment(t, "v1", reads(false))

	for _, missing := range []string{"ConfigMap settings", "Secret login"} {
		_, message, _ := strings.Cut(s.awaitMessage(t, v1alpha2.ConditionStalled, missing+" does not exist"), missing)
		s.run(t, "dev", commandAfter(t, message, "or create it"))
	}
	harness.WantsOutput(t, s.awaitMessage(t, v1alpha2.ConditionStalled, "Secret other does not exist"), true, []string{"et optional: true there"})

	key := harness.FieldsOf{"configMapKeyRef": harness.FieldsOf{"name": "settings", "key": "level"}}
	readsKey := harness.First("spec.template.spec.containers", "env", []any{harness.FieldsOf{"name": "LEVEL", "valueFrom": key}})
	s.applyDeployment(t, "v1", reads(true), readsKey)
	edit := commandAfter(t, s.awaitMessage(t, v1alpha2.ConditionStalled, "ConfigMap settings has no key level"), "or add it")
	s.run(t, "dev", `KUBE_EDITOR="perl -pi -e 's/^kind:/data: {level: quiet}\nkind:/'" `+edit)
	s.promoteVersion(t, "v1")
}

var readsSettings = harness.First("spec.template.spec.containers", "envFrom", []any{harness.FieldsOf{"configMapRef": harness.FieldsOf{"name": "settings"}}})

func (s reader) useLiveConfig(t *testing.T) {
	s.Apply(t, "dev", s.releaseManifest(t))
	s.applyDeployment(t, "v1", readsSettings)
	const pattern = `add (\{.*?\}) to spec\.config\.live`
	entry := findInMessage(t, s.awaitMessage(t, v1alpha2.ConditionStalled, "ConfigMap settings does not exist"), pattern)
	live := harness.Set("spec.config.live", []any{harness.Object(t, "{apiVersion: v1, kind: Entry, entry: "+entry+"}").Object["entry"]})
	s.Apply(t, "dev", s.releaseManifest(t, live))
	s.WriteSettings(t, "dev", "one")
	s.promoteVersion(t, "v1", s.extraApprover)
}

// resolveLiveConfig has a policy that denies live objects, so no message may advise one.
func (s reader) resolveLiveConfig(t *testing.T) {
	s.Apply(t, "dev", s.releaseManifest(t))
	s.applyDeployment(t, "v1", readsSettings)
	if message := s.awaitMessage(t, v1alpha2.ConditionStalled, "settings does not exist"); strings.Contains(message, "config.live") {
		t.Errorf("the policy denies this advice: %s", message)
	}
	live := harness.Set("spec.config.live", []any{harness.FieldsOf{"kind": "ConfigMap", "name": "settings"}})
	s.Apply(t, "dev", s.releaseManifest(t, live))
	s.WriteSettings(t, "dev", "one")
	s.awaitMessage(t, v1alpha2.ConditionApproved, "remove it from spec.config.live")

	s.Apply(t, "dev", s.releaseManifest(t))
	s.promoteVersion(t, "v1")

	s.Apply(t, "dev", s.releaseManifest(t, live))
	s.applyDeployment(t, "v2", readsSettings)
	s.ChangePolicy(t, `{"unknownAuthorPolicy": "`+s.awaitRelaxedPolicy(t)+`"}`)
	s.awaitOutput(t, s.extraApprover, approveLine(s.awaitVersion(t, "v2")), true, "")
	s.promoteVersion(t, "v2")
}

func (s reader) awaitMissingHook(t *testing.T, part string) *v1alpha2.Release {
	t.Helper()
	s.installFirstVersion(t, harness.WithHookStep)
	return s.Await(t, "the status says: "+part, func(r *v1alpha2.Release) bool { return strings.Contains(s.see(r.Status.WaitingFor), part) })
}

func (s reader) markHookOptional(t *testing.T) {
	s.awaitMissingHook(t, "mark it as optional")
	optional := harness.First("spec.prePromotionJobs", "jobRef", harness.FieldsOf{"name": "migrate-*", "optional": true})
	s.Apply(t, "dev", s.releaseManifest(t, harness.WithHookStep, optional))
	s.promoteVersion(t, "v1")
}

func (s reader) applyMissingHook(t *testing.T) {
	before := s.awaitMissingHook(t, "apply the manifests again")
	s.RunHook(t, "v1")
	s.installFirstVersion(t, harness.WithHookStep)
	s.AwaitCandidateAfter(t, before.Status.RevisionNumber)
	s.promoteVersion(t, "v1")
}

func (s reader) meetRequirements(t *testing.T) {
	lax := harness.All(harness.Drop("spec.checks"), harness.Set("spec.observationSeconds", int64(1)))
	denial := s.awaitOutput(t, "dev", applyLine(t, s.releaseManifest(t, lax), "--dry-run=server"), false, "prePromotion does not use")
	stage := findInMessage(t, denial, `spec\.checks\.(\w+) does not use`)
	template := findInMessage(t, denial, `add a check with templateRef: \{name: (.*?)\}`)
	seconds, err := strconv.ParseInt(findInMessage(t, denial, `spec\.observationSeconds is 1; write at least (\d+)`), 10, 64)
	framework.Must(t, err)
	check := harness.Checks(stage, harness.FieldsOf{"name": "healthy", "templateRef": harness.FieldsOf{"name": template}})
	s.Apply(t, "dev", s.releaseManifest(t, lax, check, harness.Set("spec.observationSeconds", seconds)))
	s.applyDeployment(t, "v1", harness.First("spec.template.spec.containers", "securityContext", nil))

	message := s.awaitMessage(t, v1alpha2.ConditionStalled, "restricted")
	harness.WantsOutput(t, message, true, []string{"allowPrivilegeEscalation", "capabilities", "runAsNonRoot", "seccompProfile"})
	s.applyDeployment(t, "v1")
	s.promoteVersion(t, "v1")
}

func (s reader) allowUnmanagedPod(t *testing.T) {
	const start = "kubectl run db --image=" + harness.DbImage
	denial := s.awaitOutput(t, "dev", start+" --dry-run=server", false, "belongs to no Release")
	policy := findInMessage(t, denial, `an exception in unmanagedWorkloads\.except of ApprovalPolicy (\S+)`)
	s.run(t, "admin", "kubectl patch approvalpolicy "+policy+
		` --type=merge -p 'spec: {unmanagedWorkloads: {except: [{name: db, images: ["`+harness.DbImage+`"]}]}}'`)
	s.awaitOutput(t, "dev", start+" --dry-run=server", false, "Correct these fields")
	secure := harness.FieldsOf{"spec": harness.FieldsOf{"containers": []any{harness.FieldsOf{"name": "db", "securityContext": restricted()}}}}
	s.run(t, "dev", start+" --override-type=strategic --overrides='"+string(harness.Raw(t, secure))+"'")

	const exec = "kubectl exec db -- true"
	denial = s.awaitOutput(t, "dev", exec, false, "You cannot run commands in Pod db")
	verb := findInMessage(t, denial, `the verb (\w+) on`)
	resource := findInMessage(t, denial, `the verb \w+ on (\w+) in namespace `+s.Namespace)
	s.run(t, "admin", "kubectl create role debug --verb="+verb+" --resource="+resource+" && "+
		"kubectl create rolebinding debug --role=debug --user="+harness.Email("dev"))
	framework.Eventually(t, "the API server admits the command", func() error {
		if out, _ := s.try(t, "dev", exec); strings.Contains(strings.ToLower(out), "forbidden") { // No kubelet responds, so it still fails.
			return errors.New(out)
		}
		return nil
	})
}

// bindRoles begins with the RoleBinding of the tutorial, which lacks the group product.
func (s reader) bindRoles(t *testing.T) {
	s.run(t, "admin", "kubectl create rolebinding approvers --clusterrole=countersign-release-approver --group=qa")
	s.ChangePolicy(t, `{"rules": [{"name": "product", "requiredApprovals": 1, "groups": ["product"]}]}`)
	s.installFirstVersion(t)
	digest := s.awaitVersion(t, "v1")

	const status = "kubectl countersign status shop"
	s.AddActor(t, "pipeline", s.AsAccount(t, s.Namespace, "default"))
	s.run(t, "admin", commandAfter(t, s.awaitOutput(t, "pipeline", status, false, "you are not allowed"), "Ask an administrator to run"))
	s.awaitOutput(t, "pipeline", status, true, "AwaitingApproval")

	s.Allow(t, s.Namespace, "countersign-release-viewer", "group:product")
	s.run(t, "admin", commandAfter(t, s.awaitOutput(t, "carol", status, true, "You may not write"), "Ask an administrator to run"))
	s.awaitOutput(t, "carol", "kubectl countersign approve shop --digest "+digest, true, "approved")
	s.awaitTraffic(t, "v1", 1)

	const change = `kubectl patch release shop --type=merge -p '{"spec":{"observationSeconds":3}}' --dry-run=server`
	for _, approver := range []string{"carol", "alice"} {
		s.run(t, "admin", commandAfter(t, s.awaitOutput(t, approver, change, false, "You may only vote"), "To change it, ask for"))
		s.awaitOutput(t, approver, change, true, "patched")
	}
}

// bindApprovalRole begins with the policy and the RoleBinding of the installation guide.
func (s reader) bindApprovalRole(t *testing.T) {
	s.run(t, "admin", "kubectl create rolebinding approvers --clusterrole=countersign-release-approver --user="+harness.Email("bob"))
	s.ChangePolicy(t, `{"rules": [{"name": "approvers", "requiredApprovals": 1, "approvers": "RBAC"}]}`)
	s.Allow(t, s.Namespace, "cluster-admin", harness.Email("erin"))
	s.installFirstVersion(t)
	approve := approveLine(s.awaitVersion(t, "v1"))

	command := commandAfter(t, s.awaitOutput(t, "erin", approve, false, "has every permission"), "an account that has only this role")
	s.run(t, "admin", strings.ReplaceAll(command, "ACCOUNT", harness.Email("carol")))
	s.awaitOutput(t, "carol", approve, true, "")
	s.awaitTraffic(t, "v1", 1)
}

func (s reader) correctApprovals(t *testing.T) {
	s.Allow(t, s.Namespace, "countersign-release-approver", "group:product")
	s.installFirstVersion(t)
	stale := s.awaitVersion(t, "v1")
	s.applyDeployment(t, "v2")
	current := s.awaitVersion(t, "v2")

	// The author and a user in the wrong group learn who can approve. An approver has an old digest.
	rules := []string{"colleague"}
	if s.isRegulated {
		rules = []string{"qa", "security"}
	}
	ofAuthor := s.fail(t, "dev", approveLine(current), "you cannot approve it")
	harness.WantsOutput(t, ofAuthor, true, append(rules, "Still needed"))
	harness.WantsOutput(t, s.fail(t, "carol", approveLine(current), "no rule names"), true, append(rules, "approver of one of these rules"))
	ofApprover := s.fail(t, s.approvers[0], approveLine(stale), "not the current candidate")
	details := []string{commandAfter(t, ofApprover, "Review the current candidate first"), commandAfter(t, ofAuthor, "Details")}
	for i, approver := range s.approvers {
		description := s.awaitOutput(t, approver, details[i], true, v1alpha2.ApproveAnnotation+"="+current)
		s.run(t, approver, commandAfter(t, description, "To Approve"))
	}
	s.awaitTraffic(t, "v2", 1)
}

func (s reader) liftHolds(t *testing.T) {
	s.ChangePolicy(t, `{"changeFreeze": {"reason": "INC-1"},
		"rules": [{"name": "owner", "requiredApprovals": 1, "users": ["`+harness.Email("dev")+`"]}]}`)
	freeze := harness.Object(t, "{apiVersion: countersign.dev/v1alpha2, kind: ApprovalPolicy, metadata: {name: "+s.Namespace+"-freeze}, "+
		"spec: {namespaces: ["+s.Namespace+"], changeFreeze: {reason: INC-2}}}")
	s.Create(t, freeze)
	s.installFirstVersion(t, harness.Set("spec.paused", true))
	s.AwaitCondition(t, v1alpha2.ConditionPaused, v1alpha2.ReasonPaused)
	s.run(t, "dev", s.documentedCommand(t, v1alpha2.ReasonPaused))
	digest := s.awaitVersion(t, "v1")

	s.awaitOutput(t, "dev", "kubectl describe release shop", true, "Add approvers to the rule") // Its only approver is the author.
	s.Repolicy(t, `[{"op":"add","path":"/spec/rules/0/users/-","value":"`+harness.Email("alice")+`"}]`)
	s.awaitOutput(t, "alice", approveLine(digest), true, "")

	for _, reason := range []string{"INC-1", "INC-2"} {
		s.run(t, "admin", commandAfter(t, s.awaitMessage(t, v1alpha2.ConditionApproved, reason), "its owners end it with"))
	}
	s.awaitTraffic(t, "v1", 1)
}

// retryFailedCheck has a check whose Pod waits at a scheduling gate, so that the test decides its result.
func (s reader) retryFailedCheck(t *testing.T) {
	gated := harness.FieldsOf{"spec": harness.FieldsOf{
		"schedulingGates": []any{harness.FieldsOf{"name": "example.com/test"}},
		"containers":      []any{harness.FieldsOf{"name": "test", "image": "registry/test:v1" + harness.SomeDigest}},
	}}
	s.installFirstVersion(t, harness.Tested(harness.FieldsOf{"template": gated}))
	node := rest.ImpersonationConfig{UserName: "kubelet", Groups: []string{"system:nodes", "system:masters"}}
	kubelet := s.Impersonating(t, "admin", node)
	patchPodOfCheck := func(patch string, subresource ...string) {
		framework.Eventually(t, "the check has a Pod", func() error {
			release := s.Release(t)
			check := harness.CheckOf(release)
			candidate := release.Status.Candidate
			isRunning := candidate != nil && candidate.Halted == nil
			if !isRunning || check == nil || check.Job == nil || check.Digest != candidate.Digest {
				return errors.New(framework.Describe(release))
			}
			pods := slices.DeleteFunc(s.Pods(t, nil), func(pod corev1.Pod) bool { return !strings.HasPrefix(pod.Name, check.Job.Name) })
			if len(pods) == 0 {
				return errors.New("its Job has none")
			}
			_, err := kubelet.Resource("pods", s.Namespace).Patch(framework.Context(), pods[0].Name, types.MergePatchType, []byte(patch),
				metav1.PatchOptions{}, subresource...)
			return err
		})
	}
	const pass = `{"spec":{"schedulingGates":null}}`

	patchPodOfCheck(`{"status":{"phase":"Failed","containerStatuses":[{"name":"test","state":{"terminated":{"exitCode":1}}}]}}`, "status")
	s.awaitMessage(t, v1alpha2.ConditionStalled, "retry the candidate")
	s.awaitOutput(t, "dev", s.documentedCommand(t, v1alpha2.ReasonCheckFailed), true, "e2e: Failed")
	s.run(t, "dev", findInMessage(t, s.run(t, "dev", "kubectl countersign status shop"), `(?m)(kubectl countersign retry .*?)(?:  |$)`))
	patchPodOfCheck(pass)
	s.promoteVersion(t, "v1")
}

func (s reader) retryAbortedCandidate(t *testing.T) {
	s.installFirstVersion(t)
	digest := s.awaitVersion(t, "v1")
	s.Annotate(t, "dev", v1alpha2.AbortAnnotation, digest)
	s.awaitMessage(t, v1alpha2.ConditionStalled, "aborted the release")
	s.fail(t, "erin", breakGlassLine(digest), "it has stopped")
	details := commandAfter(t, s.fail(t, s.approvers[0], approveLine(digest), "it has stopped"), "See how to continue")
	s.run(t, s.approvers[0], details)
	s.run(t, "dev", commandAfter(t, s.awaitMessage(t, v1alpha2.ConditionStalled, "aborted the release"), "or retry"))
	s.promoteVersion(t, "v1")
}

func (s reader) continueAfterRollback(t *testing.T) {
	s.installFirstVersion(t)
	s.promoteVersion(t, "v1")
	s.applyDeployment(t, "v2")
	s.promoteVersion(t, "v2")
	rollBack := func() string {
		s.RequestRollback(t, "dev")
		s.awaitTraffic(t, "v1", 1)
		return s.awaitMessage(t, v1alpha2.ConditionStalled, "add an annotation to the Pod template")
	}

	s.run(t, s.approvers[0], commandAfter(t, rollBack(), "an approver can reinstate the version within 24 hours"))
	s.awaitTraffic(t, "v2", 1)
	s.AwaitStable(t)

	rollBack()
	s.applyDeployment(t, "v2", harness.Set("spec.template.metadata.annotations", harness.FieldsOf{"example.com/attempt": "2"}))
	s.promoteVersion(t, "v2")
}

func (s reader) reviewBreakGlass(t *testing.T) {
	s.installFirstVersion(t)
	framework.Must(t, s.BreakGlass(t, "erin", s.awaitVersion(t, "v1")+";INC-1;checkout is down"))
	s.awaitTraffic(t, "v1", 1)
	s.AwaitStable(t)
	s.applyDeployment(t, "v2")
	digest := s.awaitVersion(t, "v2")
	for _, approver := range s.approvers {
		s.Approve(t, approver, digest)
	}

	command := commandAfter(t, s.awaitMessage(t, v1alpha2.ConditionApproved, "a review is missing"), "justified or unjustified")
	s.run(t, s.approvers[0], strings.ReplaceAll(command, "VERDICT", "justified"))
	s.awaitTraffic(t, "v2", 1)
}

func (s reader) changeOwnDeployment(t *testing.T) {
	s.installFirstVersion(t)
	s.promoteVersion(t, "v1")
	s.applyDeployment(t, "v2")
	s.promoteVersion(t, "v2")
	managed := "deployment/shop-" + s.Selector(t)

	revert := "kubectl set image " + managed + " app=countersign.local/demoapp:v1"
	s.fail(t, "dev", revert, "roll back or restart it with kubectl countersign")
	s.run(t, "dev", "kubectl countersign rollback shop")
	s.awaitTraffic(t, "v1", 1)

	managed = "deployment/shop-" + s.Selector(t)
	denial := s.fail(t, "dev", "kubectl scale "+managed+" --replicas=3", "scale your own Deployment instead")
	s.run(t, "dev", "kubectl scale deployment/shop --replicas=2")
	s.awaitTraffic(t, "v1", 2)
	s.run(t, "dev", commandAfter(t, denial, "use"))
	s.awaitTraffic(t, "v1", 3)
}

func (s reader) correctTypes(t *testing.T) {
	release := func(status any) *unstructured.Unstructured {
		request := harness.FieldsOf{"port": "http", "statuses": []any{status}}
		return s.releaseManifest(t, harness.Set("spec.checks.postPromotion", []any{harness.FieldsOf{"name": "live", "http": request}}))
	}
	policy := func(validFor string) *unstructured.Unstructured {
		o := framework.Unstructured(t, framework.NewPolicy(s.Namespace+"-other"))
		harness.Set("spec.validFor", validFor)(o)
		return o
	}
	const ofStatuses = `spec.checks.postPromotion[0].http.statuses[0] is 200; write it in quotes: "200"`
	for _, flags := range []string{"--dry-run=server", "--dry-run=server --server-side"} {
		denial := s.fail(t, "admin", applyLine(t, policy("7d"), flags), `spec.validFor is "7d"`)
		s.run(t, "admin", applyLine(t, policy(findInMessage(t, denial, `(\w+) for 7 days`)), flags))
		s.fail(t, "dev", applyLine(t, release(int64(200)), flags), ofStatuses)
		s.run(t, "dev", applyLine(t, release("200"), flags))
	}
}

func (s reader) leaveAfterDeletion(t *testing.T) {
	s.installFirstVersion(t)
	s.promoteVersion(t, "v1")
	s.Allow(t, s.Namespace, "countersign-release-owner", harness.Email("dana"))
	s.run(t, "dana", "kubectl delete release shop")
	const change = "kubectl set image deployment/shop app=countersign.local/demoapp:v2"
	warning := s.awaitOutput(t, "dev", change+" --dry-run=server", true, "Create that Release again")
	s.run(t, "dev", change)

	s.Apply(t, "dev", s.releaseManifest(t))
	s.promoteVersion(t, "v2")
	leave := commandAfter(t, warning, "a countersign-release-owner runs")
	if s.isRegulated {
		s.run(t, "admin", commandAfter(t, s.fail(t, "dana", leave, "denies Pods without a Release"), "in all of its namespaces"))
	}
	s.awaitOutput(t, "dana", leave, true, "")
	s.applyDeployment(t, "v3")
	s.awaitTraffic(t, "v3", 1)
}

func (s reader) debugCopyOfPod(t *testing.T) {
	s.installFirstVersion(t)
	s.promoteVersion(t, "v1")
	denial := s.fail(t, "admin", "kubectl debug "+s.PodNames(t, s.Selector(t))[0]+" --image="+harness.DbImage, "You cannot add containers")
	s.run(t, "admin", strings.ReplaceAll(commandAfter(t, denial, "debug a copy with"), "IMAGE", harness.DbImage))
}
