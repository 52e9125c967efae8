// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"helm.sh/helm/v4/pkg/chart/common"
	commonutil "helm.sh/helm/v4/pkg/chart/common/util"
	chart "helm.sh/helm/v4/pkg/chart/v2"
	"helm.sh/helm/v4/pkg/chart/v2/lint"
	"helm.sh/helm/v4/pkg/chart/v2/lint/support"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	release "helm.sh/helm/v4/pkg/release/v1"
	releaseutil "helm.sh/helm/v4/pkg/release/v1/util"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

const namespace = "countersign-system"

type object map[string]any

func (o object) key() string {
	m := o["metadata"].(map[string]any)
	return fmt.Sprint(o["kind"], " ", m["namespace"], "/", m["name"])
}

func load(t *testing.T) *chart.Chart {
	t.Helper()
	c, err := loader.Load(filepath.Join(root, directory))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// render returns the objects of the rendered chart by kind and name, and the notes.
func render(t *testing.T, namespace, values string) (map[string]object, string, error) {
	t.Helper()
	files, err := renderFiles(t, namespace, values)
	if err != nil {
		return nil, "", err
	}
	objects, notes := map[string]object{}, ""
	for name, text := range files {
		if strings.HasSuffix(name, "NOTES.txt") {
			notes = text
			continue
		}
		for _, document := range releaseutil.SplitManifests(text) {
			var o object
			if err := yaml.UnmarshalStrict([]byte(document), &o); err != nil {
				t.Fatalf("%s: %v\n%s", name, err, document)
			}
			if len(o) == 0 {
				continue
			}
			if _, twice := objects[o.key()]; twice {
				t.Errorf("%s is rendered twice", o.key())
			}
			objects[o.key()] = o
		}
	}
	return objects, notes, nil
}

func renderFiles(t *testing.T, namespace, values string) (map[string]string, error) {
	t.Helper()
	var v map[string]any
	if err := yaml.UnmarshalStrict([]byte(values), &v); err != nil {
		t.Fatal(err)
	}
	c := load(t)
	all, err := commonutil.ToRenderValues(c, v, common.ReleaseOptions{Name: "countersign", Namespace: namespace, IsInstall: true, Revision: 1}, common.DefaultCapabilities)
	if err != nil {
		return nil, err
	}
	return engine.Render(c, all)
}

func mustRender(t *testing.T, values string) map[string]object {
	t.Helper()
	objects, _, err := render(t, namespace, values)
	if err != nil {
		t.Fatal(err)
	}
	return objects
}

// kustomize returns the objects of kustomizations, as kubectl apply -k would send them.
func kustomize(t *testing.T, directories ...string) map[string]object {
	t.Helper()
	objects := map[string]object{}
	for _, d := range directories {
		built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), filepath.Join(root, d))
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range built.Resources() {
			raw, err := r.MarshalJSON()
			if err != nil {
				t.Fatal(err)
			}
			var o object
			if err := json.Unmarshal(raw, &o); err != nil {
				t.Fatal(err)
			}
			objects[o.key()] = o
		}
	}
	return objects
}

// TestSame checks that the chart with default values is the same as config/crd and config/default.
// Exceptions are the namespace, which has to exist before helm install, and the annotations for Helm and Argo CD.
func TestSame(t *testing.T) {
	want := kustomize(t, "config/crd", "config/default")
	for key := range kustomize(t, "config/default") {
		if strings.HasPrefix(key, "CustomResourceDefinition ") {
			t.Errorf("deleting config/default would delete %s and all Releases", key)
		}
	}
	own := object{"kind": "Namespace", "metadata": map[string]any{"name": namespace}}.key()
	if _, there := want[own]; !there {
		t.Error("config/default has no namespace")
	}
	delete(want, own)
	got := mustRender(t, "")
	for _, o := range got {
		withoutHelm(o)
	}
	if len(want) < 40 {
		t.Fatalf("kustomize gives %d objects", len(want))
	}
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if !reflect.DeepEqual(normal(t, got[key]), normal(t, want[key])) {
			t.Errorf("%s in the chart is\n%s\nand in the kustomization\n%s", key, text(t, got[key]), text(t, want[key]))
		}
		delete(got, key)
	}
	for key := range got {
		t.Errorf("%s is only in the chart", key)
	}
}

func withoutHelm(o object) {
	m := o["metadata"].(map[string]any)
	annotations, _ := m["annotations"].(map[string]any)
	for name := range annotations {
		if strings.HasPrefix(name, "helm.sh/") || strings.HasPrefix(name, "argocd.argoproj.io/") {
			delete(annotations, name)
		}
	}
	if len(annotations) == 0 {
		delete(m, "annotations")
	}
}

// normal converts all numbers to the same type.
func normal(t *testing.T, o object) (out any) {
	t.Helper()
	raw, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(raw, &out); err != nil {
		t.Fatal(err)
	}
	return out
}

func text(t *testing.T, o object) string {
	t.Helper()
	raw, err := yaml.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw[:min(len(raw), 4000)])
}

// TestGenerated checks that the generated files are up to date.
func TestGenerated(t *testing.T) {
	files, err := generate(root)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range files {
		got, err := os.ReadFile(filepath.Join(root, name))
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is outdated (%v); run: make generate", name, err)
		}
	}
	there, err := filepath.Glob(filepath.Join(root, directory, "templates", "config-*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range there {
		if _, made := files[directory+"/templates/"+filepath.Base(file)]; !made {
			t.Errorf("the source of %s was deleted; run: make generate", filepath.Base(file))
		}
	}
}

// CRDs and admission policies follow the Kubernetes convention of a domain as the suffix.
func TestClusterScopedNamesAreOurs(t *testing.T) {
	for _, o := range mustRender(t, "firstPolicy: {groups: [qa]}") {
		name := at(o, "metadata.name").(string)
		isOurs := strings.HasPrefix(name, "countersign") || strings.HasSuffix(name, ".countersign.dev") || o["kind"] == "ApprovalPolicy"
		if at(o, "metadata.namespace") == nil && !isOurs {
			t.Errorf("%s can collide with an object of another chart", o.key())
		}
	}
}

// The docs explain each resource that a namespace-scoped installation can access in the whole cluster.
func TestClusterWidePermissionsAreDocumented(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs/security/permissions.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "## Cluster-wide permissions")
	table, _, _ = strings.Cut(table, "\n## ")
	objects := mustRender(t, "watchNamespaces: [shop]")
	for _, binding := range objects {
		if binding["kind"] != "ClusterRoleBinding" {
			continue
		}
		role := objects[fmt.Sprint("ClusterRole <nil>/", at(binding, "roleRef.name"))]
		for _, rule := range role["rules"].([]any) {
			for _, resource := range at(rule, "resources").([]any) {
				if !strings.Contains(table, fmt.Sprintf("`%s`", resource)) {
					t.Errorf("the table lacks %s of %s", resource, role.key())
				}
			}
		}
	}
}

func TestAnotherNamespace(t *testing.T) {
	files, err := renderFiles(t, "release-tools", "")
	if err != nil {
		t.Fatal(err)
	}
	named := 0
	for name, text := range files {
		if strings.Contains(text, namespace) {
			t.Errorf("%s still contains %s", name, namespace)
		}
		named += strings.Count(text, "'system:serviceaccount:release-tools:countersign-operator'")
	}
	if named < 9 {
		t.Errorf("%d policies name the operator, want at least 9", named)
	}
}

// at returns the value at a path such as spec.template.spec.containers.0.image.
func at(o any, path string) any {
	for step := range strings.SplitSeq(path, ".") {
		switch v := o.(type) {
		case object:
			o = v[step]
		case map[string]any:
			o = v[step]
		case []any:
			var n int
			if _, err := fmt.Sscan(step, &n); err != nil || n >= len(v) {
				return nil
			}
			o = v[n]
		default:
			return nil
		}
	}
	return o
}

const (
	operatorDeployment = "Deployment " + namespace + "/countersign-operator"
	webhookDeployment  = "Deployment " + namespace + "/countersign-webhook"
	container          = "spec.template.spec.containers.0."
	pod                = "spec.template.spec."
)

// TestValues sets each value of the chart and checks its effect.
func TestValues(t *testing.T) {
	digest := "sha256:" + strings.Repeat("a", 64)
	both := []string{operatorDeployment, webhookDeployment}
	web := []string{"Deployment " + namespace + "/countersign-web"}
	const on = "web: {enabled: true, url: 'https://a.example.com', issuer: 'https://b.example.com', clientID: c, "
	tried := map[string]bool{"global": true}
	all := slices.Concat(both, web)
	type row struct {
		value, yaml string
		in          []string
		path        string
		want        string // JSON; empty means that the objects must be missing
	}
	var rows []row
	var accounts []string
	for i, name := range []string{"operator", "webhook", "web"} {
		accounts = append(accounts, "ServiceAccount "+namespace+"/countersign-"+name)
		for _, r := range [][4]string{
			{"podLabels", "{a: b}", "spec.template.metadata.labels.a", `"b"`},
			{"podAnnotations", "{a: b}", "spec.template.metadata.annotations", `{"a":"b"}`},
			{"podSecurityContext", "{runAsUser: 7, seccompProfile: null}", pod + "securityContext", `{"runAsNonRoot":true,"runAsUser":7}`},
			{"containerSecurityContext", "{runAsGroup: 7}", container + "securityContext.runAsGroup", `7`},
			{"extraArgs", "[--a=b]", container + "args." + []string{"7", "5", "12"}[i], `"--a=b"`},
			{"extraVolumes", "[{name: a}]", pod + "volumes." + []string{"0", "0", "2"}[i], `{"name":"a"}`},
			{"extraVolumeMounts", "[{name: a}]", container + "volumeMounts." + []string{"0", "0", "2"}[i], `{"name":"a"}`},
			{"topologySpreadConstraints", "[{topologyKey: zone}]", pod + "topologySpreadConstraints", `[{"topologyKey":"zone"}]`},
			{"extraEnv", "[{name: A, value: b}]", container + "env." + []string{"4", "2", "1"}[i], `{"name":"A","value":"b"}`},
		} {
			begin := []string{"operator: {", "webhook: {", on}[i]
			rows = append(rows, row{name + "." + r[0], begin + r[0] + ": " + r[1] + "}", all[i : i+1], r[2], r[3]})
		}
	}
	ingress := []string{"Ingress " + namespace + "/countersign-web"}
	rows = append(rows, []row{
		{"web.ingress.enabled", on + "ingress: {enabled: true}}", ingress, "spec.rules.0.host", `"a.example.com"`},
		{"web.ingress.className", on + "ingress: {enabled: true, className: a}}", ingress, "spec.ingressClassName", `"a"`},
		{"web.ingress.annotations", on + "ingress: {enabled: true, annotations: {a: b}}}", ingress, "metadata.annotations", `{"a":"b"}`},
		{"web.ingress.tlsSecretName", on + "ingress: {enabled: true, tlsSecretName: a}}", ingress, "spec.tls.0.secretName", `"a"`},
		{"fullnameOverride", on + "}\nfullnameOverride: gate", []string{"Deployment " + namespace + "/gate-web"}, pod + "serviceAccountName", `"gate-web"`},
		{"fullnameOverride", "fullnameOverride: gate", []string{"Deployment " + namespace + "/gate-operator"}, pod + "serviceAccountName", `"countersign-operator"`},
		{"crds.enabled", "crds: {enabled: false}", []string{"CustomResourceDefinition <nil>/releases.countersign.dev"}, "", ""},
		{"watchNamespaces", "watchNamespaces: [a, b]", both[:1], container + "args.7", `"--watch-namespaces=a,b"`},
		{"watchNamespaces", "watchNamespaces: [a, b]", both[1:], container + "args.5", `"--watch-namespaces=a,b"`},
		{"watchNamespaces", "watchNamespaces: [a]", []string{"RoleBinding a/countersign-operator-workloads"}, "roleRef.name", `"countersign-operator-workloads"`},
		{"watchNamespaces", "watchNamespaces: [a]", []string{"ClusterRoleBinding <nil>/countersign-operator-workloads"}, "", ""},
	}...)
	byDefault := mustRender(t, "")
	for _, row := range append(rows, []row{
		{"image.repository", "image: {repository: example.com/a/b}", both, container + "image", `"example.com/a/b:v0.6.0"`},
		{"image.registry", on + "}\nimage: {registry: 'registry.example.com:5000/mirror', repository: example.com/a/b}", all, container + "image", `"registry.example.com:5000/mirror/a/b:v0.6.0"`},
		{"image.registry", "image: {registry: registry.example.com, repository: a/b}", both, container + "image", `"registry.example.com/a/b:v0.6.0"`},
		{"commonLabels", on + "}\ncommonLabels: {team: a}", all, "spec.template.metadata.labels.team", `"a"`},
		{"serviceAccount.annotations", "serviceAccount: {annotations: {a: b}}", accounts[:1], "metadata.annotations", `{"a":"b"}`},
		{"webhook.serviceAccount.annotations", "webhook: {serviceAccount: {annotations: {a: b}}}", accounts[1:2], "metadata.annotations", `{"a":"b"}`},
		{"web.serviceAccount.annotations", on + "serviceAccount: {annotations: {a: b}}}", accounts[2:], "metadata.annotations", `{"a":"b"}`},
		{"operator.extraVolumes", "operator: {extraVolumes: [{name: ca}]}", both[:1], pod + "volumes", `[{"name":"ca"}]`},
		{"operator.extraVolumeMounts", "operator: {extraVolumeMounts: [{name: ca}]}\nnotifications: {url: 'https://hooks.example.com/x'}", both[:1], container + "volumeMounts.1", `{"name":"ca"}`},
		{"trustImpersonation", "trustImpersonation: true", both[1:], container + "args.5", `"--logins={\"authentication.kubernetes.io/credential-id\":\"JTI=\",\"countersign.dev/login\":\"\",\"impersonation\":\"\"}"`},
		{"image.tag", "image: {tag: v2}", both, container + "image", `"countersign.local/operator:v2"`},
		{"image.digest", "image: {digest: '" + digest + "'}", both, container + "image", `"countersign.local/operator@` + digest + `"`},
		{"image.pullPolicy", "image: {pullPolicy: Never}", both, container + "imagePullPolicy", `"Never"`},
		{"imagePullSecrets", "imagePullSecrets: [{name: pull}]", both, pod + "imagePullSecrets", `[{"name":"pull"}]`},
		{"operator.replicas", "operator: {replicas: 3}", both[:1], "spec.replicas", `3`},
		{"operator.resources", "operator: {resources: {limits: {memory: 1Gi}}}", both[:1], container + "resources.limits", `{"memory":"1Gi"}`},
		{"operator.nodeSelector", "operator: {nodeSelector: {a: b}}", both[:1], pod + "nodeSelector", `{"a":"b"}`},
		{"operator.tolerations", "operator: {tolerations: [{key: a, operator: Exists}]}", both[:1], pod + "tolerations", `[{"key":"a","operator":"Exists"}]`},
		{"operator.affinity", "operator: {affinity: {nodeAffinity: {a: [b]}}}", both[:1], pod + "affinity", `{"nodeAffinity":{"a":["b"]}}`},
		{"operator.keyAge", "operator: {keyAge: 24h}", both[:1], container + "args.7", `"--key-age=24h"`},
		{"operator.keyOverlap", "operator: {keyOverlap: 48h}", both[:1], container + "args.7", `"--key-overlap=48h"`},
		{"operator.workers", "operator: {workers: 64}", both[:1], container + "args.7", `"--workers=64"`},
		{"operator.registryLookups", "operator: {registryLookups: false}", both[:1], container + "args.7", `"--registry-lookups=false"`},
		{"operator.qps", "operator: {qps: 400}", both[:1], container + "args.7", `"--kube-api-qps=400"`},
		{"web.enabled", on + "}", web, pod + "automountServiceAccountToken", `false`},
		{"web.url", on + "}", web, container + "args.0", `"--url=https://a.example.com"`},
		{"web.issuer", on + "}", web, container + "args.1", `"--issuer=https://b.example.com"`},
		{"web.clientID", on + "}", web, container + "args.2", `"--client-id=c"`},
		{"web.scopes", on + "scopes: [a, b]}", web, container + "args.3", `"--scopes=a b"`},
		{"web.accessToken", on + "accessToken: true}", web, container + "args.4", `"--access-token=true"`},
		{"web.clusterName", on + "clusterName: 'eu: 1'}", web, container + "args.5", `"--cluster-name=eu: 1"`},
		{"web.namespaces", on + "namespaces: [a, b]}", web, container + "args.6", `"--namespaces=a b"`},
		{"web.secret", on + "secret: s}", web, pod + "volumes.0.secret.secretName", `"s"`},
		{"web.replicas", on + "replicas: 3}", web, "spec.replicas", `3`},
		{"web.resources", on + "resources: {limits: {memory: 1Gi}}}", web, container + "resources.limits", `{"memory":"1Gi"}`},
		{"web.nodeSelector", on + "nodeSelector: {a: b}}", web, pod + "nodeSelector", `{"a":"b"}`},
		{"web.tolerations", on + "tolerations: [{key: a}]}", web, pod + "tolerations", `[{"key":"a"}]`},
		{"web.url", on + "}", both[:1], container + "args.7", `"--web-url=https://a.example.com"`},
		{"web.url", on + "}", both[1:], container + "args.5", `"--web-url=https://a.example.com"`},
		{"web.ingressNamespaces", on + "ingressNamespaces: [a]}", []string{"NetworkPolicy " + namespace + "/countersign-web"}, "spec.ingress.1.from.0.namespaceSelector.matchExpressions.0.values", `["a"]`},
		{"webhook.replicas", "webhook: {replicas: 3}", both[1:], "spec.replicas", `3`},
		{"webhook.resources", "webhook: {resources: {limits: {memory: 1Gi}}}", both[1:], container + "resources.limits", `{"memory":"1Gi"}`},
		{"webhook.nodeSelector", "webhook: {nodeSelector: {a: b}}", both[1:], pod + "nodeSelector", `{"a":"b"}`},
		{"webhook.tolerations", "webhook: {tolerations: [{key: a, operator: Exists}]}", both[1:], pod + "tolerations", `[{"key":"a","operator":"Exists"}]`},
		{"webhook.affinity", "webhook: {affinity: {nodeAffinity: {a: [b]}}}", both[1:], pod + "affinity", `{"nodeAffinity":{"a":["b"]}}`},
		{"webhook.port", "webhook: {port: 10250}", both[1:], container + "args.3", `"--webhook-port=10250"`},
		{"webhook.port", "webhook: {port: 10250}", both[1:], container + "ports.0.containerPort", `10250`},
		{"webhook.hostNetwork", "webhook: {hostNetwork: true}", both[1:], pod + "hostNetwork", `true`},
		{"platform", "platform: eks", both[:1], container + "args.7", `"--logins={\"arn\":\"arn:\",\"authentication.kubernetes.io/credential-id\":\"JTI=\",\"countersign.dev/login\":\"\"}"`},
		{"platform", "platform: eks", []string{"ValidatingAdmissionPolicy <nil>/votes-are-personal.countersign.dev"}, "spec.variables.3.expression", `"{\"arn\":\"arn:\",\"authentication.kubernetes.io/credential-id\":\"JTI=\",\"countersign.dev/login\":\"\"}"`},
		{"platform", "platform: certificates", both[1:], container + "args.5", `"--logins={\"authentication.kubernetes.io/credential-id\":\"\",\"countersign.dev/login\":\"\"}"`},
		{"logins", "logins: {example.com/mfa: 'yes'}", both[1:], container + "args.5", `"--logins={\"authentication.kubernetes.io/credential-id\":\"JTI=\",\"countersign.dev/login\":\"\",\"example.com/mfa\":\"yes\"}"`},
		{"platform", "platform: certificates", both[1:], container + "args.6", `"--people=([^:/@]+:)?[^:/@]+@[^:/@]+|[^:/]+"`},
		{"people", `people: 'sso:.+\.x'`, both[:1], container + "args.7", `"--people=sso:.+\\.x"`},
		{"people", `people: 'sso:.+\.x'`, []string{"ValidatingAdmissionPolicy <nil>/votes-are-personal.countersign.dev"}, "spec.variables.5.expression", `"r'sso:.+\\.x'"`},
		{"automation", "automation: ci-.*", both[1:], container + "args.5", `"--automation=ci-.*"`},
		{"automation", "automation: ci-.*", []string{"ValidatingAdmissionPolicy <nil>/requests-name-their-sender.countersign.dev"}, "spec.variables.5.expression", `"r'ci-.*'"`},
		{"logLevel", "logLevel: debug", both[:1], container + "args.7", `"--zap-log-level=debug"`},
		{"logLevel", "logLevel: debug", both[1:], container + "args.5", `"--zap-log-level=debug"`},
		{"priorityClassName", "priorityClassName: mine", both, pod + "priorityClassName", `"mine"`},
		{"podDisruptionBudget.enabled", "podDisruptionBudget: {enabled: false}", []string{
			"PodDisruptionBudget " + namespace + "/countersign-operator", "PodDisruptionBudget " + namespace + "/countersign-webhook"}, "", ""},
		{"networkPolicy.enabled", "networkPolicy: {enabled: false}", []string{
			"NetworkPolicy " + namespace + "/countersign-operator", "NetworkPolicy " + namespace + "/countersign-webhook"}, "", ""},
		{"networkPolicy.apiServers", "networkPolicy: {apiServers: [10.0.0.1/32, 'fd00::1/128']}", []string{"NetworkPolicy " + namespace + "/countersign-webhook"},
			"spec.ingress.0", `{"from":[{"ipBlock":{"cidr":"10.0.0.1/32"}},{"ipBlock":{"cidr":"fd00::1/128"}}],"ports":[{"port":"webhook","protocol":"TCP"}]}`},
		{"networkPolicy.metricsNamespaces", "networkPolicy: {metricsNamespaces: [monitoring]}", []string{"NetworkPolicy " + namespace + "/countersign-operator"},
			"spec.ingress.0.from.0.namespaceSelector.matchExpressions.0.values", `["monitoring"]`},
		{"networkPolicy.metricsNamespaces", "networkPolicy: {metricsNamespaces: [monitoring]}", []string{"NetworkPolicy " + namespace + "/countersign-webhook"},
			"spec.ingress.1.from.0.namespaceSelector.matchExpressions.0.values", `["monitoring"]`},
		{"firstPolicy.enabled", "firstPolicy: {enabled: false}", []string{"ApprovalPolicy <nil>/default"}, "", ""},
		{"firstPolicy.namespaces", "firstPolicy: {namespaces: [shop, till]}", []string{"ApprovalPolicy <nil>/default"}, "spec.namespaces", `["shop","till"]`},
		{"firstPolicy.approvals", "firstPolicy: {approvals: 2}", []string{"ApprovalPolicy <nil>/default"}, "spec.rules.0.requiredApprovals", `2`},
		{"firstPolicy.groups", "firstPolicy: {groups: [qa]}", []string{"ApprovalPolicy <nil>/default"}, "spec.rules.0", `{"canVeto":true,"groups":["qa"],"name":"approver","requiredApprovals":1}`},
		{"firstPolicy.groups", "firstPolicy: {namespaces: [shop], groups: ['team:qa']}", []string{"RoleBinding shop/countersign-approvers", "ClusterRoleBinding <nil>/countersign-approvers"}, "subjects.0.name", `"team:qa"`},
		{"serviceMonitor.enabled", "serviceMonitor: {enabled: true}", []string{"ServiceMonitor " + namespace + "/countersign"}, "spec.endpoints.0.tlsConfig.serverName", `"countersign-webhook.countersign-system.svc"`},
		{"serviceMonitor.labels", "serviceMonitor: {enabled: true, labels: {a: b}}", []string{"ServiceMonitor " + namespace + "/countersign"}, "metadata.labels", `{"a":"b"}`},
		{"serviceMonitor.interval", "serviceMonitor: {enabled: true, interval: 30s}", []string{"ServiceMonitor " + namespace + "/countersign"}, "spec.endpoints.0.interval", `"30s"`},
		{"audit.bucket", "audit: {bucket: 'https://s3.example.com/records/prod'}", both[:1], container + "args.7", `"--audit-bucket=https://s3.example.com/records/prod"`},
		{"audit.secret", "audit: {secret: s}", both[:1], container + "envFrom.0.secretRef.name", `"s"`},
		{"audit.maxSize", "audit: {maxSize: 1Gi}", both[:1], container + "args.7", `"--audit-max-size=1Gi"`},
		{"audit.dropUnsaved", "audit: {dropUnsaved: true}", both[:1], container + "args.7", `"--audit-drop-unsaved"`},
		{"traces.endpoint", "traces: {endpoint: 'http://collector:4318/v1/traces'}", both[:1], container + "args.7", `"--traces-endpoint=http://collector:4318/v1/traces"`},
		{"notifications.url", "notifications: {url: 'https://hooks.example.com/x'}", both[:1], container + "args.7", `"--notify-url=https://hooks.example.com/x"`},
		{"notifications.url", "notifications: {url: 'https://hooks.example.com/x'}", both[:1], container + "args.8", `"--notify-key-file=/etc/countersign/notifications/key"`},
		{"notifications.url", "notifications: {url: 'https://hooks.example.com/x'}", both[:1], container + "volumeMounts.0.mountPath", `"/etc/countersign/notifications"`},
		{"chat.channels", "chat: {channels: [{slack: 'https://hooks.example.com/x'}]}", both[:1], container + "args.7", `"--chat-file=/etc/countersign/chat/channels.yaml"`},
		{"chat.channels", "chat: {channels: [{slack: 'https://hooks.example.com/x'}]}", []string{"Secret " + namespace + "/countersign-chat"}, "metadata.name", `"countersign-chat"`},
		{"chat.secret", "chat: {secret: s}", both[:1], pod + "volumes.0.secret.secretName", `"s"`},
		{"notifications.secret", "notifications: {url: 'https://hooks.example.com/x', secret: s}", both[:1], pod + "volumes.0.secret.secretName", `"s"`},
		{"notifications.ca", "notifications: {url: 'https://hooks.example.com/x', ca: true}", both[:1], container + "args.9", `"--notify-ca-file=/etc/countersign/notifications/ca.crt"`},
		{"notifications.reasons", "notifications: {url: 'https://hooks.example.com/x', reasons: [RolledBack, ReleaseHalted]}", both[:1], container + "args.9", `"--notify-reasons=RolledBack,ReleaseHalted"`},
		{"notifications.retryFor", "notifications: {url: 'https://hooks.example.com/x', retryFor: 1h}", both[:1], container + "args.9", `"--notify-retry-for=1h"`},
		{"prometheusRule.enabled", "prometheusRule: {enabled: true}", []string{"PrometheusRule " + namespace + "/countersign"}, "spec.groups.0.name", `"countersign-releases"`},
		{"prometheusRule.labels", "prometheusRule: {enabled: true, labels: {a: b}}", []string{"PrometheusRule " + namespace + "/countersign"}, "metadata.labels", `{"a":"b"}`},
		{"dashboard.enabled", "dashboard: {enabled: true}", []string{"ConfigMap " + namespace + "/countersign-dashboard"}, "metadata.labels", `{"grafana_dashboard":"1"}`},
		{"dashboard.labels", "dashboard: {enabled: true, labels: {a: b}}", []string{"ConfigMap " + namespace + "/countersign-dashboard"}, "metadata.labels.a", `"b"`},
	}...) {
		tried[row.value] = true
		t.Run(row.yaml, func(t *testing.T) {
			got := mustRender(t, row.yaml)
			for _, key := range row.in {
				if row.want == "" {
					if byDefault[key] == nil || got[key] != nil {
						t.Errorf("%s exists by default: %v, with the value: %v", key, byDefault[key] != nil, got[key] != nil)
					}
					continue
				}
				value, err := json.Marshal(at(got[key], row.path))
				if err != nil || string(value) != row.want {
					t.Errorf("%s has %s at %s, want %s", key, value, row.path, row.want)
				}
				if previous, _ := json.Marshal(at(byDefault[key], row.path)); string(previous) == row.want {
					t.Errorf("%s has the same value by default", key)
				}
			}
		})
	}
	schema, err := readSchema(filepath.Join(root, directory, "values.schema.json"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names(schema, "") {
		if !tried[name] {
			t.Errorf("value %s has no test", name)
		}
	}
}

func names(p property, path string) (all []string) {
	for _, child := range p.Properties {
		name := strings.TrimPrefix(path+"."+child.name, ".")
		if child.isGroup() {
			all = append(all, names(child, name)...)
		} else {
			all = append(all, name)
		}
	}
	return all
}

// TestWrongValues checks that the message names the invalid value and the reason.
func TestWrongValues(t *testing.T) {
	for values, want := range map[string]string{
		"replicas: 3":                                   "'replicas' not allowed",
		"operator: {replica: 3}":                        "'replica' not allowed",
		"operator: {replicas: 0}":                       "/operator/replicas",
		"operator: {replicas: many}":                    "/operator/replicas",
		"operator: {resources: {limit: {}}}":            "'limit' not allowed",
		"operator: {keyAge: 90d}":                       "/operator/keyAge",
		"operator: {keyOverlap: week}":                  "/operator/keyOverlap",
		"webhook: {replicas: 11}":                       "/webhook/replicas",
		"webhook: {nodeSelector: {a: 1}}":               "/webhook/nodeSelector/a",
		"image: {digest: abc}":                          "/image/digest",
		"image: {repository: ''}":                       "/image/repository",
		"image: {tag: 'a b'}":                           "/image/tag",
		"image: {pullPolicy: Sometimes}":                "/image/pullPolicy",
		"imagePullSecrets: [pull]":                      "/imagePullSecrets/0",
		"web: {enabled: true}":                          "requires web.url",
		"web: {url: 'http://a.example.com'}":            "/web/url",
		"commonLabels: {app.kubernetes.io/name: a}":     "app.kubernetes.io/name",
		"logins: {impersonation: ''}":                   "impersonation",
		"logLevel: loud":                                "/logLevel",
		"podDisruptionBudget: {enabled: 'yes'}":         "/podDisruptionBudget/enabled",
		"networkPolicy: {apiServers: [kubernetes]}":     "/networkPolicy/apiServers/0",
		"firstPolicy: {create: true}":                   "'create' not allowed",
		"watchNamespaces: ['team-*']":                   "/watchNamespaces/0",
		"serviceMonitor: {enabled: true, interval: 30}": "/serviceMonitor/interval",
	} {
		t.Run(values, func(t *testing.T) {
			_, _, err := render(t, namespace, values)
			if err == nil {
				t.Fatal("the values are accepted")
			}
			if !strings.Contains(err.Error(), want) {
				t.Errorf("the error does not contain %s: %v", want, err)
			}
		})
	}
}

func TestNotes(t *testing.T) {
	for values, want := range map[string]string{
		"": "kubectl create rolebinding approvers -n default --clusterrole=countersign-release-approver", "firstPolicy: {enabled: false}": "kubectl get approvalpolicies",
	} {
		_, notes, err := render(t, "release-tools", values)
		if err != nil {
			t.Fatal(err)
		}
		for _, command := range []string{want, "kubectl rollout status deployment/countersign-operator deployment/countersign-webhook -n release-tools"} {
			if !strings.Contains(notes, "\n  "+command) {
				t.Errorf("the notes lack %s:\n%s", command, notes)
			}
		}
		if n := strings.Count(notes, "\n  kubectl "); n != 2 {
			t.Errorf("the notes have %d commands, want two:\n%s", n, notes)
		}
	}
}

func TestLint(t *testing.T) {
	linter := lint.RunAll(filepath.Join(root, directory), nil, namespace)
	for _, m := range linter.Messages {
		if m.Severity > support.InfoSev {
			t.Error(m)
		}
	}
	if len(linter.Messages) == 0 && linter.ChartDir == "" {
		t.Error("the linter checked nothing")
	}
}

// TestOrder checks the order of an uninstallation. The webhook configuration is deleted before the
// webhook, so that no request fails. The admission policies are deleted after the operator.
// Releases and their CustomResourceDefinitions remain.
func TestOrder(t *testing.T) {
	files, err := renderFiles(t, namespace, "")
	if err != nil {
		t.Fatal(err)
	}
	for name := range files {
		if strings.HasSuffix(name, "NOTES.txt") {
			delete(files, name)
		}
	}
	hooks, manifests, err := releaseutil.SortManifests(files, nil, releaseutil.UninstallOrder)
	if err != nil {
		t.Fatal(err)
	}
	if len(hooks) != 1 || hooks[0].Kind != "ApprovalPolicy" || !slices.Equal(hooks[0].Events, []release.HookEvent{release.HookPostInstall}) {
		t.Errorf("hooks are %+v, want only the first policy after an installation", hooks)
	} else if slices.Contains(hooks[0].DeletePolicies, release.HookBeforeHookCreation) {
		t.Error("an installation would delete an existing policy")
	}
	last := map[string]int{}
	first := map[string]int{}
	for n, m := range manifests {
		kind := m.Head.Kind
		last[kind] = n
		if _, seen := first[kind]; !seen {
			first[kind] = n
		}
		switch kept := m.Head.Metadata != nil && m.Head.Metadata.Annotations["helm.sh/resource-policy"] == "keep"; {
		case kind == "CustomResourceDefinition" && !kept:
			t.Errorf("%s would be deleted with all Releases", m.Head.Metadata.Name)
		case m.Head.Metadata != nil && m.Head.Metadata.Name == "leave-before-deploying.countersign.dev":
			if !kept {
				t.Errorf("without %s %s, an upgrade of a held application would deploy nothing", kind, m.Head.Metadata.Name)
			}
		case kind != "CustomResourceDefinition" && kept:
			t.Errorf("%s %s would remain", kind, m.Head.Metadata.Name)
		}
	}
	if last["MutatingWebhookConfiguration"] > first["Deployment"] {
		t.Error("the webhook is deleted before its configuration")
	}
	if first["ValidatingAdmissionPolicyBinding"] < last["Deployment"] || first["ValidatingAdmissionPolicy"] < last["Deployment"] {
		t.Error("the admission policies are deleted before the operator")
	}
}

// TestRecordFits checks that Helm's own record fits into a Secret, which can have 1 MiB. The record
// contains the chart and the rendered manifests.
func TestRecordFits(t *testing.T) {
	files, err := renderFiles(t, namespace, "")
	if err != nil {
		t.Fatal(err)
	}
	record, err := json.Marshal(map[string]any{"chart": load(t), "manifest": files})
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := z.Write(record); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if size := base64.StdEncoding.EncodedLen(b.Len()); size > 800<<10 {
		t.Errorf("Helm's record has about %d bytes, and a Secret can have 1048576", size)
	}
}

// TestPackage checks that the package does not depend on the modification times of the files.
func TestPackage(t *testing.T) {
	packed := func(written time.Time) []byte {
		copied, dist := filepath.Join(t.TempDir(), "countersign"), t.TempDir()
		if err := os.CopyFS(copied, os.DirFS(filepath.Join(root, directory))); err != nil {
			t.Fatal(err)
		}
		err := filepath.WalkDir(copied, func(path string, _ os.DirEntry, err error) error {
			if err != nil {
				return err
			}
			return os.Chtimes(path, written, written)
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := pack(copied, dist, "", ""); err != nil {
			t.Fatal(err)
		}
		packages, err := filepath.Glob(filepath.Join(dist, "countersign-*.tgz"))
		if err != nil || len(packages) != 1 {
			t.Fatalf("it wrote %v: %v", packages, err)
		}
		raw, err := os.ReadFile(packages[0])
		if err != nil {
			t.Fatal(err)
		}
		if c, err := loader.Load(packages[0]); err != nil || len(c.Templates) != len(load(t).Templates) {
			t.Errorf("the package is not a complete chart: %v", err)
		}
		return raw
	}
	if !bytes.Equal(packed(time.Unix(1e9, 0)), packed(time.Unix(1.5e9, 0))) {
		t.Error("the package contains the modification times of the files")
	}
}

// TestEdits checks that generate returns an error if an edit no longer matches its manifest.
// Otherwise, the chart would ignore a value.
func TestEdits(t *testing.T) {
	source := "manager/webhook.yaml"
	raw, err := os.ReadFile(filepath.Join(root, "config", source))
	if err != nil {
		t.Fatal(err)
	}
	for name, row := range map[string]struct{ from, to, want string }{
		"other replicas": {"  replicas: 2\n", "  replicas: 3\n", "0 times, want 1"},
		"two containers": {"        - --webhook-port=9443\n", "        - --webhook-port=9443\n        - --webhook-port=9443\n", "2 times, want 1"},
		"a template":     {"replicas: 2", "replicas: {{ 2 }}", "contains {{"},
	} {
		changed := strings.Replace(string(raw), row.from, row.to, 1)
		if _, err := template(source, []byte(changed)); err == nil || !strings.Contains(err.Error(), row.want) {
			t.Errorf("%s: error is %v", name, err)
		}
	}
}
