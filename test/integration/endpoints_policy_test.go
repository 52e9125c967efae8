// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/countersign/countersign/test/framework"
)

func sliceText(name, service string) string {
	return fmt.Sprintf(`
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: %s, labels: {kubernetes.io/service-name: %s}}
addressType: IPv4
endpoints: [{addresses: [10.0.0.1], conditions: {ready: true}}]
ports: [{name: http, port: 8080, protocol: TCP}]
`, name, service)
}

func endpointsText(name string) string {
	return fmt.Sprintf(`
apiVersion: v1
kind: Endpoints
metadata: {name: %s}
subsets: [{addresses: [{ip: 10.0.0.1}], ports: [{name: http, port: 8080, protocol: TCP}]}]
`, name)
}

// ownService returns a Service as people write it, with more fields in its spec.
func ownService(name, more string) string {
	return "apiVersion: v1\nkind: Service\nmetadata: {name: " + name + "}\nspec: {ports: [{name: http, port: 80}], " + more + "}"
}

// byController returns an EndpointSlice as Kubernetes writes it, with the labels of the Service.
func byController(name, service, release string) string {
	return transform(sliceText(name, service), all(label("endpointslice.kubernetes.io/managed-by", "endpointslice-controller.k8s.io"), label("countersign.dev/release", release)))
}

// endpointsStage has Release shop with EndpointSlices for its Service and its preview Service, and
// a Service of nobody. EndpointSlice early for Service shop is older than the Release. Service
// returned belonged to a deleted Release.
func endpointsStage(t *testing.T) *stage {
	s := newStage(t)
	for _, name := range []string{"endpointslice-controller", "endpoint-controller", "endpointslicemirroring-controller", "namespace-controller"} {
		s.actors[name] = s.account(t, "system:serviceaccount:kube-system:"+name)
	}
	s.put(t, "dev", object(t, sliceText("early", "shop")))
	s.put(t, "dev", object(t, endpointsText("dropped")))
	o := object(t, releaseText("shop"))
	all(stamp(email("dev")), set("spec.services", []any{
		map[string]any{"name": "shop"}, map[string]any{"name": "admin", "previewName": "admin-next"}}))(o)
	s.put(t, "dev", o)
	s.put(t, "dev", object(t, ownService("again", selectsNothing)))
	s.put(t, "operator", object(t, transform(indexText("shop", "shop", "shop-preview", "admin", "admin-next", "dropped", "dropped-preview", "again", "gone", "freed", "early"),
		all(set("promoted", fieldsOf{"again": "shop", "gone": "shop"}), set("returned", fieldsOf{"freed": "shop"})))))
	for name, service := range map[string]string{"shop-1": "shop", "shop-preview-1": "shop-preview"} {
		s.put(t, "endpointslice-controller", object(t, byController(name, service, "shop")))
	}
	s.put(t, "endpointslice-controller", object(t, byController("foreign-1", "foreign", "")))
	s.put(t, "endpoint-controller", object(t, transform(endpointsText("shop"), label("countersign.dev/release", "shop"))))
	s.put(t, "dev", object(t, endpointsText("foreign")))
	s.put(t, "dev", object(t, sliceText("own-1", "own")))
	s.put(t, "dev", object(t, transform(sliceText("disguised", "own"), label("endpoints.kubernetes.io/managed-by", "endpoint-controller"))))
	returned := object(t, serviceText("returned", "active", "3", "blue"))
	s.put(t, "operator", returned)
	all(drop("metadata.labels"), drop("metadata.annotations"))(returned)
	s.put(t, "operator", returned)
	s.saysSoon(t, attempt{what: "a new EndpointSlice", who: "dev", create: sliceText("made", "dropped")}, "because it belongs to Release")
	return s
}

func endpointsRules() []rule {
	elsewhere := set("endpoints", []any{map[string]any{"addresses": []any{"192.0.2.1"}, "conditions": map[string]any{"ready": true}}})
	subsets := set("subsets", []any{map[string]any{"addresses": []any{map[string]any{"ip": "192.0.2.1"}},
		"ports": []any{map[string]any{"name": "http", "port": int64(8080), "protocol": "TCP"}}}})
	serviceLabel := func(service string) func(*unstructured.Unstructured) {
		return label("kubernetes.io/service-name", service)
	}
	ownerOf := func(length int) func(*unstructured.Unstructured) {
		return set("metadata.ownerReferences", []any{map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "name": strings.Repeat("a", length), "uid": "1"}})
	}
	made := transform(serviceText("made", "", "", "green"), all(drop("metadata.labels"), drop("metadata.annotations")))
	return []rule{{
		policy: slicePolicy, row: "sec/18 D28",
		says: ", because it has the label countersign.dev/release: ",
		refused: []attempt{
			{what: "a new EndpointSlice with the Release label", who: "dev", create: byController("made", "shop", "shop")},
			{what: "a new EndpointSlice with the label of another Release", who: "admin", create: byController("made", "shop", "other")},
			{what: "other addresses", who: "dev", on: "endpointslices/shop-1", change: elsewhere},
			{what: "the Release label added", who: "dev", on: "endpointslices/own-1", change: label("countersign.dev/release", "other")},
			{row: "sec/18 sec/13", what: "the Release label removed", who: "dev", on: "endpointslices/shop-1", change: label("countersign.dev/release", "")},
			{row: "sec/18 sec/13", what: "removed from the Service", who: "dev", on: "endpointslices/shop-1", change: serviceLabel("")},
			{what: "deleted", who: "dev", on: "endpointslices/shop-1"},
			{what: "changed by the operator", who: "operator", on: "endpointslices/shop-1", change: elsewhere},
			{row: "sec/19", what: "an owner that can be deleted", who: "dev", on: "endpointslices/shop-1", change: set("metadata.ownerReferences", owners)},
			{what: "Endpoints changed", who: "dev", on: "endpoints/shop", change: subsets},
			{what: "Endpoints deleted", who: "dev", on: "endpoints/shop"},
		},
		admitted: []attempt{
			{what: "changed by the controller", who: "endpointslice-controller", on: "endpointslices/shop-1", change: elsewhere},
			{what: "created by the controller", who: "endpointslice-controller", create: byController("made", "shop", "shop")},
			{what: "deleted with its namespace", who: "namespace-controller", on: "endpointslices/shop-1"},
			{what: "Endpoints changed by their controller", who: "endpoint-controller", on: "endpoints/shop", change: subsets},
			{what: "changed, for a Service without a Release", who: "dev", on: "endpointslices/foreign-1", change: elsewhere},
			{what: "deleted, for a Service without a Release", who: "dev", on: "endpointslices/foreign-1"},
		},
	}, {
		policy: slicePolicy, row: "sec/18",
		says: " the Service or the manager of EndpointSlice ",
		refused: []attempt{
			{what: "an EndpointSlice of another Service", who: "dev", on: "endpointslices/foreign-1", change: serviceLabel("shop")},
			{what: "an EndpointSlice moved to the Service", who: "dev", on: "endpointslices/own-1", change: serviceLabel("shop")},
			{what: "an EndpointSlice moved, which now names the controller as its manager", who: "dev", on: "endpointslices/own-1",
				change: all(serviceLabel("shop"), label("endpointslice.kubernetes.io/managed-by", "endpointslice-controller.k8s.io"))},
			{what: "an EndpointSlice moved, which no longer names the controller as its manager", who: "dev", on: "endpointslices/foreign-1",
				change: all(serviceLabel("shop"), label("endpointslice.kubernetes.io/managed-by", ""))},
			{row: "sec/122", what: "an EndpointSlice moved, with the label of managed Endpoints", who: "dev", on: "endpointslices/disguised", change: serviceLabel("shop")},
			{row: "sec/223", what: "an EndpointSlice moved away", who: "dev", on: "endpointslices/own-1", change: serviceLabel("other")},
			{row: "sec/224", what: "an EndpointSlice hidden from its controller", who: "dev", on: "endpointslices/foreign-1",
				change: label("endpointslice.kubernetes.io/managed-by", "")},
		},
		admitted: []attempt{
			{what: "another label", who: "dev", on: "endpointslices/own-1", change: label("team", "shop")},
		},
	}, {
		policy: slicePolicy, row: "sec/226",
		says: " is larger than 384 KiB",
		refused: []attempt{
			{what: "full Endpoints", who: "dev", on: "endpoints/foreign", change: ownerOf(400 << 10)},
			{what: "Endpoints full of characters with four bytes", who: "dev", on: "endpoints/foreign", change: set("metadata.ownerReferences", []any{
				map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "uid": "1", "name": strings.Repeat("😀", 100<<10)},
			})},
			{what: "a full EndpointSlice", who: "dev", on: "endpointslices/own-1", change: ownerOf(400 << 10)},
		},
		admitted: []attempt{{what: "Endpoints with an owner", who: "dev", on: "endpoints/foreign", change: ownerOf(63)}},
	}, {
		policy: foreignPolicy, row: "sec/18 D28",
		says: " cannot add endpoints to Service ",
		refused: []attempt{
			{what: "an additional EndpointSlice", who: "dev", create: sliceText("made", "shop")},
			{what: "an additional EndpointSlice that names the controller as its manager", who: "dev", create: byController("made", "shop", "")},
			{what: "an EndpointSlice for another Service of the Release", who: "admin", create: sliceText("made", "admin")},
			{what: "an EndpointSlice for a preview Service", who: "dev", create: sliceText("made", "shop-preview")},
			{what: "an EndpointSlice for a preview Service with its own name", who: "dev", create: sliceText("made", "admin-next")},
			{what: "an EndpointSlice for a Service that only the active revision has", who: "dev", create: sliceText("made", "dropped")},
			{row: "sec/1011", what: "an EndpointSlice for a revision Service", who: "dev", create: sliceText("made", revisionServiceName)},
			{row: "sec/1011", what: "Endpoints of a revision Service", who: "dev", create: endpointsText(revisionServiceName), not: []string{"create with generateName"}},
			{what: "an EndpointSlice mirrored from Endpoints", who: "endpointslicemirroring-controller", create: sliceText("made", "shop")},
			{row: "sec/69", what: "other addresses in an EndpointSlice that is older than the Release", who: "dev", on: "endpointslices/early",
				change: elsewhere},
			{what: "new Endpoints", who: "dev", create: endpointsText("admin"), not: []string{"create with generateName"}},
			{row: "sec/69", what: "other addresses in Endpoints that are older than the Release", who: "dev", on: "endpoints/dropped",
				change: subsets},
		},
		admitted: []attempt{
			{what: "created by the controller, before the Service has its label", who: "endpointslice-controller",
				create: byController("made", "shop", "")},
			{what: "Endpoints changed by their controller", who: "endpoint-controller", on: "endpoints/dropped", change: subsets},
			{what: "an EndpointSlice that is older than the Release deleted", who: "dev", on: "endpointslices/early"},
			{what: "a mirrored EndpointSlice deleted", who: "endpointslicemirroring-controller", on: "endpointslices/early"},
			{what: "an EndpointSlice for a Service without a Release", who: "dev", create: sliceText("made", "own")},
			{what: "Endpoints of a Service without a Release", who: "dev", on: "endpoints/foreign", change: subsets},
			{what: "an EndpointSlice for a Service that only looks like a preview Service", who: "dev", create: sliceText("made", "admin-preview")},
			{what: "an EndpointSlice of a Service without a Release changed", who: "dev", on: "endpointslices/own-1", change: elsewhere},
		},
	}, {
		policy: foreignPolicy, row: "sec/820",
		says: " cannot route Service ",
		refused: []attempt{
			{what: "created again with a selector", who: "dev", create: ownService("gone", "selector: {app: side}"), not: []string{"create with generateName"}},
			{what: "created again as an ExternalName", who: "dev", create: ownService("gone", "type: ExternalName, externalName: side.example"), not: []string{"create with generateName"}},
			{what: "created again with an owner", who: "dev", create: transform(ownService("gone", selectsNothing), set("metadata.ownerReferences", owners)), not: []string{"create with generateName"}},
			{what: "created again without a selector", row: "sec/1003", who: "dev", create: ownService("gone", ""), not: []string{"create with generateName"}},
			{what: "created again with the color none alone", who: "dev", create: ownService("gone", "selector: {countersign.dev/color: none}"), not: []string{"create with generateName"}},
			{what: "a selector, before the operator has routed the new Service", who: "dev", on: "services/again", change: set("spec.selector", fieldsOf{"app": "side"})},
		},
		admitted: []attempt{
			{what: "created again with the selector that the webhook writes", who: "dev", create: ownService("gone", selectsNothing)},
			{what: "a returned Service with its own selector", who: "dev", create: ownService("freed", "selector: {app: side}")},
			{what: "a returned Service as an ExternalName", who: "dev", create: ownService("freed", "type: ExternalName, externalName: side.example")},
			{what: "created before the first promotion", who: "dev", create: ownService("early", "selector: {app: shop}")},
			{what: "another port for the new Service", who: "dev", on: "services/again", change: first("spec.ports", "name", "web")},
			{what: "routed by the operator", who: "operator", on: "services/again",
				change: all(label("countersign.dev/release", "shop"), annotate("countersign.dev/epoch", "2"), routeTo("blue"))},
		},
	}, {
		policy: foreignPolicy, row: "sec/1011",
		says:     "You cannot create Service ",
		refused:  []attempt{{what: "the name of a revision Service", who: "dev", create: ownService(revisionServiceName, ""), not: []string{"create with generateName"}}},
		admitted: []attempt{{what: "a similar name", who: "dev", create: ownService("api-countersign-0123", "")}},
	}, {
		policy: foreignPolicy, row: "sec/1002",
		says: " cannot be larger than 64 KiB",
		refused: []attempt{
			{what: "a returned Service", who: "dev", create: transform(ownService("freed", ""), padding), not: []string{"create with generateName"}},
			{what: "a reserved Service that grows", who: "dev", on: "services/again", change: padding},
		},
		admitted: []attempt{{what: "another Service", who: "dev", create: transform(ownService("large", ""), padding)}},
	}, {
		policy: selectorPolicy, row: "sec/18",
		says: " cannot select the Pods of a Release ",
		refused: []attempt{
			{what: "a Service that selects a candidate", who: "dev", create: made},
			{what: "a Service that selects a candidate, by an admin", who: "admin", create: made},
			{what: "another color in the selector of an orphaned Service", who: "dev", on: "services/returned", change: routeTo("green")},
		},
		admitted: []attempt{
			{what: "a Service with other labels in its selector", who: "dev",
				create: transform(made, set("spec.selector", map[string]any{"app": "own"}))},
			{what: "an orphaned Service changed by the operator", who: "operator", on: "services/returned", change: set("spec.selector.countersign~dev/revision", "1")},
			{what: "an orphaned Service with another label", who: "dev", on: "services/returned", change: label("team", "shop")},
			{what: "an orphaned Service that selects other Pods", who: "dev", on: "services/returned", change: set("spec.selector", map[string]any{"app": "own"})},
		},
	}}
}

func TestEndpointsPolicy(t *testing.T) {
	policyPool.join(t)
	s := endpointsStage(t)
	for _, r := range endpointsRules() {
		t.Run(r.says, func(t *testing.T) { s.run(t, r) })
	}
}

// People can follow the operator's advice for a terminating EndpointSlice, and can change nothing else.
func TestTerminatingSlicePolicy(t *testing.T) {
	policyPool.join(t)
	s := endpointsStage(t)
	for name, text := range map[string]string{"plain": sliceText("plain", "shop"), "labeled": byController("labeled", "shop", "shop")} {
		s.put(t, "endpointslice-controller", object(t, transform(text, set("metadata.finalizers", []any{"example.com/keep"}))))
		slices := s.actors["dev"].resource("endpointslices", s.Namespace)
		patch := func(text string) error {
			_, err := slices.Patch(framework.Context(), name, types.MergePatchType, []byte(text), metav1.PatchOptions{})
			return err
		}
		const both = `{"metadata":{"finalizers":null},"endpoints":[{"addresses":["192.0.2.1"]}]}`
		framework.ExpectDenied(t, "a change before the deletion", patch(both), "You cannot ")
		err := s.actors["endpointslice-controller"].resource("endpointslices", s.Namespace).Delete(framework.Context(), name,
			metav1.DeleteOptions{})
		framework.ExpectDenied(t, "other addresses", patch(`{"endpoints":[{"addresses":["192.0.2.1"]}]}`), "You cannot ")
		if err := errors.Join(err, patch(both)); err != nil {
			t.Fatal(err)
		}
		if _, err := slices.Get(framework.Context(), name, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			t.Errorf("EndpointSlice %s still exists: %v", name, err)
		}
	}
}

// selectsNothing is the selector that the webhook gives a Service with a reserved name.
const selectsNothing = "selector: {countersign.dev/release: shop, countersign.dev/color: none}"

var padding = annotate("example.com/padding", strings.Repeat("x", 70000))
