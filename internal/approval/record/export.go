// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package record

import "strconv"

// ExportConfigMap has the last confirmed Export. It is in the operator's namespace, and RBAC decides who can write it.
const ExportConfigMap = "countersign-audit-export"

// Export says that an archive has the records from First to Last. Head is the hash of record Last, so the statement applies to only one
// chain.
type Export struct {
	First, Last int64
	Head        string
}

// Data returns the data of ExportConfigMap.
func (e Export) Data() map[string]string {
	return map[string]string{"first": strconv.FormatInt(e.First, 10), "last": strconv.FormatInt(e.Last, 10), "head": e.Head}
}

// ParseExport reads the data of ExportConfigMap. It returns the zero value if a number is missing or invalid.
func ParseExport(data map[string]string) Export {
	first, firstErr := strconv.ParseInt(data["first"], 10, 64)
	last, lastErr := strconv.ParseInt(data["last"], 10, 64)
	if firstErr != nil || lastErr != nil || first < 1 || last < first {
		return Export{}
	}
	return Export{First: first, Last: last, Head: data["head"]}
}
