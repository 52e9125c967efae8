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
)

// Gate holds what the user can read about the approval gate.
type Gate struct {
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
	GuardLogin       = "your login"
	GuardGroups      = "groups"
)

// States of a guard.
const (
	StateIntact  = "intact"
	StateBroken  = "broken"
	StateUnknown = "unknown"
	// StateOpen is a missing guard that is optional.
	StateOpen = "open"
	// StateTrusted is a right of people whom each installation has to trust.
	StateTrusted = "trusted"
)

// Stopped says what it means that no Pod of the operator is available.
const Stopped = "The operator is not running. There are no promotions, rollbacks or repairs until you fix it. " +
	"Active revisions keep serving. To roll back meanwhile: docs/recovery.md, Roll back without the operator"

// OperatorName is the name of the operator's Deployment.
const OperatorName = "countersign-operator"

// Checkup is the report of kubectl countersign doctor.
type Checkup struct {
	Findings []Finding `json:"findings"`
	// Ways are the ways around the gate that the policies and RBAC decide. NotExamined has the other ways that are known.
	Ways        []Way `json:"ways"`
	NotExamined []Way `json:"notExamined"`
	// operatorIsStopped is true if no Pod of the operator is available.
	operatorIsStopped bool
}

// Finding is the state of one guard.
type Finding struct {
	Guard string `json:"guard"`
	State string `json:"state"`
	Says  string `json:"says"`
}

// Intact reports whether no guard is broken. A guard can still be unknown.
func (c Checkup) Intact() bool {
	return !slices.ContainsFunc(c.Findings, func(f Finding) bool { return f.State == StateBroken })
}

// CheckupOf reports the result of the operator's self-test, and the risks that the self-test does not cover.
func CheckupOf(g *Gate) (c Checkup) {
	c.checkProcesses(g)
	c.checkSelfTest(g)
	c.checkNamespaceLabel(g)
	c.checkPodSecurity(g)
	c.checkUnmanagedWorkloads(g.Others)
	for _, compared := range g.Endpoints {
		c.checkEndpoints(g.Namespace, compared)
	}
	c.listWarnings(g.Releases)
	c.checkRecordStore(g.Records)
	c.checkLogin(g)
	c.checkGroups(g)
	c.Ways = examineWays(g)
	c.NotExamined = listUnexamined(g)
	return c
}

func (c *Checkup) addFinding(guard, state, format string, args ...any) {
	c.Findings = append(c.Findings, Finding{guard, state, fmt.Sprintf(format, args...)})
}

// listWarnings repeats status.warnings, which has the findings about each Release.
func (c *Checkup) listWarnings(releases []v1alpha2.Release) {
	for i := range releases {
		for _, warning := range releases[i].Status.Warnings {
			c.addFinding(GuardRelease, StateOpen, "Release %s: %s", releases[i].Name, warning)
		}
	}
}

// reportIfUnread reports a guard as unknown if the user is not allowed to read it.
func (c *Checkup) reportIfUnread(g *Gate, guard string) bool {
	why, isUnread := g.Unread[guard]
	if isUnread {
		c.addFinding(guard, StateUnknown, "%s", why)
	}
	return isUnread
}

func (c *Checkup) checkProcesses(g *Gate) {
	if c.reportIfUnread(g, GuardProcesses) {
		return
	}
	if len(g.Processes) == 0 {
		c.addFinding(GuardProcesses, StateUnknown, "The namespace of the operator has no Deployments. "+
			"If the operator runs in another namespace, set --system-namespace")
		return
	}
	broken := 0
	for i := range g.Processes {
		deployment := &g.Processes[i]
		if deployment.Status.AvailableReplicas != 0 || deployment.Name == "countersign-web" { // the gate works without the pages
			continue
		}
		broken++
		if deployment.Name == OperatorName {
			c.operatorIsStopped = true
		}
		c.addFinding(GuardProcesses, StateBroken, "Deployment %s has no available Pods. "+
			"Find the cause: kubectl describe deployment %s -n %s", deployment.Name, deployment.Name, deployment.Namespace)
	}
	if broken == 0 {
		c.addFinding(GuardProcesses, StateIntact, "%s available", wording.Plural(len(g.Processes), "Deployment"))
	}
}

// checkSelfTest looks at the Releases first. Their authors can read them, and they also show a failure that
// keeps the operator from storing its result.
func (c *Checkup) checkSelfTest(g *Gate) {
	states := map[string]string{v1alpha2.ReasonGateBroken: StateBroken, v1alpha2.ReasonGateNotVerified: StateUnknown}
	for i := range g.Releases {
		rel := &g.Releases[i]
		approved := meta.FindStatusCondition(rel.Status.Conditions, v1alpha2.ConditionApproved)
		if approved != nil && states[approved.Reason] != "" {
			c.addFinding(GuardSelfTest, states[approved.Reason], "Release %s: %s", rel.Name, approved.Message)
			return
		}
	}

	if c.reportIfUnread(g, GuardSelfTest) {
		return
	}
	states[v1alpha2.SelfTestPassed] = StateIntact
	state := states[g.SelfTest[v1alpha2.SelfTestAnnotation]]
	if c.operatorIsStopped || state == "" {
		c.addFinding(GuardSelfTest, StateUnknown, "The operator has no current result. "+
			"See its events: kubectl get events -n %s", v1alpha2.ProbeNamespace)
		return
	}
	c.addFinding(GuardSelfTest, state, "%s", g.SelfTest[v1alpha2.SelfTestMessageAnnotation])
}

// checkNamespaceLabel reports Releases that the admission policies do not protect.
func (c *Checkup) checkNamespaceLabel(g *Gate) {
	if g.Unlabeled && len(g.Releases) > 0 {
		c.addFinding(GuardNamespace, StateBroken, "Namespace %s has Releases, but the operator could not label it. "+
			"Read its log, or run: kubectl label namespace %s %s=true", g.Namespace, g.Namespace, v1alpha2.GovernedLabel)
	}
}

// checkPodSecurity reports the Pod Security level. It matters because the Pods of a candidate start before anybody approves them.
func (c *Checkup) checkPodSecurity(g *Gate) {
	if level, policy := approval.RequiresPodSecurity(g.Policies); level != "" {
		c.addFinding(GuardPodSecurity, StateIntact, "ApprovalPolicy %s requires level %s for the Pods of Releases", policy, level)
		return
	}
	if c.reportIfUnread(g, GuardPodSecurity) {
		return
	}
	if g.PodSecurity == "" || g.PodSecurity == "privileged" {
		c.addFinding(GuardPodSecurity, StateOpen, "Namespace %s does not enforce a Pod Security level. "+
			"Candidates can access files and devices of their nodes before anybody approves them, "+
			"unless an ApprovalPolicy sets requirements.podSecurity. "+
			"Enforce a level: kubectl label namespace %s pod-security.kubernetes.io/enforce=restricted", g.Namespace, g.Namespace)
		return
	}
	c.addFinding(GuardPodSecurity, StateIntact, "namespace %s enforces level %s", g.Namespace, g.PodSecurity)
}

// checkLogin reports whether the user could vote, if a policy names them.
func (c *Checkup) checkLogin(g *Gate) {
	switch {
	case g.Logins == nil:
		c.addFinding(GuardLogin, StateUnknown, "You are not allowed to read which logins can vote. That requires ClusterRole policy-viewer")
	case !g.People.IsPerson(g.Person.User):
		c.addFinding(GuardLogin, StateOpen, "%s cannot vote, because this cluster counts the name as a program. "+
			"See docs/identity.md", g.Person.User)
	case g.Logins.ProvePersonalLogin(g.Person.Extra):
		c.addFinding(GuardLogin, StateIntact, "%s signed in personally and can vote, if a policy allows it", g.Person.User)
	default:
		c.addFinding(GuardLogin, StateOpen, "%s cannot vote with this login, because it lacks %s. See docs/identity.md",
			g.Person.User, g.Logins.DescribeAccepted())
	}
}

// checkGroups reports each group of a policy that cannot read a revision, or cannot annotate a Release.
func (c *Checkup) checkGroups(g *Gate) {
	if g.PoliciesHidden || len(g.HiddenRBAC) > 0 {
		c.addFinding(GuardGroups, StateUnknown, "You cannot see whether the groups of the policies have the rights for their tasks")
		return
	}
	needed := []rights.Right{
		rights.To("get", ourGroup, "releases"),
		rights.To("patch", ourGroup, "releases"),
		rights.To("get", "apps", "controllerrevisions"),
		rights.To("get", "", "configmaps"),
	}
	var able []string
	for _, group := range approval.GroupsNamed(g.Policies) {
		hasMembers := func(grant rights.Grant) bool {
			return grant.Subject.Kind == rbacv1.GroupKind && (grant.Subject.Name == group || grant.Subject.Name == "system:authenticated")
		}
		isMissing := func(right rights.Right) bool {
			return !slices.ContainsFunc(g.RBAC.WhoMay(g.Namespace, right), hasMembers)
		}
		i := slices.IndexFunc(needed, isMissing)
		if i < 0 {
			able = append(able, group)
			continue
		}
		c.addFinding(GuardGroups, StateOpen, "A policy needs group %[1]s for approvals or emergencies, but no binding lets it %s %s. "+
			"Run: kubectl create rolebinding %[4]q -n %[5]s --clusterrole=release-approver --group=%[1]q",
			group, needed[i].Verbs[0], needed[i].Resources[0], "release-approver-"+strings.ReplaceAll(group, "/", "-"), g.Namespace)
	}
	if len(able) > 0 {
		c.addFinding(GuardGroups, StateIntact, "%s can read revisions and annotate Releases", strings.Join(able, ", "))
	}
}

// Text prints the report.
func (c Checkup) Text(style Style) string {
	p := &page{Style: style}
	ways := map[string]int{}
	for _, way := range c.Ways {
		ways[way.State]++
	}
	switch {
	case c.operatorIsStopped:
		p.printLine(cell{Stopped, bad})
	case !c.Intact():
		p.printLine(cell{"The approval gate is not intact. Promotions are blocked until you fix it. Automatic rollbacks still work.", bad})
	case ways[StateOpen] > 0:
		p.printLine(cell{"The plugin found " + wording.Plural(ways[StateOpen], "open way") + " around the approval gate.", doubtful})
	case ways[StateUnknown] > 0 || slices.ContainsFunc(c.Findings, func(f Finding) bool { return f.State == StateUnknown }):
		p.printLine(cell{"The plugin could not check every part of the approval gate. The parts that it could check work.", doubtful})
	default:
		p.printLine(cell{"The examined parts of the approval gate are intact. The last list has what was not examined.", good})
	}
	p.printLine()
	levels := map[string]Level{StateIntact: good, StateBroken: bad, StateUnknown: doubtful, StateOpen: doubtful}
	printList(p, "", c.Findings, func(f Finding) []cell { return newRow(cell{f.State, levels[f.State]}, f.Guard, f.Says) })

	p.printHeading("Who could ship alone (the numbers are the decisions in SECURITY.md)")
	var rows [][]cell
	for _, way := range c.Ways {
		rows = append(rows, newRow(cell{way.State, levels[way.State]}, way.label(), way.Says))
		for _, grant := range way.Grants {
			rows = append(rows, newRow("", "", fmt.Sprintf("- %s (%s)", grant.Subject, grant.Binding)))
		}
		if way.Remedy != "" {
			rows = append(rows, newRow("", "", "Remedy: "+way.Remedy))
		}
	}
	p.printTable(rows)
	printList(p, "Not examined", c.NotExamined, func(way Way) []cell { return newRow(way.label(), way.Says) })
	return p.String()
}
