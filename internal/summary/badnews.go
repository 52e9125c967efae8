// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package summary

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/revision/imageref"
	"github.com/countersign/countersign/internal/text/wording"
)

// BadNews returns the warnings with which the candidate's summary begins: rejections, retried tests, content that was rolled back or
// vetoed, injected configuration, and a full audit trail. It needs only the status, and returns nil without a candidate.
func BadNews(status *v1alpha2.ReleaseStatus) []string {
	if status.Candidate == nil {
		return nil
	}
	news := slices.Concat(describeRejections(status.Votes), describeRetries(status), describeRepeatedContent(status))
	if len(status.InjectedConfig) > 0 {
		news = append(news, DescribeInjectedConfig(status.InjectedConfig...))
	}
	taken := status.Candidate.TakenServices
	for _, service := range slices.Sorted(maps.Keys(taken)) {
		news = append(news, "Takes Service "+service+" from Release "+taken[service]+", whose rollback then no longer restores it")
	}
	stranded := status.Candidate.StrandedServices
	for _, service := range slices.Sorted(maps.Keys(stranded)) {
		cause := "Deployment " + stranded[service] + " cannot start without the Release"
		news = append(news, "Causes an outage of Service "+service+", because "+cause)
	}
	return append(slices.Compact(news), WarnOfAuditPressure(status)...)
}

func describeRejections(votes []v1alpha2.VoteStatus) (sentences []string) {
	for _, vote := range votes {
		switch {
		case vote.Rejects && vote.Counted:
			sentences = append(sentences, "Vetoed by "+vote.User+quoteComment(vote.VetoReason))
		case vote.Rejects:
			sentences = append(sentences, "Rejected by "+vote.User+", who has no veto"+quoteComment(vote.VetoReason))
		}
	}
	return sentences
}

// describeRetries also names a test that has not run again, because pre-promotion Jobs, and often checks, run after the approval.
func describeRetries(status *v1alpha2.ReleaseStatus) (sentences []string) {
	candidate := status.Candidate
	if candidate.Halted != nil { // The halt's message describes the failure.
		return nil
	}
	for _, attempt := range status.FailedAttempts {
		hasPassed := func(check v1alpha2.CheckStatus) bool {
			return check.Name == attempt.By && isPassedCheckOf(candidate, check)
		}
		switch {
		case !attempt.Repeated:
		case attempt.Kind == v1alpha2.AttemptFailedJob:
			sentences = append(sentences, "Is a retry after pre-promotion Job "+attempt.By+" failed")
		case attempt.Kind == v1alpha2.AttemptFailedCheck && slices.ContainsFunc(status.Checks, hasPassed):
			sentences = append(sentences, "Passed check "+attempt.By+" only on a retry, after it had failed"+quoteComment(attempt.Reason))
		case attempt.Kind == v1alpha2.AttemptFailedCheck:
			sentences = append(sentences, "Is a retry after check "+attempt.By+" failed"+quoteComment(attempt.Reason))
		}
	}
	for _, check := range status.Checks {
		if isPassedCheckOf(candidate, check) && check.Job != nil && check.Failures > 0 {
			sentences = append(sentences, "Passed check "+check.Name+" only after "+wording.Plural(int(check.Failures), "failed run"))
		}
	}
	for _, job := range status.PrePromotionJobs {
		if job.Digest == candidate.Digest && job.Job.Run > 1 {
			sentences = append(sentences,
				fmt.Sprintf("Needed %d runs of pre-promotion Job %s, because its Pod was deleted or evicted", job.Job.Run, job.Name))
		}
	}
	return sentences
}

func isPassedCheckOf(candidate *v1alpha2.CandidateStatus, check v1alpha2.CheckStatus) bool {
	return check.Digest == candidate.Digest && check.Stage == v1alpha2.StagePrePromotion && check.State == v1alpha2.CheckPassed
}

func describeRepeatedContent(status *v1alpha2.ReleaseStatus) (sentences []string) {
	for _, attempt := range status.FailedAttempts {
		isOfTest := attempt.Kind == v1alpha2.AttemptFailedCheck || attempt.Kind == v1alpha2.AttemptFailedJob
		isListedAsRejection := slices.ContainsFunc(status.Votes, func(vote v1alpha2.VoteStatus) bool {
			return vote.Rejects && attempt.IsVetoOf(vote.User, status.Candidate.RevisionHash)
		})
		switch {
		case !attempt.Repeated || isOfTest || isListedAsRejection:
		case attempt.RepeatedImage != "":
			sentences = append(sentences, describeImageOf(attempt, attempt.RepeatedImage))
		default:
			sentences = append(sentences, "Repeats a configuration change that "+describeStop(attempt))
		}
	}
	return sentences
}

// DescribeStoppedImage warns if one of some images was rolled back or vetoed since the last successful release, for example
// "Has image shop:v2, which mallory rolled back: “v2 charges twice”". Otherwise it returns an empty string. It skips a tag that the
// active revision also has, such as latest, because only a digest would tell the two images apart.
func DescribeStoppedImage(status *v1alpha2.ReleaseStatus, images []string) string {
	active := cmp.Or(status.Active, &v1alpha2.ActiveStatus{})
	for _, attempt := range status.FailedAttempts {
		for _, image := range images {
			if imageref.Contains(attempt.Images, image) && !imageref.Contains(active.Images, image) {
				return describeImageOf(attempt, image)
			}
		}
	}
	return ""
}

func describeImageOf(attempt v1alpha2.FailedAttempt, image string) string {
	name, digest, hasDigest := strings.Cut(image, "@")
	if hasDigest && imageref.Parse(image).Tag == "" {
		name += "@" + wording.ShortDigest(digest)
	}
	return "Has image " + name + ", which " + describeStop(attempt)
}

// describeStop completes the words "an image that".
func describeStop(attempt v1alpha2.FailedAttempt) string {
	switch {
	case attempt.Kind != v1alpha2.AttemptRolledBack:
		return attempt.By + " vetoed" + quoteComment(attempt.Reason)
	case attempt.By != "":
		return attempt.By + " rolled back" + quoteComment(attempt.Reason)
	}
	return "was rolled back. " + attempt.Reason
}

func quoteComment(comment string) string {
	if comment == "" {
		return ""
	}
	return ": " + Quote(comment)
}

// DescribeInjectedConfig warns of entries of status.injectedConfig.
func DescribeInjectedConfig(objects ...v1alpha2.ConfigRef) string {
	var names []string
	for _, object := range objects {
		names = append(names, string(object.Kind)+" "+object.Name)
	}
	return "The approval does not cover " + strings.Join(names, ", ") +
		", which an admission webhook injects into the Pods. Changes take effect without an approval"
}
