// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/client/rights"
	"github.com/countersign/countersign/internal/text/wording"
	"github.com/countersign/countersign/internal/workload/unmanaged"
)

// Installation holds what the user can read about the approval gate.
type Installation struct {
	// SelfTest has the annotations in which the operator stores the result of its self-test.
	SelfTest map[string]string
	// Processes are the Deployments of the operator and its webhook.
	Processes []appsv1.Deployment
	// Namespace is the namespace that the user asked about.
	Namespace string
	// OperatorNamespace is where the operator runs.
	OperatorNamespace string
	Now               time.Time
	// PodSecurity is the level of the Pod Security Standards that Namespace enforces, or empty.
	PodSecurity string
	// Policies are those that cover Namespace. PoliciesHidden is true if the user is not allowed to list them.
	Policies       []approval.Policy
	PoliciesHidden bool
	// Unlabeled is true if Namespace lacks the label by which the admission policies select it.
	Unlabeled bool
	// Releases are those of Namespace, or the one that the user named.
	Releases []v1alpha2.Release
	// Manifests are the objects that the Releases depend on.
	Manifests Manifests
	// Endpoints has an entry for each of the Releases.
	Endpoints []Endpoints
	// Others is nil if no policy covers Namespace.
	Others *Others
	// Records is the zero value if the user cannot see any.
	Records RecordStore
	// Person is the user of the plugin.
	Person *Person
	// Logins are the logins that can vote, or nil if the user cannot read them.
	Logins identity.Logins
	// People says which users are people. Only people can vote.
	People identity.Rule
	// RBAC has the bindings of the cluster, of Namespace, of OperatorNamespace and of kube-system. Routes are those of Namespace.
	RBAC   rights.RBAC
	Routes []unstructured.Unstructured
	// HiddenRBAC and HiddenRoutes name the lists that the user is not allowed to read.
	HiddenRBAC, HiddenRoutes []string
	// Unread has the reason for each guard that the user is not allowed to read.
	Unread map[string]string
}

// Guards are the parts of the approval gate.
const (
	GuardProcesses   = "operator"
	GuardSelfTest    = "self-test"
	GuardPodSecurity = "pod security"
	GuardNamespace   = "namespace"
	GuardRelease     = "release"
	GuardLogin       = "your identity"
	GuardGroups      = "groups"
)

// States of a finding.
const (
	// StateFail is a part of the gate that does not work.
	StateFail = "fail"
	// StateWarn is an optional protection that is off, or a check that could not be completed.
	StateWarn = "warn"
	StatePass = "pass"
	// StateInfo needs no action, such as a permission of the people whom each installation has to trust.
	StateInfo = "info"
)

// worstFirst is the order of the findings.
var worstFirst = []string{StateFail, StateWarn, StatePass, StateInfo}

// askForAuditor is the remedy if the user is not allowed to read what a check needs.
const askForAuditor = "ask an administrator to bind ClusterRole countersign-auditor to you, or to run this command"

// Stopped says what it means that no Pod of the operator is available.
const Stopped = "The operator is not running. There are no promotions, rollbacks or repairs until you fix it. " +
	"Active revisions keep serving. To roll back meanwhile: docs/operations/recovery.md, Rollback without the operator"

// OperatorName is the name of the operator's Deployment.
const OperatorName = "countersign-operator"

// Checkup is the report of kubectl countersign doctor.
type Checkup struct {
	Namespace string `json:"namespace"`
	// IsPreflight is true if Countersign is not installed.
	IsPreflight bool `json:"preflight,omitempty"`
	// Findings has the results of the checks, worst first.
	Findings []Finding `json:"findings"`
	// WorkloadExceptions would allow the first workloads that belong to no Release.
	WorkloadExceptions []unmanaged.Proposal `json:"workloadExceptions,omitempty"`
	// Exceptions are the recorded ways to move traffic without an approval.
	Exceptions []Finding `json:"exceptions"`
	// NotExamined has the known risks that neither the policies nor RBAC decide.
	NotExamined []Finding `json:"notExamined"`
	// operatorIsStopped is true if no Pod of the operator is available.
	operatorIsStopped bool
}

// Finding is the result of one check.
type Finding struct {
	Name string `json:"name"`
	// State is fail, warn, pass or info. It is empty if the plugin does not examine this risk.
	State string `json:"state,omitempty"`
	Says  string `json:"says"`
	// Grants are the subjects that the finding is about, each with the binding that gives it the permission.
	Grants []rights.Grant `json:"grants,omitempty"`
	// Remedy says what to do, unless a message of the operator in Says already does. Command carries it out.
	Remedy  string `json:"remedy,omitempty"`
	Command string `json:"command,omitempty"`
	// Decision is its number among the ten decisions in docs/security/threat-model.md, or 0.
	Decision int `json:"decision,omitempty"`
}

// Count returns the number of findings with a state.
func (c Checkup) Count(state string) (n int) {
	for _, finding := range c.Findings {
		if finding.State == state {
			n++
		}
	}
	return n
}

// CheckupOf reports the result of the operator's self-test, and the risks that the self-test does not cover.
func CheckupOf(installed *Installation) Checkup {
	c := Checkup{Namespace: installed.Namespace, Exceptions: listExceptions(installed), NotExamined: unexamined}
	c.checkProcesses(installed)
	c.checkSelfTest(installed)
	c.checkNamespaceLabel(installed)
	c.checkPodSecurity(installed)
	c.checkUnmanagedWorkloads(installed.Others)
	for _, compared := range installed.Endpoints {
		c.checkEndpoints(installed.Namespace, compared)
	}
	c.listWarnings(installed.Releases)
	c.checkHazards(installed)
	c.checkHooks(installed)
	c.checkRecordStore(installed.Records, installed.Releases...)
	c.checkLogin(installed)
	c.checkGroups(installed)
	c.finishWithWays(installed)
	return c
}

// finishWithWays adds who could bypass the gate, and sorts all findings.
func (c *Checkup) finishWithWays(installed *Installation) {
	c.Findings = append(c.Findings, examineWays(installed)...)
	slices.SortStableFunc(c.Findings, func(a, b Finding) int {
		return slices.Index(worstFirst, a.State) - slices.Index(worstFirst, b.State)
	})
}

func (c *Checkup) addFinding(name, state, format string, args ...any) {
	c.Findings = append(c.Findings, Finding{Name: name, State: state, Says: fmt.Sprintf(format, args...)})
}

// advise says what to do about the latest finding. The command can be empty.
func (c *Checkup) advise(remedy, command string) {
	latest := &c.Findings[len(c.Findings)-1]
	latest.Remedy = remedy
	latest.Command = command
}

// listWarnings repeats status.warnings, which has the findings about each Release.
func (c *Checkup) listWarnings(releases []v1alpha2.Release) {
	for i := range releases {
		for _, warning := range releases[i].Status.Warnings {
			c.addFinding(GuardRelease, StateWarn, "Release %s: %s", releases[i].Name, warning)
		}
	}
}

// reportIfUnread warns if the user is not allowed to read a guard.
func (c *Checkup) reportIfUnread(installed *Installation, guard string) bool {
	why, isUnread := installed.Unread[guard]
	if isUnread {
		c.addFinding(guard, StateWarn, "%s", why)
		c.advise(askForAuditor, "")
	}
	return isUnread
}

func (c *Checkup) checkProcesses(installed *Installation) {
	if c.reportIfUnread(installed, GuardProcesses) {
		return
	}
	if len(installed.Processes) == 0 {
		c.addFinding(GuardProcesses, StateWarn, "Namespace %s has no Deployments", installed.OperatorNamespace)
		c.advise("if the operator runs in another namespace, set --system-namespace", "")
		return
	}
	broken := 0
	for i := range installed.Processes {
		deployment := &installed.Processes[i]
		if deployment.Status.AvailableReplicas != 0 || strings.HasSuffix(deployment.Name, "-web") { // the gate works without the web UI
			continue
		}
		broken++
		if strings.HasSuffix(deployment.Name, "-operator") { // fullnameOverride can change the prefix
			c.operatorIsStopped = true
		}
		c.addFinding(GuardProcesses, StateFail, "Deployment %s has no available Pods", deployment.Name)
		c.advise("find the cause", "kubectl describe deployment "+deployment.Name+" -n "+deployment.Namespace)
	}
	if broken == 0 {
		c.addFinding(GuardProcesses, StatePass, "%s available", wording.Plural(len(installed.Processes), "Deployment"))
	}
}

// checkSelfTest looks at the Releases first. Their authors can read them, and they also show a failure that
// keeps the operator from storing its result.
func (c *Checkup) checkSelfTest(installed *Installation) {
	states := map[string]string{v1alpha2.ReasonGateBroken: StateFail, v1alpha2.ReasonGateNotVerified: StateWarn}
	for i := range installed.Releases {
		rel := &installed.Releases[i]
		approved := meta.FindStatusCondition(rel.Status.Conditions, v1alpha2.ConditionApproved)
		if approved != nil && states[approved.Reason] != "" {
			c.addFinding(GuardSelfTest, states[approved.Reason], "Release %s: %s", rel.Name, approved.Message)
			return
		}
	}

	if c.reportIfUnread(installed, GuardSelfTest) {
		return
	}
	states[v1alpha2.SelfTestPassed] = StatePass
	state := states[installed.SelfTest[v1alpha2.SelfTestAnnotation]]
	if c.operatorIsStopped || state == "" {
		c.addFinding(GuardSelfTest, StateWarn, "The operator has no current result")
		c.advise("read its events", "kubectl get events -n "+v1alpha2.ProbeNamespace)
		return
	}
	c.addFinding(GuardSelfTest, state, "%s", installed.SelfTest[v1alpha2.SelfTestMessageAnnotation])
}

// checkNamespaceLabel reports Releases that the admission policies do not protect.
func (c *Checkup) checkNamespaceLabel(installed *Installation) {
	if installed.Unlabeled && len(installed.Releases) > 0 {
		c.addFinding(GuardNamespace, StateFail, "Namespace %s has Releases, but the operator could not label it", installed.Namespace)
		c.advise("read the operator's log, or add the label",
			"kubectl label namespace "+installed.Namespace+" "+v1alpha2.GovernedLabel+"=true")
	}
}

// checkPodSecurity reports the Pod Security level. It matters because the candidate's Pods start before their approval.
func (c *Checkup) checkPodSecurity(installed *Installation) {
	if level, policy := approval.RequiresPodSecurity(installed.Policies); level != "" {
		c.addFinding(GuardPodSecurity, StatePass, "ApprovalPolicy %s requires level %s for the Pods of Releases", policy, level)
		return
	}
	if c.reportIfUnread(installed, GuardPodSecurity) {
		return
	}
	if installed.PodSecurity == "" || installed.PodSecurity == "privileged" {
		c.addFinding(GuardPodSecurity, StateWarn, "Namespace %s does not enforce a Pod Security level, "+
			"so unapproved Pods can access the files and devices of their nodes", installed.Namespace)
		c.advise("set requirements.podSecurity in an ApprovalPolicy, or enforce a level",
			"kubectl label namespace "+installed.Namespace+" pod-security.kubernetes.io/enforce=restricted")
		return
	}
	c.addFinding(GuardPodSecurity, StatePass, "Namespace %s enforces level %s", installed.Namespace, installed.PodSecurity)
}

// checkLogin reports whether the user could vote, if a policy names them.
func (c *Checkup) checkLogin(installed *Installation) {
	switch {
	case installed.Logins == nil:
		c.addFinding(GuardLogin, StateWarn, "You are not allowed to read which identities can approve")
		c.advise("ask an administrator to bind ClusterRole countersign-policy-viewer to you", "")
	case !installed.People.IsPerson(installed.Person.User): // No warning, because a pipeline could then never pass --strict.
		c.addFinding(GuardLogin, StateInfo, "%s cannot approve, because this cluster counts the name as automation. "+
			"If you are a person, see docs/security/authentication.md", installed.Person.User)
	case installed.Logins.ProvePersonalLogin(installed.Person.Extra):
		c.addFinding(GuardLogin, StatePass, "%s signed in personally and can approve, if a policy allows it", installed.Person.User)
	default:
		c.addFinding(GuardLogin, StateWarn, "%s cannot approve with these credentials, because they lack %s",
			installed.Person.User, installed.Logins.DescribeAccepted())
		c.advise("sign in with your own SSO account or client certificate; see docs/security/authentication.md", "")
	}
}

// checkGroups reports each group of a policy that cannot read a revision, or cannot annotate a Release.
func (c *Checkup) checkGroups(installed *Installation) {
	if installed.PoliciesHidden || len(installed.HiddenRBAC) > 0 {
		c.addFinding(GuardGroups, StateWarn, "You cannot see whether the groups of the policies have the permissions to approve")
		c.advise(askForAuditor, "")
		return
	}
	needed := []rights.Right{
		rights.To("get", ourGroup, "releases"),
		rights.To("patch", ourGroup, "releases"),
		rights.To("get", "apps", "controllerrevisions"),
		rights.To("get", "", "configmaps"),
	}
	var able []string
	for _, group := range approval.GroupsNamed(installed.Policies) {
		hasMembers := func(grant rights.Grant) bool {
			return grant.Subject.Kind == rbacv1.GroupKind && (grant.Subject.Name == group || grant.Subject.Name == "system:authenticated")
		}
		isMissing := func(right rights.Right) bool {
			return !slices.ContainsFunc(installed.RBAC.WhoMay(installed.Namespace, right), hasMembers)
		}
		i := slices.IndexFunc(needed, isMissing)
		if i < 0 {
			able = append(able, group)
			continue
		}
		c.addFinding(GuardGroups, StateWarn, "A policy needs group %s for approvals or emergencies, but no binding lets it %s %s",
			group, needed[i].Verbs[0], needed[i].Resources[0])
		c.advise("bind the approver role", fmt.Sprintf(
			"kubectl create rolebinding %q -n %s --clusterrole=countersign-release-approver --group=%q",
			"countersign-release-approver-"+strings.ReplaceAll(group, "/", "-"), installed.Namespace, group))
	}
	if len(able) > 0 {
		c.addFinding(GuardGroups, StatePass, "%s can read revisions and annotate Releases", strings.Join(able, ", "))
	}
}
