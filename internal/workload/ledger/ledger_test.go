// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package ledger_test

import (
	"cmp"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
	"github.com/countersign/countersign/internal/approval/receipt"
	"github.com/countersign/countersign/internal/approval/record"
	"github.com/countersign/countersign/internal/workload/fingerprint"
	"github.com/countersign/countersign/internal/workload/ledger"
)

const (
	ann        = "ann@example.com"
	bob        = "bob@example.com"
	argo       = "system:serviceaccount:argocd:controller"
	runner     = "system:serviceaccount:ci:runner"
	controller = "system:serviceaccount:kube-system:replicaset-controller"
	operator   = "system:serviceaccount:countersign-system:countersign-operator"
	// unsigned is any user while the webhook is down.
	unsigned = ""
)

// cluster is a namespace with its webhook and its operator.
type cluster struct {
	*testing.T
	now    time.Time
	trust  ledger.Trust
	signer *receipt.Signer
	// objects are by KIND/NAME.
	objects map[string]*fingerprint.Object
	// ledger is nil while the operator is down.
	ledger  *ledger.Ledger
	saved   []byte
	saves   int
	records []ledger.Due
	writes  int
}

func newCluster(t *testing.T) *cluster {
	signer := receipt.NewSigner(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	people, err := identity.ParseRule(identity.DefaultPeople, "")
	if err != nil {
		t.Fatal(err)
	}
	return &cluster{
		T: t, now: time.Date(2027, 3, 1, 9, 0, 0, 0, time.UTC), signer: signer, objects: map[string]*fingerprint.Object{},
		trust: ledger.Trust{Key: fingerprint.Key("key"), Verifier: receipt.NewVerifier(signer.Public()), People: people, Operator: operator},
	}
}

// covered returns a cluster whose operator has read it.
func covered(t *testing.T) *cluster {
	c := newCluster(t)
	c.startOperator()
	return c
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) startOperator() {
	c.ledger = ledger.New("shop", "audience", c.trust)
	if c.saved != nil {
		var err error
		c.ledger, err = ledger.Load(c.saved, c.trust)
		c.must(err)
	}
	for _, kind := range fingerprint.Kinds {
		names := map[string]bool{}
		for _, id := range slices.Sorted(maps.Keys(c.objects)) {
			if o := c.objects[id]; o.Kind.Name == kind.Name {
				names[o.Name] = true
				c.ledger.Observe(o, ledger.FromList, c.now)
			}
		}
		c.ledger.EndList(kind, names, c.now)
	}
	c.ledger.Begin(c.now)
	c.pass(10 * time.Second)
}

// write stores an object such as Ingress/shop. Its text is YAML without the outer braces.
func (c *cluster) write(user, id, text string) {
	c.Helper()
	kindName, name, _ := strings.Cut(id, "/")
	kind := fingerprint.KindNamed(kindName)
	fields := map[string]any{"metadata": map[string]any{}}
	c.must(yaml.Unmarshal([]byte("{"+text+"}"), &fields))
	fields["metadata"].(map[string]any)["namespace"] = "shop"
	data, err := json.Marshal(fields)
	c.must(err)
	o, err := fingerprint.Parse(kind, data)
	c.must(err)

	c.writes++
	o.Name = name
	o.UID = types.UID(fmt.Sprint("uid-", c.writes))
	o.CreationTimestamp.Time = c.now
	o.Generation = 1
	annotations := map[string]string{}
	maps.Copy(annotations, o.Annotations)
	before := ""
	if old := c.objects[id]; old != nil {
		o.UID = old.UID
		o.CreationTimestamp = old.CreationTimestamp
		o.Generation = old.Generation + 1
		annotations[kind.Annotation()] = cmp.Or(annotations[kind.Annotation()], old.Annotations[kind.Annotation()])
		before = old.Digest(c.trust.Key)
	}
	if after := o.Digest(c.trust.Key); user != unsigned && before != after {
		change := receipt.Change{
			Cluster: "audience", Namespace: "shop", Kind: kindName, Name: kind.PublicName(name),
			User: user, Generation: o.Generation - 1, IsTool: user == argo, Salt: fmt.Sprint(c.writes),
		}
		annotations[kind.Annotation()], err = c.signer.SignChange(c.Context(), change.Between(before, after))
		c.must(err)
	}
	o.Annotations = annotations
	c.objects[id] = o
	if c.ledger != nil {
		c.ledger.Observe(o, ledger.FromWatch, c.now)
	}
}

func (c *cluster) delete(id string) {
	o := c.objects[id]
	delete(c.objects, id)
	if c.ledger != nil {
		c.ledger.ObserveDeletion(o.Kind, o.Name, ledger.FromWatch, c.now)
	}
}

func (c *cluster) pass(d time.Duration) {
	for end := c.now.Add(d); c.now.Before(end); {
		c.now = c.now.Add(time.Second)
		if c.ledger == nil || !c.ledger.IsDue(c.now) {
			continue
		}
		c.records = append(c.records, c.ledger.Settle(c.now)...)
		if saved := c.ledger.Save(c.now); saved != nil {
			c.saved = saved
			c.saves++
		}
	}
}

// wants lets an apply end, and compares the new records. Each is USERS: CHANGES.
func (c *cluster) wants(want ...string) {
	c.Helper()
	c.pass(10 * time.Second)
	var got []string
	for _, r := range c.records {
		if r.Coverage != nil {
			got = append(got, fmt.Sprint(r.Coverage.Event, r.Coverage.Counts))
			continue
		}
		var changes []string
		for _, change := range r.Changes.Objects {
			changes = append(changes, change.String()+map[bool]string{true: " (net)"}[change.IsNet])
		}
		if r.Changes.Summary != nil {
			changes = []string{fmt.Sprint(r.Changes.Count(), " of ", r.Changes.Summary.Kind)}
		}
		got = append(got, strings.Join(r.By, " ")+": "+strings.Join(changes, ", "))
	}
	c.records = nil
	if !slices.Equal(got, want) {
		c.Errorf("got %q, want %q", got, want)
	}
}

const (
	usesSettings = "spec: {template: {spec: {containers: [{name: a, image: 'a:1', envFrom: [{configMapRef: {name: settings}}]}]}}}"
	ofRelease    = "metadata: {labels: {countersign.dev/template-of: shop}}, "
)

func ownedBy(kind, uid string) string {
	return "metadata: {ownerReferences: [{kind: " + kind + ", uid: " + uid + ", controller: true}]}, spec: {}"
}

func TestOneApplyIsOneRecord(t *testing.T) {
	c := covered(t)
	c.write(ann, "ConfigMap/settings", "data: {a: b}")
	c.write(ann, "ConfigMap/unused", "data: {a: b}")
	c.pass(5 * time.Second)
	c.write(bob, "Role/reader", "rules: []")
	c.write(ann, "Deployment/db", usesSettings)
	c.pass(5 * time.Second)
	c.write(ann, "Ingress/shop", "spec: {}")
	c.wants(ann+": ConfigMap settings created, Deployment db created, Ingress shop created", bob+": Role reader created")

	saves := c.saves
	c.write(bob, "Ingress/shop", "spec: {}, status: {ready: true}")
	c.write(bob, "ConfigMap/unused", "data: {a: c}")
	c.pass(time.Hour)
	c.wants()
	if c.saves != saves {
		t.Error("the ledger was saved without a change")
	}
}

func TestAReceiptExplainsOneChange(t *testing.T) {
	c := covered(t)
	c.write(ann, "Ingress/shop", "spec: {host: a}")
	c.write(ann, "Ingress/shop", "spec: {host: b}")
	c.wants(ann + ": Ingress shop created, Ingress shop changed")
	c.write(unsigned, "Ingress/shop", "spec: {host: a}")
	c.write(unsigned, "Ingress/shop", "spec: {host: b}")
	c.wants(": Ingress shop changed, Ingress shop changed")

	c.write(unsigned, "Ingress/copy", "metadata: {annotations: {changes.countersign.dev/ingresses: "+
		c.objects["Ingress/shop"].Annotations["changes.countersign.dev/ingresses"]+"}}, spec: {host: b}")
	c.wants(": Ingress copy created")
}

func TestTheRequesterDecidesWhetherKubernetesMadeAPod(t *testing.T) {
	c := newCluster(t)
	c.write(unsigned, "Pod/old", ownedBy("ReplicaSet", "a"))
	c.pass(time.Second)
	c.startOperator()
	c.write(controller, "Pod/real", ownedBy("ReplicaSet", "a"))
	c.write(ann, "Pod/fake", ownedBy("ReplicaSet", "a"))
	c.write(unsigned, "Pod/unsigned", ownedBy("ReplicaSet", "a"))
	c.wants(ann+": Pod fake created", ": Pod unsigned created")

	c.ledger = nil
	c.startOperator()
	c.write(bob, "Pod/real", strings.Replace(ownedBy("ReplicaSet", "a"), "{", "{labels: {app: shop}, ", 1))
	for _, id := range []string{"Pod/old", "Pod/real", "Pod/fake"} {
		c.delete(id)
	}
	c.wants(bob+": Pod real changed", ": Pod fake deleted")
}

func TestAWorkloadThatWaitsForItsReleaseIsNoChange(t *testing.T) {
	c := covered(t)
	c.write(ann, "ConfigMap/settings", "data: {a: b}")
	c.write(ann, "Deployment/shop", usesSettings)
	c.write(unsigned, "Deployment/shop", ofRelease+strings.Replace(usesSettings, "{", "{paused: true, ", 1))
	c.write(ann, "Job/migrate", "metadata: {annotations: {countersign.dev/hook: held}}, spec: {parallelism: 0}")
	c.wants()
	c.write(ann, "ConfigMap/settings", "data: {a: c}")
	c.wants()

	c.write(ann, "Deployment/early", "spec: {}")
	c.write(controller, "ReplicaSet/early-1", ownedBy("Deployment", string(c.objects["Deployment/early"].UID)))
	c.write(unsigned, "Deployment/early", ofRelease+"spec: {paused: true}")
	c.write(bob, "Job/migrate", "metadata: {annotations: {countersign.dev/hook: held}}, spec: {parallelism: 1}")
	c.wants(ann+": Deployment early created", bob+": Job migrate created")
}

func TestOnlyTheDeletionOfAHookThatRanIsAChange(t *testing.T) {
	c := covered(t)
	c.write(ann, "Job/migrate", "spec: {parallelism: 1}")
	c.wants(ann + ": Job migrate created")

	t.Log("the first upgrade with a jobRef deletes the Job that ran")
	c.delete("Job/migrate")
	c.write(ann, "Job/migrate", "metadata: {annotations: {countersign.dev/hook: held}}, spec: {parallelism: 0}")
	c.write(operator, "Job/migrate", "metadata: {annotations: {countersign.dev/hook: completed}}, spec: {parallelism: 0, completions: 0}")
	c.wants(": Job migrate deleted")

	c.delete("Job/migrate")
	c.wants()
}

func TestTheLabelOfAReleaseHidesNoWorkloadThatRuns(t *testing.T) {
	c := covered(t)
	c.write(unsigned, "Deployment/forged", ofRelease+"spec: {}")
	c.write(unsigned, "Deployment/held", ofRelease+"spec: {paused: true}")
	c.wants(": Deployment forged created")
	c.write(operator, "Deployment/held", "spec: {}")
	c.wants(operator + ": Deployment held resumed")
}

func TestAnUndoWithoutTheWebhookHasNoAuthor(t *testing.T) {
	c := covered(t)
	const key = "changes.countersign.dev/deployments"
	c.write(ann, "Deployment/db", "spec: {a: 1}")
	first := c.objects["Deployment/db"].Annotations[key]
	c.write(bob, "Deployment/db", "spec: {a: 2}")
	c.write(unsigned, "Deployment/db", "metadata: {annotations: {"+key+": "+first+"}}, spec: {a: 1}")
	c.wants(ann+": Deployment db created", bob+": Deployment db changed", ": Deployment db changed")
}

func TestPodsCountUntilTheFirstPromotion(t *testing.T) {
	c := covered(t)
	owner := func(id string) string {
		kind, _, _ := strings.Cut(id, "/")
		return strings.TrimSuffix(ownedBy(kind, string(c.objects[id].UID)), "{}")
	}
	c.write(ann, "Deployment/shop", ofRelease+"spec: {paused: true}")
	c.write(controller, "ReplicaSet/shop-1", owner("Deployment/shop")+"{}")
	c.write(controller, "Pod/shop-1-a", owner("ReplicaSet/shop-1")+"{imagePullSecrets: [{name: pull}]}")
	c.write(ann, "Deployment/promoted", ofRelease+"spec: {paused: true}")
	c.wants()
	c.write(bob, "Secret/pull", "data: {a: b}")
	c.delete("Deployment/promoted")
	c.delete("Deployment/shop")
	c.write(unsigned, "ReplicaSet/shop-1", "spec: {}") // The garbage collector orphans it.
	c.delete("ReplicaSet/shop-1")
	c.wants(bob+": Secret pull created", ": Deployment shop deleted, ReplicaSet shop-1 deleted")
}

func TestAWorkloadThatTheOperatorHasLeftEndsWithItsService(t *testing.T) {
	c := covered(t)
	c.write(ann, "Service/shop", "spec: {}")
	c.wants(ann + ": Service shop created")
	left := fmt.Sprintf("metadata: {ownerReferences: [{kind: Service, uid: %s}]}, spec: {}", c.objects["Service/shop"].UID)
	c.write(operator, "Deployment/shop-blue", left)
	c.write(operator, "Deployment/api-blue", left)
	c.wants()

	unknown := func(string) []string { return nil }
	c.delete("Deployment/api-blue")
	c.ledger.AttributeDeletions(unknown)
	c.wants(": Deployment api-blue deleted")
	c.delete("Deployment/shop-blue")
	c.delete("Service/shop")
	c.ledger.AttributeDeletions(unknown)
	c.wants(": Service shop deleted")
}

func TestAShortRunShowsTheChangeOfItsSettings(t *testing.T) {
	c := covered(t)
	c.write(ann, "ConfigMap/settings", "data: {a: b}")
	c.write(ann, "Pod/once", "spec: {containers: [{name: a, envFrom: [{configMapRef: {name: settings}}]}]}")
	c.delete("Pod/once")
	c.wants(ann+": ConfigMap settings created, Pod once created", ": Pod once deleted")
}

func TestASummaryNamesEachObject(t *testing.T) {
	c := covered(t)
	for i := range 100 {
		c.write(runner, "Ingress/noise", fmt.Sprint("spec: {a", i, ": b}"))
	}
	c.write(runner, "Ingress/shop", "spec: {defaultBackend: {name: other}}")
	c.delete("Ingress/shop")
	c.wants(": Ingress shop deleted")
	c.pass(time.Hour)
	named := c.records[0].Changes.Objects
	if len(named) != 3 || named[2].String() != "Ingress shop created" || named[2].Fields[0].Value == "" {
		t.Errorf("the summary has %+v", named)
	}
}

func TestAReleasesServiceChangesOnlyWhereItDoesNotWait(t *testing.T) {
	routed := func(epoch, spec string) string {
		return "metadata: {labels: {countersign.dev/release: shop}, annotations: {countersign.dev/epoch: '" + epoch + "'}}, spec: {" + spec + "}"
	}
	c := covered(t)
	c.write(ann, "Service/shop", "spec: {selector: {app: shop}}")
	c.write(unsigned, "Service/shop", routed("1", "selector: {color: blue}"))
	c.write(unsigned, "Service/shop", routed("2", "selector: {color: green}"))
	c.write(unsigned, "Service/shop-preview", "metadata: {labels: {countersign.dev/release: shop, countersign.dev/role: preview}}, spec: {}")
	c.wants(ann + ": Service shop created")
	c.write(bob, "Service/shop", routed("2", "type: NodePort"))
	c.write(bob, "Service/shop-preview", "metadata: {labels: {countersign.dev/release: shop, countersign.dev/role: preview}}, spec: {type: NodePort}")
	c.write(operator, "Service/shop", routed("2", "type: ClusterIP"))
	c.wants(bob + ": Service shop changed, Service shop-preview changed")
}

func TestLiveConfigAndClaims(t *testing.T) {
	c := covered(t)
	c.write(ann, "Secret/flags-t2g5h8k9mb", "data: {a: b}")
	c.write(ann, "PersistentVolumeClaim/data", "spec: {size: 1}")
	c.wants()
	c.ledger.SetLive("shop", []v1alpha2.ConfigRef{{Kind: v1alpha2.Secret, Name: "flags-t2g5h8k9mb"}}, c.now)
	c.write(bob, "Secret/flags-t2g5h8k9mb", "data: {a: c}")
	c.write(bob, "PersistentVolumeClaim/data", "metadata: {deletionTimestamp: '2027-03-01T09:00:00Z'}")
	c.ledger.AttributeDeletions(func(string) []string { return []string{bob} })
	c.wants(bob + ": Secret flags changed, PersistentVolumeClaim data terminating")
	c.delete("PersistentVolumeClaim/data")
	c.wants(": PersistentVolumeClaim data deleted")
}

func TestARestartFindsTheNetChanges(t *testing.T) {
	c := covered(t)
	for _, name := range []string{"same", "once", "twice", "hidden", "deleted", "replaced"} {
		c.write(ann, "Role/"+name, "rules: []")
	}
	c.write(ann, "Deployment/db", usesSettings)
	c.write(ann, "ConfigMap/settings", "data: {a: b}")
	c.write(controller, "Pod/db-1", ownedBy("ReplicaSet", "a"))
	c.pass(time.Hour)
	c.records = nil

	c.ledger = nil
	c.write(bob, "Role/once", "rules: [a]")
	c.write(ann, "Role/twice", "rules: [a]")
	c.write(bob, "Role/twice", "rules: [b]")
	c.write(bob, "Role/hidden", "rules: [a]")
	c.write(unsigned, "Role/hidden", "rules: [b]")
	c.delete("Role/deleted")
	c.delete("Role/replaced")
	c.write(bob, "Role/replaced", "rules: []")
	c.write(bob, "ConfigMap/settings", "data: {a: c}")
	c.pass(time.Hour)
	c.startOperator()
	c.wants(
		bob+": ConfigMap settings changed (net), Role once changed (net), Role replaced created (net)",
		": Role hidden changed (net), Role replaced deleted (net), Role twice changed (net), Role deleted deleted (net)",
	)
}

func TestAChangeBeforeTheFirstListIsRecorded(t *testing.T) {
	c := newCluster(t)
	c.write(unsigned, "Role/old", "rules: []")
	c.write(unsigned, "Role/edited", "rules: []")
	c.write(ann, "Role/edited", "rules: [a]")
	c.write(ann, "Role/new", "rules: []")
	c.startOperator()
	c.wants(": Role edited changed", ann+": Role new created")
}

func TestProgramsAreSummarizedAndDisplaceNobody(t *testing.T) {
	c := covered(t)
	for i := range 3000 {
		c.write(runner, fmt.Sprint("Pod/job-", i), "spec: {}")
		c.delete(fmt.Sprint("Pod/job-", i))
	}
	c.write(argo, "Ingress/shop", "spec: {}")
	c.write(ann, "Role/reader", "rules: []")
	c.wants(argo+": Ingress shop created", ann+": Role reader created")

	c.ledger = nil
	c.startOperator()
	for i := range 600 {
		c.write(runner, "Role/reader", fmt.Sprint("rules: [a", i, "]"))
		c.pass(time.Second)
	}
	c.wants()
	if c.saves > 15 {
		t.Errorf("the ledger was saved %d times in ten minutes", c.saves)
	}
	c.pass(time.Hour)
	c.wants(runner+": 3000 of Pod", ": 3000 of Pod", runner+": 600 of Role")
}

func TestAFloodingToolCountsAsAProgram(t *testing.T) {
	c := covered(t)
	for i := range 1500 {
		c.write(argo, "Role/reader", fmt.Sprint("rules: [a", i, "]"))
	}
	c.pass(2 * time.Hour)
	counts := map[record.Budget]int{}
	for _, r := range c.records {
		counts[r.Budget] += r.Changes.Count()
	}
	if tools, programs := counts[record.BudgetOfTools], counts[record.BudgetOfPrograms]; tools+programs != 1500 || tools < 500 || programs == 0 {
		t.Errorf("the records have %v", counts)
	}
}

func TestAnOverflowIsCountedAsAGap(t *testing.T) {
	c := covered(t)
	overflow := func() {
		c.write(ann, "Role/reader", fmt.Sprint("rules: [a", c.writes, "]"))
		c.pass(9 * time.Second)
		c.ledger.CountAsGap(c.records[0].Record)
		c.records = c.records[1:]
	}
	overflow()
	c.wants("Gap[{" + ann + " Role 1}]")
	overflow()
	overflow()
	c.wants()
	c.records = c.ledger.End(c.now)
	c.wants("Gap[{"+ann+" Role 2}]", "End[]")
}

func TestApproversReadWhoChangedWhat(t *testing.T) {
	c := covered(t)
	c.write(ann, "Ingress/shop", "spec: {host: a}")
	c.write(bob, "Ingress/shop", "spec: {host: b}")
	c.write(ann, "Role/old", "rules: []")
	c.write(ann, "ConfigMap/unused", "data: {a: b}")
	c.write(runner, "Pod/job", "spec: {}")
	c.delete("Role/old")
	var got []string
	for _, object := range c.ledger.View().Objects {
		for _, edit := range object.Edits {
			got = append(got, fmt.Sprint(object.Name, " ", edit.Action, " ", edit.By, edit.Paths))
		}
	}
	want := []string{"shop Created " + ann + "[]", "shop Changed " + bob + "[spec.host]", "old Created " + ann + "[]", "old Deleted []"}
	if !slices.Equal(got, want) || !c.ledger.TakeNews(c.now) || c.ledger.TakeNews(c.now) {
		t.Errorf("got %q, want %q and one reconcile", got, want)
	}
}
