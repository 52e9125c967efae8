// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gomodules.xyz/jsonpatch/v2"
	admissionv1 "k8s.io/api/admission/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"

	"github.com/countersign/countersign/api/v1alpha2"
)

// pagingServer is an API server that selects Releases by their labels, and sends them in pages. Each page takes 100 ms.
type pagingServer struct {
	releases []v1alpha2.Release
	// sent counts the Releases in all answers.
	sent atomic.Int64
	// before sees the selector of each request, and can make the request fail.
	before func(selector string) error
}

func (*pagingServer) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	return nil
}

func (s *pagingServer) List(ctx context.Context, into client.ObjectList, options ...client.ListOption) error {
	list, isReleases := into.(*v1alpha2.ReleaseList)
	if !isReleases {
		return nil
	}
	asked := (&client.ListOptions{}).ApplyOptions(options)
	if s.before != nil {
		if err := s.before(asked.LabelSelector.String()); err != nil {
			return err
		}
	}
	time.Sleep(100 * time.Millisecond)

	from, _ := strconv.Atoi(asked.Continue)
	for i := from; i < len(s.releases); i++ {
		if len(list.Items) == int(asked.Limit) {
			list.Continue = strconv.Itoa(i)
			break
		}
		if asked.LabelSelector.Matches(labels.Set(s.releases[i].Labels)) {
			list.Items = append(list.Items, s.releases[i])
		}
	}
	s.sent.Add(int64(len(list.Items)))
	return ctx.Err()
}

// releaseWithHooks returns a Release before the webhook has labeled it.
func releaseWithHooks(name string, hooks ...string) *v1alpha2.Release {
	rel := &v1alpha2.Release{}
	rel.Name = name
	for i, hook := range hooks {
		rel.Spec.PrePromotionJobs = append(rel.Spec.PrePromotionJobs, v1alpha2.PrePromotionJob{Name: fmt.Sprint("step", i), JobRef: &v1alpha2.HookRef{Name: hook}})
	}
	return rel
}

// labelsAfter returns the labels that a Release has after a request.
func labelsAfter(r *request) map[string]string {
	if patch := labelReferences(r); len(patch) > 0 {
		return patch[0].Value.(map[string]string)
	}
	return r.new.Labels
}

// serverWith has the Releases app1, app2 and so on.
func serverWith(count int) *pagingServer {
	server := &pagingServer{}
	for number := 1; number <= count; number++ {
		name := fmt.Sprint("app", number)
		rel := releaseWithHooks(name, "migrate-"+name, "seed-"+name+"-*")
		rel.Labels = labelsAfter(&request{new: rel})
		server.releases = append(server.releases, *rel)
	}
	return server
}

// createHook says what happens to a new hook: it is held, runs, or its tool has to try again.
func createHook(t *testing.T, server *pagingServer, name string) (outcome string) {
	t.Helper()
	job := fmt.Appendf(nil, `{"metadata":{"name":%q,"annotations":{"helm.sh/hook":"pre-upgrade"}}}`, name)
	// A dry run needs no signing key.
	req := admissionv1.AdmissionRequest{Namespace: "shop", Object: runtime.RawExtension{Raw: job}, DryRun: new(true)}
	synctest.Test(t, func(t *testing.T) {
		w := &Webhook{Live: server, Reader: server}
		response := w.HandleJob(t.Context(), admission.Request{AdmissionRequest: req})
		switch {
		case slices.ContainsFunc(response.Patches, func(p jsonpatch.Operation) bool { return p.Path == "/spec/parallelism" }):
			outcome = "held"
		case response.Allowed:
			outcome = "runs"
		case strings.Contains(response.Result.Message, "Repeat the command"):
			outcome = "try again"
		}
	})
	return outcome
}

func TestAHookIsHeldAmongManyReleases(t *testing.T) {
	for name, tc := range map[string]struct {
		count     int
		job, want string
	}{
		"few Releases":                   {3, "migrate-app3", "held"},
		"the 65th Release":               {65, "migrate-app65", "held"},
		"a full namespace":               {MaxReleases, "migrate-app1000", "held"},
		"a second step, with a star":     {MaxReleases, "seed-app1000-7", "held"},
		"a star that stands for nothing": {MaxReleases, "seed-app1000-", "held"},
		"no step names the hook":         {MaxReleases, "migrate-app1000-7", "runs"},
	} {
		t.Run(name, func(t *testing.T) {
			server := serverWith(tc.count)
			if got := createHook(t, server, tc.job); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
			if sent := server.sent.Load(); sent > releasesAtOnce+1 {
				t.Errorf("the webhook has read %d Releases", sent)
			}
		})
	}
}

func TestAHookDoesNotRunIfOneRequestFails(t *testing.T) {
	server := serverWith(20)
	server.before = func(selector string) error {
		if strings.HasPrefix(selector, hookLabelKey(1)) {
			return errors.New("too many requests")
		}
		return nil
	}
	if got := createHook(t, server, "seed-app20-1"); got != "try again" {
		t.Errorf("got %q", got)
	}
}

func TestTheLabelsOfHooks(t *testing.T) {
	labeled := releaseWithHooks("shop", "migrate", "seed")
	labeled.Labels = labelsAfter(&request{new: labeled})
	if patch := labelReferences(&request{old: labeled, new: labeled}); patch != nil {
		t.Errorf("a vote changes the labels with %v, so an admission policy would deny it", patch)
	}
	forged := labeled.DeepCopy()
	forged.Labels[hookLabelKey(1)] = "other"
	if got := labelsAfter(&request{old: labeled, new: forged}); !maps.Equal(got, labeled.Labels) {
		t.Errorf("somebody can change the labels to %v", got)
	}

	shorter := labeled.DeepCopy()
	shorter.Spec.PrePromotionJobs = shorter.Spec.PrePromotionJobs[1:]
	want := map[string]string{v1alpha2.HookLabel: "true", hookLabelKey(0): hookLabelValue("seed")}
	if got := labelsAfter(&request{old: labeled, new: shorter, revisionChanged: true}); !maps.Equal(got, want) {
		t.Errorf("without the first step, the labels are %v, want %v", got, want)
	}
}
