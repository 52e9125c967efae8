// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package observe_test

import (
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/rollout/world"
)

func job(change func(*batchv1.Job)) *batchv1.Job {
	j := &batchv1.Job{ObjectMeta: meta("j", v1alpha2.ReleaseLabel, "shop", v1alpha2.CheckLabel, "e2e")}
	j.UID = "job-1"
	j.Annotations = map[string]string{v1alpha2.DigestAnnotation: "sha256:0", v1alpha2.TargetsAnnotation: "a=10.0.0.1"}
	j.OwnerReferences = []metav1.OwnerReference{controlledBy("Release", "shop", "u")}
	if change != nil {
		change(j)
	}
	return j
}

func controlledBy(kind, name, uid string) metav1.OwnerReference {
	return metav1.OwnerReference{APIVersion: "x/v1", Kind: kind, Name: name, UID: types.UID(uid), Controller: new(true)}
}

func ended(kind batchv1.JobConditionType, status corev1.ConditionStatus, reason string) func(*batchv1.Job) {
	return func(j *batchv1.Job) {
		j.Status.Conditions = []batchv1.JobCondition{{Type: kind, Status: status, Reason: reason}}
	}
}

func TestJobs(t *testing.T) {
	is := world.Job{Name: "j", UID: "job-1", ResourceVersion: "999", Task: world.Task{Check: "e2e", Digest: "sha256:0"}, Targets: "a=10.0.0.1"}
	with := func(change func(*world.Job)) world.Job { want := is; change(&want); return want }
	foreign := with(func(j *world.Job) { j.Foreign = true })
	for name, tc := range map[string]struct {
		job  *batchv1.Job
		want world.Job
	}{
		"Running":                          {job(nil), is},
		"its Pod is not in the cache yet":  {job(func(j *batchv1.Job) { j.Status.StartTime, j.Status.Active = new(metav1.Now()), 1 }), is},
		"Kubernetes cannot create its Pod": {job(func(j *batchv1.Job) { j.Status.StartTime = new(metav1.Now()) }), with(func(j *world.Job) { j.CannotCreatePod = true })},
		"Complete":                         {job(ended(batchv1.JobComplete, corev1.ConditionTrue, "")), with(func(j *world.Job) { j.Done, j.Succeeded = true, true })},
		"Failed":                           {job(ended(batchv1.JobFailed, corev1.ConditionTrue, "DeadlineExceeded")), with(func(j *world.Job) { j.Done, j.Reason = true, "DeadlineExceeded" })},
		"TestFailed": {job(ended(batchv1.JobFailed, corev1.ConditionTrue, "PodFailurePolicy")),
			with(func(j *world.Job) { j.Done, j.TestFailed, j.Reason = true, true, "PodFailurePolicy" })},
		"NotYetComplete":   {job(ended(batchv1.JobComplete, corev1.ConditionFalse, "")), is},
		"NotQuiteComplete": {job(ended(batchv1.JobSuccessCriteriaMet, corev1.ConditionTrue, "")), is},
		"OfNobody":         {job(func(j *batchv1.Job) { j.OwnerReferences = nil }), foreign},
		"OfAnEarlierOne":   {job(func(j *batchv1.Job) { j.OwnerReferences[0].UID = "other" }), foreign},
		"Leaving": {job(func(j *batchv1.Job) { j.DeletionTimestamp, j.Finalizers = new(metav1.Now()), []string{"a/b"} }),
			with(func(j *world.Job) { j.Terminating = true })},
	} {
		t.Run(name, func(t *testing.T) {
			rel, r := release(), newReader(t, tc.job)
			rel.UID = "u"
			s, err := readWorld(t, rel, r, r)
			if err != nil || len(s.Jobs) != 1 || !reflect.DeepEqual(s.Jobs[0], tc.want) {
				t.Errorf("it sees %+v, %v; want %+v", s.Jobs, err, tc.want)
			}
		})
	}
}

// If the cache does not have a Job from the status, the operator asks the API server. A Job that
// the Release does not own is foreign.
func TestJobsOnRecordAreReadLive(t *testing.T) {
	rel := release()
	rel.UID = "u"
	rel.Status.Checks = []v1alpha2.CheckStatus{{Name: "e2e", State: v1alpha2.CheckRunning, Job: &v1alpha2.JobStatus{Name: "j"}}}
	foreign := job(func(j *batchv1.Job) { j.Labels = nil })
	for what, tc := range map[string]struct {
		live    *batchv1.Job
		foreign bool
	}{"the cache lags": {job(nil), false}, "a foreign Job": {foreign, true}} {
		s, err := readWorld(t, rel, newReader(t), newReader(t, tc.live))
		if err != nil || len(s.Jobs) != 1 || s.Jobs[0].Foreign != tc.foreign {
			t.Errorf("%s: it sees %+v, %v", what, s.Jobs, err)
		}
	}
	live := newReader(t)
	if s, err := readWorld(t, rel, newReader(t), live); err != nil || len(s.Jobs) > 0 {
		t.Errorf("it sees %+v, %v", s.Jobs, err)
	}
	live.broken = "Job"
	if _, err := readWorld(t, rel, newReader(t), live); err == nil {
		t.Error("no answer is taken for none")
	}
	live.err = apierrors.NewRequestEntityTooLargeError("job")
	if s, err := readWorld(t, rel, newReader(t), live); err != nil || len(s.Jobs) > 0 {
		t.Errorf("of one that is too large it sees %+v, %v", s.Jobs, err)
	}
	live.err = nil
	for _, state := range []v1alpha2.CheckState{v1alpha2.CheckPassed, v1alpha2.CheckFailed} {
		rel.Status.Checks[0].State = state
		if _, err := readWorld(t, rel, newReader(t), live); err != nil {
			t.Errorf("one that has %s is looked for: %v", state, err)
		}
	}
}

func TestTrouble(t *testing.T) {
	of := func(st corev1.ContainerStatus) corev1.PodStatus {
		st.Name, st.Image = "test", "test:1"
		return corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{st}}
	}
	ended := func(code int32, says string) corev1.ContainerState {
		return corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: code, Message: says}}
	}
	waits := func(reason string) corev1.ContainerState {
		return corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason, Message: "of a registry"}}
	}
	for name, tc := range map[string]struct {
		status corev1.PodStatus
		want   string
	}{
		"None":       {of(corev1.ContainerStatus{}), ""},
		"Starting":   {of(corev1.ContainerStatus{State: waits("ContainerCreating")}), ""},
		"NoImage":    {of(corev1.ContainerStatus{State: waits("ImagePullBackOff")}), "its container test cannot start with image test:1 (ImagePullBackOff)"},
		"Pulling":    {of(corev1.ContainerStatus{State: waits("ErrImagePull")}), "its container test cannot start with image test:1 (ImagePullBackOff)"},
		"Succeeded":  {of(corev1.ContainerStatus{State: ended(0, "fine")}), ""},
		"Failed":     {of(corev1.ContainerStatus{State: ended(3, "")}), "its container test exited with code 3"},
		"Says":       {of(corev1.ContainerStatus{State: ended(1, "no\n answer"+strings.Repeat("x", 300))}), `its container test exited with code 1 and the message "no answerx`},
		"Restarted":  {of(corev1.ContainerStatus{State: waits("CrashLoopBackOff"), LastTerminationState: ended(1, "bad")}), `its container test exited with code 1 and the message "bad"`},
		"Unassigned": {corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/1 nodes"}}}, "its Pod p cannot be scheduled (0/1 nodes)"},
	} {
		t.Run(name, func(t *testing.T) {
			p := &corev1.Pod{ObjectMeta: meta("p", v1alpha2.ReleaseLabel, "shop"), Status: tc.status}
			p.OwnerReferences = []metav1.OwnerReference{controlledBy("Job", "j", "job-1")}
			other := p.DeepCopy()
			other.Name, other.OwnerReferences[0].UID, other.Status = "q", "other", of(corev1.ContainerStatus{State: ended(9, "")})
			got := see(t, job(nil), p, other)
			if text := got.Jobs[0].Trouble; !strings.HasPrefix(text, tc.want) || tc.want == "" && text != "" || len(text) > 384 {
				t.Errorf("it is in trouble by %q, want %q", text, tc.want)
			}
			if len(blueOf(got).Pods)+len(greenOf(got).Pods) > 0 {
				t.Errorf("its Pods count as those of a color")
			}
		})
	}
}

// A Job that succeeded has no problem, even if one of its Pods failed. Jobs have an order.
func TestSucceededJobs(t *testing.T) {
	failed := &corev1.Pod{ObjectMeta: meta("p", v1alpha2.ReleaseLabel, "shop")}
	failed.OwnerReferences = []metav1.OwnerReference{controlledBy("Job", "j", "job-1")}
	failed.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "test", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 3}}}}
	second := job(nil)
	second.Name, second.UID = "k", "job-2"
	jobs := see(t, job(ended(batchv1.JobComplete, corev1.ConditionTrue, "")), second, failed).Jobs
	if len(jobs) != 2 || jobs[0].Name != "j" || jobs[0].Trouble != "" {
		t.Errorf("it sees %+v", jobs)
	}
}

// Only a Pod that should be ready, and is not, has a problem.
func TestTroubleOfAColor(t *testing.T) {
	starts := func(name string, ready bool) *corev1.Pod {
		p := pod(name, "green", ready)
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull"}}}}
		return p
	}
	ending := starts("ending", false)
	ending.DeletionTimestamp, ending.Finalizers = &metav1.Time{Time: time.Unix(1, 0)}, []string{"x/y"}
	got := map[string]string{}
	for _, p := range greenOf(see(t, starts("waits", false), starts("ready", true), ending)).Pods {
		got[p.Name] = p.Trouble
	}
	if want := map[string]string{"waits": "its container app cannot start with image  (ImagePullBackOff)", "ready": "", "ending": ""}; !maps.Equal(got, want) {
		t.Errorf("they are in trouble by %q, want %q", got, want)
	}
}

// The cache has no Pod in any of these cases.
func TestOnlyAnUndisturbedPodGivesAJobItsResult(t *testing.T) {
	deleted := func(p *corev1.Pod) { p.DeletionTimestamp, p.Finalizers = new(metav1.Now()), []string{"a/b"} }
	gone := func(p *corev1.Pod) { p.Labels = nil }
	for name, tc := range map[string]struct {
		phase     corev1.PodPhase
		policy    corev1.RestartPolicy
		change    func(*corev1.Pod)
		hasResult bool
	}{
		"it has succeeded":             {corev1.PodSucceeded, "Never", func(*corev1.Pod) {}, true},
		"it has failed":                {corev1.PodFailed, "Never", func(*corev1.Pod) {}, true},
		"it has timed out":             {corev1.PodFailed, "Never", func(p *corev1.Pod) { p.Status.Reason = "DeadlineExceeded" }, true},
		"its Job has deleted it":       {corev1.PodFailed, "OnFailure", gone, true},
		"it exits with 0 when deleted": {corev1.PodSucceeded, "Never", deleted, false},
		"it is gone":                   {corev1.PodSucceeded, "OnFailure", gone, false},
		"it fails when deleted":        {corev1.PodFailed, "Never", deleted, false},
		"the kubelet evicts it":        {corev1.PodFailed, "Never", func(p *corev1.Pod) { p.Status.Reason = "Evicted" }, false},
	} {
		j := job(ended(batchv1.JobComplete, corev1.ConditionTrue, ""))
		j.Status.Succeeded = 1
		if tc.phase == corev1.PodFailed {
			j = job(ended(batchv1.JobFailed, corev1.ConditionTrue, batchv1.JobReasonBackoffLimitExceeded))
			j.Status.Failed = 1
		}
		j.Spec.Template.Spec.RestartPolicy = tc.policy
		p := &corev1.Pod{Status: corev1.PodStatus{Phase: tc.phase}, ObjectMeta: metav1.ObjectMeta{
			Namespace: j.Namespace, Name: "j-1", Labels: map[string]string{v1alpha2.JobLabel: j.Name, v1alpha2.PrePromotionJobLabel: "migrate"},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(j, batchv1.SchemeGroupVersion.WithKind("Job"))},
		}}
		tc.change(p)
		rel := release()
		rel.UID = "u"
		rel.Status.PrePromotionJobs = []v1alpha2.PrePromotionJobStatus{{Name: "migrate", Job: v1alpha2.JobStatus{Name: j.Name}}}
		s, err := readWorld(t, rel, newReader(t, j), newReader(t, p))
		if err != nil || s.Jobs[0].HasNoResult == tc.hasResult {
			t.Errorf("%s: it sees %+v, %v", name, s.Jobs, err)
		}
	}
}
