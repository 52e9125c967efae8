// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func deploymentManifest(name string) string {
	return "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: " + name + "}\n"
}

// helmSecret returns a revision of the Helm release shop, with a Deployment and a hook.
func helmSecret(t *testing.T, status, deployment string) *corev1.Secret {
	t.Helper()
	const hook = "apiVersion: batch/v1\nkind: Job\nmetadata: {name: migrate, annotations: {helm.sh/hook: pre-upgrade}}"
	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	fmt.Fprintf(writer, `{"manifest": %q, "hooks": [{"manifest": %q}]}`, deploymentManifest(deployment), hook)
	if err := writer.Close(); err != nil {
		t.Fatal(err)
	}
	labels := map[string]string{"owner": "helm", "name": "shop", "status": status}
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: deployment, Labels: labels},
		Data:       map[string][]byte{"release": base64.StdEncoding.AppendEncode(nil, compressed.Bytes())},
	}
}

func TestInit(t *testing.T) {
	s := sit(t, []client.Object{helmSecret(t, "failed", "broken"), helmSecret(t, "deployed", "web")})
	s.wants(t, nil, "init shop", true, "workloadRef: {name: web}", "workloadRef: {name: migrate}")
	s.wants(t, nil, "init wiki", false, "no deployed Helm release wiki")
	s.wants(t, strings.NewReader(deploymentManifest("api")), "init -f - --name store", true, "name: store", "{name: api}")
	s.wants(t, nil, "init", false, "either a Helm release or a file")
	s.wants(t, nil, "init shop -f -", false, "either a Helm release or a file")
}

func TestInitNeedsNoClusterForAFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "rendered.yaml")
	if err := os.WriteFile(file, []byte(deploymentManifest("web")), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := outputOf(t, "kubectl-countersign", "init", "-f", file); !strings.Contains(got, "workloadRef: {name: web}") {
		t.Errorf("init prints\n%s", got)
	}
}
