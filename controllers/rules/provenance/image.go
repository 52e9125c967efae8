// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package provenance

import (
	"path"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/attestation"
	"github.com/countersign/countersign/controllers/rules/speccheck"
)

// Image returns the subject for an image of a Pod.
//
//guard:i6
func Image(image string) Subject {
	parsed := speccheck.ParseImage(image)
	written, digest := strings.ToLower(parsed.Name), parsed.Digest
	s := Subject{Name: written + "@" + digest, Repository: written, Immutable: true}
	s.Flag = "--image " + s.Name
	s.Required = func(a *v1alpha1.Attestations) bool {
		return written == "" || approval.AttestsImage(a, spellings(written)...)
	}
	s.Matches = func(statement *attestation.Statement) (about bool, difference string) {
		for _, subject := range statement.Subject {
			if "sha256:"+subject.Digest["sha256"] != digest {
				continue
			}
			// A mirror keeps the end of the name. The list of another image must not be cut at the commit of this one.
			if path.Base(speccheck.ParseImage(subject.Name).Name) == path.Base(written) {
				return true, ""
			}
			about, difference = true, "it is for the image "+line(subject.Name, 256)
		}
		return about, difference
	}
	if digest == "" {
		s.Name, s.Problem = image, "its digest is unknown, so no attestation can match. Write the digest, as in NAME@sha256:<64 hex digits>"
	}
	return s
}

// spellings returns the names of one repository, so that a policy applies however somebody writes the image. A container
// runtime adds the default registry, and ignores the default port.
//
//guard:i6
func spellings(name string) []string {
	full, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return []string{name}
	}
	host, port, _ := strings.Cut(reference.Domain(full), ":")
	if port = strings.TrimLeft(port, "0"); port != "" && port != "443" {
		host += ":" + port
	}
	return []string{name, reference.FamiliarName(full), host + "/" + reference.Path(full)}
}

// Pin adds the digests that attestations name for the tags among some images. pinned has the tags that already have a
// digest, as NAME:TAG@DIGEST. If several attestations name a tag, a pinned digest that is among them stays, or the newest wins.
//
//guard:i1
func Pin(policies []approval.Policy, images, pinned []string, read Attestations) []string {
	pinned = slices.Clone(pinned)
	for _, image := range images {
		if speccheck.ParseImage(image).Tag == "" {
			continue
		}
		var attested []string
		for _, found := range read.Found {
			trusted := func(p approval.Policy) bool { return found.SignedFor(p) && Image(image).Required(p.Attestations) }
			for _, subject := range found.Statement.Subject {
				if subject.Name == image && slices.ContainsFunc(policies, trusted) {
					attested = append(attested, image+"@sha256:"+subject.Digest["sha256"])
				}
			}
		}
		switch i := slices.IndexFunc(pinned, func(p string) bool { return p == image || strings.HasPrefix(p, image+"@") }); {
		case len(attested) == 0:
		case i < 0:
			pinned = append(pinned, attested[0])
		case !slices.Contains(attested, pinned[i]):
			pinned[i] = attested[0]
		}
	}
	return pinned
}
