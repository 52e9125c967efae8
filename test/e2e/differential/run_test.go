// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	utilrand "k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/framework"
)

// patience limits each wait for a good result. It only ends a seed that would hang.
var patience = 3 * time.Minute

// A run plays a scenario in two new namespaces: one with a Release, and its plain twin, which gets only approved changes.
type run struct {
	scenario
	t               *testing.T
	cluster         *testCluster
	app             *framework.App
	namespace, twin string
	users           *users
	rng             *rand.Rand
	transcript      *os.File

	// written is what the team wrote last, and approved is what must serve. previous is the target of a rollback, or nil.
	written, approved, previous *values
	// inTwin is what the twin got last.
	inTwin *values
	// isStopped is true if the written values were rejected or rolled back, or cannot start.
	isStopped bool
	// contents has all that the team has written so far.
	contents sets.Set[string]
	// revisions has the values of each successful revision of Helm.
	revisions map[int]values
	// releaseReplicas is what kubectl scale release has set, or zero.
	releaseReplicas int
	// hasDisabledWorkload is true once the team has turned off an optional workload.
	hasDisabledWorkload bool
	// hasUpgraded is true once the tool has written again after the installation.
	hasUpgraded bool
	// hasDrifted is true once kubectl has changed an object of the chart.
	hasDrifted bool
	// pipeline waits for the release of the written values. replaced has those that have waited for earlier values.
	pipeline *background
	replaced []*background
	// warnings has all output of the deployment tool since the last promotion but one.
	warnings []string

	// others are the objects outside the Release, in a third namespace.
	others otherObjects

	// These are for the judges of objects. before is the namespace at the beginning of the action.
	history, twinHistory *history
	before               snapshot
	approvedCode         sets.Set[string]

	// mu guards the remaining fields, because the users report at any time.
	mu sync.Mutex
	// begun counts the actions.
	begun int
	// pending has the findings of the users that the current action has yet to judge.
	pending  []finding
	reported sets.Set[string]
	// firstFailure is the judge of the first finding without an excuse, and failedAt its number of actions.
	firstFailure judge
	failedAt     int
	// changedAddresses counts the revision Services that the test has deleted.
	changedAddresses int
	// findings counts those without an excuse, and excused the others, by their known difference.
	findings int
	excused  map[string]int
}

func (r *run) play(t *testing.T) {
	r.prepare(t)
	ctx, stop := context.WithCancel(framework.Context())
	var watching sync.WaitGroup
	watching.Go(func() { r.users.watch(ctx) })
	defer func() {
		stop()
		watching.Wait()
		r.judgePending(situation{})
		if t.Failed() {
			t.Logf("the first finding came after these actions of %s", r.failedPart())
		}
	}()

	for _, a := range r.actions {
		start := time.Now()
		r.mu.Lock()
		r.begun++
		r.mu.Unlock()
		r.transcribe("=== %s", a)
		r.before = r.cluster.takeSnapshot(t, r.namespace)
		twinBefore := r.cluster.takeSnapshot(t, r.twin)
		r.perform(a)
		if a.changesAddress {
			r.changeAddress()
		}
		r.judgeRestartsOfDatabase(a, twinBefore)
		r.performDatabaseStep(a)
		r.changeOtherObjects()
		r.judgeReplacedPipelines()
		r.judgePending(situation{})
		t.Logf("seed %d: %s (%s)", r.seed, a, time.Since(start).Round(time.Second))
	}
	r.settle()
	r.judgeUnapprovedChanges()
	if *slow {
		r.judgeRecords()
	}
}

func (r *run) prepare(t *testing.T) {
	r.t = t
	r.cluster = sharedCluster(t)
	r.cluster.Monitor(t)
	r.rng = rand.New(rand.NewPCG(r.seed, 1))
	r.contents = sets.New[string]()
	r.approvedCode = sets.New[string]()
	r.reported = sets.New[string]()
	r.excused = map[string]int{}

	var err error
	r.transcript, err = os.Create(filepath.Join(framework.ArtifactDir(t), "transcript.txt"))
	framework.Must(t, err)
	t.Cleanup(func() { framework.Must(t, r.transcript.Close()) })

	suffix := fmt.Sprint(r.seed, "-", utilrand.String(5))
	r.namespace = "shop-" + suffix
	r.twin = "twin-" + suffix
	r.history = newHistory()
	r.twinHistory = newHistory()
	r.cluster.histories.Store(r.namespace, r.history)
	r.cluster.histories.Store(r.twin, r.twinHistory)
	for _, name := range []string{r.namespace, r.twin} {
		r.cluster.Create(t, &corev1.Namespace{Name: name})
	}
	r.app = r.cluster.App(t, r.namespace, "shop")
	r.app.Grant(t, "countersign-release-owner", "developers") // to uninstall
	r.app.AwaitGoverned(t)
	r.cluster.awaitGovernedLabel(t, r.namespace)
	r.prepareOtherObjects()
	r.users = newUsers(r.cluster, r.namespace, r.addPending)
	t.Logf("seed %d: %s, Release %s, namespace %s", r.seed, r.tool, r.setup, r.namespace)
}

func (r *run) transcribe(format string, args ...any) {
	fmt.Fprintln(r.transcript, time.Now().Format(time.StampMilli), fmt.Sprintf(format, args...))
}

// failedPart returns the scenario up to the first finding.
func (r *run) failedPart() scenario {
	part := r.scenario
	if r.failedAt > 0 {
		part.actions = part.actions[:r.failedAt]
	}
	return part
}

// addPending keeps one finding of the users for each judge and object.
func (r *run) addPending(f finding) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.transcribe("%s", f)
	if id := string(f.judge) + f.object; !r.reported.Has(id) {
		r.reported.Insert(id)
		r.pending = append(r.pending, f)
	}
}

func (r *run) judgePending(s situation) {
	r.mu.Lock()
	pending := r.pending
	r.pending = nil
	r.mu.Unlock()
	for _, f := range pending {
		r.judge(f, s)
	}
}

// judge fails the test for a finding, unless it is a known difference. It returns that difference, or nil.
func (r *run) judge(f finding, s situation) *difference {
	r.t.Helper()
	if known := r.findDifference(f, s); known != nil {
		r.excused[known.id]++
		r.t.Logf("seed %d: known difference %s (judge %s, %s)", r.seed, known.id, f.judge, f.object)
		return known
	}
	if r.firstFailure == "" {
		r.firstFailure = f.judge
		r.failedAt = r.begun
	}
	r.transcribe("FINDING %s", f)
	r.findings++
	r.t.Errorf("seed %d: FINDING at action %s\n%s", r.seed, r.actions[r.begun-1], f)
	return nil
}

func (r *run) findDifference(f finding, s situation) *difference {
	s.isSlow = *slow
	s.hasRemovedStatefulSet = r.approved != nil && r.approved.running(database) == nil
	return findDifference(f, s)
}

// abort ends a seed whose two namespaces can no longer be compared.
func (r *run) abort() {
	r.t.Helper()
	framework.Must(r.t, context.Cause(framework.Context()))
	for _, release := range objectsOf[*v1alpha2.Release](r.cluster.takeSnapshot(r.t, r.namespace)) {
		r.t.Logf("%s\n  warnings: %q", framework.Describe(release), release.Status.Warnings)
	}
	r.t.FailNow()
}

func wrongExitCode(result receipt, want string) finding {
	return finding{judge: exitCodes, object: want, details: []string{result.String()}}
}

// mustSucceed ends the seed if a command has failed that works on plain Kubernetes, or that waits for a good version.
func (r *run) mustSucceed(result receipt) {
	r.t.Helper()
	if result.err != nil {
		r.judge(wrongExitCode(result, mustWork), situation{})
		r.abort()
	}
}

// These are the objects of findings about exit codes.
const (
	mustWork        = "a command that must succeed"
	mustNotStart    = "a wait for a version that cannot start"
	mustNotBeServed = "a wait for a version that was never released"
	mustNotTimeOut  = "a wait for a version that has failed"
)

// await polls until a comparison has had no finding but known differences for a while. It returns the last of those, or nil.
func (r *run) await(s situation, compare func(twin, ours snapshot) []finding) (known *difference) {
	r.t.Helper()
	const confirmation = 1500 * time.Millisecond
	var findings []finding
	var since time.Time
	err := framework.Poll(framework.Context(), patience, func(context.Context) error {
		findings = compare(r.cluster.takeSnapshot(r.t, r.twin), r.cluster.takeSnapshot(r.t, r.namespace))
		isFine := !slices.ContainsFunc(findings, func(f finding) bool { return r.findDifference(f, s) == nil })
		if measure(&since, isFine) < confirmation {
			return errors.New("not settled")
		}
		return nil
	})
	framework.Must(r.t, context.Cause(framework.Context()))
	for _, f := range findings {
		known = r.judge(f, s)
	}
	if err != nil {
		r.abort()
	}
	return known
}

// compare waits until the twin has rolled out, and then until users get the same from both namespaces.
func (r *run) compare(j judge, s situation) *difference {
	r.t.Helper()
	r.awaitTwin()
	return r.await(s, func(twin, ours snapshot) []finding {
		findings := append(r.compareMigrations(), compareDatabases(j, twin, ours)...)
		if !r.cluster.RunsContainers() {
			return slices.Concat(r.compareObjects(j, twin, ours), findings, judgeAliases(ours, r.approved.callsOwnBackend()))
		}
		return append(r.compareFromOutside(j, twin, ours), findings...)
	})
}

func (r *run) awaitTwin() {
	r.t.Helper()
	var current appsv1.DeploymentList // the cache can still have the state before the last write
	framework.Must(r.t, r.cluster.Client(r.t, framework.Admin).List(framework.Context(), &current, client.InNamespace(r.twin)))
	r.awaitDatabaseOfTwin()
	framework.EventuallyWithin(r.t, patience, "the twin has rolled out", func() error {
		twin := r.cluster.takeSnapshot(r.t, r.twin)
		for _, d := range current.Items {
			if cached := twin[idOf(&d)]; cached == nil || cached.GetGeneration() < d.Generation {
				return errors.New("the cache lacks the newest " + idOf(&d))
			}
		}
		if trouble := twin.findTrouble(); trouble != "" {
			return errors.New(trouble)
		}
		for _, object := range twin {
			if templateOf(object) != nil {
				r.approvedCode.Insert(twin.codeOf(object))
			}
		}
		return nil
	})
}

// updateTwin gives the twin the approved values, with the current replicas. Only a promotion runs the migration.
func (r *run) updateTwin(migrates bool) {
	r.t.Helper()
	v := r.approved.clone()
	v.HasRelease = false
	if r.releaseReplicas > 0 {
		v.Workloads[frontend].Replicas = r.releaseReplicas
	}
	switch {
	case !migrates:
		v.Migration = noMigration
	case v.Migration == migrationAsCommand:
		v.Migration = migrationAsJob
		v.JobTag = v.Workloads[frontend].Tag
	}
	c := r.cluster.Client(r.t, framework.Developer)
	framework.Must(r.t, applyDifference(c, r.twin, r.inTwin, v, nil))
	r.inTwin = &v
	r.deleteOtherServices(r.twin, v)
}

// deleteOtherServices deletes the team's Services that some values do not have.
func (r *run) deleteOtherServices(namespace string, v values) {
	r.t.Helper()
	for _, s := range objectsOf[*corev1.Service](r.cluster.takeSnapshot(r.t, namespace)) {
		if v.service(s.Name) == nil && !isAddedService(s) {
			err := client.IgnoreNotFound(r.cluster.Client(r.t, framework.Developer).Delete(framework.Context(), s.DeepCopy()))
			r.mustSucceed(receipt{command: "delete Service " + s.Name, output: fmt.Sprint(err), err: err})
		}
	}
}

// deleteServicesLeftByHelm waits until an event has the command for each Service that the twin lacks, and runs these commands.
func (r *run) deleteServicesLeftByHelm() {
	r.t.Helper()
	var advised []finding
	var s situation
	r.await(situation{}, func(twin, ours snapshot) []finding {
		s.events = r.cluster.readWarningEvents(r.t, r.namespace)
		advised = slices.DeleteFunc(judgeLeftByHelm(twin, ours), func(f finding) bool { return r.findDifference(f, s) == nil })
		return slices.DeleteFunc(compareServices(twin, ours), func(f finding) bool {
			return slices.ContainsFunc(advised, func(left finding) bool { return left.object == f.object })
		})
	})
	for _, f := range advised {
		r.judge(f, s)
		r.mustSucceed(r.kubectl("delete", "service", nameIn(f.object)))
	}
}

// settle waits for the end of the observation, unless a candidate is in the way, and compares for the last time.
func (r *run) settle() {
	if r.written.content() == r.approved.content() && !r.isStopped {
		r.mustSucceed(r.plugin("wait", "--for=stable", "--timeout="+patience.String()))
		r.compare(settled, situation{})
	}
	for _, pipeline := range r.replaced {
		pipeline.end()
	}
	r.judgeReplacedPipelines()
}

// startPipeline starts a wait for the release of the written values, and returns once that has seen their candidate.
func (r *run) startPipeline() {
	pipeline := r.startInBackground(r.pluginCommand("wait", "--timeout=30m"))
	framework.EventuallyWithin(r.t, patience, "kubectl countersign wait has begun", func() error {
		if !pipeline.hasPrinted("approval") && !pipeline.isDone() {
			return errors.New("it has not named the approval")
		}
		return nil
	})
	r.pipeline = pipeline
}

// replacePipeline records that the written values will never be released.
func (r *run) replacePipeline() {
	if r.pipeline != nil {
		r.replaced = append(r.replaced, r.pipeline)
		r.pipeline = nil
	}
}

func (r *run) judgeReplacedPipelines() {
	r.replaced = slices.DeleteFunc(r.replaced, func(pipeline *background) bool {
		if !pipeline.isDone() {
			return false
		}
		if pipeline.result.err == nil {
			r.judge(wrongExitCode(pipeline.result, mustNotBeServed), situation{})
		}
		return true
	})
}
