// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha2

// AttestationLabel with the value "true" marks a ConfigMap whose values are attestations. Only their
// signatures matter, so write access to it needs no restriction.
const AttestationLabel = "countersign.dev/attestation"

// ManifestsSubject is the subject of the Provenance of a Release's manifests.
const ManifestsSubject = "manifests"

// Attestations requires signed statements from a pipeline about who wrote a revision. These people
// count as authors, and cannot approve it.
// +kubebuilder:validation:XValidation:rule="has(self.images) && self.images.size() > 0 || has(self.manifests) && self.manifests",message="attestations requires nothing: add images, or set manifests to true"
type Attestations struct {
	// publicKeys lists the keys that may sign attestations, in PEM format: ECDSA or Ed25519.
	// +required
	// +listType=set
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=8
	// +kubebuilder:validation:items:MaxLength=1024
	PublicKeys []string `json:"publicKeys"`
	// images lists the images that need an attestation, without tag or digest. The wildcard * matches any characters,
	// as in registry.example.com/shop/*. Approvers see all other images as vendor images. Defaults to none.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MinLength=1
	// +kubebuilder:validation:items:MaxLength=256
	Images []string `json:"images,omitempty"`
	// manifests requires an attestation of the rendered manifests. A change by a GitOps tool then has
	// known authors, and needs no extra approval. Defaults to false.
	// +optional
	Manifests bool `json:"manifests,omitempty"`
	// ticketPattern is a regular expression (RE2), such as ^SHOP-[0-9]+$. Each new change must
	// reference a ticket that matches it. By default, changes need no ticket.
	// +optional
	// +kubebuilder:validation:MaxLength=256
	TicketPattern string `json:"ticketPattern,omitempty"`
}

// Change is a commit on the main branch of a repository, such as a merged pull request.
type Change struct {
	// commit is the full ID of the commit.
	Commit string `json:"commit"`
	// title is the first line of its message, or the title of its pull request.
	Title string `json:"title"`
	// url links to the pull request or commit. Unset if the host is unknown.
	// +optional
	URL string `json:"url,omitempty"`
	// authors lists the accounts that the Git host authenticated, such as github:alice#583231, and the
	// email addresses in the commits.
	// +optional
	Authors []string `json:"authors,omitempty"`
	// reviewers lists the accounts with write access that approved this change in its pull request.
	// +optional
	Reviewers []string `json:"reviewers,omitempty"`
	// note says why the change lacks reviewers, for example because it was a direct push.
	// +optional
	Note string `json:"note,omitempty"`
	// imageUpdate is set if a bot wrote the change, and only changed tags or digests in the manifests.
	// +optional
	ImageUpdate *ImageUpdate `json:"imageUpdate,omitempty"`
	// tickets lists the tickets that the change names.
	// +optional
	Tickets []Ticket `json:"tickets,omitempty"`
}

// ImageUpdate is a change of manifests that differs only in the tags or digests of images.
type ImageUpdate struct {
	// images lists these images, without tag or digest. Unset if the change is for another Release.
	// +optional
	Images []string `json:"images,omitempty"`
}

// Ticket is a request for a change in an issue tracker.
type Ticket struct {
	// id is the name of the ticket, such as SHOP-42.
	ID string `json:"id"`
	// url links to the ticket. Unset if it is unknown.
	// +optional
	URL string `json:"url,omitempty"`
}

// Provenance is what attestations say about one image of a revision, or about its manifests.
type Provenance struct {
	// subject is an image with its digest, or the word manifests.
	Subject string `json:"subject"`
	// vendor is true for an image that needs no attestation. All other fields are then unset.
	// +optional
	Vendor bool `json:"vendor,omitempty"`
	// problem says why the subject has no valid attestation. Unset if it has one.
	// +optional
	Problem string `json:"problem,omitempty"`
	// votesSuffice is true if approvals can promote the revision despite the problem, because the
	// policies that require the attestation accept code reviews.
	// +optional
	VotesSuffice bool `json:"votesSuffice,omitempty"`
	// repository is the URL of the Git repository.
	// +optional
	Repository string `json:"repository,omitempty"`
	// commit is the commit that the pipeline built.
	// +optional
	Commit string `json:"commit,omitempty"`
	// changes lists the changes since the active revision, latest first. The status has only the
	// latest ones.
	// +optional
	Changes []Change `json:"changes,omitempty"`
	// omitted is the number of further changes.
	// +optional
	Omitted int32 `json:"omitted,omitempty"`
	// uncut is true if the attestation does not list the commit of the active revision. Earlier authors
	// can then be missing, so the candidate needs one more approval.
	// +optional
	Uncut bool `json:"uncut,omitempty"`
}

// Contributor is an author that an attestation names.
type Contributor struct {
	// account is an account of a Git host, such as github:alice, or an email address. It is empty
	// if the status cannot hold all contributors. No approval counts then.
	Account string `json:"account"`
	// commit is the start of the ID of a commit by this account.
	// +optional
	Commit string `json:"commit,omitempty"`
	// title is the title of that commit. Unset if there are very many contributors.
	// +optional
	Title string `json:"title,omitempty"`
}

// CodeReviews says which rules the code reviews of a candidate meet.
type CodeReviews struct {
	// rules lists these rules as POLICY/RULE. Unset if code reviews satisfy no rule.
	// +optional
	Rules []string `json:"rules,omitempty"`
	// problem says why a rule that accepts code reviews needs approvals. Unset if reviews satisfy all such rules.
	// +optional
	Problem string `json:"problem,omitempty"`
	// change is the first change with that problem. Unset if the problem is not about a commit.
	// +optional
	Change *Change `json:"change,omitempty"`
	// changes has the reviews that count. Changes with the same reviewers and requirements share an entry.
	// +optional
	Changes []ReviewedChange `json:"changes,omitempty"`
	// unlistedAuthor is the first commit author that is neither in spec.people of a policy nor a trusted bot, such as
	// a coding agent. Each change by such an author needs one more reviewer or approver. Unset if there is none.
	// +optional
	UnlistedAuthor string `json:"unlistedAuthor,omitempty"`
}

// ReviewedChange has the code reviews that count for one change.
type ReviewedChange struct {
	// reviewers maps the account of each reviewer to the rules for which the review counts.
	Reviewers map[string][]string `json:"reviewers"`
	// authorsListed is true if each author is in spec.people of a policy, or is a trusted bot.
	// +optional
	AuthorsListed bool `json:"authorsListed,omitempty"`
}
