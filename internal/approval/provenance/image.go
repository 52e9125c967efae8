// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package provenance

import (
	"path"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval"
	"github.com/countersign/countersign/internal/approval/attestation"
	"github.com/countersign/countersign/internal/revision/imageref"
)

// ImageSubject returns the subject for an image of a Pod.
func ImageSubject(image string) Subject {
	parsed := imageref.Parse(image)
	repository := strings.ToLower(parsed.Name)
	digest := parsed.Digest
	s := Subject{Name: repository + "@" + digest, Repository: repository, Immutable: true}
	s.Flag = "--image " + s.Name
	s.Required = func(a *v1alpha2.Attestations) bool {
		return repository == "" || approval.AttestsImage(a, repositorySpellings(repository)...)
	}
	s.Matches = func(statement *attestation.Statement) (about bool, difference string) {
		for _, subject := range statement.Subject {
			if "sha256:"+subject.Digest["sha256"] != digest {
				continue
			}
			// A mirror changes the registry and the path of an image, but keeps the last part of its name. If that part
			// differs, the attestation lists the changes of another image, and must not be cut at the commit of this image.
			if path.Base(imageref.Parse(subject.Name).Name) == path.Base(repository) {
				return true, ""
			}
			about = true
			difference = "it is for the image " + shortLine(subject.Name, 256)
		}
		return about, difference
	}
	if digest == "" {
		s.Name = image
		s.Problem = "its digest is unknown, so no attestation can match. Write the digest, as in NAME@sha256:<64 hex digits>"
	}
	return s
}

// repositorySpellings returns the names of one repository, so that a policy applies to every spelling of the image. A container
// runtime adds the default registry, and ignores the default port.
func repositorySpellings(name string) []string {
	full, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return []string{name}
	}
	host, port, _ := strings.Cut(reference.Domain(full), ":")
	port = strings.TrimLeft(port, "0")
	if port != "" && port != "443" {
		host += ":" + port
	}
	return []string{name, reference.FamiliarName(full), host + "/" + reference.Path(full)}
}

// PinAttestedTags adds the digests that attestations name for the tags among some images. pinned has the tags that already have a
// digest, as NAME:TAG@DIGEST. If several attestations name a tag, a pinned digest that is among them stays, or the newest wins.
func PinAttestedTags(policies []approval.Policy, images, pinned []string, read Attestations) []string {
	pinned = slices.Clone(pinned)
	for _, image := range images {
		if imageref.Parse(image).Tag == "" {
			continue
		}
		attested := attestedDigests(policies, image, read)
		if len(attested) == 0 {
			continue
		}
		i := slices.IndexFunc(pinned, func(p string) bool { return p == image || strings.HasPrefix(p, image+"@") })
		switch {
		case i < 0:
			pinned = append(pinned, attested[0])
		case !slices.Contains(attested, pinned[i]):
			pinned[i] = attested[0]
		}
	}
	return pinned
}

// attestedDigests returns NAME:TAG@DIGEST for each attestation that names the tag of an image, newest first. An attestation
// counts only if it is signed for a policy that requires an attestation of this image.
func attestedDigests(policies []approval.Policy, image string, read Attestations) (attested []string) {
	for _, found := range read.Found {
		trustsAttestation := func(p approval.Policy) bool {
			return found.SignedFor(p) && ImageSubject(image).Required(p.Attestations)
		}
		for _, subject := range found.Statement.Subject {
			if subject.Name == image && slices.ContainsFunc(policies, trustsAttestation) {
				attested = append(attested, image+"@sha256:"+subject.Digest["sha256"])
			}
		}
	}
	return attested
}
