// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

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
	"github.com/countersign/countersign/test/integration/harness"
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
	return harness.Transform(sliceText(name, service), harness.All(harness.Label("endpointslice.kubernetes.io/managed-by", "endpointslice-controller.k8s.io"), harness.Label("countersign.dev/release", release)))
}

// endpointsStage has Release shop with EndpointSlices for its Service and its preview Service, and
// a Service of nobody. EndpointSlice early for Service shop is older than the Release. Service
// returned belonged to a deleted Release.
func endpointsStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	for _, name := range []string{"endpointslice-controller", "endpoint-controller", "endpointslicemirroring-controller", "namespace-controller"} {
		s.Actors[name] = s.Account(t, "system:serviceaccount:kube-system:"+name)
	}
	s.Put(t, "dev", harness.Object(t, sliceText("early", "shop")))
	s.Put(t, "dev", harness.Object(t, endpointsText("dropped")))
	o := harness.Object(t, harness.ReleaseText("shop"))
	harness.All(harness.Stamp(harness.Email("dev")), harness.Set("spec.services", []any{
		map[string]any{"name": "shop"}, map[string]any{"name": "admin", "previewName": "admin-next"}}))(o)
	s.Put(t, "dev", o)
	s.Put(t, "dev", harness.Object(t, ownService("again", selectsNothing)))
	s.Put(t, "operator", harness.Object(t, harness.Transform(harness.IndexText("shop", "shop", "shop-preview", "admin", "admin-next", "dropped", "dropped-preview", "again", "gone", "freed", "early"),
		harness.All(harness.Set("promoted", harness.FieldsOf{"again": "shop", "gone": "shop"}), harness.Set("returned", harness.FieldsOf{"freed": "shop"})))))
	for name, service := range map[string]string{"shop-1": "shop", "shop-preview-1": "shop-preview"} {
		s.Put(t, "endpointslice-controller", harness.Object(t, byController(name, service, "shop")))
	}
	s.Put(t, "endpointslice-controller", harness.Object(t, byController("foreign-1", "foreign", "")))
	s.Put(t, "endpoint-controller", harness.Object(t, harness.Transform(endpointsText("shop"), harness.Label("countersign.dev/release", "shop"))))
	s.Put(t, "dev", harness.Object(t, endpointsText("foreign")))
	s.Put(t, "dev", harness.Object(t, sliceText("own-1", "own")))
	s.Put(t, "dev", harness.Object(t, harness.Transform(sliceText("disguised", "own"), harness.Label("endpoints.kubernetes.io/managed-by", "endpoint-controller"))))
	returned := harness.Object(t, serviceText("returned", "active", "3", "blue"))
	s.Put(t, "operator", returned)
	harness.All(harness.Drop("metadata.labels"), harness.Drop("metadata.annotations"))(returned)
	s.Put(t, "operator", returned)
	s.SaysSoon(t, harness.Attempt{What: "a new EndpointSlice", Who: "dev", Create: sliceText("made", "dropped")}, "because it belongs to Release")
	return s
}

func endpointsRules() []rule {
	elsewhere := harness.Set("endpoints", []any{map[string]any{"addresses": []any{"192.0.2.1"}, "conditions": map[string]any{"ready": true}}})
	subsets := harness.Set("subsets", []any{map[string]any{"addresses": []any{map[string]any{"ip": "192.0.2.1"}},
		"ports": []any{map[string]any{"name": "http", "port": int64(8080), "protocol": "TCP"}}}})
	serviceLabel := func(service string) func(*unstructured.Unstructured) {
		return harness.Label("kubernetes.io/service-name", service)
	}
	ownerOf := func(length int) func(*unstructured.Unstructured) {
		return harness.Set("metadata.ownerReferences", []any{map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "name": strings.Repeat("a", length), "uid": "1"}})
	}
	made := harness.Transform(serviceText("made", "", "", "green"), harness.All(harness.Drop("metadata.labels"), harness.Drop("metadata.annotations")))
	return []rule{{
		policy: slicePolicy, row: "sec/18 D28",
		says: ", because it has the label countersign.dev/release: ",
		refused: []harness.Attempt{
			{What: "a new EndpointSlice with the Release label", Who: "dev", Create: byController("made", "shop", "shop")},
			{What: "a new EndpointSlice with the label of another Release", Who: "admin", Create: byController("made", "shop", "other")},
			{What: "other addresses", Who: "dev", On: "endpointslices/shop-1", Change: elsewhere},
			{What: "the Release label added", Who: "dev", On: "endpointslices/own-1", Change: harness.Label("countersign.dev/release", "other")},
			{Row: "sec/18 sec/13", What: "the Release label removed", Who: "dev", On: "endpointslices/shop-1", Change: harness.Label("countersign.dev/release", "")},
			{Row: "sec/18 sec/13", What: "removed from the Service", Who: "dev", On: "endpointslices/shop-1", Change: serviceLabel("")},
			{What: "deleted", Who: "dev", On: "endpointslices/shop-1"},
			{What: "changed by the operator", Who: "operator", On: "endpointslices/shop-1", Change: elsewhere},
			{Row: "sec/19", What: "an owner that can be deleted", Who: "dev", On: "endpointslices/shop-1", Change: harness.Set("metadata.ownerReferences", harness.Owners)},
			{What: "Endpoints changed", Who: "dev", On: "endpoints/shop", Change: subsets},
			{What: "Endpoints deleted", Who: "dev", On: "endpoints/shop"},
		},
		admitted: []harness.Attempt{
			{What: "changed by the controller", Who: "endpointslice-controller", On: "endpointslices/shop-1", Change: elsewhere},
			{What: "created by the controller", Who: "endpointslice-controller", Create: byController("made", "shop", "shop")},
			{What: "deleted with its namespace", Who: "namespace-controller", On: "endpointslices/shop-1"},
			{What: "Endpoints changed by their controller", Who: "endpoint-controller", On: "endpoints/shop", Change: subsets},
			{What: "changed, for a Service without a Release", Who: "dev", On: "endpointslices/foreign-1", Change: elsewhere},
			{What: "deleted, for a Service without a Release", Who: "dev", On: "endpointslices/foreign-1"},
		},
	}, {
		policy: slicePolicy, row: "sec/18",
		says: " the Service or the manager of EndpointSlice ",
		refused: []harness.Attempt{
			{What: "an EndpointSlice of another Service", Who: "dev", On: "endpointslices/foreign-1", Change: serviceLabel("shop")},
			{What: "an EndpointSlice moved to the Service", Who: "dev", On: "endpointslices/own-1", Change: serviceLabel("shop")},
			{What: "an EndpointSlice moved, which now names the controller as its manager", Who: "dev", On: "endpointslices/own-1",
				Change: harness.All(serviceLabel("shop"), harness.Label("endpointslice.kubernetes.io/managed-by", "endpointslice-controller.k8s.io"))},
			{What: "an EndpointSlice moved, which no longer names the controller as its manager", Who: "dev", On: "endpointslices/foreign-1",
				Change: harness.All(serviceLabel("shop"), harness.Label("endpointslice.kubernetes.io/managed-by", ""))},
			{Row: "sec/122", What: "an EndpointSlice moved, with the label of managed Endpoints", Who: "dev", On: "endpointslices/disguised", Change: serviceLabel("shop")},
			{Row: "sec/223", What: "an EndpointSlice moved away", Who: "dev", On: "endpointslices/own-1", Change: serviceLabel("other")},
			{Row: "sec/224", What: "an EndpointSlice hidden from its controller", Who: "dev", On: "endpointslices/foreign-1",
				Change: harness.Label("endpointslice.kubernetes.io/managed-by", "")},
		},
		admitted: []harness.Attempt{
			{What: "another label", Who: "dev", On: "endpointslices/own-1", Change: harness.Label("team", "shop")},
		},
	}, {
		policy: slicePolicy, row: "sec/226",
		says: " is larger than 384 KiB",
		refused: []harness.Attempt{
			{What: "full Endpoints", Who: "dev", On: "endpoints/foreign", Change: ownerOf(400 << 10)},
			{What: "Endpoints full of characters with four bytes", Who: "dev", On: "endpoints/foreign", Change: harness.Set("metadata.ownerReferences", []any{
				map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "uid": "1", "name": strings.Repeat("😀", 100<<10)},
			})},
			{What: "a full EndpointSlice", Who: "dev", On: "endpointslices/own-1", Change: ownerOf(400 << 10)},
		},
		admitted: []harness.Attempt{{What: "Endpoints with an owner", Who: "dev", On: "endpoints/foreign", Change: ownerOf(63)}},
	}, {
		policy: foreignPolicy, row: "sec/18 D28",
		says: " cannot add endpoints to Service ",
		refused: []harness.Attempt{
			{What: "an additional EndpointSlice", Who: "dev", Create: sliceText("made", "shop")},
			{What: "an additional EndpointSlice that names the controller as its manager", Who: "dev", Create: byController("made", "shop", "")},
			{What: "an EndpointSlice for another Service of the Release", Who: "admin", Create: sliceText("made", "admin")},
			{What: "an EndpointSlice for a preview Service", Who: "dev", Create: sliceText("made", "shop-preview")},
			{What: "an EndpointSlice for a preview Service with its own name", Who: "dev", Create: sliceText("made", "admin-next")},
			{What: "an EndpointSlice for a Service that only the active revision has", Who: "dev", Create: sliceText("made", "dropped")},
			{Row: "sec/1011", What: "an EndpointSlice for a revision Service", Who: "dev", Create: sliceText("made", revisionServiceName)},
			{Row: "sec/1011", What: "Endpoints of a revision Service", Who: "dev", Create: endpointsText(revisionServiceName), Not: []string{"create with generateName"}},
			{What: "an EndpointSlice mirrored from Endpoints", Who: "endpointslicemirroring-controller", Create: sliceText("made", "shop")},
			{Row: "sec/69", What: "other addresses in an EndpointSlice that is older than the Release", Who: "dev", On: "endpointslices/early",
				Change: elsewhere},
			{What: "new Endpoints", Who: "dev", Create: endpointsText("admin"), Not: []string{"create with generateName"}},
			{Row: "sec/69", What: "other addresses in Endpoints that are older than the Release", Who: "dev", On: "endpoints/dropped",
				Change: subsets},
		},
		admitted: []harness.Attempt{
			{What: "created by the controller, before the Service has its label", Who: "endpointslice-controller",
				Create: byController("made", "shop", "")},
			{What: "Endpoints changed by their controller", Who: "endpoint-controller", On: "endpoints/dropped", Change: subsets},
			{What: "an EndpointSlice that is older than the Release deleted", Who: "dev", On: "endpointslices/early"},
			{What: "a mirrored EndpointSlice deleted", Who: "endpointslicemirroring-controller", On: "endpointslices/early"},
			{What: "an EndpointSlice for a Service without a Release", Who: "dev", Create: sliceText("made", "own")},
			{What: "Endpoints of a Service without a Release", Who: "dev", On: "endpoints/foreign", Change: subsets},
			{What: "an EndpointSlice for a Service that only looks like a preview Service", Who: "dev", Create: sliceText("made", "admin-preview")},
			{What: "an EndpointSlice of a Service without a Release changed", Who: "dev", On: "endpointslices/own-1", Change: elsewhere},
		},
	}, {
		policy: foreignPolicy, row: "sec/820",
		says: " cannot route Service ",
		refused: []harness.Attempt{
			{What: "created again with a selector", Who: "dev", Create: ownService("gone", "selector: {app: side}"), Not: []string{"create with generateName"}},
			{What: "created again as an ExternalName", Who: "dev", Create: ownService("gone", "type: ExternalName, externalName: side.example"), Not: []string{"create with generateName"}},
			{What: "created again with an owner", Who: "dev", Create: harness.Transform(ownService("gone", selectsNothing), harness.Set("metadata.ownerReferences", harness.Owners)), Not: []string{"create with generateName"}},
			{What: "created again without a selector", Row: "sec/1003", Who: "dev", Create: ownService("gone", ""), Not: []string{"create with generateName"}},
			{What: "created again with the color none alone", Who: "dev", Create: ownService("gone", "selector: {countersign.dev/color: none}"), Not: []string{"create with generateName"}},
			{What: "a selector, before the operator has routed the new Service", Who: "dev", On: "services/again", Change: harness.Set("spec.selector", harness.FieldsOf{"app": "side"})},
		},
		admitted: []harness.Attempt{
			{What: "created again with the selector that the webhook writes", Who: "dev", Create: ownService("gone", selectsNothing)},
			{What: "a returned Service with its own selector", Who: "dev", Create: ownService("freed", "selector: {app: side}")},
			{What: "a returned Service as an ExternalName", Who: "dev", Create: ownService("freed", "type: ExternalName, externalName: side.example")},
			{What: "created before the first promotion", Who: "dev", Create: ownService("early", "selector: {app: shop}")},
			{What: "another port for the new Service", Who: "dev", On: "services/again", Change: harness.First("spec.ports", "name", "web")},
			{What: "routed by the operator", Who: "operator", On: "services/again",
				Change: harness.All(harness.Label("countersign.dev/release", "shop"), harness.Annotate("countersign.dev/epoch", "2"), routeTo("blue"))},
		},
	}, {
		policy: foreignPolicy, row: "sec/1011",
		says:     "You cannot create Service ",
		refused:  []harness.Attempt{{What: "the name of a revision Service", Who: "dev", Create: ownService(revisionServiceName, ""), Not: []string{"create with generateName"}}},
		admitted: []harness.Attempt{{What: "a similar name", Who: "dev", Create: ownService("api-countersign-0123", "")}},
	}, {
		policy: foreignPolicy, row: "sec/1002",
		says: " cannot be larger than 64 KiB",
		refused: []harness.Attempt{
			{What: "a returned Service", Who: "dev", Create: harness.Transform(ownService("freed", ""), padding), Not: []string{"create with generateName"}},
			{What: "a reserved Service that grows", Who: "dev", On: "services/again", Change: padding},
		},
		admitted: []harness.Attempt{{What: "another Service", Who: "dev", Create: harness.Transform(ownService("large", ""), padding)}},
	}, {
		policy: selectorPolicy, row: "sec/18",
		says: " cannot select the Pods of a Release ",
		refused: []harness.Attempt{
			{What: "a Service that selects a candidate", Who: "dev", Create: made},
			{What: "a Service that selects a candidate, by an admin", Who: "admin", Create: made},
			{What: "another color in the selector of an orphaned Service", Who: "dev", On: "services/returned", Change: routeTo("green")},
		},
		admitted: []harness.Attempt{
			{What: "a Service with other labels in its selector", Who: "dev",
				Create: harness.Transform(made, harness.Set("spec.selector", map[string]any{"app": "own"}))},
			{What: "an orphaned Service changed by the operator", Who: "operator", On: "services/returned", Change: harness.Set("spec.selector.countersign~dev/revision", "1")},
			{What: "an orphaned Service with another label", Who: "dev", On: "services/returned", Change: harness.Label("team", "shop")},
			{What: "an orphaned Service that selects other Pods", Who: "dev", On: "services/returned", Change: harness.Set("spec.selector", map[string]any{"app": "own"})},
		},
	}}
}

func TestEndpointsPolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := endpointsStage(t)
	for _, r := range endpointsRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

// People can follow the operator's advice for a terminating EndpointSlice, and can change nothing else.
func TestTerminatingSlicePolicy(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := endpointsStage(t)
	for name, text := range map[string]string{"plain": sliceText("plain", "shop"), "labeled": byController("labeled", "shop", "shop")} {
		s.Put(t, "endpointslice-controller", harness.Object(t, harness.Transform(text, harness.Set("metadata.finalizers", []any{"example.com/keep"}))))
		slices := s.Actors["dev"].Resource("endpointslices", s.Namespace)
		patch := func(text string) error {
			_, err := slices.Patch(framework.Context(), name, types.MergePatchType, []byte(text), metav1.PatchOptions{})
			return err
		}
		const both = `{"metadata":{"finalizers":null},"endpoints":[{"addresses":["192.0.2.1"]}]}`
		framework.ExpectDenied(t, "a change before the deletion", patch(both), "You cannot ")
		err := s.Actors["endpointslice-controller"].Resource("endpointslices", s.Namespace).Delete(framework.Context(), name,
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

var padding = harness.Annotate("example.com/padding", strings.Repeat("x", 70000))

const revisionServiceName = "api-countersign-0123456789abcdef"
