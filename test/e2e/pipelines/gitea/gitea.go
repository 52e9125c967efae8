// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package gitea starts a real Gitea on loopback, and acts as its users. The organization acme owns all repositories:
//
//	host := gitea.Start(t, dir, "dana", "alice")
//	shop := host.Repository("shop", map[string]string{"main.go": "package main"})
//	pull := shop.Open("dana", "Add invoices", map[string]string{"invoices.go": "package main"})
//	pull.Approve("alice").Merge("dana", "squash")
//
// Any error fails the test.
package gitea

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/countersign/countersign/hack/cluster/process"
	"github.com/countersign/countersign/test/framework"
)

// Team is the team of all users except Admin. It may write to all repositories.
const Team = "acme/developers"

// Admin is the administrator of Gitea.
const Admin = "admin"

// Host is a running Gitea.
type Host struct {
	URL string
	// IDs has the ID of each user's account.
	IDs map[string]int

	t      framework.T
	dir    string
	tokens map[string]string
}

const settings = `WORK_PATH = %s
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %d
ROOT_URL = %s/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[queue]
TYPE = channel
; Under load, a queue in memory can keep the ID of a finished check. Gitea then never merges that pull request.
[queue.pr_patch_checker]
TYPE = level
[cron.update_checker]
ENABLED = false
[actions]
DEFAULT_ACTIONS_URL = self
[log]
LEVEL = Warn
`

const password = "a password for tests"

// Start starts the gitea on the PATH with its files in dir, and creates the users. It stops when t ends.
func Start(t framework.T, dir string, users ...string) *Host {
	t.Helper()
	port := framework.FreePort(t)
	h := &Host{
		URL:    fmt.Sprint("http://127.0.0.1:", port),
		IDs:    map[string]int{},
		t:      t,
		dir:    filepath.Join(dir, "gitea"),
		tokens: map[string]string{},
	}
	config := filepath.Join(h.dir, "app.ini")
	framework.Must(t, os.MkdirAll(h.dir, 0o755))
	framework.Must(t, os.WriteFile(config, fmt.Appendf(nil, settings, h.dir, port, h.URL), 0o600))
	env := []string{"GITEA_I_AM_BEING_UNSAFE_RUNNING_AS_ROOT=true", "HOME=" + h.dir}
	h.run(env, "gitea", "--config", config, "migrate")
	h.run(env, "gitea", "--config", config, "admin", "user", "create", "--admin",
		"--username", Admin, "--password", password, "--email", "admin@example.com")
	server, err := process.Start(process.Spec{
		Name: "gitea", Path: "gitea", Args: []string{"--config", config, "web"}, Env: env,
		Log: filepath.Join(framework.ArtifactDir(t), "gitea.log"),
	})
	framework.Must(t, err)
	t.Cleanup(func() { server.Stop(5 * time.Second) })
	framework.Eventually(t, "Gitea responds", func() error { return h.request(Admin, "GET", "version", nil, nil) })

	var team struct{ ID int }
	h.Call(Admin, "POST", "orgs", map[string]any{"username": "acme"}, nil)
	h.Call(Admin, "POST", "orgs/acme/teams", map[string]any{
		"name": "developers", "includes_all_repositories": true, "permission": "write",
		"units_map": map[string]string{"repo.code": "write", "repo.pulls": "write"},
	}, &team)
	for _, name := range users {
		h.createUser(name)
		h.Call(Admin, "PUT", fmt.Sprint("teams/", team.ID, "/members/", name), nil, nil)
	}
	return h
}

func (h *Host) createUser(name string) {
	var user struct{ ID int }
	h.Call(Admin, "POST", "admin/users", map[string]any{
		"username": name, "password": password, "email": name + "@example.com", "must_change_password": false,
	}, &user)
	h.IDs[name] = user.ID
}

// ReportTo makes errors fail a subtest instead of its parent, until the subtest ends. That subtest must not be parallel.
func (h *Host) ReportTo(subtest framework.T) {
	parent := h.t
	h.t = subtest
	subtest.Cleanup(func() { h.t = parent })
}

// Account returns the name that a user has in attestations.
func (h *Host) Account(user string) string { return fmt.Sprint("gitea:", user, "#", h.IDs[user]) }

// Env returns the variables with which attest reads this host as a user. The token has only the scopes that attest needs.
func (h *Host) Env(user string) []string {
	if h.tokens[user] == "" {
		var token struct{ Sha1 string }
		scopes := []string{"read:repository", "read:issue", "read:organization"}
		h.Call(user, "POST", "users/"+user+"/tokens", map[string]any{"name": "attest", "scopes": scopes}, &token)
		h.tokens[user] = token.Sha1
	}
	return []string{"GITEA_SERVER_URL=" + h.URL, "GITEA_TOKEN=" + h.tokens[user]}
}

// Call sends a request to the API as a user. body and response can be nil.
func (h *Host) Call(user, method, path string, body, response any) {
	h.t.Helper()
	framework.Must(h.t, h.request(user, method, path, body, response))
}

func (h *Host) request(user, method, path string, body, response any) error {
	raw, _ := json.Marshal(body) // it has only plain values
	req, err := http.NewRequestWithContext(framework.Context(), method, h.URL+"/api/v1/"+path, bytes.NewReader(raw))
	if err != nil {
		return err
	}
	req.SetBasicAuth(user, password)
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	raw, err = io.ReadAll(resp.Body)
	switch {
	case resp.StatusCode >= http.StatusMultipleChoices:
		return fmt.Errorf("%s %s as %s: %s: %s", method, path, user, resp.Status, raw)
	case err != nil || response == nil:
		return err
	}
	return json.Unmarshal(raw, response)
}

func (h *Host) run(env []string, path string, args ...string) string {
	h.t.Helper()
	command := framework.Command{Path: path, Args: args, Dir: h.dir, Env: append(os.Environ(), env...), Quiet: true}
	return strings.TrimSpace(framework.ExecWithoutCluster(h.t, command))
}

// Repository is a public repository, with a checkout in Dir. Between two calls, the checkout has the head of main.
type Repository struct {
	*Host
	Name, Dir string
	branches  int
}

// Repository creates a repository. Admin pushes its first files.
func (h *Host) Repository(name string, files map[string]string) *Repository {
	r := &Repository{Host: h, Name: "acme/" + name, Dir: filepath.Join(filepath.Dir(h.dir), name)}
	h.Call(Admin, "POST", "orgs/acme/repos", map[string]any{"name": name, "default_branch": "main"}, nil)
	h.Call(Admin, "PATCH", "repos/"+r.Name, map[string]any{
		"has_pull_requests": true, "allow_manual_merge": true, "allow_fast_forward_only_merge": true, "allow_rebase_update": true,
	}, nil)
	h.run(nil, "git", "init", "--quiet", "--initial-branch=main", r.Dir)
	r.Git(Admin, "remote", "add", "origin", h.URL+"/"+r.Name+".git")
	r.Push(Admin, "Begin", files)
	return r
}

// CredentialHelper returns the value of Git's credential.helper that logs in as a user.
func CredentialHelper(user string) string {
	return fmt.Sprintf("!f() { echo username=%s; echo password=%s; }; f", user, password)
}

// Git runs Git in the checkout as a user.
func (r *Repository) Git(user string, args ...string) string {
	helper := "credential.helper=" + CredentialHelper(user)
	return r.run([]string{"GIT_CONFIG_GLOBAL=" + os.DevNull}, "git",
		append([]string{"-C", r.Dir, "-c", "user.name=" + user, "-c", "user.email=" + user + "@example.com", "-c", helper}, args...)...)
}

// Commit commits files to the checkout. An empty text deletes a file.
func (r *Repository) Commit(user, message string, files map[string]string) {
	for name, text := range files {
		file := filepath.Join(r.Dir, name)
		if text == "" {
			framework.Must(r.t, os.Remove(file))
			continue
		}
		framework.Must(r.t, os.MkdirAll(filepath.Dir(file), 0o755))
		framework.Must(r.t, os.WriteFile(file, []byte(text), 0o644))
	}
	r.Git(user, "add", "--all")
	r.Git(user, "commit", "--quiet", "--allow-empty", "--message", message)
}

// Push commits files to main, without a pull request.
func (r *Repository) Push(user, message string, files map[string]string) {
	r.Commit(user, message, files)
	r.Publish(user, "main")
}

// Publish makes the checkout the head of a branch, also by force. It then checks out main.
func (r *Repository) Publish(user, branch string) {
	r.Git(user, "push", "--quiet", "--force", "origin", "HEAD:refs/heads/"+branch)
	r.awaitFeed(branch)
	r.checkOut("main")
}

func (r *Repository) checkOut(branch string) {
	r.Git(Admin, "fetch", "--quiet", "origin", branch)
	r.Git(Admin, "checkout", "--quiet", "-B", branch, "FETCH_HEAD")
}

// awaitFeed waits until the feed has the push of the checkout. A real pipeline starts after that.
func (r *Repository) awaitFeed(branch string) {
	head := r.Git(Admin, "rev-parse", "HEAD")
	framework.Eventually(r.t, "the feed has the push", func() error {
		var feed []struct {
			Content string
			Ref     string `json:"ref_name"`
		}
		err := r.request(Admin, "GET", "repos/"+r.Name+"/activities/feeds", nil, &feed)
		for _, action := range feed {
			if action.Ref == "refs/heads/"+branch && strings.Contains(action.Content, `"HeadCommit":{"Sha1":"`+head) {
				return nil
			}
		}
		return cmp.Or(err, errors.New("the feed lacks the push of "+head))
	})
}

// Pull is a pull request.
type Pull struct {
	*Repository
	// Path is its address in the API.
	Path, Branch string
}

// Open commits files to a new branch, and opens a pull request for main. The first line of the message is its title.
func (r *Repository) Open(user, message string, files map[string]string) *Pull {
	return r.OpenFor("main", user, message, files)
}

// OpenFor is like Open, with another base.
func (r *Repository) OpenFor(base, user, message string, files map[string]string) *Pull {
	r.checkOut(base)
	r.Commit(user, message, files)
	return r.propose(base, user, message)
}

// propose opens a pull request with the commits of the checkout.
func (r *Repository) propose(base, user, message string) *Pull {
	r.branches++
	p := &Pull{Repository: r, Branch: fmt.Sprint("change-", r.branches)}
	r.Publish(user, p.Branch)
	var created struct{ Number int }
	title, _, _ := strings.Cut(message, "\n")
	framework.Eventually(r.t, "the pull request is open", func() error {
		return r.request(user, "POST", "repos/"+r.Name+"/pulls", map[string]any{"title": title, "head": p.Branch, "base": base}, &created)
	})
	p.Path = fmt.Sprint("repos/", r.Name, "/pulls/", created.Number)
	return p
}

// Amend pushes another commit to the pull request.
func (p *Pull) Amend(user, message string, files map[string]string) *Pull {
	p.checkOut(p.Branch)
	p.Commit(user, message, files)
	head := p.Git(user, "rev-parse", "HEAD")
	p.Publish(user, p.Branch)
	p.awaitHead(head)
	return p
}

// Update presses the button "Update branch". style is merge or rebase.
func (p *Pull) Update(user, style string) *Pull {
	framework.Eventually(p.t, "the branch is updated", func() error {
		return p.request(user, "POST", p.Path+"/update?style="+style, nil, nil)
	})
	p.checkOut(p.Branch)
	p.awaitFeed(p.Branch)
	p.awaitHead(p.Git(user, "rev-parse", "HEAD"))
	p.checkOut("main")
	return p
}

func (p *Pull) awaitHead(head string) {
	framework.Eventually(p.t, "the pull request has its new head", func() error {
		if !strings.Contains(p.Git(Admin, "ls-remote", "origin", "refs/pull/*"), head) {
			return errors.New("the pull request lacks " + head)
		}
		return nil
	})
}

// awaitNextSecond lets Gitea tell the order of two events, whose times it stores in whole seconds.
func (h *Host) awaitNextSecond() {
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))
}

// Approve approves the pull request.
func (p *Pull) Approve(user string) *Pull {
	p.Call(user, "POST", p.Path+"/reviews", map[string]any{"event": "APPROVED"}, nil)
	return p
}

// RequestChanges reviews the pull request, and asks for changes.
func (p *Pull) RequestChanges(user string) *Pull {
	p.Call(user, "POST", p.Path+"/reviews", map[string]any{"event": "REQUEST_CHANGES", "body": "Not yet"}, nil)
	return p
}

// RequestReview asks a reviewer for a review, also if they have already written one.
func (p *Pull) RequestReview(user, reviewer string) *Pull {
	p.Call(user, "POST", p.Path+"/requested_reviewers", map[string]any{"reviewers": []string{reviewer}}, nil)
	return p
}

// Merge merges the pull request, and deletes its branch. style is merge, squash, rebase, rebase-merge or fast-forward-only.
func (p *Pull) Merge(user, style string) {
	framework.Eventually(p.t, "the pull request is merged", func() error {
		err := p.request(user, "POST", p.Path+"/merge", map[string]any{"Do": style, "delete_branch_after_merge": true}, nil)
		if err != nil {
			// After two quick pushes, Gitea can lose its check for conflicts. A view of the pull request starts that check again.
			return errors.Join(err, p.request(user, "GET", p.Path, nil, nil))
		}
		return nil
	})
	p.checkOut("main")
	p.awaitFeed("main")
}
