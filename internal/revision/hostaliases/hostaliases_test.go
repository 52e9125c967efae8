// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package hostaliases_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/digest"
	"github.com/countersign/countersign/internal/revision/hostaliases"
)

func apiAt(ip string) []corev1.HostAlias {
	return []corev1.HostAlias{{IP: ip, Hostnames: hostaliases.Hostnames("api", "shop", "example.internal")}}
}

func blueTemplate(own ...corev1.HostAlias) corev1.PodTemplateSpec {
	template := corev1.PodTemplateSpec{Spec: corev1.PodSpec{HostAliases: own}}
	template.Labels = map[string]string{v1alpha2.ColorLabel: "blue"}
	return template
}

func hashOf(t *testing.T, template corev1.PodTemplateSpec) string {
	t.Helper()
	hash, err := digest.TemplateHash(template)
	if err != nil {
		t.Fatal(err)
	}
	return hash
}

func TestANewAddressChangesNoHash(t *testing.T) {
	written := blueTemplate(corev1.HostAlias{IP: "192.0.2.1", Hostnames: []string{"bank"}})
	template := *written.DeepCopy()
	for _, ip := range []string{"10.96.0.7", "10.96.0.8"} {
		if hostaliases.AreCurrent(template, apiAt(ip)) {
			t.Errorf("%v passes for address %s", template.Spec.HostAliases, ip)
		}
		hostaliases.Set(&template, apiAt(ip))
		want := "[{192.0.2.1 [bank]} {" + ip + " [api api.shop api.shop.svc api.shop.svc.example.internal]}]"
		if got := fmt.Sprint(template.Spec.HostAliases); got != want || !hostaliases.AreCurrent(template, apiAt(ip)) {
			t.Errorf("got %s, want %s", got, want)
		}
		if hashOf(t, template) != hashOf(t, written) {
			t.Errorf("address %s changes the hash", ip)
		}
	}

	hostaliases.Set(&template, nil)
	if !equality.Semantic.DeepEqual(template, written) {
		t.Errorf("without Services, the template is %+v", template)
	}
}

func TestOnlyAnotherAddressConflicts(t *testing.T) {
	for name, c := range map[string]struct {
		ofPod []corev1.HostAlias
		want  bool
	}{
		"the same address":                       {apiAt("10.96.0.7"), false},
		"sec/1013 the address of a lost Service": {apiAt("10.96.0.8"), true},
		"admission has removed the entries":      {nil, false},
		"admission has added an entry":           {append(apiAt("192.0.2.1"), apiAt("10.96.0.7")...), false},
	} {
		t.Run(name, func(t *testing.T) {
			if got := hostaliases.Conflicts(hostaliases.Outline(c.ofPod), apiAt("10.96.0.7")); got != c.want {
				t.Errorf("got %t", got)
			}
		})
	}
}

func TestOwnHostnamesWin(t *testing.T) {
	template := blueTemplate(corev1.HostAlias{IP: "192.0.2.1", Hostnames: []string{"api.shop", "api.shop.svc"}})
	template.Spec.Hostname = "api"
	hostaliases.Set(&template, apiAt("10.96.0.7"))
	if got := fmt.Sprint(hostaliases.Added(template)); got != "[{10.96.0.7 [api.shop.svc.example.internal]}]" {
		t.Errorf("the operator adds %s", got)
	}
}

func TestApproversSeeEachOtherEntry(t *testing.T) {
	for name, change := range map[string]func(*corev1.PodTemplateSpec){
		"sec/1012 another address":  func(p *corev1.PodTemplateSpec) { p.Spec.HostAliases[0].IP = "192.0.2.1" },
		"sec/1012 another hostname": func(p *corev1.PodTemplateSpec) { p.Spec.HostAliases[0].Hostnames[0] = "bank" },
		"sec/1012 a look-alike": func(p *corev1.PodTemplateSpec) {
			p.Spec.HostAliases = append(p.Spec.HostAliases, apiAt("192.0.2.1")...)
		},
		"sec/1012 in a manifest": func(p *corev1.PodTemplateSpec) { p.Labels = nil },
		"removed by admission":   func(p *corev1.PodTemplateSpec) { p.Spec.HostAliases = nil },
	} {
		t.Run(name, func(t *testing.T) {
			template := blueTemplate()
			hostaliases.Set(&template, apiAt("10.96.0.7"))
			change(&template)
			if hashOf(t, template) == hashOf(t, blueTemplate()) {
				t.Errorf("the hash leaves out %v", template.Spec.HostAliases)
			}
		})
	}
}
