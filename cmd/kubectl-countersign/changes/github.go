// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package changes

import (
	"context"
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strings"
	"time"
)

// gitHub reads pull requests with GraphQL, and pushes with https://docs.github.com/rest/repos/repos#list-repository-activities.
// A pull request itself names only those who force-pushed.
type gitHub struct {
	api
	base, name string
	pulls      map[string][]*request
	activities map[[2]string]*list[gitHubActivity]
}

func newGitHub(base, name, token string) *gitHub {
	return &gitHub{
		api:  newAPI(token, "GITHUB_TOKEN needs read access to the contents and pull requests of "+name+". For --team, it also needs to read the members of the organization"),
		base: base, name: name, pulls: map[string][]*request{}, activities: map[[2]string]*list[gitHubActivity]{},
	}
}

// gitHubActor is an account in either API.
type gitHubActor struct {
	Login, Type string
	ID          int64
}

// account gives each bot its suffix, which only the REST API has.
func (a gitHubActor) account() string {
	if a.Login == "" || a.Login == "ghost" {
		return ""
	}
	if a.Type == "Bot" {
		a.Login = strings.TrimSuffix(a.Login, "[bot]") + "[bot]"
	}
	return accountOf("github", a.Login, a.ID)
}

type gitHubActivity struct {
	Before, After, Ref string
	Timestamp          time.Time
	Type               string `json:"activity_type"`
	Actor              gitHubActor
}

// maxPulls is the number of pull requests that gitHubPulls reads for one commit.
const maxPulls = 5

// gitHubPulls gives the fields of an account the names that they have in the REST API.
const gitHubPulls = `fragment actor on Actor { type: __typename login ... on User { id: databaseId } ... on Bot { id: databaseId } }
fragment authors on Commit { authors(first: 20) { nodes { email user { ...actor } } } }
fragment pulls on Commit { associatedPullRequests(first: 5) { nodes {
  title url createdAt mergedAt headRefName headRefOid baseRefName headRepository { nameWithOwner } baseRepository { nameWithOwner }
  author { ...actor } mergedBy { ...actor }
  latestOpinionatedReviews(first: 20, writersOnly: true) { nodes { state submittedAt commit { oid } author { ...actor } } }
  timelineItems(last: 1, itemTypes: [BASE_REF_CHANGED_EVENT, AUTOMATIC_BASE_CHANGE_SUCCEEDED_EVENT]) { nodes {
    ... on BaseRefChangedEvent { createdAt } ... on AutomaticBaseChangeSucceededEvent { createdAt }
  } }
} } }`

// gitHubObject is any field of the repository in the query: a commit, or the default branch.
type gitHubObject struct {
	Name    string
	Authors nodes[struct {
		Email string
		User  gitHubActor
	}]
	AssociatedPullRequests nodes[gitHubPull]
}

type gitHubPull struct {
	Title, URL, HeadRefName, HeadRefOid, BaseRefName string
	CreatedAt, MergedAt                              time.Time
	HeadRepository, BaseRepository                   struct{ NameWithOwner string }
	Author, MergedBy                                 gitHubActor
	LatestOpinionatedReviews                         nodes[struct {
		State       string
		SubmittedAt time.Time
		Commit      struct{ Oid string }
		Author      gitHubActor
	}]
	TimelineItems nodes[struct{ CreatedAt time.Time }]
}

func (g *gitHub) begin(ctx context.Context, h *history) (main string) {
	owner, name, _ := strings.Cut(g.name, "/")
	asked := map[string]bool{}
	for batch := range slices.Chunk(h.changes, 50) {
		query := "query($owner: String!, $name: String!) { repository(owner: $owner, name: $name) { defaultBranchRef { name }\n"
		for _, c := range batch {
			query += fmt.Sprintf("c%s: object(oid: %q) { ...pulls ...authors }\n", c.id, c.id)
			for _, merged := range c.merged { // one commit is enough to learn the account of an address
				if names := fmt.Sprint(merged.author, merged.coAuthors()); !asked[names] {
					query, asked[names] = query+fmt.Sprintf("m%s: object(oid: %q) { ...authors }\n", merged.id, merged.id), true
				}
			}
		}
		var data struct{ Repository map[string]gitHubObject }
		g.graphQL(ctx, strings.TrimSuffix(g.base, "/v3")+"/graphql", query+"} }\n"+gitHubPulls, map[string]any{"owner": owner, "name": name}, &data)
		main = data.Repository["defaultBranchRef"].Name
		for _, object := range data.Repository {
			for _, author := range object.Authors.Nodes {
				g.know(author.Email, author.User.account())
			}
		}
		for _, c := range batch {
			pulls := data.Repository["c"+c.id].AssociatedPullRequests.Nodes
			for _, pull := range pulls {
				// Anybody can merge the same commit in a fork.
				if !pull.MergedAt.IsZero() && strings.EqualFold(pull.BaseRepository.NameWithOwner, g.name) {
					g.pulls[c.id] = append(g.pulls[c.id], pull.request(len(pulls) < maxPulls))
				}
			}
		}
	}
	return main
}

// request has no reviews unless the list of pull requests is complete. Otherwise, reviewed ones could hide the one that was merged.
func (pull gitHubPull) request(complete bool) *request {
	r := &request{
		title: pull.Title, url: pull.URL, merger: pull.MergedBy.account(), accounts: []string{pull.Author.account()}, base: pull.BaseRefName,
		source: pull.HeadRepository.NameWithOwner, branch: pull.HeadRefName, head: pull.HeadRefOid, opened: pull.CreatedAt, merged: pull.MergedAt,
	}
	r.fork = r.source != pull.BaseRepository.NameWithOwner
	for _, v := range pull.LatestOpinionatedReviews.Nodes {
		if v.State == "APPROVED" && v.Commit.Oid != "" && complete {
			r.reviews = append(r.reviews, review{v.Author.account(), v.Commit.Oid, v.SubmittedAt})
		}
	}
	for _, event := range pull.TimelineItems.Nodes {
		r.retargeted = event.CreatedAt
	}
	return r
}

func (g *gitHub) fetch(ctx context.Context, h *history) error { return g.fetchHeads(ctx, h, "pull") }

func (g *gitHub) members(ctx context.Context, team string) (accounts []string) {
	organization, slug, _ := strings.Cut(team, "/")
	all := list[gitHubActor]{api: &g.api, address: g.base + "/orgs/" + url.PathEscape(organization) + "/teams/" + url.PathEscape(slug) + "/members", query: "per_page=100"}
	for member := range all.all(ctx) {
		accounts = append(accounts, member.account())
	}
	return accounts
}

// pushes lists those to one branch, or to all if it is empty.
func (g *gitHub) pushes(ctx context.Context, repository, branch string) iter.Seq[push] {
	key := [2]string{strings.ToLower(repository), branch}
	if g.activities[key] == nil {
		query := url.Values{"per_page": {"100"}}
		if branch != "" {
			query.Set("ref", "refs/heads/"+branch)
		}
		g.activities[key] = &list[gitHubActivity]{
			api: &g.api, address: g.base + "/repos/" + repository + "/activity", query: query.Encode(), optional: !strings.EqualFold(repository, g.name),
		}
	}
	commit := func(id string) string {
		if strings.Trim(id, "0") == "" {
			return ""
		}
		return id
	}
	return func(yield func(push) bool) {
		for a := range g.activities[key].all(ctx) {
			if !yield(push{
				branch: strings.TrimPrefix(a.Ref, "refs/heads/"), before: commit(a.Before), after: commit(a.After),
				account: a.Actor.account(), time: a.Timestamp, merge: a.Type == "pr_merge" || a.Type == "merge_queue_merge",
			}) {
				return
			}
		}
	}
}

func (g *gitHub) updates(ctx context.Context, branch string) iter.Seq[push] {
	return g.pushes(ctx, g.name, branch)
}

// requests goes by the kind of the push. GitHub also calls a pull request merged after a person has pushed a merge of it.
func (g *gitHub) requests(_ context.Context, c *change, arrival *push) ([]*request, bool) {
	return g.pulls[c.id], arrival != nil && arrival.merge
}

func (g *gitHub) pushers(ctx context.Context, r *request) ([]string, string) {
	if r.source == "" {
		return nil, noPushes
	}
	// One page of the whole repository covers many pull requests.
	if strings.EqualFold(r.source, g.name) {
		if accounts, unknown := follow(r, g.pushes(ctx, g.name, "")); unknown != noPushes {
			return accounts, unknown
		}
	}
	return follow(r, g.pushes(ctx, r.source, r.branch))
}
