// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package revision

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/configcopy"
	"github.com/countersign/countersign/internal/revision/digest"
)

// Helm's checksums and kustomize's name suffixes are unkeyed hashes of Secrets, with which an attacker can test a guess. The text behind a
// digest goes into the audit trail, so it has a stand-in for each of them, and for each hash that follows from them.
//
// Only the ControllerRevision has the disclosures, which Pods and approvers need. Its readers verify them without a key, as in
// SD-JWT (RFC 9901). So a revision also opens after a restore into another cluster.

// concealedKind is the format of a revision with stand-ins. It lists them in the member concealed.
const concealedKind = "countersign.dev/revision/v3"

// Disclosure has the value behind a stand-in.
type Disclosure struct {
	// Salt is a keyed hash of the value. So an unchanged value keeps its stand-in, and no salt helps to guess another value.
	Salt  string `json:"salt"`
	Value string `json:"value"`
}

// standIn is a keyed hash of the value. That of a generated name begins with the name in the kustomization.
func (d Disclosure) standIn() string {
	hash := "keyed-" + keyedHash([]byte(d.Salt), d.Value)
	if name := WithoutNameHash(d.Value); name != d.Value {
		return name + "-" + hash
	}
	return hash
}

func keyedHash(key []byte, value string) string {
	sum := hmac.New(sha256.New, key)
	_, _ = sum.Write([]byte(value)) // a hash never returns an error
	return hex.EncodeToString(sum.Sum(nil)[:16])
}

// SealConcealed is like Seal, but conceals the values that could reveal a Secret. A revision without such values gets the same digest
// from both. So does one that had the digest before from Seal, because its votes and records name that digest.
func (r *Revision) SealConcealed(key []byte, before string) (*Stored, error) {
	plain := *r
	plain.Kind = kind
	s, err := plain.Seal()
	if err != nil || s.Digest == before {
		return s, err
	}
	var tree jsonObject
	if err := json.Unmarshal([]byte(s.Content), &tree); err != nil {
		return nil, err
	}

	disclosures := map[string]Disclosure{}
	if r.Adopted != nil && r.Adopted.Kind == concealedKind { // Auditors find it by its own digest, so it keeps its own format.
		err = conceal(tree["adopted"].(jsonObject), key, disclosures)
	}
	if err := errors.Join(err, conceal(tree, key, disclosures)); err != nil {
		return nil, err
	}
	switch {
	case len(disclosures) == 0:
		return s, nil
	case key == nil:
		return nil, configcopy.ErrNoKey{}
	}

	s.Kind = concealedKind
	tree["kind"] = concealedKind
	content, err := digest.Content(tree)
	if err != nil {
		return nil, err
	}
	s.Content = string(content)
	s.Digest = digest.OfContent(s.Content)
	for _, standIn := range slices.Sorted(maps.Keys(disclosures)) {
		s.Disclosures = append(s.Disclosures, disclosures[standIn])
	}
	return s, checkSize(s.Data())
}

// conceal puts stand-ins into the JSON of one revision, without its adopted revision, and adds their disclosures.
func conceal(tree jsonObject, key []byte, disclosures map[string]Disclosure) error {
	parts := []any{tree["workloads"], tree["hooks"], tree["spec"], tree["config"], tree["secretKeys"]}
	written := map[string]bool{}
	replaceStrings(withoutAdopted(tree), func(text string) string { written[text] = true; return text })

	var standIns []string
	hide := func(value string) string {
		disclosure := Disclosure{Salt: keyedHash(key, value), Value: value}
		standIn := disclosure.standIn()
		disclosures[standIn] = disclosure
		standIns = append(standIns, standIn)
		return standIn
	}
	names := map[string]bool{}
	visitStrings(parts, "", func(object jsonObject, parent, member, value string) {
		switch {
		case isHashOfSecret(object, parent, member, value):
			object[member] = hide(value)
		case isGeneratedSecretName(object, parent, member, value):
			names[value] = true
			if snapshot, has := object["copy"].(string); has {
				names[snapshot] = true
			}
		}
	})
	replaceStrings(parts, func(text string) string {
		if names[text] {
			return hide(text)
		}
		return text
	})
	if len(standIns) == 0 {
		return nil
	}

	// With the rest of the revision, the hashes of the manifests would confirm a guess too.
	visitStrings([]any{tree["sources"]}, "", func(source jsonObject, _, member, value string) {
		if member == "hash" {
			source[member] = hide(value)
		}
	})
	if specHash, has := tree["specHash"].(string); has {
		tree["specHash"] = hide(specHash)
	}
	if i := slices.IndexFunc(standIns, func(standIn string) bool { return written[standIn] }); i >= 0 {
		return fmt.Errorf("it has the text %s from an AuditRecord; write the value that this text stands for", standIns[i])
	}
	tree["concealed"] = slices.Compact(slices.Sorted(slices.Values(standIns)))
	return nil
}

// isHashOfSecret reports whether a member is a label, an annotation or a variable with which a tool restarts Pods for a Secret.
func isHashOfSecret(object jsonObject, parent, member, value string) bool {
	name := member
	switch {
	case parent == "env" && member == "value":
		name, _ = object["name"].(string)
	case parent != "annotations" && parent != "labels":
		return false
	}
	return IsChecksum(name, value) || (strings.Contains(strings.ToLower(name), "secret") && checksumFormat.MatchString(value))
}

func isGeneratedSecretName(object jsonObject, parent, member, value string) bool {
	isAboutSecret := strings.Contains(strings.ToLower(parent), "secret") || object["kind"] == string(v1alpha2.Secret)
	namesSecret := member == "secretName" || (member == "name" && isAboutSecret)
	return namesSecret && len(value) <= maxDisclosedBytes && WithoutNameHash(value) != value
}

// maxDisclosedBytes limits how much larger a forged revision gets by its disclosures.
const maxDisclosedBytes = validation.DNS1123SubdomainMaxLength

// disclose returns the JSON of a revision with its real values. Each stand-in needs its disclosure, because Pods would otherwise
// use an object with the name of the stand-in, which an attacker could create.
func disclose(content []byte, disclosures []Disclosure) ([]byte, error) {
	values := map[string]string{}
	for _, disclosure := range disclosures {
		if len(disclosure.Value) <= maxDisclosedBytes {
			values[disclosure.standIn()] = disclosure.Value
		}
	}
	var tree jsonObject
	if err := json.Unmarshal(content, &tree); err != nil {
		return nil, err
	}
	adopted, _ := tree["adopted"].(jsonObject)
	for _, revision := range []jsonObject{tree, adopted} {
		listed, _ := revision["concealed"].([]any)
		own := map[string]string{}
		for _, item := range listed {
			standIn, _ := item.(string)
			own[standIn] = values[standIn]
			if own[standIn] == "" {
				return nil, fmt.Errorf("it lacks the disclosure for %.300q", standIn)
			}
		}
		for member, value := range withoutAdopted(revision) {
			revision[member] = replaceStrings(value, func(text string) string { return cmp.Or(own[text], text) })
		}
	}
	disclosed, err := json.Marshal(tree)
	if err != nil {
		return nil, err
	}
	return disclosed, checkDecodedSize(disclosed)
}

func withoutAdopted(revision jsonObject) jsonObject {
	own := maps.Clone(revision)
	delete(own, "adopted")
	return own
}
