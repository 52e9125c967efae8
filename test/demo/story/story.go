// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package story runs kubectl commands on a cluster and prints them with their output, as a demo
// does. After a failed step, all later steps do nothing. Err returns the error:
//
//	s, err := story.New(ctx, cluster, ".", release, os.Stdout)
//	s.Chapter("A developer applies the first release")
//	s.Do("dev", "apply", "-f", "config/samples/release.yaml")
//	s.AwaitCandidate(0)
//	return s.Err()
package story

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apimachinery/pkg/watch"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/framework"
)

// Patience is how long a step waits for its condition.
const Patience = 2 * time.Minute

// Story runs commands for one Release on one cluster.
type Story struct {
	// Release is the Release that the Await methods watch.
	Release types.NamespacedName
	// Client has the credentials of the cluster's admin.
	Client client.WithWatch

	ctx     context.Context
	cluster *local.Cluster
	dir     string
	out     io.Writer
	err     error
	started time.Time
}

// New returns a Story. Its commands run in directory dir, and their output goes to out.
func New(ctx context.Context, c *local.Cluster, dir string, release types.NamespacedName, out io.Writer) (*Story, error) {
	ctrllog.SetLogger(logr.Discard()) // the output of the commands is enough
	config, err := c.Config(identity.Admin)
	if err != nil {
		return nil, err
	}
	scheme := runtime.NewScheme()
	utilruntime.Must(clientgoscheme.AddToScheme(scheme))
	utilruntime.Must(v1alpha1.AddToScheme(scheme))
	admin, err := client.NewWithWatch(config, client.Options{Scheme: scheme})
	if err != nil {
		return nil, err
	}
	return &Story{Release: release, Client: admin, ctx: ctx, cluster: c, dir: dir, out: out, started: time.Now()}, nil
}

// Err returns the error that stopped the story, or nil.
func (s *Story) Err() error { return s.err }

// Fail stops the story with an error. The error also names the Pods of the namespace that are not ready, because a test deletes
// its cluster before anybody can look.
func (s *Story) Fail(format string, args ...any) {
	if s.err == nil {
		s.err = errors.Join(fmt.Errorf(format, args...), s.unreadyPods())
	}
}

// Chapter prints a heading.
func (s *Story) Chapter(title string) {
	if s.err == nil {
		fmt.Fprintf(s.out, "\n=== %s [%.0fs]\n", title, time.Since(s.started).Seconds())
	}
}

// Say prints a remark.
func (s *Story) Say(format string, args ...any) {
	if s.err == nil {
		fmt.Fprintf(s.out, "# "+format+"\n", args...)
	}
}

// Do runs kubectl as a user and prints the command and its output. A failed command stops the
// story.
func (s *Story) Do(user string, args ...string) string {
	output, err := s.kubectl(user, "", args)
	if err != nil {
		s.Fail("kubectl %s: %w", strings.Join(args, " "), err)
	}
	return output
}

// Apply runs kubectl apply as a user, with the manifest as input. It prints what, a description of
// the manifest.
func (s *Story) Apply(user, what, manifest string) {
	if s.err == nil {
		fmt.Fprintf(s.out, "# %s\n", what)
	}
	if _, err := s.kubectl(user, manifest, []string{"apply", "-f", "-"}); err != nil {
		s.Fail("apply %s: %w", what, err)
	}
}

// AwaitGoverned waits until the namespace of the Release has its ReleaseIndex. From then on, the webhook signs who writes
// ConfigMaps, Secrets and Services.
func (s *Story) AwaitGoverned() {
	s.Do(identity.Admin, "wait", "--for=create", "releaseindex/"+v1alpha1.IndexName, "-n", s.Release.Namespace, "--timeout="+Patience.String())
}

// Refused runs kubectl as a user and expects an error. The message must contain all words.
func (s *Story) Refused(user string, words []string, args ...string) {
	if s.err != nil {
		return
	}
	output, err := s.kubectl(user, "", args)
	if err == nil {
		s.Fail("kubectl %s was not refused", strings.Join(args, " "))
	}
	for _, word := range words {
		if !strings.Contains(output, word) {
			s.Fail("the refusal of kubectl %s does not say %q: %s", strings.Join(args, " "), word, output)
		}
	}
}

// Run runs another program as admin and prints the command and its output. A failed command stops
// the story.
func (s *Story) Run(program string, args ...string) string {
	output, err := s.command(program, "", args)
	if err != nil {
		s.Fail("%s %s: %w", filepath.Base(program), strings.Join(args, " "), err)
	}
	return output
}

func (s *Story) kubectl(user, stdin string, args []string) (string, error) {
	if user != identity.Admin {
		args = append([]string{"--context", user}, args...)
	}
	return s.command(s.cluster.Kubectl(), stdin, args)
}

func (s *Story) command(program, stdin string, args []string) (string, error) {
	if s.err != nil {
		return "", nil
	}
	fmt.Fprintf(s.out, "$ %s %s\n", filepath.Base(program), shown(args))
	cmd := exec.CommandContext(s.ctx, program, args...)
	cmd.Dir = s.dir
	if stdin != "" {
		cmd.Stdin = strings.NewReader(stdin)
	}
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err := s.cluster.Run(cmd)
	fmt.Fprint(s.out, indent(out.String()))
	return out.String(), err
}

// shown returns a command line with quotes, so that people can copy it.
func shown(args []string) string {
	quoted := make([]string, len(args))
	for i, a := range args {
		quoted[i] = a
		if strings.ContainsAny(a, " {}'\"$;") {
			quoted[i] = "'" + a + "'"
		}
	}
	return strings.Join(quoted, " ")
}

func indent(text string) string {
	text = strings.TrimRight(text, "\n")
	if text == "" {
		return ""
	}
	return "  " + strings.ReplaceAll(text, "\n", "\n  ") + "\n"
}

// Await watches the Release until the condition is true, and returns it. what describes the
// condition in the error message.
func (s *Story) Await(what string, is func(*v1alpha1.Release) bool) *v1alpha1.Release {
	if s.err != nil {
		return &v1alpha1.Release{}
	}
	ctx, cancel := context.WithTimeout(s.ctx, Patience)
	defer cancel()
	last := &v1alpha1.Release{}
	for ctx.Err() == nil {
		if done := s.watch(ctx, is, last); done {
			return last
		}
	}
	s.Fail("timed out waiting until %s; the Release is in phase %s and waits for %s (%s)", what, last.Status.Phase, last.Status.WaitingFor, conditionsOf(last))
	return last
}

// watch reports whether the condition became true before the watch ended. It copies the newest
// state of the Release to last.
func (s *Story) watch(ctx context.Context, is func(*v1alpha1.Release) bool, last *v1alpha1.Release) bool {
	list := &v1alpha1.ReleaseList{}
	w, err := s.Client.Watch(ctx, list, client.InNamespace(s.Release.Namespace), client.MatchingFields{"metadata.name": s.Release.Name})
	if err != nil {
		select { // the API server may be starting
		case <-ctx.Done():
		case <-time.After(100 * time.Millisecond):
		}
		return false
	}
	defer w.Stop()
	for event := range w.ResultChan() {
		rel, ok := event.Object.(*v1alpha1.Release)
		if !ok || event.Type == watch.Deleted {
			continue
		}
		rel.DeepCopyInto(last)
		if is(rel) {
			return true
		}
	}
	return false
}

func conditionsOf(rel *v1alpha1.Release) string {
	var texts []string
	for _, c := range rel.Status.Conditions {
		texts = append(texts, fmt.Sprintf("%s=%s %s: %s", c.Type, c.Status, c.Reason, c.Message))
	}
	return strings.Join(texts, "; ")
}

// AwaitPhase waits until the Release is in a phase.
func (s *Story) AwaitPhase(phase v1alpha1.Phase) *v1alpha1.Release {
	return s.Await("phase "+string(phase), func(rel *v1alpha1.Release) bool { return rel.Status.Phase == phase })
}

// AwaitCandidate waits until the newest spec has passed its checks and people can vote on it. after
// is the number of the last revision before the change.
func (s *Story) AwaitCandidate(after int64) *v1alpha1.Release {
	return s.Await("people can vote on the candidate", func(rel *v1alpha1.Release) bool {
		c := rel.Status.Candidate
		return rel.Status.Phase == v1alpha1.PhaseAwaitingApproval && c.RevisionNumber > after && c.ObservedGeneration == rel.Generation
	})
}

// DemoImage returns a demo image by its digest. The node has no registry to ask, so a Pod shows it.
func (s *Story) DemoImage(version string) string {
	pod := &corev1.Pod{Spec: corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever, Containers: []corev1.Container{{
		Name: "app", Image: local.DemoImage(version), Args: []string{"report"},
	}}}}
	pod.Namespace, pod.Name = "kube-public", "build-"+version
	err := errors.Join(s.Err(), s.Client.Create(s.ctx, pod))
	if err == nil {
		err = framework.Until(s.ctx, Patience, func(ctx context.Context) error {
			if err := s.Client.Get(ctx, client.ObjectKeyFromObject(pod), pod); err != nil || pod.Status.Phase != corev1.PodSucceeded {
				return errors.Join(err, errors.New("its Pod has not ended"))
			}
			return nil
		})
	}
	if err != nil {
		s.Fail("find the digest of %s: %w", version, err)
		return ""
	}
	return pod.Status.ContainerStatuses[0].ImageID
}
