// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package configcopy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/resolved"
	corev1 "k8s.io/api/core/v1"
)

// Source is an object that a template uses, in one or more places.
type Source struct {
	v1alpha1.ConfigRef
	// Keys are the keys that the object must have.
	Keys []Key
	// Required is the path of a field that requires the object. It is empty if all references
	// are optional.
	Required string
}

// Key is a key that an object must have, and the path of the field that requires it.
type Key struct{ Name, Field string }

// Sources returns the objects that a template uses, sorted by kind and name.
func Sources(template corev1.PodTemplateSpec) []Source {
	all := sourceSet{}
	all.add("spec.template", template, false)
	return all.sorted()
}

// sourcesOfSpec returns the objects that the Pod templates of a spec use.
//
//guard:i1
func sourcesOfSpec(spec resolved.Spec) []Source {
	all := sourceSet{}
	for template := range spec.PodTemplates() {
		all.add(template.Path, template.PodTemplateSpec, isTurnedOff(template.Workload))
	}
	return all.sorted()
}

// isTurnedOff reports whether a workload is a worker whose Deployment has zero replicas. Charts often render such a
// worker, and leave out its Secret.
//
//guard:i1
func isTurnedOff(workload *resolved.Workload) bool {
	if workload == nil || workload.Source == "" {
		return false
	}
	return workload.Replicas != nil && *workload.Replicas == 0
}

// sourceSet collects sources. It is a map, because a template can have thousands of references.
type sourceSet map[v1alpha1.ConfigRef]*Source

func (g sourceSet) sorted() []Source {
	sources := make([]Source, 0, len(g))
	for _, s := range g {
		sources = append(sources, *s)
	}
	slices.SortFunc(sources, func(a, b Source) int { return compare(a.ConfigRef, b.ConfigRef) })
	return sources
}

// add adds the references of a template. at is the path of the template in the spec. A template without Pods requires nothing.
func (g sourceSet) add(at string, template corev1.PodTemplateSpec, noPods bool) {
	visit(&template.Spec, at+".spec", func(p reference) {
		if *p.name == "" {
			return
		}
		ref := v1alpha1.ConfigRef{Kind: p.kind, Name: *p.name}
		s := g[ref]
		if s == nil {
			s = &Source{ConfigRef: ref}
			g[ref] = s
		}
		if p.optional || noPods {
			return
		}
		s.Required = cmp.Or(s.Required, p.field)
		for _, key := range p.keys {
			s.Keys = append(s.Keys, Key{key, p.field})
		}
	})
}

func compare(a, b v1alpha1.ConfigRef) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
}

// Split returns the objects that the templates of a spec use. The operator copies some, and Pods
// use the others directly.
func Split(spec resolved.Spec) (copied []Source, live []v1alpha1.ConfigRef) {
	for _, s := range sourcesOfSpec(spec) {
		if !slices.Contains(liveRefs(spec.Written), s.ConfigRef) {
			copied = append(copied, s)
		} else {
			live = append(live, s.ConfigRef)
		}
	}
	for _, workload := range spec.Workloads {
		for _, v := range workload.Pod().Spec.Volumes {
			if v.AzureFile != nil { // its Secret says which storage account has the data
				live = append(live, v1alpha1.ConfigRef{Kind: v1alpha1.Secret, Name: v.AzureFile.SecretName})
			}
		}
	}
	return copied, live
}

func liveRefs(spec v1alpha1.ReleaseSpec) []v1alpha1.ConfigRef {
	if spec.Config == nil {
		return nil
	}
	return spec.Config.Live
}

// Found is the state of an object in the cluster.
type Found struct {
	Exists bool
	// Denied is the reason why the operator cannot read the object. It is empty if the operator
	// can.
	Denied string
	// Hash is the hash of the data.
	Hash string
	// Keys reports which of the required keys exist.
	Keys map[string]bool
}

// Owner is the Release that owns the copies.
type Owner struct{ Namespace, Name, UID string }

// Resolve returns the copies that the sources need. If people have to fix something first,
// missing contains a message for each problem. A source without an entry in found counts as
// missing.
func Resolve(owner Owner, sources []Source, found map[v1alpha1.ConfigRef]Found) (copies []v1alpha1.ConfigCopy, missing []string) {
	for _, s := range sources {
		f := found[s.ConfigRef]
		if problem := s.problem(owner.Namespace, f); problem != "" {
			missing = append(missing, problem)
		}
		copies = append(copies, v1alpha1.ConfigCopy{
			Kind: s.Kind, Name: s.Name, Copy: CopyName(owner, s.ConfigRef, f.Hash), Hash: f.Hash, Absent: !f.Exists,
		})
	}
	return copies, missing
}

// madeByPod is for objects that exist only after a Pod has started, such as those of the Secrets Store CSI driver.
const madeByPod = "If a starting Pod creates it, add it to spec.config.live. "

//guard:i8
func (s Source) problem(namespace string, f Found) string {
	kind := strings.ToLower(string(s.Kind))
	switch {
	case f.Denied != "":
		return fmt.Sprintf("The operator cannot read %s %s, which the template uses: %s. Allow it to, or add the object to spec.config.live",
			s.Kind, s.Name, f.Denied)
	case !f.Exists && s.Required != "":
		return fmt.Sprintf("%s %s does not exist, but %s needs it. "+madeByPod+"Otherwise set optional: true there, or create it: kubectl create %s %s -n %s",
			s.Kind, s.Name, s.Required, createWord(kind), s.Name, namespace)
	case f.Hash == "":
		return fmt.Sprintf("The data of %s %s is unknown", s.Kind, s.Name)
	}
	for _, key := range s.Keys {
		if !f.Keys[key.Name] {
			return fmt.Sprintf("%s %s has no key %s, but %s needs it. "+madeByPod+"Otherwise set optional: true there, or add it: kubectl edit %s %s -n %s",
				s.Kind, s.Name, key.Name, key.Field, kind, s.Name, namespace)
		}
	}
	return ""
}

func createWord(kind string) string {
	if kind == "secret" {
		return "secret generic"
	}
	return kind
}

// Rewrite makes a template use the copies. It does not change references without a copy.
func Rewrite(template *corev1.PodTemplateSpec, copies []v1alpha1.ConfigCopy) {
	visit(&template.Spec, "", func(p reference) {
		for _, c := range copies {
			if c.Kind == p.kind && c.Name == *p.name {
				*p.name = c.Copy
				return
			}
		}
	})
}
