// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/test/integration/harness"
)

const (
	servicePolicy  = "only-releases-route-traffic.countersign.dev"
	selectorPolicy = "only-releases-route-traffic.countersign.dev"
	slicePolicy    = "only-kubernetes-writes-endpoints.countersign.dev"
	foreignPolicy  = "no-foreign-endpoints.countersign.dev"
)

func serviceText(name, role, epoch, color string) string {
	selector := "countersign.dev/color: " + color
	if color != v1alpha2.ColorNone {
		selector += ", countersign.dev/workload: shop"
	}
	return fmt.Sprintf(`
apiVersion: v1
kind: Service
metadata:
  name: %s
  labels: {countersign.dev/release: shop, countersign.dev/role: %s, team: shop}
  annotations: {countersign.dev/epoch: "%s"}
spec:
  selector: {countersign.dev/release: shop, %s}
  ports: [{name: http, port: 80, protocol: TCP, targetPort: 8080}]
`, name, role, epoch, selector)
}

func routeTo(color string) func(*unstructured.Unstructured) {
	selector := harness.FieldsOf{v1alpha2.ReleaseLabel: harness.ShopName, v1alpha2.ColorLabel: color}
	if color != v1alpha2.ColorNone {
		selector[v1alpha2.WorkloadLabel] = harness.ShopName
	}
	return harness.Set("spec.selector", selector)
}

func selectWorkload(name string) func(*unstructured.Unstructured) {
	return harness.Set("spec.selector.countersign~dev/workload", name)
}

func epoch(n string) func(*unstructured.Unstructured) {
	return harness.Annotate("countersign.dev/epoch", n)
}

// serviceStage has these Services of Release shop: shop selects blue since epoch 3, and has a
// preview Service; unrouted selects no Pods yet; leftover is no longer in the spec; hasty and large
// cannot be owned. Somebody wrote a very large epoch into largest. Service foreign belongs to
// nobody.
func serviceStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	s.Actors["namespace-controller"] = s.Account(t, "system:serviceaccount:kube-system:namespace-controller")
	s.Actors["garbage-collector"] = s.Account(t, "system:serviceaccount:kube-system:generic-garbage-collector")
	ofRevision := serviceText(revisionServiceName, v1alpha2.RoleRevision, "", "blue")
	s.Put(t, "operator", harness.Object(t, harness.Transform(ofRevision, harness.Set("metadata.ownerReferences", harness.Owners))))
	s.Actors["editor"] = s.Impersonating(t, "admin", withToken(harness.Email("editor"))) // may not delete Releases
	s.InstallObjects(t, harness.Object(t, "apiVersion: rbac.authorization.k8s.io/v1\nkind: ClusterRole\nmetadata: {name: service-editor}\n"+
		"rules: [{apiGroups: [''], resources: [services], verbs: ['*']}]"))
	s.Allow(t, s.Namespace, "service-editor", harness.Email("editor"))
	for name, text := range map[string]string{
		"foreign":  serviceText("foreign", "", "", ""),
		"shop":     serviceText("shop", "active", "3", "blue"),
		"preview":  serviceText("preview", "preview", "", "green"),
		"unrouted": serviceText("unrouted", "active", "0", "none"),
		"exposed":  serviceText("exposed", "active", "3", "blue"),
		"hasty":    serviceText("hasty", "active", "3", "blue"),
		"large":    serviceText("large", "active", "3", "blue"),
		"largest":  serviceText("largest", "active", "999999999999999999", "blue"),
		"marked":   strings.Replace(serviceText("marked", "active", "3", "blue"), "labels: {", "labels: {countersign.dev/deletable: \"\", ", 1),
		"leftover": strings.Replace(serviceText("leftover", "active", "3", "blue"), "labels: {", "labels: {countersign.dev/deletable: \"true\", ", 1),
	} {
		o := harness.Object(t, text)
		if name == "foreign" {
			harness.All(harness.Drop("metadata.labels"), harness.Drop("metadata.annotations"), harness.Set("spec.selector", map[string]any{"app": "foreign"}))(o)
		}
		if name == "large" {
			harness.All(harness.Set("spec.type", "LoadBalancer"), filled(1000))(o)
		}
		if name == "exposed" {
			harness.Set("spec.type", "NodePort")(o)
		}
		if name == "hasty" {
			harness.All(harness.Set("metadata.ownerReferences", harness.Owners), harness.Set("spec.externalName", "elsewhere.example.com"),
				harness.Label("service.kubernetes.io/service-proxy-name", "none"))(o)
		}
		s.Put(t, "operator", o)
	}
	return s
}

func TestServicePolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := serviceStage(t)
	for _, r := range serviceRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

func serviceRules() []rule {
	rules := slices.Concat(requesterRules(), epochRules(), []rule{revisionServiceRule()})
	for i := range rules {
		rules[i].policy = cmp.Or(rules[i].policy, servicePolicy)
	}
	return rules
}

// requesterRules are rules that allow only the operator to change a Release's Services.
func requesterRules() []rule {
	made := serviceText("made", "active", "0", "none")
	return []rule{{
		row:      "sec/18",
		says:     " cannot create a Service with the label ",
		refused:  []harness.Attempt{{What: "a new Service with the Release label", Who: "dev", Create: made}},
		admitted: []harness.Attempt{{What: "by the operator", Who: "operator", Create: made}},
	}, {
		row:  "sec/12",
		says: " cannot change the selector of Service ",
		refused: []harness.Attempt{
			{What: "the other color", Who: "dev", On: "services/shop", Change: routeTo("green")},
			{What: "the other color with a higher epoch", Who: "dev", On: "services/shop", Change: harness.All(routeTo("green"), epoch("4"))},
			{What: "both colors", Who: "dev", On: "services/shop", Change: harness.Drop("spec.selector.countersign~dev/color")},
			{What: "another workload", Who: "dev", On: "services/shop", Change: selectWorkload("api")},
			{What: "all workloads", Who: "dev", On: "services/shop", Change: harness.Drop("spec.selector.countersign~dev/workload")},
			{What: "an additional key", Who: "dev", On: "services/shop", Change: harness.Set("spec.selector.app", "shop")},
			{What: "no selector", Who: "admin", On: "services/shop", Change: harness.Drop("spec.selector")},
			{What: "the selector of a preview Service", Who: "dev", On: "services/preview", Change: routeTo("blue")},
			{What: "a new selector while the Release label is removed", Who: "dev", On: "services/shop",
				Change: harness.All(routeTo("green"), harness.Label("countersign.dev/release", ""))},
		},
		admitted: []harness.Attempt{
			{What: "another label", Who: "dev", On: "services/shop", Change: harness.Label("team", "till")},
			{What: "the selector of another Service", Who: "dev", On: "services/foreign", Change: harness.Set("spec.selector.app", "other")},
		},
	}, {
		row:  "sec/12",
		says: " cannot change the ports of Service ",
		refused: []harness.Attempt{
			{What: "another target port", Who: "dev", On: "services/shop", Change: harness.Set("spec.ports", ports(80, 9090))},
			{What: "the ports of a preview of the operator", Who: "dev", On: "services/preview", Change: harness.Set("spec.ports", ports(81, 8080))},
			{What: "another port", Who: "dev", On: "services/shop", Change: harness.Set("spec.ports", ports(81, 8080))},
		},
		admitted: []harness.Attempt{
			{What: "changed by the operator", Who: "operator", On: "services/preview", Change: harness.Set("spec.ports", ports(80, 9090))},
			{What: "the ports of a preview that people wrote", Who: "dev", On: "services/preview",
				Change: harness.All(harness.Annotate(v1alpha2.SelectorAnnotation, "{}"), harness.Set("spec.ports", ports(80, 9090)))},
			{What: "the ports of another Service", Who: "dev", On: "services/foreign", Change: harness.Set("spec.ports", ports(80, 9090))},
		},
	}, {
		row:  "sec/263",
		says: "You cannot change or remove a node port",
		refused: []harness.Attempt{
			{What: "type ClusterIP", Who: "dev", On: "services/exposed", Change: harness.Set("spec.type", "ClusterIP")},
		},
		admitted: []harness.Attempt{
			{What: "type LoadBalancer", Who: "dev", On: "services/exposed", Change: harness.Set("spec.type", "LoadBalancer")},
			{What: "a first node port", Who: "dev", On: "services/shop", Change: harness.Set("spec.type", "NodePort")},
		},
	}, {
		row:  "sec/12",
		says: " an externalName, because Release ",
		refused: []harness.Attempt{
			{Row: "sec/18", What: "externalName", Who: "dev", On: "services/shop", Change: harness.Set("spec.externalName", "elsewhere.example.com")},
			{What: "type ExternalName, with a name from before", Who: "dev", On: "services/hasty", Change: harness.Set("spec.type", "ExternalName")},
		},
		admitted: []harness.Attempt{
			{What: "session affinity", Who: "dev", On: "services/shop", Change: harness.Set("spec.sessionAffinity", "ClientIP")},
			{What: "another type", Who: "dev", On: "services/shop", Change: harness.All(harness.Set("spec.type", "LoadBalancer"), harness.Set("spec.loadBalancerClass", "example.com/lb"))},
			{What: "the address of a load balancer", Who: "dev", On: "services/shop", Change: harness.All(harness.Set("spec.type", "LoadBalancer"), harness.Set("spec.loadBalancerIP", "192.0.2.1"))},
			{What: "Pods that are not ready", Who: "dev", On: "services/shop", Change: harness.Set("spec.publishNotReadyAddresses", true)},
			{What: "only Pods on the same node", Who: "dev", On: "services/shop", Change: harness.Set("spec.internalTrafficPolicy", "Local")},
			{What: "a name from before", Who: "dev", On: "services/hasty", Change: harness.Label("team", "till")},
			{What: "changed by the operator", Who: "operator", On: "services/shop", Change: harness.Set("spec.externalName", "elsewhere.example.com")},
		},
	}, {
		policy: configPolicy, row: "sec/12",
		says: "You cannot write who changed",
		refused: []harness.Attempt{
			{What: "the receipt of another person", Who: "dev", On: "services/shop", Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+harness.Email("alice")+" x")},
			{What: "the receipt of another person, before a Release lists the Service", Who: "dev",
				Create: "apiVersion: v1\nkind: Service\nspec: {ports: [{port: 80}]}\n" +
					"metadata: {name: later, annotations: {" + v1alpha2.ConfigAuthorsAnnotation + ": v1 " + harness.Email("alice") + " x}}"},
			{What: "the receipt of another person, through the status", Who: "admin", On: "services/shop/status",
				Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+harness.Email("alice")+" x")},
			{What: "an own receipt before that of another person", Who: "dev", On: "services/shop",
				Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+harness.Email("dev")+" x,v1 "+harness.Email("alice")+" x")},
		},
		admitted: []harness.Attempt{{What: "an own receipt", Who: "dev", On: "services/shop", Change: harness.Annotate(v1alpha2.ConfigAuthorsAnnotation, "v1 "+harness.Email("dev")+" x")}},
	}, {
		row:  "sec/13",
		says: " cannot change the labels countersign.dev/* and service.kubernetes.io/* or the ",
		refused: []harness.Attempt{
			{What: "the Release label removed", Who: "dev", On: "services/shop", Change: harness.Label("countersign.dev/release", "")},
			{What: "the waiting ports changed through the status", Who: "dev", On: "services/shop/status", Change: harness.Annotate(v1alpha2.PortsAnnotation, "{}"), Not: []string{"server-side apply"}},
			{What: "the Release label removed through the status", Who: "dev", On: "services/shop/status", Change: harness.Label("countersign.dev/release", ""), Not: []string{"server-side apply"}},
			{What: "another Release", Who: "dev", On: "services/shop", Change: harness.Label("countersign.dev/release", "other")},
			{What: "another role", Who: "dev", On: "services/shop", Change: harness.Label("countersign.dev/role", "preview")},
			{What: "the label that allows deletion", Who: "dev", On: "services/shop", Change: harness.Label("countersign.dev/deletable", "true")},
			{What: "an additional label of Countersign", Who: "dev", On: "services/shop", Change: harness.Label("countersign.dev/color", "green")},
			{What: "another epoch", Who: "dev", On: "services/shop", Change: epoch("4")},
			{What: "no epoch", Who: "dev", On: "services/shop", Change: epoch("")},
			{Row: "sec/84", What: "a label that makes kube-proxy ignore the Service", Who: "dev", On: "services/shop", Change: harness.Label("service.kubernetes.io/service-proxy-name", "none")},
			{What: "another Service added to a Release", Who: "dev", On: "services/foreign",
				Change: harness.All(harness.Label("countersign.dev/release", "shop"))},
		},
		admitted: []harness.Attempt{
			{What: "other labels", Who: "dev", On: "services/shop", Change: harness.Label("team", "")},
			{What: "the label that makes kube-proxy ignore the Service removed", Who: "dev", On: "services/hasty", Change: harness.Label("service.kubernetes.io/service-proxy-name", "")},
			{What: "other annotations", Who: "dev", On: "services/shop", Change: harness.Annotate("example.com/team", "shop")},
			{What: "the Service orphaned by the operator", Who: "operator", On: "services/shop",
				Change: harness.All(harness.Label("countersign.dev/release", ""), harness.Label("countersign.dev/role", ""), epoch(""))},
		},
	}, {
		row:     "sec/19",
		says:    " cannot change the owners of Service ",
		refused: []harness.Attempt{{What: "an owner that can be deleted", Who: "dev", On: "services/shop", Change: harness.Set("metadata.ownerReferences", harness.Owners)}},
		admitted: []harness.Attempt{
			{What: "the owners of another Service", Who: "dev", On: "services/foreign", Change: harness.Set("metadata.ownerReferences", harness.Owners)},
			{What: "owners removed", Who: "dev", On: "services/hasty", Change: harness.Drop("metadata.ownerReferences")},
		},
	}, {
		row:  "sec/21",
		says: " cannot delete Service ",
		refused: []harness.Attempt{
			{What: "a Service that receives traffic", Who: "editor", On: "services/shop"},
			{Row: "sec/128", What: "a Service that already had an empty label deletable", Who: "editor", On: "services/marked"},
		},
		admitted: []harness.Attempt{
			{What: "a preview Service", Who: "editor", On: "services/preview"},
			{What: "another Service", Who: "editor", On: "services/foreign"},
			{What: "a Service that is no longer in the spec", Who: "editor", On: "services/leftover"},
			{What: "deleted by somebody who may delete the Release", Who: "dev", On: "services/shop"},
			{What: "deleted by the operator", Who: "operator", On: "services/shop"},
			{What: "deleted with its namespace", Who: "namespace-controller", On: "services/shop"},
		},
	}, {
		row:  "sec/79",
		says: " labels, and the limit is 256",
		refused: []harness.Attempt{
			{What: "too many labels", Who: "dev", On: "services/shop", Change: filled(300)},
			{Row: "sec/127", What: "fewer labels, but still too many, and a hidden one", Who: "dev", On: "services/large",
				Change: harness.All(harness.Label(filler(0), ""), harness.Label(filler(1), ""), harness.Label("service.kubernetes.io/x", "y")), Not: []string{"server-side apply"}},
		},
		admitted: []harness.Attempt{{What: "some labels", Who: "dev", On: "services/shop", Change: filled(50)}},
	}, {
		row:  "sec/75",
		says: " KiB, and the limit is 64 KiB while ",
		refused: []harness.Attempt{
			{What: "thousands of labels", Who: "dev", On: "services/shop", Change: filled(1000)},
			{What: "a large annotation", Who: "dev", On: "services/shop", Change: harness.Annotate("example.com/notes", strings.Repeat("x", 70000))},
			{What: "large managedFields", Who: "dev", On: "services/shop", Change: managed(1000), Not: []string{"server-side apply"}},
			{What: "another label for a Service that is too large", Who: "dev", On: "services/large", Change: filled(1001)},
			{What: "many source ranges", Who: "dev", On: "services/large", Change: harness.Set("spec.loadBalancerSourceRanges", sources(5000))},
		},
		admitted: []harness.Attempt{
			{What: "changed by the operator", Who: "operator", On: "services/large", Change: harness.Label("countersign.dev/deletable", "true")},
		},
	}}
}

func sources(n int) (ranges []any) {
	for i := range n {
		ranges = append(ranges, fmt.Sprintf("10.%d.%d.0/24", i>>8, i&0xff))
	}
	return ranges
}

func ports(port, target int64) []any {
	return []any{map[string]any{"name": "http", "port": port, "protocol": "TCP", "targetPort": target}}
}

// epochRules are rules for the operator itself, in case a replica has lost its lease.
func epochRules() []rule {
	own := harness.All(harness.Label("countersign.dev/release", "shop"), harness.Label("countersign.dev/role", "active"))
	orphan := harness.All(harness.Label("countersign.dev/release", ""), harness.Label("countersign.dev/role", ""), epoch(""))
	ownSelector := harness.Set("spec.selector", map[string]any{"app": "shop"})
	return []rule{{
		row:  "sec/63",
		says: "The selector of Service ",
		refused: []harness.Attempt{
			{What: "the same epoch", Who: "operator", On: "services/shop", Change: routeTo("green")},
			{What: "another workload in the same epoch", Who: "operator", On: "services/shop", Change: selectWorkload("api")},
			{What: "a StatefulSet in the same epoch", Who: "operator", On: "services/shop",
				Change: harness.Set("spec.selector.countersign~dev/statefulset", "db")},
			{What: "a smaller epoch", Who: "operator", On: "services/shop", Change: harness.All(routeTo("green"), epoch("2"))},
			{What: "no epoch", Who: "operator", On: "services/shop", Change: harness.All(routeTo("green"), epoch(""))},
			{What: "an epoch that is not a number", Who: "operator", On: "services/shop", Change: harness.All(routeTo("green"), epoch("4x"))},
			{What: "a negative epoch", Who: "operator", On: "services/shop", Change: harness.All(routeTo("green"), epoch("-4"))},
			{What: "the same epoch while the Release label is removed", Who: "operator", On: "services/shop",
				Change: harness.All(routeTo("green"), harness.Label("countersign.dev/release", ""), harness.Label("countersign.dev/role", ""), epoch(""))},
			{What: "the first switch without a new epoch", Who: "operator", On: "services/unrouted", Change: routeTo("blue")},
			{What: "its own selector while it is owned", Who: "operator", On: "services/unrouted", Change: ownSelector},
			{What: "no color without a new epoch", Who: "operator", On: "services/shop", Change: routeTo("none")},
		},
		admitted: []harness.Attempt{
			{What: "a larger epoch", Who: "operator", On: "services/shop", Change: harness.All(routeTo("green"), epoch("4"))},
			{What: "an epoch after one that is not of the operator", Row: "sec/186", Who: "operator", On: "services/largest", Change: harness.All(routeTo("green"), epoch("4"))},
			{What: "another workload with a larger epoch", Who: "operator", On: "services/shop", Change: harness.All(selectWorkload("api"), epoch("4"))},
			{What: "a preview Service", Who: "operator", On: "services/preview", Change: routeTo("blue")},
			{What: "a key of the manifest", Who: "operator", On: "services/shop", Change: harness.Set("spec.selector.app", "shop")},
			{What: "an unrouted Service orphaned with its own selector", Who: "operator", On: "services/unrouted", Change: harness.All(orphan, ownSelector)},
			{What: "a routed Service orphaned with its own selector", Who: "operator", On: "services/shop", Change: harness.All(orphan, ownSelector)},
			{What: "the first switch", Who: "operator", On: "services/unrouted", Change: harness.All(routeTo("blue"), epoch("1"))},
		},
	}, {
		says:     " without the annotation countersign.dev/epoch",
		refused:  []harness.Attempt{{What: "added to a Release without an epoch", Who: "operator", On: "services/foreign", Change: own}},
		admitted: []harness.Attempt{{What: "added to a Release with an epoch", Who: "operator", On: "services/foreign", Change: harness.All(own, epoch("0"))}},
	}, {
		says: "route it to a color before the first switch",
		refused: []harness.Attempt{{What: "added to a Release and routed to a color", Who: "operator", On: "services/foreign",
			Change: harness.All(own, epoch("0"), routeTo("blue"))}},
		admitted: []harness.Attempt{
			{What: "added to a Release without a color", Who: "operator", On: "services/foreign", Change: harness.All(own, epoch("0"), routeTo("none"))},
			{What: "added to a Release and narrowed", Who: "operator", On: "services/foreign", Change: harness.All(own, epoch("0"), harness.Set("spec.selector.pod-template-hash", "x"))},
			{What: "added to a Release as a preview", Who: "operator", On: "services/foreign",
				Change: harness.All(own, harness.Label("countersign.dev/role", "preview"), epoch("0"), routeTo("blue"))},
			{What: "added to a Release and switched", Who: "operator", On: "services/foreign", Change: harness.All(own, epoch("1"), routeTo("blue"))},
		},
	}, {
		row:  "sec/63",
		says: ", because it can only increase",
		refused: []harness.Attempt{
			{What: "a smaller epoch", Who: "operator", On: "services/shop", Change: epoch("2")},
			{What: "no epoch", Who: "operator", On: "services/shop", Change: epoch("")},
			{What: "an epoch that is not a number", Who: "operator", On: "services/shop", Change: epoch("four")},
		},
		admitted: []harness.Attempt{
			{What: "a larger epoch without a switch", Who: "operator", On: "services/shop", Change: epoch("4")},
			{What: "an epoch after one that is not of the operator", Row: "sec/186", Who: "operator", On: "services/largest", Change: epoch("4")},
		},
	}, {
		says: " cannot move to another Release or role ",
		refused: []harness.Attempt{
			{What: "another Release", Who: "operator", On: "services/shop", Change: harness.Label("countersign.dev/release", "other")},
			{What: "another role", Who: "operator", On: "services/shop", Change: harness.Label("countersign.dev/role", "preview")},
		},
		admitted: []harness.Attempt{{What: "another label", Who: "operator", On: "services/shop", Change: harness.Label("team", "till")}},
	}}
}

// revisionServiceRule uses the Services of serviceStage.
func revisionServiceRule() rule {
	const on = "services/" + revisionServiceName
	return rule{
		row:  "sec/1010",
		says: " call each other through it",
		refused: []harness.Attempt{
			{What: "deleted by somebody who may delete the Release", Who: "dev", On: on},
			{What: "deleted by an administrator", Who: "admin", On: on},
			{What: "another type", Who: "dev", On: on, Change: harness.Set("spec.type", "NodePort")},
			{What: "Pods that are not ready", Who: "dev", On: on, Change: harness.Set("spec.publishNotReadyAddresses", true)},
			{What: "owners removed", Who: "dev", On: on, Change: harness.Drop("metadata.ownerReferences"), Not: []string{"server-side apply"}},
		},
		admitted: []harness.Attempt{
			{What: "another label", Who: "dev", On: on, Change: harness.Label("team", "till")},
			{What: "repaired by the operator", Who: "operator", On: on, Change: routeTo("green")},
			{What: "deleted by the operator", Who: "operator", On: on},
			{What: "deleted with its namespace", Who: "namespace-controller", On: on},
			{What: "other owners from the garbage collector", Who: "garbage-collector", On: on, Change: harness.First("metadata.ownerReferences", "name", "y")},
		},
	}
}
