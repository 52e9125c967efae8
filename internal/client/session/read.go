// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package session

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/client/view"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/server/memsize"
	"github.com/countersign/countersign/internal/server/paging"
	"github.com/countersign/countersign/internal/server/parallel"
	"github.com/countersign/countersign/internal/summary"
)

// Release reads a Release.
func (s *Session) Release(ctx context.Context, name string) (*v1alpha2.Release, error) {
	rel := &v1alpha2.Release{}
	err := s.Client.Get(ctx, s.Key(name), rel)
	if apierrors.IsNotFound(err) && !IsUninstalled(err) {
		return nil, s.releaseNotFoundError(ctx, name)
	}
	if s.SawOperator != nil {
		s.SawOperator(rel.Status.OperatorVersion)
	}
	return rel, s.Explain(err, "get", "releases")
}

// Key identifies an object in the namespace of the session.
func (s *Session) Key(name string) client.ObjectKey {
	return client.ObjectKey{Namespace: s.Namespace, Name: name}
}

// World reads a Release, and the Deployments and Services that show where its traffic goes. It notes the objects that the
// user is not allowed to read.
func (s *Session) World(ctx context.Context, name string) (*view.World, error) {
	rel, err := s.Release(ctx, name)
	if err != nil {
		return nil, err
	}
	w := s.newWorld(rel)
	if err := s.readPodCounts(ctx, w); err != nil {
		return nil, err
	}
	size := 0
	err = getEach(ctx, s, w, "services", w.ServiceNames(), func(svc *corev1.Service) bool {
		w.Services[svc.Name] = svc
		size += memsize.Of(svc)
		fits := s.ConfigBytes == 0 || size <= s.ConfigBytes
		w.TooLarge = w.TooLarge || !fits
		return fits
	})
	if err != nil {
		return nil, err
	}
	return w, nil
}

func (s *Session) newWorld(rel *v1alpha2.Release) *view.World {
	return &view.World{
		Release:    *rel,
		PodCounts:  map[v1alpha2.Slot]view.PodCount{},
		Services:   map[string]*corev1.Service{},
		Revisions:  map[string]*revision.Stored{},
		ConfigMaps: revision.ConfigMaps{},
		Now:        s.Now(),
	}
}

func (s *Session) readPodCounts(ctx context.Context, w *view.World) error {
	slots := map[string]v1alpha2.Slot{}
	for _, slot := range w.SlotsToCount() {
		slots[slot.ObjectName()] = slot
	}
	return getEach(ctx, s, w, "deployments", slices.Sorted(maps.Keys(slots)), func(deployment *appsv1.Deployment) bool {
		if slot := slots[deployment.Name]; deployment.Labels[v1alpha2.ReleaseLabel] == w.Release.Name {
			w.PodCounts[slot] = view.PodCount{
				Workload: slot.Workload,
				Ready:    deployment.Status.ReadyReplicas,
				Replicas: ptr.Deref(deployment.Spec.Replicas, 1),
				Outdated: deployment.Status.Replicas - deployment.Status.UpdatedReplicas,
			}
		}
		return true
	})
}

// Pods lists the Pods that a label selector chooses.
func (s *Session) Pods(ctx context.Context, selector string) ([]corev1.Pod, error) {
	parsed, err := labels.Parse(selector)
	if err != nil {
		return nil, err
	}
	var pods corev1.PodList
	err = s.Client.List(ctx, &pods, client.InNamespace(s.Namespace), client.MatchingLabelsSelector{Selector: parsed})
	if apierrors.IsForbidden(err) {
		return nil, fmt.Errorf("you are not allowed to list Pods in namespace %s\n"+
			"Ask an administrator for ClusterRole view there", s.Namespace)
	}
	return pods.Items, s.Explain(err, "list", "pods")
}

// detailsTimeout limits the reads that only add details, so that they cannot delay a rollback for long.
const detailsTimeout = 3 * time.Second

// detailLimits covers 1,000 Pods or events.
var detailLimits = paging.Limits{PageSize: 100, MaxPages: 10}

// ReadPods reads the Pods of a Release. If that fails, the status is still useful, and many approvers may not list Pods.
func (s *Session) ReadPods(ctx context.Context, w *view.World) {
	ctx, cancel := context.WithTimeout(ctx, detailsTimeout)
	defer cancel()
	selector, _ := labels.Parse(v1alpha2.ReleaseLabel + "=" + w.Release.Name + ",!" + v1alpha2.JobLabel) // the name is a label value
	filter := &client.ListOptions{Namespace: s.Namespace, LabelSelector: selector}
	size := 0
	for pod, err := range paging.List[*corev1.Pod](ctx, s.Client, &corev1.PodList{}, detailLimits, filter) {
		if s.ConfigBytes > 0 && size > s.ConfigBytes {
			err = paging.ErrIncomplete
		}
		if err != nil {
			s.noteUnreadPods(w, err)
			return
		}
		metadata := metav1.ObjectMeta{Name: pod.Name, Labels: pod.Labels, DeletionTimestamp: pod.DeletionTimestamp}
		w.Pods = append(w.Pods, corev1.Pod{ObjectMeta: metadata, Status: pod.Status})
		size += memsize.Of(w.Pods[len(w.Pods)-1])
	}
}

func (s *Session) noteUnreadPods(w *view.World, err error) {
	switch {
	case !apierrors.IsForbidden(err):
		w.NoteUnread("Not all Pods are shown: " + OneLine(err, ""))
	case view.SummaryOf(w).Wrong:
		w.NoteUnread("The Pods are not shown, because you are not allowed to list them in namespace " + s.Namespace +
			". Ask an administrator for ClusterRole view there")
	}
}

// ReadEvents reads the latest events of a Release, if the user may.
func (s *Session) ReadEvents(ctx context.Context, w *view.World) {
	ctx, cancel := context.WithTimeout(ctx, detailsTimeout)
	defer cancel()
	selector := fields.OneTermEqualSelector("involvedObject.uid", string(w.Release.UID))
	filter := &client.ListOptions{Namespace: s.Namespace, FieldSelector: selector}
	for event, err := range paging.List[*corev1.Event](ctx, s.Client, &corev1.EventList{}, detailLimits, filter) {
		if err != nil {
			return
		}
		w.AddEvent(event)
	}
}

// ReadMove returns the consequences of moving the traffic of a Release. It leaves out what it cannot read in a few seconds, and never
// fails, because a summary must not block a rollback.
func (s *Session) ReadMove(ctx context.Context, rel *v1alpha2.Release, destination view.Destination) view.Move {
	ctx, cancel := context.WithTimeout(ctx, detailsTimeout)
	defer cancel()
	w := s.newWorld(rel)
	if s.readPodCounts(ctx, w) != nil {
		clear(w.PodCounts)
	}
	from, to := destination.Digests(&rel.Status)
	_ = s.ReadChanges(ctx, w, from, to) // the Move says what is missing
	return view.MoveOf(w, destination)
}

// ReadRestarts returns only the warnings of a Move about the Pods of StatefulSets. It sends no request for a Release without any.
func (s *Session) ReadRestarts(ctx context.Context, rel *v1alpha2.Release, destination view.Destination) []string {
	if len(summary.StatefulSetsOf(&rel.Status)) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, detailsTimeout)
	defer cancel()
	w := s.newWorld(rel)
	from, to := destination.Digests(&rel.Status)
	if s.readRevisions(ctx, w, from, to) != nil || w.Revision(to) == nil {
		return nil
	}
	return w.WarnOfRestarts(from, to)
}

// ReadPolicies reads all ApprovalPolicies, if the user may.
func (s *Session) ReadPolicies(ctx context.Context, w *view.World) error {
	policies, err := askOnce(s, "policies", func() ([]v1alpha2.ApprovalPolicy, error) {
		var list v1alpha2.ApprovalPolicyList
		err := s.Client.List(ctx, &list)
		return list.Items, err
	})
	w.Policies = policies
	w.PoliciesHidden = apierrors.IsForbidden(err)
	if w.PoliciesHidden {
		w.NoteUnread("You are not allowed to list ApprovalPolicies, so you cannot see whose approvals count. " +
			"Ask an administrator for a ClusterRoleBinding to ClusterRole countersign-policy-viewer")
		return nil
	}
	return s.Explain(err, "list", "approvalpolicies")
}

// ReadPerson reads the policies, and the user's identity and permissions.
func (s *Session) ReadPerson(ctx context.Context, w *view.World) error {
	reads := []func() error{func() error { return s.ReadPolicies(ctx, w) }}
	if w.Person == nil {
		readUser := func() (err error) {
			w.Person, err = s.readUser(ctx)
			return err
		}
		readVoters := func() error {
			w.Logins, w.People = s.Voters(ctx)
			return nil
		}
		reads = append(reads, readUser, readVoters)
	}
	if err := parallel.Do(reads...); err != nil {
		return err
	}
	return s.ReadRights(ctx, w)
}

// readUser is WhoAmI with a shared answer.
func (s *Session) readUser(ctx context.Context) (*view.Person, error) {
	person, err := askOnce(s, "user", func() (*view.Person, error) { return s.WhoAmI(ctx) })
	if err != nil {
		return nil, err
	}
	return new(*person), nil
}

// TryReadPerson is ReadPerson for a status, which is still useful if the user stays unknown.
func (s *Session) TryReadPerson(ctx context.Context, w *view.World) {
	withPerson := *w
	if err := s.ReadPerson(ctx, &withPerson); err != nil {
		w.NoteUnread("It is unknown who can approve: " + OneLine(err, ""))
		return
	}
	if w.Release.Status.Candidate == nil {
		withPerson.Unread = w.Unread // hidden policies matter only for a candidate
	}
	*w = withPerson
}

// The status can have the digest of a candidate before its ControllerRevision exists. storeWait is how long
// ReadDiff waits for it.
const storeWait = 2 * time.Second

// ReadDiff reads what view.DiffOf needs.
func (s *Session) ReadDiff(ctx context.Context, w *view.World) error {
	if status := &w.Release.Status; status.Candidate == nil && status.Active != nil {
		return s.ReadChanges(ctx, w, w.Replaced(), status.Active.Digest)
	}
	candidate := digest.Rejectable(&w.Release)
	err := wait.PollUntilContextTimeout(ctx, storeWait/10, storeWait, true, func(context.Context) (bool, error) {
		notesBefore := len(w.Unread)
		found, err := s.readRevision(ctx, w, candidate)
		isForbidden := len(w.Unread) > notesBefore
		return found || isForbidden, err
	})
	if err != nil && !wait.Interrupted(err) {
		return err
	}
	active := cmp.Or(w.Release.Status.Active, &v1alpha2.ActiveStatus{}).Digest
	return s.ReadChanges(ctx, w, active, candidate)
}

// ReadChanges reads the stored revisions of two digests, and the ConfigMaps in which they differ.
func (s *Session) ReadChanges(ctx context.Context, w *view.World, from, to string) error {
	if err := s.readRevisions(ctx, w, from, to); err != nil || w.Revision(to) == nil {
		return err
	}

	var names []string
	for _, changed := range revision.ConfigMapsToCompare(w.Revision(from), w.Revision(to)) {
		if w.ConfigMaps[changed.Hash] == nil && !w.TooLarge && !slices.Contains(names, changed.Copy) {
			names = append(names, changed.Copy)
		}
	}
	return getEach(ctx, s, w, "configmaps", names, func(configMap *corev1.ConfigMap) bool {
		hash := configcopy.NewHasher(nil).ConfigMap(configMap)
		if w.ConfigMaps[hash] == nil && s.fitsSizeLimit(w, configMap) {
			w.ConfigMaps[hash] = configMap
		}
		return !w.TooLarge
	})
}

// readRevisions reads the stored revisions of two digests. Without that of to, there are no changes to show, so it leaves out the other.
func (s *Session) readRevisions(ctx context.Context, w *view.World, from, to string) error {
	if _, err := s.readRevision(ctx, w, to); err != nil || w.Revision(to) == nil {
		return err
	}
	_, err := s.readRevision(ctx, w, from)
	return err
}

// readRevision reads the stored revision of a digest, unless the World has it. It reports whether its object exists.
func (s *Session) readRevision(ctx context.Context, w *view.World, digest string) (bool, error) {
	if digest == "" || w.Revisions[digest] != nil || w.TooLarge {
		return true, nil
	}
	found := false
	names := []string{revision.ObjectName(w.Release.Name, digest)}
	err := getEach(ctx, s, w, "controllerrevisions", names, func(object *appsv1.ControllerRevision) bool {
		found = true
		if stored, err := revision.Decode(object.Data.Raw); err == nil && s.fitsSizeLimit(w, stored) {
			w.Revisions[stored.Digest] = stored
		}
		return true
	})
	return found, err
}

// fitsSizeLimit reports whether the revisions and ConfigMaps stay within ConfigBytes with one more of them.
// If they do not, it sets TooLarge in the World, and nothing fits from then on.
func (s *Session) fitsSizeLimit(w *view.World, more any) bool {
	if !w.TooLarge && s.ConfigBytes > 0 {
		size := memsize.Of(w.Revisions) + memsize.Of(w.ConfigMaps) + memsize.Of(more)
		w.TooLarge = size > s.ConfigBytes
	}
	return !w.TooLarge
}

// ReleasesInPage is the size of a page of Releases. A page that needs too much memory gets smaller.
const ReleasesInPage = 128

// Releases yields the Releases that match a field selector. An error ends the sequence.
func (s *Session) Releases(ctx context.Context, selector fields.Selector) iter.Seq2[*v1alpha2.Release, error] {
	return func(yield func(*v1alpha2.Release, error) bool) {
		filter := &client.ListOptions{Namespace: s.Namespace, FieldSelector: selector}
		limits := paging.Limits{PageSize: ReleasesInPage}
		for rel, err := range paging.List[*v1alpha2.Release](ctx, s.Client, &v1alpha2.ReleaseList{}, limits, filter) {
			if !yield(rel, s.Explain(err, "list", "releases")) {
				return
			}
		}
	}
}

// Names returns the names of all Releases, or nil after an error.
func (s *Session) Names(ctx context.Context) (names []string, _ error) {
	for rel, err := range s.Releases(ctx, nil) {
		if err != nil {
			return nil, err
		}
		names = append(names, rel.Name)
	}
	return names, nil
}

// Count returns the number of Releases. It reads only the first.
func (s *Session) Count(ctx context.Context) (int, error) {
	var list v1alpha2.ReleaseList
	err := s.Client.List(ctx, &list, client.InNamespace(s.Namespace), client.Limit(1))
	return len(list.Items) + int(ptr.Deref(list.RemainingItemCount, 0)), s.Explain(err, "list", "releases")
}

// MayList reports whether the user may list Releases.
func (s *Session) MayList(ctx context.Context) (bool, error) {
	return s.isAllowedOnReleases(ctx, "list")
}

// votesPolicy is the admission policy for votes.
const votesPolicy = "votes-are-personal.countersign.dev"

// Voters returns the credentials and the usernames that can vote. Each is empty if the user cannot read it from the admission policy.
func (s *Session) Voters(ctx context.Context) (identity.Logins, identity.Rule) {
	votes, err := askOnce(s, votesPolicy, func() (*admissionregistrationv1.ValidatingAdmissionPolicy, error) {
		policy := &admissionregistrationv1.ValidatingAdmissionPolicy{}
		return policy, s.Client.Get(ctx, client.ObjectKey{Name: votesPolicy}, policy)
	})
	if err != nil {
		return nil, identity.Rule{}
	}
	expressions := map[string]string{}
	for _, v := range votes.Spec.Variables {
		expressions[v.Name] = v.Expression
	}
	logins, _ := identity.ParseLogins(expressions["logins"])
	people, _ := identity.FromVariables(expressions)
	return logins, people
}

// OperatorStopped reports whether the operator has no available Pod. It is false if the user cannot read its Deployment.
func (s *Session) OperatorStopped(ctx context.Context, system string) bool {
	deployment := &appsv1.Deployment{}
	err := s.Client.Get(ctx, client.ObjectKey{Namespace: system, Name: view.OperatorName}, deployment)
	return err == nil && deployment.Status.AvailableReplicas == 0
}
