// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package changes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

// push is one update of a branch, by an account that the host authenticated. Hosts keep it after the branch is deleted.
type push struct {
	branch string
	// before is the commit that the branch had. It is empty if the push created the branch.
	before string
	// after is the commit that the branch got. It is empty if the push deleted the branch.
	after   string
	account string
	time    time.Time
	// isMerge is true if the host merged a pull request.
	isMerge bool
}

// pullRequest is a merged pull request or merge request.
type pullRequest struct {
	title, url string
	// accounts begins with the account that opened the pull request. The others pushed to it according to its own history.
	accounts []string
	// merger is the account that merged it.
	merger string
	// reviews are the approvals of people with write access.
	reviews []review
	// objectors are the people with write access whose last review requests changes.
	objectors []string

	// source is the repository of the branch, as the host's API names it. It is empty for a deleted fork.
	source string
	// fromFork is true if the branch is in another repository.
	fromFork bool
	// branch has the commits of the pull request.
	branch string
	// head is the final commit of the branch.
	head string
	// base is the branch that the pull request was merged into.
	base string
	// earlierBases are the branches that were its base before.
	earlierBases []string
	// pushes brought commits to its branch, latest first.
	pushes []push

	openedAt, mergedAt time.Time
	// baseChangedAt is when the base last changed, or zero.
	baseChangedAt time.Time
}

func (r *pullRequest) addBaseChange(earlierBase string, at time.Time) {
	r.earlierBases = append(r.earlierBases, earlierBase)
	if at.After(r.baseChangedAt) {
		r.baseChangedAt = at
	}
}

// review is an approval of a pull request.
type review struct {
	account string
	// commit is empty if the host does not say which commit the approval is for.
	commit string
	time   time.Time
}

// accountOf returns an account as attestations name it, such as github:alice#583231.
func accountOf(host, login string, id int64) string {
	account := host + ":" + strings.ToLower(login)
	if id > 0 {
		account += fmt.Sprint("#", id)
	}
	return account
}

// host is GitHub, GitLab or Gitea. After a failed request its methods return nothing, and requestError returns the error.
type host interface {
	// loadRepository reads what the other methods need, so call it first. It returns the default branch.
	loadRepository(ctx context.Context, h *history) string
	// listPushesTo returns the pushes to a branch of the repository, latest first.
	listPushesTo(ctx context.Context, branch string) iter.Seq[push]
	// findPullRequests returns the pull requests of a change that arrived with the push. It also
	// says whether the push added nothing to them.
	findPullRequests(ctx context.Context, c *change, arrival *push) (requests []*pullRequest, onlyMerged bool)
	// findPushers returns every account who pushed to a pull request, and why that list can be incomplete.
	findPushers(ctx context.Context, r *pullRequest) (accounts []string, whyIncomplete string)
	// fetchPullHeads fetches the heads of all pull requests. After a squash or a rebase, the checkout lacks them.
	fetchPullHeads(ctx context.Context, h *history) error
	// fetchCommits fetches commits that no branch has anymore, such as the head of a pull request before its rebase.
	fetchCommits(ctx context.Context, h *history, ids ...string) error
	// listTeamMembers returns the accounts in a team, which is named like acme/reviewers.
	listTeamMembers(ctx context.Context, team string) []string
	// accountOfEmail returns the account with an email address, if the host has named one.
	accountOfEmail(address string) string
	requestError() error
}

// hostOf returns the host of a repository, or nil if there is no token for it. A token goes only to the server that it
// belongs to. kind is the prefix of the host's accounts, and commitPage plus the ID of a commit is the page of that commit.
//
// The pipelines of GitHub and GitLab set the variables for their own servers. Gitea comes first, because its Actions also
// set the variables of GitHub.
func hostOf(repository string, getenv func(string) string) (h host, kind, commitPage string) {
	server := strings.TrimSuffix(getenv("GITEA_SERVER_URL"), "/")
	if name, ok := strings.CutPrefix(repository, server+"/"); ok && server != "" {
		if token := getenv("GITEA_TOKEN"); token != "" {
			h = newGitea(server, name, token)
		}
		return h, "gitea", repository + "/commit/"
	}
	server = strings.TrimSuffix(cmp.Or(getenv("GITHUB_SERVER_URL"), "https://github.com"), "/")
	if name, ok := strings.CutPrefix(repository, server+"/"); ok {
		base := server + "/api/v3"
		if server == "https://github.com" {
			base = "https://api.github.com"
		}
		if token := getenv("GITHUB_TOKEN"); token != "" {
			h = newGitHub(cmp.Or(getenv("GITHUB_API_URL"), base), name, token)
		}
		return h, "github", repository + "/commit/"
	}
	server = strings.TrimSuffix(cmp.Or(getenv("CI_SERVER_URL"), "https://gitlab.com"), "/")
	if name, ok := strings.CutPrefix(repository, server+"/"); ok {
		if token := getenv("GITLAB_TOKEN"); token != "" {
			h = newGitLab(server, name, token)
		}
		return h, "gitlab", repository + "/-/commit/"
	}
	return nil, "", ""
}

// addAccountsFromHost adds the accounts to each change: those of its pull requests, and of the push that brought it to
// the branch. That push is the arrival of the change.
func addAccountsFromHost(ctx context.Context, host host, h *history) error {
	defaultBranch := host.loadRepository(ctx, h)
	for _, c := range h.changes {
		arrival := h.findArrival(c, host.listPushesTo(ctx, defaultBranch))
		if arrival == nil && h.branch != "" && h.branch != defaultBranch {
			arrival = h.findArrival(c, host.listPushesTo(ctx, h.branch))
		}
		requests, onlyMerged := host.findPullRequests(ctx, c, arrival)
		c.mergedByHost = onlyMerged && len(requests) > 0

		// Unless the host merged the change, the person who pushed it is an author.
		switch {
		case arrival == nil:
			c.whyAuthorUnknown = "the host does not say who pushed it"
		case !c.mergedByHost:
			c.accounts = append(c.accounts, arrival.account)
			if h.age[arrival.before] == 0 && len(c.parents) > 0 {
				c.whyAuthorUnknown = "it came with a force push or a new branch"
			} else if onlyMerged {
				c.whyAuthorUnknown = "the host does not name its pull request"
			}
		}
		for _, r := range requests {
			c.addPullRequest(ctx, host, r)
		}

		if c.mergedByHost {
			c.reviewers, c.whyNoReviewers = h.findReviewers(ctx, host, c, requests, arrival)
		} else {
			c.whyNoReviewers = "it reached the branch without a pull request, or differs from that pull request"
		}
		if len(c.reviewers) > 0 && len(requests) == 1 && c.whyAuthorUnknown == "" {
			h.dropUpdaters(ctx, host, c, requests[0], arrival.before)
		}
	}
	return host.requestError()
}

// addPullRequest adds every account that opened a pull request, pushed to it or merged it. The first pull request of a
// change provides its title.
func (c *change) addPullRequest(ctx context.Context, host host, r *pullRequest) {
	pushers, whyIncomplete := host.findPushers(ctx, r)
	c.title = cmp.Or(c.title, r.title)
	c.url = cmp.Or(c.url, r.url)
	c.whyAuthorUnknown = cmp.Or(c.whyAuthorUnknown, whyIncomplete)
	c.accounts = slices.Concat(c.accounts, r.accounts, pushers)
	c.mergers = append(c.mergers, r.merger)
	c.fromFork = c.fromFork || r.fromFork

	// If the host has rebased the commits, their committer only pressed a button.
	rebasedByHost := c.mergedByHost && len(c.parents) == 2 && c.parents[1] != r.head
	if rebasedByHost {
		for i := range c.mergedCommits {
			c.mergedCommits[i].committer = c.mergedCommits[i].author
		}
	}
}

// findArrival returns the push that brought a change to the branch, or nil.
//
// For example, the history is A-B-C-D. A push that moved the branch from A to C is the arrival of B and C. A force
// push to C from a commit outside this history is the arrival of C only, because another person can have pushed B earlier.
func (h *history) findArrival(c *change, pushes iter.Seq[push]) *push {
	age := h.age[c.id]
	for p := range pushes {
		ageBefore := h.age[p.before]
		ageAfter := h.age[p.after]
		removedCommits := ageBefore != 0 && ageBefore < ageAfter
		if removedCommits {
			continue
		}
		endsAtChange := ageAfter == age
		passesChange := ageAfter != 0 && ageAfter < age && age < ageBefore
		if endsAtChange || passesChange {
			return &p
		}
	}
	return nil
}

const pushesIncomplete = "the host does not list all pushes to its pull request, " +
	"for example in a deleted or private fork, on a renamed branch, or by a user who hides their activity"

// tracePushers returns who pushed to the branch of a pull request, and notes these pushes in the pull request.
// It walks from the head to the creation of the branch. Each push has to start where the previous push ended.
//
// For example, Alice creates the branch at x, Bob moves it from x to y, and Carol from y to the head z. The result is
// Carol, Bob and Alice. If the host hides the push of Bob, then no push ends at y, and the list is incomplete.
func tracePushers(r *pullRequest, pushes iter.Seq[push]) (accounts []string, whyIncomplete string) {
	r.pushes = nil
	expected := r.head
	for p := range pushes {
		isLaterWork := p.time.After(r.mergedAt) && p.after != expected
		if p.branch != r.branch || isLaterWork {
			continue
		}
		if p.isMerge {
			whyIncomplete = "another pull request was merged into its branch"
		} else if p.after != expected {
			whyIncomplete = cmp.Or(whyIncomplete, pushesIncomplete)
		}
		expected = p.before
		if p.after != "" {
			accounts = append(accounts, p.account)
			r.pushes = append(r.pushes, p)
		}
		// If the pull request was already open, the creation of the branch has only restored it.
		if p.before == "" && !p.time.After(r.openedAt) {
			return accounts, whyIncomplete
		}
	}
	return accounts, cmp.Or(whyIncomplete, pushesIncomplete)
}

// api sends requests until the first one fails.
type api struct {
	token string
	// advice says which permissions the token needs.
	advice string
	// err is the error of the first request that failed.
	err error
	// accountsByEmail has the accounts behind email addresses.
	accountsByEmail map[string]string
	// fetched is true once fetchHeads has run.
	fetched bool
}

func newAPI(token, advice string) api {
	return api{token: token, advice: advice, accountsByEmail: map[string]string{}}
}

func (a *api) accountOfEmail(address string) string { return a.accountsByEmail[address] }

const pullRefs = "refs/countersign/pull/"

// fetchHeads fetches the references refs/KIND/*/head once.
func (a *api) fetchHeads(ctx context.Context, h *history, kind string) error {
	if a.fetched {
		return nil
	}
	a.fetched = true
	return a.fetchCommits(ctx, h, "+refs/"+kind+"/*/head:"+pullRefs+"*")
}

// fetchCommits keeps the token out of the arguments and out of the checkout.
func (a *api) fetchCommits(ctx context.Context, h *history, refspecs ...string) error {
	remote := h.repository + ".git"
	key := "http." + remote + ".extraHeader"
	header := "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte("x-access-token:"+a.token))
	env := []string{
		"GIT_TERMINAL_PROMPT=0",
		"GIT_CONFIG_COUNT=2",
		"GIT_CONFIG_KEY_0=" + key, "GIT_CONFIG_VALUE_0=", // an empty value removes the headers that the checkout has configured
		"GIT_CONFIG_KEY_1=" + key, "GIT_CONFIG_VALUE_1=" + header,
	}
	args := []string{"fetch", "--quiet", "--no-tags", "--no-recurse-submodules", "--prune", "--end-of-options", remote}
	_, err := h.dir.gitWithEnv(ctx, env, append(args, refspecs...)...)
	return err
}

// rememberEmail stores the account that an email address belongs to.
func (a *api) rememberEmail(email, account string) {
	if address := nameOfEmail(email); address != "" && account != "" {
		a.accountsByEmail[address] = account
	}
}

func (a *api) requestError() error {
	if a.err != nil {
		return fmt.Errorf("%w\n%s", a.err, a.advice)
	}
	return nil
}

var nextPage = regexp.MustCompile(`<[^>?]*\?([^>]*)>;\s*rel="next"`)

// sendRequest decodes the answer, and returns the query of the next page. If the resource is optional, it can be missing
// or forbidden.
func (a *api) sendRequest(ctx context.Context, address string, body []byte, optional bool, into any) (next string) {
	if a.err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	method := http.MethodGet
	if body != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, address, bytes.NewReader(body))
	if err != nil {
		a.err = err
		return ""
	}
	req.Header.Set("Authorization", "Bearer "+a.token)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		a.err = err
		return ""
	}
	defer resp.Body.Close()

	rateLimited := resp.Header.Get("Retry-After") != "" || resp.Header.Get("X-RateLimit-Remaining") == "0"
	forbidden := resp.StatusCode == http.StatusForbidden && !rateLimited
	if optional && (resp.StatusCode == http.StatusNotFound || forbidden) {
		return ""
	}
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, maxText))
		a.err = fmt.Errorf("%s returned %s: %q", address, resp.Status, text)
		return ""
	}
	if err := json.NewDecoder(resp.Body).Decode(into); err != nil {
		a.err = fmt.Errorf("read the response of %s: %w", address, err)
		return ""
	}
	if m := nextPage.FindStringSubmatch(resp.Header.Get("Link")); m != nil {
		return m[1]
	}
	return ""
}

func (a *api) graphQL(ctx context.Context, address, query string, variables map[string]any, into any) {
	body, _ := json.Marshal(map[string]any{"query": query, "variables": variables}) // it has only strings
	answer := struct {
		Data   any
		Errors []struct{ Message string }
	}{Data: into}
	a.sendRequest(ctx, address, body, false, &answer)
	if len(answer.Errors) > 0 {
		a.err = errors.New(address + " answers: " + answer.Errors[0].Message)
	}
}

// maxPages bounds a list, at 50 or 100 items for each page. Older pushes have unknown authors.
const maxPages = 60

// pagedList reads each page once, and only when a caller gets that far.
type pagedList[T any] struct {
	api     *api
	address string
	// query selects the next page. It is empty after the last page.
	query string
	// optional is true if the list can be missing or forbidden.
	optional bool
	// hasNoLinks is true if the host sends no link to the next page. The list then ends with an empty page.
	hasNoLinks bool
	items      []T
	pagesRead  int
}

func (l *pagedList[T]) all(ctx context.Context) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := 0; ; i++ {
			for i == len(l.items) {
				if l.query == "" || l.pagesRead == maxPages {
					return
				}
				l.readNextPage(ctx)
			}
			if !yield(l.items[i]) {
				return
			}
		}
	}
}

func (l *pagedList[T]) readNextPage(ctx context.Context) {
	var page []T
	if l.hasNoLinks {
		l.api.sendRequest(ctx, fmt.Sprint(l.address, "?", l.query, "&page=", l.pagesRead+1), nil, l.optional, &page)
		if len(page) == 0 {
			l.query = ""
		}
	} else {
		l.query = l.api.sendRequest(ctx, l.address+"?"+l.query, nil, l.optional, &page)
	}
	l.items = append(l.items, page...)
	l.pagesRead++
}

// nodes is a list in GraphQL.
type nodes[T any] struct{ Nodes []T }
