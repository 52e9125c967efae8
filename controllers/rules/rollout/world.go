// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"slices"
	"time"

	"github.com/countersign/countersign/api/v1alpha1"
	"github.com/countersign/countersign/controllers/rules/approval"
	"github.com/countersign/countersign/controllers/rules/identity"
	corev1 "k8s.io/api/core/v1"
)

// World is the complete input of Decide.
type World struct {
	// Now is the time of the reading.
	Now time.Time
	// WatchedSince is since when this process of the operator runs checks without a break. Earlier time
	// counts neither as observation nor against a deadline.
	WatchedSince time.Time
	// PostponedSince is since when this process postpones a write of the status (see Postpone), or zero.
	PostponedSince time.Time
	// Release as read. Decide ignores its phase and conditions.
	Release v1alpha1.Release
	// Revision identifies the spec of this Release with the data of its ConfigMaps and Secrets.
	// SpecRevision identifies the spec alone.
	Revision, SpecRevision string
	// Cluster is the id of the cluster, part of every digest.
	Cluster string
	// People says which users are people.
	People identity.Rule
	// URL is the web page of the Release, or empty.
	URL string
	// Problems of the spec. Each message names the field and the remedy.
	Problems []string
	// Policies that apply to the Release, the Release's additional rules included.
	Policies []approval.Policy
	// Votes on the Release, verified by their receipts.
	Votes []approval.Vote
	// BreakGlassRequests are the break-glass requests. They and the Reviews are verified by their receipts.
	BreakGlassRequests []approval.BreakGlassRequest
	Reviews            []approval.BreakGlassReview
	// Config describes the ConfigMaps and Secrets.
	Config Config
	// Authors of the revision as the webhook recorded them.
	Authors Authors
	// Blue and Green are the two workloads.
	Blue, Green Workload
	// AdoptedDeployment is the adopted Deployment, while the Release needs it.
	AdoptedDeployment AdoptedDeployment
	// Services in the order of spec.services, then other ones of the active revision or of a switch
	// in progress.
	Services []Service
	// Orphaned are Services that the Release does not own, but that select a color, whatever runs there.
	Orphaned []Service
	// IndexFull is true when the ReleaseIndex has no room for another Service.
	IndexFull bool
	// UnusedPreviews are preview Services that the Release no longer needs.
	UnusedPreviews []Preview
	// Results of the checks.
	Results []CheckResult
	// Records are the records of promoted revisions.
	Records []StoredRecord
	// Jobs of checks, and foreign Jobs with the name of one.
	Jobs []Job
	// Refused is the last write for this spec that the API server refused, and why. Empty after it
	// accepted one.
	Refused string
	// Written is the last template that this process wrote to each color.
	Written map[v1alpha1.Color]Written
	// Gate is the result of the self-test. With the zero value, nothing is promoted.
	Gate Gate
}

// Written is a write of a Pod template. Other admission controllers can change it.
type Written struct {
	// Sent and Stored are the hashes of the template before and after admission.
	Sent, Stored string
	// LostDigest is the container whose image lost its digest in admission, or empty.
	LostDigest string
	// Sequence is the revision number of the candidate that the write was for, or 0.
	Sequence int64
	Time     time.Time
}

// ownWrite returns the write that the template of a color comes from. It returns nil if somebody may have changed the
// template since.
//
//guard:i1
func (s *World) ownWrite(c v1alpha1.Color) *Written {
	if written, has := s.Written[c]; has && written.Stored == s.Workload(c).TemplateHash {
		return &written
	}
	return nil
}

// Gate is the result of the self-test of the approval gate.
type Gate struct {
	// Intact is true when all guards passed a recent test.
	Intact bool
	// Untested is true when no guard failed, but there is no recent result either.
	Untested bool
	// Why it is not intact, and what to do. Empty if it is.
	Why string
}

// Authors are the people who changed the spec since the last promotion.
type Authors struct {
	Names []string
	// Known is true when a valid receipt proves Names for the current spec.
	Known bool
	// Why they are not known. Empty if they are.
	Why string
}

// Workload is a color's Deployment and its Pods.
type Workload struct {
	// Exists is false as soon as its deletion starts. It has a ResourceVersion until it is gone.
	Exists bool
	// Foreign is true when the Deployment does not have the labels of the Release. For an adopted
	// Deployment, it is true when it has the labels of any Release.
	Foreign         bool
	Name            string
	ResourceVersion string
	// Generation grows with each change of its spec.
	Generation int64
	// Revision of the spec that its template was made from.
	Revision string
	// Template as the API server keeps it, with its defaults.
	Template     corev1.PodTemplateSpec
	TemplateHash string
	// Restarts is the number of the last restart in its template, or 0.
	Restarts int64
	// Replicas wanted in the Deployment's spec.
	Replicas int32
	// Paused is true when somebody paused the Deployment. Its ReplicaSets keep Pods then that it would
	// replace.
	Paused bool
	// Settled is true when the status of the Deployment is for its newest spec.
	Settled bool
	// Total, Updated, Ready and Available Pods as the Deployment counts them.
	Total, Updated, Ready, Available int32
	Pods                             []Pod
	// Trouble is why Kubernetes cannot create its Pods, for example a full quota. Empty if it can.
	Trouble string
	Budget  Budget
}

// Budget is the PodDisruptionBudget of a color.
type Budget struct {
	// Exists is true when it has the expected name and the labels of the operator.
	Exists          bool
	ResourceVersion string
	// MaxUnavailable in its spec.
	MaxUnavailable string
	// Intact is true when nobody changed the rest of its spec.
	Intact bool
	// Other is a foreign budget that covers the same Pods or has the same name.
	Other string
}

// Pod is one Pod of a color.
type Pod struct {
	Name, UID, IP, Revision string
	Ready, Terminating      bool
	// DeletionTime is when somebody deleted the Pod, if it is Terminating.
	DeletionTime time.Time
	// Ended is true when it has succeeded or failed. Then it gets no more traffic.
	Ended bool
	// Failed is true when it is not ready by its own fault: a container crashed, or its readiness probe no longer succeeds.
	Failed bool
	// StartTime is since when its containers run, if it has not become ready yet. Zero otherwise.
	StartTime time.Time
	// Trouble is why it is not ready, or empty if unknown.
	Trouble string
	// Images that its containers run, by container: as the Pod names them if that has a
	// digest, or else as the kubelet reports them. Empty before a container starts.
	Images map[string]string
}

// Serves reports whether the Pod gets the traffic of its color.
func (p Pod) Serves() bool { return p.Ready && !p.Terminating }

// Job is the Job of a check.
type Job struct {
	Name, UID string
	// Foreign is true when the Release does not own it.
	Foreign bool
	// Leaving is true while it is being deleted.
	Leaving bool
	// Check and Digest that it tests, and the Pods that it tests.
	Check, Digest, Targets string
	// Done is true when it has finished. If it has not Succeeded, Reason says why.
	Done, Succeeded bool
	Reason          string
	// Trouble is why its Pods cannot run, or why they failed.
	Trouble string
}

// Complete reports whether at least n Pods are available, and all Pods have the newest template.
func (w Workload) Complete(n int32) bool {
	return w.Exists && !w.Foreign && w.Settled &&
		w.Replicas >= n && w.Total == w.Updated && w.Updated >= n && w.Available >= n
}

// leaving reports whether a Deployment is being deleted, so that its name is still in use.
func (w Workload) leaving() bool { return !w.Exists && w.ResourceVersion != "" }

// Service is an active Service and its preview.
type Service struct {
	Name string
	// Exists is true until it is gone, because it routes traffic during its deletion.
	Exists bool
	// Owner is the Release in its label. Empty before a Release takes ownership.
	Owner string
	// Marked is true when that label and the epoch are valid.
	Marked bool
	// Listed is true when the ReleaseIndex has it and its preview. Then the API server refuses
	// endpoints that people add to them.
	Listed bool
	// Deletable is true when its label allows people to delete it.
	Deletable bool
	// Unsupported says why the operator cannot switch the Service, and what to do. Empty if it can.
	Unsupported          string
	UID, ResourceVersion string
	Selector             map[string]string
	// Color that it selects, or Adopted if it selects the adopted Deployment, or empty.
	Color v1alpha1.Color
	// Both is true when it selects both colors (spec.overlapSeconds).
	Both bool
	// Unrouted is true when the operator made it select nothing.
	Unrouted bool
	// Epoch of the last switch that wrote the selector.
	Epoch     int64
	Ports     []corev1.ServicePort
	Endpoints Endpoints
	// ForeignEndpoints is the first object that adds endpoints which the selector does not match,
	// in the notation of kubectl. Empty when there is none.
	ForeignEndpoints string
	// Unguarded is true until Kubernetes has copied the label of the Release to all its EndpointSlices.
	// People can still write the others.
	Unguarded bool
	Preview   Preview
}

// seen is the state that a write of the Service compares.
func (s *Service) seen() Seen {
	seen := Seen{Service: s.Name, UID: s.UID, Selector: s.Selector, At: s.Epoch}
	if !s.Marked {
		seen.ResourceVersion = s.ResourceVersion
	}
	return seen
}

// Preview is the Service that selects the candidate.
type Preview struct {
	Name   string
	Exists bool
	// Foreign is true when it exists and is not the Release's preview.
	Foreign         bool
	ResourceVersion string
	Selector        map[string]string
	Color           v1alpha1.Color
	Ports           []corev1.ServicePort
	Endpoints       Endpoints
	// ForeignEndpoints as of a Service.
	ForeignEndpoints string
}

// Endpoints counts the endpoints of a Service that can get traffic, by the color of their Pods. For
// a preview Service, only ready ones count.
type Endpoints struct {
	Blue, Green, Other int
	// Leaving are the terminating ones among them. Nodes send traffic to these when no other
	// endpoint is ready.
	Leaving int
	// Outdated are those of Blue and Green whose Pods have an older template than their
	// Deployment.
	Outdated int
}

// Of is the number of endpoints of a color. Those of the adopted Deployment are in Other.
func (e Endpoints) Of(c v1alpha1.Color) int {
	switch c {
	case v1alpha1.Blue:
		return e.Blue
	case v1alpha1.Adopted:
		return e.Other
	}
	return e.Green
}

// Only reports whether there are at least n ready endpoints, and all belong to the current template
// of color c.
func (e Endpoints) Only(c v1alpha1.Color, n int) bool {
	return e.Of(c) >= n+e.Leaving && e.Outdated == 0 && e.Of(c) == e.Blue+e.Green+e.Other
}

// without returns the endpoints without those of a color.
func (e Endpoints) without(c v1alpha1.Color) Endpoints {
	if c == v1alpha1.Blue {
		e.Blue = 0
	} else {
		e.Green = 0
	}
	return e
}

// Workload of a color.
func (s *World) Workload(c v1alpha1.Color) Workload {
	switch c {
	case v1alpha1.Blue:
		return s.Blue
	case v1alpha1.Adopted:
		return s.AdoptedDeployment.Workload
	}
	return s.Green
}

// InUse reports whether a Service selects the color by any labels, or still has endpoints in it.
// Preview Services do not count, because they have no live traffic.
func (s *World) InUse(c v1alpha1.Color) bool {
	return slices.ContainsFunc(s.Services, func(svc Service) bool { return s.reaches(&svc, c) })
}

func (s *World) reaches(svc *Service, c v1alpha1.Color) bool {
	return svc.Exists && (svc.Color == c || svc.Endpoints.Of(c) > 0 || catchesPods(svc.Selector, s.Workload(c).Template.Labels))
}
