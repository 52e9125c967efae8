// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestTheManifestsKeepWhatHelmKeeps(t *testing.T) {
	const image = "registry.example.com/operator@sha256:0123"
	dist := t.TempDir()
	if err := writeManifests(dist, image); err != nil {
		t.Fatal(err)
	}
	fileByKey := map[string]string{}
	for _, name := range []string{keptFile, installFile} {
		content, err := os.ReadFile(filepath.Join(dist, name))
		if err != nil {
			t.Fatal(err)
		}
		for document := range strings.SplitSeq(string(content), "\n---\n") {
			var o object
			if err := yaml.Unmarshal([]byte(document), &o); err != nil {
				t.Fatal(err)
			}
			fileByKey[o.key()] = name
			if o["kind"] == "Deployment" && at(o, container+"image") != image {
				t.Errorf("%s has the image %v", o.key(), at(o, container+"image"))
			}
		}
	}

	want := map[string]string{"Namespace <nil>/countersign-system": keptFile}
	for key, o := range mustRender(t, "") {
		annotations, _ := at(o, "metadata.annotations").(map[string]any)
		switch {
		case annotations["helm.sh/resource-policy"] == "keep":
			want[key] = keptFile
		case o["kind"] != "ApprovalPolicy":
			want[key] = installFile
		}
	}
	for key, name := range want {
		if fileByKey[key] != name {
			t.Errorf("%s is in %q, want %s", key, fileByKey[key], name)
		}
	}
	if len(fileByKey) != len(want) {
		t.Errorf("the files have %d objects, want %d", len(fileByKey), len(want))
	}
}
