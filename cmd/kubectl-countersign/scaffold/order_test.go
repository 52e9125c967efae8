// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
)

// server returns a blue/green Deployment with its Service, and with more fields for its container.
func server(name, inContainer string) string {
	return strings.Replace(deployment(name), "{name: app, ", "{"+inContainer+"name: app, ", 1) + service(name, name)
}

func calling(name string, backends ...string) string {
	return server(name, "args: ['http://"+strings.Join(backends, "', 'http://")+"'], ")
}

func recreated(manifests string) string {
	return strings.Replace(manifests, "spec: {template:", "spec: {strategy: {type: Recreate}, template:", 1)
}

func withServiceField(manifests, field string) string {
	return strings.Replace(manifests, "selector:", field+", selector:", 1)
}

func ingress(host, path, service string) string {
	backend := "{service: {name: " + service + ", port: {number: 80}}}"
	rule := "{host: '" + host + "', http: {paths: [{path: '" + path + "', backend: " + backend + "}]}}"
	return manifest("networking.k8s.io/v1", "Ingress", "name: "+service, "rules: ["+rule+"]")
}

func gatewayRoute(spec string) string {
	return manifest("gateway.networking.k8s.io/v1", "HTTPRoute", "name: shop", spec)
}

func parse(t *testing.T, text string) (release v1alpha2.Release) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &release); err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	return release
}

func orderOf(t *testing.T, input string) string {
	t.Helper()
	var names []string
	for _, workload := range parse(t, write(t, input, Options{})).Spec.Workloads {
		names = append(names, workload.Name)
	}
	return strings.Join(names, " ")
}

func TestOrder(t *testing.T) {
	a := server("a", "")
	b := server("b", "")
	c := server("c", "")
	namedPort := strings.Replace(b, "{port: 80,", "{name: http, port: 80,", 1)
	defaultBackend := manifest("networking.k8s.io/v1", "Ingress", "name: b", "defaultBackend: {service: {name: b, port: {name: http}}}")
	loadTest := strings.Replace(deployment("load"), "{name: app, ", "{args: ['http://b'], name: app, ", 1)
	const nodePort = "type: NodePort"
	for _, row := range []struct{ name, input, want string }{
		{"no hints", c + b + a, "a b c"},
		{"Ingress", a + b + ingress("", "/b", "b"), "b a"},
		{"default backend", a + namedPort + defaultBackend, "b a"},
		{"HTTPRoute", a + b + gatewayRoute("rules: [{backendRefs: [{name: b, port: 80}]}]"), "b a"},
		{"root before a subpath", a + b + ingress("", "/a", "a") + ingress("", "/", "b"), "b a"},
		{"caller among two roots", a + calling("b", "a") + ingress("a.example", "/", "a") + ingress("b.example", "/", "b"), "b a"},
		{"LoadBalancer", a + withServiceField(b, "type: LoadBalancer"), "b a"},
		{"NodePort", a + withServiceField(b, "type: NodePort"), "b a"},
		{"Ingress before a NodePort", withServiceField(a, "type: NodePort") + b + ingress("", "/b", "b"), "b a"},
		{"exposed data store", withServiceField(server("db", ""), "type: NodePort") + server("shop", ""), "shop db"},
		{"in-place entry point", a + recreated(b) + ingress("", "/", "b"), "b a"},
		{"entry point with a caller", calling("a", "b") + b + ingress("", "/", "b"), "a b"},
		{"chain", a + calling("b", "a") + calling("c", "b"), "c b a"},
		{"most calls", a + calling("b", "a") + c + calling("d", "a", "c"), "d b a c"},
		{"load generator", a + calling("b", "a") + loadTest, "b a load"},
		{"name of a frontend", a + server("shop-web", ""), "shop-web a"},
		{"in-place frontend", a + recreated(calling("b", "a")), "b a"},
		{"in-place frontend in a cycle", calling("a", "web") + recreated(calling("web", "a")), "web a"},
		{"consumer with a Service", server("shop", "") + calling("mail-worker", "shop"), "shop mail-worker"},
		{"in-place server with a database", recreated(calling("a", "db")) + server("db", "") + b, "b a db"},
		{"two frontends", a + withServiceField(b, nodePort) + withServiceField(server("c-front", ""), nodePort), "c-front b a"},
		{"admin UI", server("admin-ui", "") + b, "b admin-ui"},
		{"cycle", calling("a", "b") + calling("b", "a") + calling("c", "b"), "c a b"},
		{"link to the entry point", calling("a", "c") + calling("b", "a") + calling("c", "a", "b") + ingress("", "/", "c"), "c b a"},
	} {
		if got := orderOf(t, row.input); got != row.want {
			t.Errorf("%s: got %s, want %s", row.name, got, row.want)
		}
	}
}

func TestCalls(t *testing.T) {
	env := func(name, value string) string {
		return server("shop", "env: [{name: "+name+", value: '"+value+"'}], ")
	}
	from := func(source string) string {
		return server("shop", "env: [{name: API_HOST, valueFrom: {"+source+"}}], ")
	}
	object := func(kind, data string) string {
		return "---\napiVersion: v1\nkind: " + kind + "\nmetadata: {name: settings}\n" + data + "\n"
	}
	file := func(content string) string {
		mounting := deploymentWith("shop", "", "volumes: [{name: files, configMap: {name: settings}}]") + service("shop", "shop")
		return mounting + object("ConfigMap", "data: {app.conf: '"+content+"'}")
	}
	shared := object("ConfigMap", "data: {a: api, b: other, URL: 'http://api'}")
	backend := server("api", "")
	inProd := strings.ReplaceAll(backend, "{name: api}", "{name: api, namespace: prod}")

	for want, inputs := range map[string][]string{
		"shop api": {
			backend + env("X", "http://api/items"),
			backend + env("X", "api:8080"),
			backend + env("X", "api:$(PORT)"),
			backend + env("X", "dns:///api:50051"),
			backend + env("X", "amqp://user:secret@api"),
			backend + env("X", "http://api.prod"),
			backend + env("X", "api.prod.svc"),
			backend + env("X", "api.prod.svc.cluster.local."),
			backend + env("API_HOST", "api"),
			inProd + env("X", "http://api.prod:80"),
			inProd + env("X", "api.$(NAMESPACE).svc"),
			backend + server("shop", "command: [shop, --upstream, api], "),
			backend + server("shop", "args: ['--backend=api'], "),
			backend + server("shop", "args: ['ping ${API_HOST:-api}'], "),
			backend + server("shop", "envFrom: [{configMapRef: {name: settings}}], ") + shared,
			backend + from("configMapKeyRef: {name: settings, key: a}") + shared,
			backend + from("secretKeyRef: {name: settings, key: a}") + object("Secret", "data: {a: YXBp}"),
			backend + from("secretKeyRef: {name: settings, key: a}") + object("Secret", "stringData: {a: api}"),
			backend + file("upstream items { server api; }"),
			backend + file(`{"host": "api"}`),
		},
		"api shop": {
			backend + env("ROLE", "api"),
			backend + env("OTEL_SERVICE_NAME", "api"),
			backend + env("X", "http://example.com/api"),
			backend + env("X", "https://api.example.com:443"),
			backend + env("X", "https://api.com"),
			backend + env("X", "http://api-docs http://my-api:80"),
			backend + env("IMAGE", "api:1.2"),
			backend + env("IMAGE", "example.com/api:17"),
			inProd + env("X", "http://api.staging.svc"),
			backend + server("shop", "args: [server, api], "),
			backend + server("shop", "") + shared,
			backend + from("configMapKeyRef: {name: settings, key: b}") + shared,
			backend + from("configMapKeyRef: {name: absent, key: a}"),
			backend + file("# proxy_pass http://api;"),
		},
	} {
		for _, input := range inputs {
			if got := orderOf(t, input); got != want {
				t.Errorf("got %s, want %s for\n%s", got, want, input)
			}
		}
	}
}

func TestName(t *testing.T) {
	labeled := func(label string) string {
		return server("api", "") + strings.Replace(calling("site", "api"), "{name: site}", "{name: site, labels: {"+label+"}}", 1)
	}
	chart := labeled("helm.sh/chart: web-shop-1.2.0-rc.1")
	for _, row := range []struct{ name, input, flag, want string }{
		{"entry point", labeled(""), "", "site"},
		{"chart", chart, "", "web-shop"},
		{"chart of Helm 2", labeled("chart: shop-2-v0.1.0"), "", "shop-2"},
		{"chart without a version", labeled("chart: web-shop"), "", "web-shop"},
		{"chart name that is no DNS label", labeled("helm.sh/chart: Web_Shop-1.2.0"), "", "site"},
		{"existing Release", chart + existingRelease("{name: site}"), "", "store"},
		{"flag", chart + existingRelease("{name: site}"), "mall", "mall"},
	} {
		if got := parse(t, write(t, row.input, Options{Name: row.flag})).Name; got != row.want {
			t.Errorf("%s: got %s, want %s", row.name, got, row.want)
		}
	}
}

func TestEntryPoint(t *testing.T) {
	for _, row := range []struct {
		name, input, order string
		hasPreview         bool
	}{
		{"in-place frontend", server("helper", "") + recreated(calling("site", "helper")), "site helper", false},
		{"exposed backend", calling("core", "site") + server("site", "") + ingress("", "/", "site"), "core site", true},
	} {
		text := write(t, row.input, Options{Routes: []string{"/"}})
		release := parse(t, text)
		if release.Name != "site" || release.Spec.Checks.PostPromotion[0].Workload != "site" || orderOf(t, row.input) != row.order {
			t.Errorf("%s: want the name and the check of site, and the order %s in\n%s", row.name, row.order, text)
		}
		if strings.Contains(text, "site is in-place, so it has no preview") == row.hasPreview {
			t.Errorf("%s: wrong comment on the preview in\n%s", row.name, text)
		}
	}
}
