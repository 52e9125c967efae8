// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package manifests

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"github.com/countersign/countersign/internal/revision/kubedefaults"
)

func TestAManifestEqualsTheObjectThatTheAPIServerMakesOfIt(t *testing.T) {
	pod := func(spec string) string { return `{"template":{"spec":` + spec + `}}` }
	for written, stored := range map[string]string{
		`{"schedule":"@daily"}`:                             `{"schedule":"@daily","concurrencyPolicy":"Allow"}`,
		pod(`{"serviceAccount":"shop"}`):                    pod(`{"serviceAccount":"shop","serviceAccountName":"shop"}`),
		pod(`{"containers":[{"image":"shop:1"}]}`):          pod(`{"containers":[{"image":"shop:1","imagePullPolicy":"IfNotPresent"}]}`),
		pod(`{"containers":[{"image":"shop"}]}`):            pod(`{"containers":[{"image":"shop","imagePullPolicy":"Always"}]}`),
		pod(`{"volumes":[{"name":"tmp"}]}`):                 pod(`{"volumes":[{"name":"tmp","emptyDir":{}}]}`),
		pod(`{"volumes":[{"azureDisk":{"diskName":"a"}}]}`): pod(`{"volumes":[{"azureDisk":{"diskName":"a","fsType":"ext4"}}]}`),
		pod(`{"containers":[{"livenessProbe":{}}]}`):        pod(`{"containers":[{"livenessProbe":{"failureThreshold":3}}]}`),
	} {
		var specs [2]objectSpec
		for i, text := range []string{written, stored} {
			if err := json.Unmarshal([]byte(text), &specs[i]); err != nil {
				t.Fatal(err)
			}
			kubedefaults.Remove(&specs[i])
		}
		if !reflect.DeepEqual(specs[0], specs[1]) {
			t.Errorf("%s differs from %s", written, stored)
		}
	}
}

func TestMovedImagesNamesOnlyThoseWithAnotherVersion(t *testing.T) {
	withVersion := func(version string) json.RawMessage {
		containers := `[{"name":"app","image":"shop:` + version + `"},{"name":"proxy","image":"proxy:7"}]`
		return json.RawMessage(`{"spec":{"template":{"spec":{"containers":` + containers + `}}}}`)
	}
	names, onlyVersions := MovedImages(withVersion("1"), withVersion("2"))
	if !onlyVersions || !slices.Equal(names, []string{"shop"}) {
		t.Errorf("got %q and %t, want only shop", names, onlyVersions)
	}
}
