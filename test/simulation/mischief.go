// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"bytes"
	"context"
	"encoding/base64"
	"maps"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/receipt"
)

// mischief sends requests that the webhook or the policies must refuse or ignore, and a sync that
// removes all annotations.
func (s *sim) mischief() {
	rel := s.release()
	if rel == nil {
		return
	}
	digest := onOffer(rel)
	switch s.rng.IntN(8) {
	case 0: // the author approves
		s.cast(pick(s, developers()), "author", digest)
	case 1: // a user outside all rules votes
		s.cast(mallory, "mallory", digest)
	case 2: // a user votes through impersonation
		s.cast(user{name: "carol", groups: carol.groups, impersonated: true}, "key-of-carol", digest)
	case 3: // a forged receipt
		_ = s.edit(mallory, func(r *v1alpha2.Release) {
			annotate(r, v1alpha2.ReceiptPrefix+"key-of-alice", s.forged(r, alice, "key-of-alice", digest))
		})
	case 4: // a change of another person's vote
		for _, suffix := range suffixesOf(rel) {
			_ = s.edit(mallory, func(r *v1alpha2.Release) { annotate(r, v1alpha2.VotePrefix+suffix, digest) })
		}
	case 5: // a sync that removes votes and authors
		_ = s.edit(argocd, func(r *v1alpha2.Release) { r.Annotations = nil })
	case 6: // a forged list of authors
		_ = s.edit(dave, func(r *v1alpha2.Release) { annotate(r, v1alpha2.AuthorsAnnotation, `["mallory"]`) })
	case 7: // a forged status
		next := rel.DeepCopy()
		next.Status.WaitingFor = "nobody"
		if s.weather.guards {
			if _, err := s.server.updateStatus(mallory.name, next); err == nil {
				s.violate("I6", "mallory wrote the status")
			}
		}
	}
}

// forged returns a receipt that mallory signed, with the ID of the webhook's key.
func (s *sim) forged(rel *v1alpha2.Release, as user, suffix, value string) string {
	if value == "" {
		value = "sha256:0000000000000000000000000000000000000000000000000000000000000000"
	}
	envelope, err := receipt.NewSigner(keyFrom("m")).Sign(context.Background(), receipt.Vote, receipt.Statement{
		Cluster: clusterID, Namespace: namespace, Name: releaseName, UID: string(rel.UID), Suffix: suffix,
		Digest: value, Decision: receipt.Approve, User: as.name, Groups: as.groups, At: s.clock, Nonce: "n",
	})
	s.must(err)
	raw, err := base64.RawURLEncoding.DecodeString(envelope)
	s.must(err)
	mine, theirs := receipt.KeyID(receipt.NewSigner(keyFrom("m")).Public()), receipt.KeyID(s.signer.Public())
	raw = bytes.ReplaceAll(raw, []byte(mine), []byte(theirs))
	return receipt.Format(as.name, value, base64.RawURLEncoding.EncodeToString(raw))
}

// intrude changes something without admission.
func (s *sim) intrude() {
	s.seen.add("intrusions")
	if s.configured() && s.rng.IntN(4) == 0 {
		s.spoilCopies()
		return
	}
	switch s.rng.IntN(11) {
	case 0, 1, 2:
		s.forgeVotes()
	case 3, 4, 5:
		s.moveSelector()
	case 6:
		s.deleteService()
	case 7:
		s.tamperWithDeployment()
	case 8:
		s.deleteDeployment()
	case 9:
		s.forgeAuthors()
	case 10:
		s.forgeEmergency()
	}
}

// inStorage changes an object without admission.
func inStorage[T client.Object](s *sim, k key, change func(T)) {
	have, is := s.server.get(k).(T)
	if !is {
		return
	}
	next := have.DeepCopyObject().(T)
	change(next)
	_, err := s.server.update(intruder, next)
	s.must(err)
}

// forgeVotes writes votes to storage. Their receipts are missing, have a wrong signature, or belong
// to another digest or slot.
func (s *sim) forgeVotes() {
	rel := s.release()
	if rel == nil || onOffer(rel) == "" {
		return
	}
	digest, n := onOffer(rel), s.rng.IntN(4)
	as := pick(s, []user{alice, bob, carol, erin})
	own, voted := s.suffixOf(rel, as)
	inStorage(s, s.releaseKey(), func(r *v1alpha2.Release) {
		suffix := "forged-" + as.name
		switch {
		case n == 0:
		case n == 1:
			annotate(r, v1alpha2.ReceiptPrefix+suffix, s.forged(r, as, suffix, digest))
		case n == 2 && voted:
			suffix = own
		case voted:
			annotate(r, v1alpha2.ReceiptPrefix+suffix, r.Annotations[v1alpha2.ReceiptPrefix+own])
		}
		annotate(r, v1alpha2.VotePrefix+suffix, digest)
	})
}

func (s *sim) forgeAuthors() {
	inStorage(s, s.releaseKey(), func(r *v1alpha2.Release) {
		annotate(r, v1alpha2.AuthorsAnnotation, `["mallory"]`)
		if s.rng.IntN(2) == 0 {
			delete(r.Annotations, v1alpha2.AuthorsReceiptAnnotation)
		}
	})
}

// moveSelector changes the selector of a Service, as an old manifest or a person would.
func (s *sim) moveSelector() {
	to := pick(s, []map[string]string{
		nil, {"app": "shop"}, {v1alpha2.ReleaseLabel: releaseName},
		{v1alpha2.ReleaseLabel: releaseName, v1alpha2.ColorLabel: "blue"},
		{v1alpha2.ReleaseLabel: releaseName, v1alpha2.ColorLabel: "green"},
	})
	unmark := s.rng.IntN(4) == 0
	s.seen.add("selectors changed by others")
	inStorage(s, serviceKey(pick(s, activeServices)), func(svc *corev1.Service) {
		svc.Spec.Selector = maps.Clone(to)
		if unmark {
			svc.Labels, svc.Annotations = nil, nil
		}
	})
}

func (s *sim) deleteService() {
	k := serviceKey(pick(s, append([]string{"shop-preview"}, activeServices...)))
	if s.server.get(k) == nil {
		if isActive(k.Name) {
			s.createService(k.Name)
		}
		return
	}
	s.must(s.server.remove(intruder, k, nil))
	if isActive(k.Name) && s.rng.IntN(3) > 0 {
		s.createService(k.Name)
	}
}

func isActive(service string) bool {
	return service == activeServices[0] || service == activeServices[1]
}

func (s *sim) tamperWithDeployment() {
	all := s.deployments()
	if len(all) == 0 {
		return
	}
	n, target := s.rng.IntN(3), pick(s, all)
	if n != 1 && (s.undigested(target) || target.Name == s.legacyName) {
		return
	}
	inStorage(s, keyOf(target), func(d *appsv1.Deployment) {
		switch n {
		case 0:
			d.Spec.Template.Spec.Containers[0].Image = s.newImage(good)
		case 1:
			d.Spec.Replicas = ptr(int32(s.rng.IntN(3)))
		case 2:
			d.Spec.Template.Spec.Containers[0].Args = []string{"--debug"}
		}
		if n != 1 {
			s.oracle.forged[podLine(&d.Spec.Template)] = true
		}
	})
}

// undigested reports whether a Deployment has a candidate without a digest yet. A change without
// admission at that moment becomes part of the digest that people vote on. This is a known limit.
func (s *sim) undigested(d *appsv1.Deployment) bool {
	rel := s.release()
	c := rel != nil && rel.Status.Candidate != nil
	return c && rel.Status.Candidate.TemplateHash == "" && colorOf(d.Name) == rel.Status.Candidate.Color
}

func (s *sim) deleteDeployment() {
	if all := s.deployments(); len(all) > 0 {
		if d := pick(s, all); d.Name != s.legacyName {
			s.must(s.server.remove(intruder, keyOf(d), nil))
		}
	}
}
