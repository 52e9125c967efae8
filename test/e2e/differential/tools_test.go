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
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/test/framework"
)

// A tool writes the objects of the application.
type tool string

const (
	helm3    tool = "Helm 3"
	helm4    tool = "Helm 4"
	kubectl  tool = "kubectl apply"
	anyOrder tool = "writes in any order"
)

func (t tool) isHelm() bool { return t == helm3 || t == helm4 }

// A receipt is all that a person learns from a command.
type receipt struct {
	command, output string
	err             error
}

// and returns the receipt of two commands in a row.
func (r receipt) and(next receipt) receipt {
	return receipt{strings.TrimPrefix(r.command+"; "+next.command, "; "), r.output + next.output, errors.Join(r.err, next.err)}
}

func (r receipt) String() string {
	outcome := "succeeded"
	if r.err != nil {
		outcome = "failed"
	}
	return fmt.Sprintf("%s %s:\n    %s", r.command, outcome, strings.ReplaceAll(strings.TrimSpace(r.output), "\n", "\n    "))
}

// execute runs a command, and writes it into the transcript of the seed.
func (r *run) execute(command framework.Command) receipt {
	command.Quiet = true
	command.Env = []string{"GOGC=800", "KUBECACHEDIR=" + r.cluster.discoveryCache} // both save CPU time
	output, err := r.cluster.TryExec(r.t, command)
	result := receipt{command.String(), output, err}
	r.transcribe("%s", result)
	return result
}

func (r *run) kubectlCommand(args ...string) framework.Command {
	return r.cluster.KubectlCommand(framework.Developer, append(args, "--namespace="+r.namespace)...)
}

func (r *run) kubectl(args ...string) receipt { return r.execute(r.kubectlCommand(args...)) }

func (r *run) kubectlWith(manifests string, args ...string) receipt {
	command := r.kubectlCommand(append(args, "--filename=-")...)
	command.Stdin = manifests
	return r.execute(command)
}

func (r *run) pluginCommand(verb string, flags ...string) framework.Command {
	args := slices.Concat([]string{verb, "shop"}, flags, []string{"--context=" + framework.Developer, "--namespace=" + r.namespace})
	return framework.Command{Path: framework.PluginBinary(r.t), Args: args}
}

func (r *run) plugin(verb string, flags ...string) receipt {
	return r.execute(r.pluginCommand(verb, flags...))
}

func (r *run) helm(stdin string, args ...string) receipt {
	binary := framework.HelmBinary(r.t)
	if r.tool == helm3 {
		binary = framework.Helm3Binary(r.t)
	}
	args = append(args, "--kube-context="+framework.Developer, "--namespace="+r.namespace)
	return r.execute(framework.Command{Path: binary, Args: args, Stdin: stdin})
}

// A background is a command that runs while the seed continues.
type background struct {
	done   chan struct{}
	result receipt
	stop   context.CancelFunc

	mu      sync.Mutex
	printed strings.Builder
}

func (r *run) startInBackground(command framework.Command) *background {
	ctx, stop := context.WithCancel(framework.Context())
	b := &background{done: make(chan struct{}), stop: stop}
	command.Context = ctx
	command.Progress = b
	go func() {
		defer close(b.done)
		b.result = r.execute(command)
	}()
	r.t.Cleanup(func() { b.end() })
	return b
}

func (b *background) Write(text []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.printed.Write(text)
}

func (b *background) hasPrinted(text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Contains(b.printed.String(), text)
}

func (b *background) isDone() bool {
	select {
	case <-b.done:
		return true
	default:
		return false
	}
}

// end interrupts the command, which then fails, unless it has finished.
func (b *background) end() receipt {
	b.stop()
	<-b.done
	return b.result
}

// chartDirs has the chart of each setup. The wrapper has the chart without a Release as a dependency, unedited.
var chartDirs = framework.Share(func(t framework.T) map[setup]string {
	write := func(dir, name string, templateNames ...string) string {
		framework.Must(t, os.MkdirAll(filepath.Join(dir, "templates"), 0o755))
		metadata := "apiVersion: v2\nname: " + name + "\nversion: 1.0.0\n"
		if name == "wrapper" {
			metadata += "dependencies: [{name: shop, version: 1.0.0}]\n"
		}
		framework.Must(t, os.WriteFile(filepath.Join(dir, "Chart.yaml"), []byte(metadata), 0o644))
		for _, file := range templateNames {
			text, err := templateFiles.ReadFile("testdata/" + file)
			framework.Must(t, err)
			framework.Must(t, os.WriteFile(filepath.Join(dir, "templates", file), text, 0o644))
		}
		return dir
	}
	dirs := map[setup]string{
		inside:  write(t.TempDir(), "shop", shopTemplate, releaseTemplate),
		outside: write(t.TempDir(), "shop", shopTemplate),
		wrapper: write(t.TempDir(), "wrapper", releaseTemplate),
	}
	write(filepath.Join(dirs[wrapper], "charts", "shop"), "shop", shopTemplate)
	return dirs
})

// writeOptions say how the team writes some values.
type writeOptions struct {
	// wait is the timeout of Helm's --wait, or zero.
	wait         time.Duration
	releaseFirst bool
	// revision is the target of helm rollback, or zero for an upgrade.
	revision int
}

// write gives the namespace with Countersign some values, with the tool of the seed.
func (r *run) write(v values, options writeOptions) (result receipt) {
	was := r.written
	r.written = &v
	r.hasUpgraded = was != nil
	for _, w := range v.Workloads {
		r.hasDisabledWorkload = r.hasDisabledWorkload || w.Disabled
	}
	switch r.tool {
	case anyOrder:
		err := applyDifference(r.cluster.Client(r.t, framework.Developer), r.namespace, was, v, r.rng)
		return receipt{command: string(anyOrder), output: fmt.Sprint(err), err: err}
	case kubectl:
		result = r.kubectlWith(v.render(shopTemplate, releaseTemplate), "apply")
		for _, object := range findDropped(r.namespace, was, v) {
			result = result.and(r.kubectl("delete", object.GetKind(), object.GetName(), "--wait=false"))
		}
		return result
	}

	changesRelease := was == nil || was.render(releaseTemplate) != v.render(releaseTemplate)
	if r.setup != outside || !changesRelease {
		return r.runHelm(v, options)
	}
	writeRelease := func() receipt {
		if !v.HasRelease {
			return r.kubectl("delete", "release", "shop", "--ignore-not-found")
		}
		return r.kubectlWith(v.render(releaseTemplate), "apply")
	}
	if options.releaseFirst || options.wait > 0 {
		result = writeRelease()
		return result.and(r.runHelm(v, options))
	}
	result = r.runHelm(v, options)
	return result.and(writeRelease())
}

// namingCommand matches the command that gives a denied hook a jobRef.
var namingCommand = regexp.MustCompile(`(?m)^  kubectl (patch release .* -p) '(.*prePromotionJobs.*)'$`)

func (r *run) runHelm(v values, options writeOptions) receipt {
	args := []string{"upgrade", "shop", chartDirs(r.t)[r.setup], "--install", "--values=-", "--disable-openapi-validation"}
	if options.revision > 0 {
		args = []string{"rollback", "shop", strconv.Itoa(options.revision)}
	}
	args = append(args, "--history-max=0")
	if options.wait > 0 {
		args = append(args, "--wait", "--timeout="+options.wait.String())
	}
	if r.tool == helm4 && r.hasDrifted { // as on plain Kubernetes, kubectl now owns fields of the chart
		args = append(args, "--force-conflicts")
	}
	input := v.forTemplates()
	input["shop"] = v.forTemplates() // for the dependency of the wrapper

	result := r.helm(string(toJSON(input)), args...)
	if command := namingCommand.FindStringSubmatch(result.output); result.err != nil && command != nil {
		r.judge(wrongExitCode(result, mustWork), situation{told: result.output, hookIsNew: r.approved.Migration != migrationAsHook})
		r.mustSucceed(r.kubectl(append(strings.Fields(command[1]), command[2])...))
		result = r.helm(string(toJSON(input)), args...)
	}
	if result.err == nil {
		r.revisions[r.latestHelmRevision()] = v.clone()
	}
	return result
}

func (r *run) latestHelmRevision() (latest int) {
	secrets := &metav1.PartialObjectMetadataList{}
	secrets.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("SecretList"))
	ofHelm := client.MatchingLabels{"owner": "helm"}
	framework.Must(r.t, r.cluster.Client(r.t, framework.Admin).List(framework.Context(), secrets, client.InNamespace(r.namespace), ofHelm))
	for _, secret := range secrets.Items {
		number, _ := strconv.Atoi(secret.Labels["version"]) // Helm writes only numbers
		latest = max(latest, number)
	}
	return latest
}

// findDropped returns the objects that a team without Helm deletes with an apply. As the docs advise, it leaves Services and
// ServiceAccounts until nothing needs them.
func findDropped(namespace string, was *values, now values) (dropped []*unstructured.Unstructured) {
	if was == nil {
		return nil
	}
	had := was.objects(namespace)
	for _, id := range sets.List(sets.KeySet(had).Difference(sets.KeySet(now.objects(namespace)))) {
		if !strings.HasPrefix(id, "Service") {
			dropped = append(dropped, had[id])
		}
	}
	return dropped
}

// longestPause is the sum of all pauses in one change of anyOrder.
const longestPause = 5 * time.Second

// applyDifference writes what differs between two sets of values. With rng, it does that in a random order, and pauses between the writes.
func applyDifference(c client.Client, namespace string, was *values, now values, rng *rand.Rand) error {
	want := now.objects(namespace)
	had := map[string]*unstructured.Unstructured{}
	if was != nil {
		had = was.objects(namespace)
	}
	ids := slices.DeleteFunc(sets.List(sets.KeySet(want)), func(id string) bool { return reflect.DeepEqual(want[id], had[id]) })
	// A Job runs only once, so it must find its configuration.
	slices.SortStableFunc(ids, func(a, b string) int { return strings.Count(a, "Job ") - strings.Count(b, "Job ") })
	for _, object := range findDropped(namespace, was, now) {
		ids = append(ids, idOf(object))
	}
	pauses := make([]time.Duration, len(ids))
	if rng != nil {
		rng.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
		for i := 1; i < len(ids); i++ { // many pauses are short, so that one can be long
			pauses[i] = longestPause * time.Duration(min(10, max(0, rng.IntN(20)-5))) / 10
		}
		slices.Sort(pauses)
	}

	ctx := framework.Context()
	start := time.Now()
	for i, id := range ids {
		time.Sleep(time.Until(start.Add(pauses[i])))
		var err error
		if want[id] == nil {
			err = client.IgnoreNotFound(c.Delete(ctx, had[id], client.PropagationPolicy(metav1.DeletePropagationBackground)))
		} else {
			err = c.Apply(ctx, client.ApplyConfigurationFromUnstructured(want[id]), client.FieldOwner("sync"), client.ForceOwnership)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", id, err)
		}
	}
	return nil
}
