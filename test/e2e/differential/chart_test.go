// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package differential

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/cmd/kubectl-countersign/scaffold"
	"github.com/countersign/countersign/hack/cluster/build"
)

// helmRelease is the name under which Helm installs each chart.
const helmRelease = "app"

// A chart is a folder with these files, of which only the first is required:
//
//	chart/       the chart
//	next/        a later version of the chart
//	values.yaml  the values that the chart requires
//	mode         light or regulated, and installed or adopted, such as "regulated,adopted"
//
// Under regulated, the policy has exceptions for the chart's StatefulSets, DaemonSets and Jobs, unless the mode has "no-exceptions".
type chart struct {
	name, dir, helm string
	// number is the position among all charts of the directory. It selects the default mode, and varies the changes.
	number                            int
	regulated, adopted, hasExceptions bool
	// files has the content of the folder by path, and hash identifies that content.
	files map[string]string
	hash  [sha256.Size]byte
}

func (c *chart) policyName() string {
	if c.regulated {
		return "regulated"
	}
	return "light"
}

func readCharts(dir, helm string) (charts []*chart, err error) {
	folders, err := filepath.Glob(filepath.Join(dir, "*", "chart"))
	if err != nil {
		return nil, err
	}
	for number, folder := range folders {
		c := &chart{name: filepath.Base(filepath.Dir(folder)), dir: filepath.Dir(folder), helm: helm, number: number}
		if err := c.readFiles(); err != nil {
			return nil, err
		}
		c.regulated = number%3 == 0
		c.adopted = number%2 == 1
		words := cmp.Or(*mode, c.files["mode"])
		if words != "" {
			c.regulated = strings.Contains(words, "regulated")
			c.adopted = strings.Contains(words, "adopted")
		}
		c.hasExceptions = c.regulated && !strings.Contains(words, "no-exceptions")
		charts = append(charts, c)
	}
	if len(charts) == 0 {
		return nil, fmt.Errorf("found no chart; put each chart into %s", filepath.Join(dir, "NAME", "chart"))
	}
	return charts, nil
}

func (c *chart) readFiles() error {
	c.files = map[string]string{}
	folder := os.DirFS(c.dir)
	err := fs.WalkDir(folder, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content, err := fs.ReadFile(folder, path)
		c.files[path] = string(content)
		return err
	})
	c.hash = sha256.Sum256(fmt.Append(nil, c.files)) // fmt sorts the keys
	return err
}

// A state is a version of a chart with its values.
type state struct {
	// version is the folder: chart or next.
	version string
	// settings are arguments for Helm's --set. A later setting replaces an earlier one.
	settings  []string
	manifests scaffold.Manifests
	// release is the manifest of the Release, and options are the flags of init for it.
	release string
	options scaffold.Options
}

func (c *chart) valueFlags(s *state) (flags []string) {
	if c.files["values.yaml"] != "" {
		flags = append(flags, "--values="+filepath.Join(c.dir, "values.yaml"))
	}
	for _, setting := range s.settings {
		flags = append(flags, "--set="+setting)
	}
	return flags
}

// runHelm returns what Helm prints. messages has its warnings and its error.
func (c *chart) runHelm(ctx context.Context, args ...string) (output []byte, messages string, err error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, c.helm, args...)
	cmd.Env = append(os.Environ(), "GOGC=800", "KUBECACHEDIR="+filepath.Dir(c.helm)) // less garbage collection saves CPU time
	cmd.Stderr = &stderr
	output, err = cmd.Output()
	return output, strings.TrimSpace(logNoise.ReplaceAllString(stderr.String(), "")), err
}

// logNoise matches the time in front of a warning, and the line in which Helm repeats its error.
var logNoise = regexp.MustCompile(`(?m)^I\d{4} [^\]]*\] |^level=WARN msg="upgrade failed".*\n`)

// render runs helm template, and keeps the result on disk. Another attempt has other random values.
func (c *chart) render(ctx context.Context, s *state, attempt int) (scaffold.Manifests, error) {
	const kubernetes = "--kube-version=1.37.0" // without a cluster, Helm can assume a version that charts refuse
	cache, err := build.CacheDir()
	if err != nil {
		return nil, err
	}
	key := sha256.Sum256(fmt.Appendln(nil, c.hash, s.version, s.settings, kubernetes, attempt))
	file := filepath.Join(cache, "renderings", fmt.Sprintf("%x.yaml", key))
	if cached, err := os.ReadFile(file); err == nil && len(cached) > 0 {
		return scaffold.Read(bytes.NewReader(cached))
	}
	args := append([]string{"template", helmRelease, filepath.Join(c.dir, s.version), kubernetes, "--skip-tests"}, c.valueFlags(s)...)
	output, messages, err := c.runHelm(ctx, args...)
	if err != nil {
		return nil, fmt.Errorf("helm template: %w: %s", err, messages)
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return nil, err
	}
	if err := os.WriteFile(file, output, 0o644); err != nil {
		return nil, err
	}
	return scaffold.Read(bytes.NewReader(output))
}

// deriveState renders a state with more settings, and writes its Release.
func (c *chart) deriveState(ctx context.Context, from state, settings ...string) (s *state, err error) {
	s = &state{version: from.version, settings: slices.Concat(from.settings, settings), options: from.options}
	s.manifests, err = c.render(ctx, s, 1)
	if err != nil {
		return nil, err
	}
	if err := c.markRandomJobs(ctx, s, &from); err != nil {
		return nil, err
	}
	s.release, err = scaffold.Write(s.manifests, s.options)
	s.release = writtenChecks.ReplaceAllString(s.release, "")
	if c.regulated && !c.hasExceptions {
		s.release = withProposedJobs(s.release)
	}
	return s, err
}

// writtenChecks matches the checks that init writes for an Ingress. Simulated Pods accept connections, but do not respond to HTTP.
var writtenChecks = regexp.MustCompile(`(?m)^  checks:\n(    .*\n)+`)

var proposedJob = regexp.MustCompile(`(?m)^#   (- \{name: .*jobRef.*\})$`)

// withProposedJobs follows the comments in which init proposes ordinary Jobs. A team has to do that if its policy denies their Pods.
func withProposedJobs(release string) string {
	const field = "  prePromotionJobs:\n"
	for _, match := range slices.Backward(proposedJob.FindAllStringSubmatch(release, -1)) {
		if !strings.Contains(release, "\n"+field) {
			release += field
		}
		release = strings.Replace(release, "\n"+field, "\n"+field+"  "+match[1]+"\n", 1)
	}
	return release
}

// markRandomJobs does what a comment of init asks people to do. One rendering cannot show that shop-migrate-xkcde has a random end.
// If a second rendering has another name, the Job gets the generateName shop-migrate- instead, for which init writes a star.
func (c *chart) markRandomJobs(ctx context.Context, s, from *state) error {
	isKnown := func(job *batchv1.Job) bool { return job.Name == "" || from.manifests.Find("Job", job.Name) != nil }
	newJobs := slices.DeleteFunc(scaffold.All[*batchv1.Job](s.manifests), isKnown)
	if len(newJobs) == 0 {
		return nil
	}
	again, err := c.render(ctx, s, 2)
	if err != nil {
		return err
	}
	for _, job := range newJobs {
		if again.Find("Job", job.Name) == nil {
			withoutLastWord := job.Name[:strings.LastIndex(job.Name, "-")+1]
			job.GenerateName = strings.TrimRight(withoutLastWord, "-0123456789") + "-" // a time has several words
			job.Name = ""
		}
	}
	return nil
}

// templateOf returns the Pod template of a workload, or nil for other objects.
func templateOf(object scaffold.Object) *corev1.PodTemplateSpec {
	switch o := object.(type) {
	case *appsv1.Deployment:
		return &o.Spec.Template
	case *appsv1.StatefulSet:
		return &o.Spec.Template
	case *appsv1.DaemonSet:
		return &o.Spec.Template
	case *batchv1.Job:
		return &o.Spec.Template
	case *batchv1.CronJob:
		return &o.Spec.JobTemplate.Spec.Template
	case *corev1.Pod:
		return &corev1.PodTemplateSpec{ObjectMeta: o.ObjectMeta, Spec: o.Spec}
	}
	return nil
}

func containersOf(pod *corev1.PodSpec) []corev1.Container {
	return slices.Concat(pod.InitContainers, pod.Containers)
}
