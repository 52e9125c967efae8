// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/resolved"
	"github.com/countersign/countersign/internal/rollout/effect"
	"github.com/countersign/countersign/internal/rollout/world"
)

var (
	settings = v1alpha2.ConfigRef{Kind: v1alpha2.ConfigMap, Name: "settings"}
	password = v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: "password"}
)

// withConfig has a template that refers to a ConfigMap and a Secret.
func withConfig(w *model) {
	w.config[settings], w.config[password] = "sha256:s1", "hmac-sha256:p1"
	w.rel.Spec.Template = configured("v1")
}

// approveBoth casts the required approval and the extra one.
func (w *model) approveBoth() {
	w.t.Helper()
	w.approve("bob")
	w.approve("carol")
}

// configured is a template that refers to both.
func configured(image string) corev1.PodTemplateSpec {
	t := template(image)
	from := func(name string) corev1.LocalObjectReference { return corev1.LocalObjectReference{Name: name} }
	t.Spec.Containers[0].EnvFrom = []corev1.EnvFromSource{
		{ConfigMapRef: &corev1.ConfigMapEnvSource{LocalObjectReference: from("settings")}},
		{SecretRef: &corev1.SecretEnvSource{LocalObjectReference: from("password")}},
	}
	return t
}

// readConfig reads ConfigMaps and Secrets as package observe does.
func (w *model) readConfig(s *world.World) {
	s.Config.Wanted, s.Config.Missing = w.resolve(s.Spec)
	s.RevisionHash = new(s.NewestRevision()).Hash()
	_, s.Config.Live = configcopy.Split(s.Spec)
	if w.renewedSecret != "" {
		hash := w.config[v1alpha2.ConfigRef{Kind: v1alpha2.Secret, Name: w.renewedSecret}]
		s.Secrets.Originals = map[string]configcopy.Secret{w.renewedSecret: {Hash: hash, Managed: true, UsualController: "cert-manager"}}
	}
	for _, ref := range slices.SortedFunc(maps.Keys(w.copies), func(a, b v1alpha2.ConfigRef) int { return cmp.Compare(a.Name, b.Name) }) {
		s.Copies = append(s.Copies, *w.copies[ref])
	}
}

// resolve resolves the references of a spec as package observe does.
func (w *model) resolve(spec resolved.Spec) (wanted []v1alpha2.ConfigSnapshot, missing []string) {
	sources, _ := configcopy.Split(spec)
	found := map[v1alpha2.ConfigRef]configcopy.Found{}
	for _, source := range sources {
		hash, exists := w.config[source.ConfigRef]
		found[source.ConfigRef] = configcopy.Found{Exists: exists, Hash: cmp.Or(hash, "sha256:nothing")}
	}
	return configcopy.Resolve(configcopy.Owner{Namespace: "prod", Name: "shop", UID: "uid-1"}, sources, found)
}

// writeConfig does what package act does with copies.
func (w *model) writeConfig(a effect.Action) bool {
	switch a := a.(type) {
	case effect.CopyConfig:
		ref := v1alpha2.ConfigRef{Kind: a.Kind, Name: a.Copy}
		hash, exists := w.config[v1alpha2.ConfigRef{Kind: a.Kind, Name: a.Name}]
		if w.copies[ref] != nil || exists && hash != a.Hash {
			return false
		}
		w.version++
		w.copies[ref] = &world.Copy{ConfigRef: ref, UID: fmt.Sprint("uid-", w.version), ResourceVersion: fmt.Sprint(w.version), Hash: a.Hash}
	case effect.MarkConfig:
		c := w.copies[a.ConfigRef]
		if c == nil || c.ResourceVersion != a.ResourceVersion {
			return false
		}
		w.version++
		c.Unused, c.ResourceVersion = a.Unused, fmt.Sprint(w.version)
	case effect.Delete:
		c := w.copies[configOf(a.Ref)]
		if c != nil && (c.UID != a.UID || c.ResourceVersion != a.ResourceVersion) {
			return false
		}
		delete(w.copies, configOf(a.Ref))
	}
	return true
}

// mayDrop checks that the active and previous revisions keep the copies that their Pods need,
// unless a copy was changed.
func (w *model) mayDrop(s world.World, d effect.Decision, a effect.Delete) {
	w.t.Helper()
	var revisions []v1alpha2.ConfigSnapshot
	if d.Status.Active != nil && s.Release.DeletionTimestamp == nil {
		revisions = append(revisions, d.Status.Active.Config...)
	}
	if d.Status.Previous != nil && s.Release.DeletionTimestamp == nil {
		revisions = append(revisions, d.Status.Previous.Config...)
	}
	for _, c := range revisions {
		if a.Kind == string(c.Kind) && a.Name == c.Copy && w.copies[configOf(a.Ref)].Hash == c.Hash {
			w.t.Errorf("I2: %s %s is deleted, but a recorded revision uses it", a.Kind, a.Name)
		}
	}
}

// copiesOf returns the names of the copies that a color uses.
func (w *model) copiesOf(c v1alpha2.Color) (refs []v1alpha2.ConfigRef) {
	for _, s := range configcopy.Sources(w.colors[c].template) {
		refs = append(refs, s.ConfigRef)
	}
	return refs
}

// wantsConfig checks that a color uses copies with this data.
func (w *model) wantsConfig(c v1alpha2.Color, hashes ...string) {
	w.t.Helper()
	var got []string
	for _, ref := range w.copiesOf(c) {
		if w.copies[ref] == nil {
			w.t.Errorf("%s uses %v, which is no copy that stands", c, ref)
			continue
		}
		got = append(got, w.copies[ref].Hash)
	}
	if !slices.Equal(got, hashes) {
		w.t.Errorf("%s uses %v, want %v", c, got, hashes)
	}
}

// unknownAuthor is the oracle for the author of the configuration. The author is unknown
// unless all of the data was promoted with the active revision.
func unknownAuthor(s world.World) v1alpha2.UnknownAuthors {
	approved := map[string]bool{}
	if s.Release.Status.Active != nil {
		for _, c := range s.Release.Status.Active.Config {
			approved[c.Name+c.Hash] = true
		}
	}
	for _, c := range s.Config.Wanted {
		if !c.Absent && !approved[c.Name+c.Hash] {
			return v1alpha2.UnknownAuthors{{}}
		}
	}
	if len(s.Config.Live) > 0 {
		return v1alpha2.UnknownAuthors{{}}
	}
	return nil
}
