// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"fmt"
	"slices"
	"strings"

	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
)

// checkRights denies changes that RBAC does not allow the user, although the API server lets them
// write the Release.
func (w *Webhook) checkRights(ctx context.Context, r *request) error {
	if r.user == w.OperatorUser {
		return nil
	}
	return concurrently(w.checkOnlyVotesOrMayUpdate, w.checkNewServices, w.checkNewWorkloads, w.checkNewHooks)(ctx, r)
}

// checkNewServices denies a spec that newly names a Service which the user may not update. The operator
// takes ownership of the Services in a spec before it is approved, and then their owner can no longer change
// them.
func (w *Webhook) checkNewServices(ctx context.Context, r *request) error {
	for _, name := range r.newServices() {
		if r.new.Namespace == metav1.NamespaceDefault && name == "kubernetes" {
			return deny("Named", "You cannot use Service kubernetes in a Release, because Pods use it to reach the API server.\n"+
				"Name another Service.")
		}
		if err := w.checkUpdate(ctx, r, "", "services", name); err != nil {
			return err
		}
	}
	return nil
}

func (w *Webhook) checkNewWorkloads(ctx context.Context, r *request) error {
	for _, ref := range r.newReferences() {
		if err := w.checkUpdateOfWorkload(ctx, r, ref); err != nil {
			return err
		}
	}
	return nil
}

func (w *Webhook) checkNewHooks(ctx context.Context, r *request) error {
	for _, ref := range r.newHookRefs() {
		if err := w.checkUpdate(ctx, r, "batch", "jobs", ref.Name); err != nil {
			return err
		}
	}
	return nil
}

// limitRestores records the kinds that the user who adopts a workload may not write. Before any approval, the operator marks what the
// adopted Pods need against pruning. It also recreates their deleted ConfigMaps and Secrets, which could undo a revocation. A denial
// would stop each developer whose Pods use a Secret of the platform team.
func (w *Webhook) limitRestores(ctx context.Context, r *request) error {
	r.restoreAnnotation(v1alpha2.NeverRestoreAnnotation)
	if len(r.newReferences()) == 0 {
		return nil
	}
	writes := []struct{ kind, verb string }{
		{"ConfigMap", "create"}, {"ConfigMap", "patch"}, {"Secret", "create"}, {"Secret", "patch"},
		{"PersistentVolumeClaim", "patch"}, {"ServiceAccount", "patch"},
	}
	allowed := make([]bool, len(writes))
	var reviews []reviewStep
	for i, write := range writes {
		resource := strings.ToLower(write.kind) + "s"
		attributes := authorizationv1.ResourceAttributes{Namespace: r.new.Namespace, Verb: write.verb, Resource: resource}
		reviews = append(reviews, func(ctx context.Context, r *request) (err error) {
			allowed[i], err = w.Access.May(ctx, r.rbacUser(), attributes)
			return err
		})
	}
	if err := concurrently(reviews...)(ctx, r); err != nil {
		return err
	}

	var kinds []string
	for i, write := range writes {
		if !allowed[i] || strings.Contains(r.annotations[v1alpha2.NeverRestoreAnnotation], write.kind) {
			kinds = append(kinds, write.kind)
		}
	}
	if len(kinds) > 0 {
		r.annotations[v1alpha2.NeverRestoreAnnotation] = strings.Join(slices.Compact(kinds), ",")
	}
	return nil
}

// newServices returns the Services and preview Services that the previous spec does not name.
func (r *request) newServices() (names []string) {
	known := map[string]bool{}
	if r.old != nil {
		for _, ref := range r.old.Spec.Services {
			known[ref.Name] = true
			known[ref.PreviewServiceName()] = true
		}
	}
	for _, ref := range r.new.Spec.Services {
		for _, name := range []string{ref.Name, ref.PreviewServiceName()} {
			if !known[name] {
				names = append(names, name)
			}
		}
	}
	return names
}

func (w *Webhook) checkUpdateOfWorkload(ctx context.Context, r *request, ref v1alpha2.WorkloadSpec) error {
	group := "apps"
	if ref.Kind == v1alpha2.CronJobKind {
		group = "batch"
	}
	return w.checkUpdate(ctx, r, group, ref.Resource(), ref.Source)
}

func (w *Webhook) checkUpdate(ctx context.Context, r *request, group, resource, name string) error {
	allowed, err := w.mayUpdate(ctx, r, authorizationv1.ResourceAttributes{Group: group, Resource: resource, Name: name})
	if err != nil || allowed {
		return err
	}
	return deny("Named", "You cannot use %s/%s in Release %s, because you may not update it.\n"+
		"Use one of your own, or ask the platform team for the verb update on it in namespace %s.",
		resource, name, r.new.Name, r.new.Namespace)
}

// mayUpdate reports whether RBAC allows the user to update an object. Most users may update all objects of a resource,
// so it asks that first, and remembers each answer until the request ends.
func (w *Webhook) mayUpdate(ctx context.Context, r *request, what authorizationv1.ResourceAttributes) (bool, error) {
	if w.Access == nil {
		return false, nil
	}
	what.Namespace = r.new.Namespace
	what.Verb = "update"
	allObjects := what
	allObjects.Name = ""

	for _, question := range []authorizationv1.ResourceAttributes{allObjects, what} {
		if allowed, err := w.askOnce(ctx, r, question); allowed || err != nil {
			return allowed, err
		}
	}
	return false, nil
}

// permission is the response of RBAC to one question. Its other fields are set when done is closed.
type permission struct {
	done    chan struct{}
	allowed bool
	err     error
}

func (w *Webhook) askOnce(ctx context.Context, r *request, question authorizationv1.ResourceAttributes) (bool, error) {
	entry, isAsked := r.permissions.LoadOrStore(question, &permission{done: make(chan struct{})})
	p := entry.(*permission)
	if isAsked {
		<-p.done
	} else {
		defer close(p.done)
		p.allowed, p.err = w.Access.May(ctx, r.rbacUser(), question)
	}
	return p.allowed, p.err
}

// checkOnlyVotesOrMayUpdate denies changes other than votes and spec.paused by users who have only the verb
// patch. That includes metadata.managedFields: with server-side apply, the next sync of another manager would
// delete the fields that it no longer sends.
// See https://kubernetes.io/docs/reference/using-api/server-side-apply/
func (w *Webhook) checkOnlyVotesOrMayUpdate(ctx context.Context, r *request) error {
	if r.old == nil {
		return nil
	}
	managersChanged, err := changesManagers(r.old.ManagedFields, r.new.ManagedFields)
	if err != nil {
		return err
	}
	if !managersChanged && !r.revisionChanged {
		return nil
	}
	release := authorizationv1.ResourceAttributes{Group: v1alpha2.GroupVersion.Group, Resource: "releases", Name: r.new.Name}
	allowed, err := w.mayUpdate(ctx, r, release)
	if err != nil || allowed {
		return err
	}
	if !r.specChanged && !isApply(r.req) { // Approvers often guess the annotation, and must not become authors for that.
		return deny("Role", "You can only approve, reject or pause Release %s, and this request does none of that.\n%s",
			r.new.Name, r.explainVoteSyntax())
	}
	return deny("Role", "You may only vote on Release %s and pause it, not change it.\nTo change it, ask for: %s",
		r.new.Name, approval.BindRoleCommand(r.new.Namespace, "countersign-release-author", r.user))
}

type fieldManager struct{ name, operation, subresource string }

// ancientManager is the manager to which the API server moves the fields of old managers.
const ancientManager = "ancient-changes"

// changesManagers reports whether a manager gets or loses fields that people who may only vote cannot
// write.
func changesManagers(stored, sent []metav1.ManagedFieldsEntry) (bool, error) {
	oldFields, err := fieldsByManager(stored)
	if err != nil {
		return false, err
	}
	newFields, err := fieldsByManager(sent)
	if err != nil {
		return false, err
	}
	movedByAPIServer := &fieldpath.Set{}
	for manager, fields := range newFields {
		if manager.name == ancientManager {
			movedByAPIServer = movedByAPIServer.Union(fields)
		}
	}
	anyGains := gainsProtectedFields(oldFields, newFields, &fieldpath.Set{})
	return anyGains || gainsProtectedFields(newFields, oldFields, movedByAPIServer), nil // a loss is a gain in the other direction
}

// gainsProtectedFields reports whether a manager has a field in after that it lacks in before, and that people who may
// only vote cannot write. It ignores the fields in except.
func gainsProtectedFields(before, after map[fieldManager]*fieldpath.Set, except *fieldpath.Set) (more bool) {
	for manager, fields := range after {
		if manager.name == ancientManager {
			continue
		}
		if known := before[manager]; known != nil {
			fields = fields.Difference(known)
		}
		fields.Difference(except).Iterate(func(path fieldpath.Path) { more = more || !votersMayWrite(path) })
	}
	return more
}

// statusFields are left out, because no client applies them. The API server rewrites their entry when
// an upgrade changes the schema, and the next request may be a vote.
var statusFields = fieldpath.NewSet(fieldpath.MakePathOrDie("status"))

func fieldsByManager(entries []metav1.ManagedFieldsEntry) (map[fieldManager]*fieldpath.Set, error) {
	byManager := map[fieldManager]*fieldpath.Set{}
	for _, entry := range entries {
		fields := &fieldpath.Set{}
		if entry.FieldsV1 != nil {
			if err := fields.FromJSON(entry.FieldsV1.GetRawReader()); err != nil {
				return nil, fmt.Errorf("decode the fields of manager %s: %w", entry.Manager, err)
			}
		}
		fields = fields.RecursiveDifference(statusFields)
		manager := fieldManager{entry.Manager, string(entry.Operation), entry.Subresource}
		if earlier := byManager[manager]; earlier != nil {
			fields = fields.Union(earlier)
		}
		byManager[manager] = fields
	}
	return byManager, nil
}

// votersMayWrite reports whether a field is spec.paused or an annotation of Countersign.
func votersMayWrite(path fieldpath.Path) bool {
	where := path.String() // such as .metadata.annotations.example.com/name
	if key, ok := strings.CutPrefix(where, ".metadata.annotations."); ok {
		domain, _, _ := strings.Cut(key, "/")
		return strings.HasSuffix(domain, v1alpha2.GroupVersion.Group)
	}
	return where == ".spec.paused" || where == ".metadata.annotations"
}
