// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package harness

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/countersign/countersign/controllers/signingkey"
	"github.com/countersign/countersign/test/framework"
)

// WriteClusterState saves all objects that the operator reads for the Release, as a file in the directory Record.
func (s *Shop) WriteClusterState(t *testing.T, file string) {
	t.Helper()
	var text bytes.Buffer
	add := func(resource, namespace, name string) { // An empty name stands for all objects.
		list, err := s.Admin.Resource(resource, namespace).List(framework.Context(), metav1.ListOptions{})
		framework.Must(t, err)
		for _, o := range list.Items {
			if name != "" && o.GetName() != name {
				continue
			}
			o.SetManagedFields(nil)
			raw, err := yaml.Marshal(o.Object)
			framework.Must(t, err)
			text.WriteString("---\n" + string(raw))
		}
	}
	add("namespaces", "", "kube-system")
	add("namespaces", "", s.Namespace)
	add("approvalpolicies", "", "")
	add("auditrecords", "", "")
	add("configmaps", framework.SystemNamespace, "countersign-trusted-keys")
	add("secrets", framework.SystemNamespace, signingkey.ConfigKeyName)
	const namespaced = "releases releaseindexes controllerrevisions deployments replicasets statefulsets cronjobs jobs pods " +
		"persistentvolumeclaims services endpointslices configmaps secrets"
	for resource := range strings.FieldsSeq(namespaced) {
		add(resource, s.Namespace, "")
	}
	framework.Must(t, os.WriteFile(filepath.Join(*Record, file), text.Bytes(), 0o600))
}
