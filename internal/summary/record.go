// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"slices"

	"github.com/countersign/countersign/internal/approval/record"
)

// maxRecordedKeys limits the size of an AuditRecord.
const maxRecordedKeys = 1000

// KeysToRecord returns what an AuditRecord keeps of the changes of ConfigMaps. It has lines of at most lineBytes together.
func KeysToRecord(changes []Change, lineBytes int) (keys []record.ChangedKey) {
	for _, change := range changes {
		if change.ConfigMap == "" {
			continue
		}
		key := record.ChangedKey{ConfigMap: change.ConfigMap, Key: change.Name, State: string(change.State), Count: change.Count}
		if len(keys) >= maxRecordedKeys {
			last := &keys[len(keys)-1]
			if last.ConfigMap == key.ConfigMap && last.Key == "" {
				last.Count += key.Count
			} else {
				keys = append(keys, record.ChangedKey{ConfigMap: key.ConfigMap, State: string(Changed), Count: key.Count})
			}
			continue
		}

		for _, edit := range change.Edits {
			lineBytes -= len(edit.Position) + len(edit.Before) + len(edit.After)
			if lineBytes >= 0 {
				key.Lines = append(key.Lines, record.ChangedLine{Position: edit.Position, Before: edit.Before, After: edit.After})
			}
		}
		keys = append(keys, key)
	}
	return keys
}

// WithRecordedKeys replaces the ConfigMaps among some changes by the keys that an AuditRecord has of them.
func WithRecordedKeys(changes []Change, keys []record.ChangedKey) []Change {
	changes = slices.DeleteFunc(slices.Clone(changes), func(change Change) bool {
		hasSameConfigMap := func(key record.ChangedKey) bool { return key.ConfigMap == change.ConfigMap }
		return change.ConfigMap != "" && slices.ContainsFunc(keys, hasSameConfigMap)
	})
	for _, key := range keys {
		change := Change{Kind: Setting, Name: key.Key, ConfigMap: key.ConfigMap, State: ChangeType(key.State), Count: key.Count}
		for _, line := range key.Lines {
			change.Edits = append(change.Edits, Edit{Position: line.Position, Before: line.Before, After: line.After})
		}
		changes = append(changes, change)
	}
	sortChanges(changes)
	return changes
}
