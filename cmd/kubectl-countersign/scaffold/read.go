// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/workload/helmrelease"
)

// Object is one manifest. It has its Go type, such as *appsv1.Deployment, unless it is a custom resource of another project.
type Object interface {
	metav1.Object
	runtime.Object
}

// Manifests are the objects of an application, in the order of their file.
type Manifests []Object

// All returns the manifests of one type.
func All[T Object](manifests Manifests) (all []T) {
	for _, object := range manifests {
		if typed, ok := object.(T); ok {
			all = append(all, typed)
		}
	}
	return all
}

// Find returns the object with a kind and a name, or nil.
func (m Manifests) Find(kind, name string) Object {
	for _, object := range m {
		if KindOf(object) == kind && object.GetName() == name {
			return object
		}
	}
	return nil
}

// releaseName returns the name of the only Release in the manifests, or an empty string.
func (m Manifests) releaseName() string {
	releases := slices.DeleteFunc(slices.Clone(m), func(object Object) bool {
		return object.GetObjectKind().GroupVersionKind().GroupKind() != v1alpha2.GroupVersion.WithKind("Release").GroupKind()
	})
	if len(releases) != 1 {
		return ""
	}
	return releases[0].GetName()
}

// KindOf returns the kind that a manifest names.
func KindOf(object Object) string { return object.GetObjectKind().GroupVersionKind().Kind }

// Read reads a stream of YAML or JSON.
func Read(stream io.Reader) (manifests Manifests, err error) {
	decoder := yaml.NewYAMLOrJSONDecoder(stream, 4096)
	for number := 1; ; number++ {
		var document unstructured.Unstructured
		err := decoder.Decode(&document.Object)
		if errors.Is(err, io.EOF) {
			return manifests, nil
		}
		if err == nil {
			err = manifests.addDocument(&document)
		}
		if err != nil {
			return nil, fmt.Errorf("document %d of the manifests is not valid: %w", number, err)
		}
	}
}

func (m *Manifests) addDocument(document *unstructured.Unstructured) error {
	if len(document.Object) == 0 { // it has only comments
		return nil
	}
	if document.IsList() {
		return document.EachListItem(func(item runtime.Object) error { return m.addDocument(item.(*unstructured.Unstructured)) })
	}
	empty, _ := session.Scheme().New(document.GroupVersionKind()) // nil for an unknown kind
	object, isKnown := empty.(Object)
	if !isKnown {
		*m = append(*m, document)
		return nil
	}
	*m = append(*m, object)
	text, err := document.MarshalJSON()
	if err != nil {
		return err
	}
	return json.Unmarshal(text, object)
}

// ReadHelmRelease reads the manifests and the hooks in the data of Helm's Secret.
func ReadHelmRelease(data map[string][]byte) (Manifests, error) {
	text, err := helmrelease.Manifests(data)
	if err != nil {
		return nil, fmt.Errorf("cannot read the Secret of the Helm release: %w. Pass the output of helm template to --filename", err)
	}
	return Read(strings.NewReader(text))
}
