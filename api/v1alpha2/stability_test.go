// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

var write = flag.Bool("write", false, "write the golden file of this version")

// internalMark ends the description of each field that docs/reference/stability.md exempts from its promise.
const internalMark = "Internal: a later version can change this field."

// openAPI has the parts of a schema that docs/reference/stability.md promises to keep, and the description that can exempt a field.
type openAPI struct {
	Description                 string
	Type                        string
	Default                     any
	Enum                        []any
	Required                    []string
	Properties                  map[string]*openAPI
	Items, AdditionalProperties *openAPI
	Validations                 []validation `json:"x-kubernetes-validations"`
}

type validation struct{ Rule string }

// acceptedType returns the type of the values that the API server stores. A rule can narrow an int-or-string.
func (s *openAPI) acceptedType() string {
	if slices.Contains(s.Validations, validation{Rule: "type(self) == string"}) {
		return "string"
	}
	return s.Type
}

func (s *openAPI) isInternal() bool { return strings.HasSuffix(s.Description, internalMark) }

// facts returns a line for each field with its type and default, and for each value of an enumeration.
// It omits each internal field, and all fields within an internal field.
func (s *openAPI) facts(path string, optional bool) (lines []string) {
	if s == nil || s.isInternal() {
		return nil
	}
	lines = append(lines, strings.TrimSuffix(fmt.Sprintf("%s is %s, default %v", path, s.acceptedType(), s.Default), ", default <nil>"))
	if !optional {
		lines = append(lines, path+" is required")
	}
	for _, value := range s.Enum {
		lines = append(lines, fmt.Sprintf("%s can be %v", path, value))
	}
	for name, field := range s.Properties {
		lines = append(lines, field.facts(path+"."+name, !slices.Contains(s.Required, name))...)
	}
	return slices.Concat(lines, s.Items.facts(path+"[]", true), s.AdditionalProperties.facts(path+".*", true))
}

// walk calls visit for a field, and for all fields within it.
func (s *openAPI) walk(path string, visit func(path string, field *openAPI)) {
	if s == nil {
		return
	}
	visit(path, s)
	for name, field := range s.Properties {
		field.walk(path+"."+name, visit)
	}
	s.Items.walk(path+"[]", visit)
	s.AdditionalProperties.walk(path+".*", visit)
}

// currentSchemas returns the schema of each kind that the promise covers.
func currentSchemas(t *testing.T) map[string]*openAPI {
	schemas := map[string]*openAPI{}
	files, _ := filepath.Glob("../../config/crd/bases/*.yaml")
	for _, file := range files {
		var crd struct {
			Spec struct {
				Names    struct{ Kind string }
				Versions []struct {
					Schema struct{ OpenAPIV3Schema *openAPI }
				}
			}
		}
		if err := yaml.Unmarshal([]byte(read(t, file)), &crd); err != nil {
			t.Fatal(err)
		}
		if kind := crd.Spec.Names.Kind; kind != "ReleaseIndex" { // only the operator uses it
			schemas[kind] = crd.Spec.Versions[0].Schema.OpenAPIV3Schema
		}
	}
	return schemas
}

func factsOf(schemas map[string]*openAPI) (lines []string) {
	for kind, schema := range schemas {
		lines = append(lines, schema.facts(kind, true)...)
	}
	slices.Sort(lines)
	return lines
}

// brokenPromises compares the facts of an earlier version with the current facts.
func brokenPromises(then, now []string) (problems []string) {
	for _, fact := range then {
		if !slices.Contains(now, fact) && !strings.HasSuffix(fact, " is required") {
			problems = append(problems, "it is no longer promised that "+fact)
		}
	}
	for _, fact := range now {
		path, required := strings.CutSuffix(fact, " is required")
		if required && !slices.Contains(then, fact) && slices.Contains(then, path[:strings.LastIndex(path, ".")]+" is object") {
			problems = append(problems, "manifests lack "+path+", which is now required")
		}
	}
	return problems
}

func read(t *testing.T, file string) string {
	raw, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

// If this test fails, fix the API, and never change the files of a published version.
func TestManifestsOfEarlierVersionsStayValid(t *testing.T) {
	now := factsOf(currentSchemas(t))
	if *write {
		if err := os.WriteFile("testdata/"+Version+".txt", []byte(strings.Join(now, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	files, _ := filepath.Glob("testdata/v*.txt")
	if len(files) == 0 {
		t.Fatal("testdata has no versions")
	}
	for _, file := range files {
		then := strings.Split(read(t, file), "\n")
		for _, problem := range brokenPromises(then, now) {
			t.Errorf("%s: %s", file, problem)
		}
	}
}

func TestOnlyInternalFieldsMayChange(t *testing.T) {
	then := factsOf(currentSchemas(t))
	type fields = map[string]*openAPI
	for _, test := range []struct {
		name    string
		change  func(status fields)
		allowed bool
	}{
		{"remove a promised field", func(status fields) { delete(status["active"].Properties, "digest") }, false},
		{"retype a promised field", func(status fields) { status["phase"].Type = "integer" }, false},
		{"mark a promised field", func(status fields) { status["phase"].Description += "\n" + internalMark }, false},
		{"retype the internal field", func(status fields) { status["internal"].Type = "string" }, true},
		{"remove a field within the internal field", func(status fields) { delete(status["internal"].Properties, "writes") }, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			schemas := currentSchemas(t)
			test.change(schemas["Release"].Properties["status"].Properties)
			problems := brokenPromises(then, factsOf(schemas))
			if allowed := len(problems) == 0; allowed != test.allowed {
				t.Errorf("allowed is %t, want %t: %v", allowed, test.allowed, problems)
			}
		})
	}
}

func TestOnlyOneFieldIsInternal(t *testing.T) {
	for kind, schema := range currentSchemas(t) {
		schema.walk(kind, func(path string, field *openAPI) {
			if strings.Contains(field.Description, "Internal:") && path != "Release.status.internal" {
				t.Errorf(`%s is marked as internal: in the status of a Release, use the tag status:"internal" instead`, path)
			}
		})
	}
}

func TestChartAndChangelogHaveTheVersion(t *testing.T) {
	for file, want := range map[string]string{
		"../../charts/countersign/Chart.yaml": "\nversion: " + Version[1:] + "\nappVersion: " + Version + "\n",
		"../../CHANGELOG.md":                  "\n## " + Version + "\n",
	} {
		if !strings.Contains(read(t, file), want) {
			t.Errorf("%s lacks %q", file, want)
		}
	}
}
