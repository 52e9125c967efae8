// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"fmt"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/workload/statefulset"
	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

const (
	statefulSetPolicy = "statefulsets-run-as-approved.countersign.dev"

	approvedRevision = "db.countersign-pods-0123456789abcdef01234567"
	adoptedRevision  = "adopted-5d8f"
	ofDatabase       = "{countersign.dev/release: shop, countersign.dev/statefulset: db, countersign.dev/content: a, tier: data}"
)

func partition(n int32) func(*unstructured.Unstructured) {
	return harness.Set("spec.updateStrategy", harness.FieldsOf{"type": "RollingUpdate", "rollingUpdate": harness.FieldsOf{"partition": int64(n)}})
}

var held = partition(statefulset.HeldPartition)

// statefulSetText returns a StatefulSet with a claim, which Kubernetes deletes when it scales down.
func statefulSetText(name string, changes ...func(*unstructured.Unstructured)) string {
	return harness.Transform(fmt.Sprintf(`
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: %s}
spec:
  replicas: 1
  serviceName: db
  selector: {matchLabels: {tier: data}}
  persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}
  template:
    metadata: {labels: {tier: data, app: db}}
    spec: {containers: [{name: app, image: "registry/app:v1"}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], storageClassName: fast, resources: {requests: {storage: 1Gi}}}
`, name), harness.All(changes...))
}

// inClaim changes the first claim template.
func inClaim(change func(*unstructured.Unstructured)) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		claims := o.Object["spec"].(harness.FieldsOf)["volumeClaimTemplates"].([]any)
		change(&unstructured.Unstructured{Object: claims[0].(harness.FieldsOf)})
	}
}

// memberText returns the Pod that a StatefulSet creates from a revision.
func memberText(owner string, ordinal int, labels, revision string, changes ...func(*unstructured.Unstructured)) string {
	controller := harness.FieldsOf{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": owner, "uid": "x", "controller": true}
	return harness.Transform(harness.PodText(fmt.Sprint(owner, "-", ordinal), labels, ""), harness.All(
		harness.Drop("spec.volumes"),
		harness.Set("metadata.ownerReferences", []any{controller}),
		harness.Label(appsv1.ControllerRevisionHashLabelKey, revision),
		harness.All(changes...),
	))
}

// statefulSetStage has these StatefulSets of Release shop: db is promoted, gone is promoted and deleted, adopted awaits its first
// promotion, and new lacks the partition so far. StatefulSet own belongs to nobody.
func statefulSetStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	for _, name := range []string{"statefulset-controller", "job-controller", "generic-garbage-collector", "horizontal-pod-autoscaler"} {
		s.Actors[name] = s.Account(t, "system:serviceaccount:kube-system:"+name)
	}
	s.Actors["controller-manager"] = s.Account(t, "system:kube-controller-manager")
	s.InstallObjects(t, harness.Object(t, "apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default, namespace: "+s.Namespace+"}"))
	for _, name := range []string{"db", "adopted"} {
		s.Put(t, "operator", harness.Object(t, statefulSetText(name, held, harness.Label(v1alpha2.TemplateOfLabel, harness.ShopName))))
	}
	s.Put(t, "dev", harness.Object(t, statefulSetText("new")))
	s.Put(t, "dev", harness.Object(t, statefulSetText("own")))
	status := harness.Object(t, "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, status: {replicas: 1}}")
	pointAt(approvedRevision)(status)
	s.Put(t, "operator", status, "status")
	s.Put(t, "operator", harness.Object(t, harness.Transform(revisionText(approvedRevision), harness.Label(v1alpha2.StatefulSetLabel, "db"))))
	s.Put(t, "operator", harness.Object(t, revisionText(storedName)))

	s.Put(t, "statefulset-controller", harness.Object(t, memberText("adopted", 0, "{tier: data}", adoptedRevision)))
	s.Put(t, "statefulset-controller", harness.Object(t, memberText("db", 0, ofDatabase, approvedRevision)))
	for _, ordinal := range []int{1, 2} {
		keep := harness.Set("metadata.finalizers", []any{"example.com/keep"})
		s.Put(t, "statefulset-controller", harness.Object(t, memberText("db", ordinal, ofDatabase, approvedRevision, keep)))
		framework.Must(t, harness.DeleteForGood(t, s.Admin.Resource("pods", s.Namespace), fmt.Sprint("db-", ordinal)))
	}
	s.Alter(t, "operator", "pods/db-2", unrouteMember)

	var stored appsv1.StatefulSet
	harness.Into(t, s.Get(t, "statefulsets/db").Object, &stored)
	layout, err := runtime.DefaultUnstructuredConverter.ToUnstructured(resolved.ContentOf(&stored).Layout)
	framework.Must(t, err)
	s.Put(t, "operator", harness.Object(t, harness.Transform(harness.IndexText(harness.ShopName), harness.Set("statefulSets", harness.FieldsOf{
		"db":      harness.FieldsOf{"release": harness.ShopName, "layout": layout},
		"gone":    harness.FieldsOf{"release": harness.ShopName, "layout": layout},
		"adopted": harness.FieldsOf{"release": harness.ShopName, "adoptedRevision": adoptedRevision},
		"new":     harness.FieldsOf{"release": harness.ShopName},
	}))))
	s.SaysSoon(t, harness.Attempt{What: "resumed", Who: "dev", On: "statefulsets/db", Change: partition(0)}, "You cannot let Kubernetes update ")
	return s
}

func pointAt(revision string) func(*unstructured.Unstructured) {
	return harness.Set("status.currentRevision", revision)
}

// unrouteMember also removes the label by which a new Service selects the Pod.
var unrouteMember = harness.All(harness.Label(v1alpha2.StatefulSetLabel, ""), harness.Label("tier", ""))

func TestStatefulSetPolicies(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := statefulSetStage(t)
	for _, r := range statefulSetRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

func statefulSetRules() []rule {
	rules := slices.Concat(heldRules(), pointerRules(), memberRules())
	for _, r := range rules {
		for i, a := range r.refused {
			if r.policy == statefulSetPolicy && a.Create != "" { // With a generated name, the object is not the held one.
				r.refused[i].Not = []string{"create with generateName"}
			}
		}
	}
	return rules
}

func heldRules() []rule {
	const controller = "statefulset-controller"
	more := harness.Set("spec.replicas", int64(3))
	retention := func(when, policy string) func(*unstructured.Unstructured) {
		return harness.Set("spec.persistentVolumeClaimRetentionPolicy."+when, policy)
	}
	again := func(change func(*unstructured.Unstructured)) string { return statefulSetText("gone", held, change) }
	return []rule{{
		policy: statefulSetPolicy, row: "sec/1020", says: " cannot start from this template, ",
		refused: []harness.Attempt{
			{What: "the team's template", Who: controller, Create: memberText("db", 5, "{tier: data}", "db-7c9b")},
			{What: "a newer template than the adopted one", Who: controller, Create: memberText("adopted", 5, "{tier: data}", "adopted-7c9b")},
			{What: "the adopted revision after the promotion", Who: controller, Create: memberText("db", 5, "{tier: data}", adoptedRevision)},
			{What: "a new StatefulSet", Who: controller, Create: memberText("new", 0, "{tier: data}", "")},
			{What: "a person's Pod that looks adopted", Who: "dev", Create: memberText("adopted", 5, "{tier: data}", adoptedRevision)},
			{What: "a Pod that the StatefulSet would adopt", Who: "dev", Create: harness.PodText("db-05", "{tier: data}", "")},
		},
		admitted: []harness.Attempt{
			{What: "the operator's revision", Who: controller, Create: memberText("db", 5, ofDatabase, approvedRevision)},
			{What: "the adopted revision", Who: controller, Create: memberText("adopted", 5, "{tier: data}", adoptedRevision)},
			{What: "without separate accounts", Who: "controller-manager", Create: memberText("adopted", 5, "{tier: data}", adoptedRevision)},
			{What: "another StatefulSet with a longer name", Who: controller, Create: memberText("db-1", 0, "{tier: data}", "db-1-7c9b")},
			{What: "a client", Who: "dev", Create: harness.PodText("db-client", "{}", "")},
			{What: "restored from a backup", Who: "admin",
				Create: memberText("db", 5, ofDatabase, approvedRevision, harness.Drop("metadata.ownerReferences"), harness.Label(v1alpha2.RestoredLabel, "monday"))},
		},
	}, {
		policy: statefulSetPolicy, row: "sec/1020", says: "You cannot let Kubernetes update ",
		refused: []harness.Attempt{
			{What: "the partition 0", Who: "dev", On: "statefulsets/db", Change: partition(0)},
			{What: "a smaller partition", Who: "admin", On: "statefulsets/adopted", Change: partition(1)},
			{What: "OnDelete", Who: "dev", On: "statefulsets/db", Change: harness.Set("spec.updateStrategy", harness.FieldsOf{"type": "OnDelete"}),
				Not: []string{"server-side apply"}},
			{What: "created again without the partition", Who: "dev", Create: statefulSetText("gone")},
		},
		admitted: []harness.Attempt{
			{What: "another template", Who: "dev", On: "statefulsets/db", Change: harness.Image("v2")},
			{What: "other replicas", Who: "dev", On: "statefulsets/db", Change: more},
			{What: "scaled by an autoscaler", Who: "horizontal-pod-autoscaler", On: "statefulsets/db/scale", Change: more},
			{What: "maxUnavailable and the history", Who: "dev", On: "statefulsets/db",
				Change: harness.All(harness.Set("spec.updateStrategy.rollingUpdate.maxUnavailable", int64(2)), harness.Set("spec.revisionHistoryLimit", int64(1)))},
			{What: "metadata of another controller", Who: "robot", On: "statefulsets/db", Change: ofAnotherController},
			{What: "resumed by the operator", Who: "operator", On: "statefulsets/db", Change: partition(0)},
			{What: "before the operator holds it", Who: "dev", On: "statefulsets/new", Change: more},
			{What: "another StatefulSet", Who: "dev", On: "statefulsets/own", Change: partition(1)},
		},
	}, {
		policy: statefulSetPolicy, row: "sec/1021", says: "that could swap or delete its volumes",
		refused: []harness.Attempt{
			{What: "other ordinals", Who: "dev", On: "statefulsets/db", Change: harness.Set("spec.ordinals.start", int64(5))},
			{What: "claims that end with it", Who: "dev", On: "statefulsets/db", Change: retention("whenDeleted", "Delete")},
			{What: "another selector", Who: "dev", Create: again(harness.Set("spec.selector.matchLabels.app", "db"))},
			{What: "another serviceName", Who: "dev", Create: again(harness.Set("spec.serviceName", "other"))},
			{What: "no claim", Who: "dev", Create: again(harness.Drop("spec.volumeClaimTemplates"))},
			{What: "another claim", Who: "dev", Create: again(inClaim(harness.Set("metadata.name", "empty")))},
			{What: "another storage class", Who: "dev", Create: again(inClaim(harness.Set("spec.storageClassName", "slow")))},
			{What: "a chosen volume", Who: "dev", Create: again(inClaim(harness.Set("spec.volumeName", "mine")))},
			{What: "a clone of another claim", Who: "dev",
				Create: again(inClaim(harness.Set("spec.dataSource", harness.FieldsOf{"kind": "PersistentVolumeClaim", "name": "mine"})))},
		},
		admitted: []harness.Attempt{
			{What: "claims that stay", Who: "dev", On: "statefulsets/db", Change: retention("whenScaled", "Retain")},
			{What: "the default of ordinals", Who: "dev", On: "statefulsets/db", Change: harness.Set("spec.ordinals.start", int64(0))},
			{What: "created again", Who: "dev", Create: again(harness.Image("v2"))},
			{What: "a larger claim", Who: "dev", Create: again(inClaim(harness.Set("spec.resources.requests.storage", "2Gi")))},
			{What: "a label of the claim", Who: "dev", Create: again(inClaim(harness.Label("chart", "db-2")))},
			{What: "before the first promotion", Who: "dev", On: "statefulsets/adopted", Change: harness.Set("spec.ordinals.start", int64(5))},
		},
	}, {
		policy: workloadPolicy, row: "sec/1020", says: "You cannot resume ",
		refused: []harness.Attempt{
			{What: "a StatefulSet without its label", Who: "dev", On: "statefulsets/db", Change: harness.Label(v1alpha2.TemplateOfLabel, "")},
			{What: "the same through the status", Who: "dev", On: "statefulsets/db/status", Change: harness.Label(v1alpha2.TemplateOfLabel, "other"),
				Not: []string{"server-side apply"}},
		},
		admitted: []harness.Attempt{{What: "by the operator", Who: "operator", On: "statefulsets/db", Change: harness.Label(v1alpha2.TemplateOfLabel, "")}},
	}, {
		policy: workloadPolicy, row: "sec/1025", says: " cannot give the Pods of ",
		refused: []harness.Attempt{
			{What: "the template of a listed StatefulSet", Who: "dev", On: "statefulsets/db",
				Change: harness.Set("spec.template.metadata.labels.countersign~dev/statefulset", "db")},
			{What: "a new StatefulSet", Who: "dev", Create: harness.WorkloadText("StatefulSet", "made", "{}", ofDatabase)},
		},
		admitted: []harness.Attempt{{What: "other labels", Who: "dev", On: "statefulsets/db", Change: harness.Set("spec.template.metadata.labels.version", "2")}},
	}, {
		policy: workloadPolicy, row: "sec/260", says: "You cannot write who changed ",
		refused: []harness.Attempt{{What: "a StatefulSet's record of another person", Who: "dev", On: "statefulsets/db",
			Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 alice@example.com x")}},
		admitted: []harness.Attempt{{What: "a StatefulSet's record of one's own", Who: "dev", On: "statefulsets/db",
			Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+harness.Email("dev")+" x")}},
	}}
}

// pointerRules protect the operator's ControllerRevisions, and the choice among them.
func pointerRules() []rule {
	const controller, vetoed, revision = "statefulset-controller", "db.countersign-pods-1", "controllerrevisions/" + approvedRevision
	noApply := []string{"server-side apply"}
	adopt := harness.Set("metadata.ownerReferences", harness.Owners)
	return []rule{{
		policy: workloadPolicy, row: "sec/1022", says: "You cannot change status.currentRevision of ",
		refused: []harness.Attempt{
			{What: "another revision of the operator", Who: "dev", On: "statefulsets/db/status", Change: pointAt(vetoed), Not: noApply},
			{What: "a StatefulSet that no Release holds", Who: "robot", On: "statefulsets/own/status", Change: pointAt(vetoed), Not: noApply},
		},
		admitted: []harness.Attempt{
			{What: "by the operator", Who: "operator", On: "statefulsets/db/status", Change: pointAt(vetoed), Not: noApply},
			{What: "by its controller", Who: controller, On: "statefulsets/db/status", Change: pointAt(vetoed), Not: noApply},
			{What: "restored from a backup", Who: "admin", On: "statefulsets/own/status", Change: pointAt(vetoed), Not: noApply},
			{What: "a revision of Kubernetes", Who: "robot", On: "statefulsets/own/status", Change: pointAt("own-7c9b"), Not: noApply},
			{What: "a condition of another controller", Who: "robot", On: "statefulsets/db/status", Change: podCondition("example.com/Seen"),
				Not: noApply},
		},
	}, {
		policy: configPolicy, row: "sec/1023", says: "stores revisions under such names",
		refused: []harness.Attempt{
			{What: "a revision with such a name", Who: "dev", Create: harness.Transform(revisionText(vetoed), harness.Drop("metadata.labels"))},
			{What: "the history of a StatefulSet with such a name", Who: controller, Create: harness.Transform(revisionText(vetoed), harness.Drop("metadata.labels"))},
			{What: "the revision of a StatefulSet deleted", Who: "dev", On: revision},
			{What: "hidden from the operator", Who: "dev", On: revision, Change: harness.Label(v1alpha2.StatefulSetLabel, "")},
			{What: "given to another StatefulSet", Who: "dev", On: revision, Change: adopt},
			{What: "a finalizer, which would outlast a veto", Who: "dev", On: revision, Change: harness.Set("metadata.finalizers", []any{"example.com/keep"})},
			{What: "a stored revision pruned by a StatefulSet", Who: controller, On: "controllerrevisions/" + storedName},
		},
		admitted: []harness.Attempt{
			{What: "written by the operator", Who: "operator", Create: revisionText(vetoed)},
			{What: "adopted by its StatefulSet", Who: controller, On: revision, Change: adopt},
			{What: "pruned by its StatefulSet", Who: controller, On: revision},
			{What: "deleted with its StatefulSet", Who: "generic-garbage-collector", On: revision},
			{What: "a label of another controller", Who: "robot", On: revision, Change: harness.Label("example.com/cost", "a")},
			{What: "restored from a backup", Who: "admin", Create: harness.Transform(revisionText(vetoed), harness.Label(v1alpha2.RestoredLabel, "monday"))},
		},
	}}
}

// memberRules are the cases of pods-run-as-approved for StatefulSets.
func memberRules() []rule {
	const controller = "statefulset-controller"
	member := func(changes ...func(*unstructured.Unstructured)) string {
		return memberText("db", 5, ofDatabase, approvedRevision, changes...)
	}
	adopt := func(owner, content string) func(*unstructured.Unstructured) {
		return harness.All(harness.Label(v1alpha2.ReleaseLabel, harness.ShopName), harness.Label(v1alpha2.StatefulSetLabel, owner), harness.Label(v1alpha2.ContentLabel, content))
	}
	return []rule{{
		policy: podPolicy, row: "sec/1025", says: "You cannot create a Pod with the labels countersign.dev/*",
		refused: []harness.Attempt{
			{What: "a member by a person", Who: "dev", Create: member()},
			{What: "a member from a user's revision", Who: controller, Create: memberText("db", 5, ofDatabase, "db-7c9b")},
			{What: "a member of another StatefulSet", Who: controller, Create: memberText("own", 0, ofDatabase, approvedRevision)},
			{What: "a member with a color", Who: controller, Create: member(harness.Label(v1alpha2.ColorLabel, "blue"))},
			{What: "a member with the label of a Deployment", Who: controller, Create: member(harness.Label(v1alpha2.InPlaceLabel, "mail"))},
			{What: "a Job's Pod that passes for a member", Who: "job-controller", Create: harness.PodText("made", ofDatabase, "Job")},
		},
		admitted: []harness.Attempt{{What: "a member, without separate accounts", Who: "controller-manager", Create: member()}},
	}, {
		policy: podPolicy, row: "sec/1025", says: " cannot change the labels countersign.dev/* and pod-template-hash of Pod ",
		refused: []harness.Attempt{
			{What: "a member that passes for updated", Who: "dev", On: "pods/db-0", Change: harness.Label(appsv1.ControllerRevisionHashLabelKey, "other")},
			{What: "adopted by a person", Who: "dev", On: "pods/adopted-0", Change: adopt("adopted", v1alpha2.AdoptedContent)},
			{What: "adopted for another StatefulSet", Who: "operator", On: "pods/adopted-0", Change: adopt("db", v1alpha2.AdoptedContent)},
			{What: "adopted as approved content", Who: "operator", On: "pods/adopted-0", Change: adopt("adopted", "a")},
			{What: "a member unrouted before its deletion", Who: "operator", On: "pods/db-0", Change: harness.Label(v1alpha2.StatefulSetLabel, "")},
		},
		admitted: []harness.Attempt{
			{What: "adopted by the operator", Who: "operator", On: "pods/adopted-0", Change: adopt("adopted", v1alpha2.AdoptedContent)},
			{What: "a terminating member unrouted", Who: "operator", On: "pods/db-1", Change: unrouteMember},
			{What: "a leader that labels itself", Who: "robot", On: "pods/db-0", Change: harness.All(harness.Label("role", "primary"), harness.Annotate("status", "{}"))},
			{What: "its identity repaired", Who: controller, On: "pods/db-0", Change: harness.Label(appsv1.StatefulSetPodNameLabel, "db-0")},
		},
	}, {
		policy: podPolicy, row: "sec/1025", says: " has from its template, ",
		refused: []harness.Attempt{
			{What: "a member detached from its StatefulSet", Who: "dev", On: "pods/db-0", Change: harness.Label("tier", "other")},
			{What: "an unrouted member returned to its Service", Who: "dev", On: "pods/db-2", Change: harness.Label("tier", "data")},
		},
		admitted: []harness.Attempt{{What: "another label of a member", Who: "dev", On: "pods/db-0", Change: harness.Label("debug", "yes")}},
	}, {
		policy: podPolicy, row: "sec/1025", says: "You cannot change the owners of Pod ",
		refused: []harness.Attempt{{What: "a member without its owner", Who: "dev", On: "pods/db-0", Change: harness.Drop("metadata.ownerReferences")}},
		admitted: []harness.Attempt{
			{What: "a member orphaned", Who: "generic-garbage-collector", On: "pods/db-0", Change: harness.Drop("metadata.ownerReferences")},
			{What: "a member adopted again", Who: controller, On: "pods/db-0", Change: harness.Set("metadata.ownerReferences", harness.Owners)},
		},
	}, {
		policy: podPolicy, row: "sec/1025", says: " cannot bind a Pod with the labels ",
		refused: []harness.Attempt{
			{What: "a Binding with another revision", Who: "admin", On: "pods/db-0/binding", Create: bindingText("{controller-revision-hash: other}")},
		},
		admitted: []harness.Attempt{{What: "a member bound", Who: "admin", On: "pods/db-0/binding", Create: bindingText("{}")}},
	}}
}
