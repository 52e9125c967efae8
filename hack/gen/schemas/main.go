// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Command schemas converts the CRDs into JSON schemas for editors and kubeconform.
//
//	hack/run gen/schemas config/schemas
//
// The files are named GROUP/KIND_VERSION.json, as in the catalogs that kubeconform reads: https://github.com/yannh/kubeconform.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"sigs.k8s.io/yaml"
)

type schema = map[string]any

// crd has the fields of a CustomResourceDefinition that a JSON schema needs.
type crd struct {
	Spec struct {
		Group    string
		Names    struct{ Kind string }
		Versions []struct {
			Name   string
			Schema struct{ OpenAPIV3Schema schema }
		}
	}
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: hack/run gen/schemas DIRECTORY")
		os.Exit(2)
	}
	files, _ := filepath.Glob("config/crd/bases/*.yaml") // the pattern is valid
	for _, file := range files {
		if err := convert(file, os.Args[1]); err != nil {
			fmt.Fprintf(os.Stderr, "schemas: %s: %v\n", file, err)
			os.Exit(1)
		}
	}
}

func convert(file, into string) error {
	raw, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var definition crd
	if err := yaml.Unmarshal(raw, &definition); err != nil {
		return err
	}
	spec := definition.Spec
	if err := os.MkdirAll(filepath.Join(into, spec.Group), 0o755); err != nil {
		return err
	}
	for _, version := range spec.Versions {
		root := version.Schema.OpenAPIV3Schema
		rejectUnknownFields(root)
		root["$schema"] = "http://json-schema.org/draft-07/schema#"
		text, err := json.MarshalIndent(root, "", "  ")
		if err != nil {
			return err
		}
		name := strings.ToLower(spec.Names.Kind) + "_" + version.Name + ".json"
		if err := os.WriteFile(filepath.Join(into, spec.Group, name), append(text, '\n'), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// rejectUnknownFields makes a schema as strict as kubectl apply. JSON Schema allows unknown fields by default, and Kubernetes does not.
func rejectUnknownFields(s schema) {
	properties, hasProperties := s["properties"].(schema)
	if hasProperties && s["x-kubernetes-preserve-unknown-fields"] != true {
		s["additionalProperties"] = false
	}
	children := []any{s["items"], s["additionalProperties"]}
	for _, property := range properties {
		children = append(children, property)
	}
	for _, child := range children {
		if child, isSchema := child.(schema); isSchema {
			rejectUnknownFields(child)
		}
	}
}
