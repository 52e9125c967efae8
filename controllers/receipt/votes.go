// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package receipt

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/approval"
)

const (
	// MaxSlots is how many votes a Release can have.
	MaxSlots = approval.MaxVotes
	// MaxComment is the longest comment, in bytes.
	MaxComment = 512
)

// Votes returns the votes on a Release, sorted by slot. If the receipt is not valid, Invalid says
// why and there is no user.
//
// If there are more than MaxSlots votes, none is valid. Otherwise somebody could hide a rejection
// behind many votes without an effect.
//
//guard:i6
func Votes(rel *v1alpha1.Release, cluster string, v *Verifier) []approval.Vote {
	slots := slotsOf(rel.Annotations)
	votes := make([]approval.Vote, 0, min(len(slots), MaxSlots))
	for _, slot := range slots[:min(len(slots), MaxSlots)] {
		value := rel.Annotations[v1alpha1.VotePrefix+slot]
		vote := approval.Vote{
			Slot:    slot,
			Comment: clip(rel.Annotations[v1alpha1.CommentPrefix+slot]),
		}
		var err error
		if vote.Decision, vote.Digest, err = approval.ParseVote(value); err != nil {
			vote.Invalid = err.Error()
			votes = append(votes, vote)
			continue
		}
		proven, err := proof(rel, cluster, slot, value, v)
		switch {
		case len(slots) > MaxSlots:
			vote.Invalid = fmt.Sprintf("The Release has %d votes, but only %d are allowed, so none counts. Remove votes without an owner", len(slots), MaxSlots)
		case err != nil:
			vote.Invalid = fmt.Sprintf("%v. %s", err, again(rel, v1alpha1.VotePrefix+slot, value))
		default:
			vote.User, vote.Groups, vote.At, vote.Permitted = proven.User, proven.Groups, proven.At, proven.Permitted
		}
		votes = append(votes, vote)
	}
	return votes
}

// again returns the command that repeats a vote without a valid receipt. It removes the annotation
// first, because the webhook signs only changes.
func again(rel *v1alpha1.Release, key, value string) string {
	annotate := fmt.Sprintf("kubectl annotate release %s -n %s %s", rel.Name, rel.Namespace, key)
	return fmt.Sprintf("To vote again: %s- && %s=%s", annotate, annotate, value)
}

func slotsOf(annotations map[string]string) (slots []string) {
	for _, key := range slices.Sorted(maps.Keys(annotations)) {
		if slot, ok := strings.CutPrefix(key, v1alpha1.VotePrefix); ok {
			slots = append(slots, slot)
		}
	}
	return slots
}

// proof returns the receipt of a vote, or an error if it does not match the vote.
//
//guard:i6
func proof(rel *v1alpha1.Release, cluster, slot, value string, v *Verifier) (Vote, error) {
	text, ok := rel.Annotations[v1alpha1.ReceiptPrefix+slot]
	if !ok {
		return Vote{}, fmt.Errorf("the vote has no receipt, so the webhook did not sign it")
	}
	annotation, err := ParseVoteAnnotation(text)
	if err != nil {
		return Vote{}, err
	}
	got, err := v.Vote(annotation.Envelope)
	if err != nil {
		return Vote{}, fmt.Errorf("the receipt is not valid: %w", err)
	}
	decision, digest, err := approval.ParseVote(value)
	if err != nil {
		return Vote{}, err
	}
	object := identity{cluster, rel.Namespace, rel.Name, string(rel.UID)}
	switch {
	case object != identity{got.Cluster, got.Namespace, got.Name, got.UID}:
		err = fmt.Errorf("the receipt is for another Release: %s", object.difference(identity{got.Cluster, got.Namespace, got.Name, got.UID}))
	case got.Slot != slot:
		err = fmt.Errorf("the receipt is for slot %s", got.Slot)
	case got.Decision != string(decision):
		err = fmt.Errorf("the receipt says %s", got.Decision)
	case got.Digest != digest || annotation.Value != value:
		err = fmt.Errorf("the receipt is for another digest")
	case got.User != annotation.User:
		err = fmt.Errorf("the receipt and its envelope name different users")
	case got.DryRun:
		err = fmt.Errorf("the receipt is from a dry run")
	}
	return got, err
}

// identity identifies a Release across clusters and after it was created again.
type identity struct{ cluster, namespace, name, uid string }

func (i identity) difference(other identity) string {
	switch {
	case i.cluster != other.cluster:
		return "it was written in another cluster"
	case i.namespace != other.namespace:
		return "it was written in namespace " + other.namespace
	case i.name != other.name:
		return "it was written for " + other.name
	}
	return "it was written for an earlier Release of the same name"
}

// Record is the list of users who changed the spec since the last promotion.
type Record struct {
	// Names are the usernames.
	Names []string
	// Known is true if the list has a valid receipt for this Release and revision. Otherwise Names
	// is empty and Why says what is wrong.
	Known bool
	Why   string
}

// KnownAuthors returns the authors of a revision.
func KnownAuthors(rel *v1alpha1.Release, revision, cluster string, v *Verifier) Record {
	got, err := authors(rel, revision, cluster, v)
	if err != nil {
		return Record{Why: err.Error()}
	}
	return Record{Names: got.Authors, Known: true}
}

//guard:i6
func authors(rel *v1alpha1.Release, revision, cluster string, v *Verifier) (got Authors, err error) {
	text, ok := rel.Annotations[v1alpha1.AuthorsAnnotation]
	if !ok {
		return got, fmt.Errorf("there is no record of the author of this revision")
	}
	names, err := ParseAuthors(text)
	if err != nil {
		return got, err
	}
	envelope, err := ParseAuthorsReceipt(rel.Annotations[v1alpha1.AuthorsReceiptAnnotation])
	if err != nil {
		return got, err
	}
	got, err = v.Authors(envelope)
	if err != nil {
		return got, fmt.Errorf("the receipt of the authors is not valid: %w", err)
	}
	object := identity{cluster, rel.Namespace, rel.Name, string(rel.UID)}
	was := identity{got.Cluster, got.Namespace, got.Name, got.UID}
	if got.UID == "" {
		was.uid = object.uid // when a Release is created, it has no UID yet
	}
	switch {
	case object != was:
		return got, fmt.Errorf("the receipt of the authors is for another Release: %s", object.difference(was))
	case !slices.Equal(got.Authors, names):
		return got, fmt.Errorf("the list of authors does not match its receipt")
	case got.Revision != revision:
		return got, fmt.Errorf("the receipt of the authors is for another spec")
	case got.DryRun:
		return got, fmt.Errorf("the receipt of the authors is from a dry run")
	}
	return got, nil
}

// clip shortens a comment to the limit without splitting a character.
func clip(s string) string {
	if len(s) <= MaxComment {
		return s
	}
	s = s[:MaxComment]
	for !utf8.ValidString(s) && len(s) > 0 {
		s = s[:len(s)-1]
	}
	return s
}
