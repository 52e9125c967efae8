// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/resource"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// The two files of an installation with kubectl. Deleting installFile uninstalls Countersign, and keptFile has what outlasts that.
const (
	keptFile    = "crds.yaml"
	installFile = "install.yaml"
)

var headers = map[string]string{
	keptFile: "# Apply this file before install.yaml. Deleting it deletes all Releases, AuditRecords and keys.\n",
	installFile: "# Apply crds.yaml before this file. To uninstall Countersign, delete only this file.\n" +
		"# It has no ApprovalPolicy, so nothing is promoted until you create one.\n",
}

var operatorImage = regexp.MustCompile(`(?m)image: countersign\.local/operator:.*$`)

// writeManifests writes the installation of config/ into a directory. An empty image means that of config/manager.
func writeManifests(dist, image string) error {
	options := krusty.MakeDefaultOptions()
	options.Reorder = krusty.ReorderOptionLegacy // namespaces first and the webhook last, as with kubectl apply -k
	documents := map[string][][]byte{}
	for _, source := range []string{"config/crd", "config/default"} {
		built, err := krusty.MakeKustomizer(options).Run(filesys.MakeFsOnDisk(), filepath.Join(root, source))
		if err != nil {
			return err
		}
		for _, object := range built.Resources() {
			text, err := object.AsYAML()
			if err != nil {
				return err
			}
			if image != "" {
				text = operatorImage.ReplaceAllLiteral(text, fmt.Appendf(nil, "image: %q", image))
			}
			name := fileOf(object)
			documents[name] = append(documents[name], text)
		}
	}

	if err := os.MkdirAll(dist, 0o755); err != nil {
		return err
	}
	for _, name := range []string{keptFile, installFile} {
		file := filepath.Join(dist, name)
		if err := os.WriteFile(file, append([]byte(headers[name]), bytes.Join(documents[name], []byte("---\n"))...), 0o644); err != nil {
			return err
		}
		fmt.Println("Wrote", file)
	}
	return nil
}

// fileOf keeps the same objects as helm uninstall does. It is empty for the first policy, which each user has to choose.
func fileOf(object *resource.Resource) string {
	switch kind, name := object.GetKind(), object.GetName(); {
	case kind == "ApprovalPolicy":
		return ""
	case kind == "CustomResourceDefinition", kind == "Namespace" && name == "countersign-system":
		return keptFile
	case name == "leave-before-deploying.countersign.dev":
		return keptFile
	}
	return installFile
}
