// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// editAs changes the container of the Release as a user. The webhook lists all who did so since the spec was last active.
func (w *model) editAs(user string, change func(*corev1.Container)) {
	if w.rel.Status.Candidate == nil {
		w.authors.Names = nil
	}
	w.authors.Names = sets.List(sets.New(w.authors.Names...).Insert(user))
	w.authors.Latest = []string{user}
	w.respec(func(spec *v1alpha2.ReleaseSpec) { change(&spec.Template.Spec.Containers[0]) })
	w.run()
	w.pass(time.Minute)
}

func (w *model) wantsAuthors(want ...string) {
	w.t.Helper()
	if c := w.rel.Status.Candidate; c == nil || !slices.Equal(c.Authors, want) || len(c.UnknownAuthors) > 0 {
		w.t.Fatalf("the candidate is %+v, want the authors %v", c, want)
	}
}

func (w *model) promoteBy(users ...string) {
	w.t.Helper()
	for _, user := range users {
		w.approve(user)
	}
	w.run()
	w.pass(600 * time.Second)
	w.wants(v1alpha2.PhaseStable)
}

// container gives a container exactly this image and these arguments.
func container(image string, args ...string) func(*corev1.Container) {
	return func(c *corev1.Container) {
		*c = template(image).Spec.Containers[0]
		c.Args = args
	}
}

func TestTheWriterOfASecondWorkloadIsAnAuthor(t *testing.T) {
	for name, withSecond := range map[string]func(*model){"blue/green": withAPI, "in place": withInPlaceAPI} {
		t.Run(name, func(t *testing.T) {
			w := stable(t, withSecond)
			w.editWorkload("api", "v2")
			w.observe() // The model signs the change for dev.
			changes := w.parts.changes[v1alpha2.ConfigRef{Kind: v1alpha2.Deployment, Name: "api"}]
			changes[len(changes)-1].Authors = []string{"bob"}
			w.run()
			w.pass(time.Minute)
			w.wantsAuthors("bob")

			w.approve("bob")
			w.run()
			w.wants(v1alpha2.PhaseAwaitingApproval)
			w.promoteBy("carol")
		})
	}
}

// Only bob and carol can approve in these scenarios.
func TestAChangeReturnsWithItsAuthors(t *testing.T) {
	withdrawn := func(t *testing.T, user string, args ...string) *model {
		w := stable(t)
		w.editAs(user, container("v1", args...))
		w.editAs(user, container("v1"))
		w.wants(v1alpha2.PhaseStable)
		return w
	}
	scenarios(t, map[string]func(*testing.T){
		"after a withdrawal, among other changes": func(t *testing.T) {
			w := withdrawn(t, "bob", "--limit=9")
			w.editAs("dev", container("v2", "--quiet", "--limit=9"))
			w.wantsAuthors("bob", "dev")
		},
		"from before the first promotion": func(t *testing.T) {
			w := newModel(t)
			w.editAs("bob", container("v1", "--limit=9"))
			w.editAs("bob", container("v1"))
			w.promoteBy("carol")
			w.editAs("dev", container("v2", "--limit=9"))
			w.wantsAuthors("bob", "dev")
		},
		"but not with another value": func(t *testing.T) {
			w := withdrawn(t, "bob", "--limit=9")
			w.editAs("dev", container("v2", "--limit=8"))
			w.wantsAuthors("dev")
		},
		"after the rest of its candidate was promoted": func(t *testing.T) {
			w := stable(t)
			w.editAs("bob", container("v2", "--limit=9"))
			w.editAs("bob", container("v2"))
			w.promoteBy("carol")
			w.editAs("dev", container("v3", "--limit=9"))
			w.wantsAuthors("bob", "dev")
		},
		"until a promotion covers it": func(t *testing.T) {
			w := withdrawn(t, "bob", "--limit=9")
			for _, change := range []func(*corev1.Container){container("v2", "--limit=9"), container("v3")} {
				w.editAs("dev", change)
				w.promoteBy("carol")
			}
			w.editAs("dev", container("v4", "--limit=9"))
			w.wantsAuthors("dev")
		},
		"after many rollbacks": func(t *testing.T) {
			w := stable(t)
			for i, user := range []string{"bob", "dev", "dev", "dev", "dev"} {
				w.editAs(user, container(fmt.Sprint("v", i+2)))
				w.promoteBy("carol")
				w.editAs("dev", container("v1"))
				w.pass(600 * time.Second)
			}
			w.editAs("dev", container("v2"))
			w.wantsAuthors("bob", "dev")
		},
		"a change that is too large keeps its author until the next promotion": func(t *testing.T) {
			var flood []string
			for i := range 1100 {
				flood = append(flood, fmt.Sprint("-", i))
			}
			w := stable(t)
			w.editAs("dev", container("v9"))
			w.promoteBy("carol")
			w.editAs("bob", container("v9", flood...))
			w.editAs("bob", container("v1")) // a rollback is no promotion
			w.pass(600 * time.Second)
			w.editAs("dev", container("v2"))
			w.wantsAuthors("bob", "dev")
			w.promoteBy("carol")
			w.editAs("dev", container("v3"))
			w.wantsAuthors("dev")
		},
		"an unknown author costs one more person, but no policy refuses the change forever": func(t *testing.T) {
			w := withdrawn(t, "system:serviceaccount:ci:deploy", "--limit=9")
			w.policies[0].DenyUnknownAuthor = true
			w.editAs("dev", container("v2", "--limit=9"))
			w.approve("bob")
			w.run()
			w.wantsWaiting("1 extra approval")
			w.promoteBy("carol")
		},
	})
}

func TestATeamOfTwoIsNotLockedOut(t *testing.T) {
	for _, rollsBack := range []string{"bob", "carol"} {
		t.Run(rollsBack+" rolls back", func(t *testing.T) {
			w := stable(t)
			w.editAs("bob", container("v2", "--limit=9"))
			w.promoteBy("carol")
			w.editAs(rollsBack, container("v1"))
			w.pass(600 * time.Second)
			w.editAs("bob", container("v2"))
			w.wantsAuthors("bob")
			w.promoteBy("carol")
		})
	}
	t.Run("both have written", func(t *testing.T) {
		w := stable(t)
		w.editAs("bob", container("v3"))
		w.editAs("carol", container("v3", "--limit=9"))
		w.editAs("bob", container("v2", "--limit=9"))
		if told := fmt.Sprint(w.rel.Status.Blockers); !strings.Contains(told, approval.HowToResetAuthors) {
			t.Errorf("the status names no way out: %s", told)
		}
		w.editAs("carol", container("v1"))
		w.editAs("bob", container("v2"))
		w.promoteBy("carol")
		w.editAs("carol", container("v2", "--limit=9"))
		w.promoteBy("bob")
	})
}
