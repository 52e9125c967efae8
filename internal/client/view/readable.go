// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package view

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/internal/revision"
	"github.com/countersign/countersign/internal/text/jsondiff"
	"go.yaml.in/yaml/v3"
)

// Readable returns the diff as people wrote the content: Pod templates as YAML, and without Kubernetes' defaults or any hashes.
// It hides no difference, except that it shows the change of a Secret or of an image without its hash.
func (d Diff) Readable() Diff {
	var parts []Part
	for _, part := range d.Parts {
		if part.section == nil || len(part.Changes) == 0 {
			parts = append(parts, part)
			continue
		}
		part.Changes = readableChanges(*part.section)
		part.section = nil
		if len(part.Changes) > 0 {
			parts = append(parts, part)
		}
	}
	d.Parts = parts
	return d
}

// Complete returns the diff with each changed field, followed by everything that the digest covers.
func (d Diff) Complete() Diff {
	if d.content != nil {
		content := Change{After: jsondiff.ValueOf(toYAML(jsondiff.Tree(d.content)))}
		d.Parts = append(slices.Clone(d.Parts), Part{Name: "Everything that the digest covers", Changes: []Change{content}})
	}
	return d
}

func readableChanges(section revision.Section) (changes []Change) {
	switch section.Kind {
	case revision.SectionRollbackTarget, revision.SectionIdentity:
		return changesOf(section.Changes)

	case revision.SectionImageDigests: // the Pod template shows a new tag
		for _, c := range section.Changes {
			if c.Before != "" && c.After != "" {
				changes = append(changes, Change{Path: strings.Join(c.Keys(), ""), Before: c.Before, After: c.After})
			}
		}
		return changes

	case revision.SectionConfigMap, revision.SectionSecret:
		return readableKeys(section)
	}

	before, after := section.WithoutDefaults()
	return []Change{{Before: jsondiff.ValueOf(toYAML(before)), After: jsondiff.ValueOf(toYAML(after))}}
}

// readableKeys names the keys of a ConfigMap or Secret as people wrote them.
func readableKeys(section revision.Section) (changes []Change) {
	for _, c := range section.Changes {
		change := Change{Path: c.Path, Before: c.Before, After: c.After}
		keys := c.Keys()
		switch {
		case c.Path == "hash" && len(section.Changes) > 1:
			continue
		case len(keys) == 2 && keys[0] == "data":
			change.Path = keys[1]
		case len(keys) == 2 && keys[0] == "keys":
			change = Change{Path: keys[1], Before: replaceValue(c.Before, "(old value)"), After: replaceValue(c.After, "(new value)")}
		}
		changes = append(changes, change)
	}
	return changes
}

func replaceValue(value jsondiff.Value, text string) jsondiff.Value {
	if value == "" {
		return ""
	}
	return jsondiff.ValueOf(text)
}

// toYAML writes a result of jsondiff.Tree. It returns nil for nil, and otherwise a string.
func toYAML(tree any) any {
	if tree == nil {
		return nil
	}
	var text strings.Builder
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	if encoder.Encode(yamlNodeOf(tree)) != nil {
		return string(jsondiff.ValueOf(tree))
	}
	return text.String()
}

// An object begins with its name and its image, as in the manifests that people write. The other keys follow in alphabetical order.
var rankOfKey = map[string]int{"name": -2, "image": -1}

func yamlNodeOf(tree any) *yaml.Node {
	switch tree := tree.(type) {
	case map[string]any:
		keys := slices.Sorted(maps.Keys(tree))
		slices.SortStableFunc(keys, func(a, b string) int { return rankOfKey[a] - rankOfKey[b] })
		node := &yaml.Node{Kind: yaml.MappingNode}
		for _, key := range keys {
			node.Content = append(node.Content, yamlNodeOf(key), yamlNodeOf(tree[key]))
		}
		return node
	case []any:
		node := &yaml.Node{Kind: yaml.SequenceNode}
		for _, item := range tree {
			node.Content = append(node.Content, yamlNodeOf(item))
		}
		return node
	case string:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: tree}
	}
	value, _ := json.Marshal(tree) // a number, a Boolean or null
	return &yaml.Node{Kind: yaml.ScalarNode, Value: string(value)}
}
