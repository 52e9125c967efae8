// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package changes

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
)

// gitLab reads merge requests, and pushes from https://docs.gitlab.com/api/events. A push of many branches at once has
// no event, and a fork can be deleted. So the notes of a merge request add those who pushed while it was open.
type gitLab struct {
	api
	server, name string
	id           int
	history      *history
	merged       *list[gitLabRequest]
	events       map[string]*list[gitLabEvent]
	details      map[string]gitLabDetails
	// writers are the members of the project who can push.
	writers []string
}

func newGitLab(server, name, token string) *gitLab {
	return &gitLab{
		api:    newAPI(token, "GITLAB_TOKEN needs the scope read_api and the role Reporter in "+name+". A job token is not enough"),
		server: server, name: name, events: map[string]*list[gitLabEvent]{}, details: map[string]gitLabDetails{},
	}
}

// gitLabUser is a user in either API. The REST API has the ID as a number, and GraphQL as in gid://gitlab/User/42.
type gitLabUser struct {
	Username string
	ID       json.RawMessage
	// Email and Role are set for members.
	Email string `json:"public_email"`
	Role  int    `json:"access_level"`
}

// account is empty for a deleted user. GitLab moves their work to the user ghost, whose name on gitlab.com is ghost1.
func (u gitLabUser) account() string {
	if u.Username == "" || u.Username == "ghost" || u.Username == "ghost1" {
		return ""
	}
	id, _ := strconv.ParseInt(path.Base(strings.Trim(string(u.ID), `"`)), 10, 64) // without an ID, no review counts
	return accountOf("gitlab", u.Username, id)
}

type gitLabRequest struct {
	IID               int
	Title, State, SHA string
	Author            gitLabUser
	Merger            gitLabUser `json:"merge_user"`
	URL               string     `json:"web_url"`
	Source            int        `json:"source_project_id"`
	Target            int        `json:"target_project_id"`
	SourceBranch      string     `json:"source_branch"`
	TargetBranch      string     `json:"target_branch"`
	MergeCommit       string     `json:"merge_commit_sha"`
	SquashCommit      string     `json:"squash_commit_sha"`
	Created           time.Time  `json:"created_at"`
	Updated           time.Time  `json:"updated_at"`
	Merged            time.Time  `json:"merged_at"`
}

type gitLabEvent struct {
	Author  gitLabUser
	Created time.Time `json:"created_at"`
	Push    struct {
		Ref  string
		Type string `json:"ref_type"`
		From string `json:"commit_from"`
		To   string `json:"commit_to"`
	} `json:"push_data"`
}

const gitLabQuery = `query($path: ID!, $iids: [String!]) { project(fullPath: $path) { mergeRequests(iids: $iids, first: 20) { nodes {
  iid notes(filter: ONLY_ACTIVITY, first: 100) { pageInfo { hasNextPage } nodes { systemNoteIconName body createdAt author { id username } } }
} } } }`

type gitLabDetails struct {
	IID   string
	Notes struct {
		PageInfo struct{ HasNextPage bool }
		Nodes    []struct {
			SystemNoteIconName, Body string
			CreatedAt                time.Time
			Author                   gitLabUser
		}
	}
}

func (g *gitLab) project(id string) string {
	return g.server + "/api/v4/projects/" + url.PathEscape(id)
}

func (g *gitLab) begin(ctx context.Context, h *history) string {
	var project struct {
		ID   int
		Main string `json:"default_branch"`
	}
	g.call(ctx, g.project(g.name), nil, false, &project)
	g.id, g.history = project.ID, h
	g.merged = &list[gitLabRequest]{api: &g.api, address: g.project(strconv.Itoa(g.id)) + "/merge_requests", query: "state=merged&order_by=updated_at&per_page=100"}
	g.writers = g.developers(ctx, g.project(strconv.Itoa(g.id)))
	return project.Main
}

// developers returns the members of a project or group with the role Developer or a higher one.
func (g *gitLab) developers(ctx context.Context, of string) (accounts []string) {
	const developer = 30
	all := list[gitLabUser]{api: &g.api, address: of + "/members/all", query: "per_page=100"}
	for member := range all.all(ctx) {
		if g.know(member.Email, member.account()); member.Role >= developer {
			accounts = append(accounts, member.account())
		}
	}
	return accounts
}

func (g *gitLab) fetch(ctx context.Context, h *history) error {
	return g.fetchHeads(ctx, h, "merge-requests")
}

func (g *gitLab) members(ctx context.Context, team string) []string {
	return g.developers(ctx, g.server+"/api/v4/groups/"+url.PathEscape(team))
}

func (g *gitLab) pushes(ctx context.Context, project, branch string) iter.Seq[push] {
	if g.events[project] == nil {
		g.events[project] = &list[gitLabEvent]{api: &g.api, address: g.project(project) + "/events", query: "action=pushed&per_page=100", optional: project != strconv.Itoa(g.id)}
	}
	return func(yield func(push) bool) {
		for e := range g.events[project].all(ctx) {
			if e.Push.Type != "branch" || e.Push.Ref != branch {
				continue
			}
			p := push{branch: branch, before: e.Push.From, after: e.Push.To, account: e.Author.account(), time: e.Created}
			p.merge = g.mergedBy(ctx, p) != nil
			if !yield(p) {
				return
			}
		}
	}
}

// mergedBy returns the merge request whose result the push has, because events do not say that they are merges.
func (g *gitLab) mergedBy(ctx context.Context, p push) *gitLabRequest {
	for m := range g.merged.all(ctx) {
		if m.Updated.Before(p.time.Add(-time.Hour)) { // GitLab writes events with a delay
			break
		}
		if m.TargetBranch == p.branch && cmp.Or(m.MergeCommit, m.SquashCommit, m.SHA) == p.after {
			return &m
		}
	}
	return nil
}

func (g *gitLab) updates(ctx context.Context, branch string) iter.Seq[push] {
	return g.pushes(ctx, strconv.Itoa(g.id), branch)
}

func (g *gitLab) requests(ctx context.Context, c *change, arrival *push) (requests []*request, onlyMerged bool) {
	if arrival != nil && arrival.merge {
		// A person can push a merge, too. It is harmless if it joins exactly the merge request and the previous head.
		m := g.mergedBy(ctx, *arrival)
		plain := c.id == m.MergeCommit && c.plainMerge && c.parents[0] == arrival.before && c.parents[1] == cmp.Or(m.SquashCommit, m.SHA)
		if plain || m.MergeCommit == "" {
			return []*request{g.request(ctx, *m)}, true
		}
		if c.id == m.MergeCommit {
			return []*request{g.request(ctx, *m)}, false
		}
	}
	var found []gitLabRequest
	g.call(ctx, g.project(strconv.Itoa(g.id))+"/repository/commits/"+c.id+"/merge_requests", nil, true, &found)
	for _, m := range found {
		if m.State == "merged" && m.Target == g.id {
			requests = append(requests, g.request(ctx, m))
		}
	}
	return requests, false
}

func (g *gitLab) request(ctx context.Context, m gitLabRequest) *request {
	r := &request{
		title: m.Title, url: m.URL, merger: m.Merger.account(), accounts: []string{m.Author.account()},
		branch: m.SourceBranch, base: m.TargetBranch, head: m.SHA, opened: m.Created, merged: m.Merged,
	}
	if r.fork = m.Source != m.Target; m.Source != 0 {
		r.source = strconv.Itoa(m.Source)
	}
	notes := g.detailsOf(ctx, strconv.Itoa(m.IID)).Notes
	for _, note := range notes.Nodes {
		if note.SystemNoteIconName == "commit" {
			r.accounts = append(r.accounts, note.Author.account())
		}
		if strings.Contains(note.Body, "target branch from") && note.CreatedAt.After(r.retargeted) {
			r.retargeted = note.CreatedAt
		}
	}
	// GitLab does not say which commit an approval is for. Old versions do not say when it was given either, and then none counts.
	var approvals struct {
		By []struct {
			User gitLabUser
			Time time.Time `json:"approved_at"`
		} `json:"approved_by"`
	}
	g.call(ctx, fmt.Sprint(g.project(strconv.Itoa(g.id)), "/merge_requests/", m.IID, "/approvals"), nil, true, &approvals)
	for _, approval := range approvals.By {
		if account := approval.User.account(); slices.Contains(g.writers, account) && !notes.PageInfo.HasNextPage {
			r.reviews = append(r.reviews, review{account: account, time: approval.Time})
		}
	}
	return r
}

// detailsOf also asks for the merge requests of further changes, which saves most requests.
func (g *gitLab) detailsOf(ctx context.Context, iid string) gitLabDetails {
	if details, ok := g.details[iid]; ok {
		return details
	}
	iids := []string{iid}
	for _, m := range g.merged.items {
		other, result := strconv.Itoa(m.IID), cmp.Or(m.MergeCommit, m.SquashCommit, m.SHA)
		_, known := g.details[other]
		if !known && other != iid && len(iids) < 20 && slices.ContainsFunc(g.history.changes, func(c *change) bool { return c.id == result }) {
			iids = append(iids, other)
		}
	}
	var data struct {
		Project struct{ MergeRequests nodes[gitLabDetails] }
	}
	g.graphQL(ctx, g.server+"/api/graphql", gitLabQuery, map[string]any{"path": g.name, "iids": iids}, &data)
	for _, details := range data.Project.MergeRequests.Nodes {
		g.details[details.IID] = details
	}
	return g.details[iid]
}

func (g *gitLab) pushers(ctx context.Context, r *request) ([]string, string) {
	if r.source == "" {
		return nil, noPushes
	}
	return follow(r, g.pushes(ctx, r.source, r.branch))
}
