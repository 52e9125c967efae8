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
	"strings"
	"time"
)

// gitea reads Gitea and Forgejo (https://docs.gitea.com/api). The activity feed of a repository has its pushes.
//
// Anybody who can merge can also declare that a commit is the result of a pull request, and the API does not tell that
// from a real merge. So this type merges each pull request again, and compares the files.
type gitea struct {
	api
	server, name string
	history      *history
	// organization is the ID of the organization that owns the repository, or 0. Gitea records a deploy key under that account.
	organization int64
	pulls        *list[giteaPull]
	feeds        map[string][]push
}

func newGitea(server, name, token string) *gitea {
	advice := "GITEA_TOKEN needs read access to " + name + ", with the scopes read:repository, read:issue and read:organization"
	return &gitea{api: newAPI(token, advice), server: server, name: name, feeds: map[string][]push{}}
}

type giteaUser struct {
	ID           int64
	Login, Email string
}

// account is empty for a deleted user. Gitea Actions and deploy keys are bots.
func (g *gitea) account(u giteaUser) string {
	const actions = -2
	switch {
	case u.ID == actions, u.ID > 0 && u.ID == g.organization:
		u.Login += "[bot]"
	case u.ID <= 0:
		return ""
	}
	account := accountOf("gitea", u.Login, u.ID)
	g.know(u.Email, account)
	return account
}

type giteaPull struct {
	Number     int
	Title      string
	User       giteaUser
	Head, Base struct {
		Label string
		Repo  struct {
			Name string `json:"full_name"`
		}
	}
	URL     string    `json:"html_url"`
	Merger  giteaUser `json:"merged_by"`
	Result  string    `json:"merge_commit_sha"`
	Created time.Time `json:"created_at"`
	Updated time.Time `json:"updated_at"`
	Merged  time.Time `json:"merged_at"`
}

func giteaList[T any](g *gitea, address, query string) *list[T] {
	return &list[T]{api: &g.api, address: g.server + "/api/v1/" + address, query: query + "limit=50", unlinked: true}
}

func (g *gitea) begin(ctx context.Context, h *history) string {
	var repository struct {
		Main  string `json:"default_branch"`
		Owner giteaUser
	}
	var organization struct{ ID int64 }
	g.call(ctx, g.server+"/api/v1/repos/"+g.name, nil, false, &repository)
	g.call(ctx, g.server+"/api/v1/orgs/"+repository.Owner.Login, nil, true, &organization)
	g.history, g.organization, g.pulls = h, organization.ID, giteaList[giteaPull](g, "repos/"+g.name+"/pulls", "state=closed&sort=recentupdate&")
	if g.err == nil {
		g.err = g.fetch(ctx, h)
	}
	return repository.Main
}

func (g *gitea) fetch(ctx context.Context, h *history) error { return g.fetchHeads(ctx, h, "pull") }

// pushes returns those to all branches of a repository, latest first.
func (g *gitea) pushes(ctx context.Context, repository string) []push {
	if all, known := g.feeds[repository]; known {
		return all
	}
	type action struct {
		ID      int64
		Content string
		Created time.Time
		Type    string    `json:"op_type"`
		Ref     string    `json:"ref_name"`
		User    giteaUser `json:"act_user"`
	}
	feed := giteaList[action](g, "repos/"+repository+"/activities/feeds", "")
	feed.optional = repository != g.name
	var all []push
	created := map[string]bool{}
	// The feed has the creation of a branch, and then its first push.
	for _, a := range slices.SortedFunc(feed.all(ctx), func(a, b action) int { return cmp.Compare(a.ID, b.ID) }) {
		var content struct {
			HeadCommit struct{ Sha1 string }
			CompareURL string
		}
		p := push{branch: strings.TrimPrefix(a.Ref, "refs/heads/"), account: g.account(a.User), time: a.Created}
		switch {
		case a.Type != "commit_repo":
		case json.Unmarshal([]byte(a.Content), &content) != nil:
			created[p.branch] = true
		default:
			if p.after = content.HeadCommit.Sha1; !created[p.branch] && content.CompareURL != "" {
				p.before, _, _ = strings.Cut(path.Base(content.CompareURL), "...")
			}
			all, created[p.branch] = append(all, p), false
		}
	}
	slices.Reverse(all)
	g.feeds[repository] = all
	return all
}

func (g *gitea) updates(ctx context.Context, branch string) iter.Seq[push] {
	return slices.Values(slices.DeleteFunc(slices.Clone(g.pushes(ctx, g.name)), func(p push) bool { return p.branch != branch }))
}

//guard:i6
func (g *gitea) requests(ctx context.Context, _ *change, arrival *push) (requests []*request, onlyMerged bool) {
	if arrival == nil {
		return nil, false
	}
	for pull := range g.pulls.all(ctx) {
		if pull.Updated.Before(arrival.time.Add(-time.Hour)) { // Gitea writes its feed with a delay
			break
		}
		if pull.Result != arrival.after || pull.Merged.IsZero() {
			continue
		}
		r := g.request(ctx, pull)
		requests, onlyMerged = append(requests, r), onlyMerged || r.base == arrival.branch && g.history.dir.merges(ctx, arrival.before, r.head, arrival.after)
	}
	return requests, onlyMerged
}

func (g *gitea) request(ctx context.Context, pull giteaPull) *request {
	r := &request{
		title: pull.Title, url: pull.URL, merger: g.account(pull.Merger), accounts: []string{g.account(pull.User)},
		source: pull.Head.Repo.Name, branch: pull.Head.Label, base: pull.Base.Label, opened: pull.Created, merged: pull.Merged,
	}
	r.fork = !strings.EqualFold(r.source, g.name)
	r.head, _ = g.history.dir.git(ctx, "rev-parse", "--verify", "--quiet", fmt.Sprint(pullRefs, pull.Number)) // without it, no merge matches
	// A review is official if its user may approve, and it is their latest one.
	for v := range giteaList[struct {
		User                giteaUser
		State               string
		Official, Dismissed bool
		Commit              string    `json:"commit_id"`
		Time                time.Time `json:"submitted_at"`
	}](g, fmt.Sprint("repos/", g.name, "/pulls/", pull.Number, "/reviews"), "").all(ctx) {
		if v.State == "APPROVED" && v.Official && !v.Dismissed && v.Commit != "" {
			r.reviews = append(r.reviews, review{g.account(v.User), v.Commit, v.Time})
		}
	}
	var timeline []struct { // without a page, the answer has all events
		Type string
		Time time.Time `json:"created_at"`
	}
	g.call(ctx, fmt.Sprint(g.server, "/api/v1/repos/", g.name, "/issues/", pull.Number, "/timeline"), nil, false, &timeline)
	for _, event := range timeline {
		if event.Type == "change_target_branch" {
			r.retargeted = event.Time
		}
	}
	return r
}

func (g *gitea) pushers(ctx context.Context, r *request) ([]string, string) {
	if r.source == "" {
		return nil, noPushes
	}
	return follow(r, slices.Values(g.pushes(ctx, r.source)))
}

func (g *gitea) members(ctx context.Context, team string) (accounts []string) {
	organization, name, _ := strings.Cut(team, "/")
	for t := range giteaList[struct {
		ID   int64
		Name string
	}](g, "orgs/"+url.PathEscape(organization)+"/teams", "").all(ctx) {
		if strings.EqualFold(t.Name, name) {
			for member := range giteaList[giteaUser](g, fmt.Sprint("teams/", t.ID, "/members"), "").all(ctx) {
				accounts = append(accounts, g.account(member))
			}
		}
	}
	return accounts
}
