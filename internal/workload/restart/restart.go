// Copyright The Countersign Authors.
// SPDX-License-Identifier: Apache-2.0

// Package restart detects requests to restart a Deployment's Pods. Kubernetes has no restart API, so each client
// modifies the Pod template:
//
//	kubectl rollout restart, Argo CD   annotation kubectl.kubernetes.io/restartedAt
//	Reloader, strategy annotations     annotation reloader.stakater.com/last-reloaded-from
//	Reloader, strategy env-vars        environment variable STAKATER_<NAME>_<KIND>
//
// This package calls such an annotation or variable a mark.
//
// A changed template would need new approvals, but a restart needs none. So the webhook undoes such a change,
// and writes a Request into an annotation. The operator then restarts the approved Pods.
package restart

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"

	"github.com/countersign/countersign/api/v1alpha2"
	"github.com/countersign/countersign/internal/approval/identity"
)

// Request is a request to restart Pods, in the annotation RestartRequestAnnotation.
type Request struct {
	// User is the user who requested the restart.
	User string
	// Time is the time of the request, in microseconds since 1970.
	Time int64
	// Marks is a hash of the marks that the user wrote. As in plain Kubernetes, the same marks restart Pods only once.
	Marks string
}

func (r Request) String() string { return fmt.Sprintf("%s %d %s", r.User, r.Time, r.Marks) }

// Parse returns the request in the annotations of a Deployment, or an empty one.
func Parse(annotations map[string]string) Request {
	words := strings.SplitN(annotations[v1alpha2.RestartRequestAnnotation], " ", 3)
	if len(words) < 3 || len(words[0]) > 253 {
		return Request{}
	}
	return Request{User: words[0], Time: v1alpha2.ParseNumber(words[1]), Marks: words[2]}
}

// Marks returns a hash of the marks that a change adds or changes. It is empty if there are none, or if the change does more.
func Marks(before, after *corev1.PodTemplateSpec) string {
	oldTemplate, oldMarks := splitMarks(before)
	newTemplate, newMarks := splitMarks(after)
	changedMarks := slices.DeleteFunc(newMarks, func(mark string) bool { return slices.Contains(oldMarks, mark) })
	if len(changedMarks) == 0 || !equality.Semantic.DeepEqual(oldTemplate, newTemplate) {
		return ""
	}
	sum := sha256.Sum256([]byte(strings.Join(changedMarks, "\n")))
	return hex.EncodeToString(sum[:8])
}

// maxMarks limits the time that Marks takes. Further marks count as a part of the template.
const maxMarks = 128

// splitMarks returns a template without its marks, and the marks.
func splitMarks(template *corev1.PodTemplateSpec) (bare *corev1.PodTemplateSpec, marks []string) {
	bare = template.DeepCopy()
	for _, key := range []string{"kubectl.kubernetes.io/restartedAt", "reloader.stakater.com/last-reloaded-from"} {
		if value, has := bare.Annotations[key]; has {
			marks = append(marks, key+"="+value)
			delete(bare.Annotations, key)
		}
	}
	for i := range bare.Spec.Containers {
		c := &bare.Spec.Containers[i]
		c.Env = slices.DeleteFunc(c.Env, func(e corev1.EnvVar) bool {
			isMark := strings.HasPrefix(e.Name, "STAKATER_") && e.ValueFrom == nil && len(marks) < maxMarks
			if isMark {
				marks = append(marks, e.Name+"="+e.Value)
			}
			return isMark
		})
	}
	return bare, marks
}

// IsFromPerson reports whether the restart requests of a user come from a person. That includes Argo CD's server, which
// syncs no manifests, and restarts Pods only when a user requests it. Tenants can give a ServiceAccount the
// same name, but they gain nothing, because they can already restart a Release.
func IsFromPerson(people identity.Rule, user string) bool {
	if people.IsPerson(user) {
		return true
	}
	return identity.OfKubernetes(user) && strings.HasSuffix(user, "argocd-server")
}

// KeepsDigests is for a user who restarts the Pods in order to pull a tag again, as in plain Kubernetes.
const KeepsDigests = "A restart keeps the pinned image digests. " +
	"To deploy a tag that was pushed again, change any annotation of the Pod template, which creates a candidate"
