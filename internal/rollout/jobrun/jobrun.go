// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package jobrun describes one run of a Job, for a check or a pre-promotion Job. A run has a name, the Pods that it tests, and the
// variables that its containers get.
package jobrun

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/countersign/countersign/api/v1alpha2"
	corev1 "k8s.io/api/core/v1"
)

const (
	// kindJobName separates these hashes from others.
	kindJobName = "countersign.dev/job/v1"
	// The name of a Pod has at most 63 characters, and Kubernetes adds 6 to the name of the Job.
	maxJobName = 57
	nameDigits = 20
	// maxTargets is the maximum number of Pods that one Job tests. A longer list would not fit
	// into its environment and annotations.
	maxTargets = 500
)

// Run is one run of a check for one revision.
type Run struct {
	// Release and UID identify the Release.
	Release, UID string
	// Check is the name of the check.
	Check string
	// Digest identifies the revision that the Job tests.
	Digest string
	// Attempt is the attempt of the candidate.
	Attempt int32
	// Number counts the runs within that attempt.
	Number int32
	// Epoch is that of the switch after which the Job runs, or 0 before the switch.
	Epoch int64
}

// Name returns the name of the Job. It is always the same for the same run, so no run happens
// twice.
func (r Run) Name() string {
	sum := sha256.New()
	fields := []string{kindJobName, r.Release, r.UID, r.Check, r.Digest, fmt.Sprint(r.Attempt), fmt.Sprint(r.Number), fmt.Sprint(r.Epoch)}
	for _, field := range fields {
		_, _ = fmt.Fprintf(sum, "%d:%s,", len(field), field) // a hash never returns an error
	}
	name := r.Release + "-" + r.Check
	name = strings.TrimRight(name[:min(len(name), maxJobName-nameDigits-1)], "-.")
	return name + "-" + hex.EncodeToString(sum.Sum(nil))[:nameDigits]
}

// Target is a Pod that a Job tests.
type Target struct{ Pod, IP string }

// FormatTargets formats a list of Pods for the annotation of a Job, such as "shop-a=10.0.0.1,shop-b=10.0.0.2".
func FormatTargets(pods []Target) string {
	pods = pods[:min(len(pods), maxTargets)]
	texts := make([]string, len(pods))
	for i, t := range pods {
		texts[i] = t.Pod + "=" + t.IP
	}
	return strings.Join(texts, ",")
}

// targetAddresses returns the IP addresses in the output of FormatTargets.
func targetAddresses(targets string) string {
	var ips []string
	for text := range strings.SplitSeq(targets, ",") {
		if _, ip, found := strings.Cut(text, "="); found {
			ips = append(ips, ip)
		}
	}
	return strings.Join(ips, ",")
}

// TargetPods returns the names of the Pods in the output of FormatTargets.
func TargetPods(targets string) (pods []string) {
	for text := range strings.SplitSeq(targets, ",") {
		pod, _, _ := strings.Cut(text, "=")
		pods = append(pods, pod)
	}
	return pods
}

// TargetsExist reports whether all Pods in the output of FormatTargets still exist. It returns false for an empty
// list, because such a Job tested nothing.
func TargetsExist(targets string, pods []Target) bool {
	exists := make(map[string]bool, len(pods))
	for _, t := range pods {
		exists[t.Pod+"="+t.IP] = true
	}
	for text := range strings.SplitSeq(targets, ",") {
		if !exists[text] {
			return false
		}
	}
	return true
}

// InconclusiveExitCodes returns the exit codes that say nothing about the tested revision, in ascending order. The command is missing
// or cannot start (126 to 128), a signal stopped it (137 and 143), or its node restarted (255).
func InconclusiveExitCodes() []int32 { return []int32{126, 127, 128, 137, 143, 255} }

// Environment returns the variables that every container of a Job gets. services are those of the tested revision.
func Environment(
	rel *v1alpha2.Release, stage v1alpha2.CheckStage, services []v1alpha2.ServiceRef, color v1alpha2.Color, digest, targets string,
) []corev1.EnvVar {
	var previews, hosts []string
	for _, s := range services {
		previews = append(previews, s.PreviewServiceName()+"."+rel.Namespace+".svc")
		hosts = append(hosts, s.Name+"."+rel.Namespace+".svc")
	}
	if stage != v1alpha2.StagePostPromotion {
		hosts = previews
	}
	return []corev1.EnvVar{
		{Name: v1alpha2.EnvRelease, Value: rel.Name},
		{Name: v1alpha2.EnvNamespace, Value: rel.Namespace},
		{Name: v1alpha2.EnvColor, Value: string(color)},
		{Name: v1alpha2.EnvDigest, Value: digest},
		{Name: v1alpha2.EnvAddresses, Value: targetAddresses(targets)},
		{Name: v1alpha2.EnvPreviews, Value: strings.Join(previews, ",")},
		{Name: v1alpha2.EnvServices, Value: strings.Join(hosts, ",")},
	}
}
