// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/text/wording"
)

// node is a line of the tree that status prints.
type node struct {
	name     cell
	details  []any
	children []node
}

// printEnvironments prints the same tree as the web page draws: each version with its Services, workloads and Pods.
func (p *page) printEnvironments(r Report) {
	if len(r.Colors) == 0 {
		p.printMessage("No version is active, and there is no candidate yet.", plain)
	}
	for _, c := range r.Colors {
		if c.IsUnused && !p.Wide { // Pods without users must not look like an outage.
			continue
		}
		role := strings.Join(nonEmpty(strings.ToLower(c.Label), string(c.Color)), ", ")
		p.printLine(cell{"  " + cmp.Or(c.Name, "-"), strong},
			plainCell("(%s)%s", role, formatUnlessEmpty(wording.Few(c.Authors, 3), " by %s")))
		if p.Wide {
			p.printMessage(strings.Join(nonEmpty(formatUnlessEmpty(c.RevisionNumber, "revision %d"), c.Digest, c.About), ", "), plain)
		}
		nodes := p.nodesOfEnvironment(c)
		if c.Role == RoleActive {
			nodes = append(nodes, p.nodesOfInPlace(r.InPlaceWorkloads)...)
		}
		p.printTable(rowsOfTree(nodes, ""))
	}
	if len(r.Colors) == 0 || r.Colors[0].Role != RoleActive { // CronJobs run before the first promotion of an adoption.
		p.printTable(rowsOfTree(p.nodesOfInPlace(r.InPlaceWorkloads), ""))
	}
	p.printUnlessEmpty(r.Observation, "  %s.")
}

func rowsOfTree(nodes []node, indent string) (rows [][]cell) {
	for i, n := range nodes {
		branch := "├─ "
		below := "│  "
		if i == len(nodes)-1 {
			branch = "└─ "
			below = "   "
		}
		n.name.text = indent + branch + n.name.text
		rows = append(rows, append([]cell{n.name}, newRow(n.details...)...))
		rows = append(rows, rowsOfTree(n.children, indent+below)...)
	}
	return rows
}

func (p *page) nodesOfEnvironment(c Color) (nodes []node) {
	if names := slices.Concat(c.Services, c.PreviewServices); len(names) > 0 {
		nodes = append(nodes, node{name: plainCell("Service %s", strings.Join(names, ", "))})
	}
	for _, workload := range c.Workloads {
		nodes = append(nodes, node{
			name:     plainCell("Deployment %s", workload.Object),
			details:  []any{cell{workload.ReadyPods(), workload.Level()}, ""},
			children: p.nodesOfPods(workload.Pods),
		})
	}
	return nodes
}

// workloadsShown is how many workloads fit on the screen. Of more, the plugin counts those that run well.
const workloadsShown = 4

func (p *page) nodesOfInPlace(all []InPlaceState) (nodes []node) {
	for _, workload := range all {
		hasRestarts := slices.ContainsFunc(workload.Pods, func(pod Pod) bool { return pod.Restarts > 0 })
		isCounted := !p.Wide && len(all) > workloadsShown && workload.Healthy && !hasRestarts
		if isCounted {
			continue
		}
		n := node{
			name:    plainCell("%s %s", workload.Kind, workload.Object),
			details: []any{cell{workload.State, workload.Level()}, workload.Message},
		}
		if workload.Kind != v1alpha2.CronJobKind {
			n.children = p.nodesOfPods(workload.Pods)
		}
		nodes = append(nodes, n)
	}
	if more := len(all) - len(nodes); more > 0 {
		nodes = append(nodes, node{name: plainCell("%s, all healthy", wording.Plural(more, "more in-place workload"))})
	}
	return nodes
}

// podsShown is how many Pods of one workload fit on the screen.
const podsShown = 3

func (p *page) nodesOfPods(pods Pods) (nodes []node) {
	shown := pods.First()
	if p.Wide {
		shown = pods
	}
	for _, pod := range shown {
		nodes = append(nodes, node{name: plainCell("%s", pod.Name), details: []any{cell{pod.State, pod.Level()}, Pods{pod}.Restarts()}})
	}
	if others := pods[len(shown):]; len(others) > 0 {
		nodes = append(nodes, node{name: cell{text: fmt.Sprintf("and %d more Pods, with %s", len(others), others.Restarts())}})
	}
	return nodes
}
