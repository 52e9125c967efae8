// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"slices"
	"testing"
	"time"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
	"github.com/countersign/countersign/internal/workload/hook"
)

// These are the rows in the comment of Choose.
func TestAnUpgradeARollbackAndANewHook(t *testing.T) {
	n := installed(t)
	n.wants("v1")

	n.createHook("shop:v2")
	n.wants("v1, more can follow for 30s")

	n.pod = podOf("shop:v2")
	n.wants("a new revision")

	n.promote("v2")
	n.pod = podOf("shop:v1")
	w := n.wants("v1")
	if want := []v1alpha2.ConfigRef{migrate.JobRef.Source()}; !slices.Equal(w.Apply.Kept, want) {
		t.Errorf("the revision keeps %v, want %v", w.Apply.Kept, want)
	}
	n.rollBack()
	n.wants("v1")

	n.createHook("tool:v1b")
	n.wait(hookDelay - time.Second)
	n.wants("v1, more can follow for 1s")

	n.wait(time.Second)
	n.wants("a new revision")
	n.wants("a new revision") // also if the operator has stored no candidate in between
}

func TestAnUpgradeThatCreatesTheSameHookChangesNothing(t *testing.T) {
	n := installed(t)
	n.createHook("shop:v1")
	if w := n.wants("v1"); len(w.Apply.Kept) > 0 {
		t.Errorf("the revision keeps %v, but the cluster has the same hook", w.Apply.Kept)
	}
}

func TestTheSameHookAfterARollbackBelongsToANewApply(t *testing.T) {
	n := installed(t)
	n.createHook("tool:v2")
	n.pod = podOf("shop:v2")
	n.promote("v2")
	n.pod = podOf("shop:v1")
	n.wants("v1")

	n.createHook("tool:v2")
	n.wants("v1, more can follow for 30s")
}

func TestACandidateKeepsItsHookUntilTheRestOfTheNextApply(t *testing.T) {
	n := installed(t)
	n.createHook("shop:v2")
	n.pod = podOf("shop:v2")
	n.propose("v2")

	n.wait(time.Hour)
	n.createHook("shop:v3")
	n.wants("v2, more can follow for 30s")
}

func TestALostRevisionCannotLendItsHook(t *testing.T) {
	n := installed(t)
	n.revisions = nil
	n.createHook("shop:v2")
	n.wants("a new revision")
}

// The operator deletes a stored hook while the Release is deleted. The Release must return without a candidate.
func TestAHookThatIsGoneMakesNoRevision(t *testing.T) {
	n := installed(t)
	used := n.status().UsedHooks
	n.hooks.Writes = nil
	if w := n.wants("v1"); len(w.Spec.Hooks) != 1 || w.Apply.UsedHooks != used {
		t.Errorf("the revision has the hooks %v, and remembers %q instead of %q", w.Spec.Hooks, w.Apply.UsedHooks, used)
	}

	n.pod = podOf("shop:v2")
	if w := n.wants("a new revision"); len(w.Spec.Hooks) > 0 {
		t.Errorf("a new revision has taken the hooks %v from an earlier one", w.Spec.Hooks)
	}
}

func TestANewHookCountsAlthoughAnotherIsGone(t *testing.T) {
	earlier := world.Apply{HookHashes: map[string]string{"migrate": "v1", "seed": "v1"}}
	for hash, want := range map[string]bool{"v1": true, "v2": false} {
		if got := onlyLacksJobs(world.Apply{HookHashes: map[string]string{"migrate": hash}}, earlier); got != want {
			t.Errorf("with the hook %s, got %t, want %t", hash, got, want)
		}
	}
}

func TestAConfigMapCanBeAHookWithoutAStep(t *testing.T) {
	n := newNamespace(t)
	n.createConfigHook(configMap("settings"), "settings-1")
	n.pod = podOf("shop:v1", configMap("settings"))
	n.promote("v1")
	n.createConfigHook(configMap("settings"), "settings-2")
	n.wants("v1, more can follow for 30s")
}

func TestAReleaseWithoutHooksRemembersNone(t *testing.T) {
	n := newNamespace(t)
	n.promote("v1")
	if used := n.status().UsedHooks; used != "" {
		t.Errorf("status.usedHooks is %q", used)
	}
}

// Helm fails at a Job with a fixed name, after it has changed the Deployment. The team deletes that Job, and upgrades again.
func TestAHookThatCatchesUpReplacesTheCandidateImmediately(t *testing.T) {
	n := installed(t)
	n.pod = podOf("shop:v2")
	n.propose("v2")

	n.wait(time.Hour)
	n.createHook("shop:v2")
	n.wants("a new revision")
}

func TestTheRestOfAnApplyWaitsForHooksThatRun(t *testing.T) {
	start := noon.Add(time.Hour)
	succeeded := func(after time.Duration) world.HookRun {
		return world.HookRun{Done: true, Succeeded: true, CompletionTime: start.Add(after)}
	}
	for name, row := range map[string]struct {
		image string
		runs  []world.HookRun
		want  string
	}{
		"no other hook":                   {"tool:v2", nil, "a new revision"},
		"another hook runs":               {"tool:v2", []world.HookRun{{}}, "v1, more can follow for 10s"},
		"another hook has failed":         {"tool:v2", []world.HookRun{{Done: true}}, "v1, the apply has failed"},
		"another hook has just ended":     {"tool:v2", []world.HookRun{succeeded(50 * time.Second)}, "v1, more can follow for 20s"},
		"the later of two hooks counts":   {"tool:v2", []world.HookRun{succeeded(50 * time.Second), succeeded(40 * time.Second)}, "v1, more can follow for 20s"},
		"another hook has ended long ago": {"tool:v2", []world.HookRun{succeeded(5 * time.Second)}, "a new revision"},
		"the code of the hook never came": {"shop:v2", nil, "v1, the apply has failed"},
	} {
		t.Run(name, func(t *testing.T) {
			n := installed(t)
			n.createHook(row.image)
			n.hooks.Runs = row.runs
			n.wait(time.Minute)
			n.wants(row.want)
		})
	}
}

func TestAHookThatAlwaysHasItsOwnTagCanChangeAlone(t *testing.T) {
	n := newNamespace(t, migrate)
	n.createHook("shop:v1-migrate")
	n.promote("v1")
	n.createHook("shop:v2-migrate")
	n.wait(hookDelay)
	n.wants("a new revision")
}

func TestConfigThatIsAHookFollowsItsJob(t *testing.T) {
	schema, seeds, settings := configMap("schema"), configMap("seeds"), configMap("settings")
	install := func(t *testing.T) *namespace {
		n := newNamespace(t, migrate)
		n.writeConfig(settings, "settings-1")
		n.createConfigHook(schema, "schema-1")
		n.writeConfig(seeds, "seeds-1")
		n.createHook("shop:v1", schema, seeds)
		n.pod = podOf("shop:v1", settings)
		n.promote("v1")
		return n
	}

	t.Run("it arrives before the Job", func(t *testing.T) {
		n := install(t)
		n.createConfigHook(schema, "schema-2")
		w := n.wants("v1, more can follow for 30s")
		if !slices.Contains(w.Apply.Kept, schema) || slices.Contains(w.Apply.Kept, settings) {
			t.Errorf("the revision keeps %v", w.Apply.Kept)
		}
	})
	t.Run("the last hook counts", func(t *testing.T) {
		n := install(t)
		n.createConfigHook(schema, "schema-2")
		n.wait(20 * time.Second)
		n.createHook("shop:v2", schema, seeds)
		n.wants("v1, more can follow for 30s")
	})
	t.Run("the new Job no longer uses an object", func(t *testing.T) {
		n := install(t)
		n.createHook("shop:v2", schema)
		n.wants("v1, more can follow for 30s")
	})
	t.Run("the new Job uses another key", func(t *testing.T) {
		n := install(t)
		n.createHook("shop:v2", schema, seeds)
		clear(n.originals[seeds].Keys)
		n.wants("v1, more can follow for 30s")
	})
	t.Run("other config is no hook", func(t *testing.T) {
		n := install(t)
		n.writeConfig(settings, "settings-2")
		n.wants("a new revision")
	})
	t.Run("a key is missing", func(t *testing.T) {
		n := install(t)
		clear(n.originals[settings].Keys)
		if w := n.choose(); len(w.Config.Missing) != 1 {
			t.Errorf("it reports %q", w.Config.Missing)
		}
	})
}

func TestStepsThatARollbackLeavesInTheRelease(t *testing.T) {
	upgrade := func(t *testing.T) *namespace {
		n := newNamespace(t)
		n.promote("v1")
		n.release.Spec.PrePromotionJobs = []v1alpha2.PrePromotionJob{migrate}
		n.createHook("shop:v2")
		n.pod = podOf("shop:v2")
		n.promote("v2")
		return n
	}

	t.Run("they do not turn the previous revision into a candidate", func(t *testing.T) {
		n := upgrade(t)
		n.wants("v2")
		used := n.status().UsedHooks
		n.pod = podOf("shop:v1")
		if w := n.wants("v1"); len(w.Spec.Written.PrePromotionJobs) > 0 || w.SpecHash != n.status().Previous.SpecHash || w.Apply.UsedHooks != used {
			t.Errorf("the revision has the steps %v, the spec %s and the hooks %s", w.Spec.Written.PrePromotionJobs, w.SpecHash, w.Apply.UsedHooks)
		}
		n.rollBack()
		n.wants("v1")
	})
	t.Run("the rollback does not need the stored active revision", func(t *testing.T) {
		n := upgrade(t)
		n.revisions = n.revisions[:1]
		n.pod = podOf("shop:v1")
		n.wants("v1")
	})
	t.Run("the next version has them", func(t *testing.T) {
		n := upgrade(t)
		n.pod = podOf("shop:v3")
		if w := n.wants("a new revision"); len(w.Spec.Written.PrePromotionJobs) != 1 {
			t.Errorf("the revision has the steps %v", w.Spec.Written.PrePromotionJobs)
		}
	})
	t.Run("a person who changes the Release means its steps", func(t *testing.T) {
		n := upgrade(t)
		n.pod = podOf("shop:v1")
		n.release.Spec.PrePromotionJobs = append(n.release.Spec.PrePromotionJobs, v1alpha2.PrePromotionJob{Name: "seed", Command: []string{"seed"}})
		n.wants("a new revision")
	})
	t.Run("a revision that added nothing but a step stays", func(t *testing.T) {
		n := newNamespace(t)
		n.promote("v1")
		n.release.Spec.PrePromotionJobs = []v1alpha2.PrePromotionJob{migrate}
		n.createHook("tool:v2")
		n.promote("v2")
		n.wants("v2")

		n.createHook("tool:v3")
		n.wait(hookDelay)
		n.wants("a new revision")
	})
	t.Run("a revision that changed nothing but steps and hooks stays", func(t *testing.T) {
		n := newNamespace(t, migrate)
		n.createConfigHook(configMap("schema"), "schema-1")
		n.createHook("tool:v1", configMap("schema"))
		n.promote("v1")
		n.release.Spec.PrePromotionJobs = append(n.release.Spec.PrePromotionJobs, v1alpha2.PrePromotionJob{Name: "seed", Command: []string{"seed"}})
		n.createConfigHook(configMap("schema"), "schema-2")
		n.createHook("tool:v2", configMap("schema"))
		n.promote("v2")
		n.wants("v2")
	})
	t.Run("a ConfigMap shows the rollback", func(t *testing.T) {
		n := newNamespace(t)
		n.writeConfig(configMap("settings"), "settings-1")
		n.pod = podOf("shop:v1", configMap("settings"))
		n.promote("v1")
		n.release.Spec.PrePromotionJobs = []v1alpha2.PrePromotionJob{{Name: "seed", Command: []string{"seed"}}}
		n.promote("v1 with a step")
		n.wants("v1 with a step")

		n.release.Spec.PrePromotionJobs[0].Name = "seed-again"
		n.writeConfig(configMap("settings"), "settings-2")
		n.promote("v2")
		n.writeConfig(configMap("settings"), "settings-1")
		n.wants("v1 with a step")
	})
	t.Run("a port shows the rollback", func(t *testing.T) {
		n := newNamespace(t)
		n.promote("v1")
		n.release.Spec.PrePromotionJobs = []v1alpha2.PrePromotionJob{{Name: "seed", Command: []string{"seed"}}}
		n.port = 81
		n.promote("v2")
		n.port = 80
		n.wants("v1")
	})
	t.Run("with the same Release, a new hook is no leftover", func(t *testing.T) {
		n := installed(t)
		n.createHook("shop:v2")
		n.pod = podOf("shop:v2")
		n.promote("v2")
		n.pod = podOf("shop:v1")
		n.createHook("tool:v1b")
		n.wait(hookDelay)
		n.wants("a new revision")
	})
}

func TestTheActiveColorKeepsItsSizeWithoutItsSource(t *testing.T) {
	for name, row := range map[string]struct {
		change func(*world.World)
		want   int32
	}{
		"the Deployment is missing": {func(*world.World) {}, 4},
		"it has replicas":           {func(w *world.World) { w.Spec.Workloads[0].Replicas = new(int32(2)) }, 2},
		"the color is missing too":  {func(w *world.World) { w.Instances[0].Exists = false }, 1},
		"nothing is active":         {func(w *world.World) { w.Release.Status.Active = nil }, 1},
		"the Release has no source": {func(w *world.World) { w.Spec.Workloads[0].Unread = false }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := installed(t).read()
			w.Release.Status.Active.Color = v1alpha2.Blue
			w.Instances = []world.Instance{{Slot: w.Spec.Workloads[0].Slot(v1alpha2.Blue), Exists: true, Replicas: 4}}
			w.Spec.Workloads[0].Replicas = nil
			w.Spec.Workloads[0].Unread = true
			row.change(w)
			w.Newest = Choose(w)
			if got := w.Replicas(w.Release.Name); got != row.want {
				t.Errorf("got %d replicas, want %d", got, row.want)
			}
		})
	}
}

func TestWhichHooksTheOperatorWatches(t *testing.T) {
	n := installed(t)
	n.hooks.InNamespace = []hook.Stored{
		{Job: "of-earlier-apply", Ran: true, Time: n.now.Add(-time.Second)},
		{Job: "held", Time: n.now},
		{Job: "backup", Ran: true, Time: n.now},
		{Job: "seed", Ran: true, Time: n.now, Application: "shop"},
		{Job: "index", Ran: true, Time: n.now, Application: "search"},
	}
	wants := func(when string, jobs ...string) {
		t.Helper()
		if got := HooksToWatch(n.read()); !slices.Equal(got, jobs) {
			t.Errorf("%s, it watches %q, want %q", when, got, jobs)
		}
	}

	wants("with the hooks of the active revision")
	n.createHook("shop:v2")
	wants("while the rest of the apply is due anyway")
	n.wait(hookDelay)
	wants("when the rest is overdue", "backup", "seed", "index")

	w := n.read()
	w.Application.Name = "shop"
	if got := HooksToWatch(w); !slices.Equal(got, []string{"backup", "seed"}) {
		t.Errorf("as a part of the chart shop, it watches %q", got)
	}
	w.Hooks.Writes = nil
	if got := HooksToWatch(w); len(got) > 0 {
		t.Errorf("without a hook of its own, it watches %q", got)
	}
}
