// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"text/template"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/load"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

const (
	// patience is the time limit of each step. It is shorter than the timeouts of Flux, so a scenario fails if
	// Flux waits for people.
	patience = 2 * time.Minute
	// long is an observation that outlasts its scenario, in seconds.
	long = 3600
	// rate is the number of requests per second in each scenario.
	rate = 10
)

// app describes the manifests of one commit. testdata/shop.yaml renders them.
type app struct {
	Image string
	// Setting is a value in the ConfigMap. The application answers with it instead of the version of its image.
	Setting string
	// Hashed names the ConfigMap after its content, as the configMapGenerator of kustomize does.
	Hashed                bool
	Replicas, Observation int
	DeploymentField       string

	NoRelease, Checked, SecondService, Worker, API, CronJob, Hook, Migration, Waves bool
}

func (a app) version() string { return cmp.Or(a.Setting, a.Image) }

// ConfigName is exported for the template.
func (a app) ConfigName() string {
	if a.Hashed {
		return "settings-" + a.Setting
	}
	return "settings"
}

// story is one scenario while it plays. A step that fails ends the scenario, like t.Fatal.
type story struct {
	*world
	ctx       context.Context
	admin     client.Client
	tool      tool
	namespace string

	head string // the newest commit
	// requests counts the requests to reconcile, because Flux needs a new value for each.
	requests int
	// revision is the number of the last candidate that people saw.
	revision int64
	// allowed has the time from which each version may answer.
	allowed map[string]time.Time
	// sick means that the scenario made the application answer with errors.
	sick     bool
	stopLoad func()
	journal  bytes.Buffer

	sent, lost int
	err        error
}

func (w *world) newStory(ctx context.Context, t tool, namespace string) *story {
	return &story{world: w, ctx: ctx, admin: w.as[identity.Admin], tool: t, namespace: namespace, allowed: map[string]time.Time{}, stopLoad: func() {}}
}

func (w *world) play(ctx context.Context, scenario scenario) *story {
	s := w.newStory(ctx, scenario.tool, strings.ReplaceAll(scenario.name(), "/", "-"))
	s.run(scenario.play)
	return s
}

// run plays steps in a new namespace. Afterwards the tool deletes the application, which frees the CPU for others.
func (s *story) run(steps func(*story)) {
	for _, do := range []func(){
		func() { s.prepare(); steps(s) },
		func() { s.stopLoad() },
		s.report,
		func() { s.must(client.IgnoreNotFound(s.admin.Delete(s.ctx, s.syncer()))) },
	} {
		var done sync.WaitGroup
		done.Go(do) // fail ends its goroutine
		done.Wait()
	}
}

func (s *story) note(format string, args ...any) {
	fmt.Fprintf(&s.journal, time.Now().Format("15:04:05.000 ")+format+"\n", args...)
}

func (s *story) fail(format string, args ...any) {
	err := fmt.Errorf(format, args...)
	s.note("FAILED: %v", err)
	s.err = cmp.Or(s.err, err)
	runtime.Goexit()
}

func (s *story) must(err error) {
	if err != nil {
		s.fail("%w", err)
	}
}

// report writes the steps of the scenario, and after a failure also its objects.
func (s *story) report() {
	if s.err != nil {
		s.journal.WriteString(framework.Output(s.ctx, s.cluster, ".", "get", s.tool.kind, s.namespace, "-n", s.tool.namespace, "-o", "yaml"))
		s.journal.WriteString(framework.Output(s.ctx, s.cluster, ".", "get", "pods,replicasets,configmaps,events", "-n", s.namespace))
		s.journal.WriteString(framework.Output(s.ctx, s.cluster, ".", "get", "releases,deployments,services,cronjobs", "-n", s.namespace, "-o", "yaml"))
	}
	s.must(os.WriteFile(filepath.Join(logs, s.namespace+".log"), s.journal.Bytes(), 0o644))
}

// until polls a condition. The condition also returns what it saw, for the message of a failure.
func (s *story) until(what string, is func() (bool, any)) {
	for deadline := time.Now().Add(patience); ; {
		ok, saw := is()
		if ok {
			s.note("%s", what)
			return
		}
		if time.Now().After(deadline) {
			s.fail("timed out waiting until %s; saw %+v", what, saw)
		}
		select {
		case <-s.ctx.Done():
			s.must(context.Cause(s.ctx))
		case <-time.After(500 * time.Millisecond):
		}
	}
}

func (s *story) named(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: s.namespace, Name: name}
}

// get reads an object that has its name, and reports whether it exists.
func (s *story) get(o client.Object) bool {
	err := s.admin.Get(s.ctx, client.ObjectKeyFromObject(o), o)
	s.must(client.IgnoreNotFound(err))
	return err == nil
}

func (s *story) patch(as client.Client, o client.Object, patch string) {
	s.must(as.Patch(s.ctx, o, client.RawPatch(types.MergePatchType, []byte(patch)), client.FieldOwner("kubectl-patch")))
}

func (s *story) annotate(as client.Client, o client.Object, key, value string) {
	s.patch(as, o, fmt.Sprintf(`{"metadata": {"annotations": {%q: %q}}}`, key, value))
}

// prepare creates the namespace, its policy and the repository. The policy requires one approval, and the unknown
// author of a sync costs a second one.
func (s *story) prepare() {
	policy := &v1alpha1.ApprovalPolicy{ObjectMeta: metav1.ObjectMeta{Name: s.namespace}}
	spec := "{namespaces: [" + s.namespace + "], rules: [{name: team, requiredApprovals: 1, groups: [qa, security], canVeto: true}]}"
	s.must(yaml.UnmarshalStrict([]byte(spec), &policy.Spec))
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.namespace}}
	s.must(s.admin.Create(s.ctx, namespace))
	s.must(s.admin.Create(s.ctx, policy))
	s.until("the policy covers the namespace", func() (bool, any) {
		return s.get(&v1alpha1.ReleaseIndex{ObjectMeta: s.named("releases")}), "no ReleaseIndex"
	})
	s.must(os.MkdirAll(s.inRepository("shop/templates"), 0o755))
	s.must(os.WriteFile(s.inRepository("shop/Chart.yaml"), []byte("{apiVersion: v2, name: shop, version: 1.0.0}"), 0o644))
	s.git("init", "--initial-branch=main")
}

func (s *story) inRepository(file string) string {
	return filepath.Join(s.dir, s.namespace+".git", file)
}

func (s *story) git(args ...string) string {
	cmd := exec.CommandContext(s.ctx, "git", append([]string{"-c", "user.name=dev", "-c", "user.email=dev@example.com"}, args...)...)
	cmd.Dir, cmd.Env = s.inRepository(""), []string{"GIT_CONFIG_NOSYSTEM=1"}
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.fail("git %s: %w: %s", args[0], err, out)
	}
	return strings.TrimSpace(string(out))
}

// push commits the manifests, and does not wait for the tool.
func (s *story) push(a app) {
	var text bytes.Buffer
	shop, err := template.ParseFiles("test/e2e/gitops/testdata/shop.yaml")
	s.must(err)
	s.must(shop.Execute(&text, a))
	s.must(os.WriteFile(s.inRepository("shop/templates/shop.yaml"), text.Bytes(), 0o644))
	s.git("add", ".")
	s.git("commit", "--message", a.version())
	s.pushed(fmt.Sprintf("%+v", a))
}

func (s *story) pushed(what string) {
	first := s.head == ""
	s.head = s.git("rev-parse", "HEAD")
	s.note("commit %.12s: %s", s.head, what)
	if first {
		s.connect()
	} else {
		s.notify()
	}
}

// commit pushes the manifests, and returns the health that the tool shows after its sync.
func (s *story) commit(a app) string {
	s.push(a)
	return s.synced()
}

// revert reverts the newest commit, and waits for the tool.
func (s *story) revert() {
	s.git("revert", "--no-edit", "HEAD")
	s.pushed("git revert")
	s.synced()
}

func (s *story) release() *v1alpha1.Release {
	r := &v1alpha1.Release{ObjectMeta: s.named("shop")}
	s.get(r)
	return r
}

// await waits until the operator has seen the newest spec of the Release, and the condition is true.
func (s *story) await(what string, is func(v1alpha1.ReleaseStatus) bool) (status v1alpha1.ReleaseStatus) {
	s.until(what, func() (bool, any) {
		r := s.release()
		status = r.Status
		saw := fmt.Sprintf("phase %q, waiting for %q, approvals %q", status.Phase, status.WaitingFor, status.Approvals)
		if c := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionStalled); c != nil {
			saw += ", " + c.Reason + ": " + c.Message
		}
		return r.Generation > 0 && status.ObservedGeneration == r.Generation && is(status), saw
	})
	return status
}

// stable waits until a revision is active, its observation has ended, and there is no candidate.
func (s *story) stable(digest string) {
	s.await("the Release is Stable with "+digest, func(r v1alpha1.ReleaseStatus) bool {
		return r.Phase == v1alpha1.PhaseStable && r.Active.Digest == digest && r.Candidate == nil
	})
}

func (s *story) stalled(reason string) {
	s.await("the Release stalls with "+reason, func(r v1alpha1.ReleaseStatus) bool {
		c := meta.FindStatusCondition(r.Conditions, v1alpha1.ConditionStalled)
		return c != nil && c.Status == metav1.ConditionTrue && c.Reason == reason
	})
}

// candidate waits until a new candidate waits for people, and returns its digest.
func (s *story) candidate() string {
	c := s.await("a new candidate waits for people", func(r v1alpha1.ReleaseStatus) bool {
		return r.Phase == v1alpha1.PhaseAwaitingApproval && r.Candidate.RevisionNumber > s.revision
	}).Candidate
	s.revision = c.RevisionNumber
	return c.Digest
}

func (s *story) vote(user, value string) {
	s.annotate(s.as[user], s.release(), v1alpha1.VotePrefix+user, value)
}

// allow lets a version answer from now on.
func (s *story) allow(a app) { s.allowed[a.version()] = cmp.Or(s.allowed[a.version()], time.Now()) }

// approve gives a candidate both votes, and waits until it serves.
func (s *story) approve(digest string, a app) {
	s.vote("alice", digest)
	s.promote(digest, a)
}

// promote gives a candidate its second vote, and waits until it serves.
func (s *story) promote(digest string, a app) {
	s.allow(a)
	s.vote("bob", digest)
	s.await("the candidate is active", func(r v1alpha1.ReleaseStatus) bool { return r.Active != nil && r.Active.Digest == digest })
	s.serves("shop", a)
}

// approveSlowly behaves like approvers who take days: the second vote comes only when the tool waits for nothing
// any more, and has synced again. The first vote must outlast that.
func (s *story) approveSlowly(a app) (digest string) {
	digest = s.candidate()
	s.vote("alice", digest)
	s.heals()
	s.shows(s.tool.waiting)
	s.await("the first vote still counts", func(r v1alpha1.ReleaseStatus) bool {
		return r.Phase == v1alpha1.PhaseAwaitingApproval && r.Candidate.Digest == digest && r.Approvals == "1/2"
	})
	s.promote(digest, a)
	s.stable(digest)
	s.shows(s.tool.stable)
	return digest
}

// heals changes a label of the Release and of the Deployment, so that the tool has to apply both again.
func (s *story) heals() {
	for _, o := range []client.Object{s.release(), s.deployment("shop")} {
		s.patch(s.admin, o, `{"metadata": {"labels": {"team": "another"}}}`)
	}
	s.resync()
	s.until("the tool has restored the labels", func() (bool, any) {
		got := []string{s.release().Labels["team"], s.deployment("shop").Labels["team"]}
		return slices.Equal(got, []string{"shop", "shop"}), got
	})
}

// released commits a version, approves it at once, and returns its digest.
func (s *story) released(a app) string {
	s.commit(a)
	digest := s.candidate()
	s.approve(digest, a)
	if a.Observation != long {
		s.stable(digest)
	}
	return digest
}

// start releases the first version, and starts the client.
func (s *story) start(a app) string {
	digest := s.released(a)
	s.startLoad()
	return digest
}

// startPlain runs the first version without a Release, and starts the client.
func (s *story) startPlain(a app) {
	a.NoRelease = true
	s.allow(a)
	s.commit(a)
	s.serves("shop", a)
	s.startLoad()
}

var web = &http.Client{Timeout: 2 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// ask returns the version that answers at a Service, or why none does.
func (s *story) ask(service string) (version string, err error) {
	svc := &corev1.Service{ObjectMeta: s.named(service)}
	if !s.get(svc) {
		return "", fmt.Errorf("there is no Service %s", service)
	}
	return versionAt(svc)
}

func versionAt(svc *corev1.Service) (string, error) {
	response, err := web.Get("http://" + svc.Spec.ClusterIP)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	var answer struct{ Version string }
	err = json.NewDecoder(response.Body).Decode(&answer)
	return answer.Version, err
}

// serves waits until a Service answers with a version.
func (s *story) serves(service string, a app) {
	s.until("Service "+service+" answers with "+a.version(), func() (bool, any) {
		version, err := s.ask(service)
		return version == a.version(), fmt.Sprint(version, err)
	})
}

// forbid fails the scenario if a version answers from now on.
func (s *story) forbid(a app) {
	s.stopLoad()
	delete(s.allowed, a.version())
	s.startLoad()
}

// startLoad sends requests to Service shop until stopLoad, which judges the answers.
func (s *story) startLoad() {
	target, err := load.NewTarget(s.ctx, "http://shop."+s.namespace+"/", local.Ranges(), s.cluster.ServiceAddress)
	s.must(err)
	ctx, cancel := context.WithCancel(s.ctx)
	var (
		sum     load.Summary
		running sync.WaitGroup
	)
	begin := time.Now()
	running.Go(func() { sum, err = load.Run(ctx, load.Options{Target: target, Rate: rate, Duration: 20 * time.Minute}) })
	s.stopLoad = func() {
		s.stopLoad = func() {}
		cancel()
		running.Wait()
		s.must(err)
		s.note("requests: %s", sum)
		lost := sum.Failed + sum.Unexpected
		if !s.sick {
			lost += sum.Sick
		}
		if s.sent, s.lost = s.sent+sum.Sent, s.lost+lost; lost > 0 {
			s.fail("%d requests were lost: %s", lost, sum)
		}
		for _, v := range sum.Versions {
			// The time is that of sending, and a request can be on its way during the last vote.
			first := begin.Add(time.Duration(v.First*float64(time.Second)) + time.Second)
			if from, ok := s.allowed[v.Version]; !ok || first.Before(from) {
				s.fail("%s answered without an approval: %s", v.Version, sum)
			}
		}
	}
}
