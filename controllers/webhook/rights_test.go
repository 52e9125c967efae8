// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"
	"testing"
	"testing/synctest"

	appsv1 "k8s.io/api/apps/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/server/access"
)

func services(names ...string) func(*v1alpha2.Release) {
	return func(rel *v1alpha2.Release) {
		rel.Spec.Services = nil
		for _, name := range names {
			rel.Spec.Services = append(rel.Spec.Services, v1alpha2.ServiceRef{Name: name})
		}
	}
}

// The operator takes ownership of the Services in a spec, so it must not do that for people who
// could not change them. The fake of RBAC in this package allows no object whose name begins with
// foreign.
func TestNamedObjects(t *testing.T) {
	preview := func(rel *v1alpha2.Release) { rel.Spec.Services[0].PreviewName = "foreign" }
	adopts := func(name string) func(*v1alpha2.Release) {
		return func(rel *v1alpha2.Release) {
			rel.Spec.Workloads = []v1alpha2.WorkloadRef{{Name: name}}
		}
	}
	cases(t, map[string]write{
		"own":     {reason: "people can name their own Services", change: services("shop", "api")},
		"foreign": {reason: "sec/146: a Service of another team", change: services("shop", "foreign"), refused: "Named", says: []string{"You cannot use services/foreign", "the verb update"}},
		"bot":     {reason: "sec/146: a GitOps tool needs the permission, too", by: person(bot), change: services("shop", "foreign"), refused: "Named"},
		"preview": {reason: "sec/146: the operator also writes the preview Service", change: preview, refused: "Named"},
		"adopted": {reason: "sec/146: a Deployment of another team", change: adopts("foreign"), refused: "Named", says: []string{"deployments/foreign"}},
		"adopts":  {reason: "people can adopt their own Deployment", change: adopts("shop"), warns: "until you create Deployment shop"},
		"adopted before": {reason: "a Deployment that the spec named before needs no permission", was: stored(t, adopts("foreign"), wroteBy(t, dev)),
			change: both(adopts("foreign"), image("shop:2"))},
		"adopts another": {reason: "sec/146: another Deployment needs it", was: stored(t, adopts("shop"), wroteBy(t, dev)), change: adopts("foreign"), refused: "Named"},
		"named before": {reason: "a Service that the spec named before needs no permission", was: stored(t, services("shop", "foreign"), wroteBy(t, dev)),
			change: both(services("shop", "foreign"), image("shop:2"))},
	})
	t.Run("sec/147 the Service of the API server", func(t *testing.T) {
		for _, namespace := range []string{metav1.NamespaceDefault, "shop"} {
			refused := ""
			if namespace == metav1.NamespaceDefault {
				refused = "Named"
			}
			rel := manifest()
			rel.Namespace = namespace
			services("kubernetes")(rel)
			write{reason: "Pods use it to reach the API server", refused: refused}.judge(t, webhook(t, prod()), creating(t, person(dev), rel))
		}
	})
	t.Run("another Service in the same namespace", func(t *testing.T) {
		rel := manifest()
		rel.Namespace = metav1.NamespaceDefault
		write{reason: "only Service kubernetes is special", warns: "Release shop cannot be approved"}.judge(t, webhook(t, prod()), creating(t, person(dev), rel))
	})
	t.Run("sec/146 a new Release that adopts", func(t *testing.T) {
		rel := manifest()
		adopts("foreign")(rel)
		write{reason: "a Deployment of another team", refused: "Named"}.judge(t, webhook(t, prod()), creating(t, person(dev), rel))
	})
	t.Run("sec/146 without an answer of RBAC", func(t *testing.T) {
		w := webhook(t, prod())
		w.Access = nil
		write{reason: "nothing is allowed without RBAC", refused: "Named"}.judge(t, w, creating(t, person(dev), manifest()))
	})
}

// withoutResource is an RBAC that allows everything except for one resource.
type withoutResource struct {
	allowed
	resource string
}

func (w withoutResource) May(_ context.Context, _ access.Person, what authorizationv1.ResourceAttributes) (bool, error) {
	return what.Resource != w.resource, nil
}

func TestTheOperatorRestoresOnlyWhatTheAdoptingUserMayCreate(t *testing.T) {
	const key = v1alpha2.NeverRestoreAnnotation
	adopts := func(rel *v1alpha2.Release) { rel.Spec.Workloads = []v1alpha2.WorkloadRef{{Name: "shop"}} }
	limited := stored(t, set(key, "Secret"))
	for name, c := range map[string]struct {
		was         *v1alpha2.Release
		change      func(*v1alpha2.Release)
		lacks, want string
	}{
		"she may create both":        {stored(t), adopts, "", ""},
		"she may not create Secrets": {stored(t), adopts, "secrets", "Secret"},
		"she may not mark accounts":  {stored(t), adopts, "serviceaccounts", "ServiceAccount"},
		"she may not mark claims":    {stored(t), adopts, "persistentvolumeclaims", "PersistentVolumeClaim"},
		"she adopts nothing":         {stored(t), image("shop:2"), "secrets", ""},
		"she removes the annotation": {limited, func(rel *v1alpha2.Release) { delete(rel.Annotations, key) }, "secrets", "Secret"},
		"another user adopts more":   {limited, adopts, "configmaps", "ConfigMap,Secret"},
	} {
		w := webhook(t, prod())
		w.Access = withoutResource{resource: c.lacks}
		now := c.was.DeepCopy()
		c.change(now)
		req := updating(t, person(dev), c.was, now)
		response := w.Handle(t.Context(), req)
		if got := patched(t, req.Object.Raw, response).Annotations[key]; !response.Allowed || got != c.want {
			t.Errorf("%s: got %q (%+v), want %q", name, got, response.Result, c.want)
		}
	}
}

// withoutDeployment is an RBAC that denies the update of one Deployment.
type withoutDeployment struct {
	allowed
	name string
}

func (w withoutDeployment) May(_ context.Context, _ access.Person, what authorizationv1.ResourceAttributes) (bool, error) {
	return what.Resource != "deployments" || (what.Name != "" && what.Name != w.name), nil
}

func TestTakingOverAnAbandonedWorkloadNeedsThePermission(t *testing.T) {
	abandoned := map[string]string{v1alpha2.InPlaceLabel: "mail"}
	protected := map[string]string{v1alpha2.InPlaceLabel: "mail", v1alpha2.ReleaseLabel: "shop"}
	for name, c := range map[string]struct {
		labels         map[string]string
		lacks, refused string
	}{
		"she may update it":               {abandoned, "other", ""},
		"she may not":                     {abandoned, "mail-active", "Named"},
		"the operator would not touch it": {nil, "mail-active", ""},
		"her Release has left it":         {protected, "mail-active", ""},
	} {
		was := stored(t)
		now := was.DeepCopy()
		now.Spec.Workloads = []v1alpha2.WorkloadRef{{Name: "mail", Strategy: v1alpha2.InPlace}}
		left := metav1.ObjectMeta{Namespace: was.Namespace, Name: "mail-active", Labels: c.labels}
		w := webhook(t, prod(), &appsv1.Deployment{ObjectMeta: left})
		w.Access = withoutDeployment{name: c.lacks}
		if response, reason := w.reviewRelease(t.Context(), updating(t, person(dev), was, now)); reason != c.refused {
			t.Errorf("%s: got %q (%+v), want %q", name, reason, response.Result, c.refused)
		}
	}
}

func TestASlowReadSkipsNoPermission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		was := stored(t)
		now := was.DeepCopy()
		now.Spec.Workloads = []v1alpha2.WorkloadRef{{Name: "mail", Strategy: v1alpha2.InPlace}}
		w := webhook(t, prod())
		w.Access = withoutDeployment{name: "mail-active"}
		w.Live = silentServer{}
		if response, reason := w.reviewRelease(t.Context(), updating(t, person(dev), was, now)); reason != "Timeout" {
			t.Errorf("a possible takeover gets %q (%+v)", reason, response.Result)
		}
	})
}

// votersOnly is an RBAC that denies every update.
type votersOnly struct{ allowed }

func (votersOnly) May(context.Context, access.Person, authorizationv1.ResourceAttributes) (bool, error) {
	return false, nil
}

// TestVotersOnly checks what people can write who may only patch a Release.
func TestVotersOnly(t *testing.T) {
	manages := func(fields string) func(*v1alpha2.Release) {
		return func(rel *v1alpha2.Release) {
			rel.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "git", Operation: metav1.ManagedFieldsOperationApply, FieldsV1: metav1.NewFieldsV1(fields)}}
		}
	}
	for name, tc := range map[string]write{
		"vote":              {reason: "they can vote", change: set(vote+"bob", candidate)},
		"spec":              {reason: "sec/145: they cannot change the spec", change: image("shop:2"), refused: "Role"},
		"managers":          {reason: "sec/145: they cannot change field managers", change: manages(`{"f:spec":{"f:template":{}}}`), refused: "Role"},
		"managers of votes": {reason: "votes have a field manager", change: manages(`{"f:spec":{"f:paused":{}}}`)},
		"operator":          {reason: "the operator needs no permission to update", by: person(operator), change: manages(`{"f:metadata":{"f:finalizers":{}}}`)},
	} {
		t.Run(threat(tc.reason)+name, func(t *testing.T) {
			w := webhook(t, prod())
			w.Access = votersOnly{allowed{}}
			was := stored(t)
			now := was.DeepCopy()
			tc.change(now)
			if tc.by.Username == "" {
				tc.by = person(qa, "oidc:qa")
			}
			if response, reason := w.reviewRelease(t.Context(), updating(t, tc.by, was, now)); reason != tc.refused {
				t.Errorf("%s: got %q (%+v), want %q", tc.reason, reason, response.Result, tc.refused)
			}
		})
	}
}

func TestChangesManagers(t *testing.T) {
	entry := func(manager, fields string) metav1.ManagedFieldsEntry {
		return metav1.ManagedFieldsEntry{Manager: manager, Operation: metav1.ManagedFieldsOperationApply, FieldsV1: metav1.NewFieldsV1(fields)}
	}
	const image, replicas = `{"f:spec":{"f:template":{}}}`, `{"f:spec":{"f:replicas":{},"f:template":{}}}`
	const vote = `{"f:metadata":{"f:annotations":{".":{},"f:approvals.countersign.dev/alice":{},"f:receipts.approvals.countersign.dev/alice":{}}},"f:spec":{"f:paused":{}}}`
	for name, tc := range map[string]struct {
		was, now []metav1.ManagedFieldsEntry
		changes  bool
	}{
		"the same":                               {[]metav1.ManagedFieldsEntry{entry("git", image)}, []metav1.ManagedFieldsEntry{entry("git", image)}, false},
		"sec/145 a field for another":            {[]metav1.ManagedFieldsEntry{entry("git", image)}, []metav1.ManagedFieldsEntry{entry("git", replicas)}, true},
		"sec/145 a new manager":                  {nil, []metav1.ManagedFieldsEntry{entry("git", image)}, true},
		"a vote":                                 {[]metav1.ManagedFieldsEntry{entry("git", image)}, []metav1.ManagedFieldsEntry{entry("git", image), entry("kubectl-annotate", vote)}, false},
		"another annotation":                     {nil, []metav1.ManagedFieldsEntry{entry("x", `{"f:metadata":{"f:annotations":{"f:example.com/x":{}}}}`)}, true},
		"a label":                                {nil, []metav1.ManagedFieldsEntry{entry("x", `{"f:metadata":{"f:labels":{"f:x":{}}}}`)}, true},
		"sec/145 fewer fields":                   {[]metav1.ManagedFieldsEntry{entry("git", replicas)}, []metav1.ManagedFieldsEntry{entry("git", image)}, true},
		"sec/145 a manager removed":              {[]metav1.ManagedFieldsEntry{entry("git", replicas)}, nil, true},
		"a vote that replaces another manager's": {[]metav1.ManagedFieldsEntry{entry("git", vote)}, nil, false},
		"sec/145 one of two managers removed":    {[]metav1.ManagedFieldsEntry{entry("git", image), entry("x", image)}, []metav1.ManagedFieldsEntry{entry("x", image)}, true},
		"sec/145 a label besides a vote":         {nil, []metav1.ManagedFieldsEntry{entry("x", `{"f:metadata":{"f:labels":{"f:x":{}}},"f:spec":{"f:paused":{}}}`)}, true},
		"sec/145 a label with our domain":        {nil, []metav1.ManagedFieldsEntry{entry("x", `{"f:metadata":{"f:labels":{"f:approvals.countersign.dev/x":{}}}}`)}, true},
		"sec/145 an entry of a list":             {nil, []metav1.ManagedFieldsEntry{entry("x", `{"f:spec":{"f:services":{"k:{\"name\":\"shop\"}":{}}}}`)}, true},
		"merged by the API server":               {[]metav1.ManagedFieldsEntry{entry("git", image)}, []metav1.ManagedFieldsEntry{entry("ancient-changes", image)}, false},
	} {
		t.Run(name, func(t *testing.T) {
			if got, err := changesManagers(tc.was, tc.now); err != nil || got != tc.changes {
				t.Errorf("got %t, %v", got, err)
			}
		})
	}
	if _, err := changesManagers(nil, []metav1.ManagedFieldsEntry{entry("x", `{"x":1}`)}); err == nil {
		t.Error("unreadable fields are accepted")
	}
}
