// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package scaffold

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "k8s.io/apimachinery/pkg/util/json"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/client/session"
	"github.com/countersign/countersign/internal/client/userfiles"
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
		if object.GetName() == name && KindOf(object) == kind {
			return object
		}
	}
	return nil
}

// releaseName returns the name of the only Release in the manifests, or an empty string.
func (m Manifests) releaseName() string {
	releases := slices.DeleteFunc(slices.Clone(m), func(object Object) bool { return !isRelease(object) })
	if len(releases) != 1 {
		return ""
	}
	return releases[0].GetName()
}

func isRelease(object Object) bool {
	return groupKindOf(object) == v1alpha2.GroupVersion.WithKind("Release").GroupKind()
}

func groupKindOf(object Object) schema.GroupKind {
	return object.GetObjectKind().GroupVersionKind().GroupKind()
}

// nameOf returns the name of an object for a comment or an error.
func nameOf(object Object) string { return cmp.Or(object.GetName(), object.GetGenerateName()+"*") }

// KindOf returns the kind that a manifest names.
func KindOf(object Object) string { return object.GetObjectKind().GroupVersionKind().Kind }

// Read reads a stream of YAML or JSON.
func Read(stream io.Reader) (Manifests, error) {
	objects, err := userfiles.ReadManifests(stream)
	if err != nil {
		return nil, err
	}
	return decodeAll(objects)
}

// ReadFiles reads what kubectl would read with the same flags.
func ReadFiles(files userfiles.Manifests, stdin io.Reader) (Manifests, error) {
	objects, err := files.Read(stdin)
	if err != nil {
		return nil, err
	}
	return decodeAll(objects)
}

func decodeAll(objects []json.RawMessage) (manifests Manifests, err error) {
	for _, text := range objects {
		document := &unstructured.Unstructured{}
		if err := document.UnmarshalJSON(text); err != nil {
			return nil, err
		}
		empty, _ := session.Scheme().New(document.GroupVersionKind()) // nil for an unknown kind
		object, isKnown := empty.(Object)
		if !isKnown {
			manifests = append(manifests, document)
			continue
		}
		if err := kjson.Unmarshal(text, object); err != nil {
			return nil, fmt.Errorf("%s %s is not valid: %w", document.GetKind(), nameOf(document), err)
		}
		manifests = append(manifests, object)
	}
	return manifests, nil
}

// ReadHelmRelease reads the manifests and the hooks in the data of Helm's Secret.
func ReadHelmRelease(data map[string][]byte) (Manifests, error) {
	text, err := helmrelease.Manifests(data)
	if err != nil {
		return nil, fmt.Errorf("cannot read the Secret of the Helm release: %w. Pass the output of helm template to --filename", err)
	}
	return Read(strings.NewReader(text))
}
