// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"regexp"
	"strings"
	"testing"
)

func TestProposedStrategy(t *testing.T) {
	// app returns a Deployment behind a Service.
	app := func(name, container, ports string) string {
		template := "template: {metadata: {labels: {app: " + name + "}}, spec: {containers: [{name: app, " + container + "}]}}"
		return manifest("apps/v1", "Deployment", "name: "+name, template) + serviceWith(name, name, ports)
	}
	withVolume := deploymentWith("shop", "", "volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]") + service("shop", "shop")
	claim := func(mode string) string {
		return manifest("v1", "PersistentVolumeClaim", "name: data", "accessModes: ["+mode+"]")
	}
	withoutPort := strings.Replace(twin, ", ports: [{name: http, containerPort: 8080}]", "", 1)
	const web = "{port: 80}"
	caller := func(address string) string { return app("site", "args: ['"+address+"']", web) }
	unnamed := app("shop", "", "{port: 7000}")

	for _, row := range []struct{ name, input, workload, strategy, reason string }{
		{"HTTP port", app("shop", "", web), "shop", "BlueGreen", "stateless HTTP"},
		{"port of a web framework", app("shop", "", "{port: 4567}"), "shop", "BlueGreen", "stateless HTTP"},
		{"named port", app("shop", "", "{name: grpc-api, port: 7000}"), "shop", "BlueGreen", "stateless HTTP"},
		{"appProtocol", app("shop", "", "{port: 7000, appProtocol: kubernetes.io/h2c}"), "shop", "BlueGreen", "stateless HTTP"},
		{"HTTP probe", app("shop", "readinessProbe: {httpGet: {port: 7000}}", "{port: 7000}"), "shop", "BlueGreen", "stateless HTTP"},
		{"gRPC probe", app("shop", "livenessProbe: {grpc: {port: 7000}}", "{port: 7000}"), "shop", "BlueGreen", "stateless HTTP"},
		{"HTTP and metrics", app("shop", "", "{name: metrics, port: 9090}, "+web), "shop", "BlueGreen", "stateless HTTP"},
		{"flag for processes", app("shop", "args: [gunicorn, --workers, '4']", web), "shop", "BlueGreen", "stateless HTTP"},
		{"UI of a data store", app("kafka-ui", "image: kafka-ui:1", web), "kafka-ui", "BlueGreen", "stateless HTTP"},
		{"ReadWriteMany", withVolume + claim("ReadWriteMany"), "shop", "BlueGreen", "stateless HTTP"},
		{"beside a consumer with its labels", shop + withoutPort, "shop", "BlueGreen", "stateless HTTP"},
		{"existing BlueGreen", app("shop", "", "{port: 25}") + existingRelease("{name: shop}"), "shop", "BlueGreen", "existing Release"},
		{"HTTP URL", unnamed + caller("https://user:secret@shop:7000/items"), "shop", "BlueGreen", "stateless HTTP"},
		{"gRPC URL", unnamed + caller("grpc://shop"), "shop", "BlueGreen", "stateless HTTP"},
		{"called exporter", app("pdf-exporter", "", web) + caller("pdf-exporter:80"), "pdf-exporter", "BlueGreen", "stateless HTTP"},

		{"other URL", unnamed + caller("smtp://shop:7000"), "shop", "InPlace", "unknown"},
		{"URL of another port", unnamed + caller("http://shop:7001"), "shop", "InPlace", "unknown"},
		{"URL of a health check", unnamed + caller("http://shop:7000/healthz"), "shop", "InPlace", "unknown"},
		{"URL of a data store", app("solr", "", "{port: 8983}") + caller("http://solr:8983"), "solr", "InPlace", "data store"},
		{"exporter without a caller", app("node-exporter", "", web), "node-exporter", "InPlace", "only metrics"},
		{"scraped port", app("shop", "", "{name: http-metrics, port: 81}") + caller("shop:81"), "shop", "InPlace", "only metrics"},
		{"existing InPlace", shop + existingRelease("{name: shop, strategy: InPlace}"), "shop", "InPlace", "existing Release"},
		{"Recreate", deploymentWith("shop", "strategy: {type: Recreate}", "") + service("shop", "shop") + existingRelease("{name: shop}"),
			"shop", "InPlace", "Recreate"},
		{"no Service", deployment("shop") + existingRelease("{name: shop}"), "shop", "InPlace", "No Service"},
		{"consumer with the labels of a server", shop + withoutPort, "twin", "InPlace", "No Service"},
		{"shared Service", shop + twin, "shop", "InPlace", "shares its Services"},
		{"ReadWriteOnce", withVolume + claim("ReadWriteOnce"), "shop", "InPlace", "PersistentVolumeClaim"},
		{"ReadWriteOncePod", withVolume + claim("ReadWriteOncePod"), "shop", "InPlace", "PersistentVolumeClaim"},
		{"unknown claim", withVolume, "shop", "InPlace", "PersistentVolumeClaim"},
		{"image of a cache", app("shop", "image: 'example.com:5000/library/varnish:7@sha256:0'", web), "shop", "InPlace", "data store"},
		{"name of a cache", app("shop-cache", "", web), "shop-cache", "InPlace", "data store"},
		{"port of a data store", app("shop", "", "{name: http, port: 9200}"), "shop", "InPlace", "data store"},
		{"name of a consumer", app("shop-worker-mail", "", web), "shop-worker-mail", "InPlace", "queue consumer"},
		{"command of a consumer", app("shop", "command: [sh, -c, bundle exec sidekiq]", web), "shop", "InPlace", "queue consumer"},
		{"metrics port", app("shop", "", "{name: http-metrics, port: 8080}"), "shop", "InPlace", "only metrics"},
		{"metrics Service", deployment("shop") + service("shop-metrics", "shop"), "shop", "InPlace", "only metrics"},
		{"headless Service", strings.Replace(shop, "selector:", "clusterIP: None, selector:", 1), "shop", "InPlace", "headless"},
		{"probe of another port", app("shop", "readinessProbe: {httpGet: {port: 81}}", "{port: 25}"), "shop", "InPlace", "unknown"},
		{"Galera", app("shop", "image: mariadb", "{port: 4567}"), "shop", "InPlace", "data store"},
		{"cost of the doubt", unnamed, "shop", "InPlace", "call its old version"},
		{"UDP", app("shop", "", "{port: 443, protocol: UDP}"), "shop", "InPlace", "unknown"},
	} {
		t.Run(row.name, func(t *testing.T) {
			want := regexp.MustCompile(row.reason + `.*\n(  #.*\n){0,2}  - \{name: ` + row.workload + ", strategy: " + row.strategy + `\}`)
			if got := write(t, row.input, Options{}); !want.MatchString(got) {
				t.Errorf("want %s in\n%s", want, got)
			}
		})
	}
}

func TestReplacedPods(t *testing.T) {
	const volumes = "volumes: [{name: uploads, emptyDir: {}}, {name: files, configMap: {name: files}}, {name: tmp, emptyDir: {}}]"
	inPlace := deploymentWith("mail", "", volumes)
	got := write(t, deploymentWith("shop", "", volumes)+service("shop", "shop")+api+inPlace, Options{})
	if !strings.Contains(got, "Workload shop then loses the files in its emptyDir: uploads, tmp.") || strings.Count(got, "emptyDir") != 1 {
		t.Errorf("want only the emptyDir volumes of shop in\n%s", got)
	}
	if got := write(t, inPlace, Options{}); strings.Contains(got, "replaces") {
		t.Errorf("want nothing about blue/green Pods in\n%s", got)
	}
}

func TestDataStoreWithoutPersistentVolume(t *testing.T) {
	store := func(volume string) string {
		return deploymentWith("db", "", "volumes: ["+volume+"]") + service("db", "db")
	}
	for input, want := range map[string]bool{
		store(""):                           true,
		store("{name: data, emptyDir: {}}"): true,
		store("{name: data, persistentVolumeClaim: {claimName: data}}"): false,
		store("{name: data, hostPath: {path: /data}}"):                  false,
		deployment("mail"): false,
	} {
		if got := write(t, input, Options{}); strings.Contains(got, "loses its data when the first promotion") != want {
			t.Errorf("want the warning %t in\n%s", want, got)
		}
	}
}
