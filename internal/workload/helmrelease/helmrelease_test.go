// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package helmrelease

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"github.com/countersign/countersign/internal/server/memsize/memsizetest"
)

func secretData(release any) map[string][]byte {
	var packed bytes.Buffer
	writer := gzip.NewWriter(&packed)
	_ = json.NewEncoder(writer).Encode(release)
	_ = writer.Close()
	return map[string][]byte{"release": base64.StdEncoding.AppendEncode(nil, packed.Bytes())}
}

func withManifest(text string) map[string][]byte {
	return secretData(map[string]string{"manifest": text})
}

func TestMayHaveService(t *testing.T) {
	for want, manifests := range map[bool][]string{
		true: {
			"kind: Secret\n---\nkind: Service\nmetadata: {name: api}",
			"kind: Service\nmetadata:\n  name: \"api\" # public\n  labels:\n    name: other\n---\nkind: Secret",
			"metadata:\r\n    name: 'api'\r\nkind: Service\r\n",
			"kind: List\nmetadata: {name: all}\nitems: [{kind: Service, metadata: {name: 'api'}}]",
			"kind: Service\nmetadata: {name: api",
			"a: &a api\nkind: Service\nmetadata:\n  name: *a",
			"kind: &a Service\nmetadata:\n  name: >-\n    api",
			"kind: Service\nmetadata:\n  name:\n    api",
			"kind: Service\nmetadata:\n  name: api\nspec:\n  name: other",
			`{"a": "` + strings.Repeat("x", maxLine) + `", "kind": "Service", "metadata": {"name": "api"}}`,
		},
		false: {
			"",
			"# Service api is disabled",
			"kind: Service\nmetadata: {name: api-v2}\n---\nkind: Secret\nmetadata: {name: api}",
			"kind: ServiceAccount\nmetadata: {name: api}",
			"kind: Service\nmetadata:\n  labels:\n    name: api\n  name: web\nspec:\n  ports:\n  - name: api",
			"kind: HTTPRoute\nspec:\n  backendRefs:\n  - kind: Service\n    name: api",
			"kind: ConfigMap\ndata:\n  a: " + strings.Repeat("x", 1<<20),
		},
	} {
		for _, manifest := range manifests {
			if got := MayHave(withManifest(manifest), "Service", "api"); got != want {
				t.Errorf("got %t for:\n%.200s", got, manifest)
			}
		}
	}
}

func TestMayHaveServiceUsesConstantMemory(t *testing.T) {
	aliases := "\na: &a " + strings.Repeat("x", 120_000) + "\nb: [" + strings.Repeat("*a,", 1500) + "*a]\n"
	hooks := []map[string]string{{"manifest": "kind: Service\nmetadata: {name: pay}"}}
	for name, test := range map[string]struct {
		data map[string][]byte
		want bool
	}{
		"sec/970 aliases in the Service":  {withManifest("kind: Service\nmetadata: {name: pay}" + aliases), true},
		"sec/970 aliases in a Deployment": {withManifest("kind: Deployment\nmetadata: {name: pay}" + aliases), false},
		"many documents":                  {withManifest(strings.Repeat("kind: Service\nmetadata: {name: pay2}\n---\n", 50_000)), false},
		"oversized":                       {secretData(map[string]string{"manifest": "", "values": strings.Repeat("x", maxBytes)}), true},
		"hook":                            {secretData(map[string]any{"manifest": "", "hooks": hooks}), true},
		"unknown format":                  {secretData(map[string]string{"objects": ""}), true},
		"truncated":                       {map[string][]byte{"release": withManifest("kind: Secret")["release"][:48]}, true},
		"no data":                         {nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			memsizetest.ExpectAtMost(t, 256<<10, func() {
				if got := MayHave(test.data, "Service", "pay"); got != test.want {
					t.Errorf("got %t, want %t", got, test.want)
				}
			})
		})
	}
}

func TestAFailedUpgradeIsNotCurrent(t *testing.T) {
	for status, want := range map[string]int{"deployed": 7, "pending-upgrade": 7, "failed": 0, "superseded": 0, "uninstalling": 0} {
		if got := CurrentVersion(map[string]string{"status": status, "version": "7"}); got != want {
			t.Errorf("%s has the version %d", status, got)
		}
	}
}
