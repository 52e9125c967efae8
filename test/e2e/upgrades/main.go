// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Upgrades plays random changes of a chart, and compares each result with plain Kubernetes:
//
//	hack/run test/upgrades --seeds 100
//	hack/run test/upgrades 17 29
//
// A seed has two namespaces on a real API server with Kubernetes' controllers. In one of them, the chart has a Release.
// Its twin has no Countersign, and gets only the approved changes. The nodes are simulated, so a Service answers with
// the content of the Pods in its EndpointSlices.
//
// story.go invents the changes, tools.go writes them, play.go knows what should follow, and judge.go compares.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/hack/cluster/build"
	"github.com/countersign/countersign/hack/cluster/identity"
	"github.com/countersign/countersign/hack/cluster/local"
	"github.com/countersign/countersign/test/benchmarks/stand"
	"github.com/countersign/countersign/test/framework"
)

var (
	seeds    = flag.Uint64("seeds", 100, "number of seeds, unless the arguments name them")
	length   = flag.Int("changes", 15, "number of changes in each seed")
	parallel = flag.Int("parallel", 5*runtime.NumCPU(), "number of seeds that run at once")
	shrinks  = flag.Bool("shrink", true, "look for a shorter story with the first failure")
)

// lab is the cluster with everything that stories share.
type lab struct {
	as                map[string]client.Client
	cache             cache.Cache
	plane             *local.ControlPlane
	programs          map[tool]string
	chart, kubeconfig string
	runs, replays     atomic.Int64
}

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx)
	if stop(); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "countersign-upgrades-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	l := &lab{as: map[string]client.Client{}, programs: map[tool]string{}, chart: filepath.Join(dir, "chart")}
	program, err := l.build(ctx, dir)
	if err != nil {
		return err
	}
	s, err := stand.Start(ctx, stand.Options{Program: program, Unlimited: true, Progress: os.Stderr})
	if err != nil {
		return err
	}
	defer func() { _ = s.Stop() }() // a failure would hide the result
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if err := l.connect(ctx, s); err != nil {
		return err
	}
	return l.playAll(ctx)
}

// build builds the operator and both versions of Helm. It returns the operator.
func (l *lab) build(ctx context.Context, dir string) (operator string, err error) {
	root, err := framework.Root()
	if err = errors.Join(err, writeChart(l.chart), os.Mkdir(filepath.Join(dir, "3"), 0o755)); err != nil {
		return "", err
	}
	if l.programs[helm3], err = build.Helm3(ctx, filepath.Join(dir, "3"), os.Stderr); err != nil {
		return "", err
	}
	if l.programs[helm4], err = framework.BuildHelm(ctx, root, dir); err != nil {
		return "", err
	}
	return framework.Build(ctx, dir)
}

// connect creates the clients, the cache and the policy. The developer may also delete the Release and its Services.
func (l *lab) connect(ctx context.Context, s *stand.Stand) (err error) {
	l.plane = s.Plane
	l.kubeconfig = s.Plane.Kubeconfig()
	for _, user := range []string{identity.Admin, "dev", "alice", "bob"} {
		if l.as[user], err = s.Client(user); err != nil {
			return err
		}
	}
	config, err := s.Plane.Config(identity.Admin)
	if err != nil {
		return err
	}
	config.WarningHandler = rest.NoWarnings{}
	if l.cache, err = cache.New(config, cache.Options{Scheme: s.Scheme(), DefaultTransform: cache.TransformStripManagedFields()}); err != nil {
		return err
	}
	go func() { _ = l.cache.Start(ctx) }() // each read reports its error
	l.cache.WaitForCacheSync(ctx)
	policy := &v1alpha1.ApprovalPolicy{ObjectMeta: metav1.ObjectMeta{Name: "upgrades"}, Spec: v1alpha1.ApprovalPolicySpec{
		Namespaces: []string{"shop-*"},
		Rules:      []v1alpha1.ApprovalRule{{Name: "one", RequiredApprovals: 1, Groups: []string{"qa", "security"}, CanVeto: true}},
	}}
	return errors.Join(
		l.as[identity.Admin].Create(ctx, policy),
		framework.Kubectl(ctx, s.Plane, "create", "clusterrolebinding", "upgrades:approvers", "--clusterrole=release-approver", "--group=security"),
		framework.Kubectl(ctx, s.Plane, "create", "clusterrolebinding", "upgrades:owners", "--clusterrole=release-owner", "--group=developers"),
	)
}

// namespaces creates a namespace that the policy covers, and its twin.
func (l *lab) namespaces(ctx context.Context, seed uint64) (governed, twin string, err error) {
	id, admin := fmt.Sprint(seed, "-", l.runs.Add(1)), l.as[identity.Admin]
	for _, name := range []string{"shop-" + id, "twin-" + id} {
		err = errors.Join(err, admin.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}))
	}
	return "shop-" + id, "twin-" + id, errors.Join(err, framework.Until(ctx, patience, func(ctx context.Context) error {
		return admin.Get(ctx, client.ObjectKey{Namespace: "shop-" + id, Name: v1alpha1.IndexName}, &v1alpha1.ReleaseIndex{})
	}))
}

func (l *lab) remove(ctx context.Context, namespaces ...string) {
	for _, name := range namespaces {
		_ = l.as[identity.Admin].Delete(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}}) // the cluster ends anyway
	}
}

// A result is a story up to its failure. err is nil if it has none.
type result struct {
	story
	err error
}

// runInTime plays a story again if it fails right after a busy machine has slowed down the tool. A story passes only
// if one whole run satisfies all judges.
func (l *lab) runInTime(ctx context.Context, s story) (played int, err error) {
	for attempt := 1; ; attempt++ {
		played, err = l.run(ctx, s)
		if f, is := errors.AsType[*failure](err); !is || !f.slowTool || attempt == 4 {
			return played, err
		}
		l.replays.Add(1)
		fmt.Printf("seed %d: playing it again, because the tool may have paused for more than %s:\n  %v\n", s.seed, operatorWaits, err)
	}
}

// playMany plays some stories at the same time.
func (l *lab) playMany(ctx context.Context, stories []story, report func(result)) []result {
	results := make([]result, len(stories))
	var group errgroup.Group
	group.SetLimit(*parallel)
	for i, s := range stories {
		group.Go(func() error {
			played, err := l.runInTime(ctx, s)
			s.changes = s.changes[:played]
			results[i] = result{s, err}
			report(results[i])
			return nil
		})
	}
	_ = group.Wait() // the results have the errors
	return results
}

func (l *lab) playAll(ctx context.Context) error {
	var stories []story
	for _, arg := range flag.Args() {
		seed, err := strconv.ParseUint(arg, 10, 64)
		if err != nil {
			return fmt.Errorf("an argument must be the number of a seed: %w", err)
		}
		stories = append(stories, invent(seed, *length))
	}
	for i := uint64(0); flag.NArg() == 0 && i < *seeds; i++ {
		stories = append(stories, invent(i+1, *length))
	}
	results := l.playMany(ctx, stories, func(r result) {
		if r.err != nil {
			fmt.Printf("FAILED: %s\n%v\n", r.story, r.err)
		} else {
			fmt.Printf("seed %d: ok\n", r.seed)
		}
	})
	changes, totals := 0, map[string]int{}
	for _, r := range results {
		if changes += len(r.changes); r.err == nil {
			continue
		}
		f, is := errors.AsType[*failure](r.err)
		if !is {
			return fmt.Errorf("seed %d: %w", r.seed, r.err)
		}
		if len(totals) == 0 && *shrinks {
			l.shrink(ctx, r, f.kind)
		}
		totals[f.kind]++
	}
	line := fmt.Sprintf("upgrades: seeds=%d changes=%d differences=%d unapproved=%d stalled=%d replays=%d",
		len(stories), changes, totals[difference], totals[unapproved], totals[stalled], l.replays.Load())
	if len(totals) > 0 {
		return errors.New(line)
	}
	fmt.Println(line)
	return nil
}

// shrink prints the shortest part of a story that has the same kind of failure.
func (l *lab) shrink(ctx context.Context, failed result, kind string) {
	for {
		fmt.Printf("shrinking seed %d, which fails after %d changes\n", failed.seed, len(failed.changes))
		results := l.playMany(ctx, failed.shorter(), func(result) {})
		i := slices.IndexFunc(results, func(r result) bool { f, is := errors.AsType[*failure](r.err); return is && f.kind == kind })
		if i < 0 {
			fmt.Printf("SHORTEST: %s\n%v\n", failed.story, failed.err)
			return
		}
		failed = results[i]
	}
}
