// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package fault has a type for each problem of a Release that people have to fix. A stage reports
// the facts, and package status makes the sentences:
//
//	s.Block(fault.ServiceForeign{Service: "shop", Owner: "other"})
//
// Some facts are text from elsewhere, such as the answer of the API server. Nothing reads that text.
package fault

import "github.com/countersign/countersign/api/v1alpha1"

// Fault is a problem that people have to fix. Reason is the reason of condition Stalled.
type Fault interface{ Reason() string }

// Faults of the spec. A Problem comes from speccheck or approval, and names the field and the remedy.
type (
	InvalidSpec    struct{ Problem string }
	ConfigMissing  struct{ Problem string }
	ChecksRequired struct{ Policy, Problem string }
	ImageNotPinned struct{ Policy, Problem string }
	PodSecurity    struct{ Policy, Problem string }
	// NoDigest is a revision without a canonical form.
	NoDigest struct{ Error string }
)

// Faults of Services.
type (
	TooManyServices    struct{ Count, Limit int }
	TooManyPorts       struct{ Service string }
	NamespaceFull      struct{ Service string }
	Ungoverned         struct{ Planted string }
	RevisionSpent      struct{}
	ServiceForeign     struct{ Service, Owner string }
	ServiceUnsupported struct{ Service, Why string }
	// ServiceMissing is a Service that people have to create. Active is true if the active revision has it.
	ServiceMissing struct {
		Service string
		Active  bool
	}
	// PortMissing is a number in services[].ports that the Service lacks.
	PortMissing struct {
		Service string
		Port    int32
	}
	// PreviewInUse is a preview that is also an active Service or another preview.
	PreviewInUse   struct{ Service, Preview string }
	PreviewForeign struct{ Service, Preview string }
	// ForeignEndpoints is an Object that adds endpoints which the selector does not match.
	ForeignEndpoints struct{ Service, Object string }
	// OutdatedPodServes is a Pod in the active color that runs something else.
	OutdatedPodServes struct{ Pod string }
	// SelectsCandidate is a Service with traffic whose selector matches the Pods of the candidate.
	SelectsCandidate struct{ Service string }
	// SelectorMissing is a Service without a selector that still has the old Pods as endpoints.
	SelectorMissing struct{ Service string }
	// RepairsUndone is a Service that something keeps changing.
	RepairsUndone struct{ Service string }
)

// Faults of other objects.
type (
	DeploymentForeign struct{ Name string }
	Drifted           struct{ Deployment string }
	WriteRefused      struct{ Error string }
	// PartForeign is an object of others with the name that a worker or CronJob needs.
	PartForeign struct{ Kind, Name string }
	// PartLost is a Part of the active revision whose Record is gone, while the spec has changed.
	PartLost struct{ Part, Record string }
	// CopyForeign is an object of others with the name of a copy.
	CopyForeign struct{ Copy v1alpha1.ConfigCopy }
	// CopyLost is a changed or deleted copy whose original has changed too.
	CopyLost struct {
		Copy  v1alpha1.ConfigCopy
		Color v1alpha1.Color
	}
	RestartStuck struct{ Restart v1alpha1.RestartStatus }
	// AdoptedUnusable is an adopted Deployment that cannot become a rollback target. Detail is the object or the problem.
	AdoptedUnusable struct {
		Cause  AdoptedCause
		Detail string
	}
)

// AdoptedCause is why the operator cannot adopt or copy a Deployment.
type AdoptedCause int

// Values of AdoptedCause.
const (
	AdoptedSelectorTooLong AdoptedCause = iota
	AdoptedNameTaken
	AdoptedNotCopyable
	AdoptedTooManyCopies
	AdoptedTaggedVolume
)

// Faults of checks.
type (
	// PortNotServed is a target port of a Service. Error is the result of a connection, or empty if no container
	// has the name of the port.
	PortNotServed struct {
		Service, Port, Error string
		Undeclared           bool
	}
	// CandidateUnreachable is a check that cannot connect to the candidate.
	CandidateUnreachable struct {
		Check, Error string
		Refused      bool
	}
	// ActiveUnreachable is a check without an answer from the active revision and, if Both, from the previous one.
	ActiveUnreachable struct {
		Check, Error string
		Both         bool
	}
)

// Faults of the safety net. Failure is the text of status.active.failed, and By is the user who asked.
type (
	// NoPodStarts is an outage that is no failure of the active revision.
	NoPodStarts      struct{}
	Irreversible     struct{ Failure string }
	NoRollbackTarget struct{ Failure string }
	// PreviousNoBetter is a failure that a rollback would not end. Why is the text of status.previous.unhealthy.
	PreviousNoBetter struct {
		Failure, Why string
		Color        v1alpha1.Color
	}
	// RollbackBlocked is a requested rollback to a Digest in a Color. Name is the object or the container.
	RollbackBlocked struct {
		Cause            RollbackCause
		By, Digest, Name string
		Color            v1alpha1.Color
	}
	UndoBlocked struct {
		Cause UndoCause
		By    string
	}
)

// Because returns the fault with a cause.
func (f RollbackBlocked) Because(cause RollbackCause, name string) RollbackBlocked {
	f.Cause, f.Name = cause, name
	return f
}

// RollbackCause is why the operator cannot carry out a requested rollback.
type RollbackCause int

// Values of RollbackCause.
const (
	TargetNotReady RollbackCause = iota
	TargetReplaced
	RecordLost
	ColorForeign
	ConfigLost
	DigestLost
	PodsDoNotStart
)

// UndoCause is why the operator cannot undo a rollback. The zero value means that it can.
type UndoCause int

// Values of UndoCause.
const (
	SpecChanged UndoCause = iota + 1
	Vetoed
	RollbackStillRequested
	PortsChanged
)

func (InvalidSpec) Reason() string          { return v1alpha1.ReasonInvalidSpec }
func (ConfigMissing) Reason() string        { return v1alpha1.ReasonConfigMissing }
func (ChecksRequired) Reason() string       { return v1alpha1.ReasonChecksRequired }
func (ImageNotPinned) Reason() string       { return v1alpha1.ReasonImageNotPinned }
func (PodSecurity) Reason() string          { return v1alpha1.ReasonPodSecurity }
func (NoDigest) Reason() string             { return v1alpha1.ReasonInvalidSpec }
func (TooManyServices) Reason() string      { return v1alpha1.ReasonInvalidSpec }
func (TooManyPorts) Reason() string         { return v1alpha1.ReasonServiceUnsupported }
func (PortMissing) Reason() string          { return v1alpha1.ReasonInvalidSpec }
func (NamespaceFull) Reason() string        { return v1alpha1.ReasonNamespaceFull }
func (Ungoverned) Reason() string           { return v1alpha1.ReasonNamespaceNotGoverned }
func (RevisionSpent) Reason() string        { return v1alpha1.ReasonNamespaceNotGoverned }
func (ServiceForeign) Reason() string       { return v1alpha1.ReasonServiceForeign }
func (ServiceUnsupported) Reason() string   { return v1alpha1.ReasonServiceUnsupported }
func (ServiceMissing) Reason() string       { return v1alpha1.ReasonServiceMissing }
func (PreviewInUse) Reason() string         { return v1alpha1.ReasonInvalidSpec }
func (PreviewForeign) Reason() string       { return v1alpha1.ReasonServiceForeign }
func (ForeignEndpoints) Reason() string     { return v1alpha1.ReasonForeignEndpoints }
func (OutdatedPodServes) Reason() string    { return v1alpha1.ReasonForeignEndpoints }
func (SelectsCandidate) Reason() string     { return v1alpha1.ReasonSelectorConflict }
func (SelectorMissing) Reason() string      { return v1alpha1.ReasonSelectorConflict }
func (RepairsUndone) Reason() string        { return v1alpha1.ReasonSelectorConflict }
func (DeploymentForeign) Reason() string    { return v1alpha1.ReasonWorkloadForeign }
func (PartForeign) Reason() string          { return v1alpha1.ReasonWorkloadForeign }
func (PartLost) Reason() string             { return v1alpha1.ReasonDrifted }
func (Drifted) Reason() string              { return v1alpha1.ReasonDrifted }
func (WriteRefused) Reason() string         { return v1alpha1.ReasonWriteRefused }
func (CopyForeign) Reason() string          { return v1alpha1.ReasonConfigForeign }
func (CopyLost) Reason() string             { return v1alpha1.ReasonConfigLost }
func (RestartStuck) Reason() string         { return v1alpha1.ReasonRestartStuck }
func (AdoptedUnusable) Reason() string      { return v1alpha1.ReasonAdoptedUnusable }
func (PortNotServed) Reason() string        { return v1alpha1.ReasonPortNotServed }
func (CandidateUnreachable) Reason() string { return v1alpha1.ReasonChecksUnreachable }
func (ActiveUnreachable) Reason() string    { return v1alpha1.ReasonChecksUnreachable }
func (NoPodStarts) Reason() string          { return v1alpha1.ReasonUnavailable }
func (Irreversible) Reason() string         { return v1alpha1.ReasonIrreversible }
func (NoRollbackTarget) Reason() string     { return v1alpha1.ReasonRollbackImpossible }
func (PreviousNoBetter) Reason() string     { return v1alpha1.ReasonRollbackImpossible }
func (RollbackBlocked) Reason() string      { return v1alpha1.ReasonRollbackImpossible }
func (UndoBlocked) Reason() string          { return v1alpha1.ReasonRollbackImpossible }
