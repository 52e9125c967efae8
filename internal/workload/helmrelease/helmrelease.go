// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package helmrelease reads the Secrets in which Helm stores each version of a Helm release. Helm 3 and Helm 4 both store JSON, which
// they compress with gzip and encode with base64. Users can write these Secrets, so their content is untrusted. See
// https://helm.sh/docs/topics/advanced/#storage-backends.
package helmrelease

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// maxBytes limits the decompressed size of a Helm release.
const maxBytes = 16 << 20

// NameLabel has the name of the Helm release.
const NameLabel = "name"

// Labels returns the labels that all Secrets of a Helm release have.
func Labels(name string) map[string]string {
	return map[string]string{"owner": "helm", NameLabel: name}
}

// OwnLabels returns those labels of a Secret that this package reads. It is nil unless the Secret belongs to Helm.
func OwnLabels(labels map[string]string) map[string]string {
	if labels["owner"] != "helm" {
		return nil
	}
	own := Labels(labels[NameLabel])
	own["status"] = labels["status"]
	own["version"] = labels["version"]
	return own
}

// IsDeployed reports whether a Secret with these labels has the result of the last successful upgrade.
func IsDeployed(labels map[string]string) bool { return labels["status"] == "deployed" }

// IsUninstalled reports whether the Secrets of a Helm release show an uninstallation. It is also true if Helm stores its data elsewhere.
func IsUninstalled(secrets []metav1.PartialObjectMetadata) bool {
	isLast := func(secret metav1.PartialObjectMetadata) bool {
		return strings.HasPrefix(secret.Labels["status"], "uninstall")
	}
	return len(secrets) == 0 || (Current(secrets) == nil && slices.ContainsFunc(secrets, isLast))
}

// Current returns the Secret with the largest CurrentVersion, or nil if none has one.
func Current(secrets []metav1.PartialObjectMetadata) (current *metav1.PartialObjectMetadata) {
	newest := 0
	for i := range secrets {
		if version := CurrentVersion(secrets[i].Labels); version > newest {
			current = &secrets[i]
			newest = version
		}
	}
	return current
}

// CurrentVersion returns the number of the version in a Secret with these labels. It is 0 unless Helm has applied that version last,
// or is applying it now.
func CurrentVersion(labels map[string]string) int {
	if !IsDeployed(labels) && !strings.HasPrefix(labels["status"], "pending-") {
		return 0
	}
	version, _ := strconv.Atoi(labels["version"]) // 0 if it is no number
	return version
}

// decompress returns the JSON in the data of a Secret.
func decompress(data map[string][]byte) (*io.LimitedReader, error) {
	stream, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(data["release"])))
	return &io.LimitedReader{R: stream, N: maxBytes}, err
}

// Manifests returns the manifests and the hooks in the data of a Secret, as a stream of YAML. It is only for the plugin. A shared
// process must not parse the result, because YAML aliases can expand a few hundred bytes to gigabytes.
func Manifests(data map[string][]byte) (string, error) {
	stream, err := decompress(data)
	if err != nil {
		return "", err
	}
	var stored struct {
		Manifest string
		Hooks    [maxHooks]struct{ Manifest string }
	}
	if err := json.NewDecoder(stream).Decode(&stored); err != nil {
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
