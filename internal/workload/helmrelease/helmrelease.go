// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package helmrelease reads the Secrets in which Helm stores each version of a Helm release. Helm 3 and Helm 4 both store JSON, which
// they compress with gzip and encode with base64. People can write these Secrets, so their content proves nothing.
package helmrelease

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/yaml"
)

// maxBytes limits a Helm release after its decompression, and maxParsedBytes limits what one call of MayHave parses.
const (
	maxBytes       = 16 << 20
	maxParsedBytes = 256 << 10
)

// SecretType is the type of these Secrets.
const SecretType = "helm.sh/release.v1"

// NameOf returns the name of the Helm release in a Secret with these labels.
func NameOf(labels map[string]string) string { return labels["name"] }

// Labels returns the labels that all Secrets of a Helm release have.
func Labels(name string) map[string]string { return map[string]string{"owner": "helm", "name": name} }

// CurrentVersion returns the number of the version in a Secret with these labels. It is 0 unless Helm has applied that version last,
// or is applying it now.
func CurrentVersion(labels map[string]string) int {
	if status := labels["status"]; status != "deployed" && !strings.HasPrefix(status, "pending-") {
		return 0
	}
	version, _ := strconv.Atoi(labels["version"]) // 0 if it is no number
	return version
}

// IsRollback reports whether helm rollback is applying the version in a Secret with these labels.
func IsRollback(labels map[string]string) bool { return labels["status"] == "pending-rollback" }

// Manifests returns the manifests and the hooks in the data of a Secret, as a stream of YAML.
func Manifests(data map[string][]byte) (string, error) {
	stream, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(data["release"])))
	if err != nil {
		return "", err
	}
	var stored struct {
		Manifest string
		Hooks    [maxHooks]struct{ Manifest string }
	}
	if err := json.NewDecoder(io.LimitReader(stream, maxBytes)).Decode(&stored); err != nil {
		return "", err
	}
	documents := []string{stored.Manifest}
	for _, hook := range stored.Hooks {
		if hook.Manifest != "" {
			documents = append(documents, hook.Manifest)
		}
	}
	return strings.Join(documents, "\n---\n"), nil
}

// maxHooks limits the memory for a forged Secret with millions of empty hooks.
const maxHooks = 1024

// manifest is one object, or a List of objects.
type manifest struct {
	Kind     string `json:"kind"`
	Metadata struct {
		Name string `json:"name"`
	} `json:"metadata"`
	Items []manifest `json:"items"`
}

func (m manifest) has(kind, name string) bool {
	isObject := m.Kind == kind && m.Metadata.Name == name
	return isObject || slices.ContainsFunc(m.Items, func(item manifest) bool { return item.has(kind, name) })
}

// MayHave reports whether a result of Manifests has an object. It is also true if it cannot read a manifest that may be this object.
func MayHave(manifests, kind, name string) bool {
	parsedBytes := 0
	for document := range strings.SplitSeq(manifests, "\n---\n") {
		if !strings.Contains(document, kind) || !strings.Contains(document, name) {
			continue
		}
		parsedBytes += len(document)
		var parsed manifest
		if parsedBytes > maxParsedBytes || yaml.Unmarshal([]byte(document), &parsed) != nil || parsed.has(kind, name) {
			return true
		}
	}
	return false
}

// Objects returns the objects of a kind in a result of Manifests. It leaves out those that it cannot read, and stops at maxParsedBytes.
func Objects[T any](manifests, kind string) (objects []T) {
	hasKind := regexp.MustCompile(`\bkind"?: *["']?` + kind + `\b`)
	parsedBytes := 0
	for document := range strings.SplitSeq(manifests, "\n---\n") {
		if !strings.Contains(document, kind) || !hasKind.MatchString(document) {
			continue
		}
		parsedBytes += len(document)
		if parsedBytes > maxParsedBytes {
			break
		}
		if data, err := yaml.ToJSON([]byte(document)); err == nil {
			objects = appendObjects(objects, data, kind)
		}
	}
	return objects
}

// maxObjects limits the memory for a forged List, in which an alias of three bytes can stand for a whole object.
const maxObjects = 256

// appendObjects adds the object in one manifest, or the objects in a List, if they have a kind.
func appendObjects[T any](objects []T, data json.RawMessage, kind string) []T {
	var list struct{ Items []json.RawMessage }
	_ = json.Unmarshal(data, &list) // anything else has no items
	for _, item := range append(list.Items, data) {
		if len(objects) == maxObjects {
			break
		}
		var header struct{ Kind string }
		var object T
		if json.Unmarshal(item, &header) == nil && header.Kind == kind && json.Unmarshal(item, &object) == nil {
			objects = append(objects, object)
		}
	}
	return objects
}
