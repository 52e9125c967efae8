// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

package simulation

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// tags names images by tags in some simulations, and moves the tags.
type tags struct {
	part
	// moved is the number of times that each tag was moved.
	moved map[string]int
	// reportsUnstarted is true if each Pod of package pin reports its images.
	reportsUnstarted bool
}

// named returns an image without its digest.
func named(image string) string {
	name, _, _ := strings.Cut(image, "@")
	return name
}

func repositoryOf(image string) string {
	name, _, _ := strings.Cut(image, ":")
	return "docker.io/library/" + name
}

// held returns the image in a Deployment's template, without its digest.
func held(d *appsv1.Deployment) string { return named(d.Spec.Template.Spec.Containers[0].Image) }

// stored returns the digest that an image's tag has now.
func (s *sim) stored(image string) string {
	if _, digest, is := strings.Cut(image, "@"); is {
		return digest
	}
	return fmt.Sprintf("sha256:%x", sha256.Sum256(fmt.Append(nil, image, s.parts.tags.moved[image])))
}

// imported reports whether an image exists only on the nodes and not in a registry.
func imported(image string) bool { return sha256.Sum256([]byte(named(image)))[0]%6 == 0 }

// moveTag moves a tag to another image.
func (s *sim) moveTag() {
	if len(s.templates) == 0 || !s.parts.tags.chance(60) {
		return
	}
	image := s.templates[s.parts.tags.rng.IntN(len(s.templates))]
	if imported(image) {
		s.seen.add("images that no registry has")
		return
	}
	s.parts.tags.moved[image]++
	s.seen.add("tags moved")
	if rel := s.release(); rel != nil && rel.Status.Active != nil && s.oracle.offered[rel.Status.Active.Digest].image == image {
		s.seen.add("tags of active images moved")
	}
	s.logf("the tag of %s is moved", image)
}

// imageID returns the image that the kubelet reports. A container that was started from a tag
// sometimes restarts with the tag's current image.
func (s *sim) imageID(p *corev1.Pod) string {
	facts, image := s.pods[p.Name], p.Spec.Containers[0].Image
	if again := !strings.Contains(image, "@") && s.parts.tags.chance(30); facts.runs == "" || again {
		facts.runs = s.stored(image)
	}
	if imported(image) {
		return facts.runs
	}
	return repositoryOf(image) + "@" + facts.runs
}

// runs returns the image digest of each blue/green workload of the candidate. It checks I1: people never vote on a tag that
// can be moved.
func (o *oracle) runs(c *v1alpha2.CandidateStatus) map[string]string {
	digests := map[string]string{}
	for _, d := range o.sim.deploymentsOfCandidate(c) {
		if _, changed := o.tampered[d.Name]; changed {
			continue // changed without admission
		}
		image := d.Spec.Template.Spec.Containers[0].Image
		if !strings.Contains(image, "@") && !imported(image) {
			o.sim.violate("I1", "people vote on %s, whose tag can be moved", image)
		}
		digests[workloadOf(d.Name)] = o.sim.stored(image)
	}
	return digests
}

// movedOn reports whether a Pod runs an image with another digest.
func (s *sim) movedOn(p *corev1.Pod, digest string) bool {
	facts := s.pods[p.Name]
	return digest != "" && facts != nil && facts.runs != "" && facts.runs != digest
}

// runsAsApproved checks I1: all Pods of the active revision run the approved image, also those that
// started later.
func (o *oracle) runsAsApproved(a *v1alpha2.ActiveStatus) {
	approved := o.offered[a.Digest]
	for _, p := range live[*corev1.Pod](o.sim, kindPod, nil) {
		workload := p.Labels[v1alpha2.WorkloadLabel]
		_, isTampered := o.tampered[nameInColor(workload, a.Color)]
		isInColor := p.Labels[v1alpha2.ReleaseLabel] == releaseName && p.Labels[v1alpha2.ColorLabel] == string(a.Color)
		isOfEarlierCandidate := p.DeletionTimestamp != nil && !strings.HasPrefix(p.Labels[v1alpha2.RevisionLabel], a.Label())
		if isTampered || !isInColor || isOfEarlierCandidate {
			continue
		}
		if imageOf(p) == approved.blueGreen[workload] && o.sim.movedOn(p, approved.runs[workload]) {
			o.sim.violate("I1", "active Pod %s runs %s, but people approved %s", p.Name, o.sim.pods[p.Name].runs, approved.runs[workload])
		}
	}
}
