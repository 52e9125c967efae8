// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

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

	"github.com/countersign/countersign/internal/text/jsondiff"
	"github.com/countersign/countersign/internal/text/textdiff"
)

// maxSettings limits what the operator remembers of one ConfigMap to 32 KiB.
const maxSettings = 2048

// SettingsOf identifies the lines of a ConfigMap. If there are too many, it returns nil, and the ConfigMap counts as one value.
//
//guard:i18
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
//
//guard:i6
func HashChanges(before, after *Revision, settings map[string][]textdiff.Setting) []string {
	hashes := sets.New[string]()
	for _, section := range Diff(cmp.Or(before, &Revision{}), after, nil) {
		if len(section.Changes) == 0 {
			continue
		}
		subject := sectionID{section.Kind, section.Object}.String()
		isReplaceable := section.Kind == SectionImageDigests || section.Kind == SectionConfigMap || section.Kind == SectionSecret
		oldFields, newFields := section.WithoutDefaults()
		for _, change := range jsondiff.Compare("", oldFields, newFields) {
			onlyNamesItem := strings.HasSuffix(change.Path, "["+change.After.String()+"].name") // its other fields have the content
			isKeyOfSecret := strings.HasPrefix(change.Path, "keys") && !section.IsRemoved()
			isReplaced := isReplaceable && change.After == "" && !isKeyOfSecret
			if onlyNamesItem || isReplaced {
				continue
			}
			path := listPosition.ReplaceAllString(change.Path, "[]")
			hashes.Insert(hashChange(subject, path, string(change.After)))

			oldSettings := settingsOfValue(change.Before)
			newSettings := settingsOfValue(change.After)
			if section.Kind == SectionConfigMap && path == "hash" {
				oldSettings = settings[change.Before.String()]
				newSettings = settings[change.After.String()]
			}
			if newSettings == nil || (oldSettings == nil && change.Before != "") {
				continue
			}
			for _, setting := range changedSettings(oldSettings, newSettings) {
				hashes.Insert(hashChange(WithoutNameHash(subject), path, fmt.Sprint(setting)))
			}
		}
	}
	return sets.List(hashes)
}

func hashChange(subject, path, value string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", subject, path, value))
	return hex.EncodeToString(sum[:6])
}

// settingsOfValue identifies the items of a list such as args, or the lines of a script. It is nil for other values.
//
//guard:i6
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
//
//guard:i6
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
