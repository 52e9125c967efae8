// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

// parts are the directories of config/ that belong to the installation.
var parts = []string{"crd", "rbac", "policy", "webhook", "manager", "default"}

// edit replaces text of a manifest with text of a template. The number of occurrences must be
// exact. A change of the manifest can then not silently break a value.
type edit struct {
	from, to string
	times    int
}

// everywhere applies to all manifests, with any number of occurrences.
var everywhere = edit{from: "countersign-system", to: "{{ .Release.Namespace }}"}

// edits are the replacements for each file in config/.
var edits = map[string][]edit{
	// An uninstallation must not delete Releases and their applications.
	"crd/bases/countersign.dev_releases.yaml":         {keep},
	"crd/bases/countersign.dev_approvalpolicies.yaml": {keep},
	"crd/bases/countersign.dev_checktemplates.yaml":   {keep},
	"crd/bases/countersign.dev_auditrecords.yaml":     {keep},
	"crd/bases/countersign.dev_releaseindexes.yaml":   {keep},
	"manager/operator.yaml":                           append(deployment("operator", "        - --metrics-bind-address=:8443\n", flags), volumes, bucketVariables),
	"rbac/account.yaml": {
		annotations("  name: countersign-operator\n", "serviceAccount.annotations"),
		annotations("  name: countersign-webhook\n", "webhook.serviceAccount.annotations"),
	},
	"manager/webhook.yaml": append(deployment("webhook", "        - --memory-limit=$(MEMORY_LIMIT)\n", commonFlags), webhookVolumes,
		edit{from: "--webhook-port=9443", to: "--webhook-port={{ .Values.webhook.port }}", times: 1},
		edit{from: "containerPort: 9443", to: "containerPort: {{ .Values.webhook.port }}", times: 1},
		edit{from: "      serviceAccountName: countersign-webhook\n", to: `      serviceAccountName: countersign-webhook
      {{- if .Values.webhook.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
`, times: 1}),
	"webhook/configuration.yaml":             {onlyWatchedNamespaces},
	"policy/leave-before-deploying.yaml":     {keepHold},
	"policy/votes-are-personal.yaml":         {acceptedLogins, namesOfPeople},
	"policy/requests-name-their-sender.yaml": {acceptedLogins, namesOfPeople},
	"manager/network.yaml": {{
		from: "    - port: webhook\n      protocol: TCP\n",
		to: `    - port: webhook
      protocol: TCP
    {{- with .Values.networkPolicy.apiServers }}
    from:
    {{- range . }}
    - ipBlock:
        cidr: {{ . }}
    {{- end }}
    {{- end }}
`,
		times: 1,
	}, {
		from: "    - port: metrics\n      protocol: TCP\n",
		to: `    - port: metrics
      protocol: TCP
    {{- with .Values.networkPolicy.metricsNamespaces }}
    from:
    - namespaceSelector:
        matchExpressions:
        - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}
    {{- end }}
`,
		times: 2,
	}},
	"default/policy.yaml": {{
		from: "metadata:\n  name: default\n",
		to: `metadata:
  name: default
  annotations:
    helm.sh/hook: post-install
    helm.sh/hook-delete-policy: hook-failed
    # Argo CD would run this hook after each sync, and so reset a policy that its owners have edited.
    argocd.argoproj.io/hook: Skip
`,
		times: 1,
	}, {
		from: "  namespaces: [default]\n", to: "  namespaces: {{ toJson .Values.firstPolicy.namespaces }}\n", times: 1,
	}, {
		from: "    requiredApprovals: 1\n", to: "    requiredApprovals: {{ .Values.firstPolicy.approvals }}\n", times: 1,
	}, {
		from: "    approvers: RBAC\n", to: `    {{- with .Values.firstPolicy.groups }}
    groups: {{ toJson . }}
    {{- else }}
    approvers: RBAC
    {{- end }}
`, times: 1,
	}},
}

// keep tells Helm and Argo CD never to delete a CRD, even after crds.enabled is turned off, and not to report it as drift then. A
// client-side apply would store the whole CRD in an annotation.
// See https://argo-cd.readthedocs.io/en/stable/user-guide/sync-options/.
var keep = edit{from: "  annotations:\n    controller-gen", to: `  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false,ServerSideApply=true
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    controller-gen`, times: 1}

// keepHold lets the policy for held workloads and its binding outlast an uninstallation. They keep Helm's ownership metadata, so
// an installation with the same name and namespace adopts them.
var keepHold = edit{from: "\n  name: leave-before-deploying.countersign.dev\n", to: `
  name: leave-before-deploying.countersign.dev
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Delete=false
`, times: 2}

// onlyWatchedNamespaces keeps the API server from sending the Secrets and workloads of other namespaces to the webhook.
var onlyWatchedNamespaces = edit{from: governedSelector, to: governedSelector + `    {{- with .Values.watchNamespaces }}
    matchExpressions:
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ append . "countersign-probe" | toJson }}}
    {{- end }}
`, times: 16}

const governedSelector = "    matchLabels:\n      admission.countersign.dev/governed: \"true\"\n"

// renamedKinds follow the value fullnameOverride. The admission policies and the operator refer to other objects by name.
var renamedKinds = []string{"Deployment", "PodDisruptionBudget", "NetworkPolicy"}

// volumes mounts the Secrets for notifications and for chats, and the volumes of the values. Each Secret is
// mounted as a directory, so that a new key or channel needs no restart.
var volumes = edit{from: "      terminationGracePeriodSeconds", to: `        {{- if or .Values.notifications.url $chat .Values.operator.extraVolumeMounts }}
        volumeMounts:
        {{- if $chat }}
        - {name: chat, mountPath: /etc/countersign/chat, readOnly: true}
        {{- end }}
        {{- if .Values.notifications.url }}
        - {name: notifications, mountPath: /etc/countersign/notifications, readOnly: true}
        {{- end }}
        {{- range .Values.operator.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
        {{- end }}
      {{- if or .Values.notifications.url $chat .Values.operator.extraVolumes }}
      volumes:
      {{- if $chat }}
      - {name: chat, secret: {secretName: {{ quote (.Values.chat.secret | default "countersign-chat") }}}}
      {{- end }}
      {{- if .Values.notifications.url }}
      - {name: notifications, secret: {secretName: {{ quote .Values.notifications.secret }}}}
      {{- end }}
      {{- range .Values.operator.extraVolumes }}
      - {{ toJson . }}
      {{- end }}
      {{- end }}
      terminationGracePeriodSeconds`, times: 1}

var webhookVolumes = edit{from: "      terminationGracePeriodSeconds", to: `        {{- with .Values.webhook.extraVolumeMounts }}
        volumeMounts: {{ toJson . }}
        {{- end }}
      {{- with .Values.webhook.extraVolumes }}
      volumes: {{ toJson . }}
      {{- end }}
      terminationGracePeriodSeconds`, times: 1}

// annotations adds the annotations of a value after a line of an object's metadata.
func annotations(line, value string) edit {
	indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
	return edit{from: line, to: line + indent + "{{- with .Values." + value + " }}\n" + indent + "annotations: {{ toJson . }}\n" + indent + "{{- end }}\n", times: 1}
}

// bucketVariables has the credentials of the bucket. The Secret is optional, because rollbacks need a running operator.
var bucketVariables = edit{from: "        env:\n", to: `        {{- with .Values.audit.secret }}
        envFrom:
        - secretRef: {name: {{ quote . }}, optional: true}
        {{- end }}
        env:
`, times: 1}

// acceptedLogins replaces the default of internal/approval/identity.
var acceptedLogins = edit{
	from: `{"authentication.kubernetes.io/credential-id":"JTI=","countersign.dev/login":""}`, to: `{{ include "countersign.logins" . }}`, times: 1,
}

// namesOfPeople replaces the defaults of internal/approval/identity.
var namesOfPeople = edit{
	from:  "r'([^:/@]+:)?[^:/@]+@[^:/@]+'\n  - name: automation\n    expression: r''",
	to:    "r'{{ include \"countersign.people\" . }}'\n  - name: automation\n    expression: r'{{ .Values.automation }}'",
	times: 1,
}

const loginsFlag = `        {{- if or .Values.platform .Values.logins .Values.trustImpersonation }}
        - '--logins={{ include "countersign.logins" . }}'
        {{- end }}
        {{- if or .Values.platform .Values.people }}
        - '--people={{ include "countersign.people" . }}'
        {{- end }}
        {{- with .Values.automation }}
        - '--automation={{ . }}'
        {{- end }}
`

const webFlag = `        {{- if .Values.web.enabled }}
        - --web-url={{ .Values.web.url }}
        {{- end }}
`

const logLevel = `        {{- with .Values.logLevel }}
        - --zap-log-level={{ . }}
        {{- end }}
`

const commonFlags = logLevel + loginsFlag + webFlag + `        {{- with .Values.watchNamespaces }}
        - --watch-namespaces={{ join "," . }}
        {{- end }}
`

const flags = commonFlags + `        {{- with .Values.operator.keyAge }}
        - --key-age={{ . }}
        {{- end }}
        {{- with .Values.operator.workers }}
        - --workers={{ . }}
        {{- end }}
        {{- if eq (toString .Values.operator.registryLookups) "false" }}
        - --registry-lookups=false
        {{- end }}
        {{- with .Values.operator.qps }}
        - --kube-api-qps={{ . }}
        {{- end }}
        {{- with .Values.operator.keyOverlap }}
        - --key-overlap={{ . }}
        {{- end }}
        {{- with .Values.audit.bucket }}
        - --audit-bucket={{ . }}
        {{- end }}
        {{- with .Values.audit.maxSize }}
        - --audit-max-size={{ . }}
        {{- end }}
        {{- if .Values.audit.dropUnsaved }}
        - --audit-drop-unsaved
        {{- end }}
        {{- with .Values.traces.endpoint }}
        - --traces-endpoint={{ . }}
        {{- end }}
        {{- $chat := or .Values.chat.channels .Values.chat.secret }}
        {{- if $chat }}
        - --chat-file=/etc/countersign/chat/channels.yaml
        {{- end }}
        {{- with .Values.notifications }}
        {{- if .url }}
        - --notify-url={{ .url }}
        - --notify-key-file=/etc/countersign/notifications/key
        {{- if .ca }}
        - --notify-ca-file=/etc/countersign/notifications/ca.crt
        {{- end }}
        {{- with .reasons }}
        - --notify-reasons={{ join "," . }}
        {{- end }}
        {{- with .retryFor }}
        - --notify-retry-for={{ . }}
        {{- end }}
        {{- end }}
        {{- end }}
`

// deployment returns the edits of one of the two Deployments. last is the last argument in the
// manifest, after which flags are inserted.
func deployment(name, last, flags string) []edit {
	value := "{{ .Values." + name
	return []edit{
		{from: "  replicas: 2\n", to: "  replicas: " + value + ".replicas }}\n", times: 1},
		{from: "      priorityClassName: countersign\n", to: `      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
      {{- toYaml . | nindent 6 }}
      {{- end }}
`, times: 1},
		{from: "        image: countersign.local/operator:v0.6.0\n", to: `        image: {{ include "countersign.image" . }}
        {{- with .Values.image.pullPolicy }}
        imagePullPolicy: {{ . }}
        {{- end }}
`, times: 1},
		{from: "      labels:\n        app.kubernetes.io/name: countersign\n        app.kubernetes.io/component: " + name + "\n", to: `      labels: {{ include "countersign.labels" (list $ .Values.` + name + `.podLabels (dict "app.kubernetes.io/name" "countersign" "app.kubernetes.io/component" "` + name + `")) }}
      {{- with .Values.` + name + `.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
`, times: 1},
		{from: podSecurity, to: "      securityContext: {{ toJson .Values." + name + ".podSecurityContext }}\n", times: 1},
		{from: containerSecurity, to: "        securityContext: {{ toJson .Values." + name + ".containerSecurityContext }}\n", times: 1},
		{from: "        ports:\n", to: "        {{- range .Values." + name + ".extraEnv }}\n        - {{ toJson . }}\n        {{- end }}\n        ports:\n", times: 1},
		{from: last, to: last + flags + "        {{- range .Values." + name + ".extraArgs }}\n        - {{ quote . }}\n        {{- end }}\n", times: 1},
		{from: "      topologySpreadConstraints:\n", to: `      {{- with .Values.` + name + `.topologySpreadConstraints }}
      topologySpreadConstraints: {{ toJson . }}
      {{- else }}
      topologySpreadConstraints:
`, times: 1},
		{from: "      containers:\n", to: "      {{- end }}\n      containers:\n", times: 1},
		{from: resources, to: "        resources:\n          {{- toYaml .Values." + name + ".resources | nindent 10 }}\n", times: 1},
		{from: "      terminationGracePeriodSeconds: 30\n", to: `      terminationGracePeriodSeconds: 30
      {{- with .Values.` + name + `.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.` + name + `.tolerations }}
      tolerations:
      {{- toYaml . | nindent 6 }}
      {{- end }}
      {{- with .Values.` + name + `.affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
`, times: 1},
	}
}

const (
	podSecurity       = "      securityContext:\n        runAsNonRoot: true\n        seccompProfile:\n          type: RuntimeDefault\n"
	containerSecurity = "        securityContext:\n          allowPrivilegeEscalation: false\n          readOnlyRootFilesystem: true\n          capabilities:\n            drop: [ALL]\n"
)

// ownLabels matches the line metadata of an object, and the lines after it until its labels end.
var ownLabels = regexp.MustCompile(`(?m)^metadata:\n(  .*\n)*?  labels:\n(    .*\n)+`)

// withCommonLabels adds the value commonLabels to the labels of an object.
func withCommonLabels(document string) string {
	if own := ownLabels.FindString(document); own != "" {
		return strings.Replace(document, own, own+"    {{- with .Values.commonLabels }}{{ toYaml . | nindent 4 }}{{ end }}\n", 1)
	}
	return strings.Replace(document, "\nmetadata:\n", "\nmetadata:\n  {{- with .Values.commonLabels }}\n  labels: {{ toJson . }}\n  {{- end }}\n", 1)
}

const resources = "        resources:\n          requests:\n            cpu: 250m\n            memory: 64Mi\n" +
	"          limits:\n            memory: 256Mi\n"

// conditions decide by kind which objects the chart installs.
var conditions = map[string]string{
	"CustomResourceDefinition": ".Values.crds.enabled",
	"PodDisruptionBudget":      ".Values.podDisruptionBudget.enabled",
	"NetworkPolicy":            ".Values.networkPolicy.enabled",
	// If the policy exists, its owners may have changed it since an earlier installation.
	"ApprovalPolicy": `and .Values.firstPolicy.enabled (not (and (.Capabilities.APIVersions.Has "countersign.dev/v1alpha2/ApprovalPolicy") (lookup "countersign.dev/v1alpha2" "ApprovalPolicy" "" "default")))`,
}

// generate returns all generated files by their path in the repository.
func generate(root string) (map[string][]byte, error) {
	files, err := templates(root)
	if err != nil {
		return nil, err
	}
	schema, err := readSchema(filepath.Join(root, directory, "values.schema.json"))
	if err != nil {
		return nil, err
	}
	files[directory+"/values.yaml"] = []byte(schema.defaults())
	if err := watching(root, files); err != nil {
		return nil, err
	}
	name := "docs/reference/helm-values.md"
	page, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		return nil, err
	}
	if files[name], err = replaceTable(page, schema.table()); err != nil {
		return nil, err
	}
	name = directory + "/README.md"
	if page, err = os.ReadFile(filepath.Join(root, name)); err != nil {
		return nil, err
	}
	files[name], err = replaceTable(page, schema.table())
	return files, err
}

func templates(root string) (map[string][]byte, error) {
	files, done := map[string][]byte{}, map[string]bool{}
	for _, part := range parts {
		var list struct{ Resources []string }
		raw, err := os.ReadFile(filepath.Join(root, "config", part, "kustomization.yaml"))
		if err != nil {
			return nil, err
		}
		if err := yaml.Unmarshal(raw, &list); err != nil {
			return nil, fmt.Errorf("config/%s: %w", part, err)
		}
		for _, name := range list.Resources {
			if strings.HasPrefix(name, "../") {
				continue // already in parts
			}
			source := part + "/" + name
			raw, err := os.ReadFile(filepath.Join(root, "config", source))
			if err != nil {
				return nil, err
			}
			text, err := template(source, raw)
			if err != nil {
				return nil, err
			}
			files[directory+"/templates/config-"+part+"-"+filepath.Base(name)] = text
			done[source] = true
		}
	}
	for source := range edits {
		if !done[source] {
			return nil, fmt.Errorf("config/%s has edits, but is not part of the installation", source)
		}
	}
	return files, nil
}

// template converts a manifest to a template, with its comments.
func template(source string, manifest []byte) ([]byte, error) {
	text := strings.TrimPrefix(string(manifest), "---\n")
	if strings.Contains(text, "{{") {
		return nil, fmt.Errorf("config/%s contains {{, which Helm would evaluate", source)
	}
	for _, e := range edits[source] {
		if got := strings.Count(text, e.from); got != e.times {
			return nil, fmt.Errorf("config/%s contains the following text %d times, want %d; adapt edits in hack/gen/chart/generate.go:\n%s", source, got, e.times, e.from)
		}
		text = strings.ReplaceAll(text, e.from, e.to)
	}
	var out bytes.Buffer
	fmt.Fprintf(&out, "{{- /* Generated from config/%s. To change it, edit that file and run: make generate */}}\n", source)
	for _, document := range strings.Split(text, "\n---\n") {
		var o struct {
			Kind     string
			Metadata struct{ Name string }
		}
		// A template is not valid YAML, so search for the kind as text.
		for _, line := range strings.Split(document, "\n") {
			if kind, ok := strings.CutPrefix(line, "kind: "); ok {
				o.Kind = kind
			}
			if name, ok := strings.CutPrefix(line, "  name: "); ok && o.Metadata.Name == "" {
				o.Metadata.Name = name
			}
		}
		if o.Kind == "Namespace" && o.Metadata.Name == everywhere.from {
			continue // the chart's own namespace, which has to exist before
		}
		document = strings.ReplaceAll(strings.TrimSuffix(document, "\n"), everywhere.from, everywhere.to) + "\n"
		document = withCommonLabels(document)
		if slices.Contains(renamedKinds, o.Kind) {
			document = strings.Replace(document, "\n  name: countersign-", "\n  name: {{ include \"countersign.fullname\" . }}-", 1)
		}
		if source == "rbac/all-namespaces.yaml" { // templates/watch-namespaces.yaml has the RoleBindings
			document = "{{- if not .Values.watchNamespaces }}\n" + document + "{{- end }}\n"
		}
		if condition := conditions[o.Kind]; condition != "" {
			document = "{{- if " + condition + " }}\n" + document + "{{- end }}\n"
		}
		out.WriteString("---\n" + document)
	}
	return out.Bytes(), nil
}
