// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package policies

import (
	"fmt"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/countersign/countersign/test/framework"
	"github.com/countersign/countersign/test/integration/harness"
)

const (
	sizePolicy       = "releases-and-policies-stay-usable.countersign.dev"
	addressPolicy    = "no-internal-addresses.countersign.dev"
	definitionPolicy = "uninstall-before-deleting-crd.countersign.dev"
)

func filler(i int) string { return fmt.Sprintf("example.com/%060d", i) }

// filled adds n labels of about 100 bytes.
func filled(n int) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		for i := range n {
			harness.Label(filler(i), strings.Repeat("x", 20))(o)
		}
	}
}

// staffed adds n people with this number of accounts each.
func staffed(n, accounts int) func(*unstructured.Unstructured) {
	var people []any
	for i := range n {
		var users []any
		for j := range accounts {
			users = append(users, harness.Email(fmt.Sprintf("person-%d-%d", i, j)))
		}
		people = append(people, map[string]any{"name": fmt.Sprint("person-", i), "users": users})
	}
	return harness.Set("spec.people", people)
}

// annotated adds n annotations.
func annotated(n int) func(*unstructured.Unstructured) {
	return func(o *unstructured.Unstructured) {
		for i := range n {
			harness.Annotate(fmt.Sprintf("example.com/%d", i), "x")(o)
		}
	}
}

// keepsClusterIP releases the cluster IP of Service owner, but keeps it as an external address.
func keepsClusterIP(o *unstructured.Unstructured) {
	harness.All(harness.Set("spec.type", "ExternalName"), harness.Set("spec.externalName", "elsewhere.example.com"), harness.Drop("spec.clusterIP"), harness.Drop("spec.clusterIPs"))(o)
}

// managed adds n fields to the record of a field manager, which any client can write.
func managed(n int) func(*unstructured.Unstructured) {
	fields := map[string]any{}
	for i := range n {
		fields["f:"+filler(i)] = map[string]any{}
	}
	return harness.Set("metadata.managedFields", []any{map[string]any{
		"manager": "x", "operation": "Apply", "apiVersion": "v1", "time": "2026-01-01T00:00:00Z", "fieldsType": "FieldsV1",
		"fieldsV1": map[string]any{"f:metadata": map[string]any{"f:annotations": fields}},
	}})
}

// addresses sets the external addresses of a Service.
func addresses(list ...any) func(*unstructured.Unstructured) {
	return harness.Set("spec.externalIPs", list)
}

func manyAddresses(n int) (all []any) {
	for i := range n {
		all = append(all, fmt.Sprintf("198.51.100.%d", i+1))
	}
	return all
}

// balanced sets the address of a Service's load balancer.
func balanced(ip string) func(*unstructured.Unstructured) {
	return harness.Set("status.loadBalancer.ingress", []any{map[string]any{"ip": ip}})
}

// balancedByItself sets the Service's own cluster IP as the address of its load balancer.
func balancedByItself(o *unstructured.Unstructured) {
	ip, _, _ := unstructured.NestedString(o.Object, "spec", "clusterIP")
	balanced(ip)(o)
}

// writesStage has Release shop, and Service web, which belongs to nobody.
func writesStage(t *testing.T) *harness.Stage {
	s := harness.NewStage(t)
	s.Actors["webhook"] = s.Account(t, harness.WebhookUser)
	release := harness.Object(t, harness.ReleaseText("shop"))
	harness.Stamp(harness.Email("dev"))(release)
	s.Put(t, "dev", release)
	s.Put(t, "dev", harness.Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {type: LoadBalancer, externalIPs: [192.0.2.1], ports: [{port: 80}]}"))
	s.Put(t, "dev", harness.Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: owner}\nspec: {ports: [{port: 80}]}"))
	s.Alter(t, "dev", "services/owner", func(o *unstructured.Unstructured) {
		ip, _, _ := unstructured.NestedString(o.Object, "spec", "clusterIP")
		addresses(ip)(o)
	})
	s.InstallObjects(t, harness.Object(t, policyNamed("staffed")))
	networks := harness.Object(t, "apiVersion: countersign.dev/v1alpha2\nkind: ReleaseIndex\nmetadata: {name: releases, namespace: countersign-probe}\npodNetworks: [203.0.113.0/25, 'fd00:1::/48']\nserviceNetworks: [10.96.0.0/16]")
	s.Allow(t, networks.GetNamespace(), "cluster-admin", "system:serviceaccount:"+framework.SystemNamespace+":"+framework.OperatorName)
	framework.Eventually(t, "the webhook knows the address ranges of Nodes", func() error {
		_, err := s.Actors["operator"].Of(networks).Apply(framework.Context(), networks.GetName(), networks,
			metav1.ApplyOptions{FieldManager: harness.FixtureManager, Force: true})
		return err
	})
	s.SaysSoon(t, harness.Attempt{What: "the address of a Pod", Who: "dev", On: "services/web", Change: addresses("203.0.113.7")}, "because Nodes give ")
	return s
}

func writesRules() []rule {
	service := "apiVersion: v1\nkind: Service\nmetadata: {name: made}\nspec: {ports: [{port: 80}]}"
	return []rule{{
		policy: sizePolicy, says: " annotations, and the limit is 256 beside those of countersign.dev", row: "sec/106",
		refused:  []harness.Attempt{{What: "too many annotations", Who: "dev", On: "releases/shop", Change: annotated(257)}},
		admitted: []harness.Attempt{{What: "some annotations", Who: "dev", On: "releases/shop", Change: annotated(250)}},
	}, {
		policy: sizePolicy, says: " KiB, and the limit is 32 KiB", row: "sec/108",
		refused: []harness.Attempt{
			{What: "256 people with 16 accounts each", Who: "admin", On: "approvalpolicies/staffed", Change: staffed(256, 16)},
			{What: "256 people with 16 accounts each in a new policy", Who: "admin", Create: harness.Transform(policyNamed("made"), staffed(256, 16))},
		},
		admitted: []harness.Attempt{{What: "256 people with 2 accounts each", Who: "admin", On: "approvalpolicies/staffed", Change: staffed(256, 2)}},
	}, {
		policy: harness.VotesPolicy, says: "The webhook countersign did not process your vote", row: "sec/1014",
		refused: []harness.Attempt{
			{What: "a stored approval", Who: "dev", On: "releases/shop", Change: harness.Annotate("countersign.dev/approve", harness.DigestOne)},
			{What: "a stored break-glass", Who: "dev", On: "releases/shop", Change: harness.Annotate("countersign.dev/break-glass", harness.DigestOne+";a;b")},
		},
		admitted: []harness.Attempt{{What: "an annotation of another project", Who: "dev", On: "releases/shop",
			Change: harness.Annotate("example.com/approve", "x")}},
	}, {
		policy: harness.VotesPolicy, says: "Countersign does not know the annotation ", row: "sec/106",
		refused: []harness.Attempt{
			{What: "an unknown annotation under countersign.dev", Who: "dev", On: "releases/shop", Change: harness.Annotate("x.countersign.dev/1", "x")},
			{What: "a request with a typing error", Who: "dev", On: "releases/shop", Change: harness.Annotate("countersign.dev/rolback", "x")},
		},
		admitted: []harness.Attempt{{What: "an annotation of another project", Who: "dev", On: "releases/shop",
			Change: harness.Annotate("example.com/rolback", "x")}},
	}, {
		policy: addressPolicy, says: "may change only the conditions of a Service",
		refused: []harness.Attempt{
			{What: "the address of a load balancer", Who: "webhook", On: "services/web/status", Change: balanced("192.0.2.9")},
			{What: "a label", Who: "webhook", On: "services/web/status", Change: harness.Label("team", "shop")},
			{What: "an annotation", Who: "webhook", On: "services/web/status", Change: harness.Annotate("example.com/note", "x")},
		},
		admitted: []harness.Attempt{{What: "a condition", Who: "webhook", On: "services/web/status", Change: harness.Set("status.conditions", []any{
			map[string]any{"type": "Reconciling", "status": "True", "reason": "Progressing", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"},
		})}},
	}, {
		policy: addressPolicy, says: " addresses, and the limit ", row: "sec/79",
		refused:  []harness.Attempt{{What: "too many addresses", Who: "dev", On: "services/web", Change: addresses(manyAddresses(65)...)}},
		admitted: []harness.Attempt{{What: "some addresses", Who: "dev", On: "services/web", Change: addresses(manyAddresses(64)...)}},
	}, {
		policy: addressPolicy, says: ", because the cluster IPs ", row: "sec/68",
		refused: []harness.Attempt{
			{What: "the cluster IP of another Service", Who: "dev", On: "services/web", Change: addresses("192.0.2.1", "10.96.0.1")},
			{What: "the cluster IP of another Service as the address of a load balancer", Who: "dev", On: "services/web/status",
				Change: balanced("10.96.0.1")},
			{What: "the cluster IP of another Service in a new Service", Who: "dev", Create: harness.Transform(service, addresses("10.96.0.1"))},
			{Row: "sec/104", What: "its own cluster IP, while it releases it", Who: "dev", On: "services/owner", Change: keepsClusterIP},
		},
		admitted: []harness.Attempt{
			{What: "addresses outside the cluster", Who: "dev", On: "services/web", Change: addresses("192.0.2.1", "198.51.100.7", "2001:db8::1")},
			{What: "its own cluster IP as the address of a load balancer", Who: "dev", On: "services/web/status", Change: balancedByItself},
			{What: "no address", Who: "dev", Create: service},
		},
	}, {
		policy: addressPolicy, says: "give this address to Pods", row: "sec/93",
		refused: []harness.Attempt{
			{What: "the address of a Pod", Who: "dev", On: "services/web", Change: addresses("192.0.2.1", "203.0.113.7")},
			{What: "the address of a Pod by an admin", Who: "admin", On: "services/web", Change: addresses("fd00:1::7")},
			{What: "the address of a Pod as the address of a load balancer", Who: "dev", On: "services/web/status", Change: balanced("203.0.113.7")},
			{What: "the address of a Pod in a new Service", Who: "dev", Create: harness.Transform(service, addresses("203.0.113.7"))},
		},
		admitted: []harness.Attempt{
			{What: "the address of a Node", Who: "dev", On: "services/web", Change: addresses("192.0.2.1", "203.0.113.200", "2001:db8::1")},
			{What: "another field", Who: "dev", On: "services/web", Change: harness.Label("team", "shop")},
		},
	}, {
		policy: definitionPolicy, says: "You cannot delete CustomResourceDefinition ", row: "sec/98",
		refused:  []harness.Attempt{{What: "the definition that policies use as their parameter", Who: "admin", On: "customresourcedefinitions/releaseindexes.countersign.dev"}},
		admitted: []harness.Attempt{{What: "another definition", Who: "admin", On: "customresourcedefinitions/approvalpolicies.countersign.dev"}},
	}}
}

func TestWritesPolicies(t *testing.T) {
	harness.PolicyPool.Join(t)
	s := writesStage(t)
	for _, r := range writesRules() {
		t.Run(r.says, func(t *testing.T) { run(t, s, r) })
	}
}

// TestPodAddresses checks that the operator finds the address ranges of Pods in the Nodes.
func TestPodAddresses(t *testing.T) {
	harness.ExclusivePool.Join(t)
	s := harness.OpenShop(t)
	node := harness.Object(t, "apiVersion: v1\nkind: Node\nmetadata: {name: worker}\nspec: {podCIDR: 203.0.113.0/25, podCIDRs: [203.0.113.0/25]}")
	s.InstallObjects(t, node)
	t.Cleanup(func() {
		if err := s.Admin.Of(node).Delete(framework.Context(), node.GetName(), metav1.DeleteOptions{}); err != nil {
			t.Error(err)
		}
	})
	service := harness.Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: thief, namespace: "+s.Namespace+"}\nspec: {ports: [{port: 80}], externalIPs: [203.0.113.7]}")
	t.Run("sec/93 a Service with the address of a Pod", func(t *testing.T) {
		framework.Eventually(t, "it is refused after the Node gets its range", func() error {
			_, err := s.Admin.Of(service).Create(framework.Context(), service, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
			if err != nil && strings.Contains(err.Error(), "because Nodes give this address to Pods") {
				return nil
			}
			return fmt.Errorf("got the error %q", harness.Text(err))
		})
	})
}

// TestClusterIPs checks that the operator finds the address ranges of Services in the ServiceCIDRs, also in a new one.
func TestClusterIPs(t *testing.T) {
	harness.SharedPool.Join(t)
	s := harness.OpenShop(t)
	if harness.Oldest {
		t.Skip("the oldest Kubernetes has no ServiceCIDRs")
	}
	refusedSoon := func(t *testing.T, ip string) {
		service := harness.Object(t, "apiVersion: v1\nkind: Service\nmetadata: {name: thief, namespace: "+s.Namespace+"}\nspec: {clusterIP: None, externalIPs: ["+ip+"]}")
		framework.Eventually(t, ip+" is refused", func() error {
			_, err := s.Admin.Of(service).Create(framework.Context(), service, metav1.CreateOptions{DryRun: harness.DryRun})
			if strings.Contains(harness.Text(err), "because the cluster IPs of Services are in") {
				return nil
			}
			return fmt.Errorf("got the error %q", harness.Text(err))
		})
	}
	t.Run("sec/68 the cluster IP of the API server", func(t *testing.T) { refusedSoon(t, "10.96.0.1") })
	t.Run("sec/68 an address of a new ServiceCIDR", func(t *testing.T) {
		// Its family differs from that of the cluster, so no Service of another test gets an address from it.
		more := harness.Object(t, "apiVersion: networking.k8s.io/v1\nkind: ServiceCIDR\nmetadata: {name: more}\nspec: {cidrs: ['fd00:2::/112']}")
		ranges := s.Admin.Client.Resource(networkingv1.SchemeGroupVersion.WithResource("servicecidrs"))
		if _, err := ranges.Create(framework.Context(), more, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		refusedSoon(t, "'fd00:2::7'")
		if err := harness.DeleteForGood(t, ranges, more.GetName()); err != nil {
			t.Error(err)
		}
	})
}
