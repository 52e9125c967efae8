// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package candidate

import (
	"encoding/json"
	"testing"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/internal/approval/provenance"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
	. "github.com/countersign/countersign/internal/rollout/stagetest"
)

const tool = "system:serviceaccount:argocd:controller"

// syncedWith lets a tool apply the candidate, and attests its spec and some objects.
func syncedWith(objects map[string]any) func(*Case) {
	return func(p *Case) {
		p.Policies[0].Attestations = &v1alpha2.Attestations{PublicKeys: []string{"key"}, Manifests: true}
		p.Status.Candidate.Authors = []string{tool}
		if p.Status.Active != nil {
			p.Status.Active.Commits = map[string]string{v1alpha2.ManifestsSubject: "active"}
		}
		p.ResolveSpec()
		spec := digest.ApprovedSpec(p.Spec.Written)
		spec.ScaleDownDelaySeconds, spec.ReadinessGraceSeconds = nil, nil
		form, _ := json.Marshal(map[string]any{"spec": spec, "objects": objects})
		p.Attestations.Found = []provenance.Found{{Keys: []string{"key"}, Statement: &attestation.Statement{
			Subject: []attestation.Subject{{Name: "release:prod/shop"}},
			Predicate: attestation.Predicate{Commit: "new", Manifests: form, Changes: []v1alpha2.Change{
				{Commit: "new", Authors: []string{"github:dana"}}, {Commit: "active", Authors: []string{"github:erin"}},
			}},
		}}}
	}
}

func TestAttestedManifestsNameTheAuthorsBehindATool(t *testing.T) {
	synced, withSettings := syncedWith(nil), syncedWith(map[string]any{"ConfigMap " + Settings.Name: map[string]string{"data": Settings.Hash}})
	statement := func(change func(*attestation.Statement)) func(*Case) {
		return All(synced, func(p *Case) { change(p.Attestations.Found[0].Statement) })
	}
	settingsBy := func(user string) func(*Case) {
		return All(SettingsWanted, func(p *Case) {
			p.Changes = map[v1alpha2.ConfigRef][]configcopy.Change{{Kind: Settings.Kind, Name: Settings.Name}: {{Hash: "c1", Authors: []string{user}}}}
		})
	}
	adopting := func(p *Case) {
		Adopting(p)
		syncedWith(map[string]any{"Deployment " + p.Source.Name: map[string]any{"spec": map[string]any{"template": p.Release.Spec.Template}}})(p)
		for _, changes := range p.Changes {
			changes[0].Authors = []string{tool}
		}
	}
	ask := func(p *Case, recorded *Candidate) any {
		s := *recorded // the table has only the outcome
		s.copyBeforeChange()
		s.addAuthorsOfObjects()
		s.updateProvenance()
		subject := s.in.ApprovalSubject(s.Status)
		switch verdict := approval.Evaluate(s.in.Policies, subject, nil, s.in.Now); {
		case len(subject.UnknownAuthors) > 0 && verdict.Total == 2:
			return string(subject.UnknownAuthors[0].Cause)
		case verdict.Total == 2:
			return "one more"
		case verdict.Total == 1:
			return "usual"
		default:
			return verdict
		}
	}
	tables.Answer(t, WithCandidate, ask, []Row{
		{"it matches", synced, "usual"},
		{"the tool changed an attested ConfigMap", All(settingsBy(tool), withSettings), "usual"},
		{"nobody recorded who changed an attested ConfigMap", All(SettingsWanted, withSettings), "usual"},
		{"a person changed another ConfigMap", All(settingsBy("eve"), synced), "usual"},
		{"the tool changed another ConfigMap", All(settingsBy(tool), synced), "Changed"},
		{"Pods use an object without a copy", All(synced, func(p *Case) { p.Config.Live = []v1alpha2.ConfigRef{{Kind: v1alpha2.Secret, Name: "live"}} }), "NotCopied"},
		{"the tool wrote the other template of the old Pods", adopting, "Changed"},
		{"the first use", All(synced, func(p *Case) { p.Status.Active.Commits = nil }), "one more"},
		{"an override", All(synced, func(p *Case) { p.Release.Spec.Irreversible = true }), "Automation"},
		{"another namespace", statement(func(s *attestation.Statement) { s.Subject[0].Name = "release:staging/shop" }), "Automation"},
		{"another Release", statement(func(s *attestation.Statement) { s.Subject[0].Name = "release:prod/cart" }), "Automation"},
		{"an old commit", statement(func(s *attestation.Statement) { s.Predicate.Changes = s.Predicate.Changes[:1] }), "Automation"},
		{"the key of a policy for images", All(synced, func(p *Case) { p.Attestations.Found[0].Keys = []string{"other"} }), "Automation"},
		{"no policy requires it", All(synced, func(p *Case) { p.Policies[0].Attestations.Manifests = false }), "one more"},
		{"a new leader has not read it yet", All(synced, func(p *Case) {
			p.Attestations = provenance.Attestations{Unread: 1}
			p.Status.Candidate.Provenance = []v1alpha2.Provenance{{Subject: v1alpha2.ManifestsSubject, Commit: "new"}}
		}), "usual"},
	})
}
