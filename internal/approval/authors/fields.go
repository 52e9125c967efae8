// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package authors

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/revision/kubedefaults"
	"github.com/countersign/countersign/internal/text/jsondiff"
	"github.com/countersign/countersign/internal/text/textdiff"
)

// maxSettings limits what the operator remembers of one ConfigMap to 32 KiB.
const maxSettings = 2048

// SettingsOf identifies the lines of a ConfigMap. If there are too many, it returns nil, and the ConfigMap counts as one value.
func SettingsOf(configMap *corev1.ConfigMap) []textdiff.Setting {
	lines := len(configMap.Data) + len(configMap.BinaryData)
	for _, text := range configMap.Data {
		lines += strings.Count(text, "\n")
	}
	if lines > maxSettings {
		return nil
	}
	settings := make([]textdiff.Setting, 0, lines)
	for key, text := range configMap.Data {
		if !strings.Contains(strings.TrimSpace(text), "\n") {
			text = "=" + strings.TrimSpace(text) // The value of a variable has no key of its own.
		}
		settings = append(settings, textdiff.Settings(key, text)...)
	}
	for key, data := range configMap.BinaryData {
		settings = append(settings, textdiff.Settings(key, fmt.Sprintf("=%x", sha256.Sum256(data)))...)
	}
	return settings
}

// listPosition matches the position of an item without a name. The same item can return at another position.
var listPosition = regexp.MustCompile(`\[\d+\]`)

// HashChanges returns a short hash of each field, line and item of a list that differs between two revisions, together with its new
// value. So two revisions make the same change if they share a hash. settings has SettingsOf each ConfigMap, by the hash of its data.
//
// Each new tag replaces the old tag, and each ConfigMap with a generated name replaces the old ConfigMap. Unrelated revisions
// share these removals, so they get no hash.
func HashChanges(before, after *revision.Revision, settings map[string][]textdiff.Setting) []string {
	before = cmp.Or(before, &revision.Revision{})
	hashes := sets.New[string]()
	oldParts := partsOf(before)
	newParts := partsOf(after)
	var references []jsondiff.Difference
	for _, subject := range sets.List(sets.KeySet(oldParts).Union(sets.KeySet(newParts))) {
		changes := jsondiff.Compare("", oldParts[subject], newParts[subject])
		references = append(references, changes...)
		hashes.Insert(hashFields(subject, changes)...)
	}
	for oldSubject, newSubject := range renamedWorkloads(before, after) { // Otherwise a rename would hide that a change returns.
		hashes.Insert(hashFields(oldSubject, jsondiff.Compare("", oldParts[oldSubject], newParts[newSubject]))...)
	}
	for _, config := range after.Config {
		old := configFields(before, predecessorOf(config, before.Config, after.Config, references))
		for _, change := range jsondiff.Compare("", old, configFields(after, config)) {
			if change.After != "" || strings.HasPrefix(change.Path, "keys") {
				subject := string(config.Kind) + " " + config.Name
				hashes.Insert(hashField(subject, change, settings[change.Before.String()], settings[change.After.String()])...)
			}
		}
	}
	for image := range sets.New(after.Images...).Delete(before.Images...) {
		hashes.Insert(hashChange("images", "", image))
	}
	for _, name := range after.RemovedServices {
		hashes.Insert(hashChange("removedServices", "", name))
	}
	for _, change := range after.NodePortChanges {
		hashes.Insert(hashChange("Service "+change.Service, "nodePorts", fmt.Sprint(change.To)))
	}
	if len(hashes) == 0 && before.Hash() != after.Hash() { // A change without fields would match every candidate.
		hashes.Insert(hashChange("revision", "", after.Hash()))
	}
	return sets.List(hashes)
}

func hashFields(subject string, changes []jsondiff.Difference) (hashes []string) {
	for _, change := range changes {
		if !isBoilerplate(change) {
			hashes = append(hashes, hashField(subject, change, settingsOfValue(change.Before), settingsOfValue(change.After))...)
		}
	}
	return hashes
}

// renamedWorkloads maps each removed workload to the new one at its position, as keys of partsOf. Unlike the routing of Services, it
// ignores the image, because a new image can be the change that returns.
func renamedWorkloads(before, after *revision.Revision) map[string]string {
	has := func(r *revision.Revision, subject string) bool {
		return slices.ContainsFunc(r.Workloads, func(workload v1alpha2.Workload) bool { return subjectOf(workload) == subject })
	}
	renamed := map[string]string{}
	for i := range min(len(before.Workloads), len(after.Workloads)) {
		oldSubject := subjectOf(before.Workloads[i])
		newSubject := subjectOf(after.Workloads[i])
		if !has(after, oldSubject) && !has(before, newSubject) {
			renamed[oldSubject] = newSubject
		}
	}
	return renamed
}

func subjectOf(workload v1alpha2.Workload) string { return string(workload.Kind) + " " + workload.Name }

// partsOf returns the workloads, Services and pre-promotion Jobs of a revision by kind and name, and its other settings. It omits
// the API server's defaults, which unrelated changes share.
func partsOf(r *revision.Revision) map[string]any {
	parts := map[string]any{}
	for _, workload := range r.Workloads {
		written := r.AsWritten(&workload)
		kubedefaults.Remove(written)
		parts[subjectOf(workload)] = written
	}
	for _, service := range r.Services {
		service.PortsHash = ""
		service.Ports = slices.Clone(service.Ports)
		for i, port := range service.Ports {
			if port.Protocol == corev1.ProtocolTCP {
				service.Ports[i].Protocol = ""
			}
		}
		parts["Service "+service.Name] = service
	}
	// The second list adds the content of the hooks that exist.
	for _, job := range slices.Concat(r.Spec.PrePromotionJobs, r.PrePromotionJobs()) {
		written := job.DeepCopy()
		kubedefaults.Remove(written)
		parts["Job "+job.Name] = written
	}
	var jobOrder []string
	for _, job := range r.PrePromotionJobs() {
		jobOrder = append(jobOrder, job.Name)
	}
	parts["prePromotionJobs"] = jobOrder

	spec := (*v1alpha2.ReleaseSpec)(&r.Spec).DeepCopy()
	spec.PrePromotionJobs = nil
	kubedefaults.Remove(spec)
	parts["spec"] = spec
	return parts
}

// isBoilerplate reports whether a difference only accompanies a new or removed item, whose other fields have the content.
func isBoilerplate(change jsondiff.Difference) bool {
	if change.Before != "" && change.After != "" {
		return false
	}
	identifiesPart := slices.Contains([]string{"kind", "name", "releaseStrategy"}, change.Path)
	namesItem := strings.HasSuffix(change.Path, "["+change.After.String()+"].name")
	isAlwaysEncoded := strings.HasSuffix(change.Path, ".resources") || strings.HasSuffix(change.Path, ".metadata")
	isEmptyStruct := isAlwaysEncoded && cmp.Or(change.Before, change.After) == "{}"
	return identifiesPart || namesItem || isEmptyStruct
}

// configFields returns the content of a ConfigMap or Secret without its names. It is nil for the zero value.
func configFields(r *revision.Revision, config v1alpha2.ConfigSnapshot) map[string]any {
	if config.Name == "" {
		return nil
	}
	fields, _ := jsondiff.Tree(config).(map[string]any)
	for _, key := range []string{"kind", "name", "copy"} {
		delete(fields, key)
	}
	if config.Kind == v1alpha2.Secret {
		fields["keys"] = r.SecretKeys[config.Name]
	}
	return fields
}

// predecessorOf returns the earlier version of a ConfigMap or Secret, or the zero value. Kustomize generates a new name for each
// change, so that can be a removed object whose reference now has the new name.
func predecessorOf(
	config v1alpha2.ConfigSnapshot, before, after []v1alpha2.ConfigSnapshot, references []jsondiff.Difference,
) v1alpha2.ConfigSnapshot {
	if same, found := versionOf(config.Original(), before); found {
		return same
	}
	newName := jsondiff.ValueOf(config.Name)
	for _, change := range references {
		if change.After != newName {
			continue
		}
		oldName, _ := change.Before.Text()
		old, existed := versionOf(v1alpha2.ConfigRef{Kind: config.Kind, Name: oldName}, before)
		_, remains := versionOf(old.Original(), after)
		isComparable := config.Kind == v1alpha2.ConfigMap || revision.WithoutNameHash(oldName) == revision.WithoutNameHash(config.Name)
		if existed && !remains && isComparable {
			return old
		}
	}
	return v1alpha2.ConfigSnapshot{}
}

// hashField returns a hash of a field's new value, and one of each changed setting in it if both versions are known.
func hashField(subject string, change jsondiff.Difference, oldSettings, newSettings []textdiff.Setting) []string {
	path := listPosition.ReplaceAllString(change.Path, "[]")
	hashes := []string{hashChange(subject, path, string(change.After))}
	if newSettings == nil || (oldSettings == nil && change.Before != "") {
		return hashes
	}
	for _, setting := range changedSettings(oldSettings, newSettings) {
		hashes = append(hashes, hashChange(revision.WithoutNameHash(subject), path, fmt.Sprint(setting)))
	}
	return hashes
}

func hashChange(subject, path, value string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", subject, path, value))
	return hex.EncodeToString(sum[:6])
}

// settingsOfValue identifies the items of a list such as args, or the lines of a script. It is nil for other values.
func settingsOfValue(value jsondiff.Value) []textdiff.Setting {
	var items []string
	if err := json.Unmarshal([]byte(value), &items); err == nil {
		return textdiff.Settings("", strings.Join(items, "\n"))
	}
	if text, _ := value.Text(); strings.Contains(text, "\n") {
		return textdiff.Settings("", text)
	}
	return nil
}

// changedSettings returns the new settings, and the keys that are gone. So a change from "limit: 1" to "limit: 2" has nothing in
// common with a change to "limit: 3".
func changedSettings(before, after []textdiff.Setting) []textdiff.Setting {
	changed := slices.DeleteFunc(slices.Clone(after), sets.New(before...).Has)
	keys := sets.New[uint64]()
	for _, setting := range after {
		keys.Insert(setting.Key)
	}
	for _, setting := range before {
		if !keys.Has(setting.Key) {
			changed = append(changed, textdiff.Setting{Key: setting.Key})
		}
	}
	return changed
}
