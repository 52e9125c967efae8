// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// ChangedConfigMaps returns the ConfigMaps of rev, and of the revision that it adopted, whose data base does not have under
// the same name. Both revisions can be nil.
func ChangedConfigMaps(base, rev *Revision) (changed []v1alpha2.ConfigSnapshot) {
	if rev == nil {
		return nil
	}
	for _, config := range rev.Config {
		if config.Kind != v1alpha2.ConfigMap || config.Absent {
			continue
		}
		if base == nil || !slices.Contains(base.Config, config) {
			changed = append(changed, config)
		}
	}
	return append(changed, ChangedConfigMaps(base, rev.Adopted)...)
}

// ConfigMapsToCompare returns the ConfigMaps whose data Diff needs, from both revisions. before can be nil.
func ConfigMapsToCompare(before, after *Revision) []v1alpha2.ConfigSnapshot {
	if before != nil {
		before = &Revision{Config: before.Config} // without the revision that it adopted
	}
	return append(ChangedConfigMaps(before, after), ChangedConfigMaps(after, before)...)
}

// maxKeysWithoutValues limits what the operator remembers of a ConfigMap to about 32 KiB.
const maxKeysWithoutValues = 128

// WithoutValues returns a ConfigMap with a short hash in place of each value, which is enough for Diff to name the changed keys. It
// returns nil if there are too many keys.
func WithoutValues(configMap *corev1.ConfigMap) *corev1.ConfigMap {
	if len(configMap.Data)+len(configMap.BinaryData) > maxKeysWithoutValues {
		return nil
	}
	hashes := map[string]string{}
	for key, text := range configMap.Data {
		hashes[key] = fmt.Sprintf("%.16x", sha256.Sum256([]byte(text)))
	}
	for key, data := range configMap.BinaryData {
		hashes[key] = fmt.Sprintf("%.16x", sha256.Sum256(data))
	}
	return &corev1.ConfigMap{Data: hashes}
}

// maxReadBytes limits the memory for the result of ReadConfigMaps.
const maxReadBytes = 8 << 20

// ReadConfigMaps returns the data that Diff needs. get reads the ConfigMap with a name. The result lacks the snapshots that no longer
// exist, and those after the first 8 MiB.
func ReadConfigMaps(before, after *Revision, get func(name string, into *corev1.ConfigMap) error) (ConfigMaps, error) {
	data := ConfigMaps{}
	size := 0
	for _, config := range ConfigMapsToCompare(before, after) {
		if size > maxReadBytes {
			break
		}
		configMap := &corev1.ConfigMap{}
		err := get(config.Copy, configMap)
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		size += configMap.Size()
		data[configcopy.NewHasher(nil).ConfigMap(configMap)] = configMap
	}
	return data, nil
}
